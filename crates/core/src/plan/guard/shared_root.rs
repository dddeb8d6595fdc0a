//! Detects sites that would share a backup location because they deploy the same root.
//!
//! An overlay applies to all of these sites. Unless a Flux variable separates their locations, their backups overwrite
//! each other and their binlogs get mixed up.

use std::collections::BTreeSet;

use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::ClusterPlan;
use crate::suggestion::quoted;

/// One of several running clusters that a single manifest creates.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterInstance {
    /// The owner and its site, for messages.
    pub description: String,
    /// The backup settings in the base, with the variables of this site.
    pub backup: BackupSpec,
    /// Whether it stands for any number of instances that an `ApplicationSet` generates.
    pub is_template: bool,
}

/// Checks that the instances of a cluster get separate locations. `merged` is the incident as the base has it.
pub fn check_instances(
    plan: &ClusterPlan,
    stage: Stage,
    merged: Option<&Incident>,
    instances: &[ClusterInstance],
) -> Option<Finding> {
    let incident = plan.incident.as_ref()?;
    let is_failback =
        stage == Stage::Failback || merged.is_some_and(|merged| merged.stage == Stage::Failback);
    if incident.action == Action::Rotate || is_failback {
        return None;
    }

    let names = incident.to.storages.iter().chain([&incident.to.binlogs]);
    let mut storages = names.filter_map(|name| plan.desired.storages.get(name));
    let storage = storages.find(|storage| {
        let is_added = !plan.cluster.backup.storages.contains_key(&storage.name);
        is_shared(storage, is_added, instances)
    })?;
    let location = storage.location()?;

    // Repairing or cleaning up a merged overlay shares nothing new. A broken overlay is missing from the instances.
    let current = instances
        .first()?
        .backup
        .storages
        .get(&storage.name)
        .and_then(Storage::location);
    let is_merged = merged.is_some_and(|merged| merged.to == incident.to)
        && current.is_none_or(|current| current == location);
    let level = match stage {
        Stage::Protect if is_merged => Level::Warn,
        Stage::Protect | Stage::Resume => Level::Refuse,
        Stage::Failback | Stage::Cleanup => Level::Warn,
    };

    let root = &plan.cluster.id.root;
    let message = format!(
        "`{root}` is deployed by {}: these clusters would share the location `{location}`, where backups overwrite \
         each other and binlogs mix",
        describe_instances(instances)
    );
    let hint = if merged.is_some() {
        format!(
            "once the old storage works, run `leeward propose --incident {} --stage failback`; if it is gone for good, \
             give each site a folder that includes `{root}` and patches the new storages to a prefix of its own, and \
             turn point-in-time recovery on there after a full backup",
            quoted(&incident.id)
        )
    } else {
        format!(
            "give each site a folder of its own with a kustomization that includes `{root}`, point that site's `path` \
             at it, merge, and run this again; a buffer on volumes works without that"
        )
    };

    Some(Finding::new("sites-share-location", level, message).hint(hint))
}

/// Lists the owners and sites of instances.
pub fn describe_instances(instances: &[ClusterInstance]) -> String {
    instances
        .iter()
        .map(|instance| instance.description.as_str())
        .collect::<Vec<_>>()
        .join(" and ")
}

/// Returns whether two instances resolve a storage to one location. A storage that leeward writes has no variables.
fn is_shared(storage: &Storage, is_added: bool, instances: &[ClusterInstance]) -> bool {
    let mut locations = BTreeSet::new();
    instances.iter().any(|instance| {
        let resolved = if is_added {
            storage
        } else {
            instance
                .backup
                .storages
                .get(&storage.name)
                .unwrap_or(storage)
        };

        resolved
            .location()
            .is_some_and(|location| instance.is_template || !locations.insert(location))
    })
}
