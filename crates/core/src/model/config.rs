//! The configuration file `leeward.yaml`, which defines backup targets, defaults for flags, and
//! settings for individual clusters.
//!
//! `leeward schema` prints the JSON Schema of these types.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cluster::ClusterId;
use super::declared_sources::DeclaredSources;
use super::drill_settings::DrillSettings;
use super::former_ids::FormerIds;
use super::helm::version::ChartVersion;
use super::name::{closest_name, parse_object_name};
use super::path::RepoPath;
use super::selector_index::SelectorIndex;
use super::target_entry::{TargetEntry, TargetSyntax, TargetType, with_context};
use super::version::Version;
use super::yaml;
use crate::failure::{Failure, refused};
use crate::suggestion::{Subcommand, SuggestedCommand};

pub const CONFIG_FILE_NAMES: [&str; 2] = ["leeward.yaml", "leeward.yml"];

/// Stand for the release and the namespace in a suggested entry of `helmValues`.
pub(super) const RELEASE_PLACEHOLDERS: [&str; 2] = ["NAME", "NAMESPACE"];

/// The entry of `notWatched` that matches every cluster.
const ALL_CLUSTERS: &str = "*";

/// Each listed target is rehearsed and probed for each cluster.
const MAX_ORDERED_TARGETS: usize = 64;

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
    /// when they use a cluster, but not to `preview`. The default is `false`. For one run,
    /// `--read-secrets` turns it on and `LEEWARD_READ_SECRETS=false` turns it off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_secrets: bool,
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
    /// under way. The default is 180. The wait for an approval counts only if this field is set.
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

/// The files that a kustomization may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LoadRestrictor {
    /// Files in its own folder and below, unless Git shows a controller that allows more.
    RootOnly,
    /// Files anywhere in the repository.
    None,
}

/// A file of values for the Helm chart `pxc-db`, and the one release that reads it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct HelmValuesEntry {
    /// The path of the file that leeward edits, from the top of the repository.
    pub file: String,
    /// The name of the Helm release.
    pub release: String,
    /// The namespace of the Helm release.
    pub namespace: String,
    /// The key above `backup`, such as `pxc-db` in an umbrella chart, or `a.b` for nested keys. By
    /// default, leeward looks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The version of `pxc-db`, or a range. The default is the newest one that leeward knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chart_version: Option<String>,
    /// The values files that `file` overrides, lowest precedence first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherits: Vec<String>,
}

impl HelmValuesEntry {
    #[doc(hidden)]
    pub fn new(file: &RepoPath, release: &str, namespace: &str) -> Self {
        Self {
            file: file.to_string(),
            release: release.to_owned(),
            namespace: namespace.to_owned(),
            key: None,
            chart_version: None,
            inherits: Vec::new(),
        }
    }

    /// Returns an entry whose release and namespace the user has to fill in.
    pub(crate) fn with_placeholders(file: &RepoPath) -> Self {
        let [release, namespace] = RELEASE_PLACEHOLDERS;
        Self::new(file, release, namespace)
    }

    #[doc(hidden)]
    pub fn validate(&self) -> Result<(), Failure> {
        for path in self.inherits.iter().chain([&self.file]) {
            RepoPath::parse(path)?;
        }
        parse_object_name("release", &self.release)?;
        parse_object_name("namespace", &self.namespace)?;

        if ChartVersion::resolve(self.chart_version.as_deref()).is_none() {
            return Err(
                refused("`chartVersion` is not a version of `pxc-db` from 1.9.0 on")
                    .hint("chartVersion: 1.18.0"),
            );
        }
        Ok(())
    }
}

/// The settings for one cluster. Its key under `clusters` is `ROOT:NAMESPACE/NAME`, where `ROOT` is
/// the folder that is deployed. The shorter keys `NAMESPACE/NAME` and `NAME` match in every root.
/// If several keys match a cluster, the most specific one applies.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ClusterEntry {
    /// The kubeconfig context of the API server that runs this cluster. It comes from the most
    /// specific key that sets one. An entry with only this field does not hide the other settings
    /// of a less specific key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The version of the operator that runs this cluster, which decides which backup fields exist.
    /// If Git also deploys the operator, the version in its manifest applies.
    pub operator_version: Option<String>,
    /// Targets for this cluster only. They override top-level targets with the same name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub targets: BTreeMap<String, TargetEntry>,
    /// Declares that the binlog location of every target is still empty. Binlogs that are already
    /// there would be mistaken for this cluster's.
    pub binlogs_empty: Option<bool>,
}

