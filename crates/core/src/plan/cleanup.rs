//! Stage `cleanup`: what an incident changed becomes the manifests' own, so that its overlay can go. Nothing changes in the cluster,
//! except that storages go which nothing needs any more.

use std::collections::BTreeMap;

use super::ClusterPlan;
use super::affected::Affected;
use super::changes::{Change, StorageRole, changes};
use super::desired::{Desired, read};
use super::draft::Draft;
use super::protect::incident;
use super::request::{Request, Scope, Subject};
use crate::lifecycle::{IncidentState, has_resume_stage};
use crate::model::backup::{Backup, Storage};
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Incident, Stage, To};
use crate::model::shell::quoted;

/// Returns what stage `cleanup` wants.
pub(super) fn cleanup(request: &Request, subject: &Subject) -> Result<Desired, Finding> {
    let current = &subject.current.backup;
    subject.incident_in_base.as_ref().map_or(Ok(()), |opened| refuse_unfinished(opened, subject))?;

    // A Backup on a storage that is still in use needs the old binlogs too.
    let left = find_left_storages(request, subject)?;
    let old: Vec<String> = left.iter().filter(|name| !current.uses(name)).cloned().collect();
    let is_needed = |held: &BTreeMap<String, usize>| left.iter().any(|name| held.contains_key(name));
    let gone = match &subject.held {
        Some(held) if !is_needed(held) => old.as_slice(),
        _ => &[],
    };
    let is_all = subject.incident_in_base.as_ref().is_none_or(|opened| opened.stage == Stage::Failback);
    if is_all && gone.len() < old.len() {
        return Err(Finding { level: Level::Refuse, ..kept(subject, &old, &left) });
    }
    let mut block = current.value.clone();
    if let Some(storages) = block["storages"].as_object_mut() {
        storages.retain(|name, _| !gone.contains(name));
    }
    let endpoint = current.storages.get(&subject.storage).map(Storage::endpoint).unwrap_or_default();
    let affected = Affected { storages: old.clone(), endpoint };
    let draft = || Draft { block: block.clone(), to: To::default(), moved: Vec::new() };
    let mut incident =
        subject.incident_in_base.clone().unwrap_or_else(|| incident(request, subject, &affected, draft()));
    for earlier in &subject.below {
        refuse_unfinished(earlier, subject)?;
        // What it changed counts as changed by this one.
        incident.schedules.extend(earlier.schedules.iter().cloned());
        incident.to.storages.extend(earlier.to.storages.iter().chain([&earlier.to.binlogs]).cloned());
    }
    let mut changes = changes(&subject.bare.backup, current, &incident)?;
    changes.retain(|change| !matches!(change, Change::AddStorage { name, .. } if gone.contains(name)));
    changes.extend(gone.iter().map(|name| Change::RemoveStorage { name: name.clone() }));
    Ok(Desired { affected, backup: read(&block)?, incident, changes })
}

/// Changes a cleanup plan so that it removes no storage. `current` is the backup spec with the overlay.
pub fn keep_storages(plan: &mut ClusterPlan, current: &Backup) {
    plan.changes.retain(|change| !matches!(change, Change::RemoveStorage { .. }));

    // A storage of an earlier incident is only in that incident's overlay, which goes too.
    for Storage { name, value } in current.storages.values().cloned() {
        if !plan.desired.storages.contains_key(&name) && !plan.cluster.backup.storages.contains_key(&name) {
            plan.changes.push(Change::AddStorage { name, value, role: StorageRole::Backups });
        }
    }

    plan.desired.clone_from(current);
    plan.effect.clear();
    plan.findings.retain(|finding| finding.id != "secret-unused");
}

/// Refuses to make a state last that is not meant to. What counts is where backups go now: a later incident may have moved them.
fn refuse_unfinished(opened: &Incident, subject: &Subject) -> Result<(), Finding> {
    let bare = &subject.bare.backup;
    let current = &subject.current.backup;
    let is_in_use = |storages: &[String]| storages.iter().any(|name| current.schedules_on(name).next().is_some());
    let is_off = opened.pitr.was_enabled && !current.pitr.enabled;
    let state = IncidentState::new(opened, current.pitr.enabled || !bare.pitr.enabled);
    let is_own = subject.incident_in_base.as_ref().is_some_and(|own| own.id == opened.id);
    let which = if is_own { String::new() } else { format!("--incident {} ", quoted(&opened.id)) };
    let first = |stage: Stage| format!("{which}--stage {}", stage.word());
    let (fact, hint) = match opened.action {
        _ if opened.stage == Stage::Failback && state.is_pitr_paused => (
            "point-in-time recovery is still off: stage failback turns it on after a backup at home",
            first(Stage::Failback),
        ),
        _ if opened.stage == Stage::Failback => return Ok(()),
        Action::Buffer if opened.has_moved() && is_in_use(&opened.to.storages) => {
            let storage = opened.to.storages.first().map_or("STORAGE", String::as_str);
            let cluster = quoted(&opened.cluster.shown());
            let storage = quoted(storage);
            let hint = format!("leeward propose --cluster {cluster} --storage {storage} --to TARGET");
            ("backups still go to volumes: move them to S3 first", hint)
        }
        Action::Move if !opened.has_moved() && is_in_use(&opened.from.storages) => {
            ("the backups have not moved yet: stage resume comes first", first(Stage::Resume))
        }
        Action::Failover | Action::Rotate if has_resume_stage(opened) && is_off => {
            ("point-in-time recovery is still off: stage resume comes first", first(Stage::Resume))
        }
        _ => return Ok(()),
    };
    Err(Finding::refuse("cleanup-early", fact).hint(hint))
}

