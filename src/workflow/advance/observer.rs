//! Holds what a run has read about its clusters. `facts` and its readers fill it in.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leeward_core::advance::controller::{DiagnosisRef, ObservedCluster};
use leeward_core::report::DiagnosisReport;

use super::declined::RejectionReader;
use super::snapshot::Snapshot;
use super::subject::Subject;
use crate::state::ProbeCache;
use crate::workflow::diagnose::SharedReads;
use crate::workflow::shared::probes::RunClock;

/// The clusters of a run, with everything that was read for them.
pub(super) struct Observer<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    /// In the same order as `clusters`.
    pub(super) subjects: Vec<&'a Subject<'a>>,
    pub(super) clusters: Vec<ObservedCluster<'a>>,
    /// The full reports, which pull requests quote.
    pub(super) diagnoses: BTreeMap<DiagnosisRef, DiagnosisReport>,
    pub(super) probes: Arc<ProbeCache>,
    pub(super) clock: RunClock,
    /// The error from the forge, if a new incident is due and the earlier pull requests for it
    /// could not be read. The run then only reports, and takes no step.
    pub(super) forge_error: Option<anyhow::Error>,
    pub(super) shared: SharedReads<'a>,
    pub(super) rejections: RejectionReader<'a>,
    /// The endpoints of the clusters that were diagnosed.
    pub(super) diagnosed_servers: BTreeSet<String>,
}

impl<'a> Observer<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        let probes = snapshot.workspace.probes();
        Self {
            snapshot,
            subjects: Vec::new(),
            clusters: Vec::new(),
            diagnoses: BTreeMap::new(),
            shared: SharedReads::for_several(snapshot.workspace, Arc::clone(&probes)),
            probes,
            clock: RunClock::start(snapshot.now),
            forge_error: None,
            rejections: RejectionReader::new(snapshot),
            diagnosed_servers: BTreeSet::new(),
        }
    }
}
