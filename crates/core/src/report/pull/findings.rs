//! Sorts the findings of a plan and its preview into the parts of a pull request.

use std::collections::{BTreeMap, BTreeSet};

use super::cluster_view::{ClusterView, MAX_NAMED_CLUSTERS};
use super::document::Document;
use super::inline::{code, literal, prose, sentence, whole_code};
use super::name_clusters;
use crate::model::finding::{Finding, Level, ids};
use crate::plan::is_obstacle;
use crate::report::phrases::{abbreviate_list, group_by_ordered_key, pluralize};
use crate::report::plan::is_summarized;
use crate::report::{FindingReport, PlanReport};
use crate::source_proof::ASSUMPTION_IDS;
use crate::suggestion::{Flag, Hint};

/// Warnings that describe the normal result of a stage, and need nothing before the merge.
const CONSEQUENCES: [&str; 7] = [
    ids::BACKUPS_HELD,
    ids::BACKUPS_KEEP_SETTINGS,
    ids::INCIDENT_ENDS_TOO,
    ids::OLD_SECRET,
    ids::RETENTION_CONTINUES,
    ids::RETENTION_FROZEN,
    ids::SCHEDULES_OVERRIDDEN,
];
/// Findings about the run and not about the change.
const ABOUT_THE_RUN: [&str; 2] = [ids::INCIDENT_CONTINUED, ids::CONFIG_UNCOMMITTED];
/// Flags whose values are paths on the machine of the run.
pub(super) const LOCAL_FLAGS: [&str; 4] = [
    Flag::REPO.name(),
    Flag::KUBECONFIG.name(),
    Flag::CREDENTIALS.name(),
    Flag::CA_FILE.name(),
];

/// Replaces a hint that cannot be shown whole.
const LONG_HINT: &str = "too long to show here. Before the merge, `leeward plan` prints it with the `--incident` and `--stage` of this change.";

const MAX_ALERT_ITEMS: usize = 6;
const MAX_CONSEQUENCE_ITEMS: usize = 3;
/// The most messages with the same id on the first screen or among the notes.
const MAX_ITEMS_PER_ID: usize = 3;

impl PlanReport {
    /// Returns the warnings that the approver has to read before the merge. Each names its clusters,
    /// and is repeated for each distinct hint.
    pub fn warnings_for_approver(&self) -> Vec<FindingReport> {
        let warnings = list_findings(self)
            .filter(|(_, finding)| {
                finding.level != Level::Note && !CONSEQUENCES.contains(&finding.id)
            })
            .map(|(subject, finding)| ((finding.id, &finding.message), (subject, finding)));

        let mut reports = Vec::new();
        for ((_, message), members) in group_by_ordered_key(warnings) {
            let mut subjects: Vec<&str> = members.iter().map(|(subject, _)| *subject).collect();
            subjects.retain(|subject| !subject.is_empty());
            let message = match subjects.as_slice() {
                [] => message.clone(),
                names => format!("{message} ({})", abbreviate_list(names)),
            };

            // Drop the hints that are only flags, because those work only with the command that
            // made the plan.
            let hints = members.iter().map(|(_, finding)| {
                let hint = finding.hint.as_ref();
                (
                    hint.filter(|hint| !matches!(hint, Hint::Flags(_))),
                    *finding,
                )
            });
            reports.extend(
                group_by_ordered_key(hints)
                    .into_iter()
                    .map(|(hint, findings)| FindingReport {
                        message: message.clone(),
                        hint: hint.cloned(),
                        ..FindingReport::new(findings[0])
                    }),
            );
        }
        reports
    }
}

/// Returns the findings that a pull request lists, each with its subject. That of the whole run is
/// empty.
fn list_findings(report: &PlanReport) -> impl Iterator<Item = (&str, &Finding)> {
    let live =
        (report.live_warnings.iter()).map(|warning| (warning.subject.as_str(), &warning.finding));
    let of_clusters = report.clusters.iter().flat_map(|cluster| {
        (cluster.findings.iter()).map(|finding| (cluster.cluster.as_str(), finding))
    });
    let of_run = report.findings.iter().map(|finding| ("", finding));

    (live.chain(of_clusters).chain(of_run))
        .filter(|(_, finding)| !is_summarized(finding) && !ABOUT_THE_RUN.contains(&finding.id))
}

