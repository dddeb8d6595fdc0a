//! Converts the step after a diagnosis into a command.

use std::borrow::Cow;

use super::Invocation;
use crate::diagnose::{Cause, Check, Decision, Inspection, InspectionTarget, NextStep};
use crate::integrity::OPERATOR_SELECTOR;
use crate::model::incident::Action;
use crate::next_step::diagnose::{DiagnoseRun, Source};
use crate::suggestion::Subcommand::{Diagnose, Plan, Preview, Propose};
use crate::suggestion::{ArgumentValue, Arguments, Flag, SuggestedCommand, placeholder};

/// Stands for a cluster whose name is unknown.
pub const CLUSTER_PLACEHOLDER: &str = "NAMESPACE/NAME";
pub const URL_PLACEHOLDER: &str = "https://HOST:PORT/BUCKET";

impl Invocation<'_> {
    /// Returns `propose --pr` or `plan` with `flags`, which select the clusters and the action.
    pub fn recovery_command(&self, flags: &Arguments) -> SuggestedCommand {
        let subcommand = if self.opens_pull_request {
            Propose
        } else {
            Plan
        };
        let command = SuggestedCommand::leeward(subcommand)
            .append(flags)
            .append(&self.access)
            .append(&self.forge_flags());
        self.in_repository(command)
    }
}

