//! Replaces the predictions that Git does not settle with the Applications that a set has generated.
//!
//! A live Application shows what its set generates today. It is also a valid prediction for a
//! changed revision, but only if the set and the outputs of its generators stay the same.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::GeneratedApplication;
use super::application::METADATA_FIELDS;
use super::parameters::Parameters;
use crate::model::argo::{ARGO_GROUP, Application, DEFAULT_NAMESPACE, argo_sources};
use crate::model::json_fields::items;
use crate::model::object::{Object, ObjectId};

/// An `ApplicationSet` with an Application that Git does not settle.
///
/// If it is equal in two revisions, it generates the same Applications in both.
#[derive(Debug, Clone, PartialEq)]
pub struct UnsettledSet {
    set: Object,
    /// The parameters that the generators yield for each Application, as far as Git has them.
    outputs: Vec<Parameters>,
    doubt: String,
    /// The Applications as far as Git shows them. `None` stands for any number of unknown ones.
    applications: Vec<Option<Object>>,
    /// Whether an Application may deploy a folder of this repository.
    pub may_have_root: bool,
}

impl UnsettledSet {
    /// Returns `None` if Git settles all `predicted` Applications of `set`.
    pub(in crate::discovery) fn new(
        set: &Object,
        predicted: &[GeneratedApplication],
    ) -> Option<Self> {
        Some(Self {
            doubt: predicted.iter().find_map(|entry| entry.doubt.clone())?,
            set: set.clone(),
            may_have_root: true,
            applications: predicted
                .iter()
                .map(|entry| (!entry.is_open_ended).then(|| entry.object.clone()))
                .collect(),
            outputs: (predicted.iter())
                .map(|entry| entry.parameters.clone())
                .collect(),
        })
    }

    /// Returns the id of the live set.
    pub fn id(&self) -> ObjectId {
        live_id(&self.set)
    }

    /// Returns the predicted Applications, whose fields can still have template expressions.
    pub(crate) fn applications(&self) -> impl Iterator<Item = Option<&Object>> {
        self.applications.iter().map(Option::as_ref)
    }

    /// Returns why Git does not settle one of its Applications.
    pub(crate) fn doubt(&self) -> &str {
        &self.doubt
    }

    /// Returns whether this set generates every Application that `other` does. Applications without
    /// a root are compared only by name, because a preview shows none of their objects anyway.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let to_text = |output: &Parameters| json!(output).to_string();
        let has_all_outputs = || {
            let own: BTreeSet<String> = self.outputs.iter().map(to_text).collect();
            (other.outputs.iter()).all(|output| own.contains(&to_text(output)))
        };
        let compared: &[&str] = if other.may_have_root {
            &["/spec"]
        } else {
            &["/spec/generators", "/spec/template/metadata/name"]
        };
        let is_equal =
            |field: &&str| self.set.value.pointer(field) == other.set.value.pointer(field);
        self.id() == other.id() && compared.iter().all(is_equal) && has_all_outputs()
    }

    /// Returns the Applications in the status of `live_set`. Returns none if the template of
    /// `live_set` has other source paths than the one in Git. The live set then belongs to another
    /// site and only has the same name, or it has not been updated yet.
    pub fn list_applications(&self, live_set: &Value) -> Vec<ObjectId> {
        let template_paths = |set| source_paths(template_of(set));
        if template_paths(&self.set.value) != template_paths(live_set) {
            return Vec::new();
        }

        let namespace = self.id().namespace.unwrap_or_default();
        let resources = items(&live_set["status"]["resources"]).iter();
        resources
            .filter_map(|resource| resource["name"].as_str())
            .map(|name| {
                ObjectId::namespaced(ARGO_GROUP, "v1alpha1", "Application", &namespace, name)
            })
            .collect()
    }
}

/// The Applications that were read from API servers, each with its set as Git declares it.
#[derive(Debug, Clone, Default)]
pub struct LiveApplications {
    by_set: Vec<(Object, Vec<Object>)>,
}

