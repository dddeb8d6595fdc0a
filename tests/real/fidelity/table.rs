//! Prints how accurate the previews were, and fails the test if one was wrong.

use std::collections::BTreeMap;

use super::ControllerMode;
use super::compare::{Accuracy, ObjectComparison};
use super::scenario::{FidelityScenario, is_full_run};
use crate::testbed::flux::ApplyResults;

/// Prints the totals, and each scenario with an inexact prediction. A full run prints all
/// scenarios.
#[expect(clippy::print_stdout, reason = "the docs quote these figures")]
pub(crate) fn print(
    controller: ControllerMode,
    scenarios: &[FidelityScenario],
    comparisons: &[ObjectComparison],
    outcomes: &ApplyResults,
    argocd_diffs: &BTreeMap<String, bool>,
) {
    let count = |matches: &dyn Fn(&Accuracy) -> bool| {
        comparisons
            .iter()
            .filter(|comparison| matches(&comparison.predicted))
            .count()
    };
    let equal = count(&|accuracy| *accuracy == Accuracy::Equal);
    let unknown = count(&|accuracy| matches!(accuracy, Accuracy::CannotTell(_)));
    let name = controller.name();
    println!(
        "{name}: {} scenarios, {} objects: {equal} as predicted, {unknown} not predictable, {} wrong",
        scenarios.len(),
        comparisons.len(),
        comparisons.len() - equal - unknown,
    );

    for scenario in scenarios {
        let objects: Vec<&ObjectComparison> = comparisons
            .iter()
            .filter(|comparison| comparison.folder == scenario.folder)
            .collect();
        let is_inexact = objects.iter().any(|comparison| {
            comparison.predicted != Accuracy::Equal || comparison.with_dry_run != Accuracy::Equal
        });

        if is_inexact || is_full_run() {
            println!(
                "{name} {} {}: {}",
                scenario.folder,
                scenario.name,
                describe_outcome(outcomes, scenario)
            );
            for comparison in objects {
                println!("    {}", format_comparison(comparison));
            }
        }
    }

    print_argocd_disagreements(name, scenarios, comparisons, argocd_diffs);
}

/// Describes whether the controller applied a scenario.
fn describe_outcome(outcomes: &ApplyResults, scenario: &FidelityScenario) -> String {
    match outcomes.get(&scenario.folder) {
        Some(Err(reason)) => format!(
            "refused by the controller: {}",
            reason.lines().next().unwrap_or_default()
        ),
        _ => "applied".to_owned(),
    }
}

fn format_comparison(comparison: &ObjectComparison) -> String {
    let describe = |accuracy: &Accuracy| match accuracy {
        Accuracy::Equal => "equal".to_owned(),
        Accuracy::CannotTell(reason) => format!("cannot tell ({reason})"),
        Accuracy::Differs(paths) => format!("DIFFERS at {}", paths.join(", ")),
    };
    let predicted = describe(&comparison.predicted);
    let with_dry_run = describe(&comparison.with_dry_run);

    if predicted == with_dry_run {
        format!("{} {}: {predicted}", comparison.object, comparison.action)
    } else {
        format!(
            "{} {}: {predicted}; with a dry run {with_dry_run}",
            comparison.object, comparison.action
        )
    }
}

/// Prints the scenarios in which `argocd app diff` or leeward was wrong about whether anything
/// changes.
#[expect(clippy::print_stdout, reason = "the docs quote these figures")]
fn print_argocd_disagreements(
    name: &str,
    scenarios: &[FidelityScenario],
    comparisons: &[ObjectComparison],
    argocd_diffs: &BTreeMap<String, bool>,
) {
    for scenario in scenarios {
        let Some(argocd_predicts_change) = argocd_diffs.get(&scenario.folder) else {
            continue;
        };

        let objects = || {
            comparisons
                .iter()
                .filter(|comparison| comparison.folder == scenario.folder)
        };
        let changed = objects().any(|comparison| comparison.changed);
        let leeward_predicts_change = objects().any(|comparison| comparison.action != "unchanged");

        if *argocd_predicts_change != changed || leeward_predicts_change != changed {
            println!(
                "{name} {} {}: changed {changed}, `argocd app diff` says {argocd_predicts_change}, leeward says {leeward_predicts_change}",
                scenario.folder, scenario.name
            );
        }
    }
}

/// Asserts that no prediction was wrong, and that less than 5% of the objects were not predictable.
pub(crate) fn assert_accurate(comparisons: &[ObjectComparison]) {
    let wrong: Vec<String> = comparisons
        .iter()
        .filter(|comparison| {
            [&comparison.predicted, &comparison.with_dry_run]
                .iter()
                .any(|accuracy| matches!(accuracy, Accuracy::Differs(_)))
        })
        .map(|comparison| format!("{} {}", comparison.folder, format_comparison(comparison)))
        .collect();

    assert!(
        wrong.is_empty(),
        "{} of {} objects differ from the prediction:\n{}",
        wrong.len(),
        comparisons.len(),
        wrong.join("\n")
    );

    let unknown = comparisons
        .iter()
        .filter(|comparison| matches!(comparison.predicted, Accuracy::CannotTell(_)))
        .count();
    // Fewer than 1 in 20. A run with at most 20 objects allows none.
    assert!(
        unknown * 20 < comparisons.len().max(20),
        "{unknown} of {} objects were not predictable",
        comparisons.len()
    );
}
