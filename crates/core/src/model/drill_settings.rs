//! The block `drill` of `leeward.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::{SignedDuration, Span, SpanRelativeTo};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::Storage;
use super::cluster_id::ClusterId;
use super::drill_copy::CopyOverrides;
use super::duration::format_duration;
use super::former_ids::FormerIds;
use super::location::{Endpoint, canonical_endpoint_in_region, mask_user_info};
use super::name::{closest_cluster_name, parse_dns_label, parse_object_name};
use crate::failure::{Failure, refused};

const DEFAULT_SECRET: &str = "leeward-drill-key";
const NAME_HINT: &str = "write the object's `metadata.name`, without a namespace";

const DEFAULT_INTERVAL: SignedDuration = SignedDuration::from_hours(7 * 24);
const INTERVALS: RangeInclusive<SignedDuration> =
    SignedDuration::from_hours(1)..=SignedDuration::from_hours(366 * 24);

const DEFAULT_TIMEOUT: SignedDuration = SignedDuration::from_hours(4);
const TIMEOUTS: RangeInclusive<SignedDuration> =
    SignedDuration::from_mins(30)..=SignedDuration::from_hours(7 * 24);

/// The results of all checks have to fit into a pod's termination message.
const MAX_SQL_CHECKS: usize = 100;
const MAX_QUERY_BYTES: usize = 4096;

/// The settings of `leeward drill`, which restores each cluster's newest backup into a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct DrillSettings {
    /// The namespace of the copy on each site. It must be used only for the drills of this
    /// repository.
    pub namespace: String,
    /// The Secret in that namespace with a read-only key for the storages. The default is
    /// `leeward-drill-key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    credentials_secret: Option<String>,
    /// The Secrets for servers that need another key, by endpoint URL.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub endpoint_secrets: BTreeMap<String, String>,
    /// The time between two drills of a cluster, from `1h` to `366d`. The default is `7d`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    every: Option<String>,
    /// The time after which an unfinished drill fails, from `30m` to `7d`. The default is `4h`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    timeout: Option<String>,
    /// The `StorageClass` of the copy's volume. The default is that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_class: Option<String>,
    /// The size and the place of the copy. The default is that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pxc: Option<CopyOverrides>,
    /// The clusters that get no drill, as `[ROOT:][NAMESPACE/]NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    exclude: Vec<String>,
    /// Up to 100 queries that check the restored data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    sql: Vec<SqlCheck>,
    #[serde(skip)]
    pub(super) former_ids: FormerIds,
}

/// A query that runs on the restored copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SqlCheck {
    /// The name in reports: lower-case letters, digits and hyphens.
    pub(crate) name: String,
    /// A query of up to 4,096 bytes. It passes if it returns one row with the single value 1.
    pub(crate) query: String,
    /// The clusters that it applies to, as `[ROOT:][NAMESPACE/]NAME`. The default is all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    clusters: Vec<String>,
}

impl DrillSettings {
    pub fn credentials_secret(&self) -> &str {
        self.credentials_secret.as_deref().unwrap_or(DEFAULT_SECRET)
    }

    /// Returns the Secret for a storage of a cluster in `namespace`.
    pub(crate) fn secret_for(&self, storage: &Storage, namespace: &str) -> &str {
        let servers = [
            storage.qualified_endpoint(Some(namespace)),
            storage.endpoint(),
        ];
        let find_entry = |server: &String| {
            self.endpoint_secrets.iter().find(|(url, _)| {
                canonical_endpoint_in_region(url, storage.string_field("region")) == *server
            })
        };
        match servers.iter().find_map(find_entry) {
            Some((_, secret)) => secret,
            None => self.credentials_secret(),
        }
    }

    pub fn interval(&self) -> SignedDuration {
        let configured = self.every.as_deref().and_then(parse_duration);
        configured.unwrap_or(DEFAULT_INTERVAL)
    }