impl LiveApplications {
    /// Adds those of `applications` that `set` controls.
    pub fn add<'a>(&mut self, set: &UnsettledSet, applications: impl Iterator<Item = &'a Value>) {
        let is_controlled = |application: &&Value| {
            let mut owners = items(&application["metadata"]["ownerReferences"]).iter();
            owners.any(|owner| owner["kind"] == "ApplicationSet" && owner["name"] == set.id().name)
        };
        let controlled: Vec<Object> = applications
            .filter(is_controlled)
            .map(without_server_fields)
            .collect();
        if !controlled.is_empty() {
            self.by_set.push((set.set.clone(), controlled));
        }
    }

    /// Adds the Applications of another site.
    pub fn extend(&mut self, other: &Self) {
        self.by_set.extend_from_slice(&other.by_set);
    }

    pub fn is_empty(&self) -> bool {
        self.by_set.is_empty()
    }

    /// Returns whether `manifest`, that of an owner, is one of these Applications.
    pub fn contains(&self, manifest: &Value) -> bool {
        let mut applications = self.by_set.iter().flat_map(|(_, list)| list);
        applications.any(|application| application.value == *manifest)
    }

    /// Adds the live Applications of `set` to `predicted`, in place of the doubtful predictions with
    /// the same paths.
    ///
    /// A prediction with an unknown path stays, because a site that was not read may deploy any
    /// folder that fits it.
    pub(in crate::discovery) fn settle(
        &self,
        set: &Object,
        predicted: &mut Vec<GeneratedApplication>,
    ) {
        let Some(doubt) = predicted.iter().find_map(|entry| entry.doubt.clone()) else {
            return;
        };
        let exact_names: BTreeSet<String> = (predicted.iter())
            .filter(|entry| entry.doubt.is_none())
            .map(|entry| entry.object.id.name.clone())
            .collect();
        let live: Vec<&Object> = (self.by_set.iter())
            .filter(|(other, _)| other == set)
            .flat_map(|(_, applications)| applications)
            .filter(|application| !exact_names.contains(&application.id.name))
            .collect();

        let live_paths: BTreeSet<Vec<&str>> = (live.iter())
            .map(|application| source_paths(&application.value))
            .collect();
        predicted.retain(|entry| {
            entry.doubt.is_none() || !live_paths.contains(&source_paths(&entry.object.value))
        });

        predicted.extend(live.into_iter().map(|application| {
            // An Application that deploys to a remote Kubernetes cluster keeps the doubt, because
            // nothing shows which kubeconfig context belongs to its destination.
            let destination = Application(&application.value).remote_destination();
            GeneratedApplication {
                object: application.clone(),
                doubt: destination.map(|_| doubt.clone()),
                is_open_ended: false,
                parameters: Parameters::new(),
            }
        }));
    }
}

/// Returns the id that a set from Git has on the API server.
pub(super) fn live_id(set: &Object) -> ObjectId {
    let mut id = set.id.clone();
    id.namespace.get_or_insert(DEFAULT_NAMESPACE.to_owned());
    id
}

fn template_of(set: &Value) -> &Value {
    &set["spec"]["template"]
}

/// Returns the path of each source of an Application or a template. A chart has none.
fn source_paths(application: &Value) -> Vec<&str> {
    let sources = argo_sources(&application["spec"]).into_iter();
    sources
        .filter_map(|(_, source)| source["path"].as_str())
        .collect()
}

fn without_server_fields(application: &Value) -> Object {
    let metadata: Map<String, Value> = (METADATA_FIELDS.into_iter().chain(["namespace"]))
        .filter_map(|field| {
            let value = application["metadata"].get(field)?;
            Some((field.to_owned(), value.clone()))
        })
        .collect();
    Object::new(json!({
        "apiVersion": application["apiVersion"],
        "kind": application["kind"],
        "metadata": metadata,
        "spec": application["spec"],
    }))
}
