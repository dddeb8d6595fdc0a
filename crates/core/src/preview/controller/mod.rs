//! Finds the GitOps controller that applies a root (a deployed folder), and its settings. This is
//! the first step of a preview.
//!
//! The *owner* of a root is the Flux `Kustomization` or Argo CD `Application` that deploys it.
//! Settings come from the live owner if possible. If they come from Git instead, a finding says so.

pub(super) mod apply_order;
pub(super) mod built_owner;
pub(super) mod desired;
pub(super) mod ignore_rules;
pub(super) mod namespaces;
pub(super) mod owner;
mod post_build;
pub(super) mod prune;
pub(super) mod related;
pub(super) mod selector;
pub(super) mod settings;
pub(super) mod source_check;
pub(super) mod target;
pub(super) mod unmodelled;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use self::owner::{ResolvedOwner, find_live_object, is_same_owner};
use self::post_build::PostBuild;
use self::settings::Pruning;
use self::target::DeployTarget;
use crate::model::argo::ARGO_GROUP;
use crate::model::finding::{Finding, ids};
use crate::model::flux::FLUX_GROUP;
use crate::model::live::{LiveData, NamespaceSearch, ReadResult, RequestError};
use crate::model::object::{Object, ObjectId};
use crate::preview::api_server::managed_fields::field_managers;
use crate::preview::argocd::global_config::{config_map_id, infer_global_settings};
use crate::preview::argocd::settings::ArgoSettings;
use crate::preview::argocd::tracking::TRACKING_ID;
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize::{annotation, label};
use crate::preview::flux::settings::FluxSettings;
use crate::preview::{ApplyMethod, RootChange};
use crate::redact::Source;
use crate::suggestion::{Flag, Hint, placeholder};

/// The controller of one root, with its settings.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RootController {
    pub method: ApplyMethod,
    /// How the controller was identified, for display.
    pub detection_reason: String,
    /// The owner for display, such as `Kustomization flux-system/pxc`.
    pub owner: Option<String>,
    pub findings: Vec<Finding>,
    /// Why the live owner was not read. The settings are then those in Git, or unknown.
    pub read_error: Option<RequestError>,
    /// Empty unless the owner is a Kustomization.
    pub(crate) flux: FluxSettings,
    /// Empty unless the owner is an Application.
    pub(crate) argo: ArgoSettings,
    pub(crate) target: DeployTarget,
    /// The owner from which the settings were read.
    manifest: Value,
    /// Whether `manifest` is the live object.
    is_live: bool,
    /// The variables and common metadata that Flux adds after the build, according to Git alone.
    pub(crate) in_git: PostBuild,
    /// The controller with the settings of the base, if they may differ.
    previous: Option<Box<Self>>,
}

impl RootController {
    /// Records the paths that the owner's manifest points to at the base and head commits.
    #[must_use]
    pub fn with_git_owners(mut self, before: Option<&Value>, after: Option<&Value>) -> Self {
        self.target.set_folders(before, after);
        self
    }

    /// Returns the controller as it has applied the base.
    pub(crate) fn before_merge(&self) -> &Self {
        self.previous.as_deref().unwrap_or(self)
    }

    /// Returns the owner for a message, or a general phrase if it is unknown.
    pub(crate) fn describe_owner(&self) -> &str {
        self.owner.as_deref().unwrap_or("the controller's object")
    }

    /// Returns whether Git or the API server has supplied the owner's settings.
    pub(crate) fn has_settings(&self) -> bool {
        self.manifest.get("spec").is_some()
    }

    /// Returns whether those values of a `live` object that Git does not show may come from a
    /// Secret. If the owner's settings before and after the merge disagree, the more cautious
    /// result counts.
    pub(crate) fn source(&self, live: Option<&Value>) -> Source {
        match live {
            Some(object) if self.owner.is_none() => Source::without_owner(object),
            _ => {
                let of = |known: &Self| {
                    Source::of_owner(&known.manifest, known.flux.substitution.as_ref())
                };
                of(self).max(of(self.before_merge()))
            }
        }
    }

    /// Returns the JSON pointers of the labels and annotations with which the controller tracks its
    /// objects.
    pub(crate) fn tracking_pointers(&self) -> Vec<String> {
        let pointer = |section: &str, key: &str| {
            FieldPath::default()
                .child("metadata")
                .child(section)
                .child(key)
                .pointer()
        };

        match self.method {
            ApplyMethod::Flux => ["name", "namespace"]
                .map(|name| pointer("labels", &format!("{FLUX_GROUP}/{name}")))
                .to_vec(),
            ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
                let key = self
                    .argo
                    .tracking
                    .label_key
                    .as_deref()
                    .map(|key| pointer("labels", key));
                [pointer("annotations", TRACKING_ID)]
                    .into_iter()
                    .chain(key)
                    .collect()
            }
        }
    }
}

/// An owner that the tracking labels or annotations of live objects refer to.
#[derive(Debug, Clone, PartialEq, Eq)]
struct TrackedOwner {
    id: ObjectId,
    /// The labels or annotation that refer to it, for display.
    evidence: String,
}

