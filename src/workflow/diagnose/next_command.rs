//! Chooses the command to run after a diagnosis: `leeward plan` if a recovery helps, or else
//! another diagnosis.

use super::subject_checks::CLUSTER_PLACEHOLDER;
use super::{DiagnoseRequest, DiagnosisSubject, ProbeScope};
use crate::diagnose::{Cause, Diagnosis, Mismatch, ProbeSummary, Side};
use crate::model::cluster::Cluster;
use crate::model::incident::Action;
use crate::suggestion::{ArgumentValue, Arguments, Subcommand, SuggestedCommand, placeholder};
use crate::workflow::RepositoryOptions;

pub(super) const URL_PLACEHOLDER: &str = "https://HOST:PORT/BUCKET";

/// The `diagnose` commands that can follow this run. Each keeps the flags that the user gave.
pub(super) struct FollowUps {
    /// Reads the live cluster again, if this run did.
    live: Option<SuggestedCommand>,
    /// Probes the given URL, or else the failing S3 storage as Git declares it.
    probe: Option<SuggestedCommand>,
    /// Reads the logs of the backup pods through `kubectl`.
    logs: SuggestedCommand,
    /// Repeats this run without its files.
    rerun: SuggestedCommand,
    /// The `--credentials` flags that name a storage other than the failing one.
    other_credentials: Arguments,
    has_write_probe: bool,
    /// Whether the probe of a URL was the only evidence.
    is_url_only: bool,
    /// Whether this run tested a new target.
    is_target_test: bool,
    repository: RepositoryOptions,
}

impl FollowUps {
    pub(super) fn new(
        request: &DiagnoseRequest,
        cluster: Option<&Cluster>,
        subject: &DiagnosisSubject,
    ) -> Self {
        let url = request.probe.url();
        let has_cluster = !subject.clusters.is_empty();
        let cluster_flag = Arguments::new().optional_flag(
            "--cluster",
            subject.clusters.first().map(|name| cluster_argument(name)),
        );
        let diagnose_with = |source: Arguments| {
            let command = SuggestedCommand::leeward(Subcommand::Diagnose)
                .append(&cluster_flag)
                .optional_flag("--storage", subject.storage.as_ref())
                .append(&source)
                .append(&request.probe_flags);
            request.repository.apply_to(command)
        };

        let is_live = request.live.is_some();
        let live = if is_live && has_cluster {
            Some(diagnose_with(
                request.access_flags.clone().optional_flag("--probe", url),
            ))
        } else {
            None
        };

        let storage =
            cluster.and_then(|cluster| cluster.backup.storages.get(subject.storage.as_ref()?));
        let can_probe_storage = request.probe.scope != ProbeScope::Off
            && storage.is_some_and(|storage| storage.kind() == "s3");
        let probe = match url {
            Some(url) => Some(diagnose_with(Arguments::new().flag("--probe", url))),
            None if can_probe_storage => Some(diagnose_with(Arguments::new().switch("--probe"))),
            None => None,
        };

        let rerun = match &live {
            Some(live) => live.clone(),
            None if has_cluster => diagnose_with(Arguments::new().optional_flag("--probe", url)),
            None => diagnose_with(
                Arguments::new().flag("--probe", ArgumentValue::known_or(url, URL_PLACEHOLDER)),
            ),
        };

        let logs = match cluster.and_then(kubectl_backup_logs) {
            Some(kubectl) => {
                let command = diagnose_output_of(kubectl)
                    .append(&cluster_flag)
                    .optional_flag("--storage", request.subject.storage.as_ref());
                request.repository.apply_to(command)
            }
            None => diagnose_any_pod(),
        };

        let mut other_credentials = Arguments::new();
        for file in &request.probe.credentials {
            if let Some(name) = &file.storage
                && file.storage != subject.storage
            {
                let value = format!("{name}={}", file.path.display());
                other_credentials = other_credentials.flag("--credentials", value);
            }
        }

        Self {
            live,
            probe,
            logs,
            rerun,
            other_credentials,
            has_write_probe: request.probe.writes,
            is_url_only: url.is_some() && !is_live && !request.has_files(),
            is_target_test: request.probe.as_target,
            repository: request.repository.clone(),
        }
    }

    fn more_evidence(&self) -> SuggestedCommand {
        self.live.as_ref().unwrap_or(&self.logs).clone()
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
            .without(&["--credentials"])
            .append(&self.other_credentials)
            .flag("--credentials", placeholder("FILE"))
    }

    fn rerun_with_write_probe(&self) -> SuggestedCommand {
        self.rerun
            .clone()
            .switch_if("--write-probe", !self.has_write_probe)
    }
}

/// Returns the next command, or `None` if there is nothing to do.
pub(super) fn choose(
    diagnosis: &Diagnosis,
    subject: &DiagnosisSubject,
    follow_ups: &FollowUps,
) -> Option<SuggestedCommand> {
    let most_likely = &diagnosis.leading_suspect;
    if follow_ups.is_target_test {
        return match most_likely.cause {
            Cause::Healthy => None,
            _ => Some(follow_ups.rerun.clone()),
        };
    }

    // The logs blame a storage that has just passed the probe. Check a newer backup before leaving
    // that storage.
    if diagnosis
        .contradiction
        .is_some_and(|contradiction| contradiction.kind == Mismatch::OnlyTheLogs)
    {
        return Some(follow_ups.more_evidence());
    }

    // If a server responds without errors and the result is still open, the probe had no keys to
    // test permissions with.
    let lacks_keys = |probe: &ProbeSummary| {
        probe.cause == Cause::CannotTell && probe.server_responded && !probe.has_errors
    };
    if follow_ups.is_url_only && diagnosis.probes.iter().any(lacks_keys) {
        return Some(follow_ups.rerun_with_keys());
    }

    // A rejected signature can mean wrong keys or a proxy. A probe with the keys tells them apart.
    if most_likely.may_be_a_proxy() {
        return Some(follow_ups.rerun_with_keys());
    }

    // The cause rests on a probe from this machine, and is uncertain. Confirm it before a recovery.
    if most_likely.is_only_possible_from_here() {
        match most_likely.cause.remedy().action() {
            // The rejected keys may belong to something else, which is no reason for a rotation.
            Some(Action::Rotate) => return Some(follow_ups.rerun_with_keys()),
            Some(_) => return Some(follow_ups.more_evidence()),
            None if most_likely.cause == Cause::Healthy => {
                return Some(follow_ups.rerun_with_write_probe());
            }
            None => {}
        }
    }

    command_for_cause(most_likely.cause, subject, follow_ups)
}

