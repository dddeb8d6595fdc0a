//! Judges the stored results of a site's drills, and the objects that a drill has not deleted.

#[cfg(test)]
mod tests;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::{CheckKind, CheckResult};
use crate::model::cluster::ClusterId;
use crate::model::drill::{CLEANUP_LIMIT, DrillRecord, DrillRecords, NAME, source_of};
use crate::model::drill_settings::DrillSettings;
use crate::model::duration::format_time;
use crate::model::live::{ErrorReason, ReadResult, RequestError};
use crate::model::observed::Meta;
use crate::suggestion::{Arguments, Flag, Hint, SuggestedCommand};

/// Drills report under the check `backup`.
const CHECK: CheckKind = CheckKind::Backup;

/// The state of a cluster's drills.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrillStanding {
    /// The latest drill has failed.
    Failed,
    /// A drill should have ended by now.
    Overdue,
    /// The site lacks the set-up, or `drill` refuses the settings.
    NotSetUp,
    /// The cluster or the results could not be read.
    CannotTell,
    /// Only Git was read.
    NotChecked,
    /// No drill has ended, and none is overdue.
    NeverDrilled,
    /// The latest drill has passed.
    Passed,
    /// `drill.exclude` names the cluster.
    Excluded,
    /// leeward does not build the cluster from Git, so it gets no drill.
    Unmanaged,
}

impl_as_str! { pub DrillStanding:
    Failed "failed", Overdue "overdue", NotSetUp "not-set-up", CannotTell "cannot-tell",
    NotChecked "not-checked", NeverDrilled "never-drilled", Passed "passed", Excluded "excluded",
    Unmanaged "unmanaged"
}

/// The state and the latest results of one cluster's drills.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DrillAssessment {
    /// The outcome. The cluster's `checks` have the problems.
    pub state: DrillStanding,
    /// The stored results; null if there are none, or they do not apply.
    pub record: Option<DrillRecord>,
    /// The command that repeats a failed drill after the fix.
    pub retry: Option<Hint>,
    #[serde(skip)]
    pub problems: Vec<CheckResult>,
}

impl DrillAssessment {
    pub fn new(state: DrillStanding) -> Self {
        Self {
            state,
            record: None,
            retry: None,
            problems: Vec::new(),
        }
    }

    pub fn not_set_up(message: &str, hint: Option<&Hint>) -> Self {
        let problem = CHECK.not_ready("drill-not-set-up", message);
        Self {
            problems: vec![problem.optional_hint(hint)],
            ..Self::new(DrillStanding::NotSetUp)
        }
    }
}

/// The drill namespace of one site.
pub struct SiteDrills<'a> {
    pub settings: &'a DrillSettings,
    /// The result of [`Self::parse_records`].
    pub records: Result<Option<DrillRecords>, RequestError>,
    pub copy: ReadResult,
    pub claim: ReadResult,
    /// The number of clusters that take turns on this site.
    pub queue_length: usize,
    /// The flags that select the site.
    pub access: Arguments,
    /// The command that applies the set-up.
    pub setup: Hint,
    pub now: Timestamp,
}

