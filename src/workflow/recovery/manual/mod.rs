//! Plans a change that the user makes by hand, for clusters that leeward cannot change in Git.
//!
//! The live cluster objects take the place of the clusters in the base. Selection, planner and
//! guards are the usual ones. Instead of files, the result has a block to paste for each cluster.
//!
//! Percona's chart omits the `pitr` settings while they are disabled, so stage `resume` cannot
//! check the collector's timeout and resources in the live object.

mod clusters;
mod definition;
mod script;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::deployer::Deployer;
use leeward_core::model::everest::everest_advice;
use leeward_core::model::finding::Level;
use leeward_core::model::incident::Stage;
use leeward_core::model::path::RepoPath;
use leeward_core::next_step::manual::{ManualCommands, plan_accepted};
use leeward_core::plan::{self, ClusterPlan};
use leeward_core::readiness::RehearsalError;
use leeward_core::redact::{Redactor, secret_values};
use leeward_core::render::manual::{BlockForm, PastedBlock, omit_free_text};
use leeward_core::render::manual_findings::{
    describe_omissions, refuse_inline_keys, warn_patch_undone,
};
use leeward_core::report::{ManualChange, ManualForm, list_manual_steps};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

use super::base::PlanContext;
use super::base::without_incident::BaseWithoutIncident;
use super::checks::neighbours::Neighbours;
use super::evidence::live_backups::LiveBackups;
use super::evidence::site::check_sites;
use super::inputs::{collect_subjects, planner_request};
use super::report::{RecoveryOutcome, build_report, failure_if_refused};
use super::selection::buffer::{resolve_requested_incident, start_at_buffer};
use super::selection::clusters::select_clusters;
use super::selection::incident::{ResolvedIncident, resolve_incident};
use super::selection::repair::narrow_to_repairable;
use super::selection::target::choose_target;
use super::{Recovery, RecoveryRequest};
use crate::state::Workspace;
use crate::workflow::recovery::evidence::destination::DestinationEvidence;
use clusters::{ManualCluster, ManualClusters, find_live_clusters};
pub(crate) use survey::{LiveSurvey, WatchedCluster};

/// The options of `plan` that a change by hand depends on.
pub(crate) struct ManualOptions {
    /// Whether `--manual` is set, which also allows clusters that leeward could change in Git.
    pub(crate) is_requested: bool,
    pub(crate) direct_script: bool,
    pub(crate) has_output_folder: bool,
}

/// Plans from the live clusters. Unless `--manual` is set, returns `None` if the request is not about
/// a cluster that leeward cannot change in Git.
///
/// # Errors
/// Fails if the API server cannot be read, and refuses the stages that need an overlay.
pub(crate) fn plan_manual_change(
    workspace: &Workspace,
    request: &RecoveryRequest,
    options: &ManualOptions,
    now: Timestamp,
) -> anyhow::Result<Option<RecoveryOutcome>> {
    let Some(ManualPlan {
        recovery,
        changes,
        clusters,
        access,
    }) = plan_from_live(workspace, request, options, now)?
    else {
        return Ok(None);
    };
    for plan in &recovery.plan.clusters {
        refuse_everest(&clusters[&plan.cluster.id])?;
    }

    if let Some(failure) = failure_if_refused(&recovery, request) {
        let command = request.plan_command(&request.repository);
        let hint = plan_accepted(&recovery.plan, command).map(Hint::from);
        let failure = Failure {
            hint: hint.or(failure.hint),
            ..failure
        };
        let report = build_report(&recovery, request);
        return Ok(Some(RecoveryOutcome::new(report, Some(failure))));
    }

    let mut report = build_report(&recovery, request);
    if options.direct_script {
        report.direct_script = script::render(&recovery.plan, &clusters, &changes, &access)?;
        report.findings.push(warn_patch_undone());
    }
    report.next = (recovery.plan.clusters.first())
        .and_then(|plan| {
            commands_for(&clusters[&plan.cluster.id], request, &access).next_stage(plan)
        })
        .map(Hint::from);
    report.manual = changes;
    Ok(Some(RecoveryOutcome::success(report)))
}

/// Plans for the one cluster that the request names.
pub(crate) fn rehearse_manual_change(
    workspace: &Workspace,
    request: &RecoveryRequest,
    now: Timestamp,
) -> Result<(ManualChange, ClusterPlan), RehearsalError> {
    let options = ManualOptions {
        is_requested: true,
        direct_script: false,
        has_output_folder: false,
    };
    let (change, mut plan) = plan_from_live(workspace, request, &options, now)
        .map_err(|error| RehearsalError::Failed(to_failure(&error)))?
        .and_then(|mut planned| {
            planned
                .changes
                .pop()
                .zip(planned.recovery.plan.clusters.pop())
        })
        .ok_or_else(|| RehearsalError::Failed(refused("the plan has no cluster")))?;
    if plan.is_refused() {
        plan.findings
            .retain(|finding| finding.level == Level::Refuse);
        return Err(RehearsalError::Refused(plan.findings));
    }
    Ok((change, plan))
}

