//! Guards for a repair that changes `endpointUrl`. The new address has to lead to the same server,
//! and no backup may run meanwhile (docs/internals/operator.md 5).
//!
//! Another server would strand the existing backups and split the binlogs. That takes a failover or
//! a move, which add a second storage.

use super::GuardContext;
use super::context::changed_storages;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::observed::{BackupObject, BackupState, JobState};
use crate::model::setting::Setting;
use crate::plan::repair::{AddressEvidence, OtherServer, find_other_server, has_same_host};
use crate::redact::Resolved;
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let changed: Vec<(&Storage, &Storage)> = changed_storages(context)
        .filter(|(before, after)| {
            Setting::Endpoint.value_in(before) != Setting::Endpoint.value_in(after)
        })
        .collect();
    let Some(&(before, after)) = changed.first() else {
        return Vec::new();
    };

    let change = AddressChange {
        context,
        before,
        after,
        storages: changed.iter().map(|(_, after)| &*after.name).collect(),
    };
    let mut findings = vec![change.check_running_backups()];
    // A failback returns to the address that the cluster had before.
    if context.request.stage == Stage::Failback {
        return findings;
    }

    findings.extend(
        change
            .refuse_known_other_server()
            .or_else(|| change.check_same_server()),
    );
    findings.extend(change.warn_plain_http());
    findings
}

struct AddressChange<'a> {
    context: &'a GuardContext<'a>,
    /// One of the storages, with its old and its new address.
    before: &'a Storage,
    after: &'a Storage,
    /// The names of all storages that get the new address.
    storages: Vec<&'a str>,
}

