//! Folders without a kustomization: what gets listed, what is refused, and when the created kustomization is removed.

use std::os::unix::fs::symlink;

use serde_json::{Value, json};

use crate::kubernetes::static_api as api;
use crate::support::repo::{Run, World};

const PROTECT: &str = "propose --incident out --storage old --to new --create-kustomization";
const CLEANUP: &str = "propose --incident out --stage cleanup";
const CREATED: &str = "eu/kustomization.yaml";
const JSON_MANIFEST: &str = r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "from-json"}}"#;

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

const UNKNOWN: &str = "";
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
fn create_sites(controller: &str) -> World {
    let world = World::empty();
    world.write("leeward.yaml", CONFIG);
    for site in ["eu", "us"] {
        world.write(&format!("{site}/db.yaml"), &CLUSTER.replace("SITE", site));
        world.write(&format!("{site}/operator.yml"), &config_map("operator"));
        world.write(&format!("deploy/{site}.yaml"), &controller.replace("SITE", site));
    }
    world.commit("Add two sites");
    world
}

fn commit_file(world: &World, path: &str, text: &str) {
    world.write(path, text);
    world.commit("Change a file");
}

fn run(world: &World, command: &str) -> Run {
    world.leeward(&command.split(' ').collect::<Vec<_>>())
}

#[track_caller]
fn run_json(world: &World, command: &str) -> Value {
    let run = run(world, &format!("{command} --format json"));
    assert_eq!(run.code, 0, "{run:?}");
    serde_json::from_str(&run.stdout).unwrap()
}

#[track_caller]
fn propose_and_merge(world: &World, command: &str) -> Value {
    let report = run_json(world, command);
    world.git(&["merge", "-q", "--no-ff", "--no-edit", report["proposal"]["branch"].as_str().unwrap()]);
    report
}

fn find_finding<'a>(report: &'a Value, id: &str) -> Option<&'a Value> {
    report["findings"].as_array().unwrap().iter().find(|finding| finding["id"] == id)
}

#[track_caller]
fn assert_finding(report: &Value, id: &str, text: &str) {
    assert!(find_finding(report, id).is_some_and(|finding| finding.to_string().contains(text)), "{text}: {report:#}");
}

fn read_resources(world: &World) -> Value {
    serde_yaml::from_str::<Value>(&world.read(CREATED)).unwrap()["resources"].take()
}

/// Asserts that `eu` is refused when it is named, and that it is reported and does not block `us` otherwise.
#[track_caller]
fn assert_refused(world: &World, reason: &str) {
    let before = world.snapshot();
    let named = run(world, &format!("{PROTECT} --cluster eu:shop/db"));
    assert!(
        named.code == 3 && named.stderr.contains(reason) && named.stderr.contains("\nhint: "),
        "{reason}: {named:?}"
    );
    assert!(world.snapshot() == before);

    assert_finding(&run_json(world, PROTECT), "cluster-left-out", reason);
    assert_eq!(world.git(&["diff", "main", "leeward/out/protect", "--", "eu"]), "");
}

#[test]
fn refuses_folders_that_a_kustomization_might_change() {
    let extra = config_map("extra");
    let local = format!("{extra}  annotations: {{config.kubernetes.io/local-config: 'true'}}\n");
    let source = "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\n\
                  metadata: {name: flux-system, namespace: flux-system}\nspec: {ignore: /eu/op*}\n";
    let argo_with = |field: &str| ARGO.replace("path: SITE", &format!("path: eu, {field}")).replace("SITE", "eu");

    for (controller, path, text, reason) in [
        (UNKNOWN, "eu/more/extra.yaml", extra.as_str(), "`eu/more/extra.yaml` is in a subfolder"),
        (UNKNOWN, "eu/more/kustomization.yaml", "resources: []", "is in a subfolder"),
        (UNKNOWN, "eu/values.yaml", "image:\n  kind: slim\n", "`eu/values.yaml` is not a Kubernetes manifest"),
        (UNKNOWN, "eu/copy.yaml", &config_map("operator"), "defined twice, in `eu/copy.yaml` and `eu/operator.yml`"),
        (UNKNOWN, "eu/extra.yaml", &format!("# +argocd:skip-file-rendering\n{extra}"), "makes Argo CD skip it"),
        (UNKNOWN, "eu/extra.jsonnet", "{}", "is Jsonnet"),
        (UNKNOWN, "eu/a\\b.yaml", &extra, "cannot list a file"),
        (UNKNOWN, "eu/extra.yaml", &local, "is deployed only without"),
        (ARGO, "eu/extra.yaml", &format!("{extra}immutable: yes\n"), "`/immutable`"),
        (ARGO, "eu/hook.yaml", &extra.replace("name:", "generateName:"), "without `metadata.name`"),
        (ARGO, "deploy/eu.yaml", &argo_with("plugin: {}"), "`spec.source.plugin`"),
        (ARGO, "deploy/eu.yaml", &argo_with("directory: {exclude: op*}"), "a kustomization there has no effect"),
        (FLUX, "eu/values.yaml", "replicas: 3\n", "is not a Kubernetes manifest"),
        (FLUX, "eu/.sourceignore", "*.yml\n", "`eu/operator.yml` matches an ignore rule"),
        (FLUX, "deploy/source.yaml", source, "`eu/operator.yml` matches an ignore rule"),
    ] {
        let world = create_sites(controller);
        commit_file(&world, path, text);
        assert_refused(&world, reason);
    }
}

