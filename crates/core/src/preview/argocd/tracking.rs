//! Argo CD resource tracking: the annotation or label that links an object to its Application.

use serde_json::Value;

use crate::preview::diff::normalize::{annotation, label};

/// The annotation that names the Application of an object.
pub(crate) const TRACKING_ID: &str = "argocd.argoproj.io/tracking-id";
/// The annotation that names the Argo CD instance, if `argocd-cm` has an `installationID`.
pub(crate) const INSTALLATION_ID: &str = "argocd.argoproj.io/installation-id";
/// The default label for the name of the Application.
pub(crate) const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";

/// The tracking method. Both the annotation and the label can be in use.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Tracking {
    pub(crate) by_annotation: bool,
    /// The key of the tracking label, if one is used.
    pub(crate) label_key: Option<String>,
}

impl Tracking {
    /// Reads the method from `argocd-cm`. The default is the annotation.
    pub(crate) fn from_config_map(config_map: Option<&Value>) -> Self {
        let data = |key: &str| {
            config_map?
                .get("data")?
                .get(key)?
                .as_str()
                .filter(|text| !text.is_empty())
        };
        let label = data("application.instanceLabelKey")
            .unwrap_or(INSTANCE_LABEL)
            .to_owned();

        match data("application.resourceTrackingMethod") {
            Some("label") => Self {
                by_annotation: false,
                label_key: Some(label),
            },
            Some("annotation+label") => Self {
                by_annotation: true,
                label_key: Some(label),
            },
            _ => Self {
                by_annotation: true,
                label_key: None,
            },
        }
    }

    /// Infers the method from a live object. Returns `None` unless the Application `name` tracks
    /// the object.
    pub(crate) fn infer(live: &Value, name: &str) -> Option<Self> {
        let by_annotation = annotation(live, TRACKING_ID)
            .is_some_and(|tracking_id| names_application(tracking_id, name));
        let label_key =
            (label(live, INSTANCE_LABEL) == Some(name)).then(|| INSTANCE_LABEL.to_owned());
        (by_annotation || label_key.is_some()).then_some(Self {
            by_annotation,
            label_key,
        })
    }
}

/// Returns whether a tracking ID starts with `<name>:` or `<namespace>_<name>:`.
pub(crate) fn names_application(tracking_id: &str, name: &str) -> bool {
    let prefix = tracking_id.split(':').next().unwrap_or_default();
    let without_namespace = prefix.split_once('_').map(|(_namespace, rest)| rest);
    prefix == name || without_namespace == Some(name)
}
