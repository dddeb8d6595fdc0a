//! The files and folders that `init` shows as possible sources of clusters. To *settle* a source is
//! to add an entry to `leeward.yaml` that says how it is deployed. `init` does so without asking if
//! a site shows the answer.

use std::collections::BTreeMap;

use crate::model::cluster::ClusterId;
use crate::model::config::HelmValuesEntry;
use crate::model::finding::ids;
use crate::model::path::RepoPath;
use crate::source_proof::{Assumption, Basis, Declaration, LiveRelease, Provenance};
use crate::suggestion::Hint;

/// A file or folder that may be the source of a cluster.
#[derive(Debug, Clone)]
pub struct FoundSource {
    pub path: RepoPath,
    pub kind: SourceKind,
    /// Whether an open incident, a controller or a script uses the source. `init` then neither asks
    /// about it nor settles it.
    pub is_in_use: bool,
}

#[derive(Debug, Clone)]
pub enum SourceKind {
    Root {
        cluster: ClusterId,
        provenance: Provenance,
    },
    /// A values file without a known release.
    Values(Provenance),
    /// The input of a tool that leeward cannot change.
    OtherTool {
        description: String,
        /// The entry with which leeward could change it, once it has the name of the release.
        entry: Option<HelmValuesEntry>,
    },
}

impl FoundSource {
    pub fn cluster(&self) -> Option<&ClusterId> {
        match &self.kind {
            SourceKind::Root { cluster, .. } => Some(cluster),
            SourceKind::Values(_) | SourceKind::OtherTool { .. } => None,
        }
    }

    pub fn provenance(&self) -> Option<&Provenance> {
        match &self.kind {
            SourceKind::Root { provenance, .. } | SourceKind::Values(provenance) => {
                Some(provenance)
            }
            SourceKind::OtherTool { .. } => None,
        }
    }

    pub fn evidence(&self) -> &str {
        match &self.kind {
            SourceKind::Root { provenance, .. } | SourceKind::Values(provenance) => {
                provenance.evidence()
            }
            SourceKind::OtherTool { description, .. } => description,
        }
    }

    /// Returns the remedy for a folder in which an overlay may have no effect.
    pub(crate) fn hint(&self) -> Option<&Hint> {
        match self.provenance()? {
            Provenance::Contradicted(contradiction) if contradiction.is_applied_as_is => {
                contradiction.refusal.hint.as_ref()
            }
            Provenance::Assumed(assumption) if assumption.finding.id == ids::CONTROLLER_ASSUMED => {
                assumption.finding.hint.as_ref()
            }
            _ => None,
        }
    }

    /// Returns whether an entry in `leeward.yaml` would tell leeward more about the source.
    pub fn is_unsettled(&self) -> bool {
        let is_proven_offline = matches!(
            self.provenance(),
            Some(Provenance::Proven {
                basis: Basis::Git | Basis::Config,
                ..
            })
        );
        !is_proven_offline && !self.is_in_use
    }

    pub fn live_release(&self) -> Option<&LiveRelease> {
        live_release(self.provenance()?)
    }
}

fn live_release(provenance: &Provenance) -> Option<&LiveRelease> {
    match provenance {
        Provenance::Assumed(assumption) => assumption.release.as_deref(),
        _ => None,
    }
}

/// Chooses the most informative of the answers that several contexts give for one source.
pub fn combine_provenances(from_git: Provenance, by_context: Vec<Provenance>) -> Provenance {
    let mut releases: Vec<&LiveRelease> = by_context.iter().filter_map(live_release).collect();
    releases.dedup();
    if let (2.., Provenance::Assumed(assumption)) = (releases.len(), &from_git) {
        let mut finding = assumption.finding.clone();
        finding
            .message
            .push_str("; releases on several sites have its storages");
        return Provenance::Assumed(Assumption {
            finding,
            ..assumption.clone()
        });
    }

    let rank = |provenance: &Provenance| match provenance {
        Provenance::Proven { .. } => 4,
        _ if live_release(provenance).is_some() => 3,
        _ if *provenance == from_git => 0,
        Provenance::Contradicted(_) => 1,
        Provenance::Assumed(_) => 2,
    };
    by_context.into_iter().max_by_key(rank).unwrap_or(from_git)
}

/// Returns the entries that record what the sites have shown, by the path of their source.
pub fn declare_from_sites(sources: &[FoundSource]) -> BTreeMap<&RepoPath, Declaration> {
    // Count the files that match each live release. If there are several, some may be copies, so
    // none of them gets an entry.
    let mut claims: BTreeMap<&str, usize> = BTreeMap::new();
    for release in sources.iter().filter_map(FoundSource::live_release) {
        *claims.entry(&release.cluster_uid).or_default() += 1;
    }
    let is_named_in_git = |release: &LiveRelease| {
        sources.iter().any(|source| {
            matches!(&source.kind, SourceKind::Root { cluster, provenance }
                if cluster.name == release.cluster_name
                    && cluster.may_be_in(&release.entry.namespace)
                    && !matches!(provenance, Provenance::Contradicted(_)))
        })
    };

    let mut declarations = BTreeMap::new();
    for source in sources.iter().filter(|source| source.is_unsettled()) {
        if let SourceKind::Root {
            cluster,
            provenance: Provenance::Proven { .. },
        } = &source.kind
        {
            declarations.insert(
                &source.path,
                Declaration::DeployedRoot(cluster.root.clone()),
            );
        } else if let Some(release) = source.live_release()
            && claims[release.cluster_uid.as_str()] == 1
            && !is_named_in_git(release)
        {
            declarations.insert(&source.path, Declaration::Release(release.entry.clone()));
        }
    }
    declarations
}
