//! Reads from a proposal branch the options with which it was probably proposed. Git does not record
//! flags, so the caller has to check that a plan with these options gives the branch.

use leeward_adapters::git::{Base, Commit};
use leeward_core::model::incident::{Action, FoundIncident, Stage};
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::setting::Setting;
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::TargetSyntax;
use leeward_core::plan::{StorageScope, target_from_patch};
use leeward_core::render::json_patch;
use leeward_core::render::overlay::ActivationMethod;
use leeward_kustomize::files::Files as _;

use crate::state::Workspace;
use crate::state::incidents::read_overlays;
use crate::workflow::recovery::{KeyOptions, RecoveryRequest};

/// The files of one stage on its branch.
pub(super) struct BranchFiles<'a> {
    workspace: &'a Workspace,
    tip: &'a Commit,
    stage: Stage,
    /// The overlays of the proposed clusters. A cleanup has none.
    pub(super) overlays: Vec<FoundIncident>,
}

/// The options that `incident.yaml` does not show.
#[derive(Clone, Default, PartialEq)]
pub(super) struct ImplicitOptions {
    retention: Option<u32>,
    is_only_storage: bool,
    inline_target: Option<Target>,
}

impl ImplicitOptions {
    pub(super) fn apply_to(self, request: &mut RecoveryRequest) {
        // Anyone may push a branch. So use no keys if only the branch defines the S3 target, and
        // its server gets no signed request.
        if matches!(self.inline_target, Some(Target::S3(_))) {
            request.keys = KeyOptions::default();
        }
        request.target.inline = self.inline_target;
        request.target.retention = self.retention;
        request.selection.scope = if self.is_only_storage {
            StorageScope::OnlyStorage
        } else {
            StorageScope::Endpoint
        };
    }
}

impl<'a> BranchFiles<'a> {
    /// Reads the overlays of the incident and the clusters that `request` names.
    pub(super) fn read(
        workspace: &'a Workspace,
        tip: &'a Commit,
        request: &RecoveryRequest,
    ) -> anyhow::Result<Self> {
        let stored = match &request.incident.id {
            Some(id) => read_overlays(&workspace.repository()?.tree(tip)?, id)?,
            None => Vec::new(),
        };
        let mut overlays = workspace.base()?.update_overlays(stored);
        overlays.retain(|FoundIncident { incident, .. }| {
            let mut names = request.selection.clusters.iter();
            names.any(|name| incident.cluster.matches_selector(name))
        });
        Ok(Self {
            workspace,
            tip,
            stage: request.incident.stage,
            overlays,
        })
    }

    /// Returns an overlay if the branch opens an incident. Later stages take their options from the base.
    pub(super) fn first_stage(&self) -> Option<&FoundIncident> {
        self.overlays
            .first()
            .filter(|_| self.stage == Stage::Protect)
    }

    /// Returns the reason why only a person may propose this change again, if there is one.
    pub(super) fn find_manual_reason(&self) -> Option<&'static str> {
        let incident = &self.first_stage()?.incident;
        if incident.action == Action::Rotate {
            return Some("a key rotation may include Secrets, which leeward cannot write again");
        }

