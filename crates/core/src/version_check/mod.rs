//! Decides whether the images, the operator and the CRDs of a cluster work together, and which of
//! the operator's known bugs affect it.
//!
//! A finding of level `refuse` means that backups or restores cannot work. A note means that a
//! version is unknown, which is no reason for an alarm.

mod bugs;
mod condition;
mod crd;
mod images;
mod operator;
mod setup;
#[cfg(test)]
mod tests;

pub(crate) use bugs::{KnownBug, known_bugs};
pub use crd::Crds;
pub use images::Series;
pub use operator::{DeclaredOperator, may_declare_operator};
pub use setup::Setup;

use crate::integrity::RestoreVersions;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::server::ServerSettings;
use crate::model::version::Version;

impl Setup<'_> {
    /// Compares the versions of the parts with each other.
    pub(crate) fn check_versions(&self) -> Vec<Finding> {
        let mut findings = images::check(self);
        findings.extend(operator::check_known(self.versions));
        findings.extend(operator::check_cr_version(self.versions));
        findings.extend(self.crds.check(self.versions));
        findings
    }

    /// Reports the known bugs whose condition the settings meet.
    pub(crate) fn check_bugs(&self) -> Vec<Finding> {
        known_bugs()
            .iter()
            .filter(|bug| {
                bug.condition
                    .is_some_and(|condition| condition.is_met_by(self))
            })
            .filter_map(|bug| bug.to_finding(self.versions))
            .collect()
    }
}

impl Cluster {
    /// Returns the server's settings and the versions as far as Git shows them. The defaults of an
    /// unknown chart are left out.
    pub fn declared_versions(
        &self,
        operator: Option<Version>,
    ) -> (ServerSettings, RestoreVersions) {
        let mut server = self.server.clone();
        let mut versions =
            RestoreVersions::parse(None, self.cr_version.as_deref().unwrap_or_default());
        versions.operator = operator;
        if let Some(release) = self.backup_source.release()
            && !release.has_known_defaults()
        {
            server.image = None;
            versions.cr_version = None;
        }
        (server, versions)
    }
}
