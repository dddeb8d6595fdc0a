//! Real Flux, Argo CD and Helm deploy the repositories of `support::deployers`. leeward has to
//! find the source of the live cluster, and a merged failover has to reach it.
//!
//! leeward lists all clusters of a site, so the scenarios run one after another on an API server of
//! their own. No operator runs.

mod cases;
mod live_evidence;
mod repository;
mod site;

use std::panic::{AssertUnwindSafe, catch_unwind};

use site::Site;

use crate::testbed::Testbed;

pub(crate) fn leeward_changes_only_the_source_that_is_deployed(testbed: &Testbed) {
    run_scenarios(
        testbed,
        &[
            cases::everest,
            cases::storage_in_secret,
            cases::unused_patch,
            cases::recursive_application,
            live_evidence::a_live_kustomization_proves_the_source,
            live_evidence::a_live_application_proves_the_source,
            live_evidence::a_kustomization_of_another_folder_contradicts_the_source,
            live_evidence::a_helm_release_contradicts_a_kustomization,
            live_evidence::init_names_the_release_of_a_values_file,
        ],
    );
}

/// Git alone decides these cases, so they are a long run.
pub(crate) fn the_live_cluster_agrees_with_the_answer_from_git(testbed: &Testbed) {
    run_scenarios(
        testbed,
        &[
            cases::mention_in_terraform,
            cases::other_operator,
            cases::site_variable,
            cases::unused_component,
            cases::declared_release,
            cases::vendored_chart,
        ],
    );
}

fn run_scenarios(testbed: &Testbed, scenarios: &[fn(&Site<'_>)]) {
    let site = Site::start(testbed);

    // A failure does not stop the loop, so that one run reports all of them.
    let mut failures = Vec::new();
    for (index, scenario) in scenarios.iter().enumerate() {
        if catch_unwind(AssertUnwindSafe(|| scenario(&site))).is_err() {
            failures.push(index);
        }
        site.remove_deployments();
    }
    assert!(failures.is_empty(), "scenarios {failures:?} failed");
}
