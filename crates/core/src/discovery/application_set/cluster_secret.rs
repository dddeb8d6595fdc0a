//! Finds the Secrets with which Git registers Kubernetes clusters with Argo CD.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use crate::discovery::documents::{self, ParsedDocuments};
use crate::discovery::scan::TreeScan;
use crate::model::json_fields::{items, non_empty};

/// The label that has the value `cluster` on the Secret of a cluster.
const TYPE_LABEL: &str = "argocd.argoproj.io/secret-type";

/// Strings that show that a value is encrypted, or that another program fills it in.
const PLACEHOLDERS: [&str; 4] = ["ENC[", "{{", "${", "<path:"];

/// The clusters that Git declares.
pub(super) struct Declarations<'a> {
    pub(super) secrets: Vec<ClusterSecret<'a>>,
    /// Whether a template, a broken file or a `secretGenerator` may declare more.
    pub(super) is_incomplete: bool,
}

/// Lists the declared clusters. The files are parsed once for each scan.
pub(super) fn find_declarations<'a>(scan: &'a TreeScan<'_>) -> Declarations<'a> {
    let parsed = scan.cluster_secrets.get_or_init(|| parse_candidates(scan));
    let is_generated = parsed
        .values
        .iter()
        .flat_map(|value| items(&value["secretGenerator"]))
        .any(|generator| has_cluster_label(&generator["options"]));

    Declarations {
        secrets: parsed
            .values
            .iter()
            .filter_map(ClusterSecret::new)
            .collect(),
        is_incomplete: parsed.error.is_some() || is_generated,
    }
}

fn parse_candidates(scan: &TreeScan<'_>) -> ParsedDocuments {
    let mut all = ParsedDocuments {
        values: Vec::new(),
        error: None,
    };
    for file in &scan.controller_candidates {
        if file.text.contains(TYPE_LABEL) {
            let parsed = documents::parse_matching(&file.text, may_declare_cluster);
            all.values.extend(parsed.values);
            all.error = all.error.or(parsed.error);
        }
    }
    all
}

fn may_declare_cluster(document: &str) -> bool {
    let is_cluster_value = |after_label: &str| {
        let value = after_label.trim_start_matches(['"', '\'', ':', ' ']);
        value.starts_with("cluster")
    };
    (document.contains("Secret") || document.contains("secretGenerator"))
        && document.split(TYPE_LABEL).skip(1).any(is_cluster_value)
}

fn has_cluster_label(metadata: &Value) -> bool {
    metadata["labels"][TYPE_LABEL] == "cluster"
}

/// The Secret of a cluster, or an object from which an operator creates it.
pub(super) struct ClusterSecret<'a> {
    pub(super) name: &'a str,
    pub(super) namespace: Option<&'a str>,
    /// The labels and annotations of the Secret.
    pub(super) metadata: &'a Value,
    /// The values that are written as text.
    plain: &'a Value,
    /// The values that are written in Base64.
    encoded: &'a Value,
    /// Whether the Secret may have keys that are in neither of those.
    has_hidden_keys: bool,
}

impl<'a> ClusterSecret<'a> {
    /// Returns `None` unless `object` declares a cluster.
    fn new(object: &'a Value) -> Option<Self> {
        let mut secret = Self {
            name: object["metadata"]["name"].as_str().unwrap_or_default(),
            namespace: non_empty(&object["metadata"]["namespace"]),
            metadata: &object["metadata"],
            plain: &object["stringData"],
            encoded: &object["data"],
            has_hidden_keys: false,
        };

        let template = match object["kind"].as_str()? {
            "Secret" => return has_cluster_label(secret.metadata).then_some(secret),
            "SealedSecret" => &object["spec"]["template"],
            "ExternalSecret" => &object["spec"]["target"]["template"],
            _ => return None,
        };
        secret.metadata = template.get("metadata").unwrap_or(secret.metadata);
        secret.plain = &template["data"];
        secret.has_hidden_keys = true;
        has_cluster_label(secret.metadata).then_some(secret)
    }

    /// Returns the value of a key, or `None` if Git does not show it.
    pub(super) fn text(&self, key: &str) -> Option<String> {
        let text = match (self.plain.get(key), self.encoded.get(key)) {
            (Some(plain), _) => plain.as_str()?.to_owned(),
            (None, Some(encoded)) => {
                let bytes = STANDARD.decode(encoded.as_str()?).ok()?;
                String::from_utf8(bytes).ok()?
            }
            // Only `project` is optional. A Secret without the other keys is a patch.
            (None, None) if key == "project" && !self.has_hidden_keys => String::new(),
            (None, None) => return None,
        };

        let is_placeholder = PLACEHOLDERS.iter().any(|marker| text.contains(marker));
        (!is_placeholder).then_some(text)
    }
}
