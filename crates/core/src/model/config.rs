//! `leeward.yaml`: targets and what is known of clusters. Unknown fields are refused with line and nearest name.
//! The JSON Schema that `leeward schema` prints comes from these types.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cluster::ClusterId;
use super::name::nearest;
use super::target_entry::{TargetEntry, WrittenAs, within};
use super::version::Version;
use super::yaml;
use crate::failure::{Failure, refused};

/// The names that the file may have.
pub const FILES: [&str; 2] = ["leeward.yaml", "leeward.yml"];

/// The file `leeward.yaml` at the top of the GitOps repository.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Version of this file's format: 1.
    pub version: u32,
    /// Places that backups can be moved to, by name.
    #[serde(default)]
    pub targets: BTreeMap<String, TargetEntry>,
    /// What is known of single clusters, by `ROOT:NAMESPACE/NAME`.
    #[serde(default)]
    pub clusters: BTreeMap<String, ClusterEntry>,
}

/// What is known of one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ClusterEntry {
    /// The kubeconfig context of the API server that runs this cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// Version of the operator that runs this cluster.
    pub operator_version: Option<String>,
    /// Targets of this cluster alone; one of the same name above is replaced.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub targets: BTreeMap<String, TargetEntry>,
    /// Declares that the place for binlogs of every target holds nothing yet.
    pub binlogs_empty: Option<bool>,
}

impl Config {
    /// Parses the file.
    ///
    /// # Errors
    /// Refuses unknown fields (with line, nearest name as hint), other versions, and unusable values.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let config: Self = yaml::parse(text).map_err(with_nearest_field).map_err(with_version)?;
        if config.version != 1 {
            return Err(
                refused(format!("leeward.yaml has the unknown version `{}`", config.version)).hint("version: 1")
            );
        }
        for (name, entry) in &config.targets {
            entry.target(name, WrittenAs::Fields)?;
        }
        for (cluster, entry) in &config.clusters {
            entry.check().map_err(|failure| within(&format!("clusters.{cluster}"), failure))?;
        }
        Ok(config)
    }

    /// Returns what is written for a cluster, under its long or any shorter name.
    pub fn cluster(&self, id: &ClusterId) -> Option<&ClusterEntry> {
        // An entry that only adds a context does not hide the settings of a shorter key.
        self.most_specific(id, |entry| !entry.has_only_context())
    }

    /// Returns the kubeconfig context of a cluster, from the most specific entry that sets one.
    pub fn context(&self, id: &ClusterId) -> Option<&str> {
        self.most_specific(id, |entry| entry.context.is_some())?.context.as_deref()
    }

    /// Returns the context of a cluster if it differs from the context `used`.
    pub fn conflicting_context(&self, id: &ClusterId, used: Option<&str>) -> Option<&str> {
        self.context(id).filter(|configured| used.is_some_and(|used| used != *configured))
    }

    /// Returns whether any cluster has a context.
    pub fn has_contexts(&self) -> bool {
        self.clusters.values().any(|entry| entry.context.is_some())
    }

    fn most_specific(&self, id: &ClusterId, accepts: impl Fn(&ClusterEntry) -> bool) -> Option<&ClusterEntry> {
        let named = self.clusters.iter().filter(|(name, entry)| accepts(entry) && id.is_named(name));
        // With the root before without, then with the namespace before without.
        let longest =
            |(name, _): &(&String, _)| (name.contains(':'), name.rsplit(':').next().map(|name| name.contains('/')));
        named.max_by_key(longest).map(|(_, entry)| entry)
    }
}

impl ClusterEntry {
    fn has_only_context(&self) -> bool {
        let Self { context, operator_version, targets, binlogs_empty } = self;
        context.is_some() && operator_version.is_none() && targets.is_empty() && binlogs_empty.is_none()
    }

    /// Checks every value.
    fn check(&self) -> Result<(), Failure> {
        if self.context.as_ref().is_some_and(|name| name.trim().is_empty() || name.contains(char::is_control)) {
            return Err(refused("`context` is empty or has a control character").hint("kubectl config get-contexts"));
        }

        self.operator_version.as_deref().map(Version::parse).transpose()?;
        self.targets.iter().try_for_each(|(name, entry)| entry.target(name, WrittenAs::Fields).map(|_| ()))
    }
}

