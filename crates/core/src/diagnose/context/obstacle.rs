//! Checks for problems other than the storage itself: conditions that block backups, such as a held
//! lease, and gaps in the evidence, such as deleted pods. Each problem becomes a finding, with a
//! hint if there is a known fix.

use super::waiting::{check_deadline, check_waiting, is_waiting};
use crate::diagnose::evidence::PodRole;
use crate::diagnose::objects::history::{
    LocationHistory, find_overrun, is_collector_failing, is_failed_or_stuck, is_failing,
    lacks_collector,
};
use crate::diagnose::objects::observed::{BACKUPS_LABEL, Observed};
use crate::diagnose::weigh::suspect::Suspect;
use crate::model::cause::Cause;
use crate::model::duration::format_duration;
use crate::model::finding::{Finding, ids};
use crate::model::observed::{
    BackupObject, BackupState, ContainerState, JobState, LeaseState, RestoreObject,
};
use crate::redact::{Resolved, redact_quoted};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

/// The waiting reasons of a container whose image cannot be pulled.
const IMAGE_PULL_ERRORS: [&str; 2] = ["ErrImagePull", "ImagePullBackOff"];
/// The registries that used to serve `MinIO`'s images. An image without a prefix is on Docker Hub.
const MINIO_REGISTRIES: [&str; 4] = [
    "quay.io/",
    "docker.io/",
    "index.docker.io/",
    "registry-1.docker.io/",
];
/// The id of the signature for `Cannot find node for backup`.
const NO_DONOR_SIGNATURE: &str = "no-donor";

/// Runs all checks. `leading` is the most likely cause at the location of `history`.
pub(super) fn find_obstacles(
    observed: &Observed,
    history: &LocationHistory<'_>,
    leading: &Suspect,
) -> Vec<Finding> {
    let lease = observed
        .lease
        .as_ref()
        .and_then(|lease| check_lease(observed, lease, history, leading));
    let cluster_findings = [
        lease,
        check_server_image(observed),
        check_collector(observed),
        check_readiness(observed),
        check_waiting(observed),
        (history.failing_backups.last()).and_then(|backup| check_deadline(observed, backup)),
        check_has_schedule(observed),
        check_stale_messages(observed),
        check_donors(leading),
    ];

    let overruns = observed
        .backups
        .iter()
        .filter(|backup| !is_waiting(observed, backup))
        .filter_map(|backup| check_runtime(observed, backup));
    let deleted_pods = history
        .failing_backups
        .iter()
        .filter_map(|backup| check_deleted_pods(observed, backup));

    cluster_findings
        .into_iter()
        .flatten()
        .chain(overruns)
        // Report only the first Backup without pods, because the finding and its hint would be much
        // the same for the others.
        .chain(deleted_pods.take(1))
        .collect()
}

/// Reports a Backup that holds the lease and so blocks other backups
/// (docs/internals/operator.md 12.7, 12.8).
fn check_lease(
    observed: &Observed,
    lease: &LeaseState,
    history: &LocationHistory<'_>,
    leading: &Suspect,
) -> Option<Finding> {
    let holder = observed
        .backups
        .iter()
        .find(|backup| lease.is_held_by(backup));
    let Some(backup) = holder else {
        if lease.holder.is_empty() {
            return None;
        }
        // The holder may exist among the Backups that could not be read.
        if observed.failed_to_read(BACKUPS_LABEL) {
            return None;
        }

        let message = format!(
            "no backup starts: the backup lock `{}` is held by `{}`, a Backup that no longer exists",
            lease.meta.name, lease.holder
        );
        let hint = lease.release_command(&observed.namespace);
        return Some(Finding::warn(ids::LEASE_LEAKED, message).optional_hint(hint));
    };

    if backup.state.is_finished() {
        return None;
    }

    let message = format!(
        "Backup `{}` on `{}` is {} and holds the backup lock: no other backup starts before it ends (`allowParallel: false`)",
        backup.meta.name, backup.storage, backup.state
    );
    let uses_failing_location = leading.cause != Cause::Healthy
        && observed.storage_location(&backup.storage) == history.location;
    if !uses_failing_location && !is_failing(observed, backup) {
        // The Backup is making progress, so do not suggest stopping it.
        return Some(Finding::note(ids::LEASE_HELD, message));
    }

    let finding = Finding::warn(ids::LEASE_HELD, message);
    let job = observed
        .jobs
        .iter()
        .find(|job| job.backup == backup.meta.name);
    let hint = match job {
        // Only suggest stopping a Job that is active and stuck. A running pod may still finish. If
        // the Job has ended, the Backup stays `Running` until the cluster is ready, so the cluster
        // has to be fixed first.
        Some(job) if !job.is_finished() && is_failed_or_stuck(observed, backup) => {
            JobState::stop_command(&job.meta.name, &observed.namespace)
        }
        _ => None,
    };

    Some(finding.optional_hint(hint))
}

