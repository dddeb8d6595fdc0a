//! Decides whether the files that leeward would change are what deploys a cluster.
//!
//! A source is *proven* by Flux or Argo CD objects in Git, by the live object, or by `leeward.yaml`.
//! Any other source is *assumed*. The live object can also *contradict* a source, because it records
//! which tool applies it. A change to such a source would move no backup.

mod controller;
mod evidence;
mod git;
mod live;
mod release;
mod source;

pub use crate::model::declaration::Declaration;
pub use release::LiveRelease;
pub use source::{LiveCluster, LiveView, RepositoryFacts, Source};

use crate::model::finding::{Finding, ids};
use crate::model::object::ObjectId;
use evidence::LiveEvidence;

/// The findings that state an assumed source.
pub const ASSUMPTION_IDS: [&str; 4] = [
    ids::CONTROLLER_ASSUMED,
    ids::HELM_RELEASE_ASSUMED,
    ids::ROOT_UNOWNED,
    ids::SOURCE_ASSUMED,
];

/// The answer for one cluster.
#[derive(Debug, Clone, PartialEq)]
pub enum Provenance {
    Proven { basis: Basis, evidence: String },
    Assumed(Assumption),
    Contradicted(Contradiction),
}

/// The origin of a proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    Git,
    Config,
    Live,
}

/// A source that is neither proven nor contradicted.
#[derive(Debug, Clone, PartialEq)]
pub struct Assumption {
    /// States the assumption. It is a warning if there is a reason to doubt it.
    pub finding: Finding,
    /// Whether the site was read, and can neither prove the source nor rule it out.
    pub is_unprovable: bool,
    /// The only live release that has the settings of a values file without a known release.
    pub release: Option<Box<LiveRelease>>,
}

/// The reason why a commit of leeward would not reach the cluster.
#[derive(Debug, Clone, PartialEq)]
pub struct Contradiction {
    pub refusal: Finding,
    /// Whether the files are applied as they are, so that only an overlay has no effect.
    pub is_applied_as_is: bool,
}

impl From<Finding> for Contradiction {
    fn from(refusal: Finding) -> Self {
        Self {
            refusal,
            is_applied_as_is: false,
        }
    }
}

impl Provenance {
    /// Returns the reason for the answer.
    pub fn evidence(&self) -> &str {
        match self {
            Self::Proven { evidence, .. } => evidence,
            Self::Assumed(assumption) => &assumption.finding.message,
            Self::Contradicted(contradiction) => &contradiction.refusal.message,
        }
    }
}

impl Source<'_> {
    /// Returns the object that has to be read before [`Self::decide`] can follow the chain of
    /// controllers further.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn next_read(&self, live: LiveCluster<'_>) -> anyhow::Result<Option<ObjectId>> {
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
            // The proof may be out of date.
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
