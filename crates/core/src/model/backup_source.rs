//! Where the backup settings of a cluster are written in Git: in its manifest, or in Helm values.
//!
//! The stages of a recovery work on backup settings. [`BackupSource`] converts between those and
//! the document that holds them.

use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::helm::{Installer, Release, ValuesLocation};
use super::json_pointer;
use super::location_template::WrittenStorages;
use super::object::{Object, ObjectId};
use super::placement::Placement;
use crate::failure::Failure;

/// The JSON pointer to the backup settings of a cluster object.
pub(crate) const BACKUP_POINTER: &str = "/spec/backup";

/// The document in Git that holds a cluster's backup settings. Callers must not assume that it is
/// the cluster object.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BackupSource {
    pub object: ObjectId,
    /// The JSON pointer to the backup settings in the object. It may lead into a string of YAML.
    #[serde(rename = "block")]
    pub json_pointer: String,
    #[serde(skip)]
    form: Form,
    #[serde(skip)]
    written_storages: Arc<WrittenStorages>,
    /// Where the cluster runs.
    #[serde(skip)]
    pub(super) placement: Arc<Placement>,
}

#[derive(Debug, Clone, PartialEq)]
enum Form {
    /// The document is the cluster object.
    Manifest,
    /// The document has one layer of the values of a Helm release.
    Values(Arc<HelmValues>),
}

#[derive(Debug, PartialEq)]
struct HelmValues {
    release: Release,
    document: Value,
    predicted: Object,
    storages_with_keys: Vec<String>,
}

impl BackupSource {
    pub(super) fn from_manifest(object: ObjectId) -> Self {
        Self {
            object,
            json_pointer: BACKUP_POINTER.to_owned(),
            form: Form::Manifest,
            written_storages: Arc::default(),
            placement: Arc::default(),
        }
    }

    /// Renders a release whose values are in `source`. Also returns the backup settings.
    pub(super) fn from_release(
        mut release: Release,
        source: &Object,
        default_namespace: Option<&str>,
    ) -> Result<(Self, Value), Failure> {
        let values = release.merged_values(&source.value)?;
        let mut prediction = release.chart().render(&values)?;

        let source_namespace = source.id.namespace.as_deref().or(default_namespace);
        if let Some(namespace) = release.namespace.as_deref().or(source_namespace) {
            prediction.manifest["metadata"]["namespace"] = namespace.into();
        }

        // The controller may have changed the object's name and namespace since discovery.
        if let Installer::Flux(id) | Installer::ArgoCd(id) = &mut release.installer
            && *id == release.location.object
        {
            id.name.clone_from(&source.id.name);
            id.namespace = source_namespace.map(str::to_owned);
        }

        let backup_source = Self {
            object: source.id.clone(),
            json_pointer: release.location.backup_pointer(),
            form: Form::Values(Arc::new(HelmValues {
                release,
                document: source.value.clone(),
                predicted: Object::new(prediction.manifest),
                storages_with_keys: prediction.storages_with_keys,
            })),
            written_storages: Arc::default(),
            placement: Arc::default(),
        };
        Ok((backup_source, prediction.backup_settings))
    }

    /// Records the storages as Git has them, before variables are substituted. Without this, the
    /// planner sees only the variables that have no value.
    pub fn set_written_storages(&mut self, storages: WrittenStorages) {
        self.written_storages = Arc::new(storages);
    }

    pub(crate) fn written_storages(&self) -> &WrittenStorages {
        &self.written_storages
    }

    fn values(&self) -> Option<&HelmValues> {
        match &self.form {
            Form::Manifest => None,
            Form::Values(values) => Some(values),
        }
    }

    /// Returns the Helm release that creates the cluster, with Flux's variables filled in.
    pub fn release(&self) -> Option<&Release> {
        Some(&self.values()?.release)
    }

    /// Returns the location of the Helm values that hold the settings.
    pub fn location(&self) -> Option<&ValuesLocation> {
        Some(&self.release()?.location)
    }

    /// Returns the document with the Helm values. It may contain secrets.
    pub fn document(&self) -> Option<&Value> {
        Some(&self.values()?.document)
    }