impl AddressChange<'_> {
    /// Returns the Backups on the storages, or `None` if they were not read.
    fn backups(&self) -> Option<impl Iterator<Item = &BackupObject>> {
        let backups = self.context.subject.repair.backups.as_ref()?;
        Some((backups.iter()).filter(|backup| self.storages.contains(&backup.storage.as_str())))
    }

    /// Refuses the change while a backup runs, and warns if that is unknown. The operator would
    /// record the new address for that backup, although its Job keeps the old one.
    fn check_running_backups(&self) -> Finding {
        let Some(mut backups) = self.backups() else {
            let message = format!(
                "merge this while no backup runs on `{}`: its Job would keep the old address",
                self.storages.join("`, `")
            );
            return Finding::warn(ids::BACKUP_RUNNING, message);
        };

        // A new Backup has no Job yet, so it will use the new address.
        let has_job = |backup: &&BackupObject| {
            !backup.state.is_finished() && backup.state != BackupState::New
        };
        let Some(backup) = backups.find(has_job) else {
            return Finding::note(
                ids::BACKUP_RUNNING,
                "no backup runs now; merge this before the next one starts",
            );
        };

        let message = format!(
            "Backup `{}` is {} with the old address: wait until it has ended, or stop its Job",
            backup.meta.name, backup.state
        );
        let namespace = self.context.subject.current.id.namespace.as_deref();
        let hint =
            namespace.and_then(|namespace| JobState::stop_command(&backup.job_name(), namespace));
        Finding::refuse(ids::BACKUP_RUNNING, message).optional_hint(hint)
    }

    /// Refuses the address of a target, or of a storage of the cluster that has other keys.
    fn refuse_known_other_server(&self) -> Option<Finding> {
        let subject = self.context.subject;
        let endpoint = self.after.resolved_endpoint();
        let (kind, name) = match find_other_server(subject, self.before, self.after)? {
            OtherServer::Target(name) => ("target", name),
            OtherServer::Storage(name) => ("storage", name),
        };

        let message = format!(
            "`{endpoint}` is the server of {kind} `{name}`, so the backups on `{}` would be left behind: fail over, or use `--action move` if that storage works",
            self.before.resolved_endpoint()
        );
        let failover = SuggestedCommand::leeward(Subcommand::Plan)
            .flag(Flag::CLUSTER, &subject.current.id)
            .flag(Flag::STORAGE, &subject.storage)
            .flag(Flag::TO, name);
        Some(Finding::refuse(ids::REPAIR_IS_MOVE, message).hint(failover))
    }

    fn check_same_server(&self) -> Option<Finding> {
        let (old, new) = (
            self.before.resolved_endpoint(),
            self.after.resolved_endpoint(),
        );
        let stranded = |missing: String| {
            let message = format!(
                "`{new}` does not have {missing}, so it is not the server of `{}`: fail over to it instead",
                self.after.name
            );
            let failover = SuggestedCommand::leeward(Subcommand::Plan)
                .flag(Flag::CLUSTER, &self.context.subject.current.id)
                .flag(Flag::STORAGE, &self.context.subject.storage)
                .optional_flag(Flag::ENDPOINT, Setting::Endpoint.value_in(self.after))
                .flag(Flag::BUCKET, placeholder("NAME"))
                .flag(Flag::CREDENTIALS_SECRET, placeholder("NAME"));
            Finding::refuse(ids::BACKUPS_STRANDED, message).hint(failover)
        };

        match &self.context.subject.repair.address {
            AddressEvidence::BucketMissing(bucket) => Some(stranded(format!("bucket `{}`", Resolved::new(bucket)))),
            AddressEvidence::BackupMissing(path) => Some(stranded(format!("backup `{}`", Resolved::new(path)))),
            AddressEvidence::BackupFound(path) => Some(Finding::note(
                ids::SAME_SERVER,
                format!("`{new}` has the existing backup `{}`", Resolved::new(path)),
            )),
            // Only the scheme changes.
            _ if old == new => None,
            AddressEvidence::NoBackups => Some(Finding::warn(
                ids::SAME_SERVER_NOT_CHECKED,
                format!(
                    "`{new}` accepts the keys and has the bucket, but no backup shows that it is the same server as `{old}`"
                ),
            )),
            AddressEvidence::UntrustedHost => Some(
                Finding::refuse(
                    ids::SAME_SERVER_NOT_CHECKED,
                    format!(
                        "the address of `{}` is now `{old}`, and the repair would change it to `{new}`. That comes from a file or a branch, so it gets the storage's keys only if you type it",
                        self.after.name
                    ),
                )
                .hint(Arguments::new().flag(Flag::ACTION, "repair").append(&self.context.subject.repair.settings.to_flags())),
            ),
            AddressEvidence::NotRequested => Some(self.judge_without_listing(None)),
            AddressEvidence::Unread(error) => {
                Some(self.judge_without_listing(Some(&error.message)))
            }
        }
    }

    /// Judges the new address without a listing that shows the existing backups there. `error` is
    /// the reason why the listing failed, if one was tried.
    fn judge_without_listing(&self, error: Option<&str>) -> Finding {
        let (old, new) = (
            self.before.resolved_endpoint(),
            self.after.resolved_endpoint(),
        );
        let has_no_backups = self.backups().is_some_and(|mut backups| {
            backups.all(|backup| backup.state != BackupState::Succeeded)
        });
        if has_no_backups {
            let message = format!(
                "whether `{new}` is the same server as `{old}` was not checked. The cluster has no successful Backup there, but the bucket may hold older backups or binlogs"
            );
            return Finding::warn(ids::SAME_SERVER_NOT_CHECKED, message);
        }

        let reason = error.map_or_default(|error| format!(" ({error})"));
        let message = format!(
            "whether `{new}` has the backups of `{old}` was not checked{reason}: on another server, they would be left behind"
        );
        let check_hint = || {
            let has_cluster = self.context.subject.repair.backups.is_some();
            Arguments::new()
                .optional_flag(Flag::CONTEXT, (!has_cluster).then(|| placeholder("NAME")))
                .switch(Flag::READ_SECRETS)
        };

        if let Some(name) = &self.context.request.confirmed_backup {
            let message = format!("assuming that Backup `{name}` is at `{new}` too{reason}");
            Finding::warn(ids::SAME_SERVER_NOT_CHECKED, message)
        } else if has_same_host(self.before, self.after) {
            Finding::warn(ids::SAME_SERVER_NOT_CHECKED, message)
                .optional_hint(error.is_none().then(check_hint))
        } else if error.is_some() {
            let message = format!("{message}. Name a Backup that you have seen at the new address");
            Finding::refuse(ids::SAME_SERVER_NOT_CHECKED, message)
                .hint(Hint::flag(Flag::CONFIRMED_BACKUP, placeholder("NAME")))
        } else {
            let message = format!(
                "{message}. Let leeward look, or name a Backup that you have seen there with `--confirmed-backup`"
            );
            Finding::refuse(ids::SAME_SERVER_NOT_CHECKED, message).hint(check_hint())
        }
    }

    fn warn_plain_http(&self) -> Option<Finding> {
        let message = format!(
            "`{}` would use plain http: others on the network can read and change backups",
            self.storages.join("`, `")
        );
        (self.after.uses_plain_http() && !self.before.uses_plain_http())
            .then(|| Finding::warn(ids::TLS_UNVERIFIED, message))
    }
}