#[test]
fn refuses_links_to_files_outside_the_folder() {
    for (controller, reason) in [(UNKNOWN, "symbolic link"), (FLUX, "symbolic link"), (ARGO, "a file outside `eu`")] {
        let world = create_sites(controller);
        symlink("../shared/extra.yaml", world.repo().join("eu/extra.yaml")).unwrap();
        commit_file(&world, "shared/extra.yaml", &config_map("extra"));
        assert_refused(&world, reason);
    }
}

#[test]
fn refuses_a_folder_that_two_controllers_read_differently() {
    let world = create_sites(FLUX);
    world.write("deploy/second.yaml", &ARGO.replace("SITE", "eu"));
    commit_file(&world, "eu/extra.json", JSON_MANIFEST);
    assert_refused(&world, "only some of them apply `eu/extra.json`");
}

#[test]
fn kustomization_from_the_hint_settles_a_refusal_and_survives_cleanup() {
    let world = create_sites(UNKNOWN);
    commit_file(&world, "eu/more/extra.yaml", &config_map("extra"));
    let command = format!("{PROTECT} --cluster eu:shop/db");

    let refusal = run(&world, &command).stderr;
    commit_file(&world, CREATED, &format!("{}\n", refusal.rsplit('`').nth(1).unwrap()));
    propose_and_merge(&world, &command);
    propose_and_merge(&world, CLEANUP);

    assert_eq!(read_resources(&world), json!(["db.yaml", "operator.yml", "more/extra.yaml"]));
}

#[test]
fn incident_in_one_folder_does_not_hide_the_other() {
    let world = create_sites(UNKNOWN);
    let first = propose_and_merge(&world, &format!("{PROTECT} --cluster eu:shop/db"));
    assert_finding(&first, "controller-assumed", "`eu`");

    let second = propose_and_merge(&world, &format!("{PROTECT} --all"));
    assert_finding(&second, "kustomization-created", "`us`");

    propose_and_merge(&world, &format!("{CLEANUP} --cluster eu:shop/db"));
    assert_eq!(world.git(&["ls-files", "??/kustomization.yaml"]), "us/kustomization.yaml");
}

#[test]
fn cleanup_says_why_a_kustomization_stays() {
    let extra = config_map("extra");
    let needs_kustomize = ARGO.replace("path: SITE", "path: eu, kustomize: {version: v5}").replace("SITE", "eu");

    for (controller, path, text, resources, reason) in [
        (FLUX, "eu/extra.yaml", extra.as_str(), "resources:", "`eu/extra.yaml` is deployed only without"),
        (FLUX, "eu/extra.json", JSON_MANIFEST, "resources:\n- extra.json", "is deployed only with the"),
        (FLUX, "notes.txt", "", "commonAnnotations: {team: db}\nresources:", "it has `commonAnnotations`"),
        (FLUX, "all/kustomization.yaml", "resources: [../eu]", "resources:", "in `all` includes it"),
        (ARGO, "eu/more/extra.yaml", &extra, "resources:\n- more/extra.yaml", "is deployed only with the"),
        (ARGO, "deploy/eu.yaml", &needs_kustomize, "resources:", "has `kustomize` settings"),
        (UNKNOWN, "eu/more/extra.yaml", &extra, "resources:\n- more/extra.yaml", "is in a subfolder"),
        (UNKNOWN, "eu/extra.json", JSON_MANIFEST, "resources:\n- extra.json", "Flux would skip `eu/extra.json`"),
    ] {
        let world = create_sites(controller);
        propose_and_merge(&world, PROTECT);
        world.replace(CREATED, "resources:", resources);
        commit_file(&world, path, text);

        assert_finding(&propose_and_merge(&world, CLEANUP), "kustomization-stays", reason);
        assert_eq!(world.git(&["ls-files", "??/kustomization.yaml"]), CREATED);
    }
}

#[test]
fn cleanup_removes_a_reformatted_kustomization_with_a_new_entry() {
    let world = create_sites(UNKNOWN);
    propose_and_merge(&world, PROTECT);
    world.write(CREATED, "components:\n- recovery/out\nresources:\n- ./operator.yml\n- extra.yaml\n- db.yaml\n");
    commit_file(&world, "eu/extra.yaml", &config_map("extra"));

    // The second run updates a branch that has no kustomization any more.
    run_json(&world, CLEANUP);
    commit_file(&world, "eu/db.yaml", &world.read("eu/db.yaml").replace("backup:8.0", "backup:8.4"));
    assert_finding(&propose_and_merge(&world, CLEANUP), "kustomization-removed", CREATED);

    assert_eq!(world.git(&["ls-files", "eu"]), "eu/db.yaml\neu/extra.yaml\neu/operator.yml");
}

