//! The `kubectl` command that shows more about a failed object.

use crate::model::name::is_dns_label;

/// A `kubectl` command whose output has the missing evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspection {
    pub(crate) namespace: Option<String>,
    pub(crate) target: InspectionTarget,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum InspectionTarget {
    /// The log of a `pod` or `job` with this name.
    Log(&'static str, String),
    /// The description of the objects of a kind whose names start with this text.
    Description(&'static str, String),
    OperatorLog,
}

impl Inspection {
    /// Returns `None` if the name is not that of a Kubernetes object, as after a damaged paste.
    pub(in crate::diagnose) fn new(
        namespace: Option<&str>,
        target: InspectionTarget,
    ) -> Option<Self> {
        let is_valid = match &target {
            InspectionTarget::Log(_, name) | InspectionTarget::Description(_, name) => {
                is_object_name(name)
            }
            InspectionTarget::OperatorLog => true,
        };
        is_valid.then(|| Self {
            namespace: namespace
                .filter(|name| is_dns_label(name))
                .map(str::to_owned),
            target,
        })
    }
}

pub(super) fn is_object_name(text: &str) -> bool {
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.starts_with(is_alphanumeric)
        && text.chars().all(|c| is_alphanumeric(c) || "-.".contains(c))
}