/// Returns the objects that hold the controller's settings: the owner, its source or project, and
/// `argocd-cm`.
pub fn controller_objects_to_read(
    root_change: &RootChange,
    git_owner: Option<&Value>,
    live: &LiveData,
) -> Vec<ObjectId> {
    let owner = git_owner.map(|owner| Object::new(owner.clone()));
    let tracked = find_tracked_owner(root_change, owner.as_ref(), live);

    let mut owner_ids = Vec::new();
    owner_ids.extend(owner.as_ref().map(|owner| owner.id.clone()));
    owner_ids.extend(tracked.map(|tracked| tracked.id));

    let mut wanted = owner_ids.clone();
    for application in owner_ids.iter().filter(|id| id.group == ARGO_GROUP) {
        wanted.push(config_map_id(application.namespace.as_deref()));
    }

    if let Some(owner) = owner {
        wanted.extend(
            FluxSettings::from_kustomization(&owner.value)
                .git_source()
                .cloned(),
        );
        if owner.id.group == ARGO_GROUP {
            wanted.push(ArgoSettings::from_application(&owner.value, None).project_id());
        }
    }

    wanted.dedup();
    wanted
}

/// Identifies the controller of a root. `forced` is the method that the user chose with
/// `--controller`.
pub fn find_controller(
    git_owners: &[Value],
    live: &LiveData,
    root_change: &RootChange,
    forced: Option<ApplyMethod>,
) -> RootController {
    let git_owner = git_owners
        .iter()
        .map(|owner| Object::new(owner.clone()))
        .find(|owner| is_candidate_owner(&owner.id, forced));
    let tracked = find_tracked_owner(root_change, git_owner.as_ref(), live);
    let tracked_id = tracked
        .as_ref()
        .map(|tracked| tracked.id.clone())
        .filter(|id| is_candidate_owner(id, forced));

    // Prefer the owner in Git, unless the live objects show that the other kind of controller
    // applied them.
    let id = match (&git_owner, tracked_id) {
        (Some(owner), Some(tracked)) if owner.id.group != tracked.group => Some(tracked),
        (Some(owner), _) => Some(owner.id.clone()),
        (None, tracked) => tracked,
    };
    let Some(id) = id else {
        return controller_without_owner(root_change, live, forced);
    };

    let in_git = git_owner.filter(|owner| is_same_owner(&owner.id, &id));
    let resolved = ResolvedOwner::resolve(live, &id, in_git.as_ref().map(|owner| &owner.value));
    let evidence = match (&in_git, &tracked) {
        (_, Some(tracked)) if is_same_owner(&tracked.id, &id) => {
            format!("{} of the live objects", tracked.evidence)
        }
        (Some(_), _) => "its path in Git".to_owned(),
        _ => "the live objects".to_owned(),
    };

    let detection_reason = format!("`{id}`, found by {evidence}; settings {}", resolved.source);
    let mut controller = controller_from_owner(resolved, &id, detection_reason, root_change, live);
    let declared = in_git.as_ref().map_or(&Value::Null, |owner| &owner.value);
    controller.flux.compare_with_git(declared);
    if let Some(method) = forced.filter(|method| *method != controller.method) {
        controller.method = method;
        controller.detection_reason = format!("asked for; {}", controller.detection_reason);
    }

    controller
}

/// Returns whether the object belongs to Flux or Argo CD, and agrees with the `forced` method.
fn is_candidate_owner(id: &ObjectId, forced: Option<ApplyMethod>) -> bool {
    match id.group.as_str() {
        FLUX_GROUP => forced.is_none_or(ApplyMethod::is_flux),
        ARGO_GROUP => forced.is_none_or(ApplyMethod::is_argo_cd),
        _ => false,
    }
}

fn controller_from_owner(
    resolved: ResolvedOwner,
    id: &ObjectId,
    detection_reason: String,
    root_change: &RootChange,
    live: &LiveData,
) -> RootController {
    // An owner that neither the cluster nor Git provided has only a name and a namespace.
    let has_spec = resolved.manifest.get("spec").is_some();
    let mut flux = FluxSettings::default();
    let mut argo = ArgoSettings::default();
    let is_live = resolved.finding.is_none();
    let mut findings: Vec<Finding> = resolved.finding.into_iter().collect();

    // An unread live owner may differ from Git, so whether it prunes stays unknown.
    let is_prune_known = resolved.read_error.is_none() && has_spec;
    let method = if id.group == FLUX_GROUP {
        flux = FluxSettings::from_kustomization(&resolved.manifest);
        if !is_prune_known {
            flux.prune = Pruning::Unknown;
        }
        ApplyMethod::Flux
    } else {
        let global_config = find_live_object(live, &config_map_id(id.namespace.as_deref()));
        argo = ArgoSettings::from_application(
            &resolved.manifest,
            global_config.as_ref().ok().copied().flatten(),
        );
        if !is_prune_known {
            argo.prune = Pruning::Unknown;
        }

        // Without a spec, automated sync is unknown rather than off.
        if !has_spec {
            argo.automated = None;
            argo.pause_reason = None;
        }

        if let Some(set) = &argo.application_set {
            let message = format!(
                "`{id}` comes from `ApplicationSet {set}`: assuming the settings of its template"
            );
            findings.push(Finding::note(ids::OWNER_GENERATED, message));
        }

        if let Err(error) = global_config {
            findings.extend(infer_global_settings(
                &mut argo,
                &error,
                live_objects(git_objects(root_change), live),
            ));
        }

        if argo.has_option("ServerSideApply=true") {
            ApplyMethod::ArgoCdSsa
        } else {
            ApplyMethod::ArgoCd
        }
    };

    let owner = Some(id.to_string());
    let target = DeployTarget::from_owner(&resolved.manifest);
    RootController {
        method,
        detection_reason,
        owner,
        findings,
        read_error: resolved.read_error,
        flux,
        argo,
        target,
        manifest: resolved.manifest,
        is_live,
        ..RootController::default()
    }
}

