//! Collects the built roots (deployed folders) of a preview, and separates those that can be compared
//! with a site from those whose site is not known.

use leeward_adapters::errors::error_messages;
use leeward_core::discovery::Root;
use leeward_core::failure::{Failure, hint_of, kind_of};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::name::parse_object_name;
use leeward_core::model::object::ObjectId;
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::{ChangedRoot, SiteMarks};
use leeward_core::preview::{self, ReleaseChange, RootChange};
use serde_json::Value;

use super::source::assumed_scope;
use super::units::{Certainty, Unit};
use super::unowned::unknown_effect_warning;

/// The roots that change, with their objects in both revisions.
#[derive(Default)]
pub(super) struct BuiltChanges {
    /// The changes whose site is known.
    pub(super) changed: Vec<ChangedRoot>,
    /// The changes whose site is not known.
    pub(super) git_only: Vec<ChangedRoot>,
    pub(super) site_marks: Vec<SiteMarks>,
    /// The clusters that Helm releases create in the head revision.
    pub(super) helm_clusters: Vec<Cluster>,
    pub(super) findings: Vec<Finding>,
    /// The error of the first root that could not be built.
    pub(super) failure: Option<Failure>,
    /// The number of roots that do not build in the head revision.
    pub(super) broken_root_count: usize,
}

impl BuiltChanges {
    /// Adds a root that builds in both revisions, for one of its owners.
    pub(super) fn add(&mut self, unit: &Unit, built: RootChange, releases: Vec<ReleaseChange>) {
        let Unit { before, after, .. } = unit.clone();
        let Some(mut change) = ChangedRoot::new(before, after, built, releases) else {
            return;
        };

        let changes = match &unit.certainty {
            Certainty::Deployed => return self.changed.push(change),
            Certainty::Unowned => &mut self.git_only,
            Certainty::Generated(reason) => {
                self.add_finding(unsettled_owner_note(&change.root, reason));
                drop_unsettled_owner(&mut change);
                // The site of a database cluster is known from `leeward.yaml` or from the flags.
                if change.has_cluster() {
                    &mut self.changed
                } else {
                    &mut self.git_only
                }
            }
        };
        // Without a known owner, equal builds cannot be told apart, so keep only one.
        if changes.iter().all(|other| other.built != change.built) {
            changes.push(change);
        }
    }

    /// Leaves out the differences in Git that the preview of a known site shows too.
    pub(super) fn remove_repeated_git_changes(&mut self) {
        let is_shown = |built: &RootChange| self.changed.iter().any(|other| other.built == *built);
        self.git_only.retain(|change| !is_shown(&change.built));
    }

    /// Leaves out the changes whose site is not known, for a preview of selected clusters.
    pub(super) fn skip_git_only(&mut self) {
        let skipped = std::mem::take(&mut self.git_only);
        let mut paths: Vec<String> = (skipped.iter())
            .map(|change| format!("`{}`", change.built.path))
            .collect();
        paths.dedup();

        if !paths.is_empty() {
            let message = format!(
                "these paths change too, but are not previewed: {}",
                paths.join(", ")
            );
            self.add_finding(Finding::note(ids::ROOTS_NOT_CHOSEN, message));
        }
    }

    /// Adds a finding, unless another owner of the same root has caused the same one.
    fn add_finding(&mut self, finding: Finding) {
        if !self.findings.contains(&finding) {
            self.findings.push(finding);
        }
    }

    /// Records that a folder without a known owner does not build. Its real owner may build it with
    /// other settings, or nothing may deploy it, so this is no failure.
    pub(super) fn add_unknown_effect(&mut self, path: &RepoPath, error: &anyhow::Error) {
        self.add_finding(unknown_effect_warning(path, error));
    }

    pub(super) fn add_build_error(&mut self, path: &RepoPath, error: &anyhow::Error) {
        let reason = error_messages(error).join(": ");
        let hint = hint_of(error).cloned();

        let finding = Finding::warn(
            ids::ROOT_UNBUILT,
            format!("`{path}` is not previewed: {reason}"),
        );
        self.add_finding(Finding {
            hint: hint.clone(),
            ..finding
        });

        self.failure.get_or_insert(Failure {
            kind: kind_of(error),
            message: format!("`{path}` could not be built: {reason}"),
            hint,
        });
    }
}

/// Handles an Application that an `ApplicationSet` generates, and that leeward cannot fully resolve
/// from Git. Moves the objects into its destination namespace if that is known. Then removes it as
/// the owner, because no live object can be found by its name.
fn drop_unsettled_owner(change: &mut ChangedRoot) {
    let before = change.owner_before.take();
    let after = change.root.owner.take().map(|owner| owner.manifest);

    let built = &mut change.built;
    for (objects, owner) in [(&mut built.before, before), (&mut built.after, after)] {
        let has_known_namespace = |manifest: &Value| {
            let namespace = manifest["spec"]["destination"]["namespace"].as_str();
            namespace.is_some_and(|namespace| parse_object_name("namespace", namespace).is_ok())
        };
        let owner = owner.filter(has_known_namespace);
        let scope = |id: &ObjectId| Some(assumed_scope(id));
        *objects = preview::resolve_namespaces(std::mem::take(objects), owner.as_ref(), &scope);
    }
}

fn unsettled_owner_note(root: &Root, reason: &str) -> Finding {
    let set = root.owner.as_ref().map_or("", |owner| &owner.display_name);
    let message = format!(
        "Git does not show where `{set}` deploys `{}`: {reason}",
        root.path
    );
    Finding::note(ids::OWNER_GENERATED, message)
}
