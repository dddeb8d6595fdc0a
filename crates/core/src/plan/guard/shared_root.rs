//! Detects database clusters that would share a backup location because they come from one folder.
//!
//! For example, the Kubernetes clusters ("sites") `eu` and `us` both deploy the kustomization
//! `apps/pxc` (the "root"). A failover patches that root, so both databases get the same new bucket
//! and prefix. Their backups then overwrite each other, and their binlogs get mixed up. Only a Flux
//! variable in the location, such as `backups/${SITE}`, keeps them apart.

use std::collections::BTreeSet;

use crate::lifecycle::{self, BackupEvidence, IncidentState, Rollout, Undo};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Incident, Stage};
use crate::model::location_template::has_variable;
use crate::plan::ClusterPlan;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

/// One of several running clusters that a single manifest creates.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterInstance {
    /// The Flux or Argo CD object that deploys the instance, and its site, for messages.
    pub description: String,
    /// The backup settings before the planned change, with this site's Flux variables filled in.
    pub backup: BackupSpec,
    /// Whether it stands for any number of instances that an `ApplicationSet` generates.
    pub is_template: bool,
}

/// Checks that the instances of a cluster get separate locations.
///
/// `merged` is the record of this incident on the deployed branch, if a stage is already merged.
pub fn check_instances(
    plan: &ClusterPlan,
    stage: Stage,
    merged: Option<&Incident>,
    instances: &[ClusterInstance],
) -> Option<Finding> {
    let incident = plan.incident.as_ref()?;

    // Neither a change in place nor a return to the original storage introduces a new location.
    let is_failback =
        stage == Stage::Failback || merged.is_some_and(|merged| merged.stage == Stage::Failback);
    if incident.action.is_in_place() || is_failback {
        return None;
    }

    let storage = find_shared_storage(plan, incident, instances)?;
    let location = storage.location()?;

    // Proposing a merged failover again only repairs its patch, and shares nothing new.
    let has_same_target = merged.is_some_and(|merged| merged.destination == incident.destination);
    let deployed_storage = instances.first()?.backup.storages.get(&storage.name);
    let is_repair = match deployed_storage.and_then(Storage::location) {
        Some(deployed_location) => has_same_target && deployed_location == location,
        // A broken patch adds no storage, so there is no deployed location to compare with.
        None => has_same_target,
    };

    let level = match stage {
        Stage::Protect if is_repair => Level::Warn,
        // These stages start to send backups or binlogs to the shared location.
        Stage::Protect | Stage::Resume => Level::Refuse,
        Stage::Failback | Stage::Cleanup => Level::Warn,
    };

    let root = &plan.cluster.id.root;
    let verb = if has_variable(&location) {
        "may"
    } else {
        "would"
    };
    let message = format!(
        "`{root}` is deployed by {}: these clusters {verb} share the location `{location}`, where \
         backups overwrite each other and binlogs mix",
        describe_instances(instances)
    );

    let finding = match merged.and_then(failback_command) {
        Some(failback) => {
            let message = format!(
                "{message}. Fail back once the old storage works. If it is gone for good, give \
                 each site a folder that includes `{root}` and patches the new storages to a \
                 prefix of its own, and turn point-in-time recovery on there after a full backup"
            );
            Finding::new(ids::SITES_SHARE_LOCATION, level, message).hint(failback)
        }
        None => Finding::new(ids::SITES_SHARE_LOCATION, level, message).hint(format!(
            "give each site a folder of its own with a kustomization that includes `{root}`, \
             point that site's `path` at it, merge, and run this again; a buffer on volumes works \
             without that"
        )),
    };
    Some(finding)
}

/// Returns the command that undoes a merged incident, if a failback is the way to do that.
fn failback_command(merged: &Incident) -> Option<SuggestedCommand> {
    let state = IncidentState::new(merged, merged.pitr.was_enabled);
    let undo = lifecycle::undo(state, Rollout::Merged(BackupEvidence::Unknown));

    matches!(undo, Undo::Failback(_)).then(|| {
        SuggestedCommand::leeward(Subcommand::Propose)
            .flag(Flag::INCIDENT, &merged.id)
            .flag(Flag::STAGE, Stage::Failback.as_str())
    })
}

/// Joins the descriptions of the instances with "and".
pub(crate) fn describe_instances(instances: &[ClusterInstance]) -> String {
    instances
        .iter()
        .map(|instance| instance.description.as_str())
        .collect::<Vec<_>>()
        .join(" and ")
}

/// Returns the first of the incident's destination storages that several instances would share.
fn find_shared_storage<'a>(
    plan: &'a ClusterPlan,
    incident: &Incident,
    instances: &[ClusterInstance],
) -> Option<&'a Storage> {
    let destination_names = incident
        .destination
        .storages
        .iter()
        .chain([&incident.destination.binlog_storage]);
    destination_names
        .filter_map(|name| plan.desired_spec.storages.get(name))
        .find(|storage| is_shared(storage, plan, instances))
}

/// Returns whether `storage` has the same location in at least two instances.
fn is_shared(storage: &Storage, plan: &ClusterPlan, instances: &[ClusterInstance]) -> bool {
    let is_listed = plan.cluster.backup.storages.contains_key(&storage.name);
    if !is_listed && let Some(bucket) = plan.written_bucket(&storage.name) {
        let written = plan.cluster.backup_source.written_storages();
        return written.expansions(&bucket).len() < instances.len()
            || instances.iter().any(|instance| instance.is_template);
    }

    let mut seen_locations = BTreeSet::new();
    for instance in instances {
        let resolved = match instance.backup.storages.get(&storage.name) {
            Some(substituted) if is_listed => substituted,
            _ => storage,
        };
        let Some(location) = resolved.location() else {
            continue;
        };

        // A template by itself stands for several instances with this location.
        if instance.is_template || seen_locations.contains(&location) {
            return true;
        }
        seen_locations.insert(location);
    }

    false
}