struct ManualPlan {
    recovery: Recovery,
    /// In the order of the plan.
    changes: Vec<ManualChange>,
    clusters: ManualClusters,
    access: KubeOptions,
}

fn plan_from_live(
    workspace: &Workspace,
    request: &RecoveryRequest,
    options: &ManualOptions,
    now: Timestamp,
) -> anyhow::Result<Option<ManualPlan>> {
    let Some(access) = &request.access else {
        let hint = Hint::flag(Flag::CONTEXT, placeholder("NAME"));
        let failure = usage("`--manual` plans from the live cluster").hint(hint);
        return (!options.is_requested)
            .then_some(None)
            .ok_or(failure.into());
    };

    let tree = workspace.base()?.tree()?;
    let builder = workspace.builder();
    let mut state = PlanContext::read_roots(workspace, &tree, request, &builder, None)?;
    let Some((clusters, access)) = find_live_clusters(&state, access, options.is_requested)? else {
        return Ok(None);
    };
    check_options(request, options)?;

    let live = clusters.values().map(|live| (&live.cluster, &live.records));
    let mut declared = state.replace_with_live(live)?;
    declared.retain(|cluster| !clusters.contains_key(&cluster.id));

    let mut recovery = plan_stage(&mut state, &clusters, declared, now)?;
    let mut changes = Vec::new();
    for plan in &mut recovery.plan.clusters {
        let live = &clusters[&plan.cluster.id];
        let commands = commands_for(live, request, &access);
        commands.replace_hints(plan);
        changes.push(describe_change(plan, live, &commands));
    }

    Ok(Some(ManualPlan {
        recovery,
        changes,
        clusters,
        access,
    }))
}

/// Refuses a cluster that Percona Everest manages, because it has no file that the block of
/// settings could be pasted into.
fn refuse_everest(live: &ManualCluster) -> Result<(), Failure> {
    let deployer = Deployer::from_object(&live.object);
    let Some(advice) = everest_advice(&deployer, None) else {
        return Ok(());
    };
    let message = format!(
        "{deployer} writes the backup settings of `{}`",
        live.selector
    );
    Err(refused(message).hint(advice))
}

fn commands_for<'a>(
    live: &'a ManualCluster,
    request: &'a RecoveryRequest,
    access: &KubeOptions,
) -> ManualCommands<'a> {
    let invocation = request.repository.invocation();
    let config = request.config.as_ref().filter(|file| !file.is_implicit);
    let settings = request.flags.settings.clone();

    ManualCommands {
        invocation: invocation.with_access(access.to_flags()),
        plan_flags: Flag::CONFIG
            .with_each(config.map(|file| file.path.display()))
            .append(&settings.only(&[Flag::OPERATOR_VERSION]))
            .switch_if(Flag::READ_SECRETS, request.keys.reads_secrets)
            .append(&request.flags.plan_only),
        selector: &live.selector,
        spec: &live.cluster.backup,
        open_incidents: &live.records.open,
    }
}

fn check_options(request: &RecoveryRequest, options: &ManualOptions) -> Result<(), Failure> {
    if options.has_output_folder {
        return Err(usage("a change by hand has no files to write").hint(Hint::omit(Flag::OUT)));
    }
    if !request.verdicts.is_empty() {
        let message = "a change by hand has no verdict: leeward reads the Backups from the cluster";
        return Err(usage(message).hint(Hint::omit(Flag::VERDICT)));
    }
    Ok(())
}

/// Refuses the stages that the record in a live cluster cannot support.
fn check_stage(state: &PlanContext, list_backups: &SuggestedCommand) -> Result<(), Failure> {
    let requested = &state.request.incident;
    let is_requested = |id: &String| requested.id.as_ref().is_none_or(|wanted| wanted == id);
    let mut open = (state.incidents_in_base()).filter(|incident| is_requested(&incident.id));

    match requested.stage {
        Stage::Resume if open.next().is_none() => Err(refused(
            "the live cluster has no open `leeward/incident-*` annotation, which the block of stage \
             protect adds",
        )
        .hint(
            "apply that block; without the annotation, set `pitr.enabled: true` yourself after a \
             full backup has succeeded on the new storage",
        )),
        Stage::Failback if open.all(|incident| incident.action.is_in_place()) => Err(refused(
            "the live cluster has no open `leeward/incident-*` annotation of a failover, a buffer \
             or a move",
        )
        .hint("to undo a rotation or a repair, plan the same action with the old values")),
        Stage::Cleanup => Err(refused(
            "a change by hand has no overlay to clean up: remove a storage yourself once no Backup \
             is on it",
        )
        .hint(list_backups.clone())),
        Stage::Protect | Stage::Resume | Stage::Failback => Ok(()),
    }
}