/// Returns the name of the container's image if it is an official `MinIO` image that cannot be
/// pulled.
fn unavailable_minio_image(container: &ContainerState) -> Option<&str> {
    let (reason, _) = container.waiting.as_ref()?;
    let image = MINIO_REGISTRIES
        .iter()
        .find_map(|prefix| container.image.strip_prefix(prefix))
        .unwrap_or(&container.image);
    (IMAGE_PULL_ERRORS.contains(&reason.as_str()) && image.starts_with("minio/")).then_some(image)
}

/// Reports a storage server that cannot start because the `MinIO` images disappeared from Docker
/// Hub and quay.io in 2026.
fn check_server_image(observed: &Observed) -> Option<Finding> {
    let (pod, image) = observed.storage_server_pods.iter().find_map(|pod| {
        let image = pod.containers.iter().find_map(unavailable_minio_image)?;
        Some((pod, image))
    })?;
    let message = format!(
        "pod `{}/{}` of a storage cannot pull `{image}`: Docker Hub and quay.io are reported to refuse anonymous pulls of MinIO. Copy the same release to your own registry from a node or mirror that has it, or build it from source; then move the backups: `leeward plan --action move`",
        Resolved::new(&pod.meta.namespace),
        redact_quoted(&pod.meta.name)
    );
    Some(Finding::warn(ids::SERVER_IMAGE_GONE, message).hint(format!("image: REGISTRY/{image}")))
}

/// Reports a failing or missing binlog collector, which stops all backups
/// (docs/internals/operator.md 9).
fn check_collector(observed: &Observed) -> Option<Finding> {
    let may_use_pitr = observed
        .backup_spec
        .as_ref()
        .is_none_or(|spec| spec.active_pitr_storage().is_some());
    let restarts: u32 = observed
        .collectors
        .iter()
        .flat_map(|pod| &pod.containers)
        .map(|container| container.restarts)
        .sum();

    if may_use_pitr && is_collector_failing(observed) {
        let mut containers = observed.collectors.iter().flat_map(|pod| &pod.containers);
        if restarts > 0 && containers.all(|container| container.is_running) {
            let message = format!(
                "the binlog collector runs, but has restarted recently ({restarts} restarts): if it keeps failing, no backup starts on any storage"
            );
            return Some(Finding::warn(ids::COLLECTOR_DOWN, message));
        }

        let message = format!(
            "the binlog collector does not run ({restarts} restarts): the cluster will go to `error`, and then no backup starts on any storage"
        );
        return Some(
            Finding::warn(ids::COLLECTOR_DOWN, message).hint("spec.backup.pitr.enabled: false"),
        );
    }

    let message = "point-in-time recovery is on, but the binlog collector has no pod: the cause may be a storage that does not answer, or the database";
    lacks_collector(observed)
        .then(|| Finding::warn(ids::COLLECTOR_GONE, message).hint(probe_command()))
}

/// Reports a Backup that has run far longer than earlier ones and may hang.
fn check_runtime(observed: &Observed, backup: &BackupObject) -> Option<Finding> {
    let overrun = find_overrun(observed, backup)?;
    let comparison =
        overrun
            .longest_success
            .map_or("no earlier one succeeded".to_owned(), |longest| {
                format!(
                    "the longest successful one took {}",
                    format_duration(longest.as_secs())
                )
            });

    let name = &backup.meta.name;
    let storage = &backup.storage;
    let state = &backup.state;
    let elapsed = format_duration(overrun.elapsed.as_secs());
    let message = format!(
        "Backup `{name}` on `{storage}` has been {state} for {elapsed}, and {comparison}: it may hang"
    );
    let label = format!("percona.com/backup-name={}", backup.meta.name);
    let show_logs = SuggestedCommand::kubectl("logs")
        .flag("-n", &observed.namespace)
        .flag("-l", label)
        .switch("--all-containers")
        .switch("--tail=20");

    Some(Finding::warn(ids::BACKUP_ENDLESS, message).hint(show_logs))
}

