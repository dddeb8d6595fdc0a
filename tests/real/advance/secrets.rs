//! Fails over two sites whose Flux substitutes variables from a Secret and decrypts with SOPS, and
//! reads what Gitea then shows.

use serde_json::{Value, json};

use super::environment::TwoSiteEnv;
use super::sites::fail_backup;
use crate::support::two_sites::SITES;
use crate::testbed::gitea::FileTree;
use crate::testbed::operator::CLUSTER;
use crate::testbed::{Testbed, program};
use crate::verify_failures::recovery::GitOpsController;

/// The variables in the Secret. No name or pattern gives these values away.
const VARIABLES: [(&str, &str); 3] = [
    ("MOTTO", "Canary1"),
    ("FOLDER", "canary-2"),
    ("BACKUP_KEY", "Canary3"),
];
const DECRYPTED: &str = "Canary4";
const TYPED_BY_HAND: &str = "Canary5";

pub(crate) fn shows_no_value_that_flux_substitutes_or_decrypts(testbed: &Testbed) {
    let mut env = TwoSiteEnv::start(testbed, GitOpsController::Flux, ["filled-a", "filled-b"]);
    deploy_references(&env);
    env.grant_rights();
    env.run_schedules("before");
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);

    let mut output = env.advance();
    let number = output["clusters"][0]["pull_request"]["number"].as_u64();
    let number = number.unwrap_or_else(|| panic!("{output:#}"));
    let pulls = read_pulls(&env);
    assert!(pulls.contains("--encrypt-key=${BACKUP_KEY}"), "{pulls}");
    for false_warning in ["manual change", "cannot evaluate", "may contain a secret"] {
        assert!(!pulls.contains(false_warning), "{pulls}");
    }

    let preview = preview_after_manual_change(&env);
    for expected in [
        "spec.pxc.size 1 → 5",
        "http://elsewhere.example",
        "kubectl-patch",
    ] {
        assert!(preview.contains(expected), "{expected}: {preview}");
    }

    assert_eq!(env.merge_and_apply(number), "protect");
    for _ in 0..2 {
        output = json!([output, env.advance()]);
        env.run_pods();
    }
    assert!(read_pulls(&env).contains("/resume"), "{output:#}");
    for cluster in env.live_clusters() {
        let storage = &cluster["spec"]["backup"]["storages"]["minio-b"];
        let arguments = &storage["containerOptions"]["args"]["xtrabackup"];
        assert_eq!(arguments[1], "--encrypt-key=Canary3");
    }

    let history = env.run_script("git fetch -q && git log --patch --all");
    for text in [output.to_string(), preview, read_pulls(&env), history] {
        assert!(!text.to_lowercase().contains("canary"), "{text}");
    }
}

/// Puts variables into the clusters, adds an encrypted `ConfigMap`, and lets Flux apply them.
fn deploy_references(env: &TwoSiteEnv<'_>) {
    let [sops, age] = ["sops", "age-keygen"].map(|name| program::path(name).unwrap());
    let (sops, age) = (sops.display(), age.display());
    let literals = VARIABLES.map(|(name, value)| format!("--from-literal={name}={value}"));
    let literals = literals.join(" ");

    for site in SITES {
        let path = format!("{site}/cluster.yaml");
        let mut cluster: Value = serde_yaml::from_str(&env.read_file(&path)).unwrap();
        cluster["metadata"]["annotations"]["motto"] = "monitor:${MOTTO}".into();
        let storage = &mut cluster["spec"]["backup"]["storages"]["minio-a"];
        let bucket = storage["s3"]["bucket"].as_str().unwrap();
        storage["s3"]["bucket"] = format!("{bucket}/${{FOLDER}}").into();
        storage["containerOptions"] =
            json!({"args": {"xtrabackup": ["--encrypt=AES256", "--encrypt-key=${BACKUP_KEY}"]}});
        let config_map = json!({"apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": "app", "namespace": env.us.namespace}, "data": {"LICENSE": DECRYPTED}});
        for (path, object) in [(path, cluster), (format!("{site}/app.yaml"), config_map)] {
            let text = serde_yaml::to_string(&object).unwrap();
            std::fs::write(env.repository.folder().join(path), text).unwrap();
        }

        env.run_script(&format!(
            r#"key="$(dirname "$KUBECONFIG")/{site}.agekey" && {age} -o "$key" &&
            kubectl --context {site} create secret generic filled-age -n flux-system --from-file="$key" &&
            kubectl --context {site} create secret generic filled-vars -n flux-system {literals} &&
            {sops} encrypt --age "$({age} -y "$key")" --encrypted-regex '^data$' -i {site}/app.yaml &&
            echo '  - app.yaml' >>{site}/kustomization.yaml && git add -A"#
        ));
    }

    let settings = json!({
        "decryption": {"provider": "sops", "secretRef": {"name": "filled-age"}},
        "postBuild": {"substituteFrom": [{"kind": "Secret", "name": "filled-vars"}]},
    });
    let controllers = [env.testbed.operator_flux(), env.testbed.flux()];
    for (flux, site) in controllers.iter().zip(SITES) {
        flux.deploy_folders(&env.repository, &[site], &settings)
            .unwrap();
    }
    let readme = FileTree::from([("README.md".to_owned(), "Two sites\n".to_owned())]);
    let commit = env.repository.push(&readme, "Add references").unwrap();
    for (flux, site) in controllers.iter().zip(SITES) {
        let results = flux.reconcile(&env.repository, &commit).unwrap();
        assert_eq!(results[site], Ok(()));
    }
    env.run_pods();
}

/// Edits the cluster of `us` with kubectl, and returns the preview of the failover on one line.
fn preview_after_manual_change(env: &TwoSiteEnv<'_>) -> String {
    let storages = json!({"minio-a-binlogs": {"s3": {"endpointUrl": "http://elsewhere.example"}}});
    let patch = json!({"metadata": {"annotations": {"note": TYPED_BY_HAND}},
        "spec": {"pxc": {"size": 5}, "backup": {"storages": storages}}});
    let namespace = &env.us.namespace;

    let preview = env.run_script(&format!(
        r#"kubectl --context us -n {namespace} patch pxc {CLUSTER} --type merge -p '{patch}' &&
        git fetch -q && branch=$(git for-each-ref --format='%(refname:short)' refs/remotes/origin/leeward) &&
        {{ leeward preview --head "$branch" --details 2>&1 || true; }}"#
    ));
    preview.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the pull requests and their comments.
fn read_pulls(env: &TwoSiteEnv<'_>) -> String {
    let project = env.repository.api_path();
    let responses = ["pulls?state=all", "issues/comments"].map(|path| {
        let path = format!("{project}/{path}");
        env.testbed.gitea().api("GET", &path, None).unwrap()
    });
    json!(responses).to_string()
}