/// Markdown sentences, each for a message and all clusters that have it.
#[derive(Default)]
pub(super) struct SortedFindings {
    alert: Vec<String>,
    /// The first few findings that say that leeward only assumes which files deploy a cluster.
    assumptions: Vec<String>,
    assumption_count: usize,
    consequences: Vec<String>,
    /// The warnings that have no room on the first screen.
    other_warnings: Vec<String>,
    notes: Vec<String>,
    /// For each warning in the alert that cannot name all its clusters, the complete list.
    cluster_lists: Vec<String>,
}

impl SortedFindings {
    pub(super) fn new(report: &PlanReport, clusters: &[ClusterView]) -> Self {
        let labels: BTreeMap<&str, String> = (clusters.iter())
            .map(|cluster| (cluster.report.cluster.as_str(), cluster.label()))
            .collect();

        let findings = list_findings(report).map(|(subject, finding)| {
            let key = (finding.level, finding.id, &finding.message);
            (key, (subject, finding))
        });

        let mut sorted = Self::default();
        let mut counts = BTreeMap::new();
        let mut omitted_notes = 0_usize;
        let mut groups = group_by_ordered_key(findings);
        groups.sort_by_key(|(_, members)| !is_obstacle(members[0].1));
        for ((level, id, _), members) in groups {
            let count = counts.entry(id).or_insert(0);
            *count += 1;
            let is_sampled = *count <= MAX_ITEMS_PER_ID;
            sorted.assumption_count += usize::from(ASSUMPTION_IDS.contains(&id));

            let list = match (level, CONSEQUENCES.contains(&id)) {
                _ if is_sampled && ASSUMPTION_IDS.contains(&id) => &mut sorted.assumptions,
                (Level::Note, _) if !is_sampled => {
                    omitted_notes += 1;
                    continue;
                }
                (Level::Note, _) => &mut sorted.notes,
                (_, false) if is_sampled && sorted.alert.len() < MAX_ALERT_ITEMS => {
                    sorted
                        .cluster_lists
                        .extend(list_subjects(&members, &labels));
                    &mut sorted.alert
                }
                (_, true) if sorted.consequences.len() < MAX_CONSEQUENCE_ITEMS => {
                    &mut sorted.consequences
                }
                _ => &mut sorted.other_warnings,
            };
            list.push(describe(&members, &labels));
        }

        if omitted_notes > 0 {
            let notes = pluralize(omitted_notes, "similar note", "similar notes");
            sorted.notes.push(format!("And {notes}."));
        }
        sorted
    }

    /// Returns the box with the warnings that the approver has to read.
    pub(super) fn alert(&self) -> String {
        let mut items = self.alert.clone();
        if !self.other_warnings.is_empty() {
            items.push(format!("See {} below.", self.count_other_warnings()));
        }

        match items.as_slice() {
            [] => String::new(),
            [only] => format!("> [!WARNING]\n> {only}"),
            several => format!("> [!WARNING]\n> - {}", several.join("\n> - ")),
        }
    }

    /// Returns the paragraph about the sources that are not proven.
    pub(super) fn assumptions(&self) -> String {
        let mut items = self.assumptions.clone();
        if self.assumption_count > items.len() {
            items.push(format!(
                "And {} more like these.",
                self.assumption_count - items.len()
            ));
        }

        let label = "**Not proven:**";
        match items.as_slice() {
            [] => String::new(),
            [only] => format!("{label} {only}"),
            several => format!("{label}\n{}", to_list(several).join("\n")),
        }
    }

    pub(super) fn consequences(&self) -> String {
        to_list(&self.consequences).join("\n")
    }

    pub(super) fn fold_other_warnings(&self, document: &mut Document) {
        document.fold("All clusters with these warnings", "", &self.cluster_lists);
        let items = to_list(&self.other_warnings);
        document.fold(&self.count_other_warnings(), "", &items);
    }

    pub(super) fn fold_notes(&self, evidence: Vec<String>, document: &mut Document) {
        let summary = if self.notes.is_empty() {
            "Evidence"
        } else {
            "Evidence and notes"
        };
        let items = [evidence, to_list(&self.notes)].concat();
        document.fold(summary, "", &items);
    }

