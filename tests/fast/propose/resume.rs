//! The resume stage turns point-in-time recovery on again. It needs proof of a successful backup at
//! the new S3 location: a verdict saved by `leeward verify`, a Backup in the live cluster, or the
//! user's `--confirmed-backup`. `resume_live.rs` tests the Backups in the live cluster.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::gitops::FAILOVER;
use crate::support::json::merge_json;
use crate::support::repo::{Run, TestRepo};
use crate::support::text::one_line;

pub(super) const RESUME_BRANCH: &str = "leeward/minio-a-1122/resume";
pub(super) const PROPOSE_RESUME: [&str; 5] =
    ["propose", "--incident", "minio-a-1122", "--stage", "resume"];
/// The hint of every refusal for lack of proof.
const VERIFY_HINT: &str = "hint: leeward verify --incident minio-a-1122 --cluster clusters/prod-a/pxc:pxc-a/cluster1 --test-backup\n";

/// Returns the example repository with [`FAILOVER`] merged.
pub(super) fn repo_after_failover() -> TestRepo {
    let repo = TestRepo::gitops();
    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    repo.fast_forward("leeward/minio-a-1122/protect");
    repo
}

const CHECK_NAMES: [&str; 9] = [
    "merged",
    "applied",
    "intended",
    "observed",
    "secret",
    "collector",
    "backup",
    "place",
    "objects",
];

fn passed_checks() -> Vec<Value> {
    CHECK_NAMES
        .map(|name| json!({"name": name, "outcome": "passed", "fact": "ok", "hint": null}))
        .to_vec()
}

/// Returns a patch for a verdict in which one check has another outcome, and a message with control
/// characters.
fn with_outcome(name: &str, outcome: &str) -> Value {
    let mut checks = passed_checks();
    let check = checks
        .iter_mut()
        .find(|check| check["name"] == name)
        .unwrap();
    check["outcome"] = json!(outcome);
    check["fact"] = json!("why\n\u{1b}[2J");
    json!({"verdict": outcome, "checks": checks})
}

/// Returns a passed verdict with `patch` merged into it. Like the verdicts of earlier releases, it
/// has no `change` field.
fn verdict(repo: &TestRepo, patch: &Value) -> String {
    let mut verdict = json!({
        "version": 1,
        "kind": "Verdict",
        "incident": "minio-a-1122",
        "action": "failover",
        "stage": "protect",
        "cluster": {"root": "clusters/prod-a/pxc", "namespace": "pxc-a", "name": "cluster1"},
        "verdict": "passed",
        "checks": passed_checks(),
        "backup": {
            "name": "leeward-minio-a-1122-1",
            "storage": "minio-b-daily",
            "state": "Succeeded",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:14:31-full",
            "completed": "2026-11-22T10:18:43Z",
        },
        "base": "main",
        "commit": repo.rev_parse("main"),
        "live": "context `prod-a`",
        "at": "2026-11-22T10:20:00Z",
        "opened_at": "2026-11-22T10:00:00Z",
        "next": null,
    });

    merge_json(&mut verdict, patch);
    verdict.to_string()
}

/// Proposes the resume stage with a patched verdict. Asks for details, which name the proof.
pub(crate) fn resume_with_verdict(repo: &TestRepo, patch: &Value) -> Run {
    std::fs::write(repo.temp_dir().join("verdict.json"), verdict(repo, patch)).unwrap();
    let args = [&PROPOSE_RESUME[..], &["--verdict", "../verdict.json"]].concat();
    repo.leeward_with_env(
        &args,
        &[
            ("LEEWARD_NOW", "2026-11-22T10:30:00Z"),
            ("LEEWARD_DETAILS", "1"),
        ],
    )
}

#[test]
fn the_backup_of_a_verdict_is_recorded_in_the_incident() {
    let repo = repo_after_failover();
    let run = resume_with_verdict(&repo, &json!({}));
    run.assert_clean_exit();
    let expected = "backup-verified: Backup `leeward-minio-a-1122-1` succeeded on `minio-b-daily`, according to the verdict of 2026-11-22T10:20:00Z";
    assert!(one_line(&run.stdout).contains(expected), "{run:?}");

    let file = repo.show(
        RESUME_BRANCH,
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
    );
    assert!(
        file.contains("confirmed_backup: \"leeward-minio-a-1122-1\""),
        "{file}"
    );
}

