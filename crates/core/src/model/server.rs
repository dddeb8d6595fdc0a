//! The settings of a cluster's MySQL servers that backups and restores depend on.

use serde_json::Value;

use super::keyring::Keyring;
use super::server_options::{is_off, parse_server_options};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ServerSettings {
    /// `spec.pxc.image`.
    pub image: Option<String>,
    /// Whether `image` is the default of a Helm chart, which an upgrade of the chart changes.
    pub has_default_image: bool,
    /// Whether `require_secure_transport` is on.
    pub requires_tls: bool,
    /// Whether `proxy_protocol_networks` is set.
    pub uses_proxy_protocol: bool,
    /// `emptyDir` or `hostPath`, if the data is not on volume claims.
    pub(crate) local_volume: Option<&'static str>,
    pub(crate) keyring: Keyring,
    /// The result of [`stray_backup_fields`].
    pub(crate) stray_backup_fields: Vec<String>,
}

impl ServerSettings {
    pub fn from_cluster(cluster: &Value) -> Self {
        let pxc = &cluster["spec"]["pxc"];
        let options = parse_server_options(pxc["configuration"].as_str().unwrap_or_default());
        let has_volume = |kind: &str| pxc["volumeSpec"][kind].is_object();
        Self {
            keyring: Keyring::from_cluster(cluster),
            stray_backup_fields: stray_backup_fields(&cluster["spec"]),
            local_volume: ["emptyDir", "hostPath"]
                .into_iter()
                .find(|kind| has_volume(kind) && !has_volume("persistentVolumeClaim")),
            image: pxc["image"].as_str().map(str::to_owned),
            has_default_image: false,
            requires_tls: options
                .get("require_secure_transport")
                .is_some_and(|value| !is_off(value)),
            uses_proxy_protocol: options
                .get("proxy_protocol_networks")
                .is_some_and(|networks| !networks.is_empty()),
        }
    }
}

/// Explains why a cluster with this [`ServerSettings::local_volume`] cannot be restored.
pub(crate) fn describe_local_volume(volume: &str) -> String {
    format!(
        "the cluster's data is on `{volume}` volumes, so a Restore stops all nodes and then waits for ever for a volume claim"
    )
}

/// Returns the fields of a cluster's `spec` that are probably mistakes: a misspelling of `backup`,
/// or a block that belongs inside `backup`.
pub(crate) fn stray_backup_fields(spec: &Value) -> Vec<String> {
    let is_stray = |name: &&String| {
        ["pitr", "schedule", "storages"].contains(&name.as_str())
            || strsim::osa_distance(name, "backup") == 1
    };
    let names = spec
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.keys());
    names.filter(is_stray).cloned().collect()
}

/// Returns the name and the tag of an image, if it has a tag.
pub(crate) fn split_image(image: &str) -> Option<(&str, &str)> {
    let without_digest = image.split('@').next()?;
    // If a slash follows the last colon, that colon starts the registry's port.
    without_digest
        .rsplit_once(':')
        .filter(|(_, tag)| !tag.contains('/'))
}
