//! A `PerconaXtraDBCluster` as Git declares it in one root. A root is deployed as one unit: a
//! kustomization, a plain folder of manifests, or a file of Helm values.

use serde::Serialize;
use serde_json::Value;

use super::backup::BackupSpec;
use super::backup_source::{BACKUP_POINTER, BackupSource};
use super::binlog::{BinlogExpiry, is_mysql_57_image};
pub use super::cluster_id::ClusterId;
use super::helm::Release;
use super::helm::chart::{data_volume_size, local_volume};
use super::name::parse_object_name;
use super::object::Object;
use super::path::RepoPath;
use super::server::ServerSettings;
use crate::failure::Failure;

/// Says where to set the namespace of a cluster that has none in Git.
pub const NAMESPACE_HINT: &str =
    "`metadata.namespace` in Git; for a file of Helm values, `helmValues` in leeward.yaml";

/// A cluster in the output of a build.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Cluster {
    pub id: ClusterId,
    #[serde(rename = "carrier")]
    pub backup_source: BackupSource,
    /// `spec.crVersion`.
    pub cr_version: Option<String>,
    /// The image of the init containers, if the cluster sets one.
    pub init_image: Option<String>,
    /// `spec.pause`.
    pub is_paused: bool,
    pub binlog_expiry: BinlogExpiry,
    pub is_mysql_57: bool,
    /// The size that each database pod requests for its data, if it uses a volume claim.
    #[serde(skip)]
    pub data_volume_size: Option<String>,
    #[serde(skip)]
    pub server: ServerSettings,
    /// Empty if the cluster has no `spec.backup`.
    pub backup: BackupSpec,
}

impl Cluster {
    /// Returns the words that stand for the cluster in reports, if its name is unknown.
    pub fn describe_unnamed(&self) -> Option<String> {
        let file = self.backup_source.location()?.file.as_ref()?;
        self.is_unnamed()
            .then(|| format!("the cluster of {}", file.path))
    }

    /// Returns whether the cluster comes from a values file without a known release. The name in its
    /// id is then only a placeholder.
    pub fn is_unnamed(&self) -> bool {
        self.backup_source
            .release()
            .is_some_and(|release| release.is_name_assumed)
    }

    /// Explains why a release has no storage although its values may list one.
    pub(crate) fn explain_disabled_backups(&self) -> Option<String> {
        let release = self.backup_source.release()?;
        let own_file = release
            .location
            .file
            .as_ref()
            .map_or(&release.file, |file| &file.path);
        let mut files: Vec<&str> = release
            .other_layers
            .files
            .iter()
            .map(RepoPath::as_str)
            .collect();
        files.retain(|file| *file != own_file.as_str());
        files.push(own_file.as_str());
        self.backup.value.is_null().then(|| {
            format!(
                "the values in `{}` have `backup.enabled: false`",
                files.join("`, `")
            )
        })
    }

    /// Parses a built object, or returns `None` if it is not a cluster. Fails if its name,
    /// namespace or backup settings are invalid.
    pub fn from_object(
        root: &RepoPath,
        object: &Object,
        default_namespace: Option<&str>,
    ) -> Result<Option<Self>, Failure> {
        if !object.is_cluster() {
            return Ok(None);
        }
        validate_names(object)?;
        Self::from_partial_object(root, object, default_namespace).map(Some)
    }

    /// Predicts the cluster that a Helm release creates. `source` is the document at the release's
    /// location. Fails if the chart would fail, or if the result is not a valid cluster.
    pub fn from_release(
        root: &RepoPath,
        release: Release,
        source: &Object,
        default_namespace: Option<&str>,
    ) -> Result<Self, Failure> {
        let cluster = Self::from_partial_release(root, release, source, default_namespace)?;
        validate_names(&cluster.backup_source.cluster_object(source)?)?;
        Ok(cluster)
    }

    /// Like [`Self::from_release`], without validating the name.
    pub fn from_partial_release(
        root: &RepoPath,
        release: Release,
        source: &Object,
        default_namespace: Option<&str>,
    ) -> Result<Self, Failure> {
        let values = release.merged_values(&source.value)?;
        let data_volume_size = data_volume_size(&values);
        let default_image = release.chart().default_server_image(&values);
        let (backup_source, settings) =
            BackupSource::from_release(release, source, default_namespace)?;

        let predicted = backup_source.cluster_object(source)?;
        let mut server = ServerSettings::from_cluster(&predicted.value);
        server.local_volume = local_volume(&values);
        server.has_default_image = default_image.is_some();
        server.image = server.image.or(default_image.map(str::to_owned));

        Ok(Self {
            server,
            backup_source,
            data_volume_size,
            backup: BackupSpec::from_value(&settings)?,
            ..Self::from_partial_object(root, &predicted, None)?
        })
    }

    /// Parses a cluster without validating its name, which can be incomplete in a partial build or
    /// before Flux has substituted variables.
    pub fn from_partial_object(
        root: &RepoPath,
        object: &Object,
        default_namespace: Option<&str>,
    ) -> Result<Self, Failure> {
        let text = |pointer| {
            object
                .string_at(pointer)
                .filter(|text| !text.is_empty())
                .map(str::to_owned)
        };
        let namespace = object
            .id
            .namespace
            .as_deref()
            .or(default_namespace)
            .map(str::to_owned);

        Ok(Self {
            id: ClusterId {
                root: root.clone(),
                namespace,
                name: object.id.name.clone(),
            },
            backup_source: BackupSource::from_manifest(object.id.clone()),
            cr_version: text("/spec/crVersion"),
            init_image: text("/spec/initContainer/image").or_else(|| text("/spec/initImage")),
            is_paused: object.value.pointer("/spec/pause") == Some(&Value::Bool(true)),
            binlog_expiry: BinlogExpiry::from_cluster(&object.value),
            data_volume_size: text(
                "/spec/pxc/volumeSpec/persistentVolumeClaim/resources/requests/storage",
            ),
            server: ServerSettings::from_cluster(&object.value),
            is_mysql_57: object
                .string_at("/spec/pxc/image")
                .is_some_and(is_mysql_57_image),
            backup: BackupSpec::from_value(
                object.value.pointer(BACKUP_POINTER).unwrap_or(&Value::Null),
            )?,
        })
    }
}

fn validate_names(object: &Object) -> Result<(), Failure> {
    parse_object_name("PerconaXtraDBCluster", &object.id.name)?;
    if let Some(namespace) = &object.id.namespace {
        parse_object_name("namespace", namespace)?;
    }
    Ok(())
}