/// Asserts that a run was refused for lack of proof and returns the reason.
#[track_caller]
pub(super) fn rejection_reason(run: &Run) -> String {
    assert_eq!(run.code, REFUSED, "{run:?}");
    let prefix = "error: the recovery of `pxc-a/cluster1` is refused: unconfirmed: ";
    let reason = run
        .stderr
        .strip_prefix(prefix)
        // The hint can end with the run's own `--context`.
        .and_then(|rest| rest.split_once(&format!("\n{}", VERIFY_HINT.trim_end())));
    reason.unwrap_or_else(|| panic!("{run:?}")).0.to_owned()
}

/// Returns the reason why leeward rejects a patched verdict.
#[track_caller]
fn verdict_rejection(repo: &TestRepo, patch: &Value) -> String {
    rejection_reason(&resume_with_verdict(repo, patch))
}

#[test]
fn rejects_a_verdict_for_another_cluster_incident_time_or_backup() {
    let repo = repo_after_failover();
    let rejection = |patch: &Value| verdict_rejection(&repo, patch);
    let prefix = "verdict `../verdict.json` ";

    let no_proof = "no verdict is for `clusters/prod-a/pxc:pxc-a/cluster1`";
    assert_eq!(
        rejection(&json!({"cluster": {"name": "cluster2"}})),
        no_proof
    );

    let suffix = "not for `minio-a-1122` (2026-11-22T10:00:00Z)";
    let other_id =
        format!("{prefix}is for incident `minio-a-1121` (2026-11-22T10:00:00Z), {suffix}");
    assert_eq!(rejection(&json!({"incident": "minio-a-1121"})), other_id);

    let same_id_a_year_earlier =
        format!("{prefix}is for incident `minio-a-1122` (2025-11-22T10:00:00Z), {suffix}");
    assert_eq!(
        rejection(&json!({"opened_at": "2025-11-22T10:00:00Z"})),
        same_id_a_year_earlier
    );
    assert_eq!(
        rejection(&json!({"stage": "resume"})),
        format!("{prefix}is for stage resume, not for protect")
    );

    let future = format!("{prefix}is dated 2099-01-01T00:00:00Z, which is in the future");
    assert_eq!(rejection(&json!({"at": "2099-01-01T00:00:00Z"})), future);
    let past = format!(
        "{prefix}is dated 1999-01-01T00:00:00Z, before the incident was opened (2026-11-22T10:00:00Z)"
    );
    assert_eq!(rejection(&json!({"at": "1999-01-01T00:00:00Z"})), past);

    assert_eq!(
        rejection(&json!({"backup": null})),
        format!("{prefix}names no successful Backup")
    );
    assert_eq!(
        rejection(&json!({"backup": {"state": "Failed"}})),
        format!("{prefix}names no successful Backup")
    );

    let backup = "leeward-minio-a-1122-1";
    let other_storage = format!(
        "{prefix}is for Backup `{backup}`, which is on `archive`, not on `minio-b-daily`, `minio-b-weekly`"
    );
    assert_eq!(
        rejection(&json!({"backup": {"storage": "archive"}})),
        other_storage
    );

    let on_volume = format!(
        "{prefix}is for Backup `{backup}`, which is at `pvc/x`: only a backup on S3 proves a storage for binlogs"
    );
    assert_eq!(
        rejection(&json!({"backup": {"destination": "pvc/x"}})),
        on_volume
    );

    let other_bucket = format!(
        "{prefix}is for Backup `{backup}`, which gives `s3://pxc-a/x` as its location, which is not below \
         `s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/` of `minio-b-daily`"
    );
    assert_eq!(
        rejection(&json!({"backup": {"destination": "s3://pxc-a/x"}})),
        other_bucket
    );

    let with_other_backup = [
        &PROPOSE_RESUME[..],
        &[
            "--verdict",
            "../verdict.json",
            "--confirmed-backup",
            "other",
        ],
    ]
    .concat();

    std::fs::write(
        repo.temp_dir().join("verdict.json"),
        verdict(&repo, &json!({})),
    )
    .unwrap();
    let run = repo.leeward_with_env(
        &with_other_backup,
        &[("LEEWARD_NOW", "2026-11-22T10:30:00Z")],
    );

    assert!(
        run.stderr
            .contains("is for Backup `leeward-minio-a-1122-1`, not for `other`\n"),
        "{run:?}"
    );
}

