//! The order of the flags in a suggested command.

use crate::suggestion::Arguments;

/// The place in which a command is suggested.
///
/// The order of flags does not change what a command does. It is part of the output, though, so
/// each place keeps the order that it was released with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlagOrder {
    /// The reports of `verify` and `advance`. Use this order for new output.
    Standard,
    Diagnosis,
    Plan,
    PullRequest,
    StatusRow,
    StatusSummary,
}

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
    pub(super) fn arrange(self, order: FlagOrder) -> Arguments {
        let Self {
            source,
            incident,
            stage,
            clusters,
            other,
            access,
            keys,
            forge,
        } = self;
        let groups = match order {
            FlagOrder::Standard => [
                source, incident, stage, clusters, other, access, keys, forge,
            ],
            FlagOrder::Diagnosis => [
                incident, clusters, stage, other, keys, source, access, forge,
            ],
            FlagOrder::Plan => [
                source, incident, clusters, stage, access, other, keys, forge,
            ],
            FlagOrder::PullRequest => [
                incident, stage, clusters, other, access, keys, forge, source,
            ],
            FlagOrder::StatusRow => [
                incident, clusters, stage, keys, other, source, access, forge,
            ],
            FlagOrder::StatusSummary => [
                incident, stage, keys, other, source, clusters, access, forge,
            ],
        };
        groups.iter().fold(Arguments::new(), Arguments::append)
    }
}
