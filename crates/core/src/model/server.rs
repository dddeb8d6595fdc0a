//! The settings of a cluster's MySQL servers that backups and restores depend on.

use serde_json::Value;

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
}

impl ServerSettings {
    pub fn from_cluster(cluster: &Value) -> Self {
        let pxc = &cluster["spec"]["pxc"];
        let configuration = pxc["configuration"].as_str().unwrap_or_default();
        Self {
            image: pxc["image"].as_str().map(str::to_owned),
            has_default_image: false,
            requires_tls: is_option_on(configuration, "require_secure_transport"),
            uses_proxy_protocol: is_option_on(configuration, "proxy_protocol_networks"),
        }
    }
}

/// Returns whether the last mention of an option in `my.cnf` turns it on.
fn is_option_on(configuration: &str, option: &str) -> bool {
    let last_value = configuration.lines().rev().find_map(|line| {
        let setting = line.split('#').next()?;
        let (name, value) = setting.split_once('=').unwrap_or((setting, "on"));
        (name.trim().replace('-', "_") == option)
            .then(|| value.trim().trim_matches(['"', '\'']).to_ascii_lowercase())
    });
    last_value.is_some_and(|value| !["", "0", "off", "false"].contains(&value.as_str()))
}
