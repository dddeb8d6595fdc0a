//! The order of the flags in a suggested command.

use crate::suggestion::Arguments;

/// The flags of one command, grouped by purpose.
#[derive(Default)]
pub(super) struct FlagGroups {
    /// The repository, and how to build it.
    pub(super) source: Arguments,
    pub(super) incident: Arguments,
    pub(super) stage: Arguments,
    pub(super) clusters: Arguments,
    /// The flags that belong to no other group.
    pub(super) other: Arguments,
    pub(super) access: Arguments,
    pub(super) keys: Arguments,
    pub(super) forge: Arguments,
}

impl FlagGroups {
    /// Returns all flags, in the order that every report prints.
    pub(super) fn into_arguments(self) -> Arguments {
        self.source
            .append(&self.incident)
            .append(&self.stage)
            .append(&self.clusters)
            .append(&self.other)
            .append(&self.access)
            .append(&self.keys)
            .append(&self.forge)
    }
}
