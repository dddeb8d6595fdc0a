//! Tests that hints do no harm, and errors claim only what was read, in layouts that suggest
//! otherwise.

use serde_json::Value;

use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::http::closed_port;
use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::text::one_line;
use crate::support::two_sites::{CLUSTER, CONFIG};

const RESTORE: &str = "apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBClusterRestore
metadata: {name: back, namespace: shop}
spec: {pxcCluster: db, backupName: nightly}
";
const BACKUP_VALUES: &str = "backup:
  enabled: true
  storages:
    old:
      type: s3
      s3: {endpointUrl: 'http://127.0.0.1:1', bucket: pxc, region: us-east-1, credentialsSecret: keys}
  schedule:
    - {name: daily, schedule: 0 3 * * *, keep: 3, storageName: old}
";
const INSTALL: &str = "#!/bin/sh\nhelm upgrade --install db percona/pxc-db -n shop --version 1.18.0 -f db/values.yaml\n";

fn repo_with(config: &str, files: &[(&str, &str)]) -> TestRepo {
    let config = format!("{CONFIG}{config}");
    TestRepo::with_files([&[("leeward.yaml", config.as_str())], files].concat())
}

fn check(repo: &TestRepo) -> Value {
    repo.leeward(&["check", "--format", "json"]).json()
}