/// Returns the storages that were left: those that failed, or after their return the others.
fn find_left_storages(request: &Request, subject: &Subject) -> Result<Vec<String>, Finding> {
    let current = &subject.current.backup;
    let is_old = |name: &String| match &subject.incident_in_base {
        Some(opened) if opened.stage == Stage::Failback => !subject.bare.backup.storages.contains_key(name),
        Some(opened) => subject.below.iter().chain([opened]).any(|one| {
            one.action != Action::Rotate && (one.from.storages.contains(name) || one.pitr.storage_was == *name)
        }),
        None if request.scope == Scope::OnlyStorage => *name == subject.storage,
        None => {
            current.storages.get(&subject.storage).map(Storage::endpoint) == Some(current.storages[name].endpoint())
        }
    };
    let old: Vec<String> = current.storages.keys().filter(|name| is_old(name)).cloned().collect();
    let used = old.iter().find(|name| current.uses(name)).filter(|_| subject.incident_in_base.is_none());
    match used {
        Some(used) => {
            Err(Finding::refuse("storage-used", format!("backups still go to `{used}`")).hint("leeward status"))
        }
        None if old.is_empty() && subject.incident_in_base.is_none() => {
            Err(Finding::refuse("storage-missing", format!("the cluster has no storage `{}`", subject.storage)))
        }
        None => Ok(old),
    }
}

/// Says what goes, what stays, and what nobody looked at.
pub(super) fn findings(request: &Request, subject: &Subject, desired: &Desired) -> Vec<Finding> {
    let was = &subject.current.backup.storages;
    let now = &desired.backup.storages;
    let stays: Vec<String> = desired.affected.storages.iter().filter(|name| now.contains_key(*name)).cloned().collect();
    let left = find_left_storages(request, subject).unwrap_or_default();
    let mut findings: Vec<Finding> = (!stays.is_empty()).then(|| kept(subject, &stays, &left)).into_iter().collect();
    let is_named = |secret: &str| now.values().any(|storage| storage.credentials_secret() == Some(secret));
    let mut unused: Vec<&str> =
        was.values().filter_map(Storage::credentials_secret).filter(|one| !is_named(one)).collect();
    unused.sort_unstable();
    unused.dedup();
    let unused = unused.into_iter().map(|secret| {
        Finding::note(
            "secret-unused",
            format!("no storage of this cluster uses Secret `{secret}` now: delete it if nothing else needs it"),
        )
    });
    findings.extend(unused);
    findings.extend(subject.below.iter().map(|earlier| {
        let fact = format!("this incident builds on earlier ones, so `{}` ends too", earlier.id);
        Finding::warn("incident-ends-too", fact)
    }));
    findings
}

/// Says why storages stay in the manifests. The Backups on any storage of `left` need them.
fn kept(subject: &Subject, storages: &[String], left: &[String]) -> Finding {
    let names = storages.join("`, `");
    let Some(held) = &subject.held else {
        let fact = format!("storages stay, because their Backups were not read: `{names}`");
        let (fact, hint) = match &subject.backups_unknown {
            Some(reason) => (format!("{fact}; {}", reason.fact), reason.hint.clone()),
            None => (fact, Some("--context NAME".into())),
        };
        return Finding { hint, ..Finding::warn("backups-not-read", fact) };
    };
    let count: usize = left.iter().filter_map(|name| held.get(name)).sum();
    let fact = format!("storages stay while Backups need them, {count} now: `{names}`");
    let storage = left.iter().find(|name| held.contains_key(*name)).unwrap_or(&storages[0]);
    let cluster = quoted(&subject.current.id.to_string());
    let storage = quoted(storage);
    Finding::warn("backups-held", fact).hint(format!("leeward backups --cluster {cluster} --storage {storage}"))
}
