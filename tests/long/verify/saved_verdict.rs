//! `propose --stage resume` needs proof of a backup on the new storage: a verdict file from
//! `verify`, or the live cluster. It must accept the same backups as `verify`, and only for the
//! current revision of the failover.

use serde_json::{Value, json};

use crate::support::merged_incident::{IncidentFixture, TEST_BACKUP_PATH};
use crate::support::repo::Run;

const RESUME_BRANCH: &str = "leeward/minio-a-1122/resume";

/// Returns an applied failover whose test backup has succeeded.
fn fixture_with_test_backup() -> IncidentFixture {
    let fixture = IncidentFixture::applied();
    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({
            "state": "Succeeded",
            "completed": "2026-11-22T10:04:12Z",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full",
            "s3": {
                "endpointUrl": "https://minio.b.example:9000",
                "credentialsSecret": "minio-b-credentials",
            },
        });
    });

    fixture
}

/// Runs `verify --verdict-out` and returns the next command that it suggests.
fn save_verdict(fixture: &IncidentFixture, flags: &[&str]) -> Option<String> {
    let run = fixture.verify(
        &[
            &[
                "--wait-timeout",
                "0",
                "--format",
                "json",
                "--verdict-out",
                "../verdict.json",
            ],
            flags,
        ]
        .concat(),
    );

    let report = run.json();
    report["next"].as_str().map(str::to_owned)
}

fn read_verdict(fixture: &IncidentFixture) -> Value {
    serde_json::from_str(&fixture.repo.read("../verdict.json")).unwrap()
}

/// Returns the outcome of the check with this name, or `None` if `verify` did not reach the check.
fn check_outcome<'a>(verdict: &'a Value, name: &str) -> Option<&'a str> {
    let checks = verdict["checks"].as_array().unwrap();
    let check = checks.iter().find(|check| check["name"] == name)?;
    Some(check["outcome"].as_str().unwrap())
}

/// Proposes stage `resume`, and deletes the branch so that the next proposal starts afresh.
fn propose_resume(fixture: &IncidentFixture, proof: [&str; 2]) -> Run {
    let args = ["propose", "--incident", "minio-a-1122", "--stage", "resume"];
    let run = fixture.repo.leeward(&[&args[..], &proof].concat());
    if run.code == 0 {
        fixture.repo.git(&["branch", "-q", "-D", RESUME_BRANCH]);
    }
    run
}

const PROOF_FROM_VERDICT: [&str; 2] = ["--verdict", "../verdict.json"];
const PROOF_FROM_CLUSTER: [&str; 2] = ["--kubeconfig", "../kubeconfig"];

fn refusal_reason(run: &Run) -> &str {
    let prefix = "error: the recovery of `pxc-a/cluster1` is refused: unconfirmed: ";
    let message = run
        .stderr
        .strip_prefix(prefix)
        .and_then(|rest| rest.split_once('\n'));
    let (reason, _hint) = message.unwrap_or_else(|| panic!("{run:?}"));
    reason
}

#[test]
fn proof_is_accepted_until_the_change_is_revised() {
    let fixture = fixture_with_test_backup();
    let next = "leeward propose --incident minio-a-1122 --stage resume --verdict ../verdict.json";
    assert_eq!(save_verdict(&fixture, &[]).as_deref(), Some(next));

    for proof in [PROOF_FROM_VERDICT, PROOF_FROM_CLUSTER] {
        assert_eq!(propose_resume(&fixture, proof).code, 0, "{proof:?}");
    }

    let commit = fixture.repo.git(&["rev-parse", "--short=7", "main"]);
    fixture.change_target_secret();
    let outdated = format!(
        "verdict `../verdict.json` is for commit `{commit}`: the storages or their keys changed since then"
    );
    assert_eq!(
        refusal_reason(&propose_resume(&fixture, PROOF_FROM_VERDICT)),
        outdated
    );

    let no_backup =
        "no Backup succeeded on `minio-b-daily`, `minio-b-weekly` since the change was merged at ";
    assert!(refusal_reason(&propose_resume(&fixture, PROOF_FROM_CLUSTER)).starts_with(no_backup));
    let next = save_verdict(&fixture, &[]).unwrap();
    assert!(next.ends_with("--test-backup"), "{next}");
}

#[test]
fn verify_propose_and_status_all_reject_a_backup_in_another_location() {
    let fixture = fixture_with_test_backup();
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"]["destination"] = "s3://pxc-a/cluster1-x-full".into();
    });
    // A binlog collector that still runs keeps `verify` from reaching `place`, the check of the
    // backup's location. The backup must not count as proof even then.
    fixture.api.put(json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {
            "name": "cluster1-pitr",
            "namespace": "pxc-a",
            "generation": 1,
            "resourceVersion": "3",
        },
        "spec": {"replicas": 1},
        "status": {"observedGeneration": 1, "availableReplicas": 1},
    }));

    assert_eq!(save_verdict(&fixture, &[]), None);

    let verdict = read_verdict(&fixture);

    // A backup in another location does not show that the new Secret works either.
    assert_eq!(check_outcome(&verdict, "secret"), Some("cannot-tell"));
    assert_eq!(check_outcome(&verdict, "backup"), Some("passed"));
    assert_eq!(check_outcome(&verdict, "place"), None);

    let still_waiting = "verdict `../verdict.json` says that check `collector` was still waiting: ";
    assert!(
        refusal_reason(&propose_resume(&fixture, PROOF_FROM_VERDICT)).starts_with(still_waiting)
    );

    let no_backup = "no Backup succeeded on `minio-b-daily`, `minio-b-weekly` since the change was merged at 2026-11-22T10:00:00Z";
    assert_eq!(
        refusal_reason(&propose_resume(&fixture, PROOF_FROM_CLUSTER)),
        no_backup
    );

    let status = fixture.repo.leeward(&[
        "status",
        "--kubeconfig",
        "../kubeconfig",
        "--format",
        "json",
    ]);
    let status = status.json();
    let incident = &status["incidents"][0];

    assert_eq!(
        incident["live"]["confirmed_backup"],
        Value::Null,
        "{incident:#}"
    );

    let next = "leeward verify --incident minio-a-1122 --test-backup --kubeconfig ../kubeconfig";
    assert_eq!(incident["next"], next);
}

#[test]
fn a_confirmed_backup_still_passes_after_stage_resume() {
    let fixture = fixture_with_test_backup();
    let args = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--kubeconfig",
        "../kubeconfig",
    ];

    assert_eq!(fixture.repo.leeward(&args).code, 0);

    fixture
        .repo
        .git(&["merge", "-q", "--no-ff", "-m", "resume", RESUME_BRANCH]);
    // The backup is older than the merge of `resume`, but it is the one that this stage confirmed.
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["metadata"]["creationTimestamp"] = "2026-11-22T09:00:00Z".into();
    });
    let merge = fixture.repo.rev_parse("main");
    fixture.apply(&merge);
    save_verdict(&fixture, &["--backup", "leeward-minio-a-1122-1"]);
    let verdict = read_verdict(&fixture);

    assert_eq!(verdict["stage"], "resume");
    assert_eq!(
        check_outcome(&verdict, "backup"),
        Some("passed"),
        "{verdict:#}"
    );
}