        let settings = RepairSettings::from_recorded(&incident.settings);
        let needs_trust = settings.get(Setting::Endpoint).is_some()
            || settings.get(Setting::VerifyTls) == Some("false");
        needs_trust
            .then_some("leeward takes neither a new endpoint nor `verifyTLS: false` from a branch")
    }

    /// Sets the options that the files show. `ancestor` is where the branch left the base.
    pub(super) fn apply_explicit_options(
        &self,
        ancestor: &Commit,
        request: &mut RecoveryRequest,
    ) -> anyhow::Result<()> {
        let Some(FoundIncident { incident, .. }) = self.first_stage() else {
            return Ok(());
        };
        request.incident.action = Some(incident.action);
        request.repair.settings = RepairSettings::from_recorded(&incident.settings);
        if !incident.action.is_in_place() {
            request.target.name = Some(incident.destination.target.clone());
        }

        let repository = self.workspace.repository()?;
        let (before, after) = (repository.tree(ancestor)?, repository.tree(self.tip)?);
        let mut appended_count = 0;
        for overlay in &self.overlays {
            let root = overlay.incident.cluster.id().root;
            for name in ["kustomization.yaml", "kustomization.yml", "Kustomization"] {
                let path = root.join(name)?;
                if after.entry(path.as_str())?.is_none() {
                    continue;
                }
                request.create_kustomization |= before.entry(path.as_str())?.is_none();
                let [_, patch_entry] = overlay.activation_entries();
                if String::from_utf8_lossy(&after.read(path.as_str())?).contains(&patch_entry) {
                    appended_count += 1;
                }
            }
        }
        if appended_count == self.overlays.len() {
            request.methods = &[ActivationMethod::Append];
        }
        Ok(())
    }

    /// Returns the options to try if the defaults do not give the branch.
    pub(super) fn list_implicit_options(&self) -> anyhow::Result<Vec<ImplicitOptions>> {
        let Some(first) = self.first_stage() else {
            return Ok(Vec::new());
        };
        let has_one_storage =
            |overlay: &FoundIncident| overlay.incident.affected.storages.len() == 1;
        let with_named_target = ImplicitOptions {
            retention: self.read_retention()?,
            is_only_storage: self.overlays.iter().all(has_one_storage),
            inline_target: None,
        };
        let with_inline_target = ImplicitOptions {
            inline_target: self.read_target(first)?,
            ..with_named_target.clone()
        };

        let mut options = vec![with_named_target, with_inline_target];
        options.dedup();
        options.retain(|options| *options != ImplicitOptions::default());
        Ok(options)
    }

    /// Returns the number of backups that each moved schedule keeps, if it is the same for all.
    fn read_retention(&self) -> anyhow::Result<Option<u32>> {
        let deployment = self.workspace.deployment(&Base {
            commit: self.tip.clone(),
            name: self.tip.id.clone(),
        });
        let clusters = &deployment.clusters()?.clusters;

        let mut counts = Vec::new();
        for FoundIncident { incident, .. } in &self.overlays {
            let cluster = clusters
                .iter()
                .find(|cluster| incident.cluster.matches_id(&cluster.id));
            let Some(cluster) = cluster.filter(|_| incident.action.is_outage()) else {
                return Ok(None);
            };
            for moved in &incident.schedules {
                let schedule = cluster.backup.schedule(&moved.new_name);
                counts.push(schedule.and_then(|schedule| schedule.retention().0));
            }
        }
        counts.dedup();
        Ok(match counts[..] {
            [Some(count @ 1..)] => Some(u32::try_from(count)?),
            _ => None,
        })
    }

    /// Reconstructs the target from the patch of an overlay. Returns `None` if the patch adds no
    /// storage.
    fn read_target(&self, overlay: &FoundIncident) -> anyhow::Result<Option<Target>> {
        let FoundIncident { folder, incident } = overlay;
        let tree = self.workspace.repository()?.tree(self.tip)?;
        let bytes = tree.read(folder.join("backup-patch.yaml")?.as_str())?;
        let Some(patch) = json_patch::parse(&bytes).filter(|_| !incident.action.is_in_place())
        else {
            return Ok(None);
        };

        let operations = json_patch::backup_operations(&patch).into();
        let current = incident.cluster.id();
        let former = self.workspace.base()?.former_id(&current);
        let entry = std::iter::once(current).chain(former).find_map(|id| {
            [true, false].into_iter().find_map(|has_name_clash| {
                target_from_patch(&operations, incident, &id, has_name_clash)
            })
        });
        let name = &incident.destination.target;
        Ok(entry
            .map(|entry| entry.to_target(name, TargetSyntax::Fields))
            .transpose()?)
    }
}
