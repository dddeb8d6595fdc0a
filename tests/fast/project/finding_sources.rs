//! Lists the files outside the core that may create findings.
//!
//! A finding that follows from values belongs in the core, where its test needs no repository.

use std::collections::BTreeSet;

use regex::Regex;

use super::sources::source_files;

/// These report an input that could not be read or built, or that was ignored.
const ABOUT_READING: &[&str] = &[
    "state/config.rs",
    "state/incidents/branches.rs",
    "state/incidents/misplaced_overlay.rs",
    "state/unread.rs",
    "workflow/advance/settings.rs",
    "workflow/advance/snapshot.rs",
    "workflow/advance/unmanaged/listing.rs",
    "workflow/advance/unmanaged/mod.rs",
    "workflow/plan/mod.rs",
    "workflow/preview/backups.rs",
    "workflow/preview/built.rs",
    "workflow/preview/changes.rs",
    "workflow/preview/live_owners.rs",
    "workflow/preview/live_reader.rs",
    "workflow/preview/revisions.rs",
    "workflow/preview/sites.rs",
    "workflow/preview/unowned.rs",
    "workflow/recovery/base/closed_incidents.rs",
    "workflow/recovery/base/incidents.rs",
    "workflow/recovery/base/load.rs",
    "workflow/recovery/base/root.rs",
    "workflow/recovery/base/stale_overlay.rs",
    "workflow/recovery/checks/assumptions.rs",
    "workflow/recovery/checks/charts.rs",
    "workflow/recovery/checks/neighbours.rs",
    "workflow/recovery/evidence/leftovers.rs",
    "workflow/recovery/manual/survey.rs",
    "workflow/recovery/report.rs",
    "workflow/setup/contexts.rs",
    "workflow/shared/broken_roots.rs",
    "workflow/status/clone_state.rs",
    "workflow/status/review.rs",
];

/// These report how a file or a comment was written, or why it could not be.
const ABOUT_WRITING: &[&str] = &[
    "workflow/advance/mod.rs",
    "workflow/advance/open_pulls.rs",
    "workflow/advance/run_log.rs",
    "workflow/advance/server_keys.rs",
    "workflow/recovery/cleanup/storage_references.rs",
    "workflow/recovery/cleanup/writer.rs",
    "workflow/recovery/plain_folder/cleanup.rs",
    "workflow/recovery/plain_folder/mod.rs",
    "workflow/recovery/selection/clusters.rs",
];

#[test]
fn only_the_listed_files_create_findings_outside_the_core() {
    let constructor = Regex::new(r"\bFinding::(new|refuse|warn|note)\b").unwrap();
    let files = source_files();
    let actual: BTreeSet<&str> = files
        .iter()
        .filter(|file| constructor.is_match(&file.text))
        .filter_map(|file| file.path.to_str()?.strip_prefix("src/"))
        .collect();
    let listed = BTreeSet::from_iter([ABOUT_READING, ABOUT_WRITING].concat());

    let unlisted: Vec<_> = actual.difference(&listed).collect();
    let obsolete: Vec<_> = listed.difference(&actual).collect();
    assert!(
        unlisted.is_empty() && obsolete.is_empty(),
        "move the rule to the core, or list the file: {unlisted:?}; remove from the list: {obsolete:?}"
    );
}
