//! Uses the storage endpoints in Git to keep errors about unrelated hosts from becoming the leading
//! cause.

use leeward_core::diagnose::{Diagnosis, Evidence, Side, diagnose};
use leeward_core::model::backup::Storage;

use super::{DiagnoseRequest, DiagnosisSubject};
use crate::state::Workspace;

/// Diagnoses the evidence. Git is consulted only if log files blame a storage and the live storages
/// are unknown.
pub(super) fn diagnose_with_git(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    subject: &DiagnosisSubject,
    evidence: &Evidence,
) -> Diagnosis {
    let mut diagnosis = diagnose(evidence);

    let blames_storage = std::iter::once(&diagnosis.leading_suspect)
        .chain(&diagnosis.other_suspects)
        .any(|suspect| suspect.cause.side() == Side::Storage);
    let has_live_storages = evidence
        .observed
        .as_ref()
        .is_some_and(|observed| observed.backup_spec.is_some());

    if request.logs.is_empty() || !blames_storage || has_live_storages {
        return diagnosis;
    }
    // Saved evidence has to give the same result on a machine without the repository.
    if !request.bundles.is_empty() || request.save_to.is_some() {
        return diagnosis;
    }
    let Ok(declared) = workspace.load_clusters(&subject.clusters) else {
        return diagnosis;
    };

    let clusters = declared.select(&subject.clusters);
    let endpoints = clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.values())
        .map(Storage::endpoint);
    let with_endpoints = diagnose(&Evidence {
        endpoints: endpoints.collect(),
        ..evidence.clone()
    });
    let user_referred_to_git =
        !request.options.subject.clusters.is_empty() || request.has_explicit_repository();
    if user_referred_to_git {
        return with_endpoints;
    }

    // The repository in the working directory may be unrelated to the logs. Keep the first
    // diagnosis, and only mention that Git would change it.
    if with_endpoints.leading_suspect.cause != diagnosis.leading_suspect.cause {
        diagnosis.notes.push(format!(
            "no cluster of the repository in this folder has a storage at `{}`. With `--cluster NAME`, lines about other hosts are ignored",
            diagnosis.leading_suspect.endpoint.as_deref().unwrap_or("the host of these lines")
        ));
    }
    diagnosis
}
