//! What hints name: the thing that was most likely meant, and nothing that cannot help. That each of them works is checked
//! wherever the program runs.

use crate::support::repo::{Run, World};

/// What a cluster needs beside its `spec`.
const HEAD: &str =
    "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: shop, namespace: db}\n";
/// A backup block with one storage.
const BACKUP: &str = "{storages: {minio-a: {type: s3, s3: {bucket: shop, credentialsSecret: keys, endpointUrl: 'https://minio-a.example:9000'}}}, \
                      schedule: [{name: daily, schedule: '0 3 * * *', keep: 5, storageName: minio-a}]}";
/// A place that stands in no file.
const INLINE: [&str; 8] = [
    "--endpoint",
    "https://minio-b.example:9000",
    "--bucket",
    "dr",
    "--prefix",
    "pxc",
    "--credentials-secret",
    "minio-b-keys",
];

/// Returns a repository with one cluster.
fn shop(version: &str, backup: &str) -> World {
    let world = World::empty();
    world.write("db/kustomization.yaml", "resources: [cr.yaml]\n");
    world.write("db/cr.yaml", &format!("{HEAD}spec: {{crVersion: {version}, backup: {backup}}}\n"));
    world.commit("first");
    world
}

/// Moves the backups of the cluster to the place that stands in no file.
fn moved(world: &World, verb: &str, more: &[&str]) -> Run {
    world.leeward(&[&[verb][..], more, &INLINE].concat())
}

/// Asserts what a refusal says last.
#[track_caller]
fn assert_ends(run: &Run, end: &str) {
    assert!(run.code > 1 && run.stderr.ends_with(end), "{run:?}");
}

#[test]
fn an_incident_remembers_a_target_that_was_typed_inline() {
    let world = shop("1.19.0", BACKUP);
    assert_eq!(moved(&world, "propose", &["--storage", "minio-a"]).code, 0);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    let patch = "db/recovery/minio-a-1122/backup-patch.yaml";
    let kustomization = "db/kustomization.yaml";
    let was = world.read(patch);
    world.write(kustomization, "resources: [cr.yaml]\n");
    world.commit("cleaned up");
    let status = world.leeward(&["status"]);
    let next = "leeward propose --incident minio-a-1122 --cluster db:db/shop";
    assert!(status.stdout.contains(next), "{status:?}");
    let words: Vec<&str> = next.split(' ').skip(1).collect();
    assert_eq!(world.leeward(&words).code, 0);
    assert_eq!(world.show("leeward/minio-a-1122/protect", patch), was);
}

#[test]
fn a_cluster_older_than_the_known_rules_is_raised_and_no_flag_is_named() {
    let world = shop("1.9.0", BACKUP);
    for more in [&["--storage", "minio-a"][..], &["--storage", "minio-a", "--operator-version", "1.19.0"]] {
        let end = "caused by: `crVersion` 1.9.0 is not supported: leeward knows 1.10.0 to 1.20.0\nhint: raise `spec.crVersion` to 1.10.0 or newer\n";
        assert_ends(&moved(&world, "plan", more), end);
    }
}

#[test]
fn a_mistyped_storage_is_answered_with_the_one_that_was_meant() {
    let storages =
        "archive: {type: s3, s3: {bucket: old, credentialsSecret: keys, endpointUrl: 'https://old.example'}}, minio-a:";
    let world = shop("1.19.0", &BACKUP.replace("minio-a: {", &format!("{storages} {{")));
    assert_ends(&moved(&world, "plan", &["--storage", "minio-aa"]), "\nhint: --storage minio-a\n");
    assert_ends(&moved(&world, "plan", &["--storage", "minio-aa", "--all"]), "\nhint: --storage minio-a\n");
    assert_ends(&moved(&world, "plan", &["--storage", "backups"]), "\nhint: --storage NAME\n");
    assert_ends(
        &moved(&world, "plan", &["--storage", "minio-a", "--cluster", "shpo"]),
        "\nhint: --cluster db:db/shop\n",
    );
}

#[test]
fn a_mistyped_target_is_answered_with_the_one_that_was_meant() {
    let world = World::gitops();
    for (typed, meant) in [
        ("minio-bb", "--to minio-b"),
        ("archiv", "--to archive"),
        ("zzz", "--endpoint URL --bucket NAME --credentials-secret NAME"),
    ] {
        let run = world.leeward(&["plan", "--storage", "minio-a", "--to", typed]);
        assert_ends(&run, &format!("\nhint: {meant}\n"));
        assert!(!run.stdout.contains("warning"), "{run:?}");
    }
}

#[test]
fn another_storage_after_a_buffer_is_answered_with_what_moves_the_backups_there() {
    let world = World::gitops();
    assert_eq!(world.leeward(&["propose", "--storage", "minio-a", "--to", "nas"]).code, 0);
    let of_incident = ["propose", "--incident", "minio-a-1122", "--to", "minio-b"];
    assert_ends(&world.leeward(&of_incident), "\nhint: leeward plan --storage minio-a --to minio-b\n");
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    assert_ends(&world.leeward(&of_incident), "\nhint: leeward plan --storage nas --to minio-b\n");
    assert_ends(&world.leeward(&["propose", "--storage", "minio-a", "--to", "minio-b"]), "\nhint: --storage nas\n");
    assert_eq!(world.leeward(&["propose", "--storage", "nas", "--to", "minio-b"]).code, 0);
}

#[test]
fn a_target_that_the_base_lacks_is_found_in_the_work_tree() {
    let world = World::gitops();
    world.git(&["update-ref", "refs/remotes/origin/main", "main"]);
    world.git(&["remote", "add", "origin", world.top().to_str().unwrap()]);
    let new = "  new-store: {type: s3, endpoint: 'https://new.example', bucket: new, credentialsSecret: keys}\n";
    world.write("leeward.yaml", &(world.read("leeward.yaml") + new));
    let to_new = ["propose", "--action", "move", "--storage", "minio-a", "--to", "new-store"];
    let end = "target-missing: target `new-store` is in your leeward.yaml, but not in the base: it is not committed or not pushed\nhint: --config leeward.yaml\n";
    assert_ends(&world.leeward(&to_new), end);
    world.commit("a new store");
    assert_ends(&world.leeward(&to_new), end);
    assert_eq!(world.leeward(&[&to_new[..], &["--config", "leeward.yaml"]].concat()).code, 0);
}

#[test]
fn a_cluster_without_storages_has_nothing_to_move() {
    let world = shop("1.19.0", "{pitr: {enabled: false}}");
    let end = "`db/shop` lists no storage: there are no backups to move\n";
    assert_ends(&world.leeward(&["plan"]), end);
    assert_ends(
        &moved(&world, "plan", &["--storage", "minio-a"]),
        "the cluster has no backup storage, so there is nothing to move\n",
    );
}

#[test]
fn git_is_told_where_the_repository_is() {
    let world = shop("1.19.0", BACKUP);
    world.git(&["branch", "leeward"]);
    let top = world.repo().display().to_string();
    let run = moved(&world, "propose", &["--repo", &top, "--storage", "minio-a"]);
    assert_ends(&run, &format!("\nhint: cd {top} && git branch -m leeward kept-leeward\n"));
}