#[test]
fn a_suggested_kustomization_lists_no_restore() {
    let repo = repo_with(
        "",
        &[
            ("db/cr.yaml", CLUSTER),
            ("db/by-hand/restore.yaml", RESTORE),
        ],
    );

    let run = repo.leeward(&["plan"]);
    assert!(
        run.stderr.ends_with("`resources: [\"cr.yaml\"]`\n"),
        "{run:?}"
    );

    let listed = "resources: [cr.yaml, by-hand/restore.yaml]\n";
    repo.git(&["branch", "listed"]);
    repo.commit_on("listed", "db/kustomization.yaml", listed);
    let run = repo.leeward(&[
        "preview",
        "--git-only",
        "--base",
        "main",
        "--head",
        "listed",
    ]);
    assert!(
        run.code == FOUND && run.stdout.starts_with("Merging erases a database"),
        "{run:?}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_created_kustomization_deploys_no_restore() {
    // Without point-in-time recovery, the cleanup can follow the failover.
    let cluster = CLUSTER.replace("enabled: true", "enabled: false");
    let repo = repo_with(
        "",
        &[("db/cr.yaml", &cluster), ("db/restore.yaml", RESTORE)],
    );

    let run = repo
        .leeward(&["propose", "--create-kustomization"])
        .success();
    repo.merge("leeward/old-1122/protect");

    assert!(
        one_line(&run.stdout).contains("leaves out `db/restore.yaml`"),
        "{run:?}"
    );
    assert!(!kustomize_build(&repo.path().join("db")).contains("Restore"));
    assert!(!repo.leeward(&["status"]).stdout.contains("restore.yaml"));

    let run = repo.leeward(&["propose", "--stage", "cleanup"]).success();
    repo.merge("leeward/old-1122/cleanup");

    assert!(run.stdout.contains("kustomization-stays"), "{run:?}");
    assert!(!kustomize_build(&repo.path().join("db")).contains("Restore"));
}

#[test]
fn a_restore_in_the_file_of_the_cluster_is_refused() {
    let repo = repo_with("", &[("db/cr.yaml", &format!("{CLUSTER}---\n{RESTORE}"))]);

    let run = repo.leeward(&["propose", "--create-kustomization"]);

    assert!(
        run.code == REFUSED && run.stderr.contains("erases the cluster's data"),
        "{run:?}"
    );
}

#[test]
fn a_declared_plain_folder_needs_its_kustomization_before_an_outage() {
    let repo = repo_with("deployedRoots: [db]\n", &[("db/cr.yaml", CLUSTER)]);
    let advice = "hint: commit a kustomization.yaml in `db` with `resources: [\"cr.yaml\"]`";

    assert!(repo.leeward(&["check"]).stdout.contains(advice));
    let with_flag = repo.leeward(&["check", "--create-kustomization"]).stdout;
    assert!(with_flag.contains(advice) && with_flag.contains("`advance` cannot change `db`"));
    let init = repo
        .leeward(&["init", "--offline", "--format", "json"])
        .json();
    assert_eq!(init["findings"][0]["id"], "cluster-left-out");

    repo.write("db/kustomization.yaml", "resources: [\"cr.yaml\"]\n");
    repo.commit("Follow the advice");
    repo.leeward(&["check", "--git-only"]).success();
}

#[test]
fn an_error_about_missing_storages_names_the_roots_that_were_not_built() {
    let empty = CLUSTER.split("  backup:").next().unwrap();
    let remote = format!(
        "resources: [cr.yaml, 'http://127.0.0.1:{}/o/r//a']\n",
        closed_port()
    );
    let repo = repo_with(
        "",
        &[
            ("shop/cr.yaml", CLUSTER),
            ("shop/kustomization.yaml", &remote),
            ("test/a.yaml", &empty.replace("name: db", "name: a")),
            ("test/b.yaml", &empty.replace("name: db", "name: b")),
            ("test/kustomization.yaml", "resources: [a.yaml, b.yaml]\n"),
        ],
    );

    for args in [&["plan"][..], &["plan", "--storage", "old"]] {
        let error = repo.leeward(args).stderr;

        let start = "error: `test:shop/a`, `test:shop/b` list no storage; `shop` is left out: ";
        assert!(error.starts_with(start), "{error}");
        assert!(error.contains("--manual --context NAME\n"), "{error}");
    }
}

#[test]
fn a_release_that_takes_no_backups_says_why() {
    let disabled = BACKUP_VALUES.replace("enabled: true", "enabled: false");
    let repo = repo_with(
        "",
        &[("install.sh", INSTALL), ("db/values.yaml", &disabled)],
    );
    let reason = "the values in `db/values.yaml` have `backup.enabled: false`";
    for args in [&["plan"][..], &["plan", "--storage", "old"]] {
        let run = repo.leeward(args);
        assert!(run.stderr.contains(reason), "{run:?}");
    }

    repo.write(
        "db/values.yaml",
        "backup: {enabled: true, storages: {}, schedule: []}\n",
    );
    repo.commit("Use the defaults");
    let run = repo.leeward(&["check"]);
    assert!(
        run.code == FOUND && run.stdout.contains("schedule-missing"),
        "{run:?}"
    );
}

#[test]
fn a_second_values_file_belongs_to_the_release_of_its_name() {
    let layout = |fields: &str, values: &str| {
        repo_with(
            &format!(
                "helmValues: [{{file: backup/values.yaml, release: db, namespace: shop{fields}}}]\n"
            ),
            &[
                ("install.sh", INSTALL),
                (
                    "db/values.yaml",
                    "fullnameOverride: db\nbackup: {enabled: false}\n",
                ),
                ("backup/values.yaml", values),
            ],
        )
    };

    for fields in ["", ", inherits: [db/values.yaml]"] {
        let clusters = check(&layout(fields, BACKUP_VALUES))["clusters"].take();
        assert_eq!(clusters.as_array().unwrap().len(), 1, "{clusters:#}");
        assert_eq!(clusters[0]["cluster"], "backup/values:shop/db");
    }

    // A file that describes a whole cluster may be that of another site.
    let other_site = layout("", &format!("pxc: {{size: 1}}\n{BACKUP_VALUES}"));
    assert_eq!(check(&other_site)["clusters"].as_array().unwrap().len(), 2);
}

#[test]
fn the_template_that_a_program_passes_to_helm_is_named() {
    let program = "const values = read('templates/db-values.yaml').replace('{{SIZE}}', '3');
        await run('helm', ['upgrade', '--install', 'db', 'percona/pxc-db', '-f', '-'], values);";
    let template = format!("pxc:\n  size: {{{{SIZE}}}}\n{BACKUP_VALUES}");
    let repo = repo_with(
        "",
        &[
            ("deploy.ts", program),
            ("templates/db-values.yaml", &template),
        ],
    );

    let run = repo.leeward(&["plan"]);

    assert!(
        run.stderr
            .contains("settings in `templates/db-values.yaml` by hand"),
        "{run:?}"
    );
}

#[test]
fn a_long_error_has_five_lines_and_all_of_it_in_the_details() {
    let manifest = "resource \"helm_release\" \"db\" {\n  chart = \"pxc-db\"\n}\n";
    let repo =
        TestRepo::with_files((1..=8).map(|number| (format!("site-{number}/main.tf"), manifest)));

    let short = repo.leeward(&["plan"]).stderr;
    let long = repo.leeward_details(&["plan"]).stderr;

    let rows: usize = short
        .lines()
        .map(|line| line.chars().count().div_ceil(100))
        .sum();
    assert!(rows <= 5 && short.contains("--details"), "{short}");
    assert!(
        long.contains("site-8/main.tf") && !long.contains("--details"),
        "{long}"
    );
}

#[test]
fn two_tasks_for_one_object_are_one_cluster() {
    let task = "- k8s:\n    definition:\n      kind: PerconaXtraDBCluster\n      \
                metadata: {name: db, namespace: shop}\n";
    let repo = repo_with("", &[("tasks.yml", &task.repeat(2))]);

    assert_eq!(check(&repo)["clusters"].as_array().unwrap().len(), 1);
}

#[test]
fn a_source_in_the_work_tree_is_reported_as_not_merged() {
    let repo = repo_with("", &[("db/values.yaml", BACKUP_VALUES)]);
    let entry = "helmValues: [{file: db/values.yaml, release: db, namespace: shop}]\n";
    repo.write("leeward.yaml", &format!("{CONFIG}{entry}"));

    let run = repo.leeward(&["plan"]).success();

    assert!(
        one_line(&run.stdout).contains("apply only once they are merged"),
        "{run:?}"
    );
}
