//! What keeps backups from succeeding beside the storage, or makes what is read doubtful: a lease, a cluster that is not
//! ready, messages of long ago, pods that are gone. Each is a finding with the command or field that mends it.

use jiff::SignedDuration;

use super::cause::Cause;
use super::evidence::Role;
use super::history::{History, has_collector_trouble, is_failing, is_halted, lacks_collector, overlong};
use super::observed::{BACKUPS, Observed};
use super::suspect::Suspect;
use crate::model::finding::Finding;
use crate::model::observed::{BackupObject, BackupState, ContainerState, JobState, LeaseState, PodState};
use crate::model::shell::operand;

/// Why a container waits for its image.
const PULLS: [&str; 2] = ["ErrImagePull", "ImagePullBackOff"];
/// How the name of an image on Docker Hub may begin.
const HUBS: [&str; 3] = ["docker.io/", "index.docker.io/", "registry-1.docker.io/"];
/// The row of the table by which no donor is found.
const NO_DONOR: &str = "no-donor";

/// Returns what is in the way.
pub(super) fn obstacles(observed: &Observed, history: &History<'_>, leading: &Suspect) -> Vec<Finding> {
    let lease = observed.lease.as_ref().and_then(|lease| held(observed, lease, (history, leading)));
    let all = [
        lease,
        server_image(observed),
        collector(observed),
        not_ready(observed),
        unscheduled(observed),
        stale(observed),
        donors(leading),
    ];
    let long = observed.backups.iter().filter_map(|backup| endless(observed, backup));
    let gone = history.failing.iter().filter_map(|backup| without_pods(observed, backup));
    all.into_iter().flatten().chain(long).chain(gone.take(1)).collect()
}

