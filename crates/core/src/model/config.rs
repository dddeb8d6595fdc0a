//! The configuration file `leeward.yaml`, which defines backup targets, defaults for flags, and
//! settings for individual clusters.
//!
//! `leeward schema` prints the JSON Schema of these types. `parse` reads and validates the file, and
//! `lookup` finds the settings of one cluster.

mod cluster_entry;
mod helm_values_entry;
mod lookup;
mod parse;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::declared_sources::DeclaredSources;
use super::drill_settings::DrillSettings;
use super::former_ids::FormerIds;
use super::selector_index::SelectorIndex;
use super::target_entry::{TargetEntry, TargetType};
pub(crate) use cluster_entry::ClusterEntry;
pub use helm_values_entry::HelmValuesEntry;
pub(super) use helm_values_entry::RELEASE_PLACEHOLDERS;

pub const CONFIG_FILE_NAMES: [&str; 2] = ["leeward.yaml", "leeward.yml"];

/// The entry of `notWatched` that matches every cluster.
const ALL_CLUSTERS: &str = "*";

/// The file `leeward.yaml` at the top of the GitOps repository.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Config {
    /// The version of this file's format, which must be 1.
    pub version: u32,
    /// The type of the forge that hosts the repository. It applies to remotes on the host of the
    /// default remote, unless that is a public forge such as github.com. `--forge` overrides it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forge: Option<ForgeName>,
    /// The kubeconfig context of the clusters that have none under `clusters`. A cluster's own
    /// context comes first, then `--context`, then this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The users who are asked to review pull requests, without `@`. `--reviewer` replaces the
    /// list. On GitHub, `ORG/TEAM` needs a token with the organization's permission "Members: read".
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reviewers: Vec<String>,
    /// Lets leeward read the Secrets of storages, to check backups with their keys. It applies to
    /// `advance`, `backups`, `check`, `diagnose`, `key`, `plan`, `propose`, `status` and `verify`
    /// when they use a cluster, but not to `preview`. Without the field, `check` exits with 4,
    /// because it has read no backup. With `false`, `check` takes the stored backups on trust. For one run,
    /// `--read-secrets` turns it on and `LEEWARD_READ_SECRETS=false` turns it off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_secrets: Option<bool>,
    /// Lets `advance` replace a key that MinIO refuses: it creates a key, and opens a pull request
    /// with the encrypted Secrets. This also needs `readSecrets`, and credentials for that server in
    /// `LEEWARD_MINIO_ADMINS`. The default is `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub create_keys: bool,
    /// The number of minutes that a failed probe, the state `error` or a missed backup has to last before
    /// `advance` responds. A failed Backup needs no wait. The default is 10, and 0 turns the wait off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failover_after_minutes: Option<u32>,
    /// The number of minutes after which `advance` fails for a cluster that is not protected, whatever is
    /// under way. The default is 180.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alarm_after_minutes: Option<u32>,
    /// The number of minutes that the original storage has to work before `advance` proposes a
    /// failback. The default is 60.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failback_after_minutes: Option<u32>,
    /// The files that a kustomization may read. `none` allows files outside its folder: set it if
    /// your controller allows that, but is configured in another repository. leeward reads this
    /// field from the revision that it builds; a preview of the change that adds it uses it for
    /// both revisions. `--load-restrictor` overrides it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_restrictor: Option<LoadRestrictor>,
    /// Locations that backups can be moved to, by name.
    #[serde(default)]
    pub targets: BTreeMap<String, TargetEntry>,
    /// The names of targets in order of preference. `advance` proposes the first one that passes its
    /// probe. A cluster skips the names that it does not have, and a target that is not listed is
    /// used only with `--to`. Without this list, a person chooses if several targets fit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub target_order: Vec<String>,
    /// Settings for individual clusters, by `ROOT:NAMESPACE/NAME`.
    #[serde(default)]
    pub clusters: BTreeMap<String, ClusterEntry>,
    /// Files of Helm values whose release the repository does not show.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub helm_values: Vec<HelmValuesEntry>,
    /// Roots that are deployed, although no Flux or Argo CD object in the repository shows it. A
    /// folder has to be deployed by a tool that builds its kustomization.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deployed_roots: Vec<String>,
    /// Files and folders that look like the source of a cluster, but are not deployed. An entry
    /// has no effect on what a Flux or Argo CD object in the repository deploys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_clusters: Vec<String>,
    /// Live clusters that `check` and `advance` leave out, as `NAMESPACE`, `NAMESPACE/NAME`, or `*` for
    /// all. An entry has no effect on a cluster that leeward can change.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub not_watched: BTreeSet<String>,
    /// Turns on restore drills, which are experimental.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    drill: Option<DrillSettings>,
    /// The keys of `clusters`, indexed by [`Self::parse`].
    #[serde(skip)]
    selectors: SelectorIndex,
    #[serde(skip)]
    sources: DeclaredSources,
    #[serde(skip)]
    former_ids: FormerIds,
}

