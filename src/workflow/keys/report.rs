//! Turns the test results of a key into a report, and suggests the next command.

use leeward_core::model::server_id::SiteId;
use leeward_core::next_step::key::{KeyPurpose, WorkingKey};
use leeward_core::report::{KeyCall, KeyFolder, KeyOperation, KeyReport};
use leeward_core::suggestion::{Flag, SuggestedCommand, placeholder};

use super::context::KeyContext;
use super::folder_access::FolderTest;
use super::{KeyRequest, KeyStorage, key_file};

impl KeyContext<'_> {
    pub(super) fn build_report(&self, operation: KeyOperation, tests: &[FolderTest]) -> KeyReport {
        let folders: Vec<KeyFolder> = tests.iter().map(report_folder).collect();
        let works = KeyReport::verdict(&folders);

        KeyReport {
            operation,
            storage: self.scope.name.clone(),
            is_target: self.scope.is_target,
            endpoint: self.scope.server().endpoint.resolved_url().to_string(),
            file: self
                .key_file
                .map_or_default(|file| file.display().to_string()),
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
            proposal: None,
            next: None,
        }
    }

    /// Returns the command that proposes a working key.
    pub(super) fn propose_command(&self, request: &KeyRequest) -> Option<SuggestedCommand> {
        let requested_clusters = if self.scope.is_chosen_by_context {
            let names = self.scope.clusters.iter().map(|scoped| &scoped.name);
            names
                .filter(|name| !self.scope.added_clusters.contains(name))
                .cloned()
                .collect()
        } else {
            request.clusters.clone()
        };

        let key = WorkingKey {
            purpose: match request.storage {
                KeyStorage::Existing(_) => KeyPurpose::Rotation(&self.scope.name),
                KeyStorage::ConfiguredTarget(_) => KeyPurpose::ConfiguredTarget,
                KeyStorage::NewTarget { .. } => KeyPurpose::NewTarget,
            },
            expiry: key_file::read_expiry(&request.key_file),
            clusters: &self.scope.clusters,
            requested_clusters: &requested_clusters,
            added_clusters: &self.scope.added_clusters,
        };
        let mut command = key.propose_command(&request.propose_flags)?;

        // The backup pods need the CA too, and take it from a Secret.
        let has_private_ca = request.ca_file.is_some() && self.scope.server().uses_tls();
        if has_private_ca && matches!(key.purpose, KeyPurpose::NewTarget) {
            command = command.flag(Flag::CA_SECRET, placeholder("CA_SECRET/ca.crt"));
        }

        // Unless `leeward.yaml` has the context, `propose` needs it to test the key in the Secret.
        let clusters = &self.scope.clusters;
        let is_configured = !clusters.is_empty()
            && clusters
                .iter()
                .all(|scoped| matches!(scoped.cluster.placement().site, SiteId::Context(Some(_))));
        Some(match self.settings.contexts.as_slice() {
            [only] if !is_configured && !command.has_flag(Flag::CONTEXT) => {
                command.flag(Flag::CONTEXT, only)
            }
            _ => command,
        })
    }
}

fn report_folder(test: &FolderTest) -> KeyFolder {
    let location = &test.folder.location;
    KeyFolder {
        path: location.resolved_path().to_string(),
        calls: test
            .result
            .operations
            .iter()
            .map(|call| KeyCall::new(call.operation, call.result.clone()))
            .collect(),
        can_list_outside: test.result.has_wider_access,
        leftover_object: test.result.leftover_key.as_ref().map(|key| {
            location
                .resolved(format!("{}/{key}", location.bucket))
                .to_string()
        }),
    }
}
