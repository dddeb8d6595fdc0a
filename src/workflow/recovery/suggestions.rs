//! The commands that a recovery suggests: variations of the current run, and the step after the
//! merge.

use std::path::Path;

use super::Recovery;
use super::request::RecoveryRequest;
use crate::forge::ForgeKind;
use crate::kubernetes::KubeOptions;
use crate::lifecycle::{self, BackupEvidence, NextStep, Rollout};
use crate::model::cluster::ClusterId;
use crate::model::incident::Stage;
use crate::plan::ClusterPlan;
use crate::redact;
use crate::report::FollowUp;
use crate::state::RepositoryOptions;
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

/// The most clusters that a command in a pull request names one by one.
const MAX_NAMED_CLUSTERS: usize = 5;

/// The flags that repeat a request, except for `--repo`, `--base` and `--config`, which workflows
/// may change.
#[derive(Default)]
pub struct RecoveryFlags {
    /// The builder, the failed storage, the target and the incident.
    pub settings: Arguments,
    /// The selection of clusters.
    pub clusters: Arguments,
    /// The stage, and the flags that name the successful backup that it requires.
    pub stage: Arguments,
    /// Flags that `propose` does not accept.
    pub plan_only: Arguments,
}

impl RecoveryRequest {
    /// Returns this request as a `plan` command for `repository`.
    pub fn plan_command(&self, repository: &RepositoryOptions) -> SuggestedCommand {
        self.start_command(Subcommand::Plan, repository)
            .append(&self.flags.clusters)
            .append(&self.flags.stage)
            .append(&self.flags.plan_only)
    }

    /// Returns this request as a `propose` command.
    pub fn propose_command(&self) -> SuggestedCommand {
        self.start_command(Subcommand::Propose, &self.repository)
            .append(&self.flags.clusters)
            .append(&self.flags.stage)
    }

    /// Returns this request as a `propose` command for other clusters.
    pub fn propose_command_for<'a>(
        &self,
        clusters: impl IntoIterator<Item = &'a ClusterId>,
    ) -> SuggestedCommand {
        let mut selection = Arguments::new();
        for cluster in clusters {
            selection = selection.flag(Flag::CLUSTER, cluster);
        }
        selection.redact(&redact::redact_url_credentials);

        self.start_command(Subcommand::Propose, &self.repository)
            .append(&self.flags.stage)
            .append(&selection)
    }

    /// Returns the flags with which `verify` uses the keys of this run. Without keys, it would not
    /// see that a backup is damaged, and would reuse it instead of taking a new one.
    fn verify_key_flags(&self) -> Arguments {
        let keys = &self.keys;
        if !keys.has_keys() {
            return Arguments::new();
        }

        Arguments::new()
            .optional_flag(Flag::SECRETS, keys.reads_secrets.then_some("values"))
            .optional_flag(
                Flag::CREDENTIALS,
                keys.credentials.as_deref().map(Path::display),
            )
            .optional_flag(Flag::CA_FILE, keys.ca_file.as_deref().map(Path::display))
    }

    fn start_command(
        &self,
        subcommand: Subcommand,
        repository: &RepositoryOptions,
    ) -> SuggestedCommand {
        // `plan` finds an uncommitted `leeward.yaml` by itself, but `propose` does not.
        let config = self
            .config
            .as_ref()
            .filter(|file| !file.is_implicit || subcommand == Subcommand::Propose);
        let repo = (repository.path != Path::new(".")).then(|| repository.path.display());

        let mut sources = Arguments::new()
            .optional_flag(Flag::REPO, repo)
            .optional_flag(Flag::BASE, repository.base.as_ref())
            .optional_flag(Flag::CONFIG, config.map(|file| file.path.display()));
        sources.redact(&redact::redact_url_credentials);

        SuggestedCommand::leeward(subcommand)
            .append(&sources)
            .append(&self.flags.settings)
    }
}

/// Passes the API server and the keys of this run on to a command in a finding about `cluster`.
pub(super) fn carry_flags(
    hint: &mut Hint,
    recovery: &Recovery,
    request: &RecoveryRequest,
    cluster: &ClusterId,
) {
    let Hint::Command(command) = hint else { return };
    let reads_secrets = Arguments::new().switch_if(Flag::READ_SECRETS, request.keys.reads_secrets);
    let other_flags = if command.is_leeward(Subcommand::Verify) {
        request.verify_key_flags()
    } else if command.is_leeward(Subcommand::Propose) {
        reads_secrets.switch_if(Flag::PR, recovery.is_on_forge)
    } else if command.is_leeward(Subcommand::Plan) {
        reads_secrets
    } else if command.is_leeward(Subcommand::Backups) || command.is_leeward(Subcommand::Diagnose) {
        Arguments::new()
    } else {
        return;
    };

    let mut flags = (request.access.as_ref())
        .map(|access| access.to_flags_for(recovery.config.own_context(cluster)))
        .unwrap_or_default()
        .append(&other_flags);
    flags.redact(&redact::redact_url_credentials);
    // The command may have some of the flags already, with a placeholder.
    let names: Vec<&str> = flags.flag_names().collect();
    **command = command.clone().without(&names).append(&flags);
}

