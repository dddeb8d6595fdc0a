//! Repeats the proof with Helm for the roots that were built without their `helmCharts`.

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_adapters::errors::to_failure;
use leeward_core::discovery::Root;
use leeward_core::failure::refused;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::object::Object;
use leeward_core::plan::Plan;
use leeward_core::redact::{redact_quoted, redact_url_credentials};
use leeward_kustomize::files::Files;

use crate::state::changes::{FileChanges, with_changes};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::plans_by_root::group_by_root;

/// Returns a note for each planned root whose charts cannot be rendered here.
///
/// # Errors
/// Refuses `changes` that have another effect with the charts than without them.
pub(crate) fn prove_with_charts(
    state: &PlanContext,
    plan: &Plan,
    changes: &FileChanges,
) -> anyhow::Result<Vec<Finding>> {
    let mut notes = Vec::new();
    for path in group_by_root(plan).into_keys() {
        if !state.builder.has_omitted_charts(path) {
            continue;
        }

        let root = &state.root(path)?.root;
        let renderer = state
            .builder
            .fork_with_charts(state.deployment.chart_repositories()?);
        let before = match build_clusters(&renderer, state.files, root) {
            Ok(clusters) => clusters,
            Err(error) => {
                let failure = to_failure(&error);
                let reason = redact_quoted(&redact_url_credentials(&failure.message));
                let message = format!("`{path}` was built only without its `helmCharts`: {reason}");
                notes.push(
                    Finding::note(ids::CHARTS_NOT_BUILT, message).optional_hint(failure.hint),
                );
                continue;
            }
        };

        let files = with_changes(state.files, changes);
        let proven = build_clusters(state.builder, &files, root)?;
        let after = build_clusters(&renderer, &files, root)?;
        state.builder.add_usage(&renderer);
        if let Some(cluster) = find_unexpected(&before, &proven, &after) {
            let message = format!(
                "with the `helmCharts` of `{path}`, `{}` differs from the plan",
                cluster.id
            );
            return Err(refused(message)
                .hint("give the cluster a folder of its own")
                .into());
        }
    }
    Ok(notes)
}

/// Builds a root and returns only its cluster objects. Other objects cannot be compared between
/// builds, because a chart can generate them at random.
fn build_clusters(
    builder: &Builder,
    files: &dyn Files,
    root: &Root,
) -> anyhow::Result<Vec<Object>> {
    let BuildOutput { objects, .. } = builder.build_root(files, root, Extent::Whole)?;
    Ok(objects
        .into_iter()
        .map(|built| built.object)
        .filter(Object::is_cluster)
        .collect())
}

/// Returns a cluster that is missing or different in `after`, the build with the charts and the
/// changes. A cluster in `proven`, the build without the charts, has to be the same as there. A
/// cluster that only a chart creates has to be the same as in `before`.
fn find_unexpected<'a>(
    before: &'a [Object],
    proven: &'a [Object],
    after: &[Object],
) -> Option<&'a Object> {
    let is_from_chart = |cluster: &&Object| proven.iter().all(|other| other.id != cluster.id);
    let mut expected = proven.iter().chain(before.iter().filter(is_from_chart));
    expected.find(|cluster| !after.contains(cluster))
}
