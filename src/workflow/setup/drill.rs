//! Derives the manifests of the drills from the repository.

use std::collections::BTreeMap;

use super::rbac::Sites;
use super::subject::SetupSubject;
use crate::model::config::Config;
use crate::model::finding::ids;
use crate::render::rbac::render_drill_manifests;
use crate::setup::{DrillSite, check_drill_settings};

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
