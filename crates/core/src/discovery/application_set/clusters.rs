//! The `clusters` generator, which yields an output for each Kubernetes cluster that is registered
//! with Argo CD.
//!
//! If Git declares a cluster that the generator selects, Git is assumed to declare all of them.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::cluster_secret::{ClusterSecret, find_declarations};
use super::output::Output;
use super::parameters::{Parameters, Syntax, has_expression, normalize_name};
use super::selector::{self, Verdict};
use super::template::add_values;
use crate::discovery::scan::TreeScan;
use crate::model::object::Object;

/// The name and the address of the cluster in which Argo CD runs. It needs no Secret.
const LOCAL_NAME: &str = "in-cluster";
const LOCAL_SERVER: &str = "https://kubernetes.default.svc";

const READS_LIVE_CLUSTER: &str = "its generator `clusters` reads the live cluster";

pub(super) fn evaluate(
    settings: &Value,
    set: &Object,
    scan: &TreeScan<'_>,
    syntax: Syntax,
) -> Vec<Output> {
    let selector = &settings["selector"];
    let declarations = find_declarations(scan);

    let mut outputs = Vec::new();
    for secret in declarations.secrets {
        let namespaces = secret.namespace.zip(set.id.namespace.as_deref());
        if namespaces.is_none_or(|(own, of_set)| own == of_set) {
            outputs.extend(describe_if_selected(&secret, selector));
        }
    }
    let mut outputs = remove_repetitions(outputs);

    let is_local = |output: &Output| output.parameters.get("server") == Some(&json!(LOCAL_SERVER));
    if outputs.is_empty() || declarations.is_incomplete {
        outputs.push(describe_undeclared(selector));
    } else if selector::is_empty(selector) && !outputs.iter().any(is_local) {
        outputs.push(describe_local(&outputs));
    }

    for output in &mut outputs {
        output.parameters = syntax.arrange(std::mem::take(&mut output.parameters));
        add_values(output, &settings["values"], syntax);
    }
    if settings["flatList"] == true {
        return vec![collect_into_list(outputs)];
    }
    outputs
}

/// Returns the nested parameters of a declared cluster, unless the selector excludes it.
fn describe_if_selected(secret: &ClusterSecret<'_>, selector: &Value) -> Option<Output> {
    let labels = secret.metadata["labels"].as_object()?;
    let mut output = match selector::check(selector, labels, false) {
        Verdict::Excluded => return None,
        Verdict::Selected => Output::default(),
        Verdict::Unknown(doubt) => Output {
            doubt: Some(doubt),
            ..Output::default()
        },
    };

    let mut metadata = json!({"labels": labels});
    if let Some(annotations) = secret.metadata.get("annotations") {
        metadata["annotations"] = annotations.clone();
    }
    output.parameters.insert("metadata".to_owned(), metadata);

    for key in ["name", "server", "project"] {
        if let Some(text) = secret.text(key) {
            output.parameters.insert(key.to_owned(), text.into());
        } else {
            output.is_incomplete = true;
            output.add_doubt(Some(format!(
                "Git does not show `{key}` of the cluster Secret `{}`",
                secret.name
            )));
        }
    }
    if let Some(name) = secret.text("name") {
        let normalized = normalize_name(&name).into();
        output
            .parameters
            .insert("nameNormalized".to_owned(), normalized);
    }
    Some(output)
}

/// Keeps one of several equal declarations of a cluster. If they differ, all become doubtful.
fn remove_repetitions(outputs: Vec<Output>) -> Vec<Output> {
    let mut unnamed = Vec::new();
    let mut by_name: BTreeMap<String, Vec<Output>> = BTreeMap::new();
    for output in outputs {
        let Some(name) = output.parameters.get("name").and_then(Value::as_str) else {
            unnamed.push(output);
            continue;
        };

        let namesakes = by_name.entry(name.to_owned()).or_default();
        let is_equal = |other: &Output| other.parameters == output.parameters;
        if !namesakes.iter().any(is_equal) {
            namesakes.push(output);
        }
    }

    for (name, namesakes) in &mut by_name {
        if namesakes.len() > 1 {
            let doubt = format!("Git declares the cluster `{name}` in several ways");
            for output in namesakes {
                output.add_doubt(Some(doubt.clone()));
            }
        }
    }
    by_name.into_values().flatten().chain(unnamed).collect()
}

/// Returns one open-ended output for all clusters that Git does not declare. Their only known
/// parameters are the labels that the selector requires in `matchLabels`.
fn describe_undeclared(selector: &Value) -> Output {
    let mut output = Output::open_ended(READS_LIVE_CLUSTER);
    if let Some(labels) = selector.get("matchLabels")
        && !has_expression(labels)
    {
        let metadata = json!({"labels": labels});
        output.parameters.insert("metadata".to_owned(), metadata);
    }
    output
}

/// Describes the local cluster, which Argo CD adds unless one of the `declared` has its address.
fn describe_local(declared: &[Output]) -> Output {
    let parameters = [
        ("name", LOCAL_NAME),
        ("nameNormalized", LOCAL_NAME),
        ("server", LOCAL_SERVER),
        ("project", ""),
    ];
    let parameters = parameters.map(|(name, value)| (name.to_owned(), json!(value)));
    let may_be_local = declared
        .iter()
        .find(|output| !output.parameters.contains_key("server"));

    let mut output = Output::exact(Parameters::from_iter(parameters));
    output.add_doubt(may_be_local.and_then(|other| other.doubt.clone()));
    output
}

/// Applies `flatList`, which yields one output with all clusters in its parameter `clusters`.
fn collect_into_list(outputs: Vec<Output>) -> Output {
    if let Some(doubt) = outputs.iter().find_map(|output| output.doubt.clone()) {
        return Output {
            is_open_ended: false,
            ..Output::open_ended(doubt)
        };
    }

    let clusters = outputs.into_iter().map(|output| output.parameters);
    let parameter = ("clusters".to_owned(), clusters.collect());
    Output::exact(Parameters::from_iter([parameter]))
}
