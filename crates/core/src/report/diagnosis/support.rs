//! Selects the diagnoses of several clusters on which one recovery is based.

use std::collections::{BTreeMap, BTreeSet};

use super::DiagnosisReport;
use crate::diagnose::{Cause, Remedy};
use crate::failure::{Failure, refused};
use crate::model::incident::Action;
use crate::model::selector::Selector;
use crate::report::abbreviate_list;
use crate::suggestion::{Arguments, Flag, Hint};

/// The flags of a recovery that select diagnoses. The default selects all.
#[derive(Debug, Clone, Copy, Default)]
pub struct DiagnosisFilter<'a> {
    pub action: Option<Action>,
    /// The values of `--cluster`.
    pub clusters: &'a [String],
    /// The values of `--exclude`.
    pub excluded: &'a [String],
    pub storage: Option<&'a str>,
}

impl DiagnosisReport {
    /// Returns the action that the diagnosis calls for. A buffer counts as a failover, because only
    /// the target differs.
    fn called_action(&self) -> Option<Action> {
        match self.remedy {
            _ if self.repair.is_some() => Some(Action::Repair),
            Remedy::Buffer => Some(Action::Failover),
            remedy => remedy.action(),
        }
    }

    fn is_selected_by(&self, selectors: &[String]) -> bool {
        let mut names = self.subject.clusters.iter();
        names.any(|name| selectors.iter().any(|other| may_be_same(name, other)))
    }

    /// Describes the recovery in words that are equal for diagnoses that agree.
    fn describe_recovery(&self) -> Option<String> {
        let action = self.called_action()?.as_str();
        let endpoint = self.failing_endpoint().unwrap_or("an unknown endpoint");
        let setting = self.repair.as_ref().map(|repair| {
            let value = repair.value.as_ref().map(|value| format!(" = `{value}`"));
            format!(
                " (`{}`{})",
                repair.field.as_str(),
                value.unwrap_or_default()
            )
        });
        Some(format!(
            "{action} of {endpoint}{}",
            setting.unwrap_or_default()
        ))
    }
}

/// Returns the indices of the diagnoses that support the recovery.
///
/// A part of the filter that would leave no diagnosis is ignored, so that the plan can report the
/// mismatch. The result is therefore empty only if `reports` is.
///
/// # Errors
/// Refuses diagnoses that call for different actions, endpoints or settings.
pub fn select_supporting(
    reports: &[DiagnosisReport],
    filter: DiagnosisFilter<'_>,
) -> Result<Vec<usize>, Failure> {
    let mut selected: Vec<usize> = (0..reports.len()).collect();
    let mut narrow = |keeps: &dyn Fn(&DiagnosisReport) -> bool| {
        if selected.iter().any(|&index| keeps(&reports[index])) {
            selected.retain(|&index| keeps(&reports[index]));
        }
    };

    narrow(&|report| report.is_selected_by(filter.clusters));
    narrow(&|report| !report.is_selected_by(filter.excluded));
    if let Some(storage) = filter.storage {
        // Other clusters may have another name for the same endpoint.
        let has_storage =
            |report: &DiagnosisReport| report.subject.storages.iter().any(|name| name == storage);
        let endpoints: BTreeSet<&str> = (reports.iter().filter(|report| has_storage(report)))
            .filter_map(DiagnosisReport::failing_endpoint)
            .collect();
        narrow(&|report| {
            has_storage(report)
                || (report.failing_endpoint()).is_some_and(|endpoint| endpoints.contains(endpoint))
        });
    }
    match filter.action {
        None => {}
        Some(Action::Move) => narrow(&|report| report.remedy == Remedy::Nothing),
        Some(Action::Buffer) => narrow(&|report| report.called_action() == Some(Action::Failover)),
        action => narrow(&|report| report.called_action() == action),
    }
    narrow(&|report| report.called_action().is_some());
    narrow(&|report| report.leading_suspect.cause != Cause::Healthy);

    check_agreement(selected.iter().map(|&index| &reports[index]))?;
    Ok(selected)
}

fn check_agreement<'a>(reports: impl Iterator<Item = &'a DiagnosisReport>) -> Result<(), Failure> {
    let mut groups: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for report in reports {
        if let Some(recovery) = report.describe_recovery() {
            let clusters = groups.entry(recovery).or_default();
            clusters.extend(&report.subject.clusters);
        }
    }
    if groups.len() < 2 {
        return Ok(());
    }

    let descriptions: Vec<String> = (groups.iter())
        .map(|(recovery, clusters)| format!("{recovery} for {}", abbreviate_list(clusters)))
        .collect();
    let largest = groups.values().rev().max_by_key(|clusters| clusters.len());
    let flags = (largest.into_iter().flatten()).fold(Arguments::new(), |flags, name| {
        flags.flag(Flag::CLUSTER, name)
    });
    Err(refused(format!(
        "the diagnoses call for different recoveries, which need a proposal each: {}",
        descriptions.join("; ")
    ))
    .hint(Hint::Flags(flags)))
}

/// Returns whether two names of the form `[ROOT:][NAMESPACE/]NAME` agree in the parts that both have.
fn may_be_same(left: &str, right: &str) -> bool {
    fn parts(selector: &str) -> [Option<&str>; 3] {
        let Selector {
            root,
            namespace,
            name,
            ..
        } = Selector::new(selector);
        let root = root.map(|root| root.trim_start_matches("./").trim_end_matches('/'));
        [Some(name), namespace.filter(|name| *name != "-"), root]
    }
    let mut pairs = parts(left).into_iter().zip(parts(right));
    pairs.all(|(left, right)| left.is_none() || right.is_none() || left == right)
}
