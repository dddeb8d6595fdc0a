//! The settings and versions of a cluster that the checks of compatibility look at.

use super::crd::Crds;
use crate::integrity::RestoreVersions;
use crate::model::backup::BackupSpec;
use crate::model::server::ServerSettings;

/// A cluster, and the operator that runs it.
#[derive(Clone, Copy)]
pub struct Setup<'a> {
    pub name: &'a str,
    pub server: &'a ServerSettings,
    pub backup: &'a BackupSpec,
    pub versions: RestoreVersions,
    pub crds: &'a Crds,
    /// Whether the site has a cluster of the same name in another namespace.
    pub has_namesake: bool,
}
