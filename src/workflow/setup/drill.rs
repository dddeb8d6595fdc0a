//! Derives the manifests of the drills from the repository.

use std::collections::BTreeMap;
use std::path::Path;

use leeward_core::model::config::Config;
use leeward_core::model::drill_settings::DrillSettings;
use leeward_core::model::finding::ids;
use leeward_core::render::rbac::{DrillDeployment, render_drill_manifests};
use leeward_core::render::setup::CronJobSet;
use leeward_core::setup::{DrillSite, check_drill_settings};

use super::jobs::has_overlay;
use super::rbac::Sites;
use super::subject::SetupSubject;

/// The manifests of each site with drills, by context.
pub(super) type DrillManifests<'a> = BTreeMap<Option<&'a str>, String>;

/// Returns no manifests if drills are off. Refuses settings that do not suit the repository.
pub(super) fn drill_manifests<'a>(
    repository: &SetupSubject,
    config: &Config,
    sites: &Sites<'a>,
) -> anyhow::Result<DrillManifests<'a>> {
    let mut manifests = DrillManifests::new();
    let Some(settings) = config.drill() else {
        return Ok(manifests);
    };

    let home = repository.account_namespace()?;
    let mut findings = repository.findings.iter();
    let is_complete = findings.all(|finding| finding.id != ids::ROOT_UNBUILDABLE);
    check_drill_settings(settings, &home, &repository.clusters, is_complete)?;

    for (&context, clusters) in sites {
        if let Some(site) = DrillSite::new(settings, clusters) {
            manifests.insert(context, render_drill_manifests(&site, &home)?);
        }
    }
    Ok(manifests)
}

/// Returns what the script of `leeward rbac --script` deploys for drills, by context. A site
/// without an overlay in the work tree `top` gets no `CronJob`, and a note is added to `notes`.
pub(super) fn drill_deployments(
    top: Option<&Path>,
    settings: &DrillSettings,
    manifests: &DrillManifests<'_>,
    notes: &mut Vec<String>,
) -> anyhow::Result<BTreeMap<String, DrillDeployment>> {
    let sites = named_sites(manifests);
    let folders = CronJobSet::Drill.site_folders(sites.iter().map(|(context, _)| *context));

    let mut deployments = BTreeMap::new();
    for ((context, manifests), folder) in sites.into_iter().zip(folders) {
        let folder = match top {
            Some(top) if has_overlay(top, &folder, context)? => {
                Some(top.join(folder).display().to_string())
            }
            _ => {
                notes.push(format!(
                    "`{folder}` has no CronJob for the drills of context `{context}`: repeat your `leeward init` command, then this one"
                ));
                None
            }
        };
        let deployment = DrillDeployment {
            namespace: settings.namespace.clone(),
            manifests,
            folder,
        };
        deployments.insert(context.to_owned(), deployment);
    }
    Ok(deployments)
}

/// Leaves out the clusters without a context.
pub(super) fn named_sites<'a>(manifests: &DrillManifests<'a>) -> Vec<(&'a str, String)> {
    manifests
        .iter()
        .filter_map(|(&context, text)| Some((context?, text.clone())))
        .collect()
}
