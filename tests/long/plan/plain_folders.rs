//! Folders of plain manifests. `--create-kustomization` adds a kustomization that must deploy
//! exactly the same objects, and cleanup removes it again if that is safe.
//!
//! Most tests open the incident `out` for the folders `eu` and `us`. Strings such as
//! `cluster-left-out` are the ids of findings.

use std::os::unix::fs::symlink;

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::kube_api::{pxc_path, serve_json};
use crate::support::repo::{Run, TestRepo};

const PROTECT: &str = "propose --incident out --storage old --to new --create-kustomization";
const CLEANUP: &str = "propose --incident out --stage cleanup";
/// The file that `--create-kustomization` adds for the site `eu`.
const EU_KUSTOMIZATION: &str = "eu/kustomization.yaml";
const JSON_MANIFEST: &str =
    r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "from-json"}}"#;

const CONFIG: &str = "version: 1
targets:
  new: {type: s3, endpoint: 'https://new.example', bucket: dr, region: us-east-1, credentialsSecret: new-keys}
";
const CLUSTER: &str = "apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
  namespace: shop
spec:
  crVersion: 1.19.0
  backup:
    image: backup:8.0
    storages:
      old:
        type: s3
        s3:
          bucket: backups-SITE
          region: us-east-1
          endpointUrl: https://old.example
          credentialsSecret: old-keys
    schedule:
    - name: daily
      schedule: 0 0 * * *
      keep: 3
      storageName: old
";

// Manifests of the controller that deploys the folder `SITE`. If the repository has none, leeward
// does not know whether Flux or Argo CD deploys the folder.
const NO_CONTROLLER: &str = "";
const FLUX: &str = "apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: SITE, namespace: flux-system}
spec: {path: ./SITE, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}
";
const ARGO: &str = "apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: SITE, namespace: argocd}
spec: {source: {path: SITE}, destination: {namespace: shop}, syncPolicy: {automated: {}}}
";

fn config_map(name: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n  namespace: shop\n")
}

/// Creates the plain folders `eu` and `us`, whose clusters have the same name.
fn create_sites(controller: &str) -> TestRepo {
    let repo = TestRepo::empty();
    repo.write("leeward.yaml", CONFIG);
    for site in ["eu", "us"] {
        repo.write(&format!("{site}/db.yaml"), &CLUSTER.replace("SITE", site));
        repo.write(&format!("{site}/operator.yml"), &config_map("operator"));
        repo.write(
            &format!("deploy/{site}.yaml"),
            &controller.replace("SITE", site),
        );
    }

    repo.commit("Add two sites");
    repo
}

fn commit_file(repo: &TestRepo, path: &str, text: &str) {
    repo.write(path, text);
    repo.commit("Change a file");
}

fn run(repo: &TestRepo, command: &str) -> Run {
    repo.leeward(&command.split(' ').collect::<Vec<_>>())
}

#[track_caller]
fn run_json(repo: &TestRepo, command: &str) -> Value {
    let run = run(repo, &format!("{command} --format json"));
    assert_eq!(run.code, 0, "{run:?}");
    run.json()
}

#[track_caller]
fn propose_and_merge(repo: &TestRepo, command: &str) -> Value {
    let report = run_json(repo, command);
    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "--no-edit",
        report["proposal"]["branch"].as_str().unwrap(),
    ]);
    report
}

fn find_finding<'a>(report: &'a Value, id: &str) -> Option<&'a Value> {
    report["findings"]
        .as_array()
        .unwrap()
        .iter()
        .find(|finding| finding["id"] == id)
}

#[track_caller]
fn assert_finding(report: &Value, id: &str, text: &str) {
    assert!(
        find_finding(report, id).is_some_and(|finding| finding.to_string().contains(text)),
        "{text}: {report:#}"
    );
}

fn read_resources(repo: &TestRepo) -> Value {
    serde_yaml::from_str::<Value>(&repo.read(EU_KUSTOMIZATION)).unwrap()["resources"].take()
}

/// Asserts that selecting `eu` is refused for `reason`, and that a proposal for all clusters leaves
/// `eu` out for the same reason.
#[track_caller]
fn assert_refused(repo: &TestRepo, reason: &str) {
    let before = repo.snapshot();
    let selected = run(repo, &format!("{PROTECT} --cluster eu:shop/db"));
    assert!(
        selected.code == REFUSED
            && selected.stderr.contains(reason)
            && selected.stderr.contains("\nhint: "),
        "{reason}: {selected:?}"
    );
    assert_eq!(repo.snapshot(), before);

    assert_finding(&run_json(repo, PROTECT), "cluster-left-out", reason);
    assert_eq!(
        repo.git(&["diff", "main", "leeward/out/protect", "--", "eu"]),
        ""
    );
}

