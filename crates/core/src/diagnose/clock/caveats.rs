//! The unknowns, warnings and assumptions that are shown with the risk clock (the estimate of the
//! data at risk and the time left to act), so that users can judge its numbers.

use super::facts::{ClockFacts, infer_cron};
use crate::model::backup::Schedule;
use crate::model::binlog::ExpiryFrom;
use crate::model::cron::{Cron, CronHazard, find_hazard};
use crate::redact::Resolved;

pub(super) const LIFECYCLE_QUESTION: &str =
    "whether lifecycle rules of a bucket delete old backups";

/// Lists the questions that the available data cannot answer.
pub(crate) fn unknowns(facts: &ClockFacts<'_>) -> Vec<String> {
    let mut unknown = Vec::new();
    if facts.live.is_none() {
        let reason = if facts.read_failed {
            "the cluster could not be read"
        } else {
            "no cluster was read (`--context NAME`)"
        };
        unknown.push(format!(
            "which backups exist and which were missed: Git does not show it, and {reason}"
        ));
    }

    if let Some(live) = &facts.live {
        if live.is_paused {
            unknown.push(
                "when the next backup runs: the cluster is paused, and the operator makes none"
                    .to_owned(),
            );
        }

        for Schedule { name, .. } in &facts.backup.schedules {
            let has_backup = facts
                .backups()
                .into_iter()
                .flatten()
                .any(|backup| backup.schedule.as_deref() == Some(name));
            if !has_backup && !live.schedule_starts.contains_key(name) {
                unknown.push(format!(
                    "which backups `{name}` missed: it has made none yet, and its start is not \
                     known"
                ));
            }
        }
    }

    let uses_bucket = facts
        .backup
        .storages
        .values()
        .any(|storage| storage.kind() != "filesystem");
    if uses_bucket && facts.bucket_rules.lifecycle_days.is_none() {
        unknown.push(LIFECYCLE_QUESTION.to_owned());
    }

    unknown
}

/// Lists the settings that prevent scheduled backups or crash the operator
/// (docs/internals/operator.md 12.32).
pub(crate) fn warnings(facts: &ClockFacts<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    if facts.is_paused() {
        warnings.push("the cluster is paused (`spec.pause`): no backup runs".to_owned());
    }
    if facts.backup.schedules.is_empty() {
        warnings.push("there is no schedule: no backup will run by itself".to_owned());
    }

    for schedule in &facts.backup.schedules {
        let reason = match find_hazard(&schedule.cron) {
            Some(CronHazard::Every) => "it crashes the operator, and no later schedule runs",
            Some(CronHazard::Unreadable) => {
                "the operator cannot read it, and makes no backup for it"
            }
            Some(CronHazard::ShortChecksum) => {
                "it crashes the operator when it is due, because its checksum is too short: choose another minute"
            }
            None if is_never_due(facts, schedule) => "that day does not exist",
            None => continue,
        };

        warnings.push(format!(
            "cron `{}` of `{}`: {reason}",
            Resolved::new(&schedule.cron),
            schedule.name
        ));
    }

    warnings
}

/// Returns whether no run of a schedule will ever be due.
fn is_never_due(facts: &ClockFacts<'_>, schedule: &Schedule) -> bool {
    Cron::parse(&schedule.cron).is_some_and(|cron| cron.runs_after(facts.now).next().is_none())
}

/// Lists the unchecked assumptions behind the risk clock.
pub(crate) fn assumptions(facts: &ClockFacts<'_>) -> Vec<String> {
    let crons: Vec<Cron> = facts
        .backup
        .schedules
        .iter()
        .filter_map(|schedule| infer_cron(facts, schedule))
        .collect();
    let mut assumptions = Vec::new();
    if crons
        .iter()
        .any(|cron| cron.zone().is_none() && !cron.is_in_utc())
    {
        assumptions.push(
            "crons without a time zone keep the offset from UTC that their last Backups show",
        );
    } else if crons.iter().any(|cron| cron.zone().is_none()) {
        assumptions
            .push("the operator's container runs in UTC, and so do crons without a time zone");
    }

    if crons.iter().any(|cron| cron.zone().is_some()) {
        assumptions.push("the operator's container knows the time zones of the crons");
    }

    if facts.backup.pitr.storage.is_some() {
        assumptions.extend(binlog_expiry_assumption(facts.binlog_expiry.source));
        assumptions.push("no node lost its binlogs through a full volume or by hand");
    }

    if facts.live.is_some() {
        assumptions.push("no Backup object was deleted by hand");
    }

    assumptions.into_iter().map(str::to_owned).collect()
}

fn binlog_expiry_assumption(source: ExpiryFrom) -> Option<&'static str> {
    match source {
        ExpiryFrom::Default8 => Some(
            "`binlog_expire_logs_seconds` is 2592000, the default of MySQL 8: nothing in `spec.pxc.configuration` sets it",
        ),
        ExpiryFrom::Default57 => Some(
            "`expire_logs_days` is 0, the default of MySQL 5.7: nothing in `spec.pxc.configuration` sets it",
        ),
        ExpiryFrom::Configuration => {
            Some("the nodes run with the binlog settings of `spec.pxc.configuration`")
        }
        ExpiryFrom::User => None,
    }
}
