//! Words the steps that [`crate::next_step::by_hand`] has chosen.

use super::StyledText;
use super::writer::TextWriter;
use crate::diagnose::Remedy;
use crate::model::incident::Action;
use crate::next_step::by_hand::{UserStep, find_alternative};
use crate::suggestion::Hint;

/// Returns the lines that end a report. If `follows_step` is set, the report has already named a
/// step, so the first command is labelled "Then" instead of "Next".
pub fn render_user_steps(steps: &[UserStep], mut follows_step: bool) -> StyledText {
    let mut writer = TextWriter::default();
    for step in steps {
        match step {
            UserStep::Run(command) => {
                let label = if follows_step { "Then" } else { "Next" };
                writer.labelled_commands(label, [&Hint::from(command.clone())]);
                follows_step = true;
            }
            UserStep::RunLater(command) => {
                writer.labelled_commands("Later", [&Hint::from(command.clone())]);
            }
            UserStep::Resolve(id) => writer.task(&format!(
                "first follow the hint of `{id}`, or backups will fail after the merge"
            )),
            UserStep::Recheck { branch, id } => writer.task(&format!(
                "`{branch}` was proposed with the warning `{id}`: first make sure that its cause is gone, or backups will fail after the merge"
            )),
            UserStep::Merge(url) => writer.task(&format!("review and merge {url}")),
            UserStep::MergeBranch(branch) => {
                writer.task(&format!("review and merge the branch `{branch}`"));
            }
        }
    }
    writer.finish()
}

/// Writes another recovery that fits a diagnosis, after its next command.
pub(super) fn write_alternative(writer: &mut TextWriter, remedy: Remedy, next: Option<&Hint>) {
    let Some(Hint::Command(suggested)) = next else {
        return;
    };
    let Some(alternative) = find_alternative(remedy, suggested) else {
        return;
    };

    let label = match alternative.action {
        Action::Buffer => "Or, to use volumes of the size of one backup",
        Action::Rotate => "Or, if the new key is in another Secret",
        _ => "Or, to use a bucket on another server",
    };
    writer.labelled_commands(label, [&Hint::from(alternative.command)]);
}
