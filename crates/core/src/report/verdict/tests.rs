//! Tests of the text, Markdown and JSON forms of a verdict.

use super::saved::parse_verdict;
use super::*;
use crate::report::Report as _;
use crate::verify::CheckName;

/// Returns a verdict with one check of each outcome.
pub(super) fn report() -> VerdictReport {
    let check = |name, outcome, message: &str, hint: Option<&str>| Check {
        name,
        outcome,
        message: message.to_owned(),
        hint: hint.map(Into::into),
    };

    VerdictReport {
        restorability: None,
        incident: "minio-a-1122".to_owned(),
        action: Action::Failover,
        stage: Stage::Protect,
        cluster: VerifiedCluster {
            root: "clusters/prod-a/pxc".to_owned(),
            namespace: "pxc".to_owned(),
            name: "cluster1".to_owned(),
        },
        verdict: Outcome::Failed,
        checks: vec![
            check(
                CheckName::Merged,
                Outcome::Passed,
                "4be1c70 is in main (merge 77aa0e3)",
                None,
            ),
            check(
                CheckName::Applied,
                Outcome::CannotTell,
                "Flux `Kustomization flux-system/pxc` was not read: user `ci` may not `get` \
                 `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system`",
                Some("grant verb `get` on `kustomizations.kustomize.toolkit.fluxcd.io`"),
            ),
            check(
                CheckName::Observed,
                Outcome::Waiting,
                "the cluster is `initializing`",
                None,
            ),
            check(
                CheckName::Backup,
                Outcome::Failed,
                "`leeward-minio-a-1122-1` Failed | <b>",
                None,
            ),
        ],
        backup: Some(CheckedBackup {
            name: "leeward-minio-a-1122-1".to_owned(),
            storage: "minio-b".to_owned(),
            state: "Failed".to_owned(),
            destination: String::new(),
            completed: None,
        }),
        base: "main".to_owned(),
        commit: "77aa0e3c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c".to_owned(),
        live_source: "context `prod-a` at `https://10.0.0.1:6443`".to_owned(),
        change_digest: Some("0a1b2c3d4e5f6071".to_owned()),
        read_at: "2026-11-22T10:38:00Z".to_owned(),
        opened_at: "2026-11-22T10:00:00Z".to_owned(),
        next: Some(Hint::Advice(
            "leeward verify --incident minio-a-1122".to_owned(),
        )),
        next_advice: None,
    }
}

#[test]
fn each_check_has_a_line_with_outcome_name_and_message() {
    let expected = "\
1 of 4 checks passed, 1 failed, 1 waiting, 1 cannot tell
passed       merged     4be1c70 is in main (merge 77aa0e3)
cannot tell  applied    Flux `Kustomization flux-system/pxc` was not read: user `ci` may not `get`
                        `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system`
                        hint: grant verb `get` on `kustomizations.kustomize.toolkit.fluxcd.io`
waiting      observed   the cluster is `initializing`
failed       backup     `leeward-minio-a-1122-1` Failed | <b>
Next: leeward verify --incident minio-a-1122
";

    assert_eq!(report().text(true), expected);
}

#[test]
fn the_short_form_leaves_out_passed_checks() {
    let short = report().text(false);
    assert!(
        short.starts_with(
            "1 of 4 checks passed, 1 failed, 1 waiting, 1 cannot tell\ncannot tell  applied "
        ),
        "{short}"
    );
}

#[test]
fn a_passed_verdict_shows_the_time_since_the_incident_was_opened() {
    let passed = VerdictReport {
        verdict: Outcome::Passed,
        checks: report().checks[..1].to_vec(),
        next: None,
        ..report()
    };
    let expected = "1 of 1 check passed; 38 min after the incident was opened\n\
                passed       merged     4be1c70 is in main (merge 77aa0e3)\n";

    assert_eq!(passed.text(true), expected);
}

#[test]
fn markdown_has_the_text_in_code_fences() {
    let report = report();
    let page = format!(
        "## failed: incident minio-a-1122, stage protect\n\n```text\n{}```\n\n<details><summary>Details</summary>\n\n\
         ```text\n{}```\n\n</details>\n",
        report.text(false),
        report.text(true)
    );
    assert_eq!(report.markdown(usize::MAX), page);
    let subject = "clusters/prod-a/pxc:pxc/cluster1, context prod-a at https://10.0.0.1:6443";
    let page = page.replacen('\n', &format!(" · `{subject}`\n"), 1);
    let marked = format!("<!-- leeward:verify part=1 of=1 -->\n{page}");
    assert_eq!(report.comments("verify", 65_536), [marked]);
}

#[test]
fn parses_a_saved_verdict_and_refuses_invalid_ones() {
    let report = report();
    let json = report.json();
    assert!(
        json.starts_with("{\n  \"version\": 1,\n  \"kind\": \"Verdict\",\n"),
        "{json}"
    );
    assert_eq!(parse_verdict(&json), Ok(report));

    let parse_error = |text: &str| parse_verdict(text).unwrap_err().message;
    assert_eq!(
        parse_error(&json.replace("\"version\": 1", "\"version\": 2")),
        "it is `Verdict` of version `2`, not `Verdict` of version `1`"
    );
    assert_eq!(
        parse_error(&json.replace("\"Verdict\"", "\"Plan\"")),
        "it is `Plan` of version `1`, not `Verdict` of version `1`"
    );
    assert!(parse_error("{}").starts_with("it is no verdict: "));

    let name_error = parse_error(&json.replace(
        "\"name\": \"leeward-minio-a-1122-1\"",
        "\"name\": \"Not A Name\\n\"",
    ));
    assert_eq!(
        name_error,
        "`backup/name` `Not A Name\\n` is not a name Kubernetes accepts"
    );
    assert_eq!(
        parse_error(&json.replace("2026-11-22T10:38:00Z", "soon")),
        "`at` `soon` is not an RFC 3339 time"
    );
}

#[test]
fn parses_an_older_verdict_without_a_change_digest() {
    let older = report()
        .json()
        .replace("  \"change\": \"0a1b2c3d4e5f6071\",\n", "");
    assert_eq!(
        parse_verdict(&older).map(|read| read.change_digest),
        Ok(None)
    );
}
