//! Chooses the proposal that puts a new key to use.

use jiff::civil::Date;

use crate::keys::ScopedCluster;
use crate::model::incident::Action;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand, placeholder};

/// A key that has passed its tests.
pub struct WorkingKey<'a> {
    pub purpose: KeyPurpose<'a>,
    pub expiry: Option<Date>,
    /// All clusters that get the key.
    pub clusters: &'a [ScopedCluster],
    /// The clusters that the user named.
    pub requested_clusters: &'a [String],
    /// The clusters that get the key only through a shared Secret.
    pub added_clusters: &'a [String],
}

#[derive(Clone, Copy)]
pub enum KeyPurpose<'a> {
    /// It replaces the key of the storage with this name.
    Rotation(&'a str),
    /// It is for a target in `leeward.yaml`.
    ConfiguredTarget,
    /// It is for a bucket that Git does not mention yet.
    NewTarget,
}

impl WorkingKey<'_> {
    /// Returns the command that moves backups to the target, or records the rotation. It repeats
    /// `flags`.
    pub fn propose_command(&self, flags: &Arguments) -> Option<SuggestedCommand> {
        let clusters = self.select_clusters()?;
        let change = match self.purpose {
            KeyPurpose::Rotation(storage) => Flag::STORAGE
                .with(storage)
                .flag(Flag::ACTION, Action::Rotate.as_str()),
            KeyPurpose::ConfiguredTarget => Flag::STORAGE.with(placeholder("STORAGE")),
            KeyPurpose::NewTarget => Flag::STORAGE
                .with(placeholder("STORAGE"))
                .flag(Flag::CREDENTIALS_SECRET, placeholder("NAME")),
        };

        let command = SuggestedCommand::leeward(Subcommand::Propose)
            .append(flags)
            .append(&change)
            .optional_flag(Flag::KEY_EXPIRES, self.expiry)
            .append(&Flag::CLUSTER.with_each(clusters));
        Some(command)
    }

    /// Returns `None` if no cluster needs a proposal. An empty list selects all clusters.
    fn select_clusters(&self) -> Option<Vec<&String>> {
        let is_rotation = matches!(self.purpose, KeyPurpose::Rotation(_));

        // Each backup pod reads the Secret when it starts, so a rotation is needed only to record
        // the key's expiry date in Git, or to restart a binlog collector.
        if is_rotation && self.expiry.is_none() {
            let with_collector = self.clusters.iter().filter(|scoped| scoped.has_collector());
            let names: Vec<&String> = with_collector.map(|scoped| &scoped.name).collect();
            if names.is_empty() {
                return None;
            }
            if names.len() < self.clusters.len() {
                return Some(names);
            }
        }

        let mut names = Vec::from_iter(self.requested_clusters);
        if is_rotation && !names.is_empty() {
            names.extend(self.added_clusters);
        }
        Some(names)
    }
}
