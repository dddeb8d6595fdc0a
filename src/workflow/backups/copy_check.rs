//! Checks the sources of a copy script.
//!
//! The script cannot compare GTID sets, so this module does that and writes the result into the
//! script, with a digest of the binlogs that it checked. The script adds `pitr` to a restore
//! manifest only if the copied binlogs have the same digest.

use std::ops::ControlFlow;

use leeward_adapters::s3::ListQuery;
use leeward_core::backups::RetainedBackup;
use leeward_core::integrity::{Restorability, binlog_key_prefix};
use leeward_core::model::backup::Storage;
use leeward_core::model::live::RequestError;
use leeward_core::render::copy::{ContinuingBinlogs, CopyScript, listing_digest};

use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::BackupChecker;

/// Records in `script` which backups are damaged and which binlogs continue the others. Returns a
/// note for each damaged backup and for each one whose manifest will have no `pitr`.
pub(super) fn check_sources(
    script: &mut CopyScript,
    cluster: ClusterStorages<'_>,
    mut checker: BackupChecker,
    retained: &[RetainedBackup],
) -> Vec<String> {
    let mut notes = Vec::new();

    // Compute the digests before the check. If the binlogs change during the check, no copy matches
    // the digests, so the script does not use the outdated result.
    let mut storages = Vec::new();
    for copy in &mut script.binlogs {
        match digest_binlogs(&mut checker, cluster, &cluster.spec.storages[&copy.storage]) {
            Ok(Some(digest)) => {
                copy.checked_digest = digest;
                storages.push(copy.storage.as_str());
            }
            Ok(None) => {}
            Err(error) => notes.push(format!(
                "the binlogs on `{}` were not checked: {}",
                copy.storage, error.message
            )),
        }
    }

    for RetainedBackup { backup, .. } in retained {
        let name = &backup.meta.name;
        let Some(copy) = script.backups.iter_mut().find(|copy| copy.backup == *name) else {
            continue;
        };

        let mut result = checker.check_with_former_binlogs(cluster, backup, &storages);
        // The binlogs that are still being collected are not copied.
        result.binlogs.retain(|check| !check.active);

        copy.is_verified = result.is_complete();
        if !copy.is_verified {
            notes.push(format!("Backup `{name}` is {}", result.data));
            copy.damage = result.damage().unwrap_or_default();
        } else if !storages.is_empty() {
            match continuing_binlogs(&result) {
                Ok(binlogs) => copy.pitr = Some(binlogs),
                Err(reason) => notes.push(format!("Backup `{name}` gets no `pitr`: {reason}")),
            }
        }
    }

    notes
}

/// Returns the digest of the binlogs on a storage, or `None` if it has none.
fn digest_binlogs(
    checker: &mut BackupChecker,
    cluster: ClusterStorages<'_>,
    storage: &Storage,
) -> Result<Option<String>, RequestError> {
    let (bucket_name, folder) = storage.binlog_folder();
    let bucket = checker.open(cluster, storage, &bucket_name)?;

    let mut names = Vec::new();
    bucket.for_each_page(ListQuery::below(&binlog_key_prefix(&folder)), |page| {
        // The script copies no subfolders.
        let in_folder = page
            .objects
            .iter()
            .filter_map(|object| object.key.strip_prefix(&folder))
            .map(|name| name.trim_start_matches('/'))
            .filter(|name| !name.contains('/'));
        names.extend(in_folder.map(str::to_owned));
        ControlFlow::Continue(())
    })?;
    Ok((!names.is_empty()).then(|| listing_digest(names.iter().map(String::as_str))))
}

fn continuing_binlogs(result: &Restorability) -> Result<ContinuingBinlogs, String> {
    let check = result.pitr_source()?;
    Ok(ContinuingBinlogs {
        storage: check.storage.clone(),
        until: check.continuity.replay().and_then(|replay| replay.until),
    })
}
