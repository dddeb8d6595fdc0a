//! The comment that tells reviewers that leeward has pushed a new plan to their pull request.

use super::inline::{code, sentence};
use crate::redact::redact_lines;
use crate::report::comment::part_marker;

/// Returns the comment about `commit`. `name` goes into its marker, and `reason` completes the
/// sentence "It was planned again, because …".
pub fn new_plan_comment(name: &str, commit: &str, reason: &str) -> String {
    let explanation = format!("It was planned again, because {}", redact_lines(reason));
    format!(
        "{}\n> [!IMPORTANT]\n> **Review this pull request again.** {}\n\n\
         An approval from before commit {} does not cover the new plan, even if it still allows the merge. \
         If an automatic merge was scheduled, leeward has cancelled it.\n",
        part_marker(name, 1, 1),
        sentence(&explanation),
        code(commit)
    )
}