#[test]
fn refuses_folders_that_a_kustomization_might_change() {
    let extra = config_map("extra");
    let local = format!("{extra}  annotations: {{config.kubernetes.io/local-config: 'true'}}\n");
    let source = "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\n\
                  metadata: {name: flux-system, namespace: flux-system}\nspec: {ignore: /eu/op*}\n";
    let argo_with = |field: &str| {
        ARGO.replace("path: SITE", &format!("path: eu, {field}"))
            .replace("SITE", "eu")
    };

    // Each case adds the file `path` with `text`, and expects `reason` in the refusal.
    for (controller, path, text, reason) in [
        (
            NO_CONTROLLER,
            "eu/more/extra.yaml",
            extra.as_str(),
            "`eu/more/extra.yaml` is in a subfolder",
        ),
        (
            NO_CONTROLLER,
            "eu/more/kustomization.yaml",
            "resources: []",
            "is in a subfolder",
        ),
        (
            NO_CONTROLLER,
            "eu/values.yaml",
            "image:\n  kind: slim\n",
            "`eu/values.yaml` is not a Kubernetes manifest",
        ),
        (
            NO_CONTROLLER,
            "eu/copy.yaml",
            &config_map("operator"),
            "defined twice, in `eu/copy.yaml` and `eu/operator.yml`",
        ),
        (
            NO_CONTROLLER,
            "eu/extra.yaml",
            &format!("# +argocd:skip-file-rendering\n{extra}"),
            "makes Argo CD skip it",
        ),
        (NO_CONTROLLER, "eu/extra.jsonnet", "{}", "is Jsonnet"),
        (NO_CONTROLLER, "eu/a\\b.yaml", &extra, "cannot list a file"),
        (
            NO_CONTROLLER,
            "eu/extra.yaml",
            &local,
            "is deployed only without",
        ),
        (
            ARGO,
            "eu/extra.yaml",
            &format!("{extra}immutable: yes\n"),
            "`/immutable`",
        ),
        (
            ARGO,
            "eu/hook.yaml",
            &extra.replace("name:", "generateName:"),
            "without `metadata.name`",
        ),
        (
            ARGO,
            "deploy/eu.yaml",
            &argo_with("plugin: {}"),
            "`spec.source.plugin`",
        ),
        (
            ARGO,
            "deploy/eu.yaml",
            &argo_with("directory: {exclude: op*}"),
            "a kustomization there has no effect",
        ),
        (
            FLUX,
            "eu/values.yaml",
            "replicas: 3\n",
            "is not a Kubernetes manifest",
        ),
        (
            FLUX,
            "eu/.sourceignore",
            "*.yml\n",
            "`eu/operator.yml` matches an ignore rule",
        ),
        (
            FLUX,
            "deploy/source.yaml",
            source,
            "`eu/operator.yml` matches an ignore rule",
        ),
    ] {
        let repo = create_sites(controller);
        commit_file(&repo, path, text);
        assert_refused(&repo, reason);
    }
}

#[test]
fn refuses_links_to_files_outside_the_folder() {
    for (controller, reason) in [
        (NO_CONTROLLER, "symbolic link"),
        (FLUX, "symbolic link"),
        (ARGO, "a file outside `eu`"),
    ] {
        let repo = create_sites(controller);
        symlink("../shared/extra.yaml", repo.path().join("eu/extra.yaml")).unwrap();
        commit_file(&repo, "shared/extra.yaml", &config_map("extra"));
        assert_refused(&repo, reason);
    }
}

#[test]
fn refuses_a_folder_that_two_controllers_read_differently() {
    let repo = create_sites(FLUX);
    repo.write("deploy/second.yaml", &ARGO.replace("SITE", "eu"));
    commit_file(&repo, "eu/extra.json", JSON_MANIFEST);
    assert_refused(&repo, "only some of them apply `eu/extra.json`");
}

#[test]
fn kustomization_from_the_hint_settles_a_refusal_and_survives_cleanup() {
    let repo = create_sites(NO_CONTROLLER);
    commit_file(&repo, "eu/more/extra.yaml", &config_map("extra"));
    let command = format!("{PROTECT} --cluster eu:shop/db");

    let refusal = run(&repo, &command).stderr;
    // The hint ends with the content of the kustomization, in backticks.
    let suggested_content = refusal.rsplit('`').nth(1).unwrap();
    commit_file(&repo, EU_KUSTOMIZATION, &format!("{suggested_content}\n"));
    propose_and_merge(&repo, &command);
    propose_and_merge(&repo, CLEANUP);

    assert_eq!(
        read_resources(&repo),
        json!(["db.yaml", "operator.yml", "more/extra.yaml"])
    );
}

