//! Creates one of the steps that `leeward init` leaves to the user.

use leeward_core::report::SetupStep;
use leeward_core::suggestion::Hint;

pub(super) fn step(
    description: impl Into<String>,
    commands: impl IntoIterator<Item = Hint>,
) -> SetupStep {
    SetupStep {
        description: description.into(),
        commands: commands.into_iter().collect(),
    }
}
