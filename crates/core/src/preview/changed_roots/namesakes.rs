//! Several sites can deploy the same folder through owners of the same name, called *namesakes*.
//! This module decides which of them runs on the site that is being read.

use serde_json::Value;

use super::ChangedRoot;
use crate::discovery::build_settings::FLUX_BUILD_FIELDS;
use crate::discovery::{Deployers, Owner, SiteOwner};
use crate::model::finding::{Finding, ids};
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::preview::is_different_owner;

/// What distinguishes an owner from those of the same name on other sites.
pub struct SiteMarks {
    root: RepoPath,
    /// The owner in the base, with the variables of its site.
    owner: Owner,
    /// The bootstrap owner of each site that runs `owner`. A bootstrap owner applies the site's
    /// entry point, and so identifies the site. Empty unless each of these sites has one.
    bootstrap_owners: Vec<Value>,
    /// The manifests of the root's other owners that have the same name.
    namesakes: Vec<Value>,
}

impl SiteMarks {
    /// Returns `None` if no other owner of `root` has the same name.
    pub fn find(base: &Deployers, root: &RepoPath, owner: &Owner) -> Option<Self> {
        let (own, namesakes): (Vec<&SiteOwner>, Vec<&SiteOwner>) = (base.owners(root).iter())
            .filter(|other| other.owner.is_same(owner))
            .partition(|other| other.owner == *owner);
        if namesakes.is_empty() {
            return None;
        }

        let bootstrap_owners: Option<Vec<Value>> = own
            .iter()
            .map(|entry| base.bootstrap_owner(&entry.site).cloned())
            .collect();
        Some(Self {
            root: root.clone(),
            owner: owner.clone(),
            bootstrap_owners: bootstrap_owners.unwrap_or_default(),
            namesakes: (namesakes.iter())
                .map(|other| other.owner.manifest.clone())
                .collect(),
        })
    }

    /// Returns the objects to read besides the owner itself.
    pub fn objects_to_read(&self) -> impl Iterator<Item = ObjectId> {
        self.bootstrap_owners.iter().map(id_of)
    }

    /// Returns whether the preview should leave out `change` because it is meant for another site.
    /// That is the case if `change` belongs to this owner, and `live` shows that the site being
    /// read runs one of its namesakes instead.
    pub(super) fn is_for_other_site(&self, change: &ChangedRoot, live: &LiveData) -> bool {
        let is_own_change = change.built.path == self.root
            && change.owner_before.as_ref() == Some(&self.owner.manifest_with_variables());
        is_own_change && (self.has_other_bootstrap(live) || self.has_other_settings(live))
    }

    /// Returns whether each of the owner's bootstrap owners exists in `live`, but with another
    /// folder or target cluster than in Git.
    fn has_other_bootstrap(&self, live: &LiveData) -> bool {
        let is_replaced =
            |own: &Value| find_live(live, own).is_some_and(|found| is_different_owner(own, found));
        !self.bootstrap_owners.is_empty() && self.bootstrap_owners.iter().all(is_replaced)
    }

    /// Returns whether the live owner has the settings of a namesake instead of this owner's.
    fn has_other_settings(&self, live: &LiveData) -> bool {
        let Some(found) = find_live(live, &self.owner.manifest) else {
            return false;
        };
        let has_live_settings = |manifest: &Value| settings(manifest) == settings(found);
        !has_live_settings(&self.owner.manifest) && self.namesakes.iter().any(has_live_settings)
    }
}

/// Returns a note that names the owner of `change`, so that the reader can tell several previews of
/// one root apart. Returns `None` if `change` has no owner, or if no other entry of `all` has the
/// same root.
pub fn note_owner_of_shared_root(change: &ChangedRoot, all: &[ChangedRoot]) -> Option<Finding> {
    let owner = change.root.owner.as_ref()?;
    let mut same_root = all
        .iter()
        .filter(|other| other.root.path == change.root.path);
    same_root.nth(1)?;

    let message = format!("for `{}` in `{}`", owner.display_name, owner.file);
    Some(Finding::note(ids::ROOT_SHARED, message))
}

fn id_of(manifest: &Value) -> ObjectId {
    Object::new(manifest.clone()).id
}

fn find_live<'a>(live: &'a LiveData, manifest: &Value) -> Option<&'a Value> {
    live.objects
        .get(&id_of(manifest))
        .and_then(ReadResult::found)
}

/// Returns the fields that decide what an owner applies, and to which the API server adds no defaults.
fn settings(manifest: &Value) -> Vec<&Value> {
    let spec = &manifest["spec"];
    let mut values = Vec::from(FLUX_BUILD_FIELDS.map(|name| &spec[name]));
    values.extend([
        &spec["postBuild"]["substitute"],
        &spec["commonMetadata"],
        &spec["source"]["kustomize"],
        &spec["destination"]["namespace"],
    ]);
    values
}
