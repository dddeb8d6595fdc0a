//! The destination of a stage: the storages that its merge sends backups or binlogs to.

use serde_json::json;

use super::ClusterPlan;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Incident, Stage};
use crate::model::location_template::{fill_from_live, has_variable, without_variable_folders};
use crate::model::target::Target;
use crate::model::target_entry::TargetSyntax;

/// One storage to test.
pub struct Destination<'a> {
    /// The name of its target, or else its own.
    pub name: &'a str,
    /// As Git has it.
    pub storage: &'a Storage,
}

/// Lists the destination of a stage. `spec` has the settings after its merge.
pub fn list_destinations<'a>(
    incident: &'a Incident,
    stage: Stage,
    spec: &'a BackupSpec,
) -> Vec<Destination<'a>> {
    let target = &incident.destination;
    let uses_target = stage != Stage::Failback && !incident.action.is_in_place();
    let is_relevant = |name: &String| match stage {
        Stage::Cleanup => false,
        Stage::Protect | Stage::Resume if target.binlog_storage == *name => true,
        _ if uses_target => target.storages.contains(name),
        _ => incident.affected.storages.contains(name) && spec.uses(name),
    };

    spec.storages
        .values()
        .filter(|storage| is_relevant(&storage.name))
        .map(|storage| Destination {
            name: if uses_target {
                &target.target
            } else {
                &storage.name
            },
            storage,
        })
        .collect()
}

impl Destination<'_> {
    /// Returns whether the base branch already connects to this server in this way, for a storage or a
    /// target of `cluster`.
    pub fn is_known_to(&self, cluster: &Cluster, config: &Config) -> bool {
        let own_targets = config
            .cluster(&cluster.id)
            .into_iter()
            .flat_map(|entry| &entry.targets);
        let targets = own_targets
            .chain(&config.targets)
            .filter_map(
                |(name, entry)| match entry.to_target(name, TargetSyntax::Fields) {
                    Ok(Target::S3(target)) => Some(Storage {
                        name: name.clone(),
                        value: target.storage_entry(&target.bucket),
                    }),
                    _ => None,
                },
            );

        let mut known = cluster.backup.storages.values().cloned().chain(targets);
        self.storage.is_volume() || known.any(|other| other.has_same_connection(self.storage))
    }

    /// Returns the storage with the values of the site, or `None` if it has a setting that neither Git
    /// nor the `live` cluster shows.
    pub fn resolve(&self, cluster: &Cluster, live: Option<&BackupSpec>) -> Option<Storage> {
        let Storage { name, value } = self.storage;
        let mut spec = BackupSpec::from_value(&json!({"storages": {name: value}})).ok()?;
        if let Some(live) = live {
            spec = cluster.fill_unread_settings(&fill_from_live(&spec, live), live);
        } else if cluster.is_address_unknown(self.storage) {
            return None;
        }

        let storage = without_variable_folders(spec.storages.remove(name)?);
        let class = &storage.value["volume"]["persistentVolumeClaim"]["storageClassName"];
        let settings = [
            storage.bucket(),
            storage.string_field("region"),
            class.as_str(),
        ];
        let is_resolved =
            !storage.has_unresolved_endpoint() && !settings.into_iter().flatten().any(has_variable);
        is_resolved.then_some(storage)
    }
}

/// Returns whether a finding is the result of testing a destination.
pub fn is_destination_result(finding: &Finding) -> bool {
    [
        ids::TARGET_CHECKED,
        ids::TARGET_NOT_CHECKED,
        ids::TARGET_UNUSABLE,
    ]
    .contains(&finding.id)
}

impl ClusterPlan {
    pub fn destinations(&self, stage: Stage) -> Vec<Destination<'_>> {
        self.incident
            .iter()
            .flat_map(|incident| list_destinations(incident, stage, &self.desired_spec))
            .collect()
    }

    /// Adds the findings of probes. They replace earlier results for the destination, unless those are
    /// worse. None of them refuses the plan, because the pods may reach what this machine does not.
    pub fn add_probe_findings(&mut self, added: &[Finding]) {
        let added = added.iter().map(|finding| Finding {
            level: finding.level.max(Level::Warn),
            ..finding.clone()
        });

        let results = added.clone().filter(is_destination_result);
        if let Some(worst) = results.map(|finding| finding.level).min() {
            self.findings
                .retain(|finding| !is_destination_result(finding) || finding.level < worst);
        }
        self.findings.splice(..0, added);
        self.findings.sort_by_key(|finding| finding.level);
    }
}