#[test]
fn rejects_a_verdict_unless_the_required_checks_passed() {
    let repo = repo_after_failover();
    let prefix = "verdict `../verdict.json` ";
    // The newline and the escape character from `with_outcome` must not reach the terminal.
    for name in CHECK_NAMES {
        let failed = format!("{prefix}says that check `{name}` failed: why [2J");
        assert_eq!(
            verdict_rejection(&repo, &with_outcome(name, "failed")),
            failed
        );
        let waits = format!("{prefix}says that check `{name}` was still waiting: why [2J");
        assert_eq!(
            verdict_rejection(&repo, &with_outcome(name, "waiting")),
            waits
        );

        // These checks may be inconclusive.
        if ["secret", "collector", "objects"].contains(&name) {
            assert_eq!(
                resume_with_verdict(&repo, &with_outcome(name, "cannot-tell")).code,
                0,
                "{name}"
            );
            continue;
        }

        let mut checks = passed_checks();
        checks.retain(|check| check["name"] != name);
        assert_eq!(
            verdict_rejection(&repo, &json!({"checks": checks})),
            format!("{prefix}does not have check `{name}`")
        );

        // `applied` must be present, but may be inconclusive. The remaining checks must pass.
        if name == "applied" {
            assert_eq!(
                resume_with_verdict(&repo, &with_outcome(name, "cannot-tell")).code,
                0,
                "the live cluster shows it"
            );
            continue;
        }

        let unknown = format!("{prefix}could not tell check `{name}`: why [2J");
        assert_eq!(
            verdict_rejection(&repo, &with_outcome(name, "cannot-tell")),
            unknown
        );
    }

    let inconsistent = format!("{prefix}says `failed`, but its checks say `passed`");
    assert_eq!(
        verdict_rejection(&repo, &json!({"verdict": "failed"})),
        inconsistent
    );
}

#[test]
fn a_verdict_must_match_the_merged_overlay() {
    let repo = repo_after_failover();
    let prefix = "verdict `../verdict.json` ";
    let unknown = format!(
        "{prefix}is for commit `{}`, which this repository does not have",
        "f".repeat(40)
    );
    assert_eq!(
        verdict_rejection(&repo, &json!({"commit": "f".repeat(40)})),
        unknown
    );

    // A later commit that leaves the overlay, the incident's patch, unchanged does no harm.
    let before = repo.rev_parse("main");
    repo.replace("leeward.yaml", "minio-b-credentials", "minio-b-keys-2");
    repo.commit("Another Secret");
    assert_eq!(
        resume_with_verdict(&repo, &json!({"commit": before})).code,
        0,
        "the overlay is as it was"
    );

    // Merge the new Secret into the overlay. That makes the earlier verdict outdated.
    repo.git(&["branch", "-q", "-D", RESUME_BRANCH]);
    let run = repo.leeward(&[&FAILOVER[..], &["--incident", "minio-a-1122"]].concat());
    assert_eq!(run.code, 0, "{run:?}");

    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "Another Secret",
        "leeward/minio-a-1122/protect",
    ]);

    let outdated = |short: &str| {
        format!("{prefix}is for commit `{short}`: the storages or their keys changed since then")
    };
    assert_eq!(
        verdict_rejection(&repo, &json!({"commit": before})),
        outdated(&before[..7])
    );

    // Current verdicts also have a hash of the overlay, in `change`.
    let with_change_id = json!({"commit": before, "change": "0a1b2c3d4e5f6071"});
    assert_eq!(
        verdict_rejection(&repo, &with_change_id),
        outdated(&before[..7])
    );

    resume_with_verdict(&repo, &json!({})).success();

    // The verdict's commit must be in the base branch.
    repo.git(&["checkout", "-q", "--detach", &before]);
    let unmerged_commit = repo.commit("aside");
    repo.git(&["checkout", "-q", "main"]);
    let expected = format!(
        "{prefix}is for commit `{}`, which is not in `main`",
        &unmerged_commit[..7]
    );

    assert_eq!(
        verdict_rejection(&repo, &json!({"commit": unmerged_commit})),
        expected
    );
}

#[test]
fn refuses_invalid_verdict_files() {
    let repo = repo_after_failover();
    let create_hint = "hint: leeward verify --incident ID --test-backup --verdict-out FILE\n";
    let args_with_verdict =
        |file: &'static str| [&PROPOSE_RESUME[..], &["--verdict", file]].concat();
    let context = "error: failed to read verdict";
    repo.assert_refuses(
        &args_with_verdict("nope"),
        REFUSED,
        &format!("{context} `nope`\ncaused by: no such file\n{create_hint}"),
    );

    std::fs::write(repo.path().join("latin"), b"caf\xe9").unwrap();
    repo.assert_refuses(
        &args_with_verdict("latin"),
        REFUSED,
        &format!("{context} `latin`\ncaused by: it is not UTF-8 text\n{create_hint}"),
    );

    std::fs::write(
        repo.path().join("other"),
        verdict(&repo, &json!({"kind": "Plan"})),
    )
    .unwrap();
    let hint = "hint: leeward verify --verdict-out FILE\n";
    let message = "it is `Plan` of version `1`, not `Verdict` of version `1`";
    repo.assert_refuses(
        &args_with_verdict("other"),
        REFUSED,
        &format!("{context} `other`\ncaused by: {message}\n{hint}"),
    );

    std::fs::write(
        repo.path().join("name"),
        verdict(&repo, &json!({"backup": {"name": "Not A Name"}})),
    )
    .unwrap();
    let message = "`backup/name` `Not A Name` is not a name Kubernetes accepts";
    repo.assert_refuses(
        &args_with_verdict("name"),
        REFUSED,
        &format!("{context} `name`\ncaused by: {message}\n{hint}"),
    );

    std::fs::write(repo.path().join("large"), vec![b' '; (32 << 20) + 1]).unwrap();
    repo.assert_refuses(
        &args_with_verdict("large"),
        REFUSED,
        &format!("{context} `large`\ncaused by: it has more than 32 MiB\n{create_hint}"),
    );
}

