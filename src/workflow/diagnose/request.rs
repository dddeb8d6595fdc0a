//! The input of the `diagnose` command.

use std::path::PathBuf;

use super::{DiagnosisOptions, ProbeScope};

#[derive(Clone)]
pub(crate) struct DiagnoseRequest {
    pub(crate) options: DiagnosisOptions,
    /// Log files. `-` is stdin.
    pub(crate) logs: Vec<PathBuf>,
    /// Whether stdin is read only because there is no other evidence. It must not be empty then.
    pub(crate) is_stdin_implied: bool,
    /// Folders with evidence that earlier runs saved.
    pub(crate) bundles: Vec<PathBuf>,
    /// The folder in which this run saves its evidence.
    pub(crate) save_to: Option<PathBuf>,
}

impl DiagnoseRequest {
    pub(crate) fn has_evidence(&self) -> bool {
        let has_probe = match self.options.probe.scope {
            ProbeScope::Off => false,
            ProbeScope::Auto => !self.options.subject.clusters.is_empty(),
            ProbeScope::Storages | ProbeScope::Url(_) => true,
        };
        has_probe || self.has_files() || self.options.live.is_some()
    }

    /// Returns whether the request is about every live cluster, because it names none and has no
    /// evidence that belongs to a single one.
    pub(crate) fn selects_all_clusters(&self) -> bool {
        self.options.live.is_some()
            && self.options.subject.clusters.is_empty()
            && !self.has_files()
            && self.save_to.is_none()
            && self.options.probe.url().is_none()
            && !self.options.probe.as_target
    }

    pub(super) fn has_files(&self) -> bool {
        !self.logs.is_empty() || !self.bundles.is_empty()
    }

    /// Returns whether the user chose a repository or a revision, instead of leaving it to the
    /// working directory.
    pub(super) fn has_explicit_repository(&self) -> bool {
        self.options.repository.path.as_os_str() != "." || self.options.repository.base.is_some()
    }
}