impl Config {
    /// Parses and validates the file. The error for an unknown field has its line and suggests the
    /// closest known name.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let mut config: Self = yaml::parse(text)
            .map_err(add_spelling_hint)
            .map_err(add_version_hint)
            .map_err(|failure| add_schema_hint(failure, text))?;
        if config.version != 1 {
            return Err(refused(format!(
                "leeward.yaml has the unknown version `{}`",
                config.version
            ))
            .hint("version: 1"));
        }

        validate_context(config.context.as_deref())?;
        for reviewer in &config.reviewers {
            validate_reviewer(reviewer)?;
        }

        for (name, entry) in &config.targets {
            entry.to_target(name, TargetSyntax::Fields)?;
        }

        for (cluster, entry) in &config.clusters {
            entry
                .validate()
                .map_err(|failure| with_context(&format!("clusters.{cluster}"), failure))?;
        }

        for (index, entry) in config.helm_values.iter().enumerate() {
            (entry.validate())
                .map_err(|failure| with_context(&format!("helmValues[{index}]"), failure))?;
        }

        for part in config
            .not_watched
            .iter()
            .filter(|entry| *entry != ALL_CLUSTERS)
            .flat_map(|entry| entry.splitn(2, '/'))
        {
            parse_object_name("name", part).map_err(|failure| {
                with_context(
                    "notWatched",
                    failure.hint("write `NAMESPACE` or `NAMESPACE/NAME`"),
                )
            })?;
        }

        if let Some(drill) = &config.drill {
            drill
                .validate()
                .map_err(|failure| with_context("drill", failure))?;
        }

