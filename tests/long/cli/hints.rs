//! Hints suggest the most likely correction, and never a flag that cannot help.
//!
//! These tests check the text of hints. `support::suggestions` also follows each hint to check that
//! it works.

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo};

/// A cluster manifest without its `spec`.
const MANIFEST_HEADER: &str = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: shop, namespace: db}\n";
/// A `spec.backup` with one storage.
const BACKUP: &str = "{storages: {minio-a: {type: s3, s3: {bucket: shop, credentialsSecret: keys, endpointUrl: 'https://minio-a.example:9000'}}}, \
                      schedule: [{name: daily, schedule: '0 3 * * *', keep: 5, storageName: minio-a}]}";
/// Flags that define a target which is not in `leeward.yaml`.
const INLINE_TARGET: [&str; 8] = [
    "--endpoint",
    "https://minio-b.example:9000",
    "--bucket",
    "dr",
    "--prefix",
    "pxc",
    "--credentials-secret",
    "minio-b-keys",
];

/// Returns a repository with the cluster `db/shop`.
fn repo_with_cluster(version: &str, backup: &str) -> TestRepo {
    let repo = TestRepo::empty();
    repo.write("db/kustomization.yaml", "resources: [cr.yaml]\n");
    repo.write(
        "db/cr.yaml",
        &format!("{MANIFEST_HEADER}spec: {{crVersion: {version}, backup: {backup}}}\n"),
    );
    repo.commit("first");
    repo
}

fn run_with_inline_target(repo: &TestRepo, command: &str, flags: &[&str]) -> Run {
    repo.leeward(&[&[command][..], flags, &INLINE_TARGET].concat())
}

#[track_caller]
fn assert_error_ends_with(run: &Run, end: &str) {
    let is_error = [USAGE, REFUSED, EXTERNAL].contains(&run.code);
    assert!(is_error && run.error_text().ends_with(end), "{run:?}");
}

#[test]
fn an_incident_remembers_a_target_that_was_typed_inline() {
    let repo = repo_with_cluster("1.19.0", BACKUP);
    run_with_inline_target(&repo, "propose", &["--storage", "minio-a"]).success();
    repo.fast_forward("leeward/minio-a-1122/protect");

    let patch = "db/recovery/minio-a-1122/backup-patch.yaml";
    let kustomization = "db/kustomization.yaml";
    let original_patch = repo.read(patch);
    // Remove leeward's entry. The repair must recreate the same patch without the target's flags.
    repo.write(kustomization, "resources: [cr.yaml]\n");
    repo.commit("cleaned up");

    let status = repo.leeward(&["status"]);
    let next = "leeward propose --incident minio-a-1122 --cluster db:db/shop";
    assert!(status.stdout.contains(next), "{status:?}");

    let args: Vec<&str> = next.split(' ').skip(1).collect();
    repo.leeward(&args).success();
    assert_eq!(
        repo.show("leeward/minio-a-1122/protect", patch),
        original_patch
    );
}

#[test]
fn an_unsupported_cr_version_suggests_an_upgrade_instead_of_a_flag() {
    let repo = repo_with_cluster("1.9.0", BACKUP);
    for flags in [
        &["--storage", "minio-a"][..],
        &["--storage", "minio-a", "--operator-version", "1.19.0"],
    ] {
        let end = "caused by: `crVersion` 1.9.0 is not supported: leeward knows 1.10.0 to 1.20.0\nhint: raise `spec.crVersion` to 1.10.0 or newer\n";
        assert_error_ends_with(&run_with_inline_target(&repo, "plan", flags), end);
    }
}

