//! Clusters that a script, a Makefile or a pipeline deploys.

use serde_json::Value;

use super::*;
use crate::support::kube_api::FakeKubeApi;

const INSTALL: &str = "helm install shop percona/pxc-db -n db --version 1.18.0 -f db/values.yaml";

fn repo_with_script(file: &str, text: &str) -> TestRepo {
    TestRepo::with_files([("db/values.yaml", VALUES), (file, text)])
}

#[test]
fn a_helm_command_names_the_release_of_its_values() {
    for (file, text) in [
        (
            "up.sh",
            format!("{INSTALL} || {}", INSTALL.replace("install", "upgrade")).as_str(),
        ),
        (
            "db/Makefile",
            "NS := db\nup:\n\t@$(HELM) upgrade -i shop percona/pxc-db \\\n\t  -n $(NS) --version=1.18.0 --values=values.yaml\n",
        ),
        (
            "bin/up",
            "#!/bin/sh\nR=shop\nhelm -n db install --wait \"$R\" pxc-db-1.18.0.tgz -f \"$(dirname \"$0\")/../db/values.yaml\" # it's up\n",
        ),
        (
            "up.sh",
            &format!("(cd db && {})", INSTALL.replace("db/values", "values")),
        ),
        (
            ".gitlab-ci.yml",
            &format!("deploy:\n  script:\n    - {INSTALL}\n"),
        ),
        (
            ".github/workflows/up.yml",
            &format!(
                "jobs:\n  up:\n    steps:\n    - run: {INSTALL} --set a=${{{{ secrets.A }}}}\n"
            ),
        ),
        (
            "up.sh",
            &format!("helm upgrade shop percona/pxc-db -n db --reuse-values\n{INSTALL}"),
        ),
    ] {
        let repo = repo_with_script(file, text);
        run(&repo, PROPOSE, 0)
            .has("db/shop-pxc-db")
            .lacks("helm-version-assumed")
            .lacks("cluster-left-behind");
        assert_edits(&repo, "db/values.yaml");
    }
}

#[test]
fn a_variable_is_not_taken_for_the_release() {
    for script in [
        format!("R=shop\nR=$1\n{}", INSTALL.replace("shop", "$R")),
        format!(
            "C=${{C:-percona/pxc-db}}\n{}",
            INSTALL.replace("percona/pxc-db", "$C")
        ),
    ] {
        run(&repo_with_script("up.sh", &script), PROPOSE, 0)
            .has("helm-release-assumed")
            .lacks("cluster-left-behind");
    }
}

#[test]
fn two_sites_need_a_values_file_each() {
    let repo = repo_with_script(
        "up.sh",
        &format!("{INSTALL} --kube-context eu\n{INSTALL} --kube-context us\n"),
    );
    run(&repo, PROPOSE, REFUSED).has("other releases read the same values");

    repo.write("db/us.yaml", &VALUES.replace("shop", "us"));
    repo.replace(
        "up.sh",
        "values.yaml --kube-context us",
        "us.yaml --kube-context us",
    );
    run(&repo, PROPOSE, 0);
    assert_edits(&repo, "db/values.yaml");
    assert_edits(&repo, "db/us.yaml");
}

#[test]
fn a_flag_that_would_undo_the_failover_is_refused_without_its_values() {
    let script = format!("{INSTALL} --set root=hunter2,backup.schedule[0].storageName=minio-a");
    run(&repo_with_script("up.sh", &script), PROPOSE, REFUSED)
        .has("`--set` in `up.sh`")
        .lacks("hunter2");
}

#[test]
fn an_incident_under_an_assumed_name_reaches_its_cleanup() {
    for (file, addition) in [
        ("up.sh", INSTALL),
        ("db/values.yaml", "secretsName: users\n"),
    ] {
        let repo = repo_with_script("up.sh", "");
        run(&repo, PROPOSE, 0);
        repo.merge(BRANCH);
        repo.append(file, addition);

        run(&repo, "propose --stage failback --confirmed-backup b", 0);
        repo.merge("leeward/outage/failback");

        // A cleanup reads the Backups, for which it needs the namespace.
        configure(
            &repo,
            "helmValues: [{file: db/values.yaml, release: db, namespace: db}]",
        );
        let mut live: Value = serde_yaml::from_str(&manifest()).unwrap();
        live["metadata"]["name"] = "db-pxc-db".into();
        live["spec"] = serde_yaml::from_str(&repo.read("db/values.yaml")).unwrap();
        live["spec"]["crVersion"] = "1.20.0".into();
        let api = FakeKubeApi::start(vec![live]);
        repo.write("../kubeconfig", &api.kubeconfig());
        run(
            &repo,
            "propose --stage cleanup --confirmed-backup b --kubeconfig ../kubeconfig",
            0,
        );
        repo.merge("leeward/outage/cleanup");

        Output(repo.git(&["ls-files"])).lacks("incident.yaml");
        Output(repo.read("db/values.yaml").replace('"', "")).has("storageName: minio-a");
    }
}

#[test]
fn a_key_under_an_assumed_name_keeps_its_cluster() {
    let repo = repo_with_script("up.sh", INSTALL);
    configure(&repo, "clusters: {'db/values:db-pxc-db': {context: eu}}");
    run(&repo, CHECK, FOUND)
        .has("1 of 1 cluster")
        .lacks("cluster-missing");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_folder_that_a_script_applies_gets_no_kustomization() {
    for command in [
        "kubectl apply -f apps/db",
        "kubectl -n db create --filename=./apps/db/cr.yaml",
        "kubectl apply -Rf apps",
        "envsubst < apps/db/cr.yaml | kubectl apply -f -",
        "for file in apps/db/*.yaml; do\n  kubectl apply -f \"$file\"\ndone",
        "argocd app create all --path apps --directory-recurse",
    ] {
        let repo = TestRepo::with_files([("up.sh", command), ("apps/db/cr.yaml", &manifest())]);
        run(&repo, PROPOSE, REFUSED)
            .has("`up.sh` applies")
            .lacks("--create-kustomization");
        run(&repo, &format!("{PROPOSE} --create-kustomization"), REFUSED).has("kubectl apply -k");

        repo.write("apps/db/kustomization.yaml", KUSTOMIZATION);
        repo.write("up.sh", "kubectl apply -k apps/db");
        run(&repo, PROPOSE, 0);
        assert_builds_failover(&repo, "apps/db");
    }
}

#[test]
fn an_object_in_a_here_document_is_one_owner() {
    for file in ["", FLUX] {
        let repo = flux_repo();
        repo.write("flux.yaml", file);
        repo.write(
            "up.sh",
            &format!("cat <<'E' | kubectl apply -f -\n{FLUX}E\n"),
        );
        run(&repo, &format!("{PROPOSE} --details"), 0)
            .lacks("root-unowned")
            .lacks("root-shared");
    }
}

#[test]
fn an_incident_takes_the_name_in_the_script_once_its_record_does() {
    let repo = repo_with_script("up.sh", "");
    run(&repo, PROPOSE, 0);
    repo.merge(BRANCH);
    repo.write("up.sh", &INSTALL.replace("1.18", "1.20"));
    repo.replace(
        "db/values/recovery/outage/incident.yaml",
        "name: \"db-pxc-db",
        "name: \"shop-pxc-db",
    );

    run(&repo, "propose --stage failback --confirmed-backup b", 0).has("db/shop-pxc-db");
}
