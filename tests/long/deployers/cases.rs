//! Tests of discovery without a live cluster.

mod classes;
mod declared;
mod scripts;

use crate::support::deployers::{self, KUSTOMIZATION, VALUES, fragment, indent, manifest};
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::text::one_line;

const PROPOSE: &str = "propose --incident outage --storage minio-a --endpoint https://minio-b.example:9000 \
    --bucket pxc-b --region us-east-1 --credentials-secret minio-b-keys";
const CHECK: &str = "check --git-only";
const BRANCH: &str = "leeward/outage/protect";
const MOVED_SCHEDULE: &str = "storageName: secondary";

const FLUX: &str = "\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: db, namespace: flux-system}
spec: {path: ./db, sourceRef: {kind: GitRepository, name: flux-system}}
";

/// Returns a repository in which Flux deploys `db/shop` from the folder `db`.
fn flux_repo() -> TestRepo {
    TestRepo::with_files([
        ("flux.yaml", FLUX),
        ("db/kustomization.yaml", KUSTOMIZATION),
        ("db/cr.yaml", &manifest()),
    ])
}

fn configure(repo: &TestRepo, fields: &str) {
    repo.write("leeward.yaml", &format!("version: 1\n{fields}\n"));
}

/// Both streams of a run, without line wrapping.
struct Output(String);

impl Output {
    #[track_caller]
    fn has(self, text: &str) -> Self {
        assert!(self.0.contains(text), "no {text:?} in: {}", self.0);
        self
    }

    #[track_caller]
    fn lacks(self, text: &str) -> Self {
        assert!(!self.0.contains(text), "{text:?} in: {}", self.0);
        self
    }

    /// Returns the suggested entry for a field of `leeward.yaml`, with its placeholders filled in.
    fn entry(&self, field: &str) -> String {
        let mut quoted = self.0.split('`');
        let entry = quoted.find(|text| text.starts_with(&format!("{field}: ")));
        let entry = entry.unwrap_or_else(|| panic!("no {field} in: {}", self.0));
        entry.replace("NAMESPACE", "db").replace("NAME", "shop")
    }
}

/// Commits the work tree, and runs leeward.
#[track_caller]
fn run(repo: &TestRepo, arguments: &str, code: i32) -> Output {
    repo.commit("Update");
    let run = repo.leeward(&arguments.split_whitespace().collect::<Vec<_>>());
    assert_eq!(run.code, code, "{run:?}");
    Output(one_line(&format!("{} {}", run.stdout, run.stderr)))
}

#[track_caller]
fn assert_edits(repo: &TestRepo, file: &str) {
    Output(repo.show(BRANCH, file).replace('"', "")).has(MOVED_SCHEDULE);
}

#[track_caller]
fn assert_builds_failover(repo: &TestRepo, root: &str) {
    repo.merge(BRANCH);
    Output(kustomize_build(&repo.path().join(root))).has(MOVED_SCHEDULE);
}

#[test]
fn refusals_name_the_file_the_tool_and_the_change() {
    for (files, source, change) in [
        (
            deployers::ansible_template(),
            "Ansible file `roles/db/templates/cr.yaml.j2`",
            "by hand",
        ),
        (
            deployers::everest(),
            "Everest's `DatabaseCluster` in `db/cr.yaml`",
            "`backupStorageName`",
        ),
        (
            deployers::jsonnet_function(),
            "Jsonnet file `db/main.jsonnet`",
            "by hand",
        ),
        (
            deployers::python_with_spec_file(),
            "Python program `deploy.py`, which reads its `spec`",
            "`config/db.yaml` by hand",
        ),
    ] {
        let repo = TestRepo::with_files(files);
        run(&repo, PROPOSE, REFUSED)
            .has(source)
            .has(change)
            .lacks("Helm");
        run(&repo, CHECK, EXTERNAL)
            .has("1 cluster")
            .has(source)
            .has(change)
            .lacks("--base");
    }
}

#[test]
fn one_cluster_is_counted_once() {
    for files in [
        deployers::mention_in_terraform(),
        deployers::declared_release(),
        deployers::other_operator(),
    ] {
        let repo = TestRepo::with_files(files);
        run(&repo, CHECK, 0).has("1 of 1 cluster");
        run(&repo, PROPOSE, 0).lacks("cluster-left-behind");
    }
}

#[test]
fn the_file_that_a_script_deploys_is_edited() {
    for (files, file) in [
        (deployers::unused_patch(), "db/values.yaml"),
        (deployers::recursive_application(), "apps/shop/db.yaml"),
    ] {
        let repo = TestRepo::with_files(files);
        run(&repo, PROPOSE, 0)
            .has("db/shop-pxc-db")
            .lacks("cluster-left-behind");
        assert_edits(&repo, file);
        Output(repo.git(&["diff", "--name-only", "HEAD", BRANCH])).lacks("kustomization");
    }
}

#[test]
fn the_new_location_keeps_the_variable_of_the_site() {
    let repo = TestRepo::with_files(deployers::site_variable());
    run(&repo, PROPOSE, 0);
    Output(repo.git(&["diff", "HEAD", BRANCH])).has("pxc-b/db/shop/${SITE}");
}

#[test]
fn an_unused_component_is_no_root() {
    let repo = TestRepo::with_files(deployers::unused_component());
    let selected = format!("{PROPOSE} --cluster components/mysql:shop");
    for command in [PROPOSE, CHECK, &selected] {
        run(&repo, command, REFUSED)
            .has("Component `components/mysql`")
            .has("nothing includes")
            .lacks("replace")
            .lacks("--base");
    }

    configure(&repo, &run(&repo, PROPOSE, REFUSED).entry("notClusters"));
    run(&repo, PROPOSE, REFUSED).lacks("components/mysql");
}

#[test]
fn a_vendored_chart_fails_over_with_the_suggested_entry() {
    let repo = TestRepo::with_files(deployers::vendored_chart());
    configure(&repo, &run(&repo, PROPOSE, REFUSED).entry("helmValues"));
    run(&repo, PROPOSE, 0)
        .has("db/shop-pxc-db")
        .lacks("cluster-left-behind");
    assert_edits(&repo, "charts/pxc-db/values.yaml");
}
