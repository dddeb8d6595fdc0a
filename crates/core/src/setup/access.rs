//! The rights that the service accounts of a pipeline or a `CronJob` need in one repository.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::location_template::has_variable;

/// The shortest lifetime of a stored token. It leaves the daily `check` two runs to warn.
pub const MIN_TOKEN_DAYS: u16 = 7;

/// A service account, named after the command that uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Account {
    /// Reads the objects that Git deploys, but no Secrets
    Preview,
    /// Reads the clusters and their backups, and creates test backups
    Advance,
}

impl_as_str!(pub Account: Preview "preview", Advance "advance");

impl Account {
    pub const ALL: [Self; 2] = [Self::Preview, Self::Advance];

    pub fn describe_rights(self) -> &'static str {
        match self {
            Self::Preview => {
                "reads what Git deploys, and objects of the same kinds in the repository's namespaces, but no Secrets"
            }
            Self::Advance => {
                "reads the clusters and their backup pods, and creates test backups. With `readSecrets`, it also reads the keys of their storages"
            }
        }
    }

    /// Returns the name of the CI secret that holds the account's kubeconfig.
    pub fn secret_name(self) -> &'static str {
        match self {
            Self::Preview => "LEEWARD_PREVIEW_KUBECONFIG",
            Self::Advance => "LEEWARD_ADVANCE_KUBECONFIG",
        }
    }
}

/// Returns the namespace of the service accounts for the project `OWNER/NAME`. It also starts the
/// names of their roles, so that repositories which share a site do not share or replace rights.
pub fn account_namespace(project: Option<&str>) -> String {
    const MAX_CHARS: usize = 40;
    let Some(project) = project else {
        return "leeward".to_owned();
    };

    let project = project.to_lowercase();
    let mut name = to_label(&project, MAX_CHARS);
    // Without the checksum, `a-b/c` and `a/b-c` would get the same name.
    if name.replacen('-', "/", 1) != project {
        name = format!("{name}-{:08x}", crc32fast::hash(project.as_bytes()));
    }
    format!("leeward-{name}")
}

/// Returns the letters and digits of `text` in lower case, with a dash between its words.
pub(crate) fn to_label(text: &str, max_chars: usize) -> String {
    let words: Vec<&str> = (text.split(|c: char| !c.is_ascii_alphanumeric()))
        .filter(|word| !word.is_empty())
        .collect();
    let mut label = words.join("-").to_ascii_lowercase();
    label.truncate(max_chars);
    label.trim_end_matches('-').to_owned()
}

/// A namespace with database clusters, and the Secrets that `advance` reads there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NamespaceAccess {
    pub(crate) name: String,
    pub(crate) secrets: BTreeSet<String>,
}

/// Returns the namespaces of `clusters`, sorted by name. A cluster without a namespace is skipped.
pub fn namespace_access(clusters: &[&Cluster], config: &Config) -> Vec<NamespaceAccess> {
    let mut by_namespace: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for cluster in clusters {
        let Some(namespace) = &cluster.id.namespace else {
            continue;
        };
        let secrets = by_namespace.entry(namespace).or_default();
        if config.reads_secrets() {
            secrets.extend(secret_names(cluster, config).map(str::to_owned));
        }
    }

    (by_namespace.into_iter())
        .map(|(name, secrets)| NamespaceAccess {
            name: name.to_owned(),
            secrets,
        })
        .collect()
}

/// Returns whether a storage of the cluster may have a Secret whose name only the live cluster shows.
pub fn has_unresolved_secret(cluster: &Cluster, config: &Config) -> bool {
    let mut storages = cluster.backup.storages.values();
    secret_names(cluster, config).any(has_variable)
        || storages.any(|storage| cluster.is_secret_unknown(storage))
}

/// Returns the Secrets with the keys and CA certificates of a cluster's storages and targets.
fn secret_names<'a>(cluster: &'a Cluster, config: &'a Config) -> impl Iterator<Item = &'a str> {
    let s3_storages = (cluster.backup.storages.values()).filter(|storage| storage.kind() == "s3");
    let of_storages = s3_storages.flat_map(|storage| {
        let ca = storage.value["s3"]["caBundle"]["name"].as_str();
        [storage.credentials_secret(), ca]
    });

    let own_targets = (config.cluster(&cluster.id).into_iter()).flat_map(|entry| &entry.targets);
    let of_targets = own_targets.chain(&config.targets).flat_map(|(_, target)| {
        let ca = target.ca.as_ref().map(|ca| ca.secret.as_str());
        [target.credentials_secret.as_deref(), ca]
    });

    (of_storages.chain(of_targets).flatten()).filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_project_gets_a_valid_namespace_of_its_own() {
        let long = "group/".repeat(20);
        let projects = ["a/b-c", "a-b/c", "a/b.c", "a/b/c", "ü/ö", &long];
        let names = projects.map(|project| account_namespace(Some(project)));

        assert_eq!(names[0], "leeward-a-b-c");
        assert_eq!(BTreeSet::from(names.clone()).len(), names.len());
        assert!(
            names
                .iter()
                .all(|name| crate::model::name::is_dns_label(name)),
            "{names:?}"
        );
    }
}
