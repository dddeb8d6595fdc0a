//! Decides whether a Secret may have supplied the values of a live object that Git does not show.
//!
//! Such a value is shown only if its [`Source`] is public, and that needs evidence: the object's owner
//! has no secret source, or a person has applied the object.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::model::argo::argo_sources;
use crate::model::deployer::Deployer;
use crate::model::flux::{FluxObject, PATCH_FIELDS};
use crate::model::json_fields::{items, strings};
use crate::model::object::ObjectId;
use crate::model::substitution::Substitution;

/// The longest chain of owners that is followed.
const MAX_OWNERS: usize = 8;

/// What leeward knows about the values of a live object that Git does not show. Of several sources,
/// the greatest counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// No Secret can have supplied them.
    Public,
    /// Nothing shows where they come from, so they are treated as secret.
    #[default]
    Unknown,
    /// The object gets values from a Secret, a plugin or an encrypted file.
    Secret,
}

/// The live owners that were requested. `None` stands for one that is absent or was not read.
pub(super) type Owners = BTreeMap<ObjectId, Option<Value>>;

impl Source {
    pub(crate) fn is_public(self) -> bool {
        self == Self::Public
    }

    /// Returns the source of the objects that `owner`, a Kustomization or an Application, applies.
    /// `substitution` has the variables of a Kustomization.
    pub(crate) fn of_owner(owner: &Value, substitution: Option<&Substitution>) -> Self {
        if substitution.is_some_and(Substitution::may_have_secrets) || has_plugin(owner) {
            Self::Secret
        } else if owner.get("spec").is_some() {
            Self::Public
        } else {
            Self::Unknown
        }
    }

    /// Returns the source of a live object whose owner, if it has one, was not read.
    pub(crate) fn without_owner(object: &Value) -> Self {
        Applier::of(object).source()
    }

    /// Follows the live owners of `object`, without the help of Git.
    ///
    /// # Errors
    /// Returns the next owner to read, if `owners` lacks it.
    pub(super) fn trace(object: &Value, owners: &Owners) -> Result<Self, ObjectId> {
        let mut visited = BTreeSet::new();
        let mut current = object;
        while visited.len() < MAX_OWNERS {
            let Some(id) = find_owner(current) else {
                return Ok(Self::without_owner(current));
            };
            // A cycle is normal, because Flux's bootstrap Kustomization applies itself. Every owner
            // on the way was public, so the object is too.
            if !visited.insert(id.clone()) {
                return Ok(Self::Public);
            }
            let Some(owner) = owners.get(&id).ok_or(id)? else {
                return Ok(Self::Unknown);
            };

            let source = Self::of_live_owner(owner);
            if !source.is_public() || !has_inline_values(owner) {
                return Ok(source);
            }
            current = owner;
        }
        Ok(Self::Unknown)
    }

    /// Like [`Self::of_owner`], for an owner that was read from the API server. That does not show
    /// which files are encrypted or which values are set, so any decryption and any Secret in
    /// `valuesFrom` count as a secret source.
    fn of_live_owner(owner: &Value) -> Self {
        let spec = &owner["spec"];
        let is_secret = |reference: &Value| reference["kind"] == "Secret";
        if !spec["decryption"].is_null() || items(&spec["valuesFrom"]).iter().any(is_secret) {
            return Self::Secret;
        }
        Self::of_owner(owner, FluxObject(owner).substitution().as_ref())
    }
}

/// What has applied a live object, according to its metadata.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Applier {
    /// The object names no owner, no release and no other tool than kubectl or leeward.
    Person,
    /// The Kustomization with this name.
    Kustomization(String),
    FluxHelmRelease,
    Application,
    Helm,
    OtherTool,
}

impl Applier {
    pub(super) fn of(object: &Value) -> Self {
        match Deployer::from_object(object) {
            Deployer::FluxKustomization(owner) => Self::Kustomization(owner.name),
            Deployer::FluxHelmRelease(_) => Self::FluxHelmRelease,
            Deployer::Application(_) => Self::Application,
            Deployer::HelmRelease(_) => Self::Helm,
            Deployer::FieldManager(name) if name.starts_with("kubectl") || name == "leeward" => {
                Self::Person
            }
            Deployer::Unknown => Self::Person,
            Deployer::FieldManager(_) | Deployer::Owner { .. } => Self::OtherTool,
        }
    }

    /// Returns the source if neither Git nor a live owner tells more.
    pub(super) fn source(&self) -> Source {
        if *self == Self::Person {
            Source::Public
        } else {
            Source::Unknown
        }
    }
}

/// Returns the Kustomization, `HelmRelease` or Application that applies a live object.
fn find_owner(object: &Value) -> Option<ObjectId> {
    match Deployer::from_object(object) {
        Deployer::FluxHelmRelease(release) => Some(ObjectId::namespaced(
            "helm.toolkit.fluxcd.io",
            "v2",
            "HelmRelease",
            release.namespace.as_deref()?,
            &release.name,
        )),
        deployer => deployer.controller_id(),
    }
}

