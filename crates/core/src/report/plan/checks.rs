//! Sums up which checks of a plan have passed and which did not run, from the ids of its findings.

use std::collections::{BTreeMap, BTreeSet};

use super::PlanReport;
use crate::model::finding::{Finding, Level, ids};
use crate::source_proof::ASSUMPTION_IDS;

/// The ids of findings about checks that passed, each with its phrase.
const PASSED: [(&str, &str); 3] = [
    (
        ids::BACKUP_VERIFIED,
        "a full backup succeeded on the storage",
    ),
    (ids::BINLOG_FOLDER_EMPTY, "the new binlog folder is empty"),
    (
        ids::CLUSTER_IDLE,
        "no running restore or backup is in the way",
    ),
];
/// The ids of notes whose messages name an object. The summary quotes such a message instead of
/// using a fixed phrase.
const QUOTED: [&str; 3] = [
    ids::SECRET_FOUND,
    ids::TARGET_CHECKED,
    ids::TARGET_NOT_CHECKED,
];

const UNTESTED_DESTINATIONS: &str = "destinations were not tested";

/// Beyond this many messages with one id, they are only counted.
const MAX_QUOTED: usize = 3;

/// The ids of findings about skipped checks, each with the question that stays open.
const SKIPPED: [(&str, &str); 11] = [
    (ids::SECRET_DECLARED, "whether the Secret exists"),
    (ids::NOT_CHECKED, "whether a backup or restore is running"),
    (
        ids::BACKUP_NOT_CHECKED,
        "whether the named backup succeeded",
    ),
    (
        ids::BINLOGS_NOT_DECLARED_EMPTY,
        "whether the new binlog folder is empty",
    ),
    (ids::COLLECTOR_NOT_CHECKED, "whether the cluster is ready"),
    (
        ids::SAME_SERVER_NOT_CHECKED,
        "whether both addresses are the same server",
    ),
    (
        ids::SIDECAR_NOT_CHECKED,
        "whether the feature gate `XtrabackupSidecar` is off",
    ),
    (ids::BUCKET_LIFECYCLE, "whether the bucket expires backups"),
    (
        ids::CHARTS_NOT_BUILT,
        "whether the folder builds with its `helmCharts`",
    ),
    (ids::CLUSTERS_UNREAD, "which clusters other folders have"),
    (ids::VERSION_ASSUMED, "which operator version runs"),
];

/// Returns whether a phrase of this module stands for the finding.
pub(in crate::report) fn is_summarized(finding: &Finding) -> bool {
    let is_listed = |(id, _): &(&str, &str)| *id == finding.id;
    (QUOTED.contains(&finding.id) && is_plain_note(finding))
        || PASSED.iter().any(is_listed)
        || (SKIPPED.iter().any(is_listed) && is_plain_note(finding))
}

/// Returns whether a short phrase may replace the finding. That holds for notes. A warning needs
/// its full text, except for the one about a binlog folder that leeward chose as a new one.
fn is_plain_note(finding: &Finding) -> bool {
    finding.level == Level::Note || finding.id == ids::BINLOGS_NOT_DECLARED_EMPTY
}

impl PlanReport {
    /// Lists the checks of the live clusters and their storages that have passed.
    pub(in crate::report) fn passed_checks(&self) -> Vec<String> {
        let mut phrases = self.quote_notes(ids::SECRET_FOUND, "Secrets exist");
        phrases.extend(self.quote_notes(ids::TARGET_CHECKED, "destinations pass their test"));
        phrases.extend(self.find_phrases(&PASSED));
        phrases
    }

    pub(in crate::report) fn skipped_checks(&self) -> Vec<String> {
        let mut phrases = self.quote_notes(ids::TARGET_NOT_CHECKED, UNTESTED_DESTINATIONS);
        phrases.extend(self.find_phrases(&SKIPPED));
        phrases
    }

    /// Like [`Self::skipped_checks`], as sentences, and with the sources that are only assumed.
    pub(super) fn describe_skipped_checks(&self) -> Vec<String> {
        let mut sentences = self.quote_notes(ids::TARGET_NOT_CHECKED, UNTESTED_DESTINATIONS);

        let mut questions = self.find_phrases(&SKIPPED);
        questions.extend(self.unproven_sources());
        let list = match questions.as_slice() {
            [] => return sentences,
            [only] => only.clone(),
            [others @ .., last] => format!("{}, or {last}", others.join(", ")),
        };
        sentences.push(format!("it is not known {list}"));
        sentences
    }

    /// Returns the messages of the notes with this id, or their number followed by `summary`.
    fn quote_notes(&self, id: &str, summary: &str) -> Vec<String> {
        let mut by_message: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for cluster in &self.clusters {
            for finding in &cluster.findings {
                if finding.id == id && is_plain_note(finding) {
                    let clusters = by_message.entry(&finding.message).or_default();
                    clusters.insert(&cluster.cluster);
                }
            }
        }

        if by_message.len() > MAX_QUOTED {
            let count: usize = by_message.values().map(BTreeSet::len).sum();
            return vec![format!("{count} {summary}")];
        }
        by_message
            .into_iter()
            .map(|(message, clusters)| self.qualify(message, &Vec::from_iter(clusters)))
            .collect()
    }

    /// Returns a phrase if a note says that leeward only assumes who deploys the files. An
    /// assumption that is a warning needs no phrase, because it is shown in full.
    fn unproven_sources(&self) -> Option<String> {
        let is_assumption = |finding: &Finding| {
            finding.level == Level::Note && ASSUMPTION_IDS.contains(&finding.id)
        };
        self.findings
            .iter()
            .any(is_assumption)
            .then(|| "who deploys these files".to_owned())
    }

    fn find_phrases(&self, table: &[(&str, &str)]) -> Vec<String> {
        let find_phrase = |(id, phrase): &(&str, &str)| {
            let has_finding = |findings: &[Finding]| {
                (findings.iter()).any(|finding| finding.id == *id && is_summarized(finding))
            };
            if has_finding(&self.findings) {
                return Some((*phrase).to_owned());
            }

            let clusters: Vec<&str> = (self.clusters.iter())
                .filter(|cluster| has_finding(&cluster.findings))
                .map(|cluster| cluster.cluster.as_str())
                .collect();
            (!clusters.is_empty()).then(|| self.qualify(phrase, &clusters))
        };

        table.iter().filter_map(find_phrase).collect()
    }

    /// Adds the clusters to a phrase, unless it holds for all of them.
    pub(in crate::report) fn qualify(&self, phrase: &str, clusters: &[&str]) -> String {
        let total = self.clusters.len();
        match clusters {
            _ if clusters.len() == total => phrase.to_owned(),
            [only] => format!("{phrase} (only `{only}`)"),
            _ => format!("{phrase} ({} of {total} clusters)", clusters.len()),
        }
    }
}
