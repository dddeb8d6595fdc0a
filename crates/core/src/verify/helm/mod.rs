//! The rollout of a cluster that Helm installs.
//!
//! Such a change takes two steps. First the owner of the root applies the *installer*, which is a
//! `HelmRelease` or an Argo CD Application. Then the installer's controller renders the chart and
//! updates the cluster. Without a readable installer, the live cluster is the only evidence.

mod application;
mod helm_release;
mod installer;
mod prediction;
#[cfg(test)]
mod tests;

use jiff::Timestamp;
use serde_json::Value;

use super::applied::ControllerState;
use super::live_settings::LiveSettings;
use super::remote_controller::remote_controller;
use super::verdict::{Check, CheckName, Outcome};
use super::{DesiredCluster, ExpectedChange};
use crate::model::live::{LiveData, ReadResult};
use crate::preview::is_different_owner;
use crate::suggestion::{Flag, Hint, placeholder};
use application::ChartApplication;
use helm_release::HelmRelease;
use installer::DesiredInstaller;
pub(super) use prediction::compare_prediction;

/// The advice for a release that no controller upgrades.
const RUN_DEPLOYMENT: &str = "run the deployment, such as `helmfile apply` or `helm upgrade`";

/// The live objects that show whether a Helm release has a change.
pub struct ReleaseRollout<'a> {
    desired: &'a DesiredCluster,
    installer: InstallerState<'a>,
    cluster: LiveSettings<'a>,
}

enum InstallerState<'a> {
    /// Git has no installer, or it is on the API server that manages this one.
    Unavailable,
    /// The live object is absent, unreadable or another one, as the check says.
    Unusable(Check),
    Found {
        desired: DesiredInstaller<'a>,
        object: &'a Value,
    },
}

impl<'a> ReleaseRollout<'a> {
    /// Returns `None` if Helm does not install the cluster.
    pub fn new(change: &ExpectedChange<'a>, live: &'a LiveData) -> Option<Self> {
        let desired = change.desired;
        desired.cluster.backup_source.release()?;

        let installer = DesiredInstaller::new(&desired.cluster.backup_source);
        Some(Self {
            desired,
            installer: installer.map_or(InstallerState::Unavailable, |installer| {
                InstallerState::find(installer, live)
            }),
            cluster: LiveSettings::new(change, live),
        })
    }

    /// Returns when Helm or Argo CD last updated the cluster.
    pub fn applied_at(&self) -> Option<Timestamp> {
        match &self.installer {
            InstallerState::Found { desired, object } if desired.is_application() => {
                self.application(desired, object).applied_at()
            }
            InstallerState::Found { object, .. } => HelmRelease { object }.applied_at(),
            InstallerState::Unavailable | InstallerState::Unusable(_) => self.cluster.written_at(),
        }
    }

    /// Returns the `applied` check for both steps. `owner_check` is the result for `owner` alone.
    pub fn check_applied(&self, owner: &ControllerState<'_>, owner_check: Check) -> Check {
        let (release_check, has_values) = match &self.installer {
            InstallerState::Unavailable => return self.check_without_installer(),
            InstallerState::Unusable(check) => (check.clone(), false),
            InstallerState::Found { desired, object } if desired.has_values_in(&object["spec"]) => {
                (self.check_installer(desired, object), true)
            }
            InstallerState::Found { desired, .. } => {
                let message = format!("`{}` does not have the Helm values of Git", desired.id);
                let check = Check::waiting(CheckName::Applied, message);
                (check.hint(Hint::switch(Flag::RECONCILE)), false)
            }
        };

        if self.can_ignore_owner(owner, &owner_check, has_values) {
            return release_check;
        }
        if owner_check.outcome == Outcome::Passed {
            let message = format!("{}; {}", owner_check.message, release_check.message);
            return Check {
                message,
                ..release_check
            };
        }

        // Report the worse check. On a tie, report the release if it has the new values, because an
        // owner that waits for healthy objects is held up by the release, not the reverse.
        let is_release_worse = release_check.outcome > owner_check.outcome;
        if is_release_worse || (has_values && release_check.outcome == owner_check.outcome) {
            release_check
        } else {
            owner_check
        }
    }

    /// Replaces the hint of the `intended` check if `--reconcile` cannot reach the release.
    pub fn adjust_intended(&self, check: Check) -> Check {
        let has_no_installer = matches!(self.installer, InstallerState::Unavailable);
        if has_no_installer && check.outcome == Outcome::Waiting {
            check.hint(self.deployment_advice())
        } else {
            check
        }
    }

    fn can_ignore_owner(
        &self,
        owner: &ControllerState<'_>,
        check: &Check,
        has_values: bool,
    ) -> bool {
        let root = &self.desired.root;
        match owner {
            ControllerState::Unknown => true,
            _ if root.owner.is_some() => remote_controller(owner, root).is_some(),
            // An owner that Git does not declare may follow another repository.
            _ => has_values && check.outcome != Outcome::Passed,
        }
    }

    fn check_installer(&self, desired: &DesiredInstaller<'_>, object: &Value) -> Check {
        let check = if desired.is_application() {
            self.application(desired, object).check(&self.cluster)
        } else {
            HelmRelease { object }.check(&self.cluster)
        };

        // A controller does not notice `helm rollback` before its next reconciliation.
        match self.cluster.find_rollback() {
            Some(rollback) if check.outcome != Outcome::Failed => {
                rollback.hint(Hint::switch(Flag::RECONCILE))
            }
            _ => check,
        }
    }

    fn check_without_installer(&self) -> Check {
        let rollback = self.cluster.find_rollback();
        let check =
            rollback.unwrap_or_else(|| self.cluster.check("its Helm release is deployed again"));
        if matches!(check.outcome, Outcome::Waiting | Outcome::Failed) && check.hint.is_none() {
            check.hint(self.deployment_advice())
        } else {
            check
        }
    }

    fn deployment_advice(&self) -> String {
        match self.desired.cluster.backup_source.installer_manifest() {
            Some((id, _)) => format!("sync `{id}` on the site that manages this one"),
            None => RUN_DEPLOYMENT.to_owned(),
        }
    }

    fn application<'b>(
        &'b self,
        desired: &'b DesiredInstaller<'b>,
        object: &'b Value,
    ) -> ChartApplication<'b> {
        ChartApplication::new(desired, object, self.desired.name())
    }
}

impl<'a> InstallerState<'a> {
    fn find(desired: DesiredInstaller<'a>, live: &'a LiveData) -> Self {
        let id = &desired.id;
        let wrong_site = |message: String| {
            let check = Check::failed(CheckName::Applied, message);
            Self::Unusable(check.hint(Hint::flag(Flag::CONTEXT, placeholder("NAME"))))
        };

        match live.objects.get(id) {
            Some(ReadResult::Found(object)) if !is_different_owner(desired.manifest, object) => {
                Self::Found { desired, object }
            }
            _ if desired.deploys_remotely() => Self::Unavailable,
            Some(ReadResult::Found(_)) => wrong_site(format!(
                "`{id}` on this cluster installs another chart, or on another cluster, than Git says"
            )),
            Some(ReadResult::Unread(error)) => {
                Self::Unusable(Check::unread(CheckName::Applied, &format!("`{id}`"), error))
            }
            Some(ReadResult::Absent(_)) | None => wrong_site(format!(
                "`{id}`, which installs the database according to Git, is not on this cluster"
            )),
        }
    }
}
