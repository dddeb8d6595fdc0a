//! Turns the next step of a [`Decision`] into a command that keeps the user's flags.

use super::shared_reads::SharedReads;
use super::subject_checks::CLUSTER_PLACEHOLDER;
use super::{DiagnoseRequest, DiagnosisSubject, ProbeScope};
use crate::diagnose::{Cause, Check, Decision, NextStep, Observed, Side};
use crate::model::cluster::Cluster;
use crate::model::incident::Action;
use crate::state::RepositoryOptions;
use crate::suggestion::{
    ArgumentValue, Arguments, Flag, Subcommand, SuggestedCommand, placeholder,
};

pub(super) const URL_PLACEHOLDER: &str = "https://HOST:PORT/BUCKET";

/// The `diagnose` commands that can follow this run. Each keeps the flags that the user gave.
pub(super) struct FollowUps {
    /// Reads the live cluster again, if this run did.
    live: Option<SuggestedCommand>,
    /// Reads the live cluster and its Secrets, if this run probed its storages without keys.
    live_with_keys: Option<SuggestedCommand>,
    /// Probes the given URL, or else the failing S3 storage as Git declares it.
    probe: Option<SuggestedCommand>,
    /// Reads the logs of the backup pods through `kubectl`.
    logs: SuggestedCommand,
    /// Reads the logs of the backup sidecars through `kubectl`.
    sidecar_logs: SuggestedCommand,
    /// Reads the live cluster, whether or not this run did.
    cluster: SuggestedCommand,
    network_policies: SuggestedCommand,
    /// Repeats this run without its files.
    rerun: SuggestedCommand,
    /// The `--credentials` flags that name a storage other than the failing one.
    other_credentials: Arguments,
    has_write_probe: bool,
    /// Whether this run had logs or saved evidence, which must not be asked for again.
    has_files: bool,
    /// Whether the flags of this run give a probe no keys, and it did not probe.
    lacks_keys: bool,
    recovery: RecoveryCommand,
    repository: RepositoryOptions,
}

/// The parts of a suggested recovery that do not depend on the diagnosis.
#[derive(Default)]
pub(super) struct RecoveryCommand {
    opens_pull_request: bool,
    access_flags: Arguments,
}

impl RecoveryCommand {
    /// Only a diagnosis of a live cluster leads straight to a pull request. A log may belong to
    /// another repository than the one in the working directory.
    pub(super) fn new(request: &DiagnoseRequest, shared: &SharedReads<'_>) -> Self {
        if request.live.is_none() {
            return Self::default();
        }
        Self {
            opens_pull_request: shared.is_on_forge,
            access_flags: request.access_flags.clone(),
        }
    }

    /// Returns `propose --pr` or `plan` with the flags that select clusters and action.
    pub(super) fn with_flags(&self, flags: &Arguments) -> SuggestedCommand {
        let subcommand = if self.opens_pull_request {
            Subcommand::Propose
        } else {
            Subcommand::Plan
        };
        SuggestedCommand::leeward(subcommand)
            .append(flags)
            .append(&self.access_flags)
            .switch_if(Flag::PR, self.opens_pull_request)
    }
}

