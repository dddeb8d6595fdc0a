//! Adds the encrypted Secrets of a new key to stage protect of its rotation.
//!
//! Encrypting twice gives different bytes, and `propose` does not have the key. So a branch keeps the
//! files that it has, unless the base has changed them.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_adapters::git::Commit;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::new_key::NewKey;
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use leeward_kustomize::files::Files as _;

use super::base::PlanContext;
use super::selection::incident::ResolvedIncident;
use super::selection::selected::SelectedCluster;
use super::{ProvenChanges, Recovery};
use crate::state::Deployment;
use crate::state::changes::FileChanges;
use crate::state::incidents::branch_name;

/// A key to propose, in encrypted form only.
pub(crate) struct ProposedKey {
    pub(crate) record: NewKey,
    pub(crate) files: BTreeMap<RepoPath, EncryptedFile>,
    /// Whether the user supplied the key in a file.
    pub(crate) is_from_file: bool,
    /// A digest of the MinIO user, if this run has created the key. Only that user can tell later
    /// that the key was deleted.
    pub(crate) creator: Option<String>,
}

pub(crate) struct EncryptedFile {
    pub(crate) original: Vec<u8>,
    pub(crate) updated: Vec<u8>,
}

/// Continues the incident that proposes the same key, or else starts a new one.
///
/// # Errors
/// Refuses to compete with another key that is on its way to the same clusters.
pub(super) fn select_incident(
    state: &mut PlanContext,
    selected: &[SelectedCluster],
    key: Option<&ProposedKey>,
    now: Timestamp,
) -> anyhow::Result<()> {
    let Some(key) = key else { return Ok(()) };

    let mut continued = None;
    for incident in state.known_incidents() {
        let is_affected = |cluster: &&SelectedCluster| {
            incident.cluster.matches_id(&cluster.id)
                && incident.affected.storages.contains(&cluster.storage)
        };
        let (Some(other), Some(cluster)) =
            (&incident.cause.new_key, selected.iter().find(is_affected))
        else {
            continue;
        };
        let id = &incident.id;
        let is_same_key = other.fingerprint == key.record.fingerprint;
        let is_merged = state
            .incidents_of(&cluster.id)
            .iter()
            .any(|merged| merged.incident.id == *id);

        match (is_merged, is_same_key) {
            (false, true) => continued = Some(id.clone()),
            (false, false) => {
                let message = format!("incident `{id}` already proposes another key");
                return Err(refused(message).hint(withdraw_command(id)).into());
            }
            // A person may replace a key that has not helped.
            (true, false) if key.is_from_file => {}
            (true, false) => {
                let message = format!(
                    "incident `{id}` has already replaced the key, and `advance` continues it: if \
                     that key does not work, replace it with a key in a file"
                );
                let flags = Arguments::new()
                    .flag(Flag::CREDENTIALS, placeholder("FILE"))
                    .flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"));
                return Err(refused(message).hint(flags).into());
            }
            (true, true) => {
                let message =
                    format!("incident `{id}` has already replaced the key, and is still open");
                return Err(refused(message)
                    .hint(SuggestedCommand::leeward(Subcommand::Advance))
                    .into());
            }
        }
    }

    let unused = state
        .unused_incident_id(&selected[0].storage, now)?
        .to_string();
    state
        .requested
        .id
        .get_or_insert(continued.unwrap_or(unused));
    Ok(())
}

/// Records `key` in the incident.
///
/// # Errors
/// Without the key, refuses to add a cluster to an incident that delivers one. The cluster would wait
/// for that key forever.
pub(super) fn record_key(
    state: &PlanContext,
    selected: &[SelectedCluster],
    key: Option<&ProposedKey>,
    incident: &mut ResolvedIncident,
) -> Result<(), Failure> {
    if let Some(key) = key {
        incident.cause.new_key = Some(key.record.clone());
        return Ok(());
    }
    if incident.cause.new_key.is_none() || incident.stage != Stage::Protect {
        return Ok(());
    }

    for cluster in selected {
        let is_member = |known: &Incident| {
            known.id == incident.id.as_str() && known.cluster.matches_id(&cluster.id)
        };
        if !state.known_incidents().any(is_member) {
            let message = format!(
                "the key of incident `{}` is not for `{}`",
                incident.id, cluster.id
            );
            return Err(refused(message).hint(Hint::flag(Flag::INCIDENT, placeholder("ID"))));
        }
    }
    Ok(())
}

