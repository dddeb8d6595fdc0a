//! A repair of the endpoint has to stay on the server that has the backups.

use super::{REPAIR, edit_all, merge, offline_sites, plan, plan_live};
use crate::support::object_store::ObjectStore;
use crate::support::s3::FakeS3;
use crate::support::stored_backup::Objects;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::{CONTEXTS, SITES};

const KEYS: &str = "AWS_ACCESS_KEY_ID=sesame-eu\nAWS_SECRET_ACCESS_KEY=sesame-secret\n";

fn with_backups() -> StoredSites {
    let stored = StoredSites::start();
    for site in SITES {
        stored.site(site).add_backup("nightly", "03:00", 100);
    }
    stored
}

/// Returns the flags for another host name of a server on this machine.
fn by_other_name(store: &ObjectStore) -> String {
    let url = store.endpoint().replace("127.0.0.1", "localhost");
    format!("{REPAIR} --endpoint {url}")
}

#[test]
fn another_host_is_accepted_once_it_shows_the_newest_backup_of_each_site() {
    let stored = with_backups();
    let flags = by_other_name(stored.site("eu").old);
    let hint = plan_live(&stored, &flags).assert_has("refuse", "same-server-not-checked", "");

    let planned = plan_live(&stored, &format!("{flags} {hint}"));
    for site in SITES {
        let path = format!("{site}/full/db-2026-11-22-03:00:00-full");
        planned.assert_has("note", "same-server", &path);
    }
}

#[test]
fn a_server_without_the_bucket_or_the_backups_is_refused() {
    let stored = with_backups();
    let other = ObjectStore::start();
    // Only the port differs, which would pass with a warning without keys.
    let flags = format!("{REPAIR} --endpoint {} --read-secrets", other.endpoint());
    plan_live(&stored, &flags).assert_has("refuse", "backups-stranded", "bucket `pxc`");

    other.put("pxc", Objects::new());
    plan_live(&stored, &flags).assert_has("refuse", "backups-stranded", "backup `eu/full/db-");
    let insisting = format!("{flags} --confirmed-backup nightly");
    plan_live(&stored, &insisting).assert_has("refuse", "backups-stranded", "");
}

#[test]
fn without_a_cluster_the_old_address_says_which_backups_exist() {
    let stored = with_backups();
    let sites = &stored.sites;
    sites.edit("leeward.yaml", CONTEXTS, "");
    std::fs::write(sites.repo.temp_dir().join("keys"), KEYS).unwrap();
    let plan_for = |store| {
        plan(
            sites,
            &format!("{} --credentials ../keys", by_other_name(store)),
        )
    };

    plan_for(stored.site("eu").old).assert_has("note", "same-server", "");
    let other = ObjectStore::start();
    other.put("pxc", Objects::new());
    plan_for(&other).assert_has("refuse", "backups-stranded", "backup `us/full/db-");
}

#[test]
fn a_backup_at_the_new_address_proves_nothing_unless_it_is_known_to_be_the_newest() {
    let stored = with_backups();
    let (sites, copy) = (&stored.sites, stored.site("eu").old);
    sites.edit("leeward.yaml", CONTEXTS, "");
    sites.edit("eu/db.yaml", &copy.endpoint(), "http://127.0.0.1:1");
    std::fs::write(sites.repo.temp_dir().join("keys"), KEYS).unwrap();

    let planned = plan(
        sites,
        &format!(
            "{} --cluster eu:db --credentials ../keys",
            by_other_name(copy)
        ),
    );
    planned.assert_has(
        "refuse",
        "same-server-not-checked",
        "does not show which backups exist",
    );
}

#[test]
fn the_bucket_of_the_binlogs_has_to_be_at_the_new_address_too() {
    let stored = with_backups();
    stored
        .sites
        .edit("eu/db.yaml", "bucket: pxc/eu/binlogs", "bucket: binlogs");
    let flags = format!("{} --read-secrets", by_other_name(stored.site("eu").old));
    plan_live(&stored, &flags).assert_has("refuse", "backups-stranded", "bucket `binlogs`");
}

