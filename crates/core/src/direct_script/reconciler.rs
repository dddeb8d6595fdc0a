//! A Flux Kustomization or Argo CD Application, and the patches that suspend and resume it.

use serde_json::{Value, json};

use crate::discovery::{Controller, Installation};
use crate::model::argo::{SKIP_RECONCILE, argo_sources};
use crate::model::flux::{FLUX_RECONCILE, FluxObject};
use crate::model::object::{Object, ObjectId};

/// A Kustomization or Application as it is deployed.
pub(super) struct Reconciler<'a> {
    pub(crate) controller: Controller,
    pub(crate) object: Object,
    /// The Kustomization or Application that deploys this one, if it is in the repository.
    pub(crate) parent: Option<&'a Installation>,
}

impl<'a> Reconciler<'a> {
    /// Returns the merge patch that suspends reconciliation.
    pub(super) fn suspend_patch(&self) -> Value {
        let mut patch = match self.controller {
            Controller::Flux => json!({"spec": {"suspend": true}}),
            Controller::ArgoCd => {
                json!({"metadata": {"annotations": {SKIP_RECONCILE: "true"}}})
            }
        };

        if self.needs_flux_annotation() {
            patch["metadata"]["annotations"][FLUX_RECONCILE] = "disabled".into();
        }

        patch
    }

    /// Returns the merge patch that restores the values of Git, so a suspension that Git declares
    /// stays.
    pub(super) fn resume_patch(&self) -> Value {
        let declared = self.declared_suspension();
        let mut patch = match self.controller {
            Controller::Flux => json!({"spec": {"suspend": declared}}),
            // Without the refresh, Argo CD may sync the revision that it cached before the merge.
            Controller::ArgoCd => json!({
                "metadata": {"annotations": {SKIP_RECONCILE: declared, "argocd.argoproj.io/refresh": "hard"}},
            }),
        };

        if self.needs_flux_annotation() {
            patch["metadata"]["annotations"][FLUX_RECONCILE] =
                self.annotation(FLUX_RECONCILE).clone();
        }

        patch
    }

    /// Returns the parent if it would undo the suspension, and so has to be suspended too.
    ///
    /// A Flux parent never does, because it obeys [`FLUX_RECONCILE`]. An Argo CD parent does if it
    /// replaces the whole object, or if it sets the suspension field: from Git, or possibly through
    /// its own kustomize settings (`transforms`).
    pub(super) fn overriding_parent(&self) -> Option<&'a Installation> {
        let parent = self
            .parent
            .filter(|parent| parent.owner.controller == Controller::ArgoCd)?;
        let options = [
            &parent.owner.manifest["spec"]["syncPolicy"]["syncOptions"],
            self.annotation("argocd.argoproj.io/sync-options"),
        ];
        let replaces_object = options
            .iter()
            .any(|options| options.to_string().contains("Replace=true"));
        let may_set_field =
            !self.declared_suspension().is_null() || !parent.owner.transforms.is_empty();

        (replaces_object || may_set_field).then_some(parent)
    }

    /// Returns the source of a Flux Kustomization.
    pub(super) fn flux_source(&self) -> Option<ObjectId> {
        FluxObject(&self.object.value).source()
    }

    /// Returns whether a Flux parent might reset the suspension.
    pub(super) fn needs_flux_annotation(&self) -> bool {
        let has_flux_parent = self
            .parent
            .is_some_and(|parent| parent.owner.controller == Controller::Flux);
        // A parent in another repository is not known. A Flux Kustomization is likely to have one,
        // and any parent would restore a value that Git declares.
        let may_have_unknown_parent =
            self.controller == Controller::Flux || !self.declared_suspension().is_null();

        has_flux_parent || may_have_unknown_parent
    }

    /// Returns the value that Git gives the suspension field, or null if it gives none.
    fn declared_suspension(&self) -> &Value {
        match self.controller {
            Controller::Flux => &self.object.value["spec"]["suspend"],
            Controller::ArgoCd => self.annotation(SKIP_RECONCILE),
        }
    }

    fn annotation(&self, key: &str) -> &Value {
        &self.object.value["metadata"]["annotations"][key]
    }
}

/// A field that names a folder to deploy.
pub(super) struct SourcePath {
    /// The field in the syntax of `kubectl wait`, such as `{.spec.source.path}`.
    pub(crate) field: String,
    pub(crate) path: String,
}

/// Returns the folders that a Kustomization or Application deploys.
pub(super) fn source_paths(manifest: &Value) -> Vec<SourcePath> {
    let spec = &manifest["spec"];
    let mut sources = argo_sources(spec);
    // A Flux Kustomization has its `path` directly in `spec`.
    sources.push(("spec".to_owned(), spec));

    sources
        .into_iter()
        .filter_map(|(field, source)| {
            Some(SourcePath {
                field: format!("{{.{field}.path}}"),
                path: source["path"].as_str()?.to_owned(),
            })
        })
        .collect()
}
