//! The nodes purge the binlogs of an outage, so only the target can restore its times.

use serde_json::{Value, json};

use crate::restore::commands::CONTEXT;
use crate::restore::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use crate::restore::report::items;
use crate::support::exit_code::{FOUND, REFUSED, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};

pub(crate) fn a_time_of_the_outage_restores_after_all_advice(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["kept-a", "kept-b"], &json!({}));
    env.fail_over();
    env.resume();
    let time_of_outage = env.mark_time();
    env.expire_uploaded_binlogs();

    env.prepare_failback();
    env.merge(env.propose_stage("failback"));
    env.wait_for_gap_report();
    env.take_test_backup(&[]);
    env.finish_writing();

    let args = ["plan", "--stage", "cleanup", "--read-secrets"];
    let plan = env.run_json(&[&args[..], &CONTEXT].concat(), REFUSED);
    let findings = items(&plan["clusters"][0]["findings"]);
    let outputs: Vec<String> = findings
        .iter()
        .filter_map(|finding| finding["hint"].as_str())
        .map(|hint| follow(&mut env, hint))
        .collect();

    let report = env.verify_backups(&[], FOUND);
    report.assert_binlogs(FIRST_BACKUP, BINLOGS_ON_A, "gap");
    env.assert_range_restores(&report, time_of_outage);

    // The advice has only shown how a person could give up that time.
    let ids: Vec<&Value> = findings.iter().map(|finding| &finding["id"]).collect();
    assert_eq!(ids, ["restore-points-kept"], "{plan:#}");
    let words: Vec<&str> = outputs[0].split_whitespace().collect();
    for expected in [
        "--copy-to minio-a",
        "restore points lost:",
        "kubectl delete",
    ] {
        assert!(words.join(" ").contains(expected), "{}", outputs[0]);
    }
}

/// Runs a hint, which has to succeed, and returns its output.
fn follow(env: &mut RestoreEnv<'_>, hint: &str) -> String {
    let command = if let Some(args) = hint.strip_prefix("leeward ") {
        env.incident.leeward(&Vec::from_iter(args.split(' ')))
    } else {
        let mut shell = env.shell(hint);
        shell
            .env("AWS_ACCESS_KEY_ID", ROOT_USER)
            .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
        shell
    };

    let finished = env.run(command);
    assert_eq!(finished.code, SUCCESS, "{hint}: {finished:#?}");
    finished.stdout
}
