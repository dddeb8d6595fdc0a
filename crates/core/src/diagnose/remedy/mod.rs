//! Chooses what to do about a cause: the advice, the setting to change and the next step.

pub(super) mod advice;
pub(super) mod decision;
pub(super) mod endpoint_mistakes;
mod known_bugs;
pub(super) mod match_advice;
pub(super) mod recovery_groups;
mod repair;
mod restore;
