//! The nodes purge the binlogs of an outage, so only the target can restore its times.

use serde_json::json;

use crate::restore::commands::CONTEXT;
use crate::restore::environment::{BINLOGS_ON_A, BINLOGS_ON_B, FIRST_BACKUP, RestoreEnv};
use crate::restore::report::items;
use crate::support::exit_code::{REFUSED, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};

/// Any other hint is not a command.
const PROGRAMS: [&str; 3] = ["leeward ", "kubectl ", "rclone "];

pub(crate) fn a_time_of_the_outage_restores_after_all_advice(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["kept-a", "kept-b"], &json!({}));

    // The first transactions of the outage reach no storage, so the backup on A cannot use the
    // binlogs on B.
    env.incident.storage_a.stop();
    env.mark_time();
    let oldest_kept = env.database().rotate_binlog();
    env.database().purge_binlogs_before(&oldest_kept);
    env.protect(&[]);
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
        .filter(|hint| PROGRAMS.iter().any(|program| hint.starts_with(program)))
        .map(|hint| follow(&mut env, hint))
        .collect();
    let script = &outputs[0];
    follow(&mut env, script);

    let report = env.verify_backups(&[], SUCCESS);
    report.assert_binlogs(FIRST_BACKUP, BINLOGS_ON_A, "gap");
    report.assert_binlogs(FIRST_BACKUP, BINLOGS_ON_B, "gap");
    env.assert_range_restores(&report, time_of_outage);

    // The advice has only shown how a person could give up that time.
    assert_eq!(findings[0]["id"], "restore-points-kept", "{plan:#}");
    assert!(script.contains("To give one up sooner"), "{script}");
}

/// Runs a hint, which has to succeed, and returns its output.
fn follow(env: &mut RestoreEnv<'_>, hint: &str) -> String {
    let command = if let Some(args) = hint.strip_prefix("leeward ") {
        env.incident.leeward(&args.split(' ').collect::<Vec<_>>())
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
