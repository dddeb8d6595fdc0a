//! Tests the formats of the pipeline files, and that values cannot inject variables or commands.

use leeward_core::failure::{external, refused};

use super::*;

#[test]
fn formats_outputs_for_github_and_gitlab() {
    let values = [
        ("branch", String::new()),
        ("exit-meaning", "refused".to_owned()),
    ];
    assert_eq!(
        format_github_outputs(&values, "X"),
        "branch<<X\n\nX\nexit-meaning<<X\nrefused\nX\n"
    );

    assert_eq!(
        format_dotenv(&values),
        "PROPOSAL_BRANCH=\nPROPOSAL_EXIT_MEANING=refused\n"
    );
}

#[test]
fn the_delimiter_differs_in_each_run() {
    assert_ne!(random_delimiter().unwrap(), random_delimiter().unwrap());
}

#[test]
fn a_value_cannot_inject_a_variable() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("dotenv");
    let args = PipelineArgs {
        dotenv: Some(path.clone()),
        github_output: None,
        github_step_summary: None,
        annotations: None,
    };

    let step = StepOutputs {
        values: vec![("url", "x\nPATH=/evil\r\u{1b}[2J".to_owned())],
        ..StepOutputs::default()
    };
    let output = CommandOutput {
        // By default, exit code 1 is reported as `differences`.
        exit_code: 1,
        ..CommandOutput::success(String::new())
    };
    finish_step(&args, &["branch", "url"], Ok((output, step))).unwrap();
    let expected =
        "PROPOSAL_BRANCH=\nPROPOSAL_URL=x PATH=/evil  [2J\nPROPOSAL_EXIT_MEANING=differences\n";

    assert_eq!(std::fs::read_to_string(path).unwrap(), expected);
}

#[test]
fn an_annotation_cannot_inject_a_command() {
    let hostile = "100%\n::add-mask::x\r\n##[group]y";
    let line = format_annotation("warning", "a:b,c%", hostile, Some("type this"));
    assert_eq!(line.matches('\n').count(), 1, "{line}");
    assert!(
        line.starts_with("::warning title=a%3Ab%2Cc%25::100%25"),
        "{line}"
    );
    assert!(
        line.ends_with("%0Ahint: type this\n") && !line.contains('\r'),
        "{line}"
    );
}

#[test]
fn annotates_failures_warnings_and_notes_once_each() {
    let warn = Finding::warn("backups-held", "backups stay");
    let step = StepOutputs {
        findings: vec![warn.clone(), warn, Finding::note("pitr-gap", "a gap")],
        ..StepOutputs::default()
    };
    let output = CommandOutput {
        failure: Some(external("`h` is down").hint("curl h")),
        notes: vec!["closed by a person".to_owned()],
        ..CommandOutput::success(String::new())
    };
    let expected = "::error title=leeward::`h` is down%0Ahint: curl h\n\
                ::warning title=backups-held::backups stay\n\
                ::notice title=leeward::closed by a person\n";

    assert_eq!(format_annotations(&Ok((output, step))), expected);
}

#[test]
fn annotates_the_error_of_a_failed_command() {
    let error =
        anyhow::Error::new(refused("no storage `x`").hint("--storage y")).context("failed to plan");
    assert_eq!(
        format_annotations(&Err(error)),
        "::error title=leeward::failed to plan: no storage `x`%0Ahint: --storage y\n"
    );
}