/// Returns the command to run once the stage is merged.
pub fn command_after_merge(recovery: &Recovery, request: &RecoveryRequest) -> Option<Hint> {
    let command = verify_command(recovery, &request.repository, request.access.as_ref())?;
    Some(command.append(&request.verify_key_flags()).into())
}

/// Returns the input for the commands in the pull request.
pub fn pull_request_follow_up(
    recovery: &Recovery,
    request: &RecoveryRequest,
    forge: Option<ForgeKind>,
) -> FollowUp {
    // Local paths are of no use to reviewers, and would make the text differ between machines.
    let repository = RepositoryOptions {
        path: ".".into(),
        base: request.repository.base.clone(),
    };
    let access = request.access.clone().map(|access| KubeOptions {
        kubeconfig: None,
        ..access
    });

    FollowUp {
        verify_command: verify_command(recovery, &repository, access.as_ref()),
        base: repository.base,
        forge: forge.map(ForgeKind::flag_value),
        cluster_flags: select_planned_clusters(recovery, request),
        access_flags: failback_access_flags(recovery, access.as_ref()),
        incident_to_undo: choose_incident_to_undo(recovery),
    }
}

/// Returns the id of the incident whose failback undoes the plan.
fn choose_incident_to_undo(recovery: &Recovery) -> String {
    let plans = recovery.plan.clusters.iter();
    let per_cluster = plans.filter_map(|plan| plan.incident_to_undo.as_deref());
    lifecycle::shared_incident_to_undo(recovery.plan.incident.as_str(), per_cluster).to_owned()
}

/// Names each cluster of the plan. If there are too many, repeats the selection of this run.
fn select_planned_clusters(recovery: &Recovery, request: &RecoveryRequest) -> Arguments {
    let plans = &recovery.plan.clusters;
    if plans.len() > MAX_NAMED_CLUSTERS {
        return request.flags.clusters.clone();
    }

    let mut flags = Arguments::new();
    for plan in plans {
        flags = flags.flag(Flag::CLUSTER, &plan.cluster.id);
    }
    flags
}

/// Returns the flags with which a later failback can read the Backups of all planned clusters.
fn failback_access_flags(recovery: &Recovery, access: Option<&KubeOptions>) -> Arguments {
    let has_configured_context =
        |plan: &ClusterPlan| recovery.config.context(&plan.cluster.id).is_some();

    match access {
        Some(access) => access.to_flags(),
        None if recovery.plan.clusters.iter().all(has_configured_context) => Arguments::new(),
        None => Arguments::new().flag(Flag::CONTEXT, placeholder("NAME")),
    }
}

fn step_after_merge(plan: &ClusterPlan) -> Option<NextStep> {
    Some(lifecycle::next_step(
        plan.state?,
        Rollout::Merged(BackupEvidence::Unknown),
    ))
}

/// Returns the `verify` command for the planned clusters. It takes test backups if any of them waits
/// for one.
fn verify_command(
    recovery: &Recovery,
    repository: &RepositoryOptions,
    access: Option<&KubeOptions>,
) -> Option<SuggestedCommand> {
    let clusters = &recovery.plan.clusters;
    let awaiting_backup = clusters
        .iter()
        .find(|plan| step_after_merge(plan) == Some(NextStep::TakeTestBackup));
    let plan = awaiting_backup.or(clusters.first())?;
    let step = step_after_merge(plan)?;
    if step == NextStep::Done {
        return None;
    }

    let only_cluster = (clusters.len() == 1).then_some(&plan.cluster.id);
    let mut command = repository
        .apply_to(SuggestedCommand::leeward(Subcommand::Verify))
        .flag(Flag::INCIDENT, &recovery.plan.incident)
        .optional_flag(Flag::CLUSTER, only_cluster);
    // Before the merge, `verify` would otherwise check the previous stage instead of waiting.
    if recovery.plan.stage != Stage::Protect {
        command = command.flag(Flag::STAGE, recovery.plan.stage.as_str());
    }
    if let Some(access) = access {
        let own_context = recovery.config.own_context(&plan.cluster.id);
        let flags = access.to_flags_for(own_context);
        // A context would limit `verify` to the clusters of one site.
        let has_several_sites = (clusters.iter())
            .any(|other| recovery.config.own_context(&other.cluster.id) != own_context);
        command = command.append(&flags.without(if has_several_sites {
            &[const { Flag::CONTEXT.name() }]
        } else {
            &[]
        }));
    }

    Some(command.switch_if(Flag::TEST_BACKUP, step == NextStep::TakeTestBackup))
}
