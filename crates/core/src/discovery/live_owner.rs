//! Reads what a live Flux Kustomization or Argo CD Application applies.

use leeward_kustomize::files::Files;
use leeward_kustomize::{Cache, Options, Restrictor};
use serde_json::{Value, json};

use super::folder_sync::{ManifestScope, SyncSpec};
use super::{
    BuildSettings, Controller, PreparedBuild, TransformEffect, argo, flux, kustomization, resolve,
};
use crate::failure::Failure;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// A path that a live object applies from some repository.
pub(crate) struct LiveSync(SyncSpec);

impl LiveSync {
    /// Returns one sync for each source that has a path.
    pub(crate) fn from_owner(owner: &Value) -> Vec<Self> {
        let no_file = RepoPath::default();
        let mut specs = argo::read_sync_specs(owner, &no_file);
        specs.extend(flux::read_sync_spec(owner, &no_file));
        specs.into_iter().map(Self).collect()
    }

    pub(crate) fn path(&self) -> &str {
        &self.0.path
    }

    pub(crate) fn folder(&self) -> Result<RepoPath, Failure> {
        RepoPath::parse_deployed(&self.0.path)
    }

    /// Returns the URL and the revision of an Application's source. Flux has them in another object.
    pub(crate) fn argo_source(&self) -> Option<(String, Revision)> {
        let revision = self.0.revision.clone()?;
        (self.0.owner.controller == Controller::ArgoCd)
            .then(|| (self.0.source.display_name(), revision))
    }

    /// Returns the field that makes Argo CD ignore a kustomization.
    pub(crate) fn forced_plain_by(&self) -> Option<&str> {
        self.0.forced_plain_by.as_deref()
    }

    /// Returns a field that sets the backup settings of `cluster`, or keeps them from being applied.
    pub(crate) fn overriding_field(
        &self,
        files: &dyn Files,
        root: &RepoPath,
        cluster: &Value,
    ) -> anyhow::Result<Option<String>> {
        let mut transforms = self.0.owner.transforms.iter();
        if let Some(rule) = transforms.find(|rule| rule.effect == TransformEffect::BackupBlock) {
            return Ok(Some(rule.field.clone()));
        }

        // The live cluster already has the effect of each patch, so applying the patch again may
        // change nothing. Replace its backup settings with a placeholder instead. A patch that adds
        // or replaces backup settings then changes the placeholder, or fails on it.
        let mut probe = cluster.clone();
        probe["spec"]["backup"] = json!({"leeward": "placeholder"});
        let settings = BuildSettings::read(files, &self.0.owner, root)?;
        let mut fields = settings.fields();
        let field = fields.find(|field| !keeps_backup(&settings.only(field), files, &probe));
        Ok(field.map(str::to_owned))
    }

    /// Returns whether the sync applies `root`, provided that `files` are those of its repository.
    pub(crate) fn applies(&self, files: &dyn Files, root: &RepoPath) -> anyhow::Result<bool> {
        match self.reaches(files, root) {
            // The path is unusable, for example a link that leaves the repository.
            Err(error) if error.is::<Failure>() => Ok(false),
            result => result,
        }
    }

    fn reaches(&self, files: &dyn Files, root: &RepoPath) -> anyhow::Result<bool> {
        let path = self.folder()?;
        let Some(folder) = resolve(files, &path)?.map(|resolved| resolved.real) else {
            return Ok(false);
        };
        if folder == *root {
            return Ok(true);
        }

        match self.0.scope {
            ManifestScope::FolderOnly => Ok(false),
            ManifestScope::Recursive => Ok(root.is_in(&folder)),
            ManifestScope::FluxGenerated => {
                // Flux does not look below a folder that has a kustomization.
                for parent in root.ancestors().filter(|parent| parent != root) {
                    if kustomization::find_in_folder(files, &parent)?.is_some() {
                        return Ok(false);
                    }
                    if parent == folder {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
        }
    }
}

/// Returns whether `cluster` builds with `settings`, and keeps its `spec.backup`.
fn keeps_backup(settings: &BuildSettings, files: &dyn Files, cluster: &Value) -> bool {
    let Ok(PreparedBuild { files, folder }) = settings.prepare_text(files, cluster.to_string())
    else {
        return false;
    };
    let options = Options {
        restrictor: Restrictor::None,
        ..Options::default()
    };

    leeward_kustomize::build(&files, folder.as_str(), &options, &Cache::default()).is_ok_and(
        |built| {
            let mut objects = built.objects.iter();
            objects.any(|object| object.to_json()["spec"]["backup"] == cluster["spec"]["backup"])
        },
    )
}