/// The type of a service that hosts Git repositories and pull requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ForgeName {
    GitHub,
    GitLab,
    Gitea,
    Forgejo,
}

impl ForgeName {
    /// Returns the value of `forge` and of `--forge`.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::GitHub => "github",
            Self::GitLab => "gitlab",
            Self::Gitea => "gitea",
            Self::Forgejo => "forgejo",
        }
    }
}

/// The files that a kustomization may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LoadRestrictor {
    /// Files in its own folder and below, unless Git shows a controller that allows more.
    RootOnly,
    /// Files anywhere in the repository.
    None,
}

impl Config {
    /// Returns whether the file allows reading the Secrets of storages.
    pub fn reads_secrets(&self) -> bool {
        self.read_secrets == Some(true)
    }

    /// Returns every `[ROOT:][NAMESPACE/]NAME` in the file.
    pub fn selectors(&self) -> impl Iterator<Item = &str> {
        let in_drill = self.drill.iter().flat_map(DrillSettings::selectors);
        self.clusters.keys().chain(in_drill).map(String::as_str)
    }

    /// Lets [`Self::selectors`] match the former ids of clusters too.
    #[must_use]
    pub fn with_former_ids(mut self, former_ids: FormerIds) -> Self {
        if let Some(drill) = &mut self.drill {
            drill.former_ids = former_ids.clone();
        }
        Self { former_ids, ..self }
    }

    /// Returns the shared targets and those of each cluster.
    pub fn all_targets(&self) -> impl Iterator<Item = (&String, &TargetEntry)> {
        let own = self.clusters.values().flat_map(|entry| &entry.targets);
        self.targets.iter().chain(own)
    }

    /// Returns the paths of `deployedRoots` and `notClusters`.
    pub fn sources(&self) -> &DeclaredSources {
        &self.sources
    }

    /// Returns `None` if drills are off.
    pub fn drill(&self) -> Option<&DrillSettings> {
        self.drill.as_ref()
    }

    /// Returns false for a live cluster that `notWatched` names.
    pub fn watches(&self, namespace: &str, name: &str) -> bool {
        let entries = [ALL_CLUSTERS, namespace, &format!("{namespace}/{name}")];
        !entries
            .iter()
            .any(|entry| self.not_watched.contains(*entry))
    }

    /// Returns whether `targetOrder` chooses among the targets.
    pub fn has_target_order(&self) -> bool {
        !self.target_order.is_empty()
    }

    /// Returns the position of a target in `targetOrder`, where 0 is the most preferred.
    pub fn target_position(&self, name: &str) -> Option<usize> {
        self.target_order.iter().position(|listed| listed == name)
    }

    /// Returns whether the file defines any target of type `s3`.
    pub fn has_s3_target(&self) -> bool {
        self.all_targets()
            .any(|(_, entry)| entry.r#type == TargetType::S3)
    }
}
