//! The block `drill.pxc` of `leeward.yaml`.
//!
//! It has only fields that size and place a pod. Any other field of `spec.pxc` could connect the
//! copy to production.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::quantity::parse_nanos;
use crate::failure::{Failure, refused};

const RESOURCE_NAMES: [&str; 3] = ["cpu", "memory", "ephemeral-storage"];
const RESOURCES_HINT: &str = "resources: {requests: {cpu: 1, memory: 4Gi}, limits: {memory: 4Gi}}";

/// Each field replaces the one in the cluster's `spec.pxc`, for the copy and its Jobs. `{}` or
/// `[]` removes it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct CopyOverrides {
    /// The resources of the database. With them, the copy does not inherit the size of the buffer
    /// pool: the operator derives it from the memory limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    resources: Option<CopyResources>,
    /// The labels that a node must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node_selector: Option<BTreeMap<String, String>>,
    /// The taints that a node may have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tolerations: Option<Vec<Toleration>>,
}

/// Quantities of `cpu`, `memory` and `ephemeral-storage`, as in a container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CopyResources {
    /// The resources that the scheduler reserves for the pod.
    #[serde(default, deserialize_with = "read_quantities")]
    #[schemars(extend("additionalProperties" = {"type": ["string", "number"]}))]
    requests: BTreeMap<String, String>,
    /// The maximum resources that the database may use.
    #[serde(default, deserialize_with = "read_quantities")]
    #[schemars(extend("additionalProperties" = {"type": ["string", "number"]}))]
    limits: BTreeMap<String, String>,
}

/// A toleration, as in a pod.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Toleration {
    /// The key of the taint. The default is any key, and needs `Exists`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// `Exists` accepts any value. The default is `Equal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    operator: Option<TolerationOperator>,
    /// The value of the taint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    /// The effect of the taint. The default is any effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    effect: Option<TaintEffect>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
enum TolerationOperator {
    Equal,
    Exists,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
enum TaintEffect {
    NoSchedule,
    PreferNoSchedule,
    NoExecute,
}

impl CopyOverrides {
    pub(crate) fn has_resources(&self) -> bool {
        self.resources.is_some()
    }

    /// Replaces the fields in the copy's `spec.pxc`.
    pub(crate) fn apply_to(&self, pxc: &mut Value) {
        let fields = serde_json::json!(self);
        for (name, value) in fields.as_object().into_iter().flatten() {
            pxc[name] = value.clone();
        }
    }

    /// Rejects invalid resources, labels and tolerations. The API server would accept them in the
    /// copy, and only later refuse its pod.
    pub(super) fn validate(&self) -> Result<(), Failure> {
        self.resources
            .iter()
            .try_for_each(CopyResources::validate)?;
        for (key, value) in self.node_selector.iter().flatten() {
            validate_label(key, value)?;
        }
        let mut tolerations = self.tolerations.iter().flatten();
        tolerations.try_for_each(Toleration::validate)
    }
}

impl CopyResources {
    fn validate(&self) -> Result<(), Failure> {
        let refuse = |name: &str, problem: &str| {
            let message = format!("`{}` in `pxc.resources` {problem}", name.escape_debug());
            Err(refused(message).hint(RESOURCES_HINT))
        };

        for (name, quantity) in self.requests.iter().chain(&self.limits) {
            if !RESOURCE_NAMES.contains(&name.as_str()) {
                return refuse(name, "is not `cpu`, `memory` or `ephemeral-storage`");
            }
            if parse_nanos(quantity).is_none_or(|amount| amount <= 0) {
                return refuse(name, "is not a positive quantity");
            }
        }
        for (name, limit) in &self.limits {
            let request = self.requests.get(name);
            if request.is_some_and(|request| parse_nanos(request) > parse_nanos(limit)) {
                return refuse(name, "has a request above its limit");
            }
        }
        Ok(())
    }
}

impl Toleration {
    fn validate(&self) -> Result<(), Failure> {
        let value = self.value.as_deref().unwrap_or_default();
        let is_valid = match self.operator {
            Some(TolerationOperator::Exists) => value.is_empty(),
            Some(TolerationOperator::Equal) | None => self.key.is_some(),
        };
        if !is_valid {
            let message = "a toleration needs a `key`, or `operator: Exists` without a `value`";
            return Err(refused(message).hint("tolerations: [{key: KEY, operator: Exists}]"));
        }
        let mut key = self.key.iter();
        key.try_for_each(|key| validate_label(key, value))
    }
}

fn validate_label(key: &str, value: &str) -> Result<(), Failure> {
    static LABEL: LazyLock<Regex> = LazyLock::new(|| {
        let name = "[[:alnum:]]([[:alnum:]_.-]{0,61}[[:alnum:]])?";
        Regex::new(&format!("^([a-z0-9.-]+/)?{name}=({name})?$")).expect("the pattern is constant")
    });

    let label = format!("{key}={value}");
    if LABEL.is_match(&label) {
        return Ok(());
    }
    let message = format!(
        "`{}` in `pxc` is not a valid label or taint",
        label.escape_debug()
    );
    Err(refused(message).hint("copy its key and value from the output of `kubectl describe node`"))
}

/// Turns numbers into text, because the operator's schema refuses a fraction such as `cpu: 0.5`.
fn read_quantities<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    let values = BTreeMap::<String, Value>::deserialize(deserializer)?;
    let to_text = |(name, value): (String, Value)| match value {
        Value::String(text) => (name, text),
        other => (name, other.to_string()),
    };
    Ok(values.into_iter().map(to_text).collect())
}
