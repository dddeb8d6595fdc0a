//! Matches a saved diagnosis with the clusters of a plan, to tell whether it is about them and
//! whether they were ready.

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::ErrorReason;
use leeward_core::plan::selection::{ComparedCluster, DiagnosedSubject, Support};
use leeward_core::plan::{ClusterReadiness, ReadinessSource};

use super::diagnosis::{SavedDiagnosis, names_cluster};
use super::selected::SelectedCluster;
use crate::workflow::recovery::base::PlanContext;

/// The findings of a diagnosis that show a failing binlog collector or a cluster that is not ready.
const NOT_READY_FINDINGS: [&str; 4] = [
    ids::COLLECTOR_DOWN,
    ids::COLLECTOR_GONE,
    ids::NOT_READY,
    ids::PAUSED,
];

/// Warns if a diagnosis is about a different cluster, storage or endpoint than the run.
pub(crate) fn check_diagnosis_subject(
    diagnosis: &SavedDiagnosis,
    state: &PlanContext,
    selected: &[SelectedCluster],
) -> Option<Finding> {
    let report = &diagnosis.report;
    let subject = DiagnosedSubject {
        clusters: &report.subject.clusters,
        storages: &report.subject.storages,
        host: report.leading_suspect.endpoint.as_deref(),
    };
    let planned: Vec<ComparedCluster<'_>> = selected
        .iter()
        .map(|selected| ComparedCluster {
            name: state.display_name(&selected.id),
            cluster: state.cluster(&selected.id),
            storage: &selected.storage,
            support: match diagnosis.entry(&selected.id) {
                None => Support::NotDiagnosed,
                Some((_, true)) => Support::Supported,
                Some((other, false)) => Support::OtherCause(other.leading_suspect.cause),
            },
        })
        .collect();
    subject.check(&planned)
}

impl SavedDiagnosis {
    /// Returns whether the cluster was ready, if the diagnosis has read its objects.
    pub(crate) fn readiness(&self, cluster: &ClusterId, state: &PlanContext) -> ClusterReadiness {
        // Use the diagnosis only if it names exactly one cluster. A name without a root may match a
        // cluster on each of several sites.
        let report = (self.report_for(cluster))
            .filter(|report| state.count_clusters(|id| names_cluster(report, id)) == 1);
        let Some(site) = report.and_then(|report| report.site.as_ref()) else {
            return ClusterReadiness::Unknown;
        };

        let is_failing =
            (site.findings.iter()).any(|finding| NOT_READY_FINDINGS.contains(&finding.id.as_str()));
        // An object that could not be read may be the cluster or its collector.
        let has_read_all =
            (site.failed_reads.iter()).all(|read| read.reason == ErrorReason::Absent);
        if is_failing {
            ClusterReadiness::Failing(ReadinessSource::Diagnosis)
        } else if has_read_all {
            ClusterReadiness::Ready(ReadinessSource::Diagnosis)
        } else {
            ClusterReadiness::Unknown
        }
    }
}