impl FollowUps {
    pub(super) fn new(
        request: &DiagnoseRequest,
        shared: &SharedReads<'_>,
        cluster: Option<&Cluster>,
        observed: Option<&Observed>,
        context: Option<&str>,
        subject: &DiagnosisSubject,
    ) -> Self {
        let url = request.probe.url();
        let has_cluster = !subject.clusters.is_empty();
        let cluster_flag = Arguments::new().optional_flag(
            Flag::CLUSTER,
            subject.clusters.first().map(|name| cluster_argument(name)),
        );
        let diagnose_with = |source: Arguments| {
            let command = SuggestedCommand::leeward(Subcommand::Diagnose)
                .append(&cluster_flag)
                .optional_flag(Flag::STORAGE, subject.storage.as_ref())
                .append(&source)
                .append(&request.probe_flags);
            request.repository.apply_to(command)
        };

        let is_live = request.live.is_some();
        let live = if is_live && has_cluster {
            Some(diagnose_with(
                request.access_flags.clone().optional_flag(Flag::PROBE, url),
            ))
        } else {
            None
        };

        let storage =
            cluster.and_then(|cluster| cluster.backup.storages.get(subject.storage.as_ref()?));
        let can_probe_storage = request.probe.scope != ProbeScope::Off
            && storage.is_some_and(|storage| storage.kind() == "s3");
        let probe = match url {
            Some(url) => Some(diagnose_with(Arguments::new().flag(Flag::PROBE, url))),
            None if can_probe_storage => Some(diagnose_with(Arguments::new().switch(Flag::PROBE))),
            None => None,
        };

        let rerun = match &live {
            Some(live) => live.clone(),
            None if has_cluster => diagnose_with(Arguments::new().optional_flag(Flag::PROBE, url)),
            None => diagnose_with(
                Arguments::new().flag(Flag::PROBE, ArgumentValue::known_or(url, URL_PLACEHOLDER)),
            ),
        };

        // `--cluster` alone uses the default context. If this run had nothing else, there is none.
        let needs_context = !has_cluster || (!request.has_files() && url.is_none());
        let read_cluster = live.clone().unwrap_or_else(|| {
            let context = needs_context.then(|| placeholder("NAME"));
            diagnose_with(Arguments::new().optional_flag(Flag::CONTEXT, context))
        });

        let names = observed
            .map(|observed| (&observed.namespace, &observed.name))
            .or_else(|| Some((cluster?.id.namespace.as_ref()?, &cluster?.id.name)));
        let kubectl_logs = || SuggestedCommand::kubectl("logs").optional_flag("--context", context);
        let diagnose_pods = |selector: fn(&str) -> String, containers: Arguments| {
            let Some((namespace, name)) = names else {
                let pod = kubectl_logs().append(&containers).switch("--prefix");
                return diagnose_output_of(pod.operand(placeholder("POD")));
            };
            let pods = kubectl_logs()
                .flag("-n", namespace)
                .flag("-l", selector(name))
                .append(&containers)
                .switch("--prefix")
                .flag("--tail", -1);
            let command = diagnose_output_of(pods)
                .append(&cluster_flag)
                .optional_flag(Flag::STORAGE, request.subject.storage.as_ref());
            request.repository.apply_to(command)
        };
        let logs = diagnose_pods(backup_pods, Arguments::new().switch("--all-containers"));
        let sidecar_logs = diagnose_pods(database_pods, Arguments::new().flag("-c", "xtrabackup"));
        let namespace = names.map(|(namespace, _)| namespace);
        let network_policies = SuggestedCommand::kubectl("describe")
            .operand("networkpolicies")
            .flag("-n", ArgumentValue::known_or(namespace, "NAMESPACE"))
            .optional_flag("--context", context);

        let mut other_credentials = Arguments::new();
        for file in &request.probe.credentials {
            if let Some(name) = &file.storage
                && file.storage != subject.storage
            {
                let value = format!("{name}={}", file.path.display());
                other_credentials = other_credentials.flag(Flag::CREDENTIALS, value);
            }
        }

        let has_keys = !request.probe.credentials.is_empty() || request.reads_secrets;
        let probed_without_keys = is_live && request.probe.scope != ProbeScope::Off && !has_keys;

        Self {
            live,
            live_with_keys: probed_without_keys
                .then(|| read_cluster.clone().switch(Flag::READ_SECRETS)),
            probe,
            logs,
            sidecar_logs,
            cluster: read_cluster,
            network_policies,
            rerun,
            other_credentials,
            has_write_probe: request.probe.writes,
            has_files: request.has_files(),
            lacks_keys: request.has_files() && url.is_none() && !has_keys,
            recovery: RecoveryCommand::new(request, shared),
            repository: request.repository.clone(),
        }
    }

