//! Chooses the rules of the operator version that runs a cluster.

use leeward_core::failure::Failure;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::config::Config;
use leeward_core::model::version::{Version, VersionRules};

use super::Deployment;

impl Deployment {
    /// Like [`resolve_operator_rules`], but the operator that this commit deploys takes precedence over
    /// `config`, which can be outdated.
    pub(crate) fn operator_rules(
        &self,
        requested: Option<Version>,
        config: &Config,
        cluster: &Cluster,
    ) -> Result<VersionRules, Failure> {
        let version = requested.or_else(|| self.deployed_operator_version(&cluster.id.root));
        resolve_operator_rules(version, config, cluster)
    }
}

/// Returns the operator's behaviour for a cluster, or refuses an invalid or unsupported version.
///
/// The operator version is `requested`, or else comes from `leeward.yaml`. The resource's version
/// is its `crVersion`. If neither version is known, it is read from an `apiVersion` such as
/// `v1-11-0`.
pub(crate) fn resolve_operator_rules(
    requested: Option<Version>,
    config: &Config,
    cluster: &Cluster,
) -> Result<VersionRules, Failure> {
    let parse = |text: Option<&String>| text.map(|text| Version::parse(text)).transpose();
    let configured = parse(
        config
            .cluster(&cluster.id)
            .and_then(|entry| entry.operator_version.as_ref()),
    )?;
    let operator_version = requested.or(configured);

    let mut resource_version = parse(cluster.cr_version.as_ref())?;
    if operator_version.is_none() && resource_version.is_none() {
        resource_version = version_from_api_version(&cluster.backup_source.object.version);
    }

    VersionRules::new(operator_version, resource_version)
}

/// Reads `1.11.0` from the API version `v1-11-0`.
fn version_from_api_version(api_version: &str) -> Option<Version> {
    let dotted = api_version.strip_prefix('v')?.replace('-', ".");
    Version::parse(&dotted).ok()
}
