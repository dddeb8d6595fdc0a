//! A setting together with its origin.
//!
//! The types of the model hold their settings as plain strings. So the process
//! has one [`SecretFilter`], which learns from every cluster that is read from Git or from an API
//! server, and [`Resolved`] looks up the origin there.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde::{Serialize, Serializer};
use serde_json::Value;

use super::setting_fields::is_setting_field;
use super::source::Owners;
use super::{REDACTED, SecretFilter, Source, template};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::location::{Endpoint, canonical_endpoint_in_region};
use crate::model::object::{ObjectId, PXC_KIND};
use crate::model::observed::BackupObject;
use crate::model::port_forward::ServicePort;
use crate::suggestion::ArgumentValue;

const QUOTED_FIELDS: [&str; 6] = ["comments", "error", "image", "imageID", "message", "note"];

static FILTER: LazyLock<Mutex<SecretFilter>> = LazyLock::new(Mutex::default);

/// Returns the filter of this process. It hides the settings of a live cluster until Git is added.
pub fn secret_filter() -> MutexGuard<'static, SecretFilter> {
    FILTER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Tells the filter what the live owners show about each cluster among `objects` whose source Git
/// leaves unknown. `read` returns those of the requested owners that it finds.
pub fn trace_sources<'a>(
    objects: impl IntoIterator<Item = &'a Value>,
    mut read: impl FnMut(&BTreeSet<ObjectId>) -> Vec<(ObjectId, Value)>,
) {
    let mut clusters: Vec<&Value> = (objects.into_iter())
        .filter(|object| object["kind"] == PXC_KIND && secret_filter().needs_owners(object))
        .collect();

    let mut owners = Owners::new();
    loop {
        let mut missing = BTreeSet::new();
        clusters.retain(|cluster| match Source::trace(cluster, &owners) {
            Ok(source) => {
                secret_filter().add_traced_source(cluster, source);
                false
            }
            Err(id) => {
                missing.insert(id);
                true
            }
        });
        if missing.is_empty() {
            return;
        }

        let found = read(&missing);
        owners.extend(missing.into_iter().map(|id| (id, None)));
        owners.extend(found.into_iter().map(|(id, owner)| (id, Some(owner))));
    }
}

/// Hides the values from Secrets in a log line, the error of a server or a status message.
///
/// This searches for words, so it must not get a text from Git or from leeward itself.
pub fn redact_quoted(text: &str) -> String {
    secret_filter().redact(text)
}

/// A setting or an address that a live cluster may have got from a Secret.
///
/// `Display`, `Debug` and `Serialize` write that part as Git spells it, or else as `***`.
#[derive(Clone, PartialEq, Eq)]
pub struct Resolved {
    value: String,
    /// `None` if the value may be shown.
    template: Option<String>,
}

impl Resolved {
    /// `value` is a whole setting, a URL, an endpoint, a location, or a path that starts with a bucket
    /// or with a storage's folder.
    pub fn new(value: impl AsRef<str>) -> Self {
        Self::look_up(None, value.as_ref())
    }

    /// Like [`Self::new`], for a value of the storage at the canonical `endpoint`. Another storage may
    /// have the same bucket name or region from another origin.
    pub fn at(endpoint: &str, value: impl AsRef<str>) -> Self {
        Self::look_up(Some(endpoint), value.as_ref())
    }

    fn look_up(endpoint: Option<&str>, value: &str) -> Self {
        Self {
            value: value.to_owned(),
            template: secret_filter().find_template(endpoint, value),
        }
    }

    pub fn is_secret(&self) -> bool {
        self.template.is_some()
    }

    /// Returns the value for a command, which takes the secret parts from shell variables.
    pub fn to_argument(&self) -> ArgumentValue {
        match &self.template {
            // No variable stands for this part of a setting.
            Some(text) if text.contains(REDACTED) => {
                ArgumentValue::from_template(&template::own_variable("value"))
            }
            Some(text) => ArgumentValue::from_template(text),
            None => self.value.as_str().into(),
        }
    }
}

impl fmt::Display for Resolved {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.template {
            Some(text) => formatter.write_str(&template::display(text)),
            None => formatter.write_str(&self.value),
        }
    }
}

impl fmt::Debug for Resolved {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_string().fmt(formatter)
    }
}

impl Serialize for Resolved {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Serializes a `String` or `Option<String>` field as a [`Resolved`].
pub(crate) fn serialize_resolved<T, S>(field: &T, serializer: S) -> Result<S::Ok, S::Error>
where
    T: Clone + Into<Option<String>>,
    S: Serializer,
{
    let value: Option<String> = field.clone().into();
    value.map(Resolved::new).serialize(serializer)
}

/// Like [`serialize_resolved`], for a text from a log.
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
pub(crate) fn serialize_quoted<S: Serializer>(
    field: &Option<String>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    field.as_deref().map(redact_quoted).serialize(serializer)
}

/// Hides the values from Secrets in the settings and the status messages of a Kubernetes object, or
/// of a part of one.
pub(crate) fn hide_in_object(object: &mut Value) {
    hide_in_field("", object, None);
}

fn hide_in_field(field: &str, value: &mut Value, endpoint: Option<&str>) {
    let s3 = value.get("s3").unwrap_or(value);
    let own_endpoint = (s3["endpointUrl"].as_str())
        .map(|url| canonical_endpoint_in_region(url, s3["region"].as_str()));
    let endpoint = own_endpoint.as_deref().or(endpoint);

    match value {
        Value::String(text) if is_setting_field(field) => {
            *text = Resolved::look_up(endpoint, text).to_string();
        }
        Value::String(text) if QUOTED_FIELDS.contains(&field) => *text = redact_quoted(text),
        Value::Array(items) => {
            for item in items {
                hide_in_field(field, item, endpoint);
            }
        }
        Value::Object(children) => {
            for (key, child) in children {
                let key = if field == "caBundle" { field } else { key };
                hide_in_field(key, child, endpoint);
            }
        }
        _ => {}
    }
}

impl Storage {
    /// Returns one of the storage's settings, or an address that is made of them, with its origin.
    pub fn resolved(&self, value: impl AsRef<str>) -> Resolved {
        Resolved::at(&self.endpoint(), value)
    }

    pub(crate) fn resolved_endpoint(&self) -> Resolved {
        self.resolved(self.endpoint())
    }
}

impl Cluster {
    /// Returns the server of `storage` for a message, or `***` if unread Helm values may have it.
    pub fn display_endpoint(&self, storage: &Storage) -> String {
        if self.is_endpoint_unknown(storage) {
            return REDACTED.to_owned();
        }
        let endpoint = storage.qualified_endpoint(self.id.namespace.as_deref());
        storage.resolved(endpoint).to_string()
    }
}

impl Endpoint {
    pub fn resolved_url(&self) -> Resolved {
        Resolved::new(self.url())
    }
}

impl fmt::Display for ServicePort {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [namespace, name] = [&self.namespace, &self.name].map(Resolved::new);
        write!(formatter, "Service `{namespace}/{name}`")
    }
}

impl BackupObject {
    pub fn resolved_destination(&self) -> Resolved {
        Resolved::look_up(self.endpoint().as_deref(), &self.destination)
    }
}
