//! A saved report of `leeward diagnose`. Its cause and evidence are recorded in the incident, and
//! the plan gets a warning if the diagnosis does not recommend its action.

use std::collections::BTreeMap;

use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Action;
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::selector::Selector;
use leeward_core::model::setting::SuggestedSetting;
use leeward_core::plan::selection::{Outage, Recommendation, diagnosis_command, is_host_of};
use leeward_core::redact::{redact_lines, redact_quoted};
use leeward_core::report::{ClockReport, DiagnosisFilter, DiagnosisReport, select_supporting};
use leeward_core::suggestion::SuggestedCommand;
use serde_json::Value;

/// The diagnoses of one or more clusters, with secrets redacted.
pub(crate) struct SavedDiagnosis {
    /// The first diagnosis that supports the recovery, with the subjects and clocks of all that do.
    pub(super) report: DiagnosisReport,
    /// Each diagnosis, and whether it supports the recovery.
    entries: Vec<(DiagnosisReport, bool)>,
    /// The indices into `entries` for each cluster name without its root.
    by_name: BTreeMap<String, Vec<usize>>,
}

/// Redacts every string. The file is untrusted, and its text ends up in Git and in pull requests.
fn redact_strings(value: &mut Value) {
    match value {
        Value::String(text) => *text = redact_lines(text),
        Value::Array(items) => items.iter_mut().for_each(redact_strings),
        Value::Object(fields) => fields.values_mut().for_each(redact_strings),
        _ => {}
    }
}

impl SavedDiagnosis {
    /// Returns the command that prints a diagnosis in the expected format.
    pub(crate) fn source_command() -> SuggestedCommand {
        diagnosis_command()
    }

    /// Parses the output of `diagnose --format json`. `filter` selects among the diagnoses of several clusters.
    pub(crate) fn parse(text: &str, filter: DiagnosisFilter<'_>) -> Result<Self, Failure> {
        let mut value: Value = serde_json::from_str(text).map_err(|error| Self::invalid(&error))?;
        let is_list = value["kind"] == "DiagnosisList";
        if !(is_list || value["kind"] == "Diagnosis") || value["version"] != 1 {
            let actual =
                format!("`{}` of version `{}`", value["kind"], value["version"]).replace('"', "");
            return Err(
                refused(format!("it is {actual}, not `Diagnosis` of version `1`"))
                    .hint(Self::source_command()),
            );
        }
        if !is_list {
            return Self::from_values(vec![value], filter);
        }

        let rows = value["clusters"].as_array_mut().into_iter().flatten();
        let values = rows.filter_map(|row| row.get_mut("diagnosis").map(Value::take));
        Self::from_values(values.filter(|value| !value.is_null()).collect(), filter)
    }

