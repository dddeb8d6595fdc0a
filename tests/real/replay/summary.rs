//! Prints the result of each commit, and the totals.

use std::cmp::Reverse;

use super::commits::Commit;
use super::preview::Preview;
use super::score::{Remark, Verdict, verdict};
use super::truth::expectation::Expectation;

/// The number of remarks, and of warnings, that are printed for one commit.
const MAX_REMARKS: usize = 8;

/// The figures of one commit.
pub(super) struct Outcome {
    pub(super) verdict: Verdict,
    changed_objects: usize,
    reports_no_difference: bool,
    has_warning: bool,
    leeward_seconds: f64,
    flux_seconds: f64,
    kustomize_seconds: f64,
}

impl Outcome {
    pub(super) fn new(expectation: &Expectation, preview: &Preview, remarks: &[Remark]) -> Self {
        let changes = expectation.changes.iter();
        Self {
            verdict: verdict(remarks),
            changed_objects: changes.filter(|change| change.is_required).count(),
            reports_no_difference: preview.code == Some(0),
            has_warning: !preview.warnings().is_empty(),
            leeward_seconds: preview.cpu_seconds,
            flux_seconds: expectation.flux_seconds,
            kustomize_seconds: expectation.kustomize_seconds,
        }
    }
}

pub(super) fn print_commit(
    commit: &Commit,
    preview: &Preview,
    outcome: &Outcome,
    mut remarks: Vec<Remark>,
) {
    println!(
        "{:.9} {:<12} exit {} objects {:>3}  leeward {:5.2}s  flux {:5.2}s  kustomize {:4.2}s  {:.50}",
        commit.id,
        outcome.verdict.name(),
        preview.code.unwrap_or(-1),
        outcome.changed_objects,
        outcome.leeward_seconds,
        outcome.flux_seconds,
        outcome.kustomize_seconds,
        commit.subject,
    );

    remarks.sort_by_key(|remark| Reverse(remark.verdict));
    for remark in remarks.iter().take(MAX_REMARKS) {
        println!("    {}: {:.700}", remark.verdict.name(), remark.text);
    }
    if remarks.len() > MAX_REMARKS {
        println!("    and {} more", remarks.len() - MAX_REMARKS);
    }
    for warning in preview.warnings().iter().take(MAX_REMARKS) {
        println!("    warning {}: {:.300}", warning.id, warning.fact);
    }
}

pub(super) fn print_totals(title: &str, outcomes: &[Outcome]) {
    let counts = Verdict::ALL.map(|verdict| {
        let matching = outcomes.iter().filter(|outcome| outcome.verdict == verdict);
        format!("{} {}", verdict.name(), matching.count())
    });
    let right_without_change = outcomes
        .iter()
        .filter(|outcome| outcome.verdict == Verdict::Right && outcome.changed_objects == 0)
        .count();
    let quiet_unscored = outcomes
        .iter()
        .filter(|outcome| outcome.verdict == Verdict::NotScored && outcome.reports_no_difference)
        .count();
    println!("== {title}: {}", counts.join(", "));
    println!(
        "== {title}: {right_without_change} right ones change no object; {quiet_unscored} that \
         are not scored exit with 0"
    );

    let warned = outcomes.iter().filter(|outcome| outcome.has_warning);
    println!("== {title}: {} reports have a warning", warned.count());

    let mut seconds: Vec<f64> = outcomes
        .iter()
        .map(|outcome| outcome.leeward_seconds)
        .collect();
    seconds.sort_by(f64::total_cmp);
    if let Some(maximum) = seconds.last() {
        let median = seconds[seconds.len() / 2];
        println!("== {title}: leeward takes {median:.2} CPU s at the median, {maximum:.2} at most");
    }

    let mut with_flux: Vec<&Outcome> = outcomes.iter().collect();
    with_flux.retain(|outcome| outcome.flux_seconds > 0.0);
    if !with_flux.is_empty() {
        let leeward: f64 = with_flux
            .iter()
            .map(|outcome| outcome.leeward_seconds)
            .sum();
        let flux: f64 = with_flux.iter().map(|outcome| outcome.flux_seconds).sum();
        let is_faster = |outcome: &&&Outcome| outcome.leeward_seconds < outcome.flux_seconds;
        println!(
            "== {title}: leeward takes {leeward:.1} CPU s and `flux build` {flux:.1}; leeward is \
             faster for {} of these {} commits",
            with_flux.iter().filter(is_faster).count(),
            with_flux.len(),
        );
    }
}
