//! Line diffs of the files and objects that a plan changes.

use leeward_kustomize::encoding::lossy_text;

/// Returns the unified diff of two texts with three lines of context.
pub fn unified_diff(before: &str, after: &str, name: &str) -> String {
    let diff = similar::TextDiff::from_lines(before, after);
    diff.unified_diff()
        .context_radius(3)
        .header(&format!("{name} (base)"), &format!("{name} (plan)"))
        .to_string()
}

/// Summarizes the added and removed lines of a file: `+ 2 lines`, `+ 2 - 1 lines`.
pub fn changed_lines(before: &[u8], after: &[u8]) -> String {
    let before = lossy_text(before);
    let after = lossy_text(after);
    let diff = similar::TextDiff::from_lines(before.as_ref(), after.as_ref());
    let count = |tag| {
        diff.iter_all_changes()
            .filter(|change| change.tag() == tag)
            .count()
    };
    let added = count(similar::ChangeTag::Insert);
    let removed = count(similar::ChangeTag::Delete);

    match (added, removed) {
        (1, 0) => "+ 1 line".to_owned(),
        (added, 0) => format!("+ {added} lines"),
        (0, 1) => "- 1 line".to_owned(),
        (0, removed) => format!("- {removed} lines"),
        (added, removed) => format!("+ {added} - {removed} lines"),
    }
}
