//! Guards for conditions in the running cluster that can block backups, as far as Git shows them.

use super::GuardContext;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};
use crate::model::version::Quirk;
use crate::redact::Resolved;
use crate::suggestion::{Arguments, quoted};

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let mut findings = Vec::from_iter(check_paused(&context.subject.without_overlay));
    findings.extend(check_blocking_backups(context));
    if context.request.action == Action::Rotate && context.request.stage == Stage::Protect {
        findings.extend(check_rotated_secrets(context));
    }
    // A repair reads the cluster if it can, and has guards of its own for what it finds.
    if context.subject.repair.backups.is_none() {
        findings.push(note_unchecked(context));
    }
    findings
}

pub(super) fn check_paused(cluster: &Cluster) -> Option<Finding> {
    let message = "the cluster is paused (`spec.pause`), so no backup runs";
    cluster
        .is_paused
        .then(|| Finding::warn(ids::CLUSTER_PAUSED, message).hint("pause: false"))
}

/// Warns that a Backup that is stuck on the failed storage keeps later ones from starting.
fn check_blocking_backups(context: &GuardContext) -> Option<Finding> {
    let cluster = &context.subject.without_overlay;
    let rules = context.subject.rules;
    let runs_one_at_a_time =
        !cluster.backup.allows_parallel() && rules.crd_has_field("allowParallel");
    // The later stages follow a successful backup, so nothing has blocked it.
    let starts_rescue =
        context.request.action.is_outage() && context.request.stage == Stage::Protect;
    if !runs_one_at_a_time || !starts_rescue {
        return None;
    }

    // Some operator versions also wait for failed Jobs until they are deleted.
    let failed_jobs_block = rules.has_quirk(Quirk::CountsFailedJobs);
    let blocking_state = if failed_jobs_block {
        "unfinished or failed"
    } else {
        "unfinished"
    };
    let failed_storages = context.desired.affected.storages.join("`, `");
    let message = format!(
        "any {blocking_state} Backup on `{failed_storages}` blocks all later ones (`allowParallel: false`)"
    );
    let hint = unblock_hint(cluster, &context.subject.access_flags, failed_jobs_block);
    Some(Finding::warn(ids::BACKUP_LEASE, message).hint(hint))
}

/// Lists the conditions that only the API server shows.
fn note_unchecked(context: &GuardContext) -> Finding {
    // A buffer writes backups to volumes, which the operator's sidecar does not support
    // (docs/internals/operator.md 3).
    let may_use_sidecar = context.subject.rules.has_quirk(Quirk::HasSidecar);
    let sidecar_caveat = if context.request.action == Action::Buffer && may_use_sidecar {
        ". Backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is on"
    } else {
        ""
    };
    let failed_storages = context.desired.affected.storages.join("`, `");
    let message = format!(
        "not checked without access to the cluster: unfinished Backups on `{failed_storages}`, restores, and whether the cluster is paused{sidecar_caveat}"
    );
    Finding::note(ids::NOT_CHECKED, message)
}

/// Returns a shell line that lists the Backups and stops the Job of one. Deleting the Backup itself
/// would be unsafe (docs/internals/operator.md 12.7, 12.9).
fn unblock_hint(cluster: &Cluster, access: &Arguments, failed_jobs_block: bool) -> String {
    let namespace = quoted(cluster.id.namespace.as_deref().unwrap_or("NAMESPACE"));
    let kubectl = format!("kubectl {} -n {namespace}", access.or_any_context());
    let delete = if failed_jobs_block {
        format!("; {kubectl} delete job xb-BACKUP")
    } else {
        String::new()
    };
    format!(
        "{kubectl} get pxc-backup; {kubectl} patch job xb-BACKUP --type merge -p '{{\"spec\":{{\"activeDeadlineSeconds\":1}}}}'{delete}"
    )
}

/// Tells the user which Secrets to update or keep, since a commit only changes the reference to a
/// Secret.
fn check_rotated_secrets(context: &GuardContext) -> Vec<Finding> {
    let subject = context.subject;
    let secret_name = |cluster: &Cluster| {
        let storage = cluster.backup.storages.get(&subject.storage)?;
        storage.credentials_secret().map(str::to_owned)
    };
    let original_secret = secret_name(&subject.without_overlay).unwrap_or_default();

    let Some(new_secret) = context
        .request
        .new_secret
        .as_deref()
        .filter(|name| *name != original_secret)
    else {
        if context.request.cause.new_key.is_some() {
            // No collector starts at this stage, so the Secret may change after the merge.
            return Vec::new();
        }
        // The Secret keeps its name, so the user has to replace its content.
        let message = format!(
            "put the new keys into Secret `{}` before you merge this, because the binlog collector reads them when it restarts; do not disable a working key before that",
            Resolved::new(original_secret)
        );
        return vec![Finding::warn(ids::SECRET_CONTENT, message)];
    };

    // Existing Backups can refer to the original Secret, or to one that this incident set earlier.
    let mut old_secrets: Vec<String> = [&subject.current, &subject.without_overlay]
        .into_iter()
        .filter_map(secret_name)
        .collect();
    old_secrets.dedup();

    let mut findings = Vec::new();
    for old in old_secrets.iter().filter(|old| *old != new_secret) {
        let message = format!(
            "keep Secret `{}` with working keys as long as any Backup uses it (new backups use `{new_secret}`)",
            Resolved::new(old)
        );
        findings.push(Finding::warn(ids::OLD_SECRET, message));
    }
    findings
}
