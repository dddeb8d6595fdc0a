//! Sets lifecycle rules on MinIO with `mc`. The oldest backup of `us` is two days old, and the next
//! one is due in twelve hours.

use serde_json::{Value, json};

use super::SECRET_KEY;
use super::environment::{CheckEnv, in_minutes};
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::support::readiness::{result_about, site_entry};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};

const BUCKET: &str = "it/pxc";

pub(super) fn rules_count_for_their_own_folders(env: &CheckEnv<'_>) {
    rule_by_prefix(env);
    rule_by_age(env);
    rules_with_versioning(env);
    unreadable_rules(env);
    remove_rules(env);
}

fn add_rule(env: &CheckEnv<'_>, flags: &[&str]) {
    env.old
        .mc(&[&["ilm", "rule", "add", BUCKET], flags].concat())
        .unwrap();
}

fn remove_rules(env: &CheckEnv<'_>) {
    env.old
        .mc(&["ilm", "rule", "rm", "--all", "--force", BUCKET])
        .unwrap();
}

fn findings<'a>(report: &'a Value, site: &str) -> Vec<(&'a str, &'a str)> {
    let findings = site_entry(report, site)["findings"]
        .as_array()
        .unwrap()
        .iter();
    findings
        .map(|finding| {
            (
                finding["id"].as_str().unwrap(),
                finding["level"].as_str().unwrap(),
            )
        })
        .collect()
}

fn rule_by_prefix(env: &CheckEnv<'_>) {
    add_rule(env, &["--prefix", "us/binlogs/", "--expire-days", "1"]);

    let report = env.expect_ready("");

    assert_eq!(findings(&report, "us"), [("bucket-lifecycle", "warn")]);
    assert_eq!(findings(&report, "eu"), []);
    remove_rules(env);
}

/// MinIO states the day on which it will delete an object.
fn rule_by_age(env: &CheckEnv<'_>) {
    add_rule(env, &["--expire-days", "30"]);
    env.old.put("pxc", "eu/full/sample", b"data").unwrap();
    let sample = format!("{BUCKET}/eu/full/sample");
    let stat: Value =
        serde_json::from_str(&env.old.mc(&["stat", "--json", &sample]).unwrap()).unwrap();
    env.old.remove("pxc", "eu/full/sample").unwrap();

    let report = env.expect_ready("");

    // The backup is an hour older than the sample, so it may be from the day before.
    let expiry: jiff::Timestamp = stat["expiration"].as_str().unwrap().parse().unwrap();
    let result = result_about(&report, "eu", "deletes `until-100`");
    let names_day = |hours: i64| {
        let day = (expiry - jiff::SignedDuration::from_hours(hours)).strftime("%F 00:00");
        result["fact"].as_str().unwrap().contains(&day.to_string())
    };
    let is_after_midnight =
        in_minutes(-120).strftime("%F").to_string() != in_minutes(0).strftime("%F").to_string();
    assert!(
        names_day(0) || (is_after_midnight && names_day(24)),
        "{result:#}, {stat:#}"
    );
    assert_eq!(findings(&report, "us"), []);
    remove_rules(env);
}

/// A restore does not see the version that an expiry leaves behind.
fn rules_with_versioning(env: &CheckEnv<'_>) {
    env.old.mc(&["version", "enable", BUCKET]).unwrap();
    add_rule(
        env,
        &["--noncurrent-expire-days", "1", "--expire-delete-marker"],
    );
    assert_eq!(findings(&env.expect_ready(""), "us"), []);

    add_rule(
        env,
        &[
            "--prefix",
            "us/binlogs/",
            "--expire-days",
            "1",
            "--noncurrent-expire-days",
            "90",
        ],
    );
    assert_eq!(
        findings(&env.expect_ready(""), "us"),
        [("bucket-lifecycle", "warn")]
    );
    env.old.mc(&["version", "suspend", BUCKET]).unwrap();
}

/// Grants the right that the hint names, to a key that lacked it.
fn unreadable_rules(env: &CheckEnv<'_>) {
    let allow = |more: &[&str]| {
        let actions = [&["s3:ListBucket", "s3:GetObject"], more].concat();
        let policy =
            json!([{"Effect": "Allow", "Action": actions, "Resource": ["arn:aws:s3:::*"]}]);
        env.old.set_policy("backups", &policy).unwrap();
    };
    allow(&[]);
    env.old
        .create_user("sesame-backups", SECRET_KEY, "backups")
        .unwrap();
    env.set_key("us", "keys", "sesame-backups", SECRET_KEY);

    let report = env.check("", EXTERNAL);
    assert_eq!(site_entry(&report, "us")["restore"], "cannot-tell");
    assert!(report.to_string().contains("s3:GetLifecycleConfiguration"));

    allow(&["s3:GetLifecycleConfiguration"]);
    assert_eq!(
        findings(&env.check("", SUCCESS), "us"),
        [("bucket-lifecycle", "warn")]
    );
    env.set_key("us", "keys", ROOT_USER, ROOT_SECRET);
}