#[test]
fn resume_without_proof_suggests_verify() {
    let run = repo_after_failover().leeward(&PROPOSE_RESUME);
    let message = "no successful full backup is known on `minio-b-daily`, `minio-b-weekly`";
    let error = format!(
        "error: the recovery of `pxc-a/cluster1` is refused: unconfirmed: {message}\n{VERIFY_HINT}"
    );
    assert_eq!((run.code, run.stderr), (REFUSED, error));
}

#[test]
fn one_confirmed_backup_cannot_resume_several_clusters() {
    let repo = TestRepo::gitops();
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ])
    .success();

    repo.fast_forward("leeward/minio-a-1122/protect");

    let message = "Backup `full1` belongs to one cluster, but 2 clusters resume: name one with `--cluster`, or give a verdict for each";
    let clusters = "`pxc-a/cluster1`, `pxc-b/cluster1`";
    let error = format!(
        "error: the recovery of {clusters} is refused: unconfirmed: {message}\n{VERIFY_HINT}"
    );
    for flags in [&[][..], &["--all"]] {
        let run =
            repo.leeward(&[&PROPOSE_RESUME[..], &["--confirmed-backup", "full1"], flags].concat());
        assert_eq!((run.code, &run.stderr), (REFUSED, &error), "{run:?}");
    }

    let run = repo.leeward(
        &[
            &PROPOSE_RESUME[..],
            &["--confirmed-backup", "full1", "--cluster", "pxc-a/cluster1"],
        ]
        .concat(),
    );
    run.assert_clean_exit();
    let unselected_incident = "clusters/prod-b/pxc/recovery/minio-a-1122/incident.yaml";

    assert!(
        repo.show(RESUME_BRANCH, unselected_incident)
            .contains("confirmed_backup: null"),
        "{run:?}"
    );
}

#[test]
fn a_buffer_on_volumes_cannot_resume() {
    let repo = TestRepo::gitops();
    let buffer = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "nas",
    ];

    repo.leeward(&buffer).success();
    repo.fast_forward("leeward/minio-a-1122/protect");

    let run = repo.leeward(&[&PROPOSE_RESUME[..], &["--confirmed-backup", "x"]].concat());
    let message = "buffer-resume: volumes cannot hold binlogs: move the backups to S3 to turn point-in-time recovery on again";
    assert!(
        run.code == REFUSED && run.stderr.contains(message),
        "{run:?}"
    );
}

#[test]
fn a_verdict_passes_on_what_it_found_in_the_bucket() {
    let repo = repo_after_failover();
    let with_data = |data: Value| {
        let result =
            json!({"finished_at": null, "data": data, "binlogs": [], "pitr_refused": false});
        resume_with_verdict(&repo, &json!({"restorability": result}))
    };

    let damaged = with_data(json!({"state": "damaged", "damage": []}));
    assert!(
        damaged.code == REFUSED && damaged.stderr.contains("backup-damaged"),
        "{damaged:?}"
    );

    let unchecked = json!({"state": "not-checked", "reason": "not-asked", "fact": "no keys"});
    let run = with_data(unchecked).success();
    assert!(
        one_line(&run.stdout).contains("can be restored was not checked: no keys"),
        "{run:?}"
    );
}

#[test]
fn refuses_a_verdict_whose_backup_has_an_invalid_time() {
    let patch = json!({"backup": {"completed": "yesterday"}});
    let run = resume_with_verdict(&repo_after_failover(), &patch);

    let message = "`backup/completed` `yesterday` is not an RFC 3339 time";
    assert!(
        run.code == REFUSED && run.stderr.contains(message),
        "{run:?}"
    );
}