    /// Returns the command for evidence that this run did not have, or that may have changed.
    fn more_evidence(&self) -> SuggestedCommand {
        if self.live.is_some() || self.has_files {
            self.cluster.clone()
        } else {
            self.logs.clone()
        }
    }

    fn collect(&self, check: Check) -> SuggestedCommand {
        match check {
            Check::Cluster => self.cluster.clone(),
            Check::ProbeWithKey => self.rerun_with_keys(),
            Check::WriteProbe => self.rerun_with_write_probe(),
            // A live run reads these logs itself.
            Check::BackupLogs => self.live.as_ref().unwrap_or(&self.logs).clone(),
            Check::SidecarLog => self.sidecar_logs.clone(),
        }
    }

    /// Returns the command that shows whether `cause` is fixed. A probe can show that only for the
    /// storage's side.
    fn check_fix(&self, cause: Cause) -> SuggestedCommand {
        match &self.probe {
            Some(probe) if self.live.is_none() && cause.side() == Side::Storage => probe.clone(),
            _ => self.more_evidence(),
        }
    }

    /// Repeats this run with other keys for the failing storage. Its old `--credentials` flag is
    /// removed, because only the first file for a storage is read.
    fn rerun_with_keys(&self) -> SuggestedCommand {
        self.rerun
            .clone()
            .without(&[Flag::CREDENTIALS])
            .append(&self.other_credentials)
            .flag(Flag::CREDENTIALS, placeholder("FILE"))
    }

    fn rerun_with_write_probe(&self) -> SuggestedCommand {
        let rerun = if self.lacks_keys {
            self.rerun_with_keys()
        } else {
            self.rerun.clone()
        };
        rerun.switch_if(Flag::WRITE_PROBE, !self.has_write_probe)
    }
}

/// Returns the next command, or `None` if there is nothing to do.
pub(super) fn build(
    decision: &Decision,
    cause: Cause,
    subject: &DiagnosisSubject,
    follow_ups: &FollowUps,
) -> Option<SuggestedCommand> {
    let in_repository = |command| follow_ups.repository.apply_to(command);
    Some(match &decision.next_step {
        NextStep::Nothing => return None,
        NextStep::Recover(_) | NextStep::Repair(_) => {
            let flags = selection_flags(subject).append(&action_flags(decision, subject)?);
            in_repository(follow_ups.recovery.with_flags(&flags))
        }
        // The same run would give the same result, but a probe with keys can show more.
        NextStep::Collect(Check::Cluster | Check::BackupLogs) | NextStep::LookFurther
            if cause == Cause::CannotTell
                && let Some(command) = &follow_ups.live_with_keys =>
        {
            command.clone()
        }
        NextStep::Collect(check) => follow_ups.collect(*check),
        NextStep::LookFurther => follow_ups.more_evidence(),
        NextStep::ConfirmFix | NextStep::TakeBackup => follow_ups.check_fix(cause),
        NextStep::RetestTarget => follow_ups.rerun.clone(),
        NextStep::ReviewCommit(id) => in_repository(SuggestedCommand::git("show").operand(id)),
        NextStep::ListNetworkPolicies => follow_ups.network_policies.clone(),
    })
}

