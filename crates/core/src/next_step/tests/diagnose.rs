//! Tests of the evidence for the next diagnosis.

use std::path::Path;

use super::invocation;
use crate::diagnose::{Cause, Check, NextStep};
use crate::next_step::diagnose::{DiagnoseRun, ProbeChoices, Source};
use crate::suggestion::{Arguments, Flag};

fn run_with_log() -> DiagnoseRun<'static> {
    DiagnoseRun {
        invocation: invocation(),
        clusters: &[],
        storage: Some("a"),
        requested_storage: None,
        target: None,
        object: None,
        context: None,
        is_live: false,
        has_files: true,
        is_on_s3: true,
        probe: ProbeChoices {
            is_enabled: true,
            ..ProbeChoices::default()
        },
    }
}

fn collect(run: &DiagnoseRun<'_>, check: Check) -> String {
    let command = run.diagnose_again(&NextStep::Collect(check), Cause::AccessDenied);
    command.unwrap().to_string()
}

#[test]
fn checks_a_fix_with_new_evidence_that_can_show_it() {
    let source = |cause| run_with_log().choose_source(&NextStep::ConfirmFix, cause);

    assert_eq!(source(Cause::AccessDenied), Some(Source::Probe));
    assert_eq!(source(Cause::SecretMissing), Some(Source::Cluster));
    assert_eq!(source(Cause::DatabaseSide), Some(Source::Cluster));
}

#[test]
fn looks_further_in_evidence_that_the_run_lacked() {
    let source = |is_live, has_files| {
        let run = DiagnoseRun {
            is_live,
            has_files,
            ..run_with_log()
        };
        run.choose_source(&NextStep::LookFurther, Cause::CannotTell)
    };

    assert_eq!(source(false, true), Some(Source::Cluster));
    assert_eq!(source(false, false), Some(Source::BackupLogs));
    assert_eq!(source(true, false), Some(Source::ClusterWithSecrets));
}

#[test]
fn a_write_probe_after_a_log_asks_for_keys() {
    let line = collect(&run_with_log(), Check::WriteProbe);

    assert!(line.ends_with("--credentials FILE --write-probe"), "{line}");
}

#[test]
fn a_step_that_needs_a_probe_turns_probes_on_again() {
    let cluster = ["shop/db".to_owned()];
    for clusters in [&[][..], &cluster] {
        let mut run = run_with_log();
        run.clusters = clusters;
        run.probe.is_enabled = false;
        run.probe.flags = Arguments::new().switch(Flag::NO_PROBE);

        for (check, keeps_flag) in [
            (Check::ProbeWithKey, false),
            (Check::WriteProbe, false),
            (Check::Cluster, true),
        ] {
            let line = collect(&run, check);
            assert_eq!(line.contains("--no-probe"), keeps_flag, "{line}");
        }
    }
}

#[test]
fn new_keys_replace_those_of_the_failing_storage() {
    let mut run = run_with_log();
    run.probe.flags = Flag::CREDENTIALS.with_each(["a=a.env", "b=b.env"]);
    run.probe.named_credentials = vec![("a", Path::new("a.env")), ("b", Path::new("b.env"))];

    assert_eq!(
        collect(&run, Check::ProbeWithKey),
        "leeward diagnose --storage a --probe https://HOST:PORT/BUCKET \
         --credentials b=b.env --credentials FILE"
    );
}
