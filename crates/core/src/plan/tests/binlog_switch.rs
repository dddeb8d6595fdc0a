//! Tests of the checks on the location that binlogs switch to.
//!
//! Incident `inc1` was opened at 10:00 on 2026-11-22, and moved the binlogs from `minio-a` to
//! `minio-b-binlogs`.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::failback::failback;
use super::fixture::PlanCase;
use crate::backups::{ClusterSite, delete_file_command};
use crate::lifecycle::{BackupEvidence, NextStep, Rollout, next_step};
use crate::model::backup::Storage;
use crate::model::binlog::BinlogExpiry;
use crate::model::incident::{Action, Stage};
use crate::model::live::{ErrorReason, RequestError};
use crate::plan::{BackupProof, CacheFile, FinishedRestore, LocationState, check_binlogs_away};
use crate::suggestion::Flag;

const NODE: &str = "cluster1-pxc-0.cluster1-pxc.pxc-a.svc.cluster.local";
const LAST_UPLOAD: &str = "2026-11-22T09:00:00.123456789Z";
/// The host `a` is a Service in the cluster's namespace.
const REMOVE_CACHE: &str = concat!(
    r#"sh -c 'echo $$; "$@" & trap "kill $!" HUP INT TERM; wait; true' sh "#,
    "kubectl port-forward service/a :9000 -n pxc-a --context CONTEXT | ",
    r#"sh -c 'read pid; trap "kill $pid 2>/dev/null" EXIT; read _ _ address _ && "#,
    r#""$@" --s3-endpoint "https://$address" --no-check-certificate --retries 1 --low-level-retries 1' sh "#,
    "rclone deletefile :s3:pxc-a/cluster1/gtid-binlog-cache.json ",
    "--s3-provider Other --s3-env-auth --s3-endpoint https://a:9000",
);

fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

fn cache(updated_at: &str, binlogs: &Value) -> CacheFile {
    let file = json!({"entries": {NODE: {"binlogs": binlogs}}, "version": 1, "last_updated_at": updated_at});
    CacheFile::parse(file.to_string().as_bytes())
}

fn read(cache: CacheFile) -> LocationState {
    LocationState::Read {
        cache,
        used_own_secret: true,
    }
}

fn with_location(case: PlanCase, location: LocationState) -> PlanCase {
    case.with_subject(|subject| subject.binlogs.location = location)
}

/// Returns a failback to a folder whose cache ends with `binlog.000008`.
fn failback_with_cache() -> PlanCase {
    let binlogs = json!({"binlog.000007": "u:1-5", "binlog.000008": "u:6-9"});
    with_location(
        failback(PlanCase::resume()),
        read(cache(LAST_UPLOAD, &binlogs)),
    )
}

fn with_cache_in_use(case: PlanCase, updated_at: &str, binlogs: &Value) -> PlanCase {
    let CacheFile::Present(in_use) = cache(updated_at, binlogs) else {
        panic!("the cache is invalid");
    };
    case.with_subject(|subject| subject.binlogs.cache_in_use = Some(in_use))
}

fn with_restore(case: PlanCase, finished_at: &str) -> PlanCase {
    let object = json!({
        "metadata": {"name": "undo"},
        "spec": {"pxcCluster": "cluster1"},
        "status": {"state": "Succeeded", "completed": finished_at},
    });
    let restore = FinishedRestore::from_value(&object, "cluster1").unwrap();
    case.with_subject(|subject| subject.binlogs.history.restores.push(restore))
}

/// Returns the storage that receives binlogs after the merge of an accepted plan.
fn binlog_storage(case: &PlanCase) -> Option<String> {
    let plan = case.plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    plan.desired_spec.active_pitr_storage().map(str::to_owned)
}

fn step_after_merge(case: &PlanCase, evidence: BackupEvidence) -> NextStep {
    next_step(case.plan().state.unwrap(), Rollout::Merged(evidence))
}

