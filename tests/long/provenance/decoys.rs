//! Files that resemble a source must not lead to a commit that moves nothing.

use super::World;
use crate::support::exit_code::{REFUSED, SUCCESS};
use crate::support::repo::TestRepo;
use crate::support::text::one_line;
use crate::support::two_sites::{CLUSTER, CONFIG, NO_CONTEXTS, TwoSites};

#[test]
fn a_values_file_that_no_installer_reads_is_not_changed() {
    for (values, code) in [
        ("yamlencode({pxc = {size = var.size}})", REFUSED),
        (r#"file("${path.module}/small.yaml")"#, REFUSED),
        (r#"file("${path.module}/prod/values.yaml")"#, SUCCESS),
        (r#"file("prod/${var.name}.yaml")"#, SUCCESS),
        ("file(var.path)", SUCCESS),
    ] {
        let repo = World::with_lone_values().repo;
        repo.write("db.tf", &format!("resource \"helm_release\" \"db\" {{\n  chart = \"pxc-db\"\n  values = [{values}]\n}}\n"));
        repo.commit("Install the chart with Terraform");

        let run = repo.leeward(&["plan"]);
        assert_eq!(run.code, code, "{values}: {run:?}");
        assert_eq!(run.stderr.contains("`db.tf`"), code == REFUSED, "{run:?}");
    }
}

#[test]
fn a_log_message_and_a_list_of_patches_are_not_clusters() {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    repo.write(
        "watch.ts",
        "const item = {metadata: {}, spec: {}};\nwarn('no PerconaXtraDBCluster was found');\n",
    );
    repo.write(
        "sizes/large.yaml",
        "- kind: PerconaXtraDBCluster\n  metadata: {name: db}\n  spec: {pxc: {volumeSpec: {}}}\n",
    );
    repo.commit("Add files that mention the kind");

    let report = repo
        .leeward(&["check", "--git-only", "--format", "json"])
        .json();
    assert_eq!(
        report["clusters"].as_array().unwrap().len(),
        2,
        "{report:#}"
    );
}

#[test]
fn a_folder_without_a_controller_gets_a_conditional_hint_and_a_warning_about_its_restore() {
    let restore = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBClusterRestore\nmetadata: {name: once}\n";
    let repo = TestRepo::with_files([
        ("db/db.yaml", CLUSTER),
        ("db/restore.yaml", restore),
        ("leeward.yaml", CONFIG),
    ]);

    let refused = repo.leeward(&["plan"]);
    assert!(
        refused.stderr.contains("`kubectl apply -f` would ignore"),
        "{refused:?}"
    );

    let planned = repo.leeward(&["plan", "--create-kustomization"]).success();
    assert!(
        one_line(&planned.stdout).contains("erases the cluster's data"),
        "{planned:?}"
    );
}