#[test]
fn status_warns_about_an_incomplete_kustomization_of_an_earlier_release() {
    let released = "# Made by leeward: lists what the controller applied from this folder before it had a kustomization.\n\
                    apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources:\n- \"db.yaml\"\n";
    let world = create_sites(UNKNOWN);
    commit_file(&world, CREATED, released);

    assert_finding(&run_json(&world, "status"), "kustomization-incomplete", "does not list `operator.yml`");
    assert!(world.leeward(&[]).stdout.contains("`operator.yml`"));
    assert_finding(&propose_and_merge(&world, PROTECT), "kustomization-incomplete", "`operator.yml`");

    world.replace(CREATED, "resources:", "resources:\n- operator.yml");
    world.commit("Follow the hint");
    assert_eq!(find_finding(&run_json(&world, "status"), "kustomization-incomplete"), None);

    propose_and_merge(&world, CLEANUP);
    assert_eq!(world.git(&["ls-files", "*kustomization.yaml"]), "");
}

#[test]
fn status_warns_about_manifests_added_or_removed_before_the_merge() {
    let world = create_sites(FLUX);
    run_json(&world, PROTECT);
    commit_file(&world, "eu/extra.yaml", &config_map("extra"));

    assert_finding(&run_json(&world, "status"), "kustomization-incomplete", "does not list `extra.yaml`");
    run_json(&world, PROTECT);

    world.git(&["rm", "-q", "eu/operator.yml"]);
    world.commit("Remove a manifest");
    assert_finding(&run_json(&world, "status"), "kustomization-incomplete", "lists `eu/operator.yml`");
    propose_and_merge(&world, PROTECT);

    assert_eq!(read_resources(&world), json!(["db.yaml", "extra.yaml"]));
}

#[test]
fn refuses_to_include_a_subfolder_with_an_open_incident() {
    let world = create_sites(FLUX);
    world.write("eu/crm/kustomization.yaml", "resources: [db.yaml]\n");
    commit_file(&world, "eu/crm/db.yaml", &CLUSTER.replace("SITE", "crm").replace("shop", "crm"));
    propose_and_merge(&world, "propose --incident first --storage old --to new");

    let refusal = run(&world, &format!("{PROTECT} --cluster eu:shop/db"));
    assert!(refusal.code == 3 && refusal.stderr.contains("the incident that is open in `eu/crm`"), "{refusal:?}");

    world.write("eu/shop/kustomization.yaml", "resources: [db.yaml]\n");
    world.git(&["mv", "eu/db.yaml", "eu/shop"]);
    world.commit("Follow the hint");
    propose_and_merge(&world, "propose --incident second --storage old --to new --cluster eu/shop:shop/db");
    propose_and_merge(&world, "propose --incident first --stage cleanup");
}

#[test]
fn preview_changes_no_other_object_when_a_kustomization_comes_or_goes() {
    for controller in [FLUX, UNKNOWN] {
        let world = create_sites(controller);
        commit_file(&world, "us/kustomization.yaml", "resources: [db.yaml]\n");
        if controller == FLUX {
            world.write("eu/web/kustomization.yaml", "resources: [web.yaml]\n");
            commit_file(&world, "eu/web/web.yaml", &config_map("web"));
        }
        let live = [world.read("eu/db.yaml"), config_map("operator"), config_map("web"), world.read("deploy/eu.yaml")];
        world.write("../live.yaml", &live.join("---\n"));

        for command in [PROTECT, CLEANUP] {
            propose_and_merge(&world, &format!("{command} --cluster eu:shop/db"));
            let output = run(&world, "preview --base main~1 --head main --live ../live.yaml --format json");
            let preview: Value = serde_json::from_str(&output.stdout).unwrap();

            let [root] = &preview["roots"].as_array().unwrap()[..] else { panic!("{preview:#}") };
            let mut others = root["objects"].as_array().unwrap().iter().filter(|object| object["id"]["name"] != "db");
            assert!(others.all(|object| object["intended"] == json!([])), "{preview:#}");
            assert_eq!(preview["summary"]["create"], 0);
            assert_eq!(preview["summary"]["delete"], 0);
            assert_eq!(find_finding(&preview, "owner-leaves"), None);
        }
    }
}

#[test]
fn verify_reads_a_plain_folder_at_every_stage() {
    let world = create_sites(UNKNOWN);
    let cluster: Value = serde_yaml::from_str(&world.read("eu/db.yaml")).unwrap();
    api::server(&world, [(api::path("shop", "perconaxtradbclusters", "db"), cluster)]);
    let check_merged = || {
        let output = run(&world, "verify --incident out --kubeconfig ../kubeconfig --timeout 0 --format json");
        let mut verdict: Value = serde_json::from_str(&output.stdout).unwrap();
        assert_eq!(verdict["kind"], "Verdict", "{output:?}");
        verdict["checks"][0]["outcome"].take()
    };
    let protect = format!("{PROTECT} --cluster eu:shop/db");

    run_json(&world, &protect);
    assert_ne!(check_merged(), "passed");

    propose_and_merge(&world, &protect);
    assert_eq!(check_merged(), "passed");

    propose_and_merge(&world, CLEANUP);
    assert!(check_merged().is_string());
}