#[test]
fn only_the_schedules_return_to_an_unfit_location() {
    let cases = [
        (
            LocationState::BucketMissing,
            "bucket `pxc-a` of `minio-a` does not exist",
        ),
        (
            LocationState::SecretMissing,
            "Secret `a-keys` of `minio-a` does not exist",
        ),
        (
            LocationState::KeyRefused("403".to_owned()),
            "`minio-a` refuses the keys of Secret `a-keys`: 403",
        ),
    ];
    let planned_move = PlanCase::failover()
        .with_request(|request| request.action = Action::Move)
        .merged()
        .confirm_resume();

    for (location, problem) in cases {
        for resumed in [PlanCase::resume(), planned_move.clone()] {
            let first = with_location(failback(resumed), location.clone());
            assert_eq!(binlog_storage(&first).unwrap(), "minio-b-binlogs");
            assert_eq!(
                first.plan().desired_spec.schedules,
                first.subject.without_overlay.backup.schedules
            );
            let warning = format!(
                "warn: binlogs stay on `minio-b-binlogs` until a second failback: {problem}\n"
            );
            assert!(
                first
                    .findings("binlog-location-unfit")
                    .starts_with(&warning)
            );
            assert_eq!(
                step_after_merge(&first, BackupEvidence::OnCurrentStorage),
                NextStep::Propose(Stage::Failback)
            );

            let second = failback(first);
            let refusal = second.findings("binlog-location-unfit");
            assert!(refusal.starts_with(&format!("refuse: {problem}\n")));

            let unchecked = with_location(second.clone(), LocationState::NotRequested);
            let refusal = unchecked.findings("binlog-location-unfit");
            assert!(refusal.starts_with("refuse: ") && refusal.ends_with("--read-secrets"));

            let repaired = with_location(second, read(CacheFile::Absent));
            assert_eq!(binlog_storage(&repaired).unwrap(), "minio-a");
            assert_eq!(
                step_after_merge(&repaired, BackupEvidence::OnCurrentStorage),
                NextStep::Propose(Stage::Cleanup)
            );
        }
    }
}

#[test]
fn paused_binlogs_stay_paused_if_the_location_is_unfit() {
    let case = with_location(failback(PlanCase::failover()), LocationState::BucketMissing);

    assert_eq!(binlog_storage(&case), None);
    assert_eq!(
        step_after_merge(&case, BackupEvidence::OnCurrentStorage),
        NextStep::Propose(Stage::Failback)
    );
}

#[test]
fn cleanup_waits_for_the_binlogs() {
    let cleanup = with_location(failback(PlanCase::resume()), LocationState::BucketMissing)
        .merged()
        .with_request(|request| request.stage = Stage::Cleanup)
        .with_subject(|subject| subject.live_backups = Some(Vec::new()));

    let subject = &cleanup.subject;
    let merged = subject.incident_in_base.as_ref().unwrap();
    let warning = |spec| check_binlogs_away(merged, spec).map(|finding| finding.id);
    assert_eq!(warning(&subject.current.backup), Some("binlogs-away"));
    assert_eq!(warning(&subject.without_overlay.backup), None);

    cleanup.assert_findings(
        "cleanup-early",
        "refuse: binlogs still go to the storage of the incident: a second failback returns them\n  hint: --stage failback",
    );
}

#[test]
fn resume_refuses_an_unfit_location() {
    let resume = with_location(
        PlanCase::resume(),
        LocationState::KeyRefused("403".to_owned()),
    );
    assert!(
        resume
            .findings("binlog-location-unfit")
            .starts_with("refuse: `minio-b-binlogs` refuses the keys of Secret `b-keys`")
    );
}

#[test]
fn a_cache_is_stale_after_a_restore_a_new_volume_or_a_contradiction() {
    let later = "2026-11-23T10:00:00Z";
    let new_volume = failback_with_cache().with_subject(|subject| {
        let claims = &mut subject.binlogs.history.claims;
        claims.insert("datadir-cluster1-pxc-0".to_owned(), time(later));
    });
    let in_use = |binlogs: Value| with_cache_in_use(failback_with_cache(), later, &binlogs);
    let cases = vec![
        (
            with_restore(failback_with_cache(), later),
            "Restore `undo` finished after it was last written",
        ),
        (
            new_volume,
            "volume claim `datadir-cluster1-pxc-0` was created after it was last written",
        ),
        (
            in_use(json!({"binlog.000008": "u:40-44", "binlog.000009": "u:45"})),
            "`binlog.000008` of `cluster1-pxc-0` has other transactions now",
        ),
        (
            in_use(json!({"binlog.000002": "u:40-44"})),
            "`cluster1-pxc-0` has restarted the numbers of its binlogs",
        ),
        (
            with_location(failback_with_cache(), read(CacheFile::parse(b"{\"entr"))),
            "it cannot be parsed",
        ),
        (
            with_restore(failback(PlanCase::resume()), later),
            "Restore `undo` finished during the incident",
        ),
    ];

    for (case, evidence) in cases {
        assert_eq!(binlog_storage(&case).unwrap(), "minio-b-binlogs");
        case.assert_findings(
            "binlog-cache-stale",
            &format!(
                "warn: binlogs stay on `minio-b-binlogs` until a second failback: the collector's GTID cache on `minio-a` \
                 is stale, because {evidence}. Remove it, or restores can skip transactions\n  hint: {REMOVE_CACHE}"
            ),
        );
    }
}