        config.validate_target_order()?;
        config.sources = DeclaredSources::parse(&config.deployed_roots, &config.not_clusters)?;
        config.selectors = SelectorIndex::new(config.clusters.keys());
        Ok(config)
    }

    /// Returns every `[ROOT:][NAMESPACE/]NAME` in the file.
    #[doc(hidden)]
    pub fn selectors(&self) -> impl Iterator<Item = &str> {
        let in_drill = self.drill.iter().flat_map(DrillSettings::selectors);
        self.clusters.keys().chain(in_drill).map(String::as_str)
    }

    /// Lets [`Self::selectors`] match the former ids of clusters too.
    #[doc(hidden)]
    #[must_use]
    pub fn with_former_ids(mut self, former_ids: FormerIds) -> Self {
        if let Some(drill) = &mut self.drill {
            drill.former_ids = former_ids.clone();
        }
        Self { former_ids, ..self }
    }

    fn validate_target_order(&self) -> Result<(), Failure> {
        if self.target_order.len() > MAX_ORDERED_TARGETS {
            let message = format!("`targetOrder` has more than {MAX_ORDERED_TARGETS} names");
            return Err(refused(message).hint("give the targets of all clusters the same names"));
        }

        let defined: BTreeSet<&str> = self.all_targets().map(|(name, _)| name.as_str()).collect();
        for (index, name) in self.target_order.iter().enumerate() {
            if !defined.contains(name.as_str()) {
                let message = format!(
                    "`targetOrder` names `{}`, which is not a target",
                    name.escape_debug()
                );
                let hint = match closest_name(name, defined.iter().copied()) {
                    Some(closest) => format!("write `{closest}`"),
                    None => "add it to `targets`, or remove it from `targetOrder`".to_owned(),
                };
                return Err(refused(message).hint(hint));
            }
            if self.target_order[..index].contains(name) {
                let message = format!("`targetOrder` names `{name}` twice");
                return Err(refused(message).hint("remove one of them"));
            }
        }
        Ok(())
    }

    /// Returns the shared targets and those of each cluster.
    #[doc(hidden)]
    pub fn all_targets(&self) -> impl Iterator<Item = (&String, &TargetEntry)> {
        let own = self.clusters.values().flat_map(|entry| &entry.targets);
        self.targets.iter().chain(own)
    }

    /// Returns the paths of `deployedRoots` and `notClusters`.
    #[doc(hidden)]
    pub fn sources(&self) -> &DeclaredSources {
        &self.sources
    }

    /// Returns `None` if drills are off.
    #[doc(hidden)]
    pub fn drill(&self) -> Option<&DrillSettings> {
        self.drill.as_ref()
    }

    /// Returns false for a live cluster that `notWatched` names.
    #[doc(hidden)]
    pub fn watches(&self, namespace: &str, name: &str) -> bool {
        let entries = [ALL_CLUSTERS, namespace, &format!("{namespace}/{name}")];
        !entries
            .iter()
            .any(|entry| self.not_watched.contains(*entry))
    }

    /// Returns whether `targetOrder` chooses among the targets.
    #[doc(hidden)]
    pub fn has_target_order(&self) -> bool {
        !self.target_order.is_empty()
    }

    /// Returns the position of a target in `targetOrder`, where 0 is the most preferred.
    #[doc(hidden)]
    pub fn target_position(&self, name: &str) -> Option<usize> {
        self.target_order.iter().position(|listed| listed == name)
    }

    /// Returns whether the file defines any target of type `s3`.
    #[doc(hidden)]
    pub fn has_s3_target(&self) -> bool {
        self.all_targets()
            .any(|(_, entry)| entry.r#type == TargetType::S3)
    }

    /// Returns the settings of a cluster, from the most specific key that matches it.
    pub fn cluster(&self, id: &ClusterId) -> Option<&ClusterEntry> {
        // Skip entries that only set a context. Otherwise, adding `prod:db: {context: x}` would
        // hide the targets and the version under the less specific key `db`.
        self.most_specific(id, |entry| !entry.has_only_context())
    }

    /// Returns the target `name` for a cluster. The cluster's own targets take precedence over the
    /// shared ones.
    pub fn target(&self, id: &ClusterId, name: &str) -> Option<&TargetEntry> {
        self.cluster(id)
            .and_then(|entry| entry.targets.get(name))
            .or_else(|| self.targets.get(name))
    }

    /// Returns the kubeconfig context of a cluster in a run without `--context`.
    pub fn context(&self, id: &ClusterId) -> Option<&str> {
        self.resolve_context(id, None)
    }

    /// Returns the cluster's own context, else `flag` (the value of `--context`), else the default
    /// context.
    pub fn resolve_context<'a>(&'a self, id: &ClusterId, flag: Option<&'a str>) -> Option<&'a str> {
        self.own_context(id).or(flag).or(self.context.as_deref())
    }

    /// Returns the context from the most specific entry under `clusters` that sets one.
    pub fn own_context(&self, id: &ClusterId) -> Option<&str> {
        self.most_specific(id, |entry| entry.context.is_some())?
            .context
            .as_deref()
    }

    /// Returns the cluster's own context if it differs from the context `used`.
    pub fn conflicting_context(&self, id: &ClusterId, used: Option<&str>) -> Option<&str> {
        let configured = self.own_context(id)?;
        if used? == configured {
            None
        } else {
            Some(configured)
        }
    }

    /// Returns whether the file names any context.
    pub fn has_contexts(&self) -> bool {
        self.context.is_some() || self.has_own_contexts()
    }

    /// Returns every context that the file names.
    #[doc(hidden)]
    pub fn list_contexts(&self) -> BTreeSet<&str> {
        let own = self.clusters.values().map(|entry| &entry.context);
        let all = own.chain([&self.context]);
        all.filter_map(Option::as_deref).collect()
    }

    /// Returns whether any cluster has a context of its own.
    pub fn has_own_contexts(&self) -> bool {
        self.clusters.values().any(|entry| entry.context.is_some())
    }

    /// Returns the keys under `clusters` that set a context but match none of `ids`.
    pub fn unmatched_context_keys<'a>(
        &self,
        ids: impl IntoIterator<Item = &'a ClusterId>,
    ) -> impl Iterator<Item = &str> {
        let matched: BTreeSet<&str> = (ids.into_iter())
            .flat_map(|id| self.matching_keys(id))
            .map(String::as_str)
            .collect();
        (self.clusters.iter())
            .filter(move |(key, entry)| entry.context.is_some() && !matched.contains(key.as_str()))
            .map(|(key, _)| key.as_str())
    }

    /// Returns the most specific entry that matches the cluster and passes `accepts`. Keys have the
    /// form `[ROOT:][NAMESPACE/]NAME`, where `ROOT` is the folder of the deployed kustomization.
    fn most_specific(
        &self,
        id: &ClusterId,
        accepts: impl Fn(&ClusterEntry) -> bool,
    ) -> Option<&ClusterEntry> {
        let keys = self.matching_keys(id).into_iter();
        keys.filter_map(|key| self.clusters.get(key))
            .find(|entry| accepts(entry))
    }

    fn matching_keys(&self, id: &ClusterId) -> Vec<&String> {
        self.selectors.matching(id, self.former_ids.former_id(id))
    }
}

