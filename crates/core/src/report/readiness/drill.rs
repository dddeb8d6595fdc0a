//! Adds the drills to [`ReadinessReport`].

use schemars::JsonSchema;
use serde::Serialize;

use super::{ClusterIdentity, ReadinessReport, redact};
use crate::model::drill::ProvenRestore;
use crate::model::duration::format_time;
use crate::readiness::{DrillAssessment, DrillStanding, Readiness};

/// The readiness of the clusters of a repository.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(title = "ReadinessReport")]
pub struct CheckReport {
    #[serde(flatten)]
    pub readiness: ReadinessReport,
    /// The drills of each cluster, worst state first; absent without `drill` in `leeward.yaml`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) drills: Vec<ClusterDrills>,
}

/// The drills of one cluster.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClusterDrills {
    #[serde(flatten)]
    pub identity: ClusterIdentity,
    #[serde(flatten)]
    pub assessment: DrillAssessment,
}

impl CheckReport {
    pub fn new(readiness: ReadinessReport, mut drills: Vec<ClusterDrills>) -> Self {
        drills.sort_by_key(|drills| drills.assessment.state);
        for record in drills
            .iter_mut()
            .flat_map(|drills| &mut drills.assessment.record)
        {
            if let Some(failure) = &mut record.last_attempt.failure {
                redact(&mut failure.message, &mut failure.hint);
            }
            for limitation in record
                .last_success
                .iter_mut()
                .flat_map(|restore| &mut restore.limitations)
            {
                redact(limitation, &mut None);
            }
        }
        Self { readiness, drills }
    }
}

impl ClusterDrills {
    pub(super) fn belongs_to(&self, identity: &ClusterIdentity) -> bool {
        self.identity.cluster == identity.cluster && self.identity.context == identity.context
    }

    pub(super) fn label(&self) -> String {
        self.assessment.state.as_str().replace('-', " ")
    }

    pub(super) fn readiness(&self) -> Readiness {
        match self.assessment.state {
            DrillStanding::Failed | DrillStanding::Overdue | DrillStanding::NotSetUp => {
                Readiness::NotReady
            }
            DrillStanding::CannotTell => Readiness::CannotTell,
            DrillStanding::Passed => Readiness::Ready,
            _ => Readiness::NotChecked,
        }
    }

    pub(super) fn last_success(&self) -> Option<&ProvenRestore> {
        self.assessment.record.as_ref()?.last_success.as_ref()
    }

    pub(super) fn limitations(&self) -> &[String] {
        self.last_success()
            .map_or(&[], |restore| &restore.limitations)
    }

    pub(super) fn describe_success(&self) -> Option<String> {
        let restore = self.last_success()?;
        Some(format!(
            "at {}, {}",
            format_time(restore.restored_at),
            restore.describe()
        ))
    }
}