/// Adds the version where a file has none that can be used.
fn with_version(failure: Failure) -> Failure {
    let is_about = failure.fact.contains("missing field `version`") || failure.fact.starts_with("version: ");
    if is_about { failure.hint("version: 1") } else { failure }
}

/// Adds the nearest known name to serde's "unknown field `x`, expected one of `a`, `b`".
fn with_nearest_field(failure: Failure) -> Failure {
    let Some((_, rest)) = failure.fact.split_once("unknown field `") else { return failure };
    let mut names = rest.split('`').step_by(2);
    let Some(unknown) = names.next() else { return failure };
    match nearest(unknown, names).map(|name| format!("{name}: …")) {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::path::RepoPath;
    use crate::model::target::Target;

    const GOOD: &str = "version: 1\ntargets:\n  minio-b: {type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}\n  nas: {type: filesystem, size: 10Gi}\n";

    #[test]
    fn reads_both_types_of_target() {
        let config = Config::parse(GOOD).unwrap();
        assert!(matches!(config.targets["minio-b"].target("minio-b", WrittenAs::Fields).unwrap(), Target::S3(_)));
        assert!(matches!(config.targets["nas"].target("nas", WrittenAs::Fields).unwrap(), Target::Filesystem(_)));
    }

    #[test]
    fn names_line_and_nearest_field_of_an_unknown_one() {
        let failure = Config::parse("version: 1\ntargets:\n  b:\n    type: s3\n    endpont: x\n").unwrap_err();
        assert!(failure.fact.contains("unknown field `endpont`") && failure.fact.contains("line 5"), "{failure}");
        assert_eq!(failure.hint_text().as_deref(), Some("endpoint: …"));
    }

    #[test]
    fn finds_a_cluster_under_any_spelling_the_longest_first() {
        let of = |clusters: &str| {
            let id = ClusterId { root: RepoPath::parse("a/b").unwrap(), namespace: Some("n".into()), name: "c".into() };
            let config = Config::parse(&format!("version: 1\nclusters: {clusters}\n")).unwrap();
            config.cluster(&id).and_then(|entry| entry.operator_version.clone())
        };
        for key in ["a/b:n/c", "./a/b:n/c", "a/b/:c", "a//b:n/c", "n/c", "c"] {
            assert_eq!(of(&format!("{{'{key}': {{operatorVersion: 1.19.0}}}}")).as_deref(), Some("1.19.0"), "{key}");
        }
        let both =
            "{c: {operatorVersion: 1.17.0}, './a/b:c': {operatorVersion: 1.19.0}, n/c: {operatorVersion: 1.18.0}}";
        assert_eq!(of(both).as_deref(), Some("1.19.0"));
        assert_eq!(of("{'a:n/c': {operatorVersion: 1.19.0}}"), None);
    }

    #[test]
    fn reads_merge_keys_and_names_invisible_characters() {
        let merged = "version: 1\ntargets:\n  b: &b {type: s3, endpoint: 'https://b', bucket: d, credentialsSecret: k}\n  c: \
                      {<<: *b, bucket: other}\n";
        assert_eq!(Config::parse(merged).unwrap().targets["c"].bucket.as_deref(), Some("other"));
        for (text, said) in [
            ("version:\u{a0}1\ntargets: {}\n", "line 1 has a no-break space"),
            ("version: 1\ntargets:\n\tb: {}\n", "line 3 has a tab"),
        ] {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.fact.contains(said), "{failure}");
        }
    }

    #[test]
    fn refuses_values_that_would_hurt_later() {
        let bad = [
            ("version: 2\n", "version `2`"),
            ("version: 1\nversion: 1\n", "duplicate"),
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
            ("version: 1\ntargets: {b: {type: filesystem, size: lots}}\n", "`lots`"),
            ("version: 1\ntargets: {b: {type: filesystem, size: 200}}\n", "`200` means 200 bytes"),
            ("version: 1\ntargets: {b: {type: filesystem, size: 1Gi, quota: 3}}\n", "`3` means 3 bytes"),
            ("version: 1\ntargets: {B_1: {type: filesystem, size: 1Gi}}\n", "DNS label"),
            ("version: 1\nclusters: {x: {operatorVersion: latest}}\n", "`latest`"),
        ];
        for (text, fact) in bad {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.fact.contains(fact), "{text}: {failure}");
            assert!(!failure.fact.contains("sesame"), "{failure}");
        }
    }
}
