//! Makes an Application from the template of a set and one output of a generator.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::output::{Output, describe_rejection};
use super::parameters::{Parameters, Syntax, has_expression};
use super::template::Renderer;
use crate::discovery::documents::is_non_empty;
use crate::model::argo::argo_sources;
use crate::model::object::Object;

/// The fields of the template's `metadata` that reach an Application.
pub(super) const METADATA_FIELDS: [&str; 4] = ["name", "labels", "annotations", "finalizers"];

/// Makes Argo CD delete the objects of an Application together with it.
const RESOURCES_FINALIZER: &str = "resources-finalizer.argocd.argoproj.io";

/// An Application that an `ApplicationSet` generates.
pub(in crate::discovery) struct GeneratedApplication {
    pub(in crate::discovery) object: Object,
    /// Why Git does not settle this Application, as a phrase such as "its generator `clusters`
    /// reads the live cluster" or "its template calls the function `lower`". `None` if it is exact.
    pub(in crate::discovery) doubt: Option<String>,
    /// Whether it stands for any number of Applications.
    pub(in crate::discovery) is_open_ended: bool,
    /// The known parameters of the output from which it was made.
    pub(super) parameters: Parameters,
}

impl GeneratedApplication {
    /// Removes the doubt if it is only about labels or annotations, which do not change what the
    /// Application deploys.
    pub(in crate::discovery) fn ignore_unknown_metadata(&mut self) {
        let is_unsettled = self.is_open_ended
            || self.object.id.name.contains("{{")
            || has_expression(&self.object.value["spec"]);
        self.doubt.take_if(|_| !is_unsettled);
    }
}

/// Returns the template for the outputs of a top-level generator, which can override the set's.
pub(super) fn template_for(set: &Object, generator: &Value) -> Value {
    let own_template = generator
        .as_object()
        .into_iter()
        .flat_map(Map::values)
        .find_map(|settings| settings.get("template"));
    let mut template = own_template.cloned().unwrap_or_default();
    fill_empty_fields(&mut template, &set.value["spec"]["template"]);

    let metadata: Map<String, Value> = METADATA_FIELDS
        .into_iter()
        .map(|field| (field.to_owned(), template["metadata"][field].clone()))
        .filter(|(_, value)| is_non_empty(value))
        .collect();
    json!({
        "apiVersion": set.value["apiVersion"],
        "kind": "Application",
        "metadata": metadata,
        "spec": template["spec"],
    })
}

/// Copies `defaults` into the fields that have Go's zero value. The CRD requires some fields in a
/// generator's template, so they are often present but empty.
fn fill_empty_fields(value: &mut Value, defaults: &Value) {
    if let (Value::Object(fields), Value::Object(defaults)) = (&mut *value, defaults) {
        for (name, default) in defaults {
            // Argo CD holds `valuesObject` as bytes, so it cannot merge two of them.
            if name != "valuesObject" || !fields.contains_key(name) {
                fill_empty_fields(fields.entry(name).or_insert(Value::Null), default);
            }
        }
    } else if !is_non_empty(value) || *value == false {
        value.clone_from(defaults);
    }
}

/// Fills in a template that [`template_for`] returned.
pub(super) fn generate(
    set: &Object,
    template: &Value,
    output: &Output,
    syntax: Syntax,
) -> GeneratedApplication {
    let mut renderer = Renderer::new(output, syntax);
    let mut application = renderer.render(template);

    let metadata = &mut application["metadata"];
    if let Some(namespace) = &set.id.namespace {
        metadata["namespace"] = json!(namespace);
    }
    if metadata.get("finalizers").is_none()
        && set.value["spec"]["syncPolicy"]["preserveResourcesOnDeletion"] != true
    {
        metadata["finalizers"] = json!([RESOURCES_FINALIZER]);
    }

    let mut doubts = Vec::from_iter(output.doubt.clone());
    doubts.extend(renderer.doubt("its template"));
    if is_non_empty(&set.value["spec"]["templatePatch"]) {
        doubts.push("it has a `templatePatch`".to_owned());
    }
    if doubts.is_empty() {
        doubts.extend(find_unset_parameter(&application));
    }

    GeneratedApplication {
        object: Object::new(application),
        doubt: (!doubts.is_empty()).then(|| doubts.join(", and ")),
        is_open_ended: output.is_open_ended,
        parameters: output.parameters.clone(),
    }
}

/// Returns a doubt if the name, the destination or a source of the Application still has a
/// `{{...}}` expression. Other fields, such as Helm values, are not checked, because an expression
/// there may be meant for another program.
fn find_unset_parameter(application: &Value) -> Option<String> {
    let spec = &application["spec"];
    let mut fields = vec![&application["metadata"]["name"]];
    fields.extend(["name", "server", "namespace"].map(|name| &spec["destination"][name]));
    for (_, source) in argo_sources(spec) {
        fields.extend(["repoURL", "targetRevision", "path"].map(|name| &source[name]));
    }

    let text = fields.into_iter().find(|field| has_expression(field))?;
    Some(format!(
        "no generator sets the parameter in `{}`",
        text.as_str()?
    ))
}

/// Adds a doubt to the exact Applications that share a name. Argo CD creates and updates none of
/// them.
pub(super) fn doubt_duplicate_names(applications: &mut [GeneratedApplication]) {
    let mut by_name: BTreeMap<String, Vec<&mut GeneratedApplication>> = BTreeMap::new();
    for application in applications {
        if application.doubt.is_none() {
            let name = application.object.id.name.clone();
            by_name.entry(name).or_default().push(application);
        }
    }

    for (name, namesakes) in by_name {
        if namesakes.len() > 1 {
            let doubt = describe_rejection(&format!("several Applications are named `{name}`"));
            for application in namesakes {
                application.doubt = Some(doubt.clone());
            }
        }
    }
}