/// Adds the encrypted files to `proven`: those of the incident's branch, or else those of `key`.
///
/// # Errors
/// Refuses to overwrite a file that the base has changed since it was encrypted.
pub(super) fn add_files(
    state: &PlanContext,
    base: &Deployment,
    incident: &ResolvedIncident,
    key: Option<&ProposedKey>,
    proven: &mut ProvenChanges,
) -> anyhow::Result<()> {
    let (Some(record), Stage::Protect) = (&incident.cause.new_key, incident.stage) else {
        return Ok(());
    };
    let branch = find_branch(state, &base.revision.commit, incident)?;
    if branch.is_none() && key.is_none() {
        return Ok(());
    }

    for file in &record.files {
        let path = RepoPath::parse(file)?;
        let read = |commit: &Commit| -> anyhow::Result<Vec<u8>> {
            Ok(state.repository.tree(commit)?.read(file)?.to_vec())
        };
        let current = read(&base.revision.commit)?;
        let on_branch = match &branch {
            Some((ancestor, tip)) => Some(EncryptedFile {
                original: read(ancestor)?,
                updated: read(tip)?,
            }),
            None => None,
        };

        let proposed = on_branch
            .iter()
            .filter(|file| file.original != file.updated);
        let mut candidates = proposed
            .chain(key.and_then(|key| key.files.get(&path)))
            .peekable();
        if candidates.peek().is_none_or(|file| file.updated == current) {
            continue;
        }
        let Some(encrypted) = candidates.find(|file| file.original == current) else {
            let message = format!("`{path}` has changed since the new key was written to it");
            let hint: Hint = match branch {
                Some(_) => withdraw_command(incident.id.as_str()).into(),
                None => "run the command again".into(),
            };
            return Err(refused(message).hint(hint).into());
        };
        proven
            .changes
            .insert(path.clone(), Some(encrypted.updated.clone()));
        proven.original_files.insert(path, current);
    }
    Ok(())
}

/// Returns where the unmerged branch of stage protect left the base, and its tip.
fn find_branch(
    state: &PlanContext,
    base: &Commit,
    incident: &ResolvedIncident,
) -> anyhow::Result<Option<(Commit, Commit)>> {
    let branch = branch_name(incident.id.as_str(), Stage::Protect);
    let is_open = state.branches.open.iter().any(|(name, _)| *name == branch);
    let mut tips = state.repository.leeward_branches()?.into_iter();
    let Some((_, tip)) = tips.find(|(name, _)| is_open && *name == branch) else {
        return Ok(None);
    };

    let ancestor = state.repository.merge_base(base, &tip)?.ok_or_else(|| {
        refused(format!(
            "this clone does not show where `{branch}` left the base"
        ))
        .hint(SuggestedCommand::git("fetch").switch("--unshallow"))
    })?;
    Ok(Some((ancestor, tip)))
}

fn withdraw_command(incident: &str) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Withdraw).operand(incident)
}

impl Recovery {
    /// Returns the base's content of the encrypted files that this recovery changes.
    pub(crate) fn original_secret_files(&self) -> FileChanges {
        let record = self
            .plan
            .clusters
            .iter()
            .find_map(|plan| plan.incident.as_ref()?.cause.new_key.as_ref());
        let (Some(record), Some(proven)) = (record, &self.proven) else {
            return FileChanges::new();
        };
        proven
            .original_files
            .iter()
            .filter(|(path, _)| record.files.iter().any(|file| file == path.as_str()))
            .map(|(path, content)| (path.clone(), Some(content.clone())))
            .collect()
    }
}