    pub(crate) fn timeout(&self) -> SignedDuration {
        let configured = self.timeout.as_deref().and_then(parse_duration);
        configured.unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Returns false for a cluster that `exclude` names.
    pub fn includes(&self, cluster: &ClusterId) -> bool {
        !self.matches_any(cluster, &self.exclude)
    }

    pub fn checks_for(&self, cluster: &ClusterId) -> Vec<&SqlCheck> {
        self.sql
            .iter()
            .filter(|check| check.clusters.is_empty() || self.matches_any(cluster, &check.clusters))
            .collect()
    }

    /// Refuses a namespace that Git deploys one of `clusters` to.
    pub fn check_namespace(&self, clusters: &[&ClusterId]) -> Result<(), Failure> {
        let is_inside = |id: &&&ClusterId| id.namespace.as_ref() == Some(&self.namespace);
        match clusters.iter().find(is_inside) {
            Some(id) => Err(self.refuse_namespace(&format!("the cluster `{id}`"))),
            None => Ok(()),
        }
    }

    /// Returns the error for a namespace that holds `occupant`.
    pub(crate) fn refuse_namespace(&self, occupant: &str) -> Failure {
        refused(format!(
            "namespace `{}` cannot be used for drills, because it holds {occupant}",
            self.namespace
        ))
        .hint("set `drill.namespace` in leeward.yaml to a namespace that exists only for drills")
    }

    /// Refuses a name that matches none of the repository's `clusters`. A misspelt name would skip a
    /// check, or copy a cluster that should be excluded.
    pub fn check_selectors(&self, clusters: &[&ClusterId]) -> Result<(), Failure> {
        let is_unknown = |name: &&String| {
            !clusters
                .iter()
                .any(|id| self.former_ids.matches_selector(id, name))
        };
        let Some(name) = self.selectors().find(is_unknown) else {
            return Ok(());
        };

        let ids: Vec<String> = clusters.iter().map(ToString::to_string).collect();
        let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
        let message = format!(
            "`drill` in leeward.yaml names `{}`, which is not a cluster of the repository",
            name.escape_debug()
        );
        let hint = closest_cluster_name(name, &ids).map(|id| format!("remove it, or write `{id}`"));
        Err(refused(message).optional_hint(hint))
    }

    pub(super) fn selectors(&self) -> impl Iterator<Item = &String> {
        let in_checks = self.sql.iter().flat_map(|check| &check.clusters);
        in_checks.chain(&self.exclude)
    }

    fn matches_any(&self, cluster: &ClusterId, selectors: &[String]) -> bool {
        let mut names = selectors.iter();
        names.any(|name| self.former_ids.matches_selector(cluster, name))
    }

    pub(super) fn validate(&self) -> Result<(), Failure> {
        parse_dns_label("namespace", &self.namespace)
            .map_err(|failure| failure.hint("namespace: leeward-drill"))?;
        if self.namespace == "default" || self.namespace.starts_with("kube-") {
            return Err(self.refuse_namespace("objects of Kubernetes itself"));
        }

        parse_object_name("credentialsSecret", self.credentials_secret())
            .map_err(|failure| failure.hint(NAME_HINT))?;
        for (url, secret) in &self.endpoint_secrets {
            if let Err(error) = Endpoint::parse(url) {
                let message = format!("endpoint `{}` {error}", mask_user_info(url).escape_debug());
                return Err(refused(message).hint("write `https://HOST:PORT`"));
            }
            parse_object_name("Secret", secret).map_err(|failure| failure.hint(NAME_HINT))?;
        }
        if let Some(class) = &self.storage_class {
            parse_object_name("storageClass", class).map_err(|failure| failure.hint(NAME_HINT))?;
        }
        self.pxc.iter().try_for_each(CopyOverrides::validate)?;

        validate_duration("every", self.every.as_deref(), &INTERVALS, "7d")?;
        validate_duration("timeout", self.timeout.as_deref(), &TIMEOUTS, "4h")?;
        self.validate_checks()
    }

    fn validate_checks(&self) -> Result<(), Failure> {
        if self.sql.len() > MAX_SQL_CHECKS {
            let message = format!("`sql` has more than {MAX_SQL_CHECKS} checks");
            return Err(refused(message).hint("join some queries with `AND`"));
        }

        let mut names = BTreeSet::new();
        for SqlCheck { name, query, .. } in &self.sql {
            parse_dns_label("SQL check", name)
                .map_err(|failure| failure.hint("name: has-orders"))?;
            if !names.insert(name) {
                let message = format!("two SQL checks have the name `{name}`");
                return Err(refused(message).hint("rename one of them"));
            }
            if query.trim().is_empty() || query.len() > MAX_QUERY_BYTES || query.contains('\0') {
                let message =
                    format!("the query of `{name}` must be 1 to {MAX_QUERY_BYTES} bytes of text");
                return Err(refused(message).hint("query: SELECT COUNT(*) > 0 FROM DATABASE.TABLE"));
            }
        }
        Ok(())
    }
}

fn parse_duration(text: &str) -> Option<SignedDuration> {
    let span: Span = text.parse().ok()?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()
}

fn validate_duration(
    field: &str,
    text: Option<&str>,
    allowed: &RangeInclusive<SignedDuration>,
    example: &str,
) -> Result<(), Failure> {
    let is_valid = |text| parse_duration(text).is_some_and(|value| allowed.contains(&value));
    if text.is_none_or(is_valid) {
        return Ok(());
    }

    let message = format!(
        "`{field}` is not a duration between {} and {}",
        format_duration(allowed.start().as_secs()),
        format_duration(allowed.end().as_secs())
    );
    Err(refused(message).hint(format!("{field}: {example}")))
}
