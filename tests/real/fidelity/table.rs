//! Prints how accurate the previews were, and fails the test if one was wrong.

use super::ControllerMode;
use super::compare::{Accuracy, ObjectComparison};
use super::deploy::ArgocdDiffs;
use super::scenario::{FidelityScenario, is_full_run};
use crate::testbed::flux::ApplyResults;

/// Prints the totals, and each scenario with an inexact prediction. A full run prints all
/// scenarios.
pub(crate) fn print(
    controller: ControllerMode,
    scenarios: &[FidelityScenario],
    comparisons: &[ObjectComparison],
    apply_results: &ApplyResults,
    argocd_diffs: &ArgocdDiffs,
) {
    let count = |matches: &dyn Fn(&Accuracy) -> bool| {
        comparisons
            .iter()
            .filter(|comparison| matches(&comparison.without_dry_run))
            .count()
    };
    let equal = count(&|accuracy| *accuracy == Accuracy::Equal);
    let unpredictable = count(&|accuracy| matches!(accuracy, Accuracy::CannotTell(_)));
    let name = controller.name();
    println!(
        "{name}: {} scenarios, {} objects: {equal} as predicted, {unpredictable} not predictable, {} wrong",
        scenarios.len(),
        comparisons.len(),
        comparisons.len() - equal - unpredictable,
    );

    for scenario in scenarios {
        let objects: Vec<&ObjectComparison> = comparisons
            .iter()
            .filter(|comparison| comparison.folder == scenario.folder)
            .collect();
        let is_inexact = objects.iter().any(|comparison| {
            comparison.without_dry_run != Accuracy::Equal
                || comparison.with_dry_run != Accuracy::Equal
        });

        if is_inexact || is_full_run() {
            println!(
                "{name} {} {}: {}",
                scenario.folder,
                scenario.name,
                describe_outcome(apply_results, scenario)
            );
            for comparison in objects {
                println!("    {}", format_comparison(comparison));
            }
        }
    }

    print_argocd_disagreements(name, scenarios, comparisons, argocd_diffs);
}

/// Describes whether the controller applied a scenario.
fn describe_outcome(apply_results: &ApplyResults, scenario: &FidelityScenario) -> String {
    match apply_results.get(&scenario.folder) {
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
    let without_dry_run = describe(&comparison.without_dry_run);
    let with_dry_run = describe(&comparison.with_dry_run);

    if without_dry_run == with_dry_run {
        format!(
            "{} {}: {without_dry_run}",
            comparison.object, comparison.action
        )
    } else {
        format!(
            "{} {}: {without_dry_run}; with a dry run {with_dry_run}",
            comparison.object, comparison.action
        )
    }
}

/// Prints the scenarios in which `argocd app diff` failed, or in which it or leeward was wrong
/// about whether anything changes.
fn print_argocd_disagreements(
    name: &str,
    scenarios: &[FidelityScenario],
    comparisons: &[ObjectComparison],
    argocd_diffs: &ArgocdDiffs,
) {
    for scenario in scenarios {
        let argocd_predicts_change = match argocd_diffs.get(&scenario.folder) {
            Some(Ok(has_diff)) => *has_diff,
            Some(Err(error)) => {
                println!(
                    "{name} {} {}: `argocd app diff` failed: {error}",
                    scenario.folder, scenario.name
                );
                continue;
            }
            None => continue,
        };

        let objects = || {
            comparisons
                .iter()
                .filter(|comparison| comparison.folder == scenario.folder)
        };
        let has_changed = objects().any(|comparison| comparison.has_changed);
        let leeward_predicts_change = objects().any(|comparison| comparison.action != "unchanged");

        if argocd_predicts_change != has_changed || leeward_predicts_change != has_changed {
            println!(
                "{name} {} {}: changed {has_changed}, `argocd app diff` says {argocd_predicts_change}, leeward says {leeward_predicts_change}",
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
            [&comparison.without_dry_run, &comparison.with_dry_run]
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

    let unpredictable = comparisons
        .iter()
        .filter(|comparison| matches!(comparison.without_dry_run, Accuracy::CannotTell(_)))
        .count();
    // A run with at most 20 objects allows none.
    assert!(
        unpredictable * 20 < comparisons.len().max(20),
        "{unpredictable} of {} objects were not predictable",
        comparisons.len()
    );
}