/// Returns the flags that choose the action and its target or setting, or `None` if the next step
/// is no recovery.
pub(super) fn action_flags(decision: &Decision, subject: &DiagnosisSubject) -> Option<Arguments> {
    let action = |action: Action| Arguments::new().flag(Flag::ACTION, action.as_str());
    Some(match &decision.next_step {
        NextStep::Recover(Action::Rotate) => action(Action::Rotate),
        NextStep::Recover(Action::Buffer) if subject.target.is_none() => {
            action(Action::Buffer).flag(Flag::SIZE, placeholder("SIZE"))
        }
        NextStep::Recover(_) => {
            let target = ArgumentValue::known_or(subject.target.as_ref(), "TARGET");
            Arguments::new().flag(Flag::TO, target)
        }
        NextStep::Repair(repair) => {
            let (flag, name) = repair.field.flag();
            let version = decision.operator_version.map(|version| version.to_string());
            action(Action::Repair)
                .flag(flag, ArgumentValue::known_or(repair.value.as_ref(), name))
                .optional_flag(Flag::OPERATOR_VERSION, version)
        }
        _ => return None,
    })
}

fn selection_flags(subject: &DiagnosisSubject) -> Arguments {
    let mut flags = Arguments::new();
    for name in &subject.clusters {
        flags = flags.flag(Flag::CLUSTER, cluster_argument(name));
    }
    flags.flag(
        Flag::STORAGE,
        ArgumentValue::known_or(subject.storage.as_ref(), "STORAGE"),
    )
}

fn cluster_argument(name: &str) -> ArgumentValue {
    if name == CLUSTER_PLACEHOLDER {
        placeholder(name)
    } else {
        name.into()
    }
}

/// Returns the label selector for the backup pods of a cluster.
fn backup_pods(cluster: &str) -> String {
    format!("percona.com/cluster={cluster},percona.com/backup-type=xtrabackup")
}

/// Returns the label selector for the database pods of a cluster.
fn database_pods(cluster: &str) -> String {
    format!("app.kubernetes.io/instance={cluster},app.kubernetes.io/component=pxc")
}

pub(super) fn diagnose_output_of(input: SuggestedCommand) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose)
        .flag(Flag::LOG, "-")
        .piped_from(input)
}

pub(super) fn diagnose_log_file() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose).flag(Flag::LOG, placeholder("FILE"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the follow-ups of a run with a log. Each command is its own name.
    fn log_follow_ups() -> FollowUps {
        FollowUps {
            live: None,
            probe: None,
            logs: SuggestedCommand::program("logs"),
            sidecar_logs: SuggestedCommand::program("sidecar"),
            cluster: SuggestedCommand::program("cluster"),
            network_policies: SuggestedCommand::program("policies"),
            rerun: SuggestedCommand::program("rerun"),
            other_credentials: Arguments::new(),
            has_write_probe: false,
            has_files: true,
            lacks_keys: true,
            live_with_keys: None,
            recovery: RecoveryCommand::default(),
            repository: RepositoryOptions {
                path: ".".into(),
                base: None,
            },
        }
    }

    #[test]
    fn checks_a_fix_with_new_evidence_that_can_show_it() {
        let with_log = FollowUps {
            probe: Some(SuggestedCommand::program("probe")),
            ..log_follow_ups()
        };
        assert_eq!(with_log.check_fix(Cause::AccessDenied).to_string(), "probe");
        for cause in [Cause::SecretMissing, Cause::DatabaseSide] {
            assert_eq!(with_log.check_fix(cause).to_string(), "cluster");
        }

        let without_log = FollowUps {
            has_files: false,
            ..with_log
        };
        assert_eq!(without_log.more_evidence().to_string(), "logs");
    }

    #[test]
    fn a_write_probe_after_a_log_asks_for_keys() {
        assert_eq!(
            log_follow_ups().collect(Check::WriteProbe).to_string(),
            "rerun --credentials FILE --write-probe"
        );
    }

    #[test]
    fn new_keys_replace_those_of_the_failing_storage() {
        let follow_ups = FollowUps {
            rerun: SuggestedCommand::program("rerun").flag("--credentials", "old.env"),
            other_credentials: Arguments::new().flag("--credentials", "minio-b=b.env"),
            ..log_follow_ups()
        };
        assert_eq!(
            follow_ups.rerun_with_keys().to_string(),
            "rerun --credentials minio-b=b.env --credentials FILE"
        );
    }
}