impl ClusterEntry {
    fn has_only_context(&self) -> bool {
        let Self {
            context,
            operator_version,
            targets,
            binlogs_empty,
        } = self;
        context.is_some()
            && operator_version.is_none()
            && targets.is_empty()
            && binlogs_empty.is_none()
    }

    fn validate(&self) -> Result<(), Failure> {
        validate_context(self.context.as_deref())?;
        if let Some(version) = &self.operator_version {
            Version::parse(version)?;
        }
        for (name, entry) in &self.targets {
            entry.to_target(name, TargetSyntax::Fields)?;
        }
        Ok(())
    }
}

fn validate_context(context: Option<&str>) -> Result<(), Failure> {
    if context.is_some_and(|name| name.trim().is_empty() || name.contains(char::is_control)) {
        let list_contexts = SuggestedCommand::kubectl("config").operand("get-contexts");
        return Err(refused("`context` is empty or has a control character").hint(list_contexts));
    }
    Ok(())
}

fn validate_reviewer(name: &str) -> Result<(), Failure> {
    let is_separator = |c: char| c == ',' || c.is_whitespace() || c.is_control();
    if name.is_empty() || name.starts_with('@') || name.contains(is_separator) {
        let message = format!("reviewer `{}` is not a user name", name.escape_debug());
        return Err(refused(message).hint("reviewers: [USER, USER]"));
    }
    Ok(())
}

/// Adds a hint to serde's errors for a missing or invalid `version`.
fn add_version_hint(failure: Failure) -> Failure {
    let is_version_error = failure.message.contains("missing field `version`")
        || failure.message.starts_with("version: ");
    if is_version_error {
        failure.hint("version: 1")
    } else {
        failure
    }
}

/// Adds the nearest known name to serde's "unknown field `x`, expected one of `a`, `b`", and to the
/// same error for a variant.
fn add_spelling_hint(failure: Failure) -> Failure {
    let closest_after = |prefix: &str| {
        // Every second piece is a quoted name: first the unknown one, then the expected ones.
        let mut names = failure.message.split_once(prefix)?.1.split('`').step_by(2);
        let unknown = names.next()?;
        closest_name(unknown, names.clone())
            .or_else(|| closest_name(&unknown.to_lowercase(), names))
    };

    let field = closest_after("unknown field `").map(|name| format!("{name}: …"));
    let value = closest_after("unknown variant `").map(|name| format!("write `{name}`"));
    failure.optional_hint(field.or(value))
}