#[test]
fn a_restore_during_a_buffer_refuses_the_second_failback_until_a_read_was_attempted() {
    let second = with_restore(
        failback(failback(PlanCase::buffer())),
        "2026-11-23T10:00:00Z",
    );
    assert!(
        second
            .findings("binlog-cache-stale")
            .starts_with("refuse: ")
    );

    let unreachable =
        LocationState::Unread(RequestError::new(ErrorReason::Unreachable, "no route"));
    for location in [read(CacheFile::Absent), unreachable] {
        assert_eq!(
            binlog_storage(&with_location(second.clone(), location)).unwrap(),
            "minio-a"
        );
    }
}

#[test]
fn a_cache_is_current_only_if_the_one_in_use_confirms_it() {
    let later = "2026-11-23T10:00:00Z";
    let overlapping = json!({"binlog.000008": "u:6-9", "binlog.000009": "u:10"});
    let is_doubted = |case: PlanCase| {
        assert_eq!(binlog_storage(&case).unwrap(), "minio-a");
        case.findings("binlog-cache-not-checked")
            .ends_with(REMOVE_CACHE)
    };
    let in_use =
        |updated_at, binlogs| with_cache_in_use(failback_with_cache(), updated_at, binlogs);

    assert!(!is_doubted(in_use(later, &overlapping)));
    assert!(!is_doubted(with_location(
        failback_with_cache(),
        read(CacheFile::Absent)
    )));
    assert!(!is_doubted(
        failback(PlanCase::resume()).with_operator("1.16.1")
    ));

    assert!(is_doubted(failback(PlanCase::resume())));
    let without_overlap = json!({"binlog.000020": "u:90"});
    assert!(is_doubted(in_use(later, &without_overlap)));
    // Events from before the last write say nothing about the cache.
    let earlier = "2026-11-01T00:00:00Z";
    assert!(is_doubted(with_restore(failback_with_cache(), earlier)));
    let contradicting = json!({"binlog.000008": "u:1"});
    assert!(is_doubted(in_use(earlier, &contradicting)));
}

#[test]
fn only_a_successful_restore_of_the_cluster_counts() {
    let restore = |cluster: &str, state: &str| {
        let object = json!({
            "metadata": {"name": "undo", "creationTimestamp": "2026-11-23T10:00:00Z"},
            "spec": {"pxcCluster": cluster},
            "status": {"state": state},
        });
        FinishedRestore::from_value(&object, "cluster1")
    };

    assert!(restore("cluster1", "Succeeded").is_some());
    assert_eq!(restore("cluster2", "Succeeded"), None);
    assert_eq!(restore("cluster1", "Failed"), None);
}

#[test]
fn warns_about_a_binlog_bucket_that_nothing_has_tested() {
    let own_bucket = "{storages: {logs: {type: s3, s3: {bucket: logs, endpointUrl: 'https://a:9000', credentialsSecret: a-keys}}}, \
                      pitr: {storageName: logs}}";
    let resumed = PlanCase::failover()
        .patch_manifest(own_bucket)
        .merged()
        .confirm_resume();

    let case = failback(resumed);
    case.assert_findings(
        "binlogs-unproven",
        "warn: bucket of `logs` differs from that of `minio-a` and was not checked: if the binlog collector cannot use it, \
         every backup stops\n  hint: --read-secrets",
    );
    for used_own_secret in [true, false] {
        let location = LocationState::Read {
            cache: CacheFile::Absent,
            used_own_secret,
        };
        with_location(case.clone(), location).assert_findings("binlogs-unproven", "");
    }
    failback(PlanCase::resume()).assert_findings("binlogs-unproven", "");
}

/// Plans at `now`, for nodes that keep their binlogs for two days.
fn at(case: PlanCase, now: &str) -> PlanCase {
    case.with_subject(|subject| {
        subject.current.binlog_expiry = BinlogExpiry::from_user(2 * 86_400);
        subject.binlogs.now = Some(time(now));
    })
}