    fn count_other_warnings(&self) -> String {
        pluralize(self.other_warnings.len(), "more warning", "more warnings")
    }
}

fn to_list(items: &[String]) -> Vec<String> {
    items.iter().map(|item| format!("- {item}")).collect()
}

/// Returns a list item for a warning, with a nested item for each of its subjects. Returns nothing
/// if [`describe`] names all subjects, or if the warning is about every cluster.
fn list_subjects(members: &[(&str, &Finding)], labels: &BTreeMap<&str, String>) -> Vec<String> {
    if members.len() <= MAX_NAMED_CLUSTERS || members.len() == labels.len() {
        return Vec::new();
    }

    let (_, finding) = members[0];
    let subjects = (members.iter()).map(|(subject, _)| format!("  - {}", label(subject, labels)));
    std::iter::once(format!("- {}", code(finding.id)))
        .chain(subjects)
        .collect()
}

fn label(subject: &str, labels: &BTreeMap<&str, String>) -> String {
    let cluster = labels.get(subject).cloned();
    cluster.unwrap_or_else(|| code(subject))
}

/// `members` are findings with the same message, each with its subject. `labels` has the label of
/// each cluster of the plan.
fn describe(members: &[(&str, &Finding)], labels: &BTreeMap<&str, String>) -> String {
    let subjects: BTreeSet<&str> = (members.iter())
        .map(|(subject, _)| *subject)
        .filter(|subject| !subject.is_empty())
        .collect();
    let is_about_all =
        subjects.len() == labels.len() && subjects.iter().all(|name| labels.contains_key(name));

    let (_, finding) = members[0];
    let mut text = sentence(&finding.message);
    if !subjects.is_empty() && !is_about_all {
        let names: Vec<String> = subjects
            .iter()
            .map(|subject| label(subject, labels))
            .collect();
        // The finding is not about every cluster. With `usize::MAX` as the total, the text never
        // says "all N clusters".
        text = format!("{}: {text}", name_clusters(&names, usize::MAX));
    }

    format!("{text}{}", describe_hints(members, labels))
}

/// Returns a sentence for each distinct hint, each with a leading space. Same-named clusters need
/// one command for each site.
fn describe_hints(members: &[(&str, &Finding)], labels: &BTreeMap<&str, String>) -> String {
    let by_hint =
        group_by_ordered_key((members.iter()).map(|(subject, finding)| (&finding.hint, *subject)));
    let is_shared = by_hint.len() == 1;

    let mut sentences = Vec::new();
    let mut omitted = 0;
    for (hint, subjects) in by_hint {
        let Some(hint) = hint else {
            continue;
        };
        let hint = describe_hint(hint).unwrap_or_else(|| LONG_HINT.to_owned());
        if is_shared {
            sentences.push(format!(" Hint: {hint}"));
        } else if sentences.len() < MAX_NAMED_CLUSTERS {
            let names: Vec<String> = subjects.iter().map(|name| label(name, labels)).collect();
            sentences.push(format!(
                " Hint for {}: {hint}",
                name_clusters(&names, usize::MAX)
            ));
        } else {
            omitted += subjects.len();
        }
    }

    if omitted > 0 {
        let others = pluralize(omitted, "more cluster needs", "more clusters need");
        sentences.push(format!(" ({others} a similar fix.)"));
    }
    sentences.concat()
}

/// Returns `None` for a command that is too long to show whole.
pub(in crate::report) fn describe_hint(hint: &Hint) -> Option<String> {
    match hint {
        Hint::Command(command) => whole_code(&command.clone().without(&LOCAL_FLAGS).to_string()),
        Hint::Flags(_) => {
            whole_code(&hint.to_string()).map(|flags| format!("propose again with {flags}"))
        }
        // Advice with backticks is one of leeward's sentences. Any other text may be a setting or a
        // shell line, so it is shown literally and never truncated.
        Hint::Advice(text) if text.contains('`') => Some(prose(text)),
        Hint::Advice(text) | Hint::RepositoryScript(text) => {
            whole_code(text).map(|_| literal(text))
        }
    }
}
