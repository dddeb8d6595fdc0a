//! `backups` on two sites: the list of all clusters, the deletion commands and `--copy-endpoint`.

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::kube_api::responses::failure;
use crate::support::live_sites::LiveSites;
use crate::support::object_store::ObjectStore;
use crate::support::s3::{FakeS3, dead_endpoint};
use crate::support::stored_backup::BackupFiles;
use crate::support::text::one_line;
use crate::support::two_sites::MANIFEST;

const PRINT_SCRIPT: &str =
    "backups --cluster us:shop/db --context us --read-secrets --delete-script";

/// Returns two sites on which backups have moved from `old` to `new`. Only `us` still has Backups on
/// `old`: a scheduled one and a test backup.
fn after_move() -> (LiveSites, String) {
    let old_endpoint = dead_endpoint();
    let mut live = LiveSites::start(&old_endpoint);
    let spec = &mut live.cluster["spec"]["backup"];
    spec["storages"]["new"] = live.target.spec("keys");
    spec["schedule"][0]["storageName"] = "new".into();
    spec["pitr"]["enabled"] = false.into();
    for api in &live.apis {
        api.put(live.cluster.clone());
        api.put(live.backup("d22", "new", 22));
        api.put(json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"namespace": "shop", "name": "keys"},
            "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
        }));
    }

    let mut test = live.backup("test", "old", 21);
    test["metadata"]["labels"] = json!({"leeward/incident": "old-1121", "leeward/change": "0a"});
    live.apis[1].put(test);
    live.apis[1].put(live.backup("d20", "old", 20));
    (live, old_endpoint)
}

/// Adds a Backup of `us` on `new` that is complete in the returned store.
fn add_complete_backup(live: &LiveSites, name: &str) -> ObjectStore {
    let store = ObjectStore::start();
    store.put("dr", BackupFiles::new(100).objects("db-full"));
    let mut backup = live.backup(name, "new", 22);
    backup["status"]["destination"] = "s3://dr/db-full".into();
    backup["status"]["s3"]["endpointUrl"] = store.endpoint().into();
    live.apis[1].put(backup);
    store
}

#[test]
fn each_cluster_gets_a_row_and_the_deletions_need_a_check() {
    let (live, _) = after_move();
    let list = live.run("backups").success().stdout;
    let next = list.split("Next: leeward ").nth(1).unwrap();
    let one = live.run(next).success().stdout;
    insta::assert_snapshot!("after_move", format!("{list}\n{one}"));

    let report = live.run("backups --format json").json();
    assert_eq!(report["kind"], "BackupsList");
    assert_eq!(report["clusters"][0]["report"]["deletions"], json!([]));
    assert_eq!(report["clusters"][1]["report"]["deletions"], json!([]));

    let _store = add_complete_backup(&live, "d22");
    let check = "backups --cluster us:shop/db --read-secrets --format json";
    let report = live.run(check).json();
    assert_eq!(report["deletions"], json!([]));
    assert!(report["deletion_blocked"].is_string(), "{report:#}");

    let report = live
        .run(&format!("{check} --storage old --delete-script all"))
        .json();
    assert_eq!(report["deletions"][0]["backups"], json!(["d20", "test"]));
    let script = report["script"].as_str().unwrap();
    assert!(
        script.ends_with("\ndelete_backup d20\ndelete_backup test\n"),
        "{script}"
    );
    assert!(live.apis.iter().all(|api| api.writes().is_empty()));
}

#[test]
fn nothing_is_deleted_during_a_restore() {
    let (live, _) = after_move();
    let _store = add_complete_backup(&live, "d22");
    live.apis[1].put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "r1", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "backupName": "d20"},
        "status": {"state": "Restoring"},
    }));

    let script = live
        .run(&format!("{PRINT_SCRIPT} all --storage old"))
        .stdout;

    assert!(
        script.contains("Restore `r1`") && !script.contains("delete_"),
        "{script}"
    );
}

