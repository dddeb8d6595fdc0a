//! Explains why an output shows `***` in place of storage settings.

use leeward_core::model::name::abbreviate_list;
use leeward_core::redact::{REDACTED, secret_filter};

/// Returns a note if `output` hides settings, and Git does not show why.
pub(crate) fn unknown_source_note(output: &str) -> Option<String> {
    if !output.contains(REDACTED) && !output.contains("HIDDEN_") {
        return None;
    }

    let clusters = secret_filter().list_unknown_sources();
    let names: Vec<String> = clusters.iter().map(|name| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| {
        format!(
            "storage settings of {} are hidden, because they may come from a Secret. The live object has them in `spec.backup.storages`. To show them, run leeward in a repository that has them, for example as a target in `leeward.yaml`, or let it read a Flux or Argo CD owner that uses no Secret",
            abbreviate_list(&names)
        )
    })
}