    /// Combines the diagnoses of several clusters, as if they had been saved as a list.
    pub(crate) fn from_reports<'a>(
        reports: impl IntoIterator<Item = &'a DiagnosisReport>,
        filter: DiagnosisFilter<'_>,
    ) -> Result<Self, Failure> {
        let values: Result<_, _> = reports.into_iter().map(serde_json::to_value).collect();
        Self::from_values(values.map_err(|error| Self::invalid(&error))?, filter)
    }

    fn from_values(mut values: Vec<Value>, filter: DiagnosisFilter<'_>) -> Result<Self, Failure> {
        values.iter_mut().for_each(redact_strings);
        let reports: Result<Vec<DiagnosisReport>, _> =
            values.into_iter().map(serde_json::from_value).collect();
        let reports = reports.map_err(|error| Self::invalid(&error))?;
        let supporting = select_supporting(&reports, filter)?;
        let Some((&first, others)) = supporting.split_first() else {
            return Err(refused("it has no diagnosis of any cluster").hint(Self::source_command()));
        };

        let mut report = reports[first].clone();
        for other in others.iter().map(|&index| &reports[index]) {
            let subject = &mut report.subject;
            subject.clusters.extend_from_slice(&other.subject.clusters);
            for storage in &other.subject.storages {
                if !subject.storages.contains(storage) {
                    subject.storages.push(storage.clone());
                }
            }
            report.clock.extend_from_slice(&other.clock);
        }

        let mut by_name: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        let mut entries = Vec::new();
        for (index, entry) in reports.into_iter().enumerate() {
            for name in &entry.subject.clusters {
                let without_root = Selector::new(name).without_root;
                by_name
                    .entry(without_root.to_owned())
                    .or_default()
                    .push(index);
            }
            entries.push((entry, supporting.binary_search(&index).is_ok()));
        }
        Ok(Self {
            report,
            entries,
            by_name,
        })
    }

    fn invalid(error: &serde_json::Error) -> Failure {
        refused(format!("it is not a diagnosis: {error}")).hint(Self::source_command())
    }

    /// Returns the diagnosis that names this cluster, and whether it supports the recovery.
    pub(super) fn entry(&self, cluster: &ClusterId) -> Option<&(DiagnosisReport, bool)> {
        let is_named = |entry: &&(DiagnosisReport, bool)| names_cluster(&entry.0, cluster);
        if cluster.namespace.is_none() {
            return self.entries.iter().find(is_named);
        }
        let names = [cluster.namespaced_name(), cluster.name.clone()];
        let indices = names.iter().filter_map(|name| self.by_name.get(name));
        (indices.flatten().map(|&index| &self.entries[index])).find(is_named)
    }

    /// Returns the diagnosis that names this cluster.
    pub(crate) fn report_for(&self, cluster: &ClusterId) -> Option<&DiagnosisReport> {
        self.entry(cluster).map(|(report, _)| report)
    }

    /// Returns the name of the leading (most likely) cause.
    pub(crate) fn cause(&self) -> &'static str {
        self.report.leading_suspect.cause.name()
    }

    /// Finds the diagnosed storage in `clusters`, by name or else by endpoint.
    ///
    /// # Errors
    /// Refuses a diagnosis that fits storages on several servers.
    pub(crate) fn outage(&self, clusters: &[&Cluster]) -> Result<Option<Outage>, Failure> {
        let mut clusters = clusters.to_vec();
        if clusters.iter().any(|cluster| self.is_about(&cluster.id)) {
            clusters.retain(|cluster| self.is_about(&cluster.id));
        }

        let is_on_endpoint = |storage: &Storage| {
            let endpoint = self.report.leading_suspect.endpoint.as_ref();
            endpoint.is_some_and(|endpoint| is_host_of(endpoint, &storage.endpoint()))
        };
        let storages = || {
            clusters
                .iter()
                .flat_map(|cluster| cluster.backup.storages.values())
        };
        let mut names = self.report.subject.storages.iter();
        let named = names.find_map(|name| storages().find(|storage| storage.name == *name));
        let Some(Storage { name, .. }) =
            named.or_else(|| storages().find(|storage| is_on_endpoint(storage)))
        else {
            return Ok(None);
        };

        let has_endpoint = |cluster: &&Cluster| {
            cluster
                .backup
                .storages
                .get(name)
                .is_some_and(is_on_endpoint)
        };
        if clusters.iter().any(has_endpoint) {
            clusters.retain(has_endpoint);
        }
        Outage::from_name(&clusters, name).map(Some)
    }

    /// Returns the deadlines, such as the expiry of binlogs, as of the time of the diagnosis.
    pub(crate) fn clock(&self) -> Vec<ClockReport> {
        self.report.clock.clone()
    }

    /// Returns one sentence with the cause, the confidence and the first line of evidence.
    pub(crate) fn summarize(&self) -> String {
        let leading = &self.report.leading_suspect;
        let line = leading.evidence.first().map(|citation| {
            format!(
                ", {}: {}",
                citation.position(),
                redact_quoted(&citation.text)
            )
        });
        format!(
            "diagnosed {} ({}){}",
            self.cause(),
            leading.confidence.as_str(),
            line.unwrap_or_default()
        )
    }

    /// Returns the setting that the diagnosis blames. Its value is not validated.
    pub(crate) fn suggested_setting(&self) -> Option<&SuggestedSetting> {
        self.report.repair.as_ref()
    }

    /// Returns whether a diagnosis that supports the recovery names this cluster.
    pub(crate) fn is_about(&self, cluster: &ClusterId) -> bool {
        (self.entry(cluster)).is_some_and(|(_, is_supporting)| *is_supporting)
    }

    /// Returns a finding if the diagnosis does not recommend `action`, or for a repair its `settings`.
    pub(crate) fn check_action(
        &self,
        action: Action,
        settings: &RepairSettings,
    ) -> Option<Finding> {
        let recommendation = Recommendation {
            cause: self.report.leading_suspect.cause,
            confidence: self.report.leading_suspect.confidence,
            remedy: self.report.remedy,
            advice: &self.report.advice,
            repair: self.suggested_setting(),
        };
        recommendation.check_action(action, settings)
    }
}

pub(super) fn names_cluster(report: &DiagnosisReport, cluster: &ClusterId) -> bool {
    (report.subject.clusters.iter()).any(|text| matches_name(cluster, text))
}

/// Returns whether `text` names the cluster. If Git has no namespace for the cluster, any namespace
/// matches.
fn matches_name(cluster: &ClusterId, text: &str) -> bool {
    let name = Selector::new(text).name;
    cluster.matches_selector(text) || (cluster.namespace.is_none() && cluster.name == name)
}
