//! Warns about the keys of a repository that have expired or expire soon.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::civil::Date;

use super::expiry::describe_key_expiry;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::{Finding, ids};
use crate::model::name::abbreviate_list;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

/// Returns one warning for each storage in use and date of expiry.
pub fn warn_expiring_keys(
    clusters: &[Cluster],
    display_name: impl Fn(&ClusterId) -> String,
    now: Timestamp,
) -> Vec<Finding> {
    let mut clusters_by_expiry_and_storage: BTreeMap<(Date, &str), Vec<String>> = BTreeMap::new();
    for cluster in clusters {
        for storage in cluster
            .backup
            .storages
            .values()
            .filter(|storage| cluster.backup.uses(&storage.name))
        {
            if let Some(expiry) = storage.key_expiry() {
                clusters_by_expiry_and_storage
                    .entry((expiry, &storage.name))
                    .or_default()
                    .push(display_name(&cluster.id));
            }
        }
    }

    let mut findings = Vec::new();
    for ((expiry, storage), clusters) in clusters_by_expiry_and_storage {
        let Some(expiry_phrase) = describe_key_expiry(expiry, now) else {
            continue;
        };

        let message = format!(
            "the key of `{storage}` {expiry_phrase}: {}",
            abbreviate_list(&clusters)
        );
        let replace_key = SuggestedCommand::leeward(Subcommand::Key)
            .flag(Flag::STORAGE, storage)
            .flag(Flag::CREDENTIALS, placeholder("FILE"));
        findings.push(Finding::warn(ids::KEY_EXPIRES, message).hint(replace_key));
    }

    findings
}
