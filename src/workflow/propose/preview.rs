//! Previews the commit of a proposal, for its pull request.

use std::path::PathBuf;

use leeward_adapters::errors::error_messages;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::report::{PreviewReport, ProposalReport};

use super::PushOptions;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::preview::{self, LiveOptions, PreviewRequest};
use crate::workflow::recovery::{ProvenChanges, Recovery, RecoveryRequest};

/// Returns the preview, if there is something to merge and a source of live objects. If the preview
/// fails, adds the reason to `notes`.
pub(super) fn preview_merge(
    workspace: &Workspace,
    request: &RecoveryRequest,
    push: &PushOptions,
    recovery: &Recovery,
    proposal: &ProposalReport,
    notes: &mut Vec<String>,
) -> Option<PreviewReport> {
    match preview_commit(
        workspace,
        request,
        &push.live_files,
        recovery,
        &proposal.commit,
    ) {
        Ok(preview) => preview,
        Err(error) => {
            let reason = error_messages(&error).join(": ");
            notes.push(format!("the pull request has no preview: {reason}"));
            None
        }
    }
}

/// Like [`preview_merge`], but returns the error.
pub(super) fn preview_commit(
    workspace: &Workspace,
    request: &RecoveryRequest,
    live_files: &[PathBuf],
    recovery: &Recovery,
    commit: &str,
) -> anyhow::Result<Option<PreviewReport>> {
    let has_own_contexts = (recovery.plan.clusters.iter())
        .all(|plan| recovery.config.own_context(&plan.cluster.id).is_some());
    let has_contexts = has_own_contexts || recovery.config.context.is_some();
    let has_source = has_contexts || request.access.is_some() || !live_files.is_empty();
    let is_merged = (recovery.proven.as_ref()).is_some_and(ProvenChanges::is_already_merged);
    if is_merged || !has_source {
        return Ok(None);
    }

    let mut access = (request.access.clone())
        .unwrap_or_else(|| KubeOptions::new(None, None, request.build.timeout));
    // With `--context`, the preview would leave out the other sites.
    if has_own_contexts {
        access.context = None;
    }

    let preview_request = PreviewRequest {
        repository: RepositoryOptions {
            path: request.repository.path.clone(),
            base: Some(recovery.base.name.clone()),
        },
        head: Some(commit.to_owned()),
        clusters: Vec::new(),
        restrictor: request.restrictor_override(),
        build: request.build,
        live: LiveOptions {
            files: live_files.to_vec(),
            access,
            operator_version: request.operator_version.map(|version| version.to_string()),
            ..LiveOptions::default()
        },
    };

    Ok(Some(
        preview::execute(workspace, &preview_request, None)?.report,
    ))
}