/// Returns whether an Application uses a plugin, or a scheme such as `secrets://` for its values.
/// Only the status names a plugin that Argo CD has chosen itself.
fn has_plugin(owner: &Value) -> bool {
    let status = &owner["status"];
    let is_in_source = |(_, source): &(String, &Value)| {
        !source["plugin"].is_null()
            || strings(&source["helm"]["valueFiles"]).any(|file| file.contains("://"))
    };
    status["sourceType"] == "Plugin"
        || strings(&status["sourceTypes"]).any(|kind| kind == "Plugin")
        || argo_sources(&owner["spec"]).iter().any(is_in_source)
}

/// Returns whether an owner passes on values of its own manifest, which its owner may have filled in.
fn has_inline_values(owner: &Value) -> bool {
    let spec = &owner["spec"];
    let has_any = |parent: &Value, fields: &[&str]| fields.iter().any(|key| !parent[key].is_null());
    has_any(spec, &["values", "postRenderers"])
        || has_any(spec, &PATCH_FIELDS)
        || has_any(&spec["postBuild"], &["substitute"])
        || (argo_sources(spec).iter())
            .any(|(_, source)| has_any(source, &["helm", "kustomize", "directory"]))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn labelled(group: &str, name: &str) -> Value {
        let key = |suffix: &str| format!("{group}.toolkit.fluxcd.io/{suffix}");
        json!({"labels": {key("name"): name, key("namespace"): "flux-system"}})
    }

    /// Traces an object with `metadata`. `live` has the owners by their name.
    fn trace(metadata: &Value, live: &Value) -> Source {
        let mut owners = Owners::new();
        loop {
            match Source::trace(&json!({"metadata": metadata}), &owners) {
                Ok(source) => return source,
                Err(id) => owners.insert(id.clone(), live.get(&id.name).cloned()),
            };
        }
    }

    #[test]
    fn only_an_object_that_a_person_has_applied_needs_no_owner() {
        let managed_by = |name: &str| json!({"managedFields": [{"manager": name, "fieldsV1": {"f:spec": {"f:backup": {}}}}]});
        let helm = json!({"annotations": {"meta.helm.sh/release-name": "db"}});

        for (metadata, expected) in [
            (managed_by("kubectl-client-side-apply"), Source::Public),
            (managed_by("Terraform"), Source::Unknown),
            (managed_by("kustomize-controller"), Source::Unknown),
            (helm, Source::Unknown),
            (labelled("kustomize", "absent"), Source::Unknown),
            (labelled("helm", "absent"), Source::Unknown),
        ] {
            assert_eq!(trace(&metadata, &json!({})), expected, "{metadata}");
        }
    }

    #[test]
    fn a_live_owner_is_public_unless_it_has_a_secret_source() {
        let from = |kind: &str| json!([{"kind": kind, "name": "values"}]);
        let (flux, helm) = (labelled("kustomize", "db"), labelled("helm", "db"));
        let argo = json!({"annotations": {"argocd.argoproj.io/tracking-id": "db:x"}});
        let variables = |kind| json!({"spec": {"postBuild": {"substituteFrom": from(kind)}}});
        let source = |source: Value| json!({"spec": {"source": source}});

        for (metadata, owner) in [
            (&flux, json!({"spec": {"path": "db"}})),
            (&flux, variables("ConfigMap")),
            (&helm, json!({"spec": {"valuesFrom": from("ConfigMap")}})),
            (&argo, source(json!({"path": "db"}))),
        ] {
            let live = json!({"db": owner});
            assert_eq!(trace(metadata, &live), Source::Public, "{live}");
        }

        let encrypted = json!({"helm": {"valueFiles": ["secrets://a.yaml"]}});
        for (metadata, owner) in [
            (&flux, variables("Secret")),
            (&flux, json!({"spec": {"decryption": {"provider": "sops"}}})),
            (&helm, json!({"spec": {"valuesFrom": from("Secret")}})),
            (&argo, source(json!({"plugin": {}}))),
            (&argo, source(encrypted)),
            (
                &argo,
                json!({"spec": {}, "status": {"sourceType": "Plugin"}}),
            ),
        ] {
            let live = json!({"db": owner});
            assert_eq!(trace(metadata, &live), Source::Secret, "{live}");
        }
    }

    #[test]
    fn inline_values_have_the_source_of_the_next_owner() {
        let release = json!({"metadata": labelled("kustomize", "apps"), "spec": {"values": {}}});
        let with_parent = |post_build: Value| {
            let parent = json!({"metadata": labelled("kustomize", "apps"), "spec": {"postBuild": post_build}});
            json!({"db": release, "apps": parent})
        };

        for (live, expected) in [
            (json!({"db": release}), Source::Unknown),
            (
                with_parent(json!({"substitute": {"A": "a"}})),
                Source::Public,
            ),
            (
                with_parent(json!({"substituteFrom": [{"kind": "Secret", "name": "a"}]})),
                Source::Secret,
            ),
        ] {
            assert_eq!(trace(&labelled("helm", "db"), &live), expected, "{live}");
        }
    }
}