#[test]
fn a_full_backup_follows_a_failback_whose_binlogs_have_expired() {
    let step = |case: &PlanCase| step_after_merge(case, BackupEvidence::Unknown);

    let early = at(failback(PlanCase::resume()), "2026-11-23T09:00:00Z");
    early.assert_findings("binlogs-expiring", "");
    assert_eq!(step(&early), NextStep::Verify);

    let soon = at(failback(PlanCase::resume()), "2026-11-24T09:30:00Z");
    soon.assert_findings(
        "binlogs-expiring",
        "warn: `minio-a` needs the binlogs since 2026-11-22 10:00 UTC, and the nodes purge them after 2 d: merge before \
         2026-11-24 10:00 UTC, or take a full backup afterwards",
    );
    assert_eq!(step(&soon), NextStep::Verify);

    // The cache shows that the uploads ended an hour before the incident was opened.
    let late = at(failback_with_cache(), "2026-11-24T09:30:00Z");
    assert!(late.findings("binlogs-expired").starts_with("warn: "));
    assert_eq!(step(&late), NextStep::TakeTestBackup);

    // Proposing a merged failback again, however late, changes nothing.
    for (case, expected) in [(early, NextStep::Verify), (late, NextStep::TakeTestBackup)] {
        assert_eq!(step(&at(failback(case), "2027-01-01T00:00:00Z")), expected);
    }
}

#[test]
fn a_full_backup_follows_a_resume_whose_backup_is_older_than_the_binlogs() {
    let resume = PlanCase::resume().with_subject(|subject| {
        subject.binlogs.backup_taken_at = Some(time("2026-11-22T11:00:00Z"));
    });
    let step = |now| step_after_merge(&at(resume.clone(), now), BackupEvidence::Unknown);

    assert_eq!(step("2026-11-24T10:30:00Z"), NextStep::Verify);
    assert_eq!(step("2026-11-24T11:30:00Z"), NextStep::TakeTestBackup);
}

#[test]
fn a_backup_on_a_volume_returns_the_schedules_but_not_the_binlogs() {
    let seen_on = |case: PlanCase, storage: &str| {
        case.with_subject(|subject| {
            subject.proof = BackupProof::Seen {
                backup: "home-1".to_owned(),
                storage: storage.to_owned(),
            };
        })
    };
    let on_volumes = "{storages: {disk: {type: filesystem, volume: {persistentVolumeClaim: {}}}}, \
                      schedule: [{name: daily, schedule: '0 0 * * *', storageName: disk}]}";
    let buffer = PlanCase::buffer()
        .patch_manifest(on_volumes)
        .with_subject(|subject| subject.storage = "disk".to_owned());

    let first = seen_on(failback(buffer), "disk");
    assert_eq!(binlog_storage(&first), None);

    let second = failback(first);
    seen_on(second.clone(), "disk").assert_findings(
        "binlogs-unproven",
        "refuse: a backup on the volumes of `disk` does not prove that `minio-a` can store binlogs\n  \
         hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup --test-storage minio-a",
    );
    let unproven = second
        .clone()
        .with_subject(|subject| subject.proof = BackupProof::Unchecked)
        .findings("unconfirmed");
    assert!(
        unproven.ends_with("--test-backup --test-storage minio-a"),
        "{unproven}"
    );
    assert_eq!(
        binlog_storage(&seen_on(second, "minio-a")).unwrap(),
        "minio-a"
    );
}

#[test]
fn the_cache_is_deleted_under_its_host_name_only_if_the_site_has_no_such_service() {
    let storage = Storage {
        name: "a".to_owned(),
        value: json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": "http://minio.dr:9000"}}),
    };
    let site = ClusterSite {
        cluster: "db",
        namespace: Some("shop"),
        access_flags: &Flag::CONTEXT.with("eu"),
    };
    let command = delete_file_command(&storage, "b/cache", site).to_string();

    // Returns the last endpoint that rclone gets. The inner shells know the same stubs.
    let run = |get: &str, forward: &str| {
        let stubs = format!(
            r#"kubectl() {{ case "$*" in "get service/minio "*"-n dr --context eu") {get};; port-forward*eu) {forward};; *) false;; esac; }}
            rclone() {{ echo "$*"; }}"#
        );
        let script = format!(
            r#"stubs=$1; sh() {{ body=$2; shift 2; command sh -c "$stubs; $body" "$@"; }}; {command}"#
        );
        let output = std::process::Command::new("sh")
            .args(["-c", &script, "sh", &stubs])
            .output()
            .unwrap();
        let call = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.status.success(), !call.is_empty());
        let (_, rest) = call.rsplit_once("--s3-endpoint ")?;
        rest.split_whitespace().next().map(str::to_owned)
    };
    let (found, forwards) = (
        "echo service/minio",
        "echo Forwarding from 127.0.0.1:1 to 9000",
    );

    assert_eq!(run(found, forwards).unwrap(), "http://127.0.0.1:1");
    assert_eq!(run("true", "false").unwrap(), "http://minio.dr:9000");
    assert_eq!(run(found, "false"), None);
    assert_eq!(run("false", "false"), None);
}
