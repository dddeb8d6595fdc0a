//! Checks the cluster and storage names that the user gave against Git and the evidence.
//!
//! A wrong name does not prevent the diagnosis of a log. It produces a note and is left out of the
//! suggested command. `request.options.subject` holds the names as the user gave them, and `subject` is the
//! copy that these checks correct.

use std::collections::BTreeSet;

use leeward_adapters::errors::to_failure;
use leeward_core::diagnose::{Diagnosis, Evidence, Remedy, is_probe};
use leeward_core::model::backup::Storage;
use leeward_core::next_step::diagnose::CLUSTER_PLACEHOLDER;
use leeward_core::redact::Resolved;
use leeward_core::report::{DiagnosisReport, abbreviate_list};

use super::{DiagnoseRequest, DiagnosisSubject, ProbeScope};
use crate::state::Workspace;
use crate::state::deployment::ClusterSet;

/// Replaces unknown clusters with a placeholder, removes an unknown storage, and returns a note for
/// each.
pub(super) fn check_names_against_git(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    subject: &mut DiagnosisSubject,
) -> Vec<String> {
    let has_names =
        !request.options.subject.clusters.is_empty() || request.options.subject.storage.is_some();
    let needs_git = has_names || request.has_explicit_repository();
    if !needs_git {
        return Vec::new();
    }
    // Saved evidence may come from another repository.
    if !request.bundles.is_empty() {
        return Vec::new();
    }

    match workspace.load_clusters(&subject.clusters) {
        Ok(declared) if declared.clusters.is_empty() => Vec::new(),
        Ok(declared) => drop_unknown_names(declared, subject),
        Err(error) if request.has_explicit_repository() && workspace.base().is_err() => {
            let repo = request.options.repository.path.display().to_string();
            vec![format!(
                "repository `{}` was not read: {}",
                repo.escape_debug(),
                error.root_cause()
            )]
        }
        // Without `--repo` or `--base`, a missing repository is fine. `describe_unread_clusters`
        // reports the other errors.
        Err(_) => Vec::new(),
    }
}

/// Returns a note if the diagnosis has consulted Git, and some of its clusters could not be read.
pub(super) fn describe_unread_clusters(workspace: &Workspace) -> Option<String> {
    let broken = match workspace.requested_clusters()? {
        Ok(declared) => &declared.broken_roots,
        Err(error) => return Some(format!("Git was not read: {}", to_failure(error).message)),
    };
    let cause = broken.first()?.error.root_cause();
    let roots: Vec<String> = broken
        .iter()
        .map(|broken| format!("`{}`", broken.root.path))
        .collect();
    Some(format!(
        "the advice may be incomplete, because {} cannot be built: {cause}. Select a cluster of another root with `--cluster ROOT:NAMESPACE/NAME`",
        abbreviate_list(&roots)
    ))
}

fn drop_unknown_names(declared: &ClusterSet, subject: &mut DiagnosisSubject) -> Vec<String> {
    let mut notes = Vec::new();
    let cluster_names: Vec<String> = declared
        .clusters
        .iter()
        .map(|cluster| declared.display_name(&cluster.id))
        .collect();

    for name in &mut subject.clusters {
        if declared.select(std::slice::from_ref(name)).is_empty() {
            notes.push(format!(
                "Git has no cluster `{}`: there are `{}`",
                name.escape_debug(),
                cluster_names.join("`, `")
            ));
            CLUSTER_PLACEHOLDER.clone_into(name);
        }
    }

    let clusters = declared.select(&subject.clusters);
    let has_storage = |name: &String| {
        clusters
            .iter()
            .any(|cluster| cluster.backup.storages.contains_key(name))
    };

    if let Some(name) = subject
        .storage
        .take_if(|name| !clusters.is_empty() && !has_storage(name))
    {
        let mut storage_names: Vec<&str> = clusters
            .iter()
            .flat_map(|cluster| cluster.backup.storages.keys())
            .map(String::as_str)
            .collect();
        storage_names.sort_unstable();
        storage_names.dedup();

        notes.push(format!(
            "Git has no storage `{}`: there are `{}`",
            name.escape_debug(),
            storage_names.join("`, `")
        ));
    }

    notes
}