#[test]
fn a_backup_stays_while_another_site_restores_it_or_cannot_be_asked() {
    let (live, _) = after_move();
    let _store = add_complete_backup(&live, "d22");
    let print_script = |flags: &str| live.run(&format!("{PRINT_SCRIPT} all --storage old {flags}"));
    let allowed = print_script("");
    assert!(allowed.stdout.contains("delete_backup d20"), "{allowed:?}");

    let mut source = live.backup("d20", "old", 20)["status"].take();
    source
        .as_object_mut()
        .unwrap()
        .retain(|field, _| ["destination", "s3"].contains(&field.as_str()));
    live.apis[0].put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "clone", "namespace": "staging"},
        "spec": {"pxcCluster": "db", "backupSource": source},
        "status": {"state": "Restoring"},
    }));
    let script = print_script("").stdout;
    assert!(
        script.contains("eu staging/clone") && !script.contains("delete_backup d20"),
        "{script}"
    );

    live.apis[0].add_route(
        "/apis/pxc.percona.com/v1/perconaxtradbclusterrestores",
        failure(403, "Forbidden", "cannot list at the cluster scope"),
    );
    let refused = print_script("");
    assert_eq!(
        (refused.code, refused.stdout.as_str()),
        (EXTERNAL, ""),
        "{refused:?}"
    );
    let accepted = print_script("--accept-risk read-failed").success();
    assert!(
        accepted.stdout.contains("delete_backup d20"),
        "{accepted:?}"
    );
}

#[test]
fn a_refused_cleanup_prints_the_commands_that_unblock_it() {
    let (live, _) = after_move();
    let mut manifest = live.cluster.clone();
    manifest.as_object_mut().unwrap().remove("status");
    let repo = &live.sites.repo;
    repo.write(MANIFEST, &serde_yaml::to_string(&manifest).unwrap());
    repo.commit("Move the backups");

    let _stores = ["d22", "d22-2", "d22-3"].map(|name| add_complete_backup(&live, name));
    let run = live.run("plan --stage cleanup --storage old --cluster us:shop/db --read-secrets");
    let hint = format!("hint: leeward {PRINT_SCRIPT}\n");
    assert!(run.code == REFUSED && run.stderr.contains(&hint), "{run:?}");
    assert!(
        one_line(&run.stdout).contains("All of that can be deleted now"),
        "{run:?}"
    );

    let script = live.run(PRINT_SCRIPT).success().stdout;
    assert!(script.contains("restore 2026-11-20 03:07 UTC"), "{script}");
}

#[test]
fn one_context_with_one_cluster_keeps_its_kind() {
    let (live, _) = after_move();
    let report = live.run("backups --context eu --format json").json();
    assert_eq!(
        (&report["kind"], &report["cluster"]),
        (&json!("Backups"), &json!("shop/db"))
    );
}

#[test]
fn a_site_that_cannot_be_read_is_not_shown_as_empty() {
    let (live, _) = after_move();
    live.apis[0].deny("list", "perconaxtradbclusterbackups");
    let run = live.run("backups --format json");
    let clusters = &run.json()["clusters"];
    assert_eq!(run.code, EXTERNAL);
    assert!(clusters[0]["report"].is_null() && clusters[0]["error"].is_object());
    assert_eq!(
        clusters[1]["report"]["backups"].as_array().unwrap().len(),
        3
    );
}

#[test]
fn a_storage_that_no_cluster_has_is_refused() {
    let (live, _) = after_move();
    let run = live.run("backups --storage olt");
    assert!(
        run.code == REFUSED && run.stderr.contains("hint: --storage old"),
        "{run:?}"
    );
}

#[test]
fn a_local_endpoint_applies_to_the_copy_but_not_to_its_manifests() {
    let (live, _) = after_move();
    let (source, target) = (FakeS3::start(), dead_endpoint());
    let copy = "backups --cluster us:shop/db --copy-to new";
    let flags = format!(
        "--copy-endpoint {} --copy-endpoint new={target}",
        source.endpoint()
    );
    let script = live
        .run(&format!("{copy} {flags} --read-secrets"))
        .success()
        .stdout;

    let setting = |name: &str| {
        let start = format!("export RCLONE_CONFIG_{name}_ENDPOINT=");
        let rest = script.split(&start).nth(1).unwrap();
        rest.split(' ')
            .next()
            .unwrap()
            .trim_matches('\'')
            .to_owned()
    };
    assert_eq!(
        [setting("FROM_1"), setting("TO")],
        [source.endpoint(), target.clone()]
    );
    assert_eq!(script.matches(&target).count(), 1, "{script}");
    assert!(
        script.contains(&format!("\"endpointUrl\": \"{}\"", live.target.endpoint())),
        "{script}"
    );
    assert!(
        !source.request_lines().is_empty(),
        "the check reads the local address"
    );

    for value in [format!("nas={target}"), format!("{target}/bucket")] {
        assert_eq!(
            live.run(&format!("{copy} --copy-endpoint {value}")).code,
            USAGE
        );
    }
}