#[test]
fn keys_go_neither_to_a_target_nor_to_a_host_from_a_diagnosis() {
    let other = FakeS3::start();
    let sites = offline_sites();
    std::fs::write(sites.repo.temp_dir().join("keys"), KEYS).unwrap();
    let url = other.endpoint().replace("127.0.0.1", "localhost");
    edit_all(&sites, "https://s3.example:9000", "http://127.0.0.1:1");

    super::diagnosis::save_suggestion(&sites, "s3.endpointUrl", Some(&url));
    let from_file = plan(
        &sites,
        "--diagnosis ../diagnosis.json --credentials ../keys",
    );
    let hint = from_file.assert_has("refuse", "same-server-not-checked", "only if you type it");
    assert_eq!(hint, format!("--action repair --endpoint {url}"));

    // The test support has run that hint, which may send the keys.
    let earlier_requests = other.request_lines();

    // The target has the host of the storage, and another port.
    sites.add_targets(&["nas"]);
    sites.edit("leeward.yaml", "https://nas.example", &other.endpoint());
    let flags = format!(
        "{REPAIR} --endpoint {} --credentials ../keys",
        other.endpoint()
    );
    plan(&sites, &flags).assert_has("refuse", "repair-is-move", "target `nas`");
    assert_eq!(other.request_lines(), earlier_requests);
}

#[test]
fn a_failback_of_the_endpoint_warns_about_running_backups() {
    let sites = offline_sites();
    merge(
        &sites,
        &format!("{REPAIR} --endpoint https://s3.example:9443"),
    );
    plan(&sites, "--incident old-1122 --stage failback").assert_has(
        "warn",
        "backup-running",
        "while no backup runs",
    );
}

#[test]
fn a_storage_that_never_worked_has_nothing_to_strand() {
    let stored = StoredSites::start();
    let planned = plan_live(&stored, &by_other_name(stored.site("eu").old));
    planned.assert_has("warn", "same-server-not-checked", "no successful Backup");
    planned.assert_lacks("backups-keep-settings");
}

#[test]
fn a_running_backup_refuses_only_its_own_site_and_only_a_new_endpoint() {
    let stored = with_backups();
    stored
        .site("us")
        .set_backup_status("nightly", "state", "Running");
    let flags = format!("{} --read-secrets", by_other_name(stored.site("eu").old));

    let hint = plan_live(&stored, &flags).assert_has("refuse", "backup-running", "`nightly`");
    assert!(hint.contains("job xb-nightly"), "{hint}");
    assert_eq!(
        plan_live(&stored, &format!("{flags} --cluster eu:db")).code,
        0
    );
    plan_live(&stored, &format!("{REPAIR} --region eu-1")).assert_lacks("backup-running");
}

#[test]
fn without_evidence_a_port_gets_a_warning_and_a_host_needs_the_users_word() {
    let sites = offline_sites();
    let port = plan(
        &sites,
        &format!("{REPAIR} --endpoint https://s3.example:9443"),
    );
    port.assert_has("warn", "same-server-not-checked", "was not checked");
    port.assert_has("warn", "backup-running", "while no backup runs");

    let scheme = plan(
        &sites,
        &format!("{REPAIR} --endpoint http://s3.example:9000"),
    );
    scheme.assert_lacks("same-server-not-checked");
    scheme.assert_has("warn", "tls-unverified", "plain http");

    let host = format!("{REPAIR} --endpoint https://other.example:9000");
    plan(&sites, &host).assert_has("refuse", "same-server-not-checked", "left behind");
    plan(&sites, &format!("{host} --confirmed-backup b")).assert_has(
        "warn",
        "same-server-not-checked",
        "assuming that Backup `b`",
    );
}

#[test]
fn the_address_of_a_target_is_a_failover() {
    let sites = offline_sites();
    sites.add_targets(&["nas"]);
    let flags = format!("{REPAIR} --endpoint https://nas.example --confirmed-backup b");
    let hint = plan(&sites, &flags).assert_has("refuse", "repair-is-move", "target `nas`");

    let failover = plan(&sites, hint.strip_prefix("leeward plan ").unwrap());
    assert_eq!(failover.code, 0);
    assert_eq!(failover.report["action"], "failover");
}

#[test]
fn a_bucket_in_the_path_of_the_url_stays_the_bucket() {
    let sites = offline_sites();
    edit_all(
        &sites,
        "9000', bucket: pxc/full",
        "9000/real/full', forcePathStyle: true, bucket: unused",
    );
    plan(&sites, &format!("{REPAIR} --path-style false")).assert_has(
        "refuse",
        "repair-is-move",
        "`unused` instead of `real/full`",
    );

    merge(
        &sites,
        &format!("{REPAIR} --endpoint https://s3.example:9443"),
    );
    let storages = &sites.build_spec("eu")["storages"];
    assert_eq!(
        storages["old"]["s3"]["endpointUrl"],
        "https://s3.example:9443/real/full"
    );
    assert_eq!(
        storages["old-binlogs"]["s3"]["endpointUrl"],
        "https://s3.example:9443"
    );
}
