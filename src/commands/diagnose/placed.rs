//! Where the storages of a cluster are, as Git has them: a line about any other host never leads. Git counts only if a flag
//! names a cluster or a repository, and never for a folder of evidence, so that the same question has the same answer everywhere.

use crate::cli::{DiagnoseArgs, SubjectArgs};
use crate::diagnose::{Diagnosis, Evidence, Side, diagnose};
use crate::model::backup::Storage;
use crate::workflow::declared_clusters::Git;

/// Returns what evidence says, with the places that Git knows where a storage is blamed and no cluster was looked at.
pub(super) fn diagnosed(args: &DiagnoseArgs, git: &Git<'_>, subject: &SubjectArgs, evidence: &Evidence) -> Diagnosis {
    let mut diagnosis = diagnose(evidence);
    let suspects = || std::iter::once(&diagnosis.leading).chain(&diagnosis.others);
    let is_blamed = suspects().any(|suspect| suspect.cause.side() == Side::Storage);
    let is_told = evidence.observed.as_ref().is_some_and(|observed| observed.block.is_some());
    let is_of_folder = !args.evidence.evidence.is_empty() || args.evidence.save.is_some();
    if !is_blamed || is_told || is_of_folder || args.evidence.log.is_empty() {
        return diagnosis;
    }
    let Ok(known) = git.known() else { return diagnosis };
    let meant = known.meant(&subject.cluster).into_iter();
    let endpoints = meant.flat_map(|cluster| cluster.backup.storages.values()).map(Storage::endpoint);
    let placed = diagnose(&Evidence { places: endpoints.collect(), ..evidence.clone() });
    let is_named = !args.subject.cluster.is_empty() || args.probe.repo.as_os_str() != "." || args.probe.base.is_some();
    if is_named {
        return placed;
    }
    // The folder in which a command is typed must not decide what is wrong.
    if placed.leading.cause != diagnosis.leading.cause {
        diagnosis.notes.push(format!(
            "no cluster of the repository in this folder has a storage at `{}`. With `--cluster NAME`, lines about other hosts are ignored",
            diagnosis.leading.endpoint.as_deref().unwrap_or("the host of these lines")
        ));
    }
    diagnosis
}