impl SiteDrills<'_> {
    /// Returns `None` if the `ConfigMap` does not exist.
    pub fn parse_records(config_map: ReadResult) -> Result<Option<DrillRecords>, RequestError> {
        match config_map {
            ReadResult::Found(object) => {
                DrillRecords::from_config_map(&object)
                    .map(Some)
                    .map_err(|failure| {
                        RequestError::new(ErrorReason::CannotTell, failure.message)
                            .optional_hint(failure.hint)
                    })
            }
            ReadResult::Absent(_) => Ok(None),
            ReadResult::Unread(error) => Err(error),
        }
    }

    /// Judges the drills of a cluster that runs on this site as `live`.
    pub fn assess(&self, id: &ClusterId, live: &Meta) -> DrillAssessment {
        match &self.records {
            Ok(Some(records)) => self.assess_records(records, id, live),
            Ok(None) => {
                let namespace = &self.settings.namespace;
                let message = format!("no drill can run without ConfigMap `{namespace}/{NAME}`");
                DrillAssessment::not_set_up(&message, Some(&self.setup))
            }
            Err(error) => DrillAssessment {
                problems: vec![self.describe_unread("the results of drills", error)],
                ..DrillAssessment::new(DrillStanding::CannotTell)
            },
        }
    }

    fn assess_records(
        &self,
        records: &DrillRecords,
        id: &ClusterId,
        live: &Meta,
    ) -> DrillAssessment {
        let record = records
            .clusters
            .get(&format!("{}/{}", live.namespace, live.name));
        let (state, since) = match record {
            Some(record) => (DrillStanding::Passed, Some(record.last_attempt.finished_at)),
            None => (
                DrillStanding::NeverDrilled,
                records.created_at.max(live.created_at),
            ),
        };
        let mut assessment = DrillAssessment {
            record: record.cloned(),
            ..DrillAssessment::new(state)
        };
        let drill = Hint::from(
            self.drill_command()
                .flag(Flag::CLUSTER, id.to_string())
                .switch(Flag::WAIT),
        );

        if let Some(since) = since.filter(|since| self.is_overdue(*since)) {
            let message = format!(
                "no drill has ended since {}; check that CronJob `{NAME}` runs",
                format_time(since)
            );
            assessment.state = DrillStanding::Overdue;
            assessment
                .problems
                .push(CHECK.not_ready("drill-overdue", message).hint(&drill));
        }
        if let Some(attempt) = record.map(|record| &record.last_attempt)
            && let Some(failure) = &attempt.failure
        {
            let message = format!(
                "{} (`{}`, {}): {}",
                failure.fault.describe(),
                failure.cause,
                format_time(attempt.finished_at),
                failure.message
            );
            let remedy = failure.hint.as_ref().unwrap_or(&drill);
            assessment.state = DrillStanding::Failed;
            assessment
                .problems
                .push(CHECK.not_ready("drill-failed", message).hint(remedy));
            assessment.retry = Some(drill);
        }
        assessment
    }

    /// Returns whether a drill should have ended after `since`. The limit is the interval plus the
    /// time limits of every cluster on the site, because a due drill may have to wait for all the
    /// others.
    fn is_overdue(&self, since: Timestamp) -> bool {
        let turns = i32::try_from(self.queue_length).unwrap_or(i32::MAX).max(1);
        let queue = (self.settings.timeout() + CLEANUP_LIMIT) * turns;
        self.now.duration_since(since) > self.settings.interval() + queue
    }

    /// Returns the problems of the copy and its claim, whichever cluster they were made from.
    pub fn check_leftovers(&self) -> Vec<CheckResult> {
        let is_foreign = self
            .copy
            .found()
            .is_some_and(|copy| source_of(copy).is_none());
        if is_foreign {
            return Vec::new();
        }

        let copy = self.check_leftover("copy", "pxc", &self.copy);
        let claim = self.check_leftover("volume claim", "pvc", &self.claim);
        copy.into_iter().chain(claim).collect()
    }

    fn check_leftover(
        &self,
        noun: &str,
        resource: &'static str,
        read: &ReadResult,
    ) -> Option<CheckResult> {
        let object = match read {
            ReadResult::Found(object) => Meta::from_object(object),
            ReadResult::Absent(_) => return None,
            ReadResult::Unread(error) => {
                // The set-up grants no rights on a site without drills.
                let is_expected = self.queue_length == 0 && error.reason == ErrorReason::Forbidden;
                return (!is_expected)
                    .then(|| self.describe_unread(&format!("the drill's {noun}"), error));
            }
        };
        let records = match &self.records {
            Ok(Some(records)) => records,
            _ => &DrillRecords::default(),
        };
        if !records.is_left_behind(&object, self.settings.timeout(), self.now) {
            return None;
        }

        let Meta {
            namespace, name, ..
        } = &object;
        let (reason, command) = if object.deletion_requested_at.is_some() {
            let describe = SuggestedCommand::kubectl("describe")
                .operand(resource)
                .operand(name)
                .flag("--namespace", namespace);
            ("its deletion is stuck", describe.append(&self.access))
        } else {
            ("nothing has deleted it", self.drill_command())
        };
        let message =
            format!("the {noun} `{namespace}/{name}` may hold production's data, and {reason}");
        Some(CHECK.not_ready("drill-left-behind", message).hint(command))
    }

    fn describe_unread(&self, subject: &str, error: &RequestError) -> CheckResult {
        let result = CHECK.cannot_tell(format!("failed to read {subject}: {}", error.message));
        match error.reason {
            ErrorReason::Forbidden => result.hint(&self.setup),
            _ => result
                .optional_hint(error.hint.as_ref())
                .fallback_hint("run the check again"),
        }
    }

    fn drill_command(&self) -> SuggestedCommand {
        SuggestedCommand::drill().append(&self.access)
    }
}
