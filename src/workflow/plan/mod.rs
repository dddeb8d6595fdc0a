//! Reports the changes, risks and files of a recovery without committing it. Only the optional
//! output folder is written.
//!
//! The plan starts from the *base*, the branch that Flux or Argo CD deploys.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::system::atomic_file::{self, WriteMode};
use leeward_core::failure::{FailureKind, kind_of};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::suggestion::{Flag, Hint, placeholder};

use crate::state::config::{ConfigFile, uncommitted_config};
use crate::state::files::check_empty_folder;
use crate::state::{Deployment, Workspace};
use crate::workflow::recovery::{
    DirectOptions, ManualOptions, ProvenChanges, RecoveryOutcome, RecoveryRequest, build_report,
    command_after_merge, failure_if_refused, plan_manual_change, plan_recovery,
};

pub(crate) struct PlanRequest {
    pub(crate) recovery: RecoveryRequest,
    /// An empty or new folder for the new and edited files.
    pub(crate) output_folder: Option<PathBuf>,
    /// Whether to add a script that makes the change with `kubectl` instead of Git.
    pub(crate) direct_script: bool,
    /// Whether to plan from the live clusters, for a change by hand.
    pub(crate) is_manual: bool,
    /// For that script, the context of controllers that deploy to another API server.
    pub(crate) controller_context: Option<String>,
}

pub(crate) fn execute(
    workspace: &Workspace,
    request: PlanRequest,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    let PlanRequest {
        recovery: mut request,
        output_folder,
        direct_script,
        is_manual,
        controller_context,
    } = request;
    if request.repository.base.is_none() && request.config.is_none() {
        request.config = read_uncommitted_config(workspace.base()?)?;
    }

    let manual = ManualOptions {
        is_requested: is_manual,
        direct_script,
        has_output_folder: output_folder.is_some(),
    };
    if is_manual && let Some(outcome) = plan_manual_change(workspace, &request, &manual, now)? {
        return Ok(outcome);
    }
    let recovery = match plan_recovery(workspace, &request, now) {
        Ok(recovery) => recovery,
        // The request may be about a cluster that leeward cannot change in Git.
        Err(error) if request.access.is_some() && kind_of(&error) == FailureKind::Refused => {
            return plan_manual_change(workspace, &request, &manual, now)?.ok_or(error);
        }
        Err(error) => return Err(error),
    };
    let mut report = build_report(&recovery, &request);
    if request.config.as_ref().is_some_and(|file| file.is_implicit) {
        let message = "this plan uses `leeward.yaml` of the work tree, which is not in the base";
        report
            .findings
            .insert(0, Finding::note(ids::CONFIG_UNCOMMITTED, message));
    }

    // `proven` holds the file changes, which were built and found to match the plan. A refused plan
    // has none.
    let Some(proven) = &recovery.proven else {
        let refusal = failure_if_refused(&recovery, &request);
        return Ok(RecoveryOutcome::new(report, refusal));
    };

    let propose = request
        .propose_command()
        .switch_if(Flag::PR, recovery.is_on_forge);
    if direct_script {
        // A generated incident id contains the date, and schedule names contain the id. Pin the id,
        // so that proposing on a later day gives the same names as the script.
        let generated_id = if request.incident.id.is_none() {
            Some(&recovery.plan.incident)
        } else {
            None
        };
        let options = DirectOptions {
            access: request.access.clone().unwrap_or_default(),
            controller_context: controller_context.as_deref(),
            propose: propose.clone().optional_flag(Flag::INCIDENT, generated_id),
        };

        report.direct_script = recovery.render_direct_script(&options)?;
    }

    // Write last. Files from a refused run would make the corrected run refuse the folder.
    if let Some(folder) = &output_folder {
        write_files(folder, proven)
            .with_context(|| format!("failed to write to `{}`", folder.display()))?;
    }

    report.next = if proven.is_already_merged() {
        command_after_merge(&recovery, &request)
    } else {
        Some(propose.into())
    };
    Ok(RecoveryOutcome::success(report))
}

/// Reads the work tree's `leeward.yaml` if it is not committed, so that users can try a
/// configuration first.
fn read_uncommitted_config(base: &Deployment) -> anyhow::Result<Option<ConfigFile>> {
    let Some(path) = uncommitted_config(base.repository()?, &base.tree()?)? else {
        return Ok(None);
    };

    Ok(Some(ConfigFile {
        is_implicit: true,
        ..ConfigFile::read(&path)?
    }))
}

fn write_files(folder: &Path, proven: &ProvenChanges) -> anyhow::Result<()> {
    check_empty_folder(folder, Hint::flag(Flag::OUT, placeholder("DIR")))?;

    for (path, content) in &proven.changes {
        // A change without content deletes the file.
        let Some(content) = content else { continue };
        let file = folder.join(path.as_str());
        if let Some(parent) = file.parent() {
            std::fs::create_dir_all(parent)?;
        }
        atomic_file::write(&file, content, WriteMode::Create)?;
    }
    Ok(())
}