#[test]
fn incident_in_one_folder_does_not_hide_the_other() {
    let repo = create_sites(NO_CONTROLLER);
    let first = propose_and_merge(&repo, &format!("{PROTECT} --cluster eu:shop/db"));
    assert_finding(&first, "controller-assumed", "`eu`");

    let second = propose_and_merge(&repo, &format!("{PROTECT} --all"));
    assert_finding(&second, "kustomization-created", "`us`");

    propose_and_merge(&repo, &format!("{CLEANUP} --cluster eu:shop/db"));
    assert_eq!(
        repo.git(&["ls-files", "??/kustomization.yaml"]),
        "us/kustomization.yaml"
    );
}

#[test]
fn cleanup_says_why_a_kustomization_stays() {
    let extra = config_map("extra");
    let needs_kustomize = ARGO
        .replace("path: SITE", "path: eu, kustomize: {version: v5}")
        .replace("SITE", "eu");

    // During the incident, a user writes `text` to `path` and replaces the line `resources:` of the
    // created kustomization with `resources`. Some cases need only one of the two edits.
    for (controller, path, text, resources, reason) in [
        (
            FLUX,
            "eu/extra.yaml",
            extra.as_str(),
            "resources:",
            "`eu/extra.yaml` is deployed only without",
        ),
        (
            FLUX,
            "eu/extra.json",
            JSON_MANIFEST,
            "resources:\n- extra.json",
            "is deployed only with the",
        ),
        (
            FLUX,
            "notes.txt",
            "",
            "commonAnnotations: {team: db}\nresources:",
            "it has `commonAnnotations`",
        ),
        (
            FLUX,
            "all/kustomization.yaml",
            "resources: [../eu]",
            "resources:",
            "in `all` includes it",
        ),
        (
            ARGO,
            "eu/more/extra.yaml",
            &extra,
            "resources:\n- more/extra.yaml",
            "is deployed only with the",
        ),
        (
            ARGO,
            "deploy/eu.yaml",
            &needs_kustomize,
            "resources:",
            "has `kustomize` settings",
        ),
        (
            NO_CONTROLLER,
            "eu/more/extra.yaml",
            &extra,
            "resources:\n- more/extra.yaml",
            "is in a subfolder",
        ),
        (
            NO_CONTROLLER,
            "eu/extra.json",
            JSON_MANIFEST,
            "resources:\n- extra.json",
            "Flux would skip `eu/extra.json`",
        ),
    ] {
        let repo = create_sites(controller);
        propose_and_merge(&repo, PROTECT);
        repo.replace(EU_KUSTOMIZATION, "resources:", resources);
        commit_file(&repo, path, text);

        assert_finding(
            &propose_and_merge(&repo, CLEANUP),
            "kustomization-stays",
            reason,
        );
        assert_eq!(
            repo.git(&["ls-files", "??/kustomization.yaml"]),
            EU_KUSTOMIZATION
        );
    }
}

#[test]
fn cleanup_removes_a_reformatted_kustomization_with_a_new_entry() {
    let repo = create_sites(NO_CONTROLLER);
    propose_and_merge(&repo, PROTECT);
    repo.write(
        EU_KUSTOMIZATION,
        "components:\n- recovery/out\nresources:\n- ./operator.yml\n- extra.yaml\n- db.yaml\n",
    );
    commit_file(&repo, "eu/extra.yaml", &config_map("extra"));

    // The second run updates a branch that has no kustomization any more.
    run_json(&repo, CLEANUP);
    commit_file(
        &repo,
        "eu/db.yaml",
        &repo.read("eu/db.yaml").replace("backup:8.0", "backup:8.4"),
    );

    assert_finding(
        &propose_and_merge(&repo, CLEANUP),
        "kustomization-removed",
        EU_KUSTOMIZATION,
    );

    assert_eq!(
        repo.git(&["ls-files", "eu"]),
        "eu/db.yaml\neu/extra.yaml\neu/operator.yml"
    );
}

#[test]
fn status_warns_about_an_incomplete_kustomization_of_an_earlier_release() {
    let from_earlier_release = "# Made by leeward: lists what the controller applied from this folder before it had a kustomization.\n\
                    apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources:\n- \"db.yaml\"\n";
    let repo = create_sites(NO_CONTROLLER);
    commit_file(&repo, EU_KUSTOMIZATION, from_earlier_release);

    assert_finding(
        &run_json(&repo, "status"),
        "kustomization-incomplete",
        "does not list `operator.yml`",
    );
    assert!(repo.leeward(&[]).stdout.contains("`operator.yml`"));
    assert_finding(
        &propose_and_merge(&repo, PROTECT),
        "kustomization-incomplete",
        "`operator.yml`",
    );

    repo.replace(EU_KUSTOMIZATION, "resources:", "resources:\n- operator.yml");
    repo.commit("Follow the hint");
    assert_eq!(
        find_finding(&run_json(&repo, "status"), "kustomization-incomplete"),
        None
    );

    propose_and_merge(&repo, CLEANUP);
    assert_eq!(repo.git(&["ls-files", "*kustomization.yaml"]), "");
}

