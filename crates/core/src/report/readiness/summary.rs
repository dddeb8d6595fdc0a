//! The headline and the grouping of results that the text and the page share.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{ClusterReadiness, ReadinessReport};
use crate::model::evidence::describe_trust;
use crate::model::finding::Level;
use crate::readiness::{CheckKind, CheckResult, Question, Readiness};
use crate::report::phrases::{group_by_ordered_key, pluralize};
use crate::suggestion::Hint;

/// The results that have the same state and message.
pub(super) struct ResultGroup<'a> {
    pub(super) first: &'a CheckResult,
    checks: BTreeSet<CheckKind>,
    /// The indices of the clusters that have the result.
    pub(super) clusters: BTreeSet<usize>,
    /// The distinct hints. There can be several, because commands differ from cluster to cluster.
    pub(super) hints: BTreeSet<&'a Hint>,
}

impl ResultGroup<'_> {
    pub(super) fn check_names(&self) -> String {
        let names: Vec<&str> = self.checks.iter().map(|check| check.as_str()).collect();
        names.join(", ")
    }
}

/// Groups the results of `clusters`, worst state first.
pub(super) fn group_results(clusters: &[ClusterReadiness]) -> Vec<ResultGroup<'_>> {
    let results = clusters.iter().enumerate().flat_map(|(index, cluster)| {
        let results = cluster.checks.iter();
        results.map(move |result| ((result.state, &result.message), (index, result)))
    });

    let mut groups: Vec<ResultGroup<'_>> = group_by_ordered_key(results)
        .into_iter()
        .map(|(_, members)| ResultGroup {
            first: members[0].1,
            checks: members.iter().map(|(_, result)| result.check).collect(),
            clusters: members.iter().map(|(index, _)| *index).collect(),
            hints: members
                .iter()
                .flat_map(|(_, result)| &result.hint)
                .collect(),
        })
        .collect();
    groups.sort_by_key(|group| {
        (
            Reverse(group.first.state),
            group.first.check,
            &group.first.problem,
        )
    });
    groups
}

pub(super) fn state_label(state: Readiness) -> &'static str {
    match state {
        Readiness::Ready => "ready",
        Readiness::NotChecked => "not checked",
        Readiness::CannotTell => "cannot tell",
        Readiness::NotReady => "not ready",
    }
}

/// Like [`state_label`], but tells whether any check of the question has passed.
pub(super) fn answer_label(cluster: &ClusterReadiness, question: Question) -> &'static str {
    let has_passed_check = cluster
        .checks
        .iter()
        .any(|result| result.check.question() == question && result.state == Readiness::Ready);

    match question.answer(&cluster.checks) {
        Readiness::NotChecked if has_passed_check => "partly checked",
        state => state_label(state),
    }
}

pub(super) fn count_clusters(report: &ReadinessReport, state: Readiness) -> usize {
    report
        .clusters
        .iter()
        .filter(|cluster| cluster.state == state)
        .count()
}

pub(super) fn headline(report: &ReadinessReport) -> String {
    if report.clusters.is_empty() {
        return "Cannot tell: there is no cluster in what could be read".to_owned();
    }

    let total = pluralize(report.clusters.len(), "cluster", "clusters");
    let share = format!("{} of {total}", count_clusters(report, report.state));
    if !report.clusters.iter().any(ClusterReadiness::is_checked) {
        return format!("Cannot tell: no check could run for {total}");
    }

    let cluster_findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);
    let has_warnings = cluster_findings
        .chain(&report.findings)
        .any(|finding| finding.severity() != Some(Level::Note));

    let trust = describe_trust(&report.trusted);
    match report.state {
        Readiness::NotReady => format!("Not ready: {share}"),
        Readiness::CannotTell => format!("Cannot tell: {share}"),
        Readiness::NotChecked if has_warnings => {
            format!("Read the warnings. Not fully checked: {share}; {trust}")
        }
        Readiness::Ready if has_warnings => {
            format!("Ready to restore and to fail over, with warnings: {share}")
        }
        Readiness::NotChecked => format!("No problem found in {share}; {trust}"),
        Readiness::Ready => format!("Ready to restore and to fail over: {share}"),
    }
}
