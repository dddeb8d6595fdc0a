//! Applies the rules of `plan` and `check` to both sides of a change, and keeps what is new.

use jiff::Timestamp;

use super::BeforeAndAfter;
use crate::model::backup::Schedule;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids, mark_new_problems};
use crate::model::server::describe_local_volume;
use crate::model::substitution::has_variable_or_placeholder;
use crate::model::version::{Version, VersionRules};
use crate::plan::check_settings;
use crate::readiness::check_any_schedule;
use crate::version_check::{Crds, Setup};

/// The operator that runs a cluster, as far as it is known.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OperatorInUse {
    pub version: Option<Version>,
    pub crds: Crds,
}

pub(super) fn check(
    before: Option<&Cluster>,
    after: &Cluster,
    operator: &BeforeAndAfter<OperatorInUse>,
) -> Vec<Finding> {
    let mut old = before.map_or_else(Vec::new, |cluster| list_problems(cluster, &operator.before));
    let mut new = list_problems(after, &operator.after);

    // Only an existing cluster can lose the ability to take backups or to be restored, so skip
    // these checks for a new one.
    if let Some(before) = before {
        old.extend(list_missing_abilities(before));
        new.extend(list_missing_abilities(after));
    }
    mark_new_problems(&old, new)
}

/// Reports a cluster that takes no backups, or that cannot be restored.
fn list_missing_abilities(cluster: &Cluster) -> impl Iterator<Item = Finding> {
    let schedules = check_any_schedule(&cluster.backup, Timestamp::UNIX_EPOCH);
    let volumes = cluster.server.local_volume.map(|volume| {
        Finding::refuse(ids::RESTORE_FAILS, describe_local_volume(volume))
            .hint("keep the data on volume claims")
    });
    schedules.into_iter().chain(volumes)
}

fn list_problems(cluster: &Cluster, operator: &OperatorInUse) -> Vec<Finding> {
    let (server, versions) = cluster.declared_versions(operator.version);
    let setup = Setup {
        name: &cluster.id.name,
        server: &server,
        backup: &cluster.backup,
        versions,
        crds: &operator.crds,
        has_namesake: false,
    };
    let mut findings = setup.check_versions();
    findings.extend(setup.check_bugs());
    findings.retain(|finding| finding.level != Level::Note);

    // For a version that leeward does not support, the rules of the newest one are the best guess.
    let rules = VersionRules::new(versions.operator, versions.cr_version)
        .or_else(|_| VersionRules::new(None, None));
    if let Ok(rules) = rules {
        findings.extend(check_settings(&without_variables(cluster), rules));
    }
    findings
}

/// Returns the cluster without the schedules whose cron or storage has an unresolved variable. If
/// the name of the binlog storage has one, point-in-time recovery is turned off too.
fn without_variables(cluster: &Cluster) -> Cluster {
    let mut known = cluster.clone();
    let has_variable = |schedule: &Schedule| {
        has_variable_or_placeholder(&schedule.cron)
            || has_variable_or_placeholder(&schedule.storage)
    };
    known
        .backup
        .schedules
        .retain(|schedule| !has_variable(schedule));
    if (cluster.backup.active_pitr_storage()).is_some_and(has_variable_or_placeholder) {
        known.backup.pitr.enabled = false;
    }
    known
}
