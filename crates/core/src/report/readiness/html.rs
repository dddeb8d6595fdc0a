//! Prepares the values of the page of `leeward check`. The template engine escapes all of them.

use std::collections::BTreeSet;

use serde::Serialize;

use super::summary::{answer_label, count_clusters, group_results, headline, state_label};
use super::timeline::Chart;
use super::{ClusterDrills, ClusterIdentity, ClusterReadiness, ReadinessReport};
use crate::model::duration::format_time;
use crate::readiness::{Question, Readiness};
use crate::render::template;
use crate::report::phrases::group_by_ordered_key;
use crate::report::{FindingReport, escaped};
use crate::suggestion::Hint;

/// With more clusters than this, only the first ones start expanded, and only if they have a
/// problem.
const MAX_EXPANDED: usize = 10;

#[derive(Serialize)]
struct Page<'a> {
    state: Readiness,
    headline: String,
    checked_at: String,
    base: &'a str,
    commit: &'a str,
    counts: Vec<Badge>,
    problems: Vec<ProblemIndex<'a>>,
    warnings: Vec<Message>,
    clusters: Vec<ClusterSection<'a>>,
}

#[derive(Serialize)]
struct Badge {
    state: Readiness,
    text: String,
}

/// The clusters that have one kind of problem or warning.
#[derive(Serialize)]
struct ProblemIndex<'a> {
    /// The CSS class.
    class: &'static str,
    title: &'a str,
    /// Indices into [`Page::clusters`].
    clusters: BTreeSet<usize>,
}

#[derive(Serialize)]
struct ClusterSection<'a> {
    identity: &'a ClusterIdentity,
    state: Readiness,
    is_expanded: bool,
    answers: [Badge; 2],
    restorable_until: Option<String>,
    /// The problems and the warnings.
    problems: Vec<Message>,
    other_results: Vec<Message>,
    unchecked: BTreeSet<&'static str>,
    chart: Option<Chart>,
    drill: Option<DrillSection<'a>>,
}

#[derive(Serialize)]
struct DrillSection<'a> {
    state: Readiness,
    label: String,
    success: Option<String>,
    limitations: &'a [String],
    retry: Option<&'a Hint>,
}

#[derive(Serialize)]
struct Message {
    /// The CSS class.
    class: &'static str,
    title: String,
    text: String,
    fixes: Vec<Fix>,
}

#[derive(Serialize)]
struct Fix {
    text: String,
    is_command: bool,
}

pub(super) fn render(report: &ReadinessReport, drills: &[ClusterDrills]) -> anyhow::Result<String> {
    let counts = Readiness::WORST_FIRST.into_iter().filter_map(|state| {
        let count = count_clusters(report, state);
        let label = match state {
            Readiness::NotChecked => "not fully checked",
            _ => state_label(state),
        };
        (count > 0).then(|| Badge {
            state,
            text: format!("{count} {label}"),
        })
    });
    let is_small_fleet = report.clusters.len() <= MAX_EXPANDED;
    let sections = report.clusters.iter().enumerate().map(|(index, cluster)| {
        let is_expanded = is_small_fleet || (index < MAX_EXPANDED && cluster.state.is_problem());
        let drills = drills
            .iter()
            .find(|drills| drills.belongs_to(&cluster.identity));
        ClusterSection::new(report, cluster, drills, is_expanded)
    });

    let page = Page {
        state: report.state,
        headline: headline(report),
        checked_at: format_time(report.checked_at),
        base: &report.base,
        commit: &report.commit,
        counts: counts.collect(),
        problems: index_problems(report),
        warnings: report.findings.iter().map(Message::from).collect(),
        clusters: sections.collect(),
    };
    let html = String::from_utf8(template::render("readiness.html.j2", &page)?)?;

    // HTML escaping keeps control characters and bidirectional marks, which can disguise a name.
    Ok(html
        .split_terminator('\n')
        .map(|line| escaped(line.trim_start()) + "\n")
        .collect())
}

fn index_problems(report: &ReadinessReport) -> Vec<ProblemIndex<'_>> {
    let groups = group_results(&report.clusters);
    let problems = groups
        .into_iter()
        .filter(|group| group.first.state.is_problem());
    let by_kind = problems.map(|group| {
        let title = group.first.problem.as_deref().unwrap_or("cannot tell");
        ((group.first.state.as_str(), title), group.clusters)
    });
    let warnings = report
        .clusters
        .iter()
        .enumerate()
        .flat_map(|(index, cluster)| {
            let ids = cluster.findings.iter().map(|finding| finding.id.as_str());
            ids.map(move |id| (("warning", id), BTreeSet::from([index])))
        });

    group_by_ordered_key(by_kind.chain(warnings))
        .into_iter()
        .map(|((class, title), clusters)| ProblemIndex {
            class,
            title,
            clusters: clusters.into_iter().flatten().collect(),
        })
        .collect()
}

impl<'a> ClusterSection<'a> {
    fn new(
        report: &ReadinessReport,
        cluster: &'a ClusterReadiness,
        drills: Option<&'a ClusterDrills>,
        is_expanded: bool,
    ) -> Self {
        let mut problems = Vec::new();
        let mut other_results = Vec::new();
        for group in group_results(std::slice::from_ref(cluster)) {
            let result = group.first;
            let check_and_state =
                || format!("{} ({})", group.check_names(), state_label(result.state));
            let message = Message {
                class: result.state.as_str(),
                title: result.problem.clone().unwrap_or_else(check_and_state),
                text: result.message.clone(),
                fixes: group.hints.iter().copied().map(Fix::from).collect(),
            };
            if result.state.is_problem() {
                problems.push(message);
            } else {
                other_results.push(message);
            }
        }
        problems.extend(cluster.findings.iter().map(Message::from));

        let unchecked = cluster
            .checks
            .iter()
            .filter(|result| result.state == Readiness::NotChecked);
        Self {
            identity: &cluster.identity,
            state: cluster.state,
            is_expanded,
            answers: [Question::Restore, Question::Failover].map(|question| Badge {
                state: question.answer(&cluster.checks),
                text: format!("{}: {}", question.as_str(), answer_label(cluster, question)),
            }),
            restorable_until: cluster.restorable_until().map(format_time),
            problems,
            other_results,
            unchecked: unchecked.map(|result| result.check.as_str()).collect(),
            chart: Chart::new(cluster, report.checked_at),
            drill: drills.map(|drills| DrillSection {
                state: drills.readiness(),
                label: drills.label(),
                success: drills.describe_success(),
                limitations: drills.limitations(),
                retry: drills.assessment.retry.as_ref(),
            }),
        }
    }
}

impl From<&FindingReport> for Message {
    fn from(finding: &FindingReport) -> Self {
        Self {
            class: "warning",
            title: format!("{} (warning)", finding.id),
            text: finding.message.clone(),
            fixes: finding.hint.iter().map(Fix::from).collect(),
        }
    }
}

impl From<&Hint> for Fix {
    fn from(hint: &Hint) -> Self {
        Self {
            text: hint.to_string(),
            is_command: !matches!(hint, Hint::Advice(_)),
        }
    }
}
