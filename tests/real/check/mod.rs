//! Produces each way of not being ready on real API servers and stores. Where a fault can be limited
//! to one site, the same-named cluster on the other site has to stay ready.

mod environment;
pub(crate) mod hints;
mod lifecycle;
pub(crate) mod metrics;
pub(crate) mod rescue;

use jiff::tz::TimeZone;
use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::readiness::{checks_in_state, site_entry};
use crate::support::stored_backup::{chunk_key, gtid_cache};
use crate::support::two_sites::SITES;
use crate::testbed::Testbed;
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options};
use crate::testbed::s3_software::S3Software;
use environment::{CheckEnv, in_minutes};

const MINUTES_PER_DAY: i64 = 24 * 60;
const SECRET_KEY: &str = "sesame-secret";

pub(crate) fn finds_each_problem_and_raises_no_false_alarm(testbed: &Testbed) {
    let mut env = CheckEnv::start(testbed, ["check-old", "check-new"]);
    let cases: [fn(&mut CheckEnv<'_>); 13] = [
        |env| missing_and_late_backups(env),
        |env| healthy_setup(env),
        |env| lifecycle::rules_count_for_their_own_folders(env),
        |env| cluster_of_another_tool(env),
        |env| broken_backups(env),
        |env| live_edits(env),
        |env| flux_left_paused(env),
        unusable_storage,
        |env| wrong_secrets(env),
        |env| expiring_and_limited_keys(env),
        |env| missing_storage_classes(env),
        unusable_target,
        |env| target_that_is_not_minio(env),
    ];
    for case in cases {
        env.write_gtid_caches();
        case(&mut env);
    }

    env.write_gtid_caches();
    env.us.stop_api_server();
    let report = env.check("--to nas", EXTERNAL);
    assert_eq!(site_entry(&report, "us")["restore"], "cannot-tell");
    assert_eq!(site_entry(&report, "eu")["state"], "ready");
}

/// The account has no binding in the namespace of this cluster.
fn cluster_of_another_tool(env: &CheckEnv<'_>) {
    let manifest = env
        .sites
        .repo
        .read("us/db.yaml")
        .replace("namespace: shop", "namespace: blog");
    env.us.create_namespace("blog").unwrap();
    let create = ["create", "--field-manager=Terraform", "-f", "-"];
    env.us.kubectl_with_input(&create, &manifest).unwrap();

    let report = env.check("", FOUND);
    let entry = report["clusters"][0].to_string();
    for expected in ["us blog/db", "`Terraform`", "backup-missing"] {
        assert!(entry.contains(expected), "{entry}");
    }
    assert!(!entry.contains("cannot-tell"), "{entry}");
    env.check("--exclude blog/db", SUCCESS);

    env.us.kubectl(&["delete", "pxc/db", "-n", "blog"]).unwrap();
}

fn missing_and_late_backups(env: &CheckEnv<'_>) {
    env.back_up("eu", 60, 100);
    env.add_binlog("eu", 50, "1-150");
    env.expect_in_us("", "backup-missing");

    env.back_up("us", 2 * MINUTES_PER_DAY, 50);
    env.add_binlog("us", MINUTES_PER_DAY, "1-90");
    env.expect_in_us("", "backup-overdue");

    env.back_up("us", 60, 100);
    env.expect_in_us("", "binlogs-overdue");
    env.add_binlog("us", 50, "91-150");
}

/// No operator runs here and the images show no version, so `versions` stays unchecked.
fn healthy_setup(env: &CheckEnv<'_>) {
    let report = env.expect_ready("");

    assert_eq!(report["findings"], json!([]));
    for cluster in SITES.map(|site| site_entry(&report, site)) {
        assert_eq!(
            checks_in_state(cluster, "not-checked"),
            ["forge", "versions"],
            "{cluster:#}"
        );
        assert_eq!(cluster["findings"], json!([]));
    }
    assert_eq!(env.new.objects("spare", "").unwrap(), []);
}

fn broken_backups(env: &CheckEnv<'_>) {
    env.add_binlog("us", 40, "161-250");
    env.expect_in_us("", "binlog-gap");

    let path = env.back_up("us", 30, 200);
    env.old
        .remove("pxc", &chunk_key(&path, "ibdata1", 1))
        .unwrap();
    env.expect_in_us("", "backup-damaged");
    env.back_up("us", 20, 210);

    env.write_gtid_caches();
    env.expect_ready("");
    let later = format!("--now {}", in_minutes(10));
    env.expect_in_both(&later, &["collector-stopped"]);

    for site in SITES {
        for key in gtid_cache(&format!("{site}/binlogs")).keys() {
            env.old.remove("pxc", key).unwrap();
        }
    }
    assert_eq!(
        env.check(&later, SUCCESS)["trusted"],
        json!(["idle-database"])
    );
}

fn live_edits(env: &CheckEnv<'_>) {
    let patch = |backup: &Value| {
        let patch = json!({"spec": {"backup": backup}}).to_string();
        env.us
            .kubectl(&[
                "patch",
                "pxc/db",
                "-n",
                "shop",
                "--type=merge",
                "-p",
                &patch,
            ])
            .unwrap();
    };
    let original = env.us.get(&["pxc/db", "-n", "shop"]).unwrap();
    let schedule = |cron, storage| json!({"schedule": [{"name": "daily", "schedule": cron, "storageName": storage}]});

    for (edit, problem) in [
        (json!({"schedule": []}), "schedule-missing"),
        (schedule("nightly", "old"), "cron-hazard"),
        (schedule("0 3 * * *", "typo"), "storage-dangling"),
        (json!({"pitr": {"enabled": false}}), "binlogs-paused"),
        (
            json!({"storages": {"old": {"s3": {"bucket": "typo"}}}}),
            "BucketMissing",
        ),
    ] {
        patch(&edit);
        env.expect_in_us("", problem);
        patch(&original["spec"]["backup"]);
    }
}

/// Uses the annotation from docs/guides/restore.md.
fn flux_left_paused(env: &CheckEnv<'_>) {
    let annotate = |change| {
        let arguments = ["annotate", "pxc/db", "-n", "shop", change];
        env.us.kubectl(&arguments).unwrap();
    };

    annotate("kustomize.toolkit.fluxcd.io/reconcile=disabled");
    env.expect_in_us("", "controller-suspended");
    annotate("kustomize.toolkit.fluxcd.io/reconcile-");
}

fn unusable_storage(env: &mut CheckEnv<'_>) {
    env.set_key("us", "keys", ROOT_USER, SECRET_KEY);
    env.expect_in_us("", "SecretKeyWrong");
    env.set_key("us", "keys", ROOT_USER, ROOT_SECRET);

    env.old.stop();
    env.expect_in_both("", &["EndpointUnreachable"]);
    env.old.restart().unwrap();
}

fn wrong_secrets(env: &CheckEnv<'_>) {
    env.set_secret("us", "new-ca", &json!({"other.crt": env.ca_pem()}));
    env.expect_in_us("", "secret-incomplete");
    let stranger = TestCa::self_signed(&["other"]).certificate;
    env.set_secret("us", "new-ca", &json!({"ca.crt": stranger}));
    env.expect_in_us("", "TlsUnknownCa");
    env.set_secret("us", "new-ca", &json!({"ca.crt": env.ca_pem()}));

    env.us
        .kubectl(&["delete", "secret", "new-keys", "-n", "shop"])
        .unwrap();
    env.expect_in_us("", "secret-missing");
    env.set_secret("us", "new-keys", &json!({"AWS_ACCESS_KEY_ID": ROOT_USER}));
    env.expect_in_us("", "secret-incomplete");
    env.set_key("us", "new-keys", "sesame-key\n", SECRET_KEY);
    env.expect_in_us("", "settings-invalid");
    env.set_key("us", "new-keys", "sesame-unknown", SECRET_KEY);
    env.expect_in_us("", "AccessKeyUnknown");
}

fn expiring_and_limited_keys(env: &CheckEnv<'_>) {
    let read_only = json!([{
        "Effect": "Allow", "Action": ["s3:ListBucket", "s3:GetObject"], "Resource": ["arn:aws:s3:::*"],
    }]);
    env.new.set_policy("reader", &read_only).unwrap();
    env.new
        .create_user("sesame-reader", SECRET_KEY, "reader")
        .unwrap();
    env.set_key("us", "new-keys", "sesame-reader", SECRET_KEY);
    env.expect_in_us("", "AccessDenied");

    // These keys may use only the folders of the failover, and have no admin rights.
    let use_new_key = |days: u32| {
        let file = format!("../{days}-days.env");
        let flags = format!(
            "--expires {days} --credentials {file} --ca-file {}",
            env.ca_file.display()
        );
        env.leeward(&format!("key --to new {flags}")).success();

        let text = env.sites.repo.read(&file);
        let entries = text.lines().filter(|line| line.starts_with("AWS_"));
        env.set_secret(
            "us",
            "new-keys",
            &entries.filter_map(|line| line.split_once('=')).collect(),
        );
    };
    use_new_key(10);
    env.expect_in_us("", "key-expires");
    use_new_key(90);
    env.expect_ready("");
    env.set_key("us", "new-keys", ROOT_USER, ROOT_SECRET);
}

fn missing_storage_classes(env: &CheckEnv<'_>) {
    let mut class = json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "example.org/nfs",
        "metadata": {"name": "nfs", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    });
    env.eu.apply(&class.to_string()).unwrap();
    env.expect_in_us("--to nas", "storage-class-missing");

    class["metadata"]["annotations"] = json!({});
    env.us.apply(&class.to_string()).unwrap();
    env.expect_ready("--to nas");
    env.expect_in_us("--to disk", "storage-class-missing");
}

