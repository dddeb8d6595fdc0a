//! Runs each deletion script of one incident on real servers: at once, twice, and again after every later
//! step. The judge sees only the buckets and the objects.

use std::cell::RefCell;
use std::path::Path;

use serde_json::Value;

use super::advance_to_cleanup_with;
use super::environment::{TwoSiteEnv, Variation};
use super::sites::{BUCKET, fail_backup};
use crate::support::restore_points::{Holdings, Retention};
use crate::support::stored_backup::Objects;
use crate::support::two_sites::SITES;
use crate::testbed::Testbed;
use crate::testbed::operator::CLUSTER;
use crate::testbed::s3_server::S3Server;
use crate::verify_failures::recovery::GitOpsController;

const KEEP: u8 = 2;
const RETENTION: Retention = Retention {
    schedule: "daily",
    keep: KEEP as usize,
    on_demand: &["before", "during"],
};

pub(crate) fn scripts_lose_no_restore_point_and_leave_no_test_data(testbed: &Testbed) {
    let variation = Variation {
        keep: Some(KEEP),
        ..Variation::default()
    };
    let storages = ["printed-a", "printed-b"];
    let mut env = TwoSiteEnv::start_with(testbed, GitOpsController::Flux, storages, variation);
    env.grant_rights();
    env.run_schedules("before");
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);

    let kept_scripts = RefCell::new(Vec::new());
    let mut days = 0..;
    let advance = |env: &TwoSiteEnv<'_>| {
        let report = env.advance();
        let clusters = report["clusters"].as_array().unwrap();
        let all = |field: &str, text: &str| {
            clusters
                .iter()
                .all(|cluster| cluster[field].to_string().contains(text))
        };
        let is_active = report["state"] != "idle";
        let awaits_retention = is_active && all("waiting_for", "retention");
        let awaits_schedule = is_active && all("waiting_for", "the next scheduled backup");
        let is_on_target = all("reason", "original-storage") && !env.storage_a.is_running();

        if awaits_retention {
            kept_scripts
                .borrow_mut()
                .extend(env.print_deletion_scripts(clusters));
            run_and_judge(env, &kept_scripts.borrow());
        }
        if awaits_retention || awaits_schedule || is_on_target {
            run_schedules(env, &format!("day-{}", days.next().unwrap()));
            return env.advance();
        }
        report
    };
    let delete = |env: &TwoSiteEnv<'_>, clusters: &[Value]| {
        let scripts = env.print_deletion_scripts(clusters);
        assert_stop_without_the_original(env, &scripts);
        kept_scripts.borrow_mut().extend(scripts);
        run_and_judge(env, &kept_scripts.borrow());
    };
    advance_to_cleanup_with(&mut env, "after", advance, delete);

    // The uninstall guide has this step for the test backups on the original storage.
    let namespace = &env.us.namespace;
    for site in SITES {
        let script = env.run_script(&format!(
            "git fetch -q origin && leeward backups --cluster {site}:{namespace}/{CLUSTER} --delete-script"
        ));
        run_and_judge(&env, &[script]);
    }
    for holdings in read_holdings(&env) {
        let mut left = RETENTION.find_test_data(&holdings);
        // `us` has no operator that deletes the data of scheduled Backups.
        left.retain(|key| !key.starts_with("us/db/day-"));
        assert_eq!(left, Vec::<String>::new());
    }
    assert!(
        days.next() > Some(2),
        "the cleanup has not waited for the retention"
    );
}

/// Gives the Backup of `eu` the finalizer that its operator would set for a schedule.
fn run_schedules(env: &TwoSiteEnv<'_>, name: &str) {
    env.run_live_schedules(name);
    let patch = r#"{"metadata": {"finalizers": ["percona.com/delete-backup"]}}"#;
    env.run_script(&format!(
        "kubectl --context eu -n {} patch pxc-backup {name} --type merge -p '{patch}'",
        env.us.namespace
    ));
}

/// The scripts were printed while A had newer backups. Without these, they must change nothing.
fn assert_stop_without_the_original(env: &TwoSiteEnv<'_>, scripts: &[String]) {
    let saved = download(&env.storage_a);
    let bucket = format!("it/{BUCKET}");
    env.storage_a
        .mc(&["rm", "--recursive", "--force", &bucket])
        .unwrap();

    let before = env.storage_b.objects(BUCKET, "").unwrap();
    for script in scripts
        .iter()
        .filter(|script| script.contains("\ndelete_backup "))
    {
        let output = env.shell_with_rclone(script).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
    }
    assert_eq!(env.storage_b.objects(BUCKET, "").unwrap(), before);
    env.storage_a.put_all(BUCKET, &saved).unwrap();
}

fn run_and_judge(env: &TwoSiteEnv<'_>, scripts: &[String]) {
    let before = read_holdings(env);
    for script in scripts.iter().chain(scripts) {
        // A script may stop, but only the judge decides whether it did harm.
        env.shell_with_rclone(script).output().unwrap();
    }
    for (before, after) in before.iter().zip(&read_holdings(env)) {
        assert_eq!(RETENTION.find_losses(before, after), Vec::<String>::new());
    }
}

fn read_holdings(env: &TwoSiteEnv<'_>) -> Vec<Holdings> {
    let buckets =
        [&env.storage_a, &env.storage_b].map(|server| (server.pod_endpoint(), download(server)));
    let backups = [env.eu.pxc.backups(), env.us.backups()];
    let to_holdings = |(site, backups): (&&str, Vec<Value>)| Holdings {
        site: (*site).to_owned(),
        backups,
        restores: Vec::new(),
        buckets: buckets.clone().into(),
    };
    SITES.iter().zip(backups).map(to_holdings).collect()
}

fn download(server: &S3Server) -> Objects {
    let keys = server.objects(BUCKET, "").unwrap();
    let folder = tempfile::tempdir().unwrap();
    if !keys.is_empty() {
        server.get_folder(BUCKET, folder.path()).unwrap();
    }

    let read = |key: &str| std::fs::read(folder.path().join(Path::new(key))).unwrap();
    keys.into_iter()
        .map(|(key, _)| (key.clone(), read(&key)))
        .collect()
}
