//! Turns the test results of a key into a report with the next command.

use super::access_test::FolderTest;
use super::scope::ScopedCluster;
use super::{KeyContext, KeyStorage, key_file};
use crate::report::{KeyCall, KeyFolder, KeyOperation, KeyReport};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

impl KeyContext<'_> {
    pub(super) fn build_report(&self, operation: KeyOperation, tests: &[FolderTest]) -> KeyReport {
        let folders: Vec<KeyFolder> = tests.iter().map(report_folder).collect();
        let works = KeyReport::verdict(&folders);

        KeyReport {
            operation,
            storage: self.scope.name.clone(),
            endpoint: self.scope.server().endpoint.url().to_owned(),
            file: self.request.key_file.display().to_string(),
            clusters: self
                .scope
                .clusters
                .iter()
                .map(|scoped| scoped.name.clone())
                .collect(),
            works,
            folders,
            secrets: Vec::new(),
            deliveries: Vec::new(),
            warnings: Vec::new(),
            next: if works == Some(true) {
                self.propose_command().map(Into::into)
            } else {
                None
            },
        }
    }

    /// Returns the `propose` command that puts the key to use: it moves backups to the new storage
    /// (the target), or records the rotation for an existing one.
    ///
    /// Each backup pod reads the Secret anew. So a rotation is needed only to restart a binlog
    /// collector, or to record the key's expiry date in Git.
    fn propose_command(&self) -> Option<SuggestedCommand> {
        let request = self.request;
        let expiry = key_file::read_expiry(&request.key_file);
        let with_collector: Vec<&ScopedCluster> = self
            .scope
            .clusters
            .iter()
            .filter(|scoped| scoped.has_collector())
            .collect();

        let is_only_for_restart = !request.is_for_target() && expiry.is_none();
        if is_only_for_restart && with_collector.is_empty() {
            return None;
        }

        let mut command =
            SuggestedCommand::leeward(Subcommand::Propose).append(&request.propose_flags);
        command = match request.storage {
            KeyStorage::Existing(_) => command
                .flag(Flag::STORAGE, &self.scope.name)
                .flag(Flag::ACTION, "rotate"),
            KeyStorage::ConfiguredTarget(_) => command.flag(Flag::STORAGE, placeholder("STORAGE")),
            KeyStorage::NewTarget { .. } => command
                .flag(Flag::STORAGE, placeholder("STORAGE"))
                .flag(Flag::CREDENTIALS_SECRET, placeholder("NAME")),
        };

        command = command.optional_flag(Flag::KEY_EXPIRES, expiry);

        // A command without `--cluster` applies to all clusters.
        let cluster_names: Vec<&String> =
            if is_only_for_restart && with_collector.len() < self.scope.clusters.len() {
                // Leave out the clusters that have no collector to restart.
                with_collector.iter().map(|scoped| &scoped.name).collect()
            } else if !request.is_for_target() && !request.clusters.is_empty() {
                // Add the clusters that get the key through a shared Secret.
                request
                    .clusters
                    .iter()
                    .chain(&self.scope.added_clusters)
                    .collect()
            } else {
                request.clusters.iter().collect()
            };

        for name in cluster_names {
            command = command.flag(Flag::CLUSTER, name);
        }

        Some(command)
    }
}

fn report_folder(test: &FolderTest) -> KeyFolder {
    let location = &test.folder.location;
    KeyFolder {
        path: location.path(),
        calls: test
            .result
            .operations
            .iter()
            .map(|call| KeyCall::new(call.operation, call.result.clone()))
            .collect(),
        can_list_outside: test.result.has_wider_access,
        leftover_object: test
            .result
            .leftover_key
            .as_ref()
            .map(|key| format!("{}/{key}", location.bucket)),
    }
}