/// Selects among the live clusters in `state`, and plans the stage. `declared` are the other
/// clusters in Git, for conflict checks.
fn plan_stage(
    state: &mut PlanContext,
    clusters: &ManualClusters,
    declared: Vec<Cluster>,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    let request = state.request;
    let access_flags = request.access.as_ref().map(KubeOptions::to_flags);
    let list_backups =
        SuggestedCommand::leeward(Subcommand::Backups).append(&access_flags.unwrap_or_default());
    check_stage(state, &request.repository.apply_to(list_backups))?;

    state.requested = resolve_requested_incident(state)?;
    let selection = narrow_to_repairable(state, select_clusters(state)?)?;
    let selected = &start_at_buffer(state, &selection.selected);
    state.target = choose_target(state, selected, selection.question)?;
    let incident = resolve_incident(state, selected, &selection.selected, now)?;

    let ids: BTreeSet<ClusterId> = selected.iter().map(|cluster| cluster.id.clone()).collect();
    let before = BaseWithoutIncident::from_clusters(state, undo_incident(clusters, &incident)?);
    let live = LiveBackups::new(state, &ids);
    let subjects = collect_subjects(state, &live, &before, selected, &incident, now)?;

    let mut others = state.clusters_except(&ids);
    others.extend(declared);
    let mut plan = plan::plan(&planner_request(request, &incident)?, subjects, &others);
    let last_backups = check_sites(state, &live, &mut plan, DestinationEvidence::Probe, now)?;
    plan.refuse_harm(request.delivery, request.accepted_risks.as_deref());

    let mut incidents = (plan.clusters.iter()).filter_map(|cluster| cluster.incident.as_ref());
    let target = (incidents.next()).map(|incident| incident.destination.target.clone());
    Ok(Recovery {
        key_creator: None,
        base: state.base.clone(),
        deployment: Arc::clone(state.deployment),
        branch_heads: Vec::new(),
        remote_urls: Vec::new(),
        builder: state.builder.fork(),
        config: state.config.clone(),
        storage: selected[0].storage.clone(),
        target: target.or(state.target.clone()).unwrap_or_default(),
        clock: incident.clock,
        last_backups,
        live_clusters: live.list_metadata(),
        is_on_forge: false,
        cluster_names: (selected.iter())
            .map(|cluster| cluster.id.namespaced_name())
            .collect(),
        findings: incident.findings,
        roots: Vec::new(),
        neighbours: Neighbours::default(),
        proven: None,
        plan,
    })
}

/// Returns the clusters as they were before the incident, by root.
fn undo_incident(
    clusters: &ManualClusters,
    incident: &ResolvedIncident,
) -> Result<BTreeMap<RepoPath, Vec<Cluster>>, Failure> {
    let mut by_root: BTreeMap<RepoPath, Vec<Cluster>> = BTreeMap::new();
    for (id, live) in clusters {
        let before =
            (live.records).before_incident(&live.cluster, incident.id.as_str(), incident.stage)?;
        by_root.entry(id.root.clone()).or_default().push(before);
    }
    Ok(by_root)
}

/// Returns a redactor for the secrets in a cluster's backup settings, before and after the change.
fn create_redactor(plan: &ClusterPlan) -> Redactor {
    let settings = [&plan.cluster.backup.value, &plan.desired_spec.value];
    Redactor::new(settings.into_iter().flat_map(secret_values))
}

/// Renders the block of a cluster, and adds the findings about it to `plan`.
fn describe_change(
    plan: &mut ClusterPlan,
    live: &ManualCluster,
    commands: &ManualCommands<'_>,
) -> ManualChange {
    let form = &live.definition.form;
    let name = &live.cluster.id.name;
    let mut settings = live.records.settings_after(plan);
    let missing = omit_free_text(&mut settings, &live.object);
    let PastedBlock {
        value,
        yaml,
        mut omitted,
    } = form.render(&settings, name, &create_redactor(plan));
    omitted.extend(missing);
    plan.hide_live_text();

    plan.findings
        .extend(refuse_inline_keys(plan, form, &live.cluster));
    if !plan.is_refused() {
        let omissions = describe_omissions(plan, omitted);
        plan.findings.extend(omissions);
    }
    plan.findings.sort_by_key(|finding| finding.level);

    ManualChange {
        cluster: live.cluster.id.namespaced_name(),
        files: live.definition.files.clone(),
        form: match form {
            BlockForm::Spec => ManualForm::Manifest,
            BlockForm::Values(_) => ManualForm::HelmValues,
        },
        block: value,
        yaml,
        steps: list_manual_steps(commands, plan),
    }
}
