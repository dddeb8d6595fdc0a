//! Guard `sites-share-location`: an overlay applies to every site that deploys its root. Unless a variable separates
//! their locations, the backups of these sites overwrite each other and their binlogs mix.

use std::collections::BTreeSet;

use super::ClusterPlan;
use crate::model::backup::{Backup, Storage};
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::shell::quoted;

/// One of several running clusters that a single manifest creates.
#[derive(Debug, Clone, PartialEq)]
pub struct Instance {
    /// The owner and its site, for messages.
    pub description: String,
    /// The backup settings in the base, with the variables of this site.
    pub backup: Backup,
    /// Whether it stands for any number of instances that an `ApplicationSet` generates.
    pub is_template: bool,
}

/// Checks that the instances of a cluster get separate locations. `merged` is the incident as the base has it.
pub fn check_instances(
    plan: &ClusterPlan,
    stage: Stage,
    merged: Option<&Incident>,
    instances: &[Instance],
) -> Option<Finding> {
    let incident = plan.incident.as_ref()?;
    let is_home = stage == Stage::Failback || merged.is_some_and(|merged| merged.stage == Stage::Failback);
    if incident.action == Action::Rotate || is_home {
        return None;
    }

    let names = incident.to.storages.iter().chain([&incident.to.binlogs]);
    let mut storages = names.filter_map(|name| plan.desired.storages.get(name));
    let storage = storages.find(|storage| {
        let is_written = !plan.cluster.backup.storages.contains_key(&storage.name);
        is_shared(storage, is_written, instances)
    })?;
    let location = storage.place()?;

    // Repairing or cleaning up a merged overlay shares nothing new. A broken overlay is missing from the instances.
    let current = instances.first()?.backup.storages.get(&storage.name).and_then(Storage::place);
    let is_merged = merged.is_some_and(|merged| merged.to == incident.to) && current.is_none_or(|now| now == location);
    let level = match stage {
        Stage::Protect if is_merged => Level::Warn,
        Stage::Protect | Stage::Resume => Level::Refuse,
        Stage::Failback | Stage::Cleanup => Level::Warn,
    };

    let root = &plan.cluster.id.root;
    let fact = format!(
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
    Some(Finding::of("sites-share-location", level, fact).hint(hint))
}

/// Lists the owners and sites of instances.
pub fn describe_instances(instances: &[Instance]) -> String {
    instances.iter().map(|instance| instance.description.as_str()).collect::<Vec<_>>().join(" and ")
}

/// Returns whether two instances resolve a storage to one location. A storage that leeward writes has no variables.
fn is_shared(storage: &Storage, is_written: bool, instances: &[Instance]) -> bool {
    let mut locations = BTreeSet::new();
    instances.iter().any(|instance| {
        let resolved = instance.backup.storages.get(&storage.name).filter(|_| !is_written).unwrap_or(storage);
        resolved.place().is_some_and(|location| instance.is_template || !locations.insert(location))
    })
}