impl DiagnoseRun<'_> {
    /// Returns the next command, or `None` if there is nothing to do.
    pub fn command(&self, decision: &Decision, cause: Cause) -> Option<SuggestedCommand> {
        match &*self.next_step(decision) {
            NextStep::Recover(_) | NextStep::Repair(_) => {
                let flags = Flag::CLUSTER
                    .with_each(self.cluster_values())
                    .flag(
                        Flag::STORAGE,
                        ArgumentValue::known_or(self.storage, "STORAGE"),
                    )
                    .append(&self.action_flags(decision)?);
                Some(self.invocation.recovery_command(&flags))
            }
            NextStep::ReviewCommit(id) => {
                let show = SuggestedCommand::git("show").operand(id);
                Some(self.invocation.in_repository(show))
            }
            NextStep::ListNetworkPolicies => Some(self.list_network_policies()),
            NextStep::Inspect(inspection) => Some(self.inspect(inspection)),
            NextStep::PreviewRestore => {
                let preview = SuggestedCommand::leeward(Preview)
                    .flag(Flag::HEAD, placeholder("BRANCH"))
                    .optional_flag(Flag::CONTEXT, self.context);
                Some(self.invocation.in_repository(preview))
            }
            step => self.diagnose_again(step, cause),
        }
    }

    /// Returns the flags that choose the action and its target or setting, or `None` if the next
    /// step is no recovery.
    pub fn action_flags(&self, decision: &Decision) -> Option<Arguments> {
        let action = |action: Action| Flag::ACTION.with(action.as_str());
        Some(match &*self.next_step(decision) {
            NextStep::Recover(Action::Rotate) => action(Action::Rotate),
            NextStep::Recover(Action::Buffer) if self.target.is_none() => {
                action(Action::Buffer).flag(Flag::SIZE, placeholder("SIZE"))
            }
            NextStep::Recover(_) => Flag::TO.with(ArgumentValue::known_or(self.target, "TARGET")),
            NextStep::Repair(repair) => {
                let (flag, name) = repair.field.flag();
                action(Action::Repair)
                    .flag(flag, ArgumentValue::known_or(repair.value.as_ref(), name))
                    .optional_flag(Flag::OPERATOR_VERSION, decision.operator_version)
            }
            _ => return None,
        })
    }

    /// Returns the decision's next step. If that is a write probe that this run has already made,
    /// returns the suggested repair instead, if there is one.
    fn next_step<'d>(&self, decision: &'d Decision) -> Cow<'d, NextStep> {
        match (&decision.next_step, &decision.repair) {
            (NextStep::Collect(Check::WriteProbe), Some(repair)) if self.probe.writes => {
                Cow::Owned(NextStep::Repair(repair.clone()))
            }
            (step, _) => Cow::Borrowed(step),
        }
    }

    pub(in crate::next_step) fn diagnose_again(
        &self,
        step: &NextStep,
        cause: Cause,
    ) -> Option<SuggestedCommand> {
        let source = self.choose_source(step, cause)?;
        let command = match source {
            Source::Cluster => self.read_cluster(),
            Source::ClusterWithSecrets => self.read_cluster().switch(Flag::READ_SECRETS),
            Source::Probe => self.diagnose_with(&match self.probe.url {
                Some(url) => Flag::PROBE.with(url),
                None => Arguments::new().switch(Flag::PROBE),
            }),
            Source::BackupLogs => {
                self.diagnose_pods(backup_pods, &Arguments::new().switch("--all-containers"))
            }
            Source::SidecarLogs => {
                self.diagnose_pods(database_pods, &Arguments::new().flag("-c", "xtrabackup"))
            }
            Source::Same => self.rerun(),
            Source::SameWithKeys => self.rerun_with_keys(),
        };

        // After a run that has read everything, only a write can show more.
        let has_read_everything = self.has_read_cluster() && self.probe.has_keys && self.is_on_s3;
        let has_to_write = *step == NextStep::Collect(Check::WriteProbe)
            || (cause == Cause::CannotTell && has_read_everything);
        let command = command.switch_if(Flag::WRITE_PROBE, has_to_write && !self.probe.writes);

        // Only a probe can try a key or write.
        if command.has_flag(Flag::PROBE) || source == Source::SameWithKeys || has_to_write {
            return Some(command.without(&[Flag::NO_PROBE]));
        }
        Some(command)
    }

    fn diagnose_with(&self, source: &Arguments) -> SuggestedCommand {
        let command = SuggestedCommand::leeward(Diagnose)
            .optional_flag(Flag::CLUSTER, self.cluster_values().next())
            .optional_flag(Flag::STORAGE, self.storage)
            .append(source)
            .append(&self.probe.flags);
        self.invocation.in_repository(command)
    }

    fn rerun(&self) -> SuggestedCommand {
        let url = self.probe.url;
        let source = if self.clusters.is_empty() {
            let site = (self.probe.is_of_service && !self.is_live).then(|| placeholder("NAME"));
            Flag::PROBE
                .with(ArgumentValue::known_or(url, URL_PLACEHOLDER))
                .append(&self.invocation.access)
                .optional_flag(Flag::CONTEXT, site)
        } else {
            let access = self.invocation.access.clone();
            access.optional_flag(Flag::PROBE, url)
        };
        self.diagnose_with(&source)
    }

    /// Repeats this run with a placeholder for a new key file. Drops the `--credentials` file of
    /// the failing storage, because `diagnose` reads only the first file for each storage.
    fn rerun_with_keys(&self) -> SuggestedCommand {
        let other_files = self
            .probe
            .named_credentials
            .iter()
            .filter(|(storage, _)| Some(*storage) != self.storage)
            .map(|(storage, path)| format!("{storage}={}", path.display()));
        let files = Flag::CREDENTIALS
            .with_each(other_files)
            .flag(Flag::CREDENTIALS, placeholder("FILE"));
        self.rerun().replace_flags(&files)
    }

    fn read_cluster(&self) -> SuggestedCommand {
        if self.has_read_cluster() {
            return self.rerun();
        }

        // Ask for a context only where needed, because `--cluster` alone uses the default context.
        // If this run had neither files nor a probe URL and still read no cluster, there is no
        // default context.
        let had_nothing_else = !self.has_files && self.probe.url.is_none();
        let context = (self.clusters.is_empty() || had_nothing_else).then(|| placeholder("NAME"));
        self.diagnose_with(&Flag::CONTEXT.with_each(context))
    }

    fn diagnose_pods(
        &self,
        selector: fn(&str) -> String,
        containers: &Arguments,
    ) -> SuggestedCommand {
        let logs = SuggestedCommand::kubectl("logs").optional_flag("--context", self.context);
        let Some((namespace, name)) = self.object else {
            let pod = logs.append(containers).switch("--prefix");
            return diagnose_output_of(pod.operand(placeholder("POD")));
        };

        let pods = logs
            .flag("-n", namespace)
            .flag("-l", selector(name))
            .append(containers)
            .switch("--prefix")
            .flag("--tail", -1);
        let command = diagnose_output_of(pods)
            .optional_flag(Flag::CLUSTER, self.cluster_values().next())
            .optional_flag(Flag::STORAGE, self.requested_storage);
        self.invocation.in_repository(command)
    }

    fn inspect(&self, inspection: &Inspection) -> SuggestedCommand {
        let namespace = inspection
            .namespace
            .as_deref()
            .or(self.object.map(|(namespace, _)| namespace));
        let command = match &inspection.target {
            InspectionTarget::Log(kind, name) => SuggestedCommand::kubectl("logs")
                .operand(format!("{kind}/{name}"))
                .switch("--all-containers")
                .optional_flag("-n", namespace),
            InspectionTarget::Description(kind, name) => SuggestedCommand::kubectl("describe")
                .operand(*kind)
                .operand(name)
                .optional_flag("-n", namespace),
            InspectionTarget::OperatorLog => SuggestedCommand::kubectl("logs")
                .flag("-l", OPERATOR_SELECTOR)
                .flag("--tail", 1000)
                .flag("-n", placeholder("OPERATOR_NAMESPACE")),
        };
        diagnose_output_of(command.optional_flag("--context", self.context))
    }

    fn list_network_policies(&self) -> SuggestedCommand {
        let namespace = self.object.map(|(namespace, _)| namespace);
        SuggestedCommand::kubectl("describe")
            .operand("networkpolicies")
            .flag("-n", ArgumentValue::known_or(namespace, "NAMESPACE"))
            .optional_flag("--context", self.context)
    }

    fn cluster_values(&self) -> impl Iterator<Item = ArgumentValue> {
        self.clusters.iter().map(|name| match name.as_str() {
            CLUSTER_PLACEHOLDER => placeholder(name),
            _ => name.into(),
        })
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

pub fn diagnose_output_of(input: SuggestedCommand) -> SuggestedCommand {
    SuggestedCommand::leeward(Diagnose)
        .flag(Flag::LOG, "-")
        .piped_from(input)
}

pub fn diagnose_log_file() -> SuggestedCommand {
    SuggestedCommand::leeward(Diagnose).flag(Flag::LOG, placeholder("FILE"))
}
