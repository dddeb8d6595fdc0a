//! Looks among the live clusters for the release that reads a values file.

use super::Source;
use super::evidence::LiveEvidence;
use super::live_release::LiveRelease;
use crate::model::config::HelmValuesEntry;
use crate::model::deployer::Deployer;
use crate::model::finding::{Finding, ids};
use crate::model::helm::chart::CHART_NAME;
use crate::model::name::abbreviate_list;
use crate::model::observed::ClusterState;

pub(super) fn examine(source: &Source<'_>, candidates: &[&ClusterState]) -> LiveEvidence {
    let name = |live: &&ClusterState| format!("`{}/{}`", live.meta.namespace, live.meta.name);
    let [only] = candidates else {
        let names: Vec<String> = candidates.iter().map(name).collect();
        let message = format!(
            "{} all have the storages of `{}`: if they all read it, they would share the new folders",
            abbreviate_list(&names),
            source.path()
        );
        let hint = "if only one reads it, name that release under `helmValues` in leeward.yaml; \
                    otherwise use `plan --manual`";
        return LiveEvidence::other_source(
            Finding::refuse(ids::SOURCE_CONTRADICTED, message).hint(hint),
        );
    };

    match read_release(source, only) {
        Some(release) => LiveEvidence::Release(Box::new(release)),
        None => LiveEvidence::Doubtful(format!(
            "the live cluster {} has its storages, but comes from {}",
            name(only),
            Deployer::from_object(&only.value)
        )),
    }
}

fn read_release(source: &Source<'_>, live: &ClusterState) -> Option<LiveRelease> {
    let Deployer::HelmRelease(release) = Deployer::from_object(&live.value) else {
        return None;
    };
    let chart = live.value["metadata"]["labels"]["helm.sh/chart"].as_str();
    let version = chart.and_then(|chart| chart.strip_prefix(CHART_NAME)?.strip_prefix('-'));
    let is_pinned_in_git = source.release()?.chart_version.is_exact;

    let entry = HelmValuesEntry {
        chart_version: version.filter(|_| !is_pinned_in_git).map(str::to_owned),
        ..HelmValuesEntry::new(source.path(), &release.name, &live.meta.namespace)
    };
    entry.validate().is_ok().then(|| LiveRelease {
        entry,
        cluster_name: live.meta.name.clone(),
        cluster_uid: live.meta.uid.clone(),
    })
}