#[test]
fn status_warns_about_manifests_added_or_removed_before_the_merge() {
    let repo = create_sites(FLUX);
    run_json(&repo, PROTECT);
    commit_file(&repo, "eu/extra.yaml", &config_map("extra"));

    assert_finding(
        &run_json(&repo, "status"),
        "kustomization-incomplete",
        "does not list `extra.yaml`",
    );
    // Proposing again adds the new manifest to the branch's kustomization.
    run_json(&repo, PROTECT);

    repo.git(&["rm", "-q", "eu/operator.yml"]);
    repo.commit("Remove a manifest");
    assert_finding(
        &run_json(&repo, "status"),
        "kustomization-incomplete",
        "lists `eu/operator.yml`",
    );
    propose_and_merge(&repo, PROTECT);

    assert_eq!(read_resources(&repo), json!(["db.yaml", "extra.yaml"]));
}

#[test]
fn refuses_to_include_a_subfolder_with_an_open_incident() {
    let repo = create_sites(FLUX);
    repo.write("eu/crm/kustomization.yaml", "resources: [db.yaml]\n");
    commit_file(
        &repo,
        "eu/crm/db.yaml",
        &CLUSTER.replace("SITE", "crm").replace("shop", "crm"),
    );
    propose_and_merge(&repo, "propose --incident first --storage old --to new");

    let refusal = run(&repo, &format!("{PROTECT} --cluster eu:shop/db"));
    assert!(
        refusal.code == REFUSED
            && refusal
                .stderr
                .contains("the incident that is open in `eu/crm`"),
        "{refusal:?}"
    );

    repo.write("eu/shop/kustomization.yaml", "resources: [db.yaml]\n");
    repo.git(&["mv", "eu/db.yaml", "eu/shop"]);
    repo.commit("Follow the hint");
    propose_and_merge(
        &repo,
        "propose --incident second --storage old --to new --cluster eu/shop:shop/db",
    );
    propose_and_merge(&repo, "propose --incident first --stage cleanup");
}

#[test]
fn preview_changes_no_other_object_when_a_kustomization_comes_or_goes() {
    for controller in [FLUX, NO_CONTROLLER] {
        let repo = create_sites(controller);
        commit_file(&repo, "us/kustomization.yaml", "resources: [db.yaml]\n");
        if controller == FLUX {
            repo.write("eu/web/kustomization.yaml", "resources: [web.yaml]\n");
            commit_file(&repo, "eu/web/web.yaml", &config_map("web"));
        }

        let live = [
            repo.read("eu/db.yaml"),
            config_map("operator"),
            config_map("web"),
            repo.read("deploy/eu.yaml"),
        ];
        repo.write("../live.yaml", &live.join("---\n"));

        for command in [PROTECT, CLEANUP] {
            propose_and_merge(&repo, &format!("{command} --cluster eu:shop/db"));
            let output = run(
                &repo,
                "preview --base main~1 --head main --live ../live.yaml --format json",
            );
            let preview = output.json();

            let [root] = &preview["roots"].as_array().unwrap()[..] else {
                panic!("{preview:#}")
            };

            let mut others = root["objects"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|object| object["id"]["name"] != "db");
            assert!(
                others.all(|object| object["intended"] == json!([])),
                "{preview:#}"
            );
            assert_eq!(preview["summary"]["create"], 0);
            assert_eq!(preview["summary"]["delete"], 0);
            assert_eq!(find_finding(&preview, "owner-leaves"), None);
        }
    }
}

#[test]
fn verify_reads_a_plain_folder_at_every_stage() {
    let repo = create_sites(NO_CONTROLLER);
    let cluster: Value = serde_yaml::from_str(&repo.read("eu/db.yaml")).unwrap();
    serve_json(
        &repo,
        [(pxc_path("shop", "perconaxtradbclusters", "db"), cluster)],
    );
    // The first check of `verify` tells whether the proposal is merged.
    let merged_check_outcome = || {
        let output = run(
            &repo,
            "verify --incident out --kubeconfig ../kubeconfig --wait-timeout 0 --format json",
        );
        let mut verdict = output.json();
        assert_eq!(verdict["kind"], "Verdict", "{output:?}");
        verdict["checks"][0]["outcome"].take()
    };

    let protect = format!("{PROTECT} --cluster eu:shop/db");

    run_json(&repo, &protect);
    assert_ne!(merged_check_outcome(), "passed");

    propose_and_merge(&repo, &protect);
    assert_eq!(merged_check_outcome(), "passed");

    propose_and_merge(&repo, CLEANUP);
    // Cleanup removed the kustomization. `verify` must still reach a verdict, whatever it is.
    assert!(merged_check_outcome().is_string());
}
