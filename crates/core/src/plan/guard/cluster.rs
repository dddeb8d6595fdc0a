//! Guards on the running cluster: what Git says of it, and what only the cluster could tell.

use super::Context;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::shell::quoted;
use crate::model::version::Quirk;

/// Returns what is known, and what is not, of the running cluster.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let bare = &context.subject.bare;
    let failed = context.desired.affected.storages.join("`, `");
    let mut findings = Vec::new();
    if bare.is_paused {
        findings.push(
            Finding::warn("cluster-paused", "the cluster is paused (`spec.pause`), so no backup runs")
                .hint("pause: false"),
        );
    }
    let rules = context.subject.rules;
    if !bare.backup.allows_parallel() && rules.knows("allowParallel") && context.request.action.is_outage() {
        // These operators also wait for Jobs that failed, until somebody deletes them.
        let counts_failed = rules.has(Quirk::CountsFailedJobs);
        let which = if counts_failed { "unfinished or failed" } else { "unfinished" };
        let fact = format!("an {which} Backup on `{failed}` blocks all later ones (`allowParallel: false`)");
        findings.push(Finding::warn("backup-lease", fact).hint(lease_hint(bare, counts_failed)));
    }
    if context.request.action == Action::Rotate && context.request.stage == Stage::Protect {
        findings.extend(secret_content(context));
    }
    // That feature gate keeps backups off volumes (docs/operator.md 3).
    let has_gate = context.request.action == Action::Buffer && rules.has(Quirk::HasSidecar);
    let gate = if has_gate {
        ". Backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is on"
    } else {
        ""
    };
    let fact = format!(
        "not checked without access to the cluster: unfinished Backups on `{failed}`, restores, and whether the cluster is paused{gate}"
    );
    findings.push(Finding::note("not-checked", fact));
    findings
}

/// The commands that show the Backups and end the Job of one, never the Backup (docs/operator.md 12.7, 12.9).
fn lease_hint(bare: &Cluster, counts_failed: bool) -> String {
    let namespace = quoted(bare.id.namespace.as_deref().unwrap_or("NAMESPACE"));
    let delete = if counts_failed { format!("; kubectl -n {namespace} delete job xb-BACKUP") } else { String::new() };
    format!(
        "kubectl -n {namespace} get pxc-backup; kubectl -n {namespace} patch job xb-BACKUP --type merge -p '{{\"spec\":{{\"activeDeadlineSeconds\":1}}}}'{delete}"
    )
}

/// Says that Git moves a name, not the keys: which Secrets have to stay is what the base names with and without this
/// incident, since Backups of both name them.
fn secret_content(context: &Context) -> Vec<Finding> {
    let subject = context.subject;
    let named = |cluster: &Cluster| {
        let storage = cluster.backup.storages.get(&subject.storage)?;
        storage.credentials_secret().map(str::to_owned)
    };
    let mut old: Vec<String> = [&subject.current, &subject.bare].into_iter().filter_map(named).collect();
    old.dedup();
    let bare = named(&subject.bare).unwrap_or_default();
    match context.request.new_secret.as_deref().filter(|name| *name != bare) {
        Some(new) => {
            let fact = |old: &String| {
                format!("keep Secret `{old}` with working keys as long as any Backup uses it (new backups use `{new}`)")
            };
            let leaving = old.iter().filter(|old| *old != new);
            leaving.map(|old| Finding::warn("old-secret", fact(old))).collect()
        }
        None => vec![Finding::warn(
            "secret-content",
            format!(
                "put the new keys into Secret `{bare}` before you merge this, and keep the old keys valid until then"
            ),
        )],
    }
}