/// Points to the description of all fields, if `text` is valid YAML and there is no better hint.
fn add_schema_hint(failure: Failure, text: &str) -> Failure {
    if failure.hint.is_none() && yaml::parse::<serde_yaml::Value>(text).is_ok() {
        failure.hint(SuggestedCommand::leeward(Subcommand::Schema))
    } else {
        failure
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::target::Target;

    const VALID_CONFIG: &str = "version: 1\ntargets:\n  minio-b: {type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}\n  nas: {type: filesystem, size: 10Gi}\n";

    #[test]
    fn reads_both_types_of_target() {
        let config = Config::parse(VALID_CONFIG).unwrap();
        assert!(matches!(
            config.targets["minio-b"]
                .to_target("minio-b", TargetSyntax::Fields)
                .unwrap(),
            Target::S3(_)
        ));
        assert!(matches!(
            config.targets["nas"]
                .to_target("nas", TargetSyntax::Fields)
                .unwrap(),
            Target::Filesystem(_)
        ));
    }

    #[test]
    fn an_unknown_field_is_reported_with_its_line_and_a_suggestion() {
        let failure = Config::parse("version: 1\ntargets:\n  b:\n    type: s3\n    endpont: x\n")
            .unwrap_err();
        assert!(
            failure.message.contains("unknown field `endpont`")
                && failure.message.contains("line 5"),
            "{failure}"
        );
        assert_eq!(failure.hint_text().as_deref(), Some("endpoint: …"));
    }

    #[test]
    fn a_wrong_value_has_a_hint() {
        for (line, hint) in [
            ("targetOrder: [minio-c]", "write `minio-b`"),
            ("targetOrder: [nas, nas]", "remove one of them"),
            ("forge: Gitea", "write `gitea`"),
            ("forge: GITLAB", "write `gitlab`"),
            ("forge: bitbucket", "leeward schema"),
            ("failbackAfterMinutes: 1h", "leeward schema"),
        ] {
            let failure = Config::parse(&format!("{VALID_CONFIG}{line}\n")).unwrap_err();
            assert_eq!(failure.hint_text().as_deref(), Some(hint), "{failure}");
        }
    }

    #[test]
    fn the_most_specific_cluster_key_wins() {
        let operator_version = |clusters: &str| {
            let id = ClusterId {
                root: RepoPath::parse("a/b").unwrap(),
                namespace: Some("n".into()),
                name: "c".into(),
            };
            let config = Config::parse(&format!("version: 1\nclusters: {clusters}\n")).unwrap();
            config
                .cluster(&id)
                .and_then(|entry| entry.operator_version.clone())
        };

        for key in ["a/b:n/c", "./a/b:n/c", "a/b/:c", "a//b:n/c", "n/c", "c"] {
            assert_eq!(
                operator_version(&format!("{{'{key}': {{operatorVersion: 1.19.0}}}}")).as_deref(),
                Some("1.19.0"),
                "{key}"
            );
        }

        let both = "{c: {operatorVersion: 1.17.0}, './a/b:c': {operatorVersion: 1.19.0}, n/c: {operatorVersion: 1.18.0}}";
        assert_eq!(operator_version(both).as_deref(), Some("1.19.0"));
        assert_eq!(
            operator_version("{'a:n/c': {operatorVersion: 1.19.0}}"),
            None
        );
    }

    #[test]
    fn the_flag_ranks_between_a_clusters_own_context_and_the_default() {
        let text = "version: 1\ncontext: default\nclusters: {'eu:db': {context: eu}}\n";
        let config = Config::parse(text).unwrap();
        let [eu, us] = ["eu", "us"].map(|root| ClusterId {
            root: RepoPath::parse(root).unwrap(),
            namespace: Some("shop".into()),
            name: "db".into(),
        });

        assert_eq!(config.resolve_context(&eu, Some("flag")), Some("eu"));
        assert_eq!(config.resolve_context(&us, Some("flag")), Some("flag"));
        assert_eq!(config.context(&us), Some("default"));
        assert_eq!(config.conflicting_context(&us, Some("flag")), None);
    }

    #[test]
    fn reads_merge_keys() {
        let merged = "version: 1\ntargets:\n  b: &b {type: s3, endpoint: 'https://b', bucket: d, credentialsSecret: k}\n  c: \
                      {<<: *b, bucket: other}\n";
        assert_eq!(
            Config::parse(merged).unwrap().targets["c"]
                .bucket
                .as_deref(),
            Some("other")
        );
    }

    #[test]
    fn a_syntax_error_names_an_invisible_character() {
        for (text, expected) in [
            (
                "version:\u{a0}1\ntargets: {}\n",
                "line 1 has a no-break space",
            ),
            ("version: 1\ntargets:\n\tb: {}\n", "line 3 has a tab"),
        ] {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.message.contains(expected), "{failure}");
        }
    }

    #[test]
    fn rejects_invalid_values() {
        let bad = [
            ("version: 2\n", "version `2`"),
            ("version: 1\nversion: 1\n", "duplicate"),
            ("version: 1\nforge: bitbucket\n", "`gitea`"),
            ("version: 1\ncontext: ''\n", "`context` is empty"),
            ("version: 1\nreviewers: ['ann,bob']\n", "`ann,bob`"),
            ("version: 1\nreviewers: ['@ann']\n", "`@ann`"),
            ("version: 1\nreadSecrets: always\n", "readSecrets"),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'b:9000', bucket: d, credentialsSecret: k}}\n",
                "no scheme",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: '', credentialsSecret: k}}\n",
                "bucket is empty",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: d/x, credentialsSecret: k}}\n",
                "`d/x`",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: d}}\n",
                "`credentialsSecret` is missing",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://u:sesame@b', bucket: d, credentialsSecret: k}}\n",
                "user or password",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, size: 1Gi, endpoint: 'https://b', bucket: d, credentialsSecret: k}}\n",
                "`size` belongs",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: lots}}\n",
                "`lots`",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: 200}}\n",
                "`200` means 200 bytes",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: 1Gi, quota: 3}}\n",
                "`3` means 3 bytes",
            ),
            (
                "version: 1\ntargets: {B_1: {type: filesystem, size: 1Gi}}\n",
                "DNS label",
            ),
            (
                "version: 1\nclusters: {x: {operatorVersion: latest}}\n",
                "`latest`",
            ),
        ];

        for (text, expected) in bad {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.message.contains(expected), "{text}: {failure}");

            // One of the URLs has this password.
            assert!(!failure.message.contains("sesame"), "{failure}");
        }
    }
}