/// Reports a cluster without a backup schedule.
fn check_has_schedule(observed: &Observed) -> Option<Finding> {
    let has_no_schedule = observed
        .backup_spec
        .as_ref()
        .is_some_and(|spec| spec.schedules.is_empty());
    let message = "the cluster has no schedule: no backup will run by itself";
    has_no_schedule.then(|| Finding::warn(ids::NO_SCHEDULE, message).hint("spec.backup.schedule"))
}

/// Reports a cluster that is being restored, paused or not ready, and so makes no scheduled backups
/// (docs/internals/operator.md 12.14).
fn check_readiness(observed: &Observed) -> Option<Finding> {
    let cluster = observed.cluster.as_ref()?;
    if let Some(name) = &observed.running_restore {
        let message = format!(
            "restore `{name}` is running: no backup starts until it ends and the operator has resumed the cluster"
        );
        return Some(Finding::warn(ids::RESTORE_RUNNING, message));
    }
    if cluster.is_paused && observed.failed_restore.is_some() {
        let message = "the cluster is paused and its last Restore has failed, so its data may be erased: no backup runs";
        return Some(
            Finding::warn(ids::PAUSED, message)
                .hint("if that Restore paused it, restore again instead of resuming it"),
        );
    }
    if cluster.is_paused {
        return Some(
            Finding::warn(ids::PAUSED, "the cluster is paused: no backup runs")
                .hint("spec.pause: false"),
        );
    }

    if let Some(restore) = &observed.failed_restore {
        let message = RestoreObject::from_value(restore).describe_interruption();
        return Some(
            Finding::warn(ids::RESTORE_INCOMPLETE, message).hint(RestoreObject::INTERRUPTION_HINT),
        );
    }

    let blocks_backups =
        !cluster.is_ready() && !cluster.backs_up_unhealthy && !cluster.state.is_empty();
    let message = format!(
        "the cluster is `{}`, not `ready`: no scheduled backup runs",
        cluster.state
    );

    blocks_backups.then(|| Finding::warn(ids::NOT_READY, message))
}

/// Notes that the cluster's status messages may describe an earlier problem
/// (docs/internals/operator.md 12.26).
fn check_stale_messages(observed: &Observed) -> Option<Finding> {
    let cluster = observed
        .cluster
        .as_ref()
        .filter(|cluster| !cluster.messages.is_empty())?;
    let message = if cluster.is_in_error() {
        "the cluster's messages date from when it went to `error`: they may be about an earlier problem"
    } else {
        "the cluster's messages were ignored: they are about an earlier problem, since it is no longer in `error`"
    };
    Some(Finding::note(ids::MESSAGES_STALE, message))
}

/// Notes that hanging uploads may be why no database node is free to serve a backup
/// (docs/internals/operator.md 12.29).
fn check_donors(leading: &Suspect) -> Option<Finding> {
    let has_no_donor = leading
        .citations
        .iter()
        .any(|citation| citation.signature == NO_DONOR_SIGNATURE);
    let message = "`Cannot find node for backup` may be a consequence: uploads that hang on a dead storage block the donor nodes";
    has_no_donor.then(|| Finding::note(ids::DONORS_HELD, message).hint(probe_command()))
}

/// Notes that the pods of a failed Backup have been deleted, along with their logs.
fn check_deleted_pods(observed: &Observed, backup: &BackupObject) -> Option<Finding> {
    let pods_unreadable = observed.failed_to_read(PodRole::Backup.pods_label());
    let has_pods = observed.pods_of(&backup.meta.name).next().is_some();
    let failed_without_message = backup.state == BackupState::Failed && backup.error.is_empty();
    if !failed_without_message || has_pods || pods_unreadable {
        return None;
    }

    let message = format!(
        "the pods of Backup `{}` no longer exist, and neither do their logs",
        backup.meta.name
    );
    let list_pods = SuggestedCommand::kubectl("get")
        .operand("pods")
        .flag("-n", &observed.namespace)
        .flag("-l", "percona.com/backup-type=xtrabackup");

    Some(Finding::note(ids::PODS_GONE, message).hint(list_pods))
}

fn probe_command() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose).flag(Flag::PROBE, placeholder("URL"))
}
