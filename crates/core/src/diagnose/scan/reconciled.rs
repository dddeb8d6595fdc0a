//! Finds out which cluster a line of the operator is about. One operator logs for many clusters.

use std::sync::LazyLock;

use regex::Regex;

use crate::diagnose::text::line_text::regex;

/// The operator shortens a cluster's name to this length in the names of scheduled Backups
/// (docs/internals/operator.md 2).
const SHORT_NAME_LENGTH: usize = 16;

static OBJECT_FIELDS: LazyLock<Regex> =
    LazyLock::new(|| regex(r#""namespace": ?"([^"]+)", ?"name": ?"([^"]+)""#));

/// The object that the operator was working on when it wrote a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReconciledObject {
    namespace: String,
    name: ObjectName,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum ObjectName {
    Cluster(String),
    /// `CLUSTER-STORAGE`, which all scheduled Backups of that cluster and storage have in their name.
    Schedule(String),
    /// The name of any other Backup, which does not show its cluster.
    Backup(String),
}

impl ReconciledObject {
    pub(super) fn from_line(line: &str) -> Option<Self> {
        let (_, [namespace, name]) = OBJECT_FIELDS.captures(line)?.extract();
        // The name of a scheduled Backup ends with its time and a checksum.
        let schedule = name
            .strip_prefix("cron-")
            .and_then(|rest| rest.rsplitn(3, '-').nth(2));

        let name = match schedule {
            _ if line.contains(r#""pxc-controller""#) => ObjectName::Cluster(name.to_owned()),
            Some(schedule) => ObjectName::Schedule(schedule.to_owned()),
            None => ObjectName::Backup(name.to_owned()),
        };
        Some(Self {
            namespace: namespace.to_owned(),
            name,
        })
    }

    /// Returns whether both objects belong to one cluster, or `None` if their names do not show that.
    pub(crate) fn has_same_cluster(&self, other: &Self) -> Option<bool> {
        use ObjectName::{Cluster, Schedule};

        match (&self.name, &other.name) {
            _ if self.namespace != other.namespace => Some(false),
            (first, second) if first == second => Some(true),
            (Cluster(_), Cluster(_)) => Some(false),
            (Cluster(cluster), Schedule(schedule)) | (Schedule(schedule), Cluster(cluster)) => {
                let short_name: String = cluster.chars().take(SHORT_NAME_LENGTH).collect();
                Some(schedule.starts_with(&format!("{short_name}-")))
            }
            // One cluster can have schedules on several storages.
            (Schedule(first), Schedule(second)) => {
                (first.split('-').next() != second.split('-').next()).then_some(false)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(controller: &str, namespace: &str, name: &str) -> ReconciledObject {
        let line = format!(
            r#"INFO	message	{{"controller": "{controller}-controller", "namespace": "{namespace}", "name": "{name}"}}"#
        );
        ReconciledObject::from_line(&line).unwrap()
    }

    #[test]
    fn names_show_the_cluster_only_for_scheduled_backups() {
        let backup = |name| parse("pxcbackup", "shop", name);
        let nightly = backup("cron-orders-minio-2026112203000-1a2b3");

        for (other, expected) in [
            (backup("cron-orders-minio-2026112303000-1a2b3"), Some(true)),
            (backup("cron-users-minio-2026112303000-1a2b3"), Some(false)),
            (backup("cron-orders-offsite-2026112303000-4c5d6"), None),
            (backup("manual"), None),
            (parse("pxcbackup", "billing", "manual"), Some(false)),
            (parse("pxc", "shop", "orders"), Some(true)),
            (parse("pxc", "shop", "users"), Some(false)),
        ] {
            assert_eq!(nightly.has_same_cluster(&other), expected, "{other:?}");
        }
    }
}
