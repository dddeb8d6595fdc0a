//! Warns about access keys that expire soon. `propose --key-expires` records the date as an
//! annotation of the storage.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::civil::Date;

use crate::discovery;
use crate::model::finding::Finding;
use crate::model::incident::EXPIRY_ANNOTATION;
use crate::readiness::describe_key_expiry;
use crate::report::abbreviate_list;
use crate::state::Deployment;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

pub(super) const FINDING_ID: &str = "key-expires";

/// Returns a warning for each key in use that has expired or expires soon.
pub(super) fn find_expiring_keys(
    base: &Deployment,
    now: Timestamp,
) -> anyhow::Result<Vec<Finding>> {
    // Building all clusters is slow, so first search the files for the annotation. Search only for
    // the part after the slash, because a JSON patch writes the slash as `~1`.

    let (_, annotation_name) = EXPIRY_ANNOTATION.split_once('/').unwrap_or_default();
    if !discovery::any_manifest_contains(&base.tree()?, base.paths()?, annotation_name)? {
        return Ok(Vec::new());
    }

    let declared = base.clusters()?;
    let mut clusters_by_expiry_and_storage: BTreeMap<(Date, &str), Vec<String>> = BTreeMap::new();
    for cluster in &declared.clusters {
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
                    .push(declared.display_name(&cluster.id));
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
        findings.push(Finding::warn(FINDING_ID, message).hint(replace_key));
    }

    Ok(findings)
}
