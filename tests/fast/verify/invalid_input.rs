//! `verify` refuses invalid input with an error message, a hint and an exit code.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server.

use crate::support::exit_code::{FOUND, REFUSED, USAGE};
use crate::support::merged_incident::{IncidentFixture, PROTECT_BRANCH};
use crate::support::repo::Run;

#[track_caller]
fn assert_refused(fixture: &IncidentFixture, flags: &[&str], code: i32, stderr: &str) {
    let run = fixture.verify(flags);
    assert_eq!(
        (run.code, run.error_text()),
        (code, stderr),
        "{flags:?}: {}",
        run.stdout
    );
}

#[test]
fn an_unknown_incident_or_stage_is_refused() {
    let fixture = IncidentFixture::applied();
    let unknown_id = "error: no incident `other` is in the base or on a branch of leeward, only `minio-a-1122`\nhint: --incident minio-a-1122\n";
    assert_refused(&fixture, &["--incident", "other"], REFUSED, unknown_id);

    let invalid_id = "error: incident id `Not An Id` is not a DNS label of at most 24 characters\nhint: --incident minio-a-1122\n";
    assert_refused(&fixture, &["--incident", "Not An Id"], REFUSED, invalid_id);

    let stage_not_proposed = "error: incident `minio-a-1122` is at stage protect, and resume is not proposed\nhint: leeward propose --incident minio-a-1122 --stage resume --kubeconfig ../kubeconfig\n";
    assert_refused(
        &fixture,
        &["--stage", "resume"],
        REFUSED,
        stage_not_proposed,
    );

    fixture.repo.git(&["checkout", "-q", "--orphan", "empty"]);
    fixture.repo.git(&["rm", "-rfq", "."]);
    fixture.repo.commit("nothing");
    fixture.repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
    let no_incident = "error: no incident is in the base or on a branch of leeward, as of the last fetch\nhint: leeward status --base empty --kubeconfig ../kubeconfig\n";
    assert_refused(&fixture, &["--base", "empty"], REFUSED, no_incident);
}

#[test]
fn an_unknown_or_ambiguous_selection_is_refused() {
    let fixture = IncidentFixture::proposed();
    let flags = [
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--incident",
        "both-1122",
    ];

    assert_eq!(fixture.repo.leeward(&flags).code, 0);

    let cluster_ids = "`clusters/prod-a/pxc:pxc-a/cluster1`, `clusters/prod-b/pxc:pxc-b/cluster1`";
    let hint = "hint: --cluster clusters/prod-a/pxc:pxc-a/cluster1\n";
    for (flag, value, problem) in [
        (
            "--cluster",
            "cluster1",
            "`cluster1` names several clusters of the incident",
        ),
        (
            "--backup",
            "b",
            "the incident has several clusters, but `--backup` applies to only one",
        ),
        (
            "--restore-manifest",
            "../restore.yaml",
            "the incident has several clusters, but `--restore-manifest` applies to only one",
        ),
    ] {
        let expected = format!("error: {problem}: {cluster_ids}\n{hint}");
        assert_refused(
            &fixture,
            &["--incident", "both-1122", flag, value],
            REFUSED,
            &expected,
        );
    }

    let unknown_cluster =
        format!("error: no cluster `cluster9` in the incident, only {cluster_ids}\n{hint}");
    assert_refused(
        &fixture,
        &["--incident", "both-1122", "--cluster", "cluster9"],
        REFUSED,
        &unknown_cluster,
    );

    let several_incidents = "error: several incidents are open: `both-1122`, `minio-a-1122`\nhint: --incident both-1122\n";
    assert_refused(&fixture, &[], REFUSED, several_incidents);

    // An unambiguous selection is accepted. The run then finds that the proposal is not merged.
    let run = fixture.verify(&["--incident", "both-1122", "--cluster", "pxc-b/cluster1"]);
    assert_eq!(run.code, FOUND, "{run:?}");
}

#[test]
fn conflicting_or_incomplete_flags_are_usage_errors() {
    let fixture = IncidentFixture::applied();
    let code_and_first_line = |run: Run| {
        (
            run.code,
            run.stderr.lines().next().unwrap_or_default().to_owned(),
        )
    };
    let conflicting = fixture.verify(&["--test-backup", "--backup", "b"]);

    assert_eq!(
        code_and_first_line(conflicting),
        (
            USAGE,
            "error: the argument '--test-backup' cannot be used with '--backup'".to_owned()
        )
    );

    let storage_alone = fixture.verify(&["--test-storage", "minio-b-daily"]);
    assert_eq!(
        code_and_first_line(storage_alone),
        (
            USAGE,
            "error: the argument '--test-storage' needs '--test-backup'".to_owned()
        )
    );

    let without_comment = fixture.verify(&["--pull-request", "7"]);
    assert_eq!(
        code_and_first_line(without_comment),
        (
            USAGE,
            "error: the argument '--pull-request' needs '--comment'".to_owned()
        )
    );

    let huge_timeout = fixture.verify(&["--wait-timeout", "9999999"]);
    assert_eq!(huge_timeout.code, USAGE);
}

#[test]
fn an_unrelated_storage_or_missing_input_is_refused_before_any_request() {
    let fixture = IncidentFixture::applied();
    let expected = "error: a backup on `archive` proves nothing here, only one on `minio-b-daily`, `minio-b-weekly`, `minio-a`\nhint: --test-storage minio-b-daily\n";
    assert_refused(
        &fixture,
        &["--test-backup", "--test-storage", "archive"],
        REFUSED,
        expected,
    );

    let expected = "error: failed to read credentials `../none`\ncaused by: no such file\nhint: --credentials FILE\n";
    assert_refused(&fixture, &["--credentials", "../none"], REFUSED, expected);

    let expected =
        "error: failed to read CA `../none`\ncaused by: no such file\nhint: --ca-file FILE\n";
    assert_refused(&fixture, &["--ca-file", "../none"], REFUSED, expected);

    let expected = "error: failed to choose the remote\ncaused by: the repository has no remote\nhint: git remote add origin URL\n";
    assert_refused(&fixture, &["--fetch"], REFUSED, expected);
    assert!(!fixture.api.received("GET"));
}

#[test]
fn a_missing_kubeconfig_or_context_is_refused() {
    let fixture = IncidentFixture::applied();
    let run = fixture.repo.leeward(&["verify", "--kubeconfig", "../none"]);
    let expected = "error: failed to read kubeconfig `../none`\ncaused by: no such file\nhint: --kubeconfig FILE\n";
    assert_eq!((run.code, run.error_text()), (REFUSED, expected));

    let context = fixture.verify(&["--context", "there"]);
    assert_eq!(context.code, REFUSED, "{context:?}");
    assert!(
        context
            .stderr
            .contains("it has no context `there`; it has `here`\nhint: --context here\n"),
        "{context:?}"
    );
}
