//! Stage `failback`: the cluster writes again where it wrote before the incident, with the keys that it had. Storages that the
//! incident added stay until no Backup needs them. Binlogs return with the schedules, since a full backup has succeeded at home
//! (docs/operator.md 12.20); after a rotation they wait for the first one with the old keys.

use serde_json::Value;

use super::affected::Affected;
use super::changes::changes;
use super::desired::{Desired, read};
use super::request::{Proof, Request, Subject};
use super::resume::refuse_left;
use crate::model::backup::Storage;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::shell::quoted;

/// Returns what stage `failback` wants.
pub(super) fn failback(request: &Request, subject: &Subject) -> Result<Desired, Finding> {
    let Some(opened) = &subject.incident_in_base else {
        let fact = format!("incident `{}` is not merged, so no backups have left", request.incident);
        return Err(Finding::refuse("stage-order", fact).hint("leeward status"));
    };
    if !opened.action.is_outage() {
        refuse_left(opened, &subject.history)?;
    }
    let bare = &subject.bare.backup;
    let current = &subject.current.backup;
    let mut block = bare.value.clone();
    if opened.action != Action::Rotate {
        block["storages"] = current.value["storages"].clone();
    }
    let waits = has_to_wait(opened, subject);
    if waits {
        block["pitr"]["enabled"] = Value::Bool(false);
    }
    let known = subject.proof.backup().map(str::to_owned).or(request.confirmed_backup.clone());
    let incident = Incident {
        stage: Stage::Failback,
        confirmed_backup: known.filter(|_| !has_old_keys(opened)),
        ..opened.clone()
    };
    let backup = read(&block)?;
    let changes = changes(bare, &backup, &incident)?;
    let affected = Affected { storages: opened.old_homes(), endpoint: opened.from.endpoint.clone() };
    Ok(Desired { affected, backup, incident, changes })
}

/// Returns whether binlogs have to wait for a backup at home: the collector stops every backup if its keys do not work
/// (docs/operator.md 9). Beside volumes it marks a gap at the newest backup, and fails every reconcile if that one is on a
/// volume (docs/operator.md 12.12).
fn has_to_wait(opened: &Incident, subject: &Subject) -> bool {
    let is_off = !subject.current.backup.pitr.enabled;
    let had_volumes = subject.history.iter().chain([opened]).any(|incident| incident.action == Action::Buffer);
    let has_old_keys = has_old_keys(opened) && opened.moves_binlogs();
    opened.stage != Stage::Failback && subject.bare.backup.pitr.enabled && (has_old_keys || is_off && had_volumes)
}

/// Returns whether the storages get another Secret back: no backup can use it before the merge.
fn has_old_keys(opened: &Incident) -> bool {
    opened.action == Action::Rotate && !opened.to.target.is_empty() && opened.stage != Stage::Failback
}

/// Says what proves the old storage and its keys, and which backups it is about to delete.
pub(super) fn findings(subject: &Subject, desired: &Desired) -> Vec<Finding> {
    let mut findings = match &subject.incident_in_base {
        Some(opened) if has_old_keys(opened) => old_keys(opened, subject),
        Some(opened) if opened.has_new_keys() => {
            let fact = format!(
                "put the old keys into Secret `{}` before you merge this: the binlog collector then reads it again",
                old_secret(subject)
            );
            vec![proof(subject, &desired.incident), Finding::warn("secret-content", fact)]
        }
        // The first stage of a move only added a storage.
        Some(opened) if opened.action == Action::Move && !opened.has_moved() => Vec::new(),
        Some(opened) if opened.action == Action::Move => {
            let left = opened.to.storages.join("`, `");
            let fact = format!(
                "the schedules keep their names: each new backup deletes the oldest one, first those on `{left}`"
            );
            vec![proof(subject, &desired.incident), Finding::warn("retention-continues", fact)]
        }
        _ => vec![proof(subject, &desired.incident)],
    };
    let home = desired.incident.homes().join("`, `");
    let namespace = subject.current.id.namespace.as_deref().unwrap_or("NAMESPACE");
    findings.extend(subject.ending.iter().map(|name| {
        let fact =
            format!("Backup `{name}` is being deleted, and `{home}` works again: its data goes now unless you keep it");
        let patch = r#"'{"metadata":{"finalizers":null}}'"#;
        let keep =
            format!("kubectl patch pxc-backup {} -n {} --type merge -p {patch}", quoted(name), quoted(namespace));
        Finding::warn("backup-ending", fact).hint(keep)
    }));
    findings
}

/// Returns the Secret that the storage had before the incident.
fn old_secret(subject: &Subject) -> &str {
    let storage = subject.bare.backup.storages.get(&subject.storage);
    storage.and_then(Storage::credentials_secret).unwrap_or_default()
}

/// Says what a merge of the old keys risks.
fn old_keys(opened: &Incident, subject: &Subject) -> Vec<Finding> {
    let new = &opened.to.target;
    let old = old_secret(subject);
    let content = format!("Secret `{old}` needs working keys before you merge this: no backup can prove them earlier");
    let kept = format!("keep Secret `{new}` with working keys as long as any Backup uses it (new backups use `{old}`)");
    vec![Finding::warn("secret-content", content), Finding::warn("old-secret", kept)]
}

/// Says which backup proves the old storage; refuses without one.
fn proof(subject: &Subject, incident: &Incident) -> Finding {
    let home = incident.homes().join("`, `");
    // After the first run, schedules write there by themselves.
    let is_first = subject.incident_in_base.as_ref().is_some_and(|opened| opened.stage != Stage::Failback);
    let storage = incident.homes().into_iter().next().filter(|_| is_first);
    let storage = storage.map(|name| format!(" --storage {}", quoted(&name))).unwrap_or_default();
    let open = subject.history.iter().chain([incident]).max_by_key(|one| &one.opened_at).unwrap_or(incident);
    let id = quoted(&open.id);
    let cluster = quoted(&incident.cluster.shown());
    let test = format!("leeward verify --incident {id} --cluster {cluster} --test-backup{storage}");
    match (&subject.proof, &incident.confirmed_backup) {
        (Proof::Refuted { fact }, _) => Finding::refuse("unconfirmed", fact.as_str()).hint(test),
        (Proof::Word, None) => {
            let fact = format!("no successful full backup is known on `{home}` since the incident");
            Finding::refuse("unconfirmed", fact).hint(test)
        }
        (Proof::Word, Some(name)) => {
            let fact =
                format!("assuming that Backup `{name}` succeeded on `{home}`: no access to the cluster to check it");
            Finding::note("backup-not-checked", fact)
        }
        (Proof::Verdict { backup, storage, .. } | Proof::Seen { backup, storage }, _) => {
            Finding::note("backup-verified", format!("Backup `{backup}` succeeded on `{storage}`"))
        }
    }
}