/// Guesses the controller from the field managers of the live objects.
fn controller_without_owner(
    root_change: &RootChange,
    live: &LiveData,
    forced: Option<ApplyMethod>,
) -> RootController {
    let detected = live_objects(git_objects(root_change), live).find_map(method_from_managers);
    let (method, detection_reason) = match (forced, detected) {
        (Some(method), _) => (method, "asked for".to_owned()),
        (None, Some(method)) => (
            method,
            format!(
                "`{}` is in `metadata.managedFields`",
                method.field_manager()
            ),
        ),
        (None, None) => (
            ApplyMethod::default(),
            "not known: assuming a client-side apply".to_owned(),
        ),
    };

    let mut findings = Vec::new();
    if forced.is_none() && detected.is_none() {
        let message = "no Flux or Argo CD object is known that applies this root: choose flux, argocd or argocd-ssa";
        findings.push(
            Finding::warn(ids::CONTROLLER_UNKNOWN, message)
                .hint(Hint::flag(Flag::CONTROLLER, placeholder("CONTROLLER"))),
        );
    }

    RootController {
        method,
        detection_reason,
        findings,
        ..RootController::default()
    }
}

fn method_from_managers(value: &Value) -> Option<ApplyMethod> {
    let managers = field_managers(value)?;
    let methods = [
        ApplyMethod::Flux,
        ApplyMethod::ArgoCdSsa,
        ApplyMethod::ArgoCd,
    ];
    methods.into_iter().find(|method| {
        // The API server records a server-side apply as `Apply`, a client-side one as `Update`.
        managers.iter().any(|manager| {
            manager.name == method.field_manager() && manager.is_apply == method.is_server_side()
        })
    })
}

fn git_objects(root_change: &RootChange) -> impl Iterator<Item = &Object> {
    root_change.before.iter().chain(&root_change.after)
}

/// Returns the live counterparts of `manifests`, ordered by ID.
fn live_objects<'a>(
    manifests: impl Iterator<Item = &'a Object>,
    live: &'a LiveData,
) -> impl Iterator<Item = &'a Value> {
    let ids: BTreeSet<&ObjectId> = manifests.map(|object| &object.id).collect();
    let namespace_search = |id: &ObjectId| {
        if id.namespace.is_some() {
            NamespaceSearch::Exact
        } else {
            NamespaceSearch::Any
        }
    };

    let read_results: BTreeMap<&ObjectId, &ReadResult> = ids
        .into_iter()
        .flat_map(|id| live.find_in_any_version(id, namespace_search(id)))
        .collect();
    read_results.into_values().filter_map(ReadResult::found)
}

/// Returns the owner that tracks the live objects of the base commit.
/// If Git has no owner, the objects that the root is about to adopt count as well.
fn find_tracked_owner(
    root_change: &RootChange,
    in_git: Option<&Object>,
    live: &LiveData,
) -> Option<TrackedOwner> {
    let adopted: &[Object] = if in_git.is_none() {
        &root_change.after
    } else {
        &[]
    };
    live_objects(root_change.before.iter().chain(adopted), live).find_map(|value| {
        let name_label = format!("{FLUX_GROUP}/name");
        let namespace_label = format!("{FLUX_GROUP}/namespace");
        if let (Some(name), Some(namespace)) =
            (label(value, &name_label), label(value, &namespace_label))
        {
            return Some(TrackedOwner {
                id: ObjectId::namespaced(FLUX_GROUP, "v1", "Kustomization", namespace, name),
                evidence: format!("the labels `{name_label}` and `namespace`"),
            });
        }

        // A tracking ID starts with `<name>:` or `<namespace>_<name>:`.
        let app = annotation(value, TRACKING_ID)?.split(':').next()?;
        let (namespace, name) = app.split_once('_').unwrap_or(("argocd", app));
        let id = ObjectId::namespaced(ARGO_GROUP, "v1alpha1", "Application", namespace, name);
        Some(TrackedOwner {
            id,
            evidence: format!("the annotation `{TRACKING_ID}`"),
        })
    })
}
