//! Tests of discovery without a live cluster. They use the repositories in
//! `../shared/data/deployers`, and those in the submodules vary them.

mod classes;
mod declared;
mod scripts;

use crate::support::data;
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::repo::{TestRepo, copy_dir, kustomize_build};
use crate::support::text::one_line;

const PROPOSE: &str = "propose --incident outage --storage minio-a --endpoint https://minio-b.example:9000 \
    --bucket pxc-b --region us-east-1 --credentials-secret minio-b-keys";
const CHECK: &str = "check --git-only";
const BRANCH: &str = "leeward/outage/protect";
const MOVED_SCHEDULE: &str = "storageName: secondary";

const VALUES: &str = "\
backup:
  storages:
    minio-a:
      type: s3
      s3: {bucket: shop, region: us-east-1, credentialsSecret: keys, endpointUrl: 'https://minio-a.example:9000'}
  schedule:
    - {name: daily, schedule: '0 3 * * *', keep: 5, storageName: minio-a}
";
const KUSTOMIZATION: &str = "resources:\n  - cr.yaml\n";
const FLUX: &str = "\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: db, namespace: flux-system}
spec: {path: ./db, sourceRef: {kind: GitRepository, name: flux-system}}
";

fn indent(text: &str) -> String {
    text.lines().flat_map(|line| ["  ", line, "\n"]).collect()
}

/// Returns `db/shop` with only its backup settings.
fn fragment() -> String {
    format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n\
         metadata: {{name: shop, namespace: db}}\nspec:\n{}",
        indent(VALUES)
    )
}

fn manifest() -> String {
    fragment() + "  crVersion: 1.19.0\n"
}

/// Returns a repository in which Flux deploys `db/shop` from the folder `db`.
fn flux_repo() -> TestRepo {
    TestRepo::with_files([
        ("flux.yaml", FLUX),
        ("db/kustomization.yaml", KUSTOMIZATION),
        ("db/cr.yaml", &manifest()),
    ])
}

fn case(name: &str) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&data::folder("deployers").join(name), &repo.path());
    repo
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

#[test_with::path(../shared/data/deployers)]
#[test]
fn refusals_name_the_file_the_tool_and_the_change() {
    for (name, source, change) in [
        (
            "check-passes-unchecked",
            "Ansible file `roles/db/templates/cr.yaml.j2`",
            "by hand",
        ),
        (
            "everest-not-named",
            "Everest's `DatabaseCluster` in `db/shop.yaml`",
            "`backupStorageName`",
        ),
        (
            "source-not-named",
            "Jsonnet file `db/main.jsonnet`",
            "by hand",
        ),
        (
            "spec-taken-for-values",
            "Python program `deploy/database.py`, which reads its `spec`",
            "`settings/database.yaml` by hand",
        ),
    ] {
        let repo = case(name);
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

#[test_with::path(../shared/data/deployers)]
#[test]
fn one_cluster_is_counted_once() {
    for name in [
        "mention-counted-as-cluster",
        "script-counted-twice",
        "warning-about-other-operator",
    ] {
        let repo = case(name);
        run(&repo, CHECK, 0).has("1 of 1 cluster");
        run(&repo, PROPOSE, 0).lacks("cluster-left-behind");
    }
}

#[test_with::path(../shared/data/deployers)]
#[test]
fn the_file_that_a_script_deploys_is_edited() {
    for (name, file) in [
        ("fragment-taken-for-cluster", "db/values.yaml"),
        ("recursive-parent-in-script", "apps/shop/database.yaml"),
    ] {
        let repo = case(name);
        run(&repo, PROPOSE, 0)
            .has("db/shop-pxc-db")
            .lacks("cluster-left-behind");
        assert_edits(&repo, file);
        Output(repo.git(&["diff", "--name-only", "HEAD", BRANCH])).lacks("kustomization");
    }
}

#[test_with::path(../shared/data/deployers)]
#[test]
fn the_new_location_keeps_the_variable_of_the_site() {
    let repo = case("site-variable-dropped");
    run(&repo, PROPOSE, 0);
    Output(repo.git(&["diff", "HEAD", BRANCH])).has("pxc-b/data/mysql/shop/${SITE}");
}

#[test_with::path(../shared/data/deployers)]
#[test]
fn an_unused_component_is_no_root() {
    let repo = case("unused-component");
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

#[test_with::path(../shared/data/deployers)]
#[test]
fn a_vendored_chart_fails_over_with_the_suggested_entry() {
    let repo = case("vendored-chart");
    configure(&repo, &run(&repo, PROPOSE, REFUSED).entry("helmValues"));
    run(&repo, PROPOSE, 0)
        .has("db/shop-pxc-db")
        .lacks("cluster-left-behind");
    assert_edits(&repo, "charts/pxc-db/values.yaml");
}
