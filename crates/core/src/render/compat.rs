//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use std::collections::BTreeMap;

use super::restore::{RestoreManifest, render_restores_with_comments};
use super::restore_steps::restore_steps;
use super::setup::{
    CronJob, CronJobSet, NewFile, Pipeline, render_config_with_buffers, render_scheduled_cronjob,
    render_scheduled_pipeline,
};
use crate::model::config::ForgeName;
use crate::setup::{AdvanceSchedule, ContextChoice, Scheduler};

/// Renders the restores of a cluster as one file. All but the first are commented out, so applying
/// it starts only one.
///
/// # Errors
/// Fails if a value for a comment contains a line break or another control character.
pub fn render_restores(
    cluster: &str,
    namespace: &str,
    restores: &[RestoreManifest],
) -> anyhow::Result<Vec<u8>> {
    let steps = restore_steps(namespace, cluster, None);
    render_restores_with_comments(cluster, namespace, restores, &steps)
}

/// Renders the draft of `leeward.yaml`, whose target is commented out.
pub fn render_config(
    forge: Option<ForgeName>,
    reads_outside_files: bool,
    choices: &[ContextChoice],
) -> anyhow::Result<NewFile> {
    render_config_with_buffers(forge, reads_outside_files, choices, &BTreeMap::new())
}

/// Renders the file with the jobs and, for GitLab, an entry file that includes it.
pub fn render_pipeline(pipeline: &Pipeline<'_>) -> anyhow::Result<Vec<NewFile>> {
    let scheduler = Scheduler::for_pipeline(pipeline.system, None);
    render_scheduled_pipeline(pipeline, AdvanceSchedule::new(scheduler, None))
}

/// Renders a Kustomize base with the `CronJob`, and an overlay for each site. Also returns the
/// folders of the overlays, in the order of the sites.
pub fn render_cronjob(cronjob: &CronJob<'_>) -> anyhow::Result<(Vec<NewFile>, Vec<String>)> {
    render_scheduled_cronjob(
        cronjob,
        CronJobSet::AdvanceAndCheck,
        AdvanceSchedule::new(Scheduler::Kubernetes, None),
        None,
        false,
    )
}