/// Says that a Backup holds the lease for which others wait (docs/operator.md 12.7, 12.8).
fn held(observed: &Observed, lease: &LeaseState, (history, leading): (&History<'_>, &Suspect)) -> Option<Finding> {
    let holder = observed.backups.iter().find(|backup| lease.is_held_by(backup));
    let Some(backup) = holder else {
        let is_held = !lease.holder.is_empty() && !observed.cannot_see(BACKUPS);
        let fact = format!(
            "no backup starts: the backup lock `{}` is held by `{}`, a Backup that no longer exists",
            lease.meta.name, lease.holder
        );
        return is_held.then(|| hinted(Finding::warn("lease-leaked", fact), lease.freed(&observed.namespace)));
    };
    let fact = format!(
        "Backup `{}` on `{}` is {} and holds the backup lock: no other backup starts before it ends (`allowParallel: false`)",
        backup.meta.name, backup.storage, backup.state
    );
    let is_of_failure = leading.cause != Cause::Healthy && observed.place(&backup.storage) == history.place;
    if !is_of_failure && !is_failing(observed, backup) {
        // One that gets on is nothing to be mended, and must not be ended.
        return (!backup.state.is_over()).then(|| Finding::note("lease-held", fact));
    }
    let finding = Finding::warn("lease-held", fact);
    let job = observed.jobs.iter().find(|job| job.backup == backup.meta.name);
    let hint = match job {
        // One whose pod runs may still get on: only a person can tell that it has to be ended.
        // A Job that ended keeps its Backup running while the cluster is not ready: that has to be mended first.
        Some(job) if job.failure.is_none() && !job.is_complete && is_halted(observed, backup) => {
            JobState::ended(&job.meta.name, &observed.namespace)
        }
        _ => None,
    };
    (!backup.state.is_over()).then(|| hinted(finding, hint))
}

/// Says that the server of a storage cannot start since its image is gone: Docker Hub lost those of `MinIO` in 2026.
fn server_image(observed: &Observed) -> Option<Finding> {
    let gone = |pod: &PodState| {
        let unpulled =
            |one: &&ContainerState| one.waiting.as_ref().is_some_and(|(why, _)| PULLS.contains(&why.as_str()));
        let image = |one: &ContainerState| {
            let name = HUBS.iter().find_map(|hub| one.image.strip_prefix(hub)).unwrap_or(&one.image);
            name.starts_with("minio/").then(|| name.to_owned())
        };
        Some((pod.clone(), pod.containers.iter().filter(unpulled).find_map(image)?))
    };
    let (pod, image) = observed.servers.iter().find_map(gone)?;
    let fact = format!(
        "pod `{}/{}` of a storage cannot pull `{image}`: Docker Hub has no images of MinIO any more. Another registry helps for now; then move the backups: `leeward plan --action move`",
        pod.meta.namespace, pod.meta.name
    );
    Some(Finding::warn("server-image-gone", fact).hint(format!("image: quay.io/{image}")))
}

/// Says that the collector of binlogs stops every backup (docs/operator.md 9).
fn collector(observed: &Observed) -> Option<Finding> {
    let is_on = observed.block.as_ref().is_none_or(|block| block.pitr_on().is_some());
    let restarts: u32 =
        observed.collectors.iter().flat_map(|pod| &pod.containers).map(|container| container.restarts).sum();
    let fact = format!(
        "the binlog collector does not run ({restarts} restarts): the cluster will go to `error`, and then no backup starts on any storage"
    );
    if is_on && has_collector_trouble(observed) {
        return Some(Finding::warn("collector-down", fact).hint("spec.backup.pitr.enabled: false"));
    }
    let fact = "point-in-time recovery is on, but the binlog collector has no pod: the cause may be a storage that does not answer, or the database";
    lacks_collector(observed).then(|| Finding::warn("collector-gone", fact).hint("leeward diagnose --probe URL"))
}

/// Says that a Backup runs far longer than any before: nobody knows whether it still gets on.
fn endless(observed: &Observed, backup: &BackupObject) -> Option<Finding> {
    let (ran, longest) = overlong(observed, backup)?;
    let before = longest.map_or("no earlier one succeeded".to_owned(), |longest| {
        format!("the longest successful one took {}", spanned(longest))
    });
    let name = &backup.meta.name;
    let storage = &backup.storage;
    let state = &backup.state;
    let ran = spanned(ran);
    let fact = format!("Backup `{name}` on `{storage}` has been {state} for {ran}, and {before}: it may hang");
    let label = format!("percona.com/backup-name={}", backup.meta.name);
    let hint = operand(&observed.namespace).zip(operand(&label));
    let hint =
        hint.map(|(namespace, label)| format!("kubectl logs -n {namespace} -l {label} --all-containers --tail=20"));
    Some(hinted(Finding::warn("backup-endless", fact), hint))
}

/// Returns a span as people say it.
fn spanned(span: SignedDuration) -> String {
    let minutes = span.as_mins();
    if minutes < 120 { format!("{minutes} min") } else { format!("{} h", minutes / 60) }
}

/// Says that nothing makes the next backup.
fn unscheduled(observed: &Observed) -> Option<Finding> {
    let has_none = observed.block.as_ref().is_some_and(|block| block.schedules.is_empty());
    let fact = "the cluster has no schedule: no backup will run by itself";
    has_none.then(|| Finding::warn("no-schedule", fact).hint("spec.backup.schedule"))
}

/// Says that no scheduled backup is made at all while the cluster is not ready (docs/operator.md 12.14).
fn not_ready(observed: &Observed) -> Option<Finding> {
    let cluster = observed.cluster.as_ref()?;
    if cluster.is_paused {
        return Some(Finding::warn("paused", "the cluster is paused: no backup runs").hint("spec.pause: false"));
    }
    let is_told = !cluster.is_ready() && !cluster.backs_up_unhealthy && !cluster.state.is_empty();
    let fact = format!("the cluster is `{}`, not `ready`: no scheduled backup runs", cluster.state);
    is_told.then(|| Finding::warn("not-ready", fact))
}

/// Says that the messages of the cluster may speak of an earlier trouble (docs/operator.md 12.26).
fn stale(observed: &Observed) -> Option<Finding> {
    let cluster = observed.cluster.as_ref().filter(|cluster| !cluster.messages.is_empty())?;
    let fact = if cluster.state == "error" {
        "the cluster's messages date from when it went to `error`: they may be about an earlier problem"
    } else {
        "the cluster's messages were ignored: they are about an earlier problem, since it is no longer in `error`"
    };
    Some(Finding::note("messages-stale", fact))
}

/// Says that the database may lack donors because uploads hang (docs/operator.md 12.29).
fn donors(leading: &Suspect) -> Option<Finding> {
    let is_told = leading.cites.iter().any(|cite| cite.signature == NO_DONOR);
    let fact =
        "`Cannot find node for backup` may be a consequence: uploads that hang on a dead storage block the donor nodes";
    is_told.then(|| Finding::note("donors-held", fact).hint("leeward diagnose --probe URL"))
}

/// Says that the pods of a Backup that fails are gone, and their logs with them.
fn without_pods(observed: &Observed, backup: &BackupObject) -> Option<Finding> {
    let is_blind = observed.cannot_see(Role::Backup.pods());
    let has_pods = observed.pods_of(&backup.meta.name).next().is_some();
    let had = backup.state == BackupState::Failed && backup.error.is_empty();
    let fact = format!("the pods of Backup `{}` no longer exist, and neither do their logs", backup.meta.name);
    let hint = operand(&observed.namespace)
        .map(|namespace| format!("kubectl get pods -n {namespace} -l percona.com/backup-type=xtrabackup"));
    (had && !has_pods && !is_blind).then(|| hinted(Finding::note("pods-gone", fact), hint))
}

/// Returns a finding with its hint, where there is one.
fn hinted(finding: Finding, hint: Option<String>) -> Finding {
    match hint {
        Some(hint) => finding.hint(hint),
        None => finding,
    }
}