fn unusable_target(env: &mut CheckEnv<'_>) {
    env.expect_in_both("--to old", &["target-missing"]);
    env.sites
        .edit("us/db.yaml", "crVersion: 1.20.0", "crVersion: 1.18.0");
    env.expect_in_us("", "ca-dropped");
    env.sites
        .edit("us/db.yaml", "crVersion: 1.18.0", "crVersion: 1.20.0");

    env.new
        .mc(&["quota", "set", "it/spare", "--size", "1"])
        .unwrap();
    env.expect_in_both("", &["QuotaExceeded"]);
    env.new.mc(&["rb", "it/spare"]).unwrap();
    env.expect_in_both("", &["BucketMissing"]);
    env.new.create_bucket("spare").unwrap();

    let next_week = in_minutes(7 * MINUTES_PER_DAY)
        .to_zoned(TimeZone::UTC)
        .date();
    for (validity, expected) in [
        (Validity::Until(next_week), &["certificate-expires"][..]),
        (Validity::Expired, &["TlsExpired", "certificate-expires"]),
    ] {
        let certificate = env
            .authority
            .issue_server_certificate(&["127.0.0.1"], validity);
        env.new.replace_certificate(certificate).unwrap();
        env.expect_in_both("", expected);
    }

    env.new.stop();
    env.expect_in_both("", &["EndpointUnreachable"]);
}

/// Switches to a target that does not report the expiry of a key.
fn target_that_is_not_minio(env: &CheckEnv<'_>) {
    let options = S3Options {
        software: S3Software::Versity,
        ..S3Options::default()
    };
    let versity = env.testbed.start_s3("check-versity", options);
    versity.create_bucket("spare").unwrap();
    env.sites
        .edit("leeward.yaml", &env.new.endpoint(), &versity.endpoint());

    let report = env.expect_ready("");

    assert_eq!(
        checks_in_state(site_entry(&report, "us"), "not-checked"),
        ["key-expiry", "forge", "versions"]
    );
}