fn command_for_cause(
    cause: Cause,
    subject: &DiagnosisSubject,
    follow_ups: &FollowUps,
) -> Option<SuggestedCommand> {
    let Some(action) = cause.remedy().action() else {
        return match cause {
            Cause::Healthy => None,
            Cause::CannotTell => Some(follow_ups.more_evidence()),
            cause => Some(follow_ups.check_fix(cause)),
        };
    };

    let mut plan = SuggestedCommand::leeward(Subcommand::Plan);
    for name in &subject.clusters {
        plan = plan.flag("--cluster", cluster_argument(name));
    }

    plan = plan.flag(
        "--storage",
        ArgumentValue::known_or(subject.storage.as_ref(), "STORAGE"),
    );
    plan = match action {
        Action::Rotate => plan.flag("--action", action.as_str()),
        _ => plan.flag(
            "--to",
            ArgumentValue::known_or(subject.target.as_ref(), "TARGET"),
        ),
    };

    Some(follow_ups.repository.apply_to(plan))
}

fn cluster_argument(name: &str) -> ArgumentValue {
    if name == CLUSTER_PLACEHOLDER {
        placeholder(name)
    } else {
        name.into()
    }
}

/// Returns the command that prints the logs of all backup pods, if the cluster's namespace is
/// known.
fn kubectl_backup_logs(cluster: &Cluster) -> Option<SuggestedCommand> {
    let command = SuggestedCommand::kubectl("logs")
        .flag("-n", cluster.id.namespace.as_ref()?)
        .flag(
            "-l",
            format!(
                "percona.com/cluster={},percona.com/backup-type=xtrabackup",
                cluster.id.name
            ),
        )
        .switch("--all-containers")
        .switch("--prefix")
        .flag("--tail", -1);

    Some(command)
}

fn diagnose_any_pod() -> SuggestedCommand {
    diagnose_output_of(
        SuggestedCommand::kubectl("logs")
            .switch("--all-containers")
            .switch("--prefix")
            .operand(placeholder("POD")),
    )
}

pub(super) fn diagnose_output_of(input: SuggestedCommand) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose)
        .flag("--log", "-")
        .piped_from(input)
}

pub(super) fn diagnose_log_file() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose).flag("--log", placeholder("FILE"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_follow_ups() -> FollowUps {
        FollowUps {
            live: None,
            probe: None,
            logs: diagnose_any_pod(),
            rerun: diagnose_log_file(),
            other_credentials: Arguments::new(),
            has_write_probe: false,
            is_url_only: false,
            is_target_test: false,
            repository: RepositoryOptions {
                path: ".".into(),
                base: None,
            },
        }
    }

    fn next_line(cause: Cause, subject: &DiagnosisSubject, follow_ups: &FollowUps) -> String {
        command_for_cause(cause, subject, follow_ups)
            .map(|command| command.to_string())
            .unwrap_or_default()
    }

    #[test]
    fn uses_known_names_and_placeholders_for_the_rest() {
        let unknown = DiagnosisSubject::default();
        let known = DiagnosisSubject {
            clusters: vec!["pxc/cluster1".to_owned()],
            storage: Some("minio-a".to_owned()),
            target: Some("minio-b".to_owned()),
        };

        for (cause, subject, expected) in [
            (
                Cause::StorageFull,
                &unknown,
                "leeward plan --storage STORAGE --to TARGET",
            ),
            (
                Cause::EndpointUnreachable,
                &known,
                "leeward plan --cluster pxc/cluster1 --storage minio-a --to minio-b",
            ),
            (
                Cause::SecretKeyWrong,
                &known,
                "leeward plan --cluster pxc/cluster1 --storage minio-a --action rotate",
            ),
            (
                Cause::AccessDenied,
                &known,
                "kubectl logs --all-containers --prefix POD | leeward diagnose --log -",
            ),
            (Cause::Healthy, &known, ""),
        ] {
            assert_eq!(next_line(cause, subject, &log_follow_ups()), expected);
        }
    }

    #[test]
    fn checks_a_fix_with_the_evidence_that_can_show_it() {
        let subject = DiagnosisSubject::default();
        let offline = FollowUps {
            probe: Some(SuggestedCommand::program("probe")),
            logs: SuggestedCommand::program("logs"),
            ..log_follow_ups()
        };
        assert_eq!(next_line(Cause::AccessDenied, &subject, &offline), "probe");
        for cause in [Cause::SecretMissing, Cause::DatabaseSide, Cause::CannotTell] {
            assert_eq!(next_line(cause, &subject, &offline), "logs");
        }

        let live = FollowUps {
            live: Some(SuggestedCommand::program("live")),
            ..offline
        };
        for cause in [Cause::AccessDenied, Cause::DatabaseSide, Cause::CannotTell] {
            assert_eq!(next_line(cause, &subject, &live), "live");
        }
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
