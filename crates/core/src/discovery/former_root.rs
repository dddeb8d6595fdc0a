//! Describes a root as versions up to 0.4.0 saw it, which gives its clusters their
//! [former ids](crate::model::former_ids).

use leeward_kustomize::files::Files;

use super::{BuildSettings, Controller, Inventory, Owner, Root};
use crate::model::flux::FluxObject;
use crate::model::former_ids::NameAffixes;

/// A root whose clusters may have had other ids.
pub struct FormerRoot {
    /// The root with only the owners that those versions recognized. They did not apply an owner's
    /// build settings.
    pub root: Root,
    pub affixes: NameAffixes,
    /// Whether the owner replaces names or namespaces. Otherwise it only fills in a missing namespace.
    pub renames: bool,
}

impl Inventory {
    /// Returns `None` if the clusters of `root` have always had their ids.
    ///
    /// # Errors
    /// Fails if a file that overrides the owner's settings cannot be read.
    pub fn former_root(
        &self,
        files: &dyn Files,
        root: &Root,
    ) -> anyhow::Result<Option<FormerRoot>> {
        let Some(owner) = &root.owner else {
            return Ok(None);
        };
        let was_known =
            |owner: &Owner| !self.is_generated(root, owner) && !is_relocated(root, owner);

        let settings = BuildSettings::of_root(files, root)?;
        let text = |field| settings.text(field).unwrap_or_default().to_owned();
        let affixes = NameAffixes {
            prefix: text("namePrefix"),
            suffix: text("nameSuffix"),
        };
        // The `targetNamespace` of a known Kustomization has always been applied.
        let replaces_namespace = settings.text("namespace").is_some()
            && (owner.controller == Controller::ArgoCd || !was_known(owner));
        let renames = replaces_namespace || affixes != NameAffixes::default();
        if !renames && root.owners().all(was_known) {
            return Ok(None);
        }

        let mut known = root.owners().filter(|owner| was_known(owner));
        let mut former = root.with_only_owner(known.next());
        former.other_owners = known.cloned().collect();
        Ok(Some(FormerRoot {
            root: former,
            affixes,
            renames,
        }))
    }

    fn is_generated(&self, root: &Root, owner: &Owner) -> bool {
        let mut installations = self.installations(&root.path).iter();
        installations
            .any(|installation| installation.is_generated && installation.owner.is_same(owner))
    }
}

/// Returns whether a Kustomization reads the root from another path of an artifact.
fn is_relocated(root: &Root, owner: &Owner) -> bool {
    let kustomization = FluxObject(&owner.manifest);
    let is_artifact = kustomization
        .source()
        .is_some_and(|source| source.kind != "GitRepository");
    let path = kustomization.folder().unwrap_or_default();
    owner.controller == Controller::Flux && is_artifact && !root.path.is_in(&path)
}