    /// Returns the id and the manifest of the `HelmRelease` or Application that has the values.
    pub fn installer_manifest(&self) -> Option<(ObjectId, &Value)> {
        let values = self.values()?;
        let id = match &values.release.installer {
            Installer::Flux(id) => id.clone(),
            Installer::ArgoCd(id) => ObjectId {
                namespace: id.namespace.clone().or_else(|| Some("argocd".to_owned())),
                ..id.clone()
            },
            Installer::Other => return None,
        };

        let is_document = values.document["kind"] == id.kind.as_str();
        (is_document && id.namespace.is_some()).then_some((id, &values.document))
    }

    /// Returns the cluster object that Helm will create. It has only the fields that leeward reads.
    pub fn predicted_object(&self) -> Option<&Object> {
        Some(&self.values()?.predicted)
    }

    /// Returns the cluster object that results from `source`, a version of [`Self::object`].
    pub fn cluster_object(&self, source: &Object) -> Result<Object, Failure> {
        let Some(values) = self.values() else {
            return Ok(source.clone());
        };

        let release = &values.release;
        let merged = release.merged_values(&source.value)?;
        let mut manifest = release.chart().render(&merged)?.manifest;
        if let Some(namespace) = &values.predicted.id.namespace {
            manifest["metadata"]["namespace"] = namespace.as_str().into();
        }
        Ok(Object::new(manifest))
    }

    /// Returns the cluster object that results from `source` as YAML, if Helm creates it.
    pub fn predicted_yaml(&self, source: &Object) -> Option<String> {
        self.release()?;
        serde_yaml::to_string(&self.cluster_object(source).ok()?.value).ok()
    }

    /// Returns the backup settings that result from `document`, a version of [`Self::object`].
    pub(crate) fn read_settings(&self, document: &Value) -> Result<Value, Failure> {
        match self.release() {
            None => Ok(document["spec"]["backup"].clone()),
            Some(release) => {
                let values = release.merged_values(document)?;
                Ok(release.chart().render(&values)?.backup_settings)
            }
        }
    }

    /// Returns `document` in the form in which [`Self::json_pointer`] applies to it.
    pub(crate) fn expand(&self, document: &Value) -> Result<Value, Failure> {
        match self.location() {
            None => Ok(document.clone()),
            Some(location) => location.expand(document),
        }
    }

    /// Sets the backup settings in `document` to null, so that the rest can be compared.
    pub(crate) fn clear_settings(&self, document: &mut Value) {
        if let Ok(expanded) = self.expand(document) {
            *document = expanded;
        }
        if let Some(settings) = json_pointer::get_or_create(document, &self.json_pointer) {
            *settings = Value::Null;
        }
    }

    /// Returns whether the key of a storage is in the Helm values. The chart then owns its Secret.
    pub fn has_inline_keys(&self, storage: &str) -> bool {
        self.values()
            .is_some_and(|values| values.storages_with_keys.iter().any(|name| name == storage))
    }

    /// Returns whether a lower layer of Helm values, or the chart itself, defines a storage. An edit
    /// of this source cannot remove it.
    pub fn inherits_storage(&self, storage: &str) -> bool {
        self.release().is_some_and(|release| {
            let inherited = release.other_layers.inherited();
            release.chart().backup_values(&inherited)["storages"][storage].is_object()
        })
    }

    /// Returns whether the schedules come from a lower layer of Helm values. Helm replaces a list as
    /// a whole, so a change to one schedule has to copy all of them.
    pub(crate) fn inherits_schedules(&self) -> bool {
        self.values().is_some_and(|values| {
            let written = values.release.location.read(&values.document);
            written.is_ok_and(|written| written["backup"]["schedule"].is_null())
        })
    }

    /// Returns a digest of the schedules in the lower layers of Helm values.
    pub(crate) fn inherited_schedules_digest(&self) -> Option<String> {
        let inherited = self.release()?.other_layers.inherited();
        let schedules = &inherited["backup"]["schedule"];

        let digest = Sha256::digest(schedules.to_string());
        Some(format!(
            "{:016x}",
            u64::from_be_bytes(*digest.first_chunk()?)
        ))
    }
}
