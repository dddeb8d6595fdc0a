//! Decides what to suspend for a cluster from a Helm release.

use serde_json::json;

use super::kubectl::Kubectl;
use super::reconciler::Reconciler;
use super::script::ScriptBlock;
use super::suspension::{
    Suspender, Suspension, add_source_checks, check_single_site, merge_patch, require_confirmation,
};
use crate::discovery::{Controller, Owner, Root};
use crate::failure::Failure;
use crate::model::argo::SKIP_RECONCILE;
use crate::model::backup_source::BackupSource;
use crate::model::flux::FLUX_RECONCILE;
use crate::model::helm::{Installer, Release};
use crate::model::object::{Object, ObjectId};

const RELEASE_REMINDER: &str =
    "echo 'Unknown installer: the next Helm upgrade can revert this change.' >&2";

impl Suspender<'_> {
    /// Like [`Self::add_commands`], for a cluster from a Helm release. Its `HelmRelease` or
    /// Application is suspended, and so is each parent that would undo that.
    pub(super) fn add_release_commands(
        &self,
        block: &mut ScriptBlock,
        root: &Root,
        source: &BackupSource,
        release: &Release,
        cluster: &ObjectId,
        cluster_kubectl: Kubectl<'_>,
    ) -> Result<(), Failure> {
        let installations = if root.is_values_file() {
            self.parents.applying(&release.file).to_vec()
        } else {
            Vec::from_iter(self.inventory.installations(&root.path))
        };
        check_single_site(root, &installations)?;
        block
            .checks
            .push(cluster_kubectl.command("get", cluster, &["-o", "name"])?);

        let (controller, id) = match &release.installer {
            Installer::Flux(id) => (Controller::Flux, id),
            Installer::ArgoCd(id) => (Controller::ArgoCd, id),
            Installer::Other => {
                block.notes.push(
                    "Git does not say what installs this Helm release. Stop it first: an upgrade with the old values can revert this change."
                        .to_owned(),
                );
                block.commands.push(RELEASE_REMINDER.to_owned());
                return Ok(());
            }
        };

        let value = (release.reader.as_ref().or(source.document()))
            .cloned()
            .unwrap_or_default();
        if value["kind"] != id.kind.as_str() {
            block.notes.extend([
                format!("An ApplicationSet generates `{id}`, which would revert this change. Suspend it first:"),
                format!("set {SKIP_RECONCILE}=true as its annotation, and remove that after the merge."),
            ]);
            require_confirmation(block);
            return Ok(());
        }
        let installer = Owner {
            controller,
            display_name: id.to_string(),
            file: root.path.clone(),
            manifest: value.clone(),
            namespace: None,
            substitution: None,
            transforms: Vec::new(),
            suspension_reason: None,
        };
        let is_remote = installer.deploys_remotely();
        let reconciler = Reconciler {
            controller,
            object: Object {
                id: id.clone(),
                value,
            },
            parent: installations.first().copied(),
        };

        // A `HelmRelease` names no folder, so only its parent shows which site this is.
        for parent in installations.iter().filter(|parent| !parent.is_generated) {
            let parent_reconciler = self.parents.resolve(parent);
            let is_parent_remote = is_remote || parent.owner.deploys_remotely();
            let kubectl = self.kubectl_for(
                &parent_reconciler.object.id,
                is_parent_remote,
                cluster_kubectl,
            )?;
            add_source_checks(block, &parent_reconciler, kubectl)?;
        }

        let is_skipped_by_flux = reconciler.needs_flux_annotation();
        let parents = reconciler.overriding_parent().into_iter();
        let mut suspensions = self.find_suspensions(parents, is_remote)?;
        suspensions.insert(
            0,
            Suspension {
                reconciler,
                is_remote,
            },
        );
        self.add_suspensions(block, suspensions, cluster_kubectl)?;

        // If the values are in a file of their own, the merge does not change the Application that
        // reads them. So no parent has to update that Application before it is resumed.
        if release.reader.is_some() {
            return Ok(());
        }

        // If the release were resumed with the old values, it would revert the patch. So its
        // parents have to deliver the merged values first. The first command in `resume` is for the
        // release itself. The others resume the parents, and move to the earlier step.
        block.update_release = block.resume.split_off(1);
        if is_skipped_by_flux {
            let kubectl = self.kubectl_for(id, is_remote, cluster_kubectl)?;
            let lift = json!({"metadata": {"annotations": {FLUX_RECONCILE: null}}});
            block.update_release.push(merge_patch(kubectl, id, &lift)?);
        }
        Ok(())
    }
}
