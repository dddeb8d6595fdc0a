//! Decides which storages on an endpoint get a setting.
//!
//! Most settings describe the server, so all its storages get them. The region can differ between
//! buckets, and on Amazon S3 the endpoint follows the region.

use crate::model::backup::{BackupSpec, Storage};
use crate::model::location::canonical_aws_endpoint;
use crate::model::repair::RepairSettings;
use crate::model::setting::Setting;
use crate::plan::affected::AffectedSet;

/// Returns the names of the `candidates` that get `field` when the user selects `selected`.
pub(super) fn select_storages(
    spec: &BackupSpec,
    selected: &str,
    candidates: &AffectedSet,
    field: Setting,
) -> Vec<String> {
    let selected = &spec.storages[selected];
    let mut names = candidates.storages.clone();
    names.retain(|name| shares_setting(selected, &spec.storages[name], field));
    names
}

/// Returns whether the right value of a setting depends on the bucket of `storage`.
pub fn depends_on_bucket(field: Setting, storage: &Storage) -> bool {
    matches!(field, Setting::Region | Setting::Endpoint)
        && canonical_aws_endpoint(&storage.endpoint(), None).is_some()
}

/// Returns whether a repair of the storage `selected` would change anything that `spec` uses.
pub fn would_change(settings: &RepairSettings, spec: &BackupSpec, selected: &str) -> bool {
    let Some(selected) = spec.storages.get(selected) else {
        return false;
    };
    let on_endpoint = || {
        let storages = spec.storages.values();
        storages.filter(|storage| storage.is_on_server_at(&selected.endpoint(), None))
    };

    settings.iter().any(|(field, value)| {
        if field.is_of_collector() {
            let has_binlogs =
                on_endpoint().any(|storage| spec.pitr.storage.as_ref() == Some(&storage.name));
            return has_binlogs && !field.is_set_in_pitr(spec, value);
        }
        on_endpoint().any(|storage| {
            shares_setting(selected, storage, field) && !field.is_set_in_storage(storage, value)
        })
    })
}

/// Returns whether `other`, on the same endpoint, gets the value that `selected` gets.
pub fn shares_setting(selected: &Storage, other: &Storage, field: Setting) -> bool {
    if field.is_of_collector() {
        return true;
    }
    if !other.has_s3_settings() {
        return false;
    }
    if other.bucket() == selected.bucket() {
        return true;
    }

    // A bucket with a region of its own may well be in that region.
    let has_own_region = field == Setting::Region
        && field.value_in(other).is_some()
        && field.value_in(other) != field.value_in(selected);
    !has_own_region && !depends_on_bucket(field, selected)
}