/// Removes the storage from the subject if the evidence is about another one, and returns a note
/// about that.
pub(super) fn drop_mismatched_storage(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    diagnosis: &Diagnosis,
    subject: &mut DiagnosisSubject,
) -> Option<String> {
    let leading = &diagnosis.leading_suspect;
    let endpoint = leading.endpoint.as_ref()?;
    let is_named_by_user = request.options.subject.storage.is_some();
    // A live cluster and saved evidence have their own storages, which may differ from Git's.
    let has_own_storages = request.options.live.is_some() || !request.bundles.is_empty();
    if !is_named_by_user || has_own_storages {
        return None;
    }

    let clusters = workspace
        .load_clusters(&subject.clusters)
        .ok()?
        .select(&subject.clusters);
    let storages = || {
        clusters
            .iter()
            .flat_map(|cluster| cluster.backup.storages.values())
    };
    let failed_storages: BTreeSet<&str> = storages()
        .filter(|storage| storage.endpoint() == *endpoint)
        .map(|storage| storage.name.as_str())
        .collect();

    // The diagnosis names one endpoint, but the log lines that it cites may mention more. The
    // user's storage is plausible if it is at any of them.
    let is_cited = |storage: &Storage| {
        let storage_endpoint = storage.endpoint();
        let host = storage_endpoint.split(':').next().unwrap_or_default();
        storage_endpoint == *endpoint
            || leading
                .citations
                .iter()
                .any(|citation| citation.text.contains(host))
    };

    let name = subject.storage.clone()?;
    let is_plausible = storages().any(|storage| storage.name == name && is_cited(storage));
    if is_plausible || failed_storages.is_empty() {
        return None;
    }

    subject.storage = None;
    let failed_storages = failed_storages.into_iter().collect::<Vec<_>>().join("`, `");

    Some(format!(
        "the evidence is about storage `{failed_storages}`, not about `{}`",
        name.escape_debug()
    ))
}

/// Returns a note on which storages were probed, if the live cluster object could not be read.
pub(super) fn describe_probe_fallback(
    request: &DiagnoseRequest,
    workspace: &Workspace,
    evidence: &Evidence,
    subject: &DiagnosisSubject,
) -> Option<String> {
    let is_unread = evidence
        .observed
        .as_ref()
        .is_some_and(|observed| observed.cluster.is_none());
    if !is_unread
        || matches!(
            request.options.probe.scope,
            ProbeScope::Off | ProbeScope::Url(_)
        )
    {
        return None;
    }

    match workspace
        .load_clusters(&subject.clusters)
        .and_then(|declared| Ok(declared.select_one(&subject.clusters)?))
    {
        Ok(_) => Some(
            "leeward probed the storages as Git has them, because the cluster could not be read"
                .to_owned(),
        ),
        Err(error) if request.options.probe.scope == ProbeScope::Storages => Some(format!(
            "leeward probed no storage: the cluster could not be read, and neither could Git: {}",
            error.root_cause()
        )),
        Err(_) => None,
    }
}

/// Returns a note if the only evidence for a rotation is a probe with the key of a local file.
pub(super) fn describe_refused_key_file(
    request: &DiagnoseRequest,
    diagnosis: &Diagnosis,
    subject: &DiagnosisSubject,
) -> Option<String> {
    let leading = &diagnosis.leading_suspect;
    let is_from_probe = (leading.citations.iter()).all(|citation| is_probe(&citation.source));
    if leading.advice.remedy != Remedy::Rotate || !is_from_probe {
        return None;
    }

    let storage = subject.storage.as_deref()?;
    let files = &request.options.probe.credentials;
    let find = |name: Option<&str>| files.iter().find(|file| file.storage.as_deref() == name);
    // A file that names no storage is known to have been used only if Secrets were not read, or if
    // the user named the storage. Otherwise the probe may have used the Secret instead.
    let uses_default = !request.options.reads_secrets || request.options.subject.storage.is_some();
    let file = find(Some(storage)).or_else(|| find(None).filter(|_| uses_default))?;
    Some(format!(
        "the refused key is from the file `{}`, not from the Secret of storage `{storage}`: check the file before you rotate keys",
        file.path.display()
    ))
}

/// Returns a note if other clusters in Git write to the failing endpoint of `report`.
pub(super) fn describe_left_out(workspace: &Workspace, report: &DiagnosisReport) -> Option<String> {
    let endpoint = report.failing_endpoint()?;
    let declared = workspace.load_clusters(&report.subject.clusters).ok()?;
    let diagnosed = declared.select_one(&report.subject.clusters).ok()?;
    let server = diagnosed.server_at(endpoint);

    let mut others = Vec::new();
    for cluster in declared
        .clusters
        .iter()
        .filter(|other| other.id != diagnosed.id)
    {
        if cluster.writes_to(&server) {
            others.push(declared.display_name(&cluster.id));
        }
    }
    (!others.is_empty()).then(|| {
        format!(
            "the next command leaves these clusters on {}: {}. Without `--cluster`, all clusters of each context are diagnosed", Resolved::new(endpoint),
            abbreviate_list(&others)
        )
    })
}
