//! Decides whether the files that leeward would change are what deploys a cluster.
//!
//! A source is *proven* by Flux or Argo CD objects in Git, by the live object, or by `leeward.yaml`.
//! Any other source is *assumed*. The live object can also *contradict* a source, because it records
//! which tool applies it. A change to such a source would move no backup.

mod controller;
mod evidence;
mod git;
mod live;
mod live_release;
mod release;
mod source;
mod verdict;

use evidence::LiveEvidence;
pub(crate) use live_release::LiveRelease;
pub use source::{FoundObjects, LiveView, RepositoryFacts, Source};
pub use verdict::Provenance;
pub(crate) use verdict::{Assumption, Basis, Contradiction};

pub use crate::model::declaration::Declaration;
use crate::model::finding::{Finding, ids};
use crate::model::object::ObjectId;

/// The findings that state an assumed source.
pub(crate) const ASSUMPTION_IDS: [&str; 4] = [
    ids::CONTROLLER_ASSUMED,
    ids::HELM_RELEASE_ASSUMED,
    ids::ROOT_UNOWNED,
    ids::SOURCE_ASSUMED,
];

impl Source<'_> {
    /// Returns the object that has to be read before [`Self::decide`] can follow the chain of
    /// controllers further.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn next_read(&self, live: FoundObjects<'_>) -> anyhow::Result<Option<ObjectId>> {
        Ok(match live::examine(self, live)? {
            LiveEvidence::Unread(id) if !live.objects.contains_key(&id) => Some(id),
            _ => None,
        })
    }

    /// Combines the evidence of Git, of `leeward.yaml` and of the site.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn decide(&self, view: LiveView<'_>) -> anyhow::Result<Provenance> {
        let evidence = match view {
            LiveView::NotRead => return Ok(git::decide(self)),
            LiveView::Absent(message) => LiveEvidence::Missing(message.to_owned()),
            LiveView::Inconclusive(message) => LiveEvidence::Inconclusive(message.to_owned()),
            LiveView::Found(live) => live::examine(self, live)?,
            LiveView::Candidates(clusters) => release::examine(self, &clusters),
        };

        Ok(match (git::decide(self), evidence) {
            (contradicted @ Provenance::Contradicted(_), _) => contradicted,
            (Provenance::Assumed(assumption), evidence) => self.settle(assumption, evidence),
            (_, LiveEvidence::Contradicts(contradiction)) => {
                Provenance::Contradicted(contradiction)
            }
            (
                Provenance::Proven {
                    basis: Basis::Config,
                    ..
                },
                LiveEvidence::Missing(reason),
            ) => {
                let hint = "deploy the cluster first, name the context that runs it, or correct its entry in leeward.yaml";
                Provenance::Contradicted(self.refusal(&reason).hint(hint).into())
            }
            // The live objects cast doubt on the proof from Git or `leeward.yaml`, which may be out
            // of date. So the source is only assumed.
            (Provenance::Proven { evidence, .. }, LiveEvidence::Doubtful(doubt)) => {
                let message = format!("{evidence}, but {doubt}");
                Provenance::Assumed(Assumption {
                    finding: Finding::warn(ids::SOURCE_ASSUMED, message),
                    is_unprovable: false,
                    release: None,
                })
            }
            (from_git, _) => from_git,
        })
    }

    /// Uses the live `evidence` to prove or contradict an assumed source. If it does neither, the
    /// assumption stays, with any remark about the evidence added to its message.
    fn settle(&self, mut assumption: Assumption, evidence: LiveEvidence) -> Provenance {
        let remark = match evidence {
            LiveEvidence::Confirms(evidence) => {
                return Provenance::Proven {
                    basis: Basis::Live,
                    evidence,
                };
            }
            LiveEvidence::Contradicts(contradiction) => {
                return Provenance::Contradicted(contradiction);
            }
            LiveEvidence::Missing(reason) => {
                let hint = format!(
                    "deploy the cluster first, or name the context that runs it; if it is not meant to run, add `{}` to leeward.yaml",
                    Declaration::NotCluster(self.path().clone())
                );
                return Provenance::Contradicted(self.refusal(&reason).hint(hint).into());
            }
            LiveEvidence::Fits(remark) => {
                assumption.is_unprovable = true;
                remark
            }
            LiveEvidence::Doubtful(remark) | LiveEvidence::Inconclusive(remark) => Some(remark),
            LiveEvidence::Unread(id) => Some(format!("`{id}` could not be read")),
            LiveEvidence::Release(release) => {
                let remark = release.describe();
                assumption.finding = assumption.finding.hint(git::release_hint(&release.entry));
                assumption.release = Some(release);
                Some(remark)
            }
        };

        if let Some(remark) = remark {
            assumption.finding.message.extend(["; ", &remark]);
        }
        Provenance::Assumed(assumption)
    }
}
