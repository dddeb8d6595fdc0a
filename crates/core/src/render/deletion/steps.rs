//! Lists the steps of a deletion script, as calls of the shell functions in its template.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::backups::{BackupData, DeletionPlan};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::port_forward::ServicePort;
use crate::suggestion::SuggestedCommand;

/// Selects the shell functions of the template that the steps call. A script has only these
/// functions, so that it stays short.
#[derive(Default, Serialize)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each selects a part of the template"
)]
pub(super) struct Functions {
    deletes_backups: bool,
    deletes_claims: bool,
    deletes_test_data: bool,
    deletes_binlogs: bool,
    pub(super) uses_rclone: bool,
    /// Whether a storage has no Secret, so that rclone uses the AWS identity of the user.
    uses_own_identity: bool,
    has_tls_settings: bool,
    has_ca: bool,
    forwards: bool,
    has_ambiguous_host: bool,
}

#[derive(Default)]
pub(super) struct Steps {
    pub(super) commands: Vec<SuggestedCommand>,
    pub(super) functions: Functions,
    /// The commands that have pointed rclone at the storage of the last step.
    connection: Vec<SuggestedCommand>,
}

impl Steps {
    pub(super) fn list(plan: &DeletionPlan, spec: &BackupSpec, namespace: &str) -> Self {
        let mut steps = Self::default();
        let mut backups: Vec<_> = plan.released().map(|(backup, _)| backup).collect();
        backups.sort_by_key(|backup| &backup.storage);

        for backup in backups {
            let delete = |function| SuggestedCommand::program(function).operand(&backup.meta.name);
            steps.functions.deletes_backups = true;
            match BackupData::locate(backup, spec) {
                BackupData::Claim(claim) => {
                    steps.functions.deletes_claims = true;
                    let command = delete("delete_backup_and_claim").operand(claim);
                    steps.commands.push(command);
                    continue;
                }
                // Delete the data in the bucket before the Backup, because only the Backup records
                // where that data is.
                BackupData::Objects {
                    storage,
                    folder,
                    name,
                } => {
                    steps.functions.deletes_test_data = true;
                    let command = steps.on_folder("delete_data", &storage, &folder, namespace);
                    steps.commands.push(command.operand(name));
                }
                BackupData::GoesWithBackup | BackupData::Stays => {}
            }
            steps.commands.push(delete("delete_backup"));
        }

        // Delete the binlogs last. The Backups on a target need its binlogs, so the deletion of
        // those Backups has to succeed first.
        for storage in plan.released_binlogs() {
            steps.functions.deletes_binlogs = true;
            let (bucket, folder) = storage.binlog_folder();
            let folder = format!("{bucket}/{folder}");
            let command = steps.on_folder("delete_binlogs", storage, &folder, namespace);
            steps.commands.push(command);
        }
        steps
    }

    pub(super) fn shell_variables(&self) -> BTreeSet<String> {
        let commands = self.commands.iter();
        commands
            .flat_map(SuggestedCommand::shell_variables)
            .collect()
    }

    /// Points rclone at `storage` unless it is there already, and returns a call of `function` for a folder.
    fn on_folder(
        &mut self,
        function: &'static str,
        storage: &Storage,
        folder: &str,
        namespace: &str,
    ) -> SuggestedCommand {
        let connection = self.connect(storage, namespace);
        if connection != self.connection {
            self.commands.extend_from_slice(&connection);
            self.connection = connection;
        }
        SuggestedCommand::program(function).operand(storage.resolved(folder).to_argument())
    }

    fn connect(&mut self, storage: &Storage, namespace: &str) -> Vec<SuggestedCommand> {
        let argument = |value: Option<&str>| match value {
            Some(value) => storage.resolved(value).to_argument(),
            None => "".into(),
        };
        let (url, _) = storage.url_and_bucket();
        let functions = &mut self.functions;
        functions.uses_rclone = true;
        functions.uses_own_identity |= storage.credentials_secret().is_none();

        let mut commands = vec![
            SuggestedCommand::program("use_storage")
                .operand(if url.is_some() { "Other" } else { "AWS" })
                .operand(argument(url))
                .operand(argument(storage.string_field("region")))
                .operand(argument(storage.credentials_secret())),
        ];

        let service = ServicePort::parse(&storage.endpoint(), Some(namespace));
        let may_connect_directly = service.as_ref().is_none_or(|service| !service.is_certain);
        let ca = &storage.value["s3"]["caBundle"];
        if may_connect_directly && !storage.verifies_tls() {
            let export = SuggestedCommand::program("export");
            commands.push(export.operand("RCLONE_NO_CHECK_CERTIFICATE=true"));
        } else if may_connect_directly && ca.is_object() {
            functions.has_ca = true;
            let trust =
                SuggestedCommand::program("trust_ca").operand(argument(ca["name"].as_str()));
            commands.push(trust.operand(argument(ca["key"].as_str())));
        }

        if let Some(service) = service {
            functions.forwards = true;
            functions.has_ambiguous_host |= !service.is_certain;
            commands.push(forward(&service, storage));
        }
        functions.has_tls_settings |= commands.len() > 1;
        commands
    }
}

fn forward(service: &ServicePort, storage: &Storage) -> SuggestedCommand {
    let function = if service.is_certain {
        "forward_port"
    } else {
        "forward_if_service"
    };
    let scheme = if storage.uses_plain_http() {
        "http"
    } else {
        "https"
    };
    SuggestedCommand::program(function)
        .operand(scheme)
        .operand(service.kubectl_target())
        .operand(service.port)
        .operand(&service.namespace)
}
