//! Asks for a new review after leeward has changed an open pull request. A forge may keep an approval
//! when the branch moves.

use leeward_adapters::forge::{Forge, comment_name};
use leeward_adapters::git::Commit;
use leeward_core::report::new_plan_comment;

const COMMENT_KIND: &str = "new-plan";

/// Comments that `commit` has replaced the plan of a pull request, and asks its reviewers for another
/// review. `reason` is a clause, such as "it conflicted with the base".
///
/// Each commit gets a comment of its own, because an edit notifies nobody.
///
/// # Errors
/// Attempts both steps, and returns the first error.
pub(crate) fn announce_new_plan(
    forge: &Forge,
    number: u64,
    commit: &Commit,
    reason: &str,
) -> anyhow::Result<()> {
    let name = comment_name(COMMENT_KIND, &commit.id);
    let text = new_plan_comment(&name, commit.short_id(), reason);
    let commented = forge.sync_comments(number, COMMENT_KIND, &[text]);
    let requested = forge.request_reviews_again(number);
    commented.and(requested)
}
