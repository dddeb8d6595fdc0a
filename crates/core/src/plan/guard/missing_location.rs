//! Refuses a plan that leaves backups on a storage without a bucket, container or volume claim.
//!
//! Such a plan would otherwise fail later, when leeward builds and checks the generated patch.

use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, Level, ids};

/// Adds a refusal for each used storage without a bucket, container or volume claim, unless the
/// plan is already refused.
pub(in crate::plan) fn require_locations(
    backup: &BackupSpec,
    is_location_missing: impl Fn(&Storage) -> bool,
    findings: &mut Vec<Finding>,
) {
    if findings
        .iter()
        .any(|finding| finding.level == Level::Refuse)
    {
        return;
    }

    for storage in backup
        .storages
        .values()
        .filter(|storage| backup.uses(&storage.name) && is_location_missing(storage))
    {
        let (missing, field) = match storage.kind() {
            "s3" => ("bucket below `s3`", "s3.bucket"),
            "azure" => ("container below `azure`", "azure.container"),
            "filesystem" => ("volume claim", "volume.persistentVolumeClaim"),
            _ => ("known `type`, and therefore no bucket", "type"),
        };
        let message = format!(
            "storage `{}` has no {missing}, and backups would still go there",
            storage.name
        );
        let refusal = Finding::refuse(ids::BUCKET_EMPTY, message)
            .hint(format!("storages.{}.{field}", storage.name));

        // The refusal replaces a guard's warning about the same field.
        let is_about_same_field =
            |finding: &Finding| finding.id == refusal.id && finding.hint == refusal.hint;
        findings.retain(|finding| !is_about_same_field(finding));
        findings.push(refusal);
    }
}