#[test]
fn a_mistyped_storage_or_cluster_suggests_the_closest_name() {
    // Add a second storage, so that the hint has to choose.
    let with_archive = "storages: {archive: {type: s3, s3: {bucket: old, credentialsSecret: keys, endpointUrl: 'https://old.example'}}, ";
    let repo = repo_with_cluster("1.19.0", &BACKUP.replace("storages: {", with_archive));
    assert_error_ends_with(
        &run_with_inline_target(&repo, "plan", &["--storage", "minio-aa"]),
        "\nhint: --storage minio-a\n",
    );
    assert_error_ends_with(
        &run_with_inline_target(&repo, "plan", &["--storage", "minio-aa", "--all"]),
        "\nhint: --storage minio-a\n",
    );
    assert_error_ends_with(
        &run_with_inline_target(&repo, "plan", &["--storage", "backups"]),
        "\nhint: --storage NAME\n",
    );
    assert_error_ends_with(
        &run_with_inline_target(
            &repo,
            "plan",
            &["--storage", "minio-a", "--cluster", "shpo"],
        ),
        "\nhint: --cluster db:db/shop\n",
    );
}

#[test]
fn a_mistyped_target_suggests_the_closest_name() {
    let repo = TestRepo::gitops();
    for (target, hint) in [
        ("minio-bb", "--to minio-b"),
        ("archiv", "--to archive"),
        (
            "zzz",
            "--endpoint URL --bucket NAME --credentials-secret NAME",
        ),
    ] {
        let run = repo.leeward_details(&["plan", "--storage", "minio-a", "--to", target]);
        assert_error_ends_with(&run, &format!("\nhint: {hint}\n"));
        assert!(!run.stdout.contains("warning"), "{run:?}");
    }
}

/// A buffer keeps backups on volumes for a while. Here, that is the target `nas`.
#[test]
fn a_buffer_can_be_retargeted_only_after_its_merge() {
    let repo = TestRepo::gitops();
    repo.leeward(&["propose", "--storage", "minio-a", "--to", "nas"])
        .success();

    let retarget = ["propose", "--incident", "minio-a-1122", "--to", "minio-b"];
    assert_error_ends_with(
        &repo.leeward(&retarget),
        "\nhint: leeward plan --to minio-b --storage minio-a\n",
    );

    repo.fast_forward("leeward/minio-a-1122/protect");
    let run = repo.leeward(&retarget).success();
    let title = "Fail over backups of 2 clusters from nas to minio-b";
    assert!(run.stdout.contains(title), "{run:?}");
}

#[test]
fn a_target_that_is_only_in_the_work_tree_suggests_the_config_flag() {
    let repo = TestRepo::gitops();
    // With a remote, leeward reads `origin/main`, which lacks even the committed target.
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
    repo.git(&["remote", "add", "origin", repo.temp_dir().to_str().unwrap()]);
    let new_target = "  new-store: {type: s3, endpoint: 'https://new.example', bucket: new, credentialsSecret: keys}\n";
    repo.append("leeward.yaml", new_target);

    let to_new = [
        "propose",
        "--action",
        "move",
        "--storage",
        "minio-a",
        "--to",
        "new-store",
    ];

    let end = "target-missing: target `new-store` is in your leeward.yaml, but not in the base: it is not committed or not pushed\nhint: --config leeward.yaml\n";
    assert_error_ends_with(&repo.leeward(&to_new), end);

    repo.commit("a new store");
    assert_error_ends_with(&repo.leeward(&to_new), end);
    repo.leeward(&[&to_new[..], &["--config", "leeward.yaml"]].concat())
        .success();
}

#[test]
fn a_cluster_without_storages_has_nothing_to_move() {
    let repo = repo_with_cluster("1.19.0", "{pitr: {enabled: false}}");
    let end = "`db/shop` lists no storage\nhint: to take backups, add a storage and a schedule under `backup`\n";
    assert_error_ends_with(&repo.leeward(&["plan"]), end);
    assert_error_ends_with(
        &run_with_inline_target(&repo, "plan", &["--storage", "minio-a"]),
        end,
    );
}

#[test]
fn a_git_hint_changes_to_the_directory_of_the_repo_flag() {
    let repo = repo_with_cluster("1.19.0", BACKUP);
    // This branch prevents the creation of any branch below `leeward/`.
    repo.git(&["branch", "leeward"]);
    let repo_path = repo.path().display().to_string();
    let run = run_with_inline_target(
        &repo,
        "propose",
        &["--repo", &repo_path, "--storage", "minio-a"],
    );

    assert_error_ends_with(
        &run,
        &format!("\nhint: git -C {repo_path} branch -m leeward kept-leeward\n"),
    );
}
