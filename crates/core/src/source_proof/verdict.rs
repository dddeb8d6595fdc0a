//! The answer to whether a source deploys a cluster: proven, assumed or contradicted.

use super::live_release::LiveRelease;
use crate::model::finding::Finding;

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
    pub(crate) finding: Finding,
    /// Whether the site was read, and can neither prove the source nor rule it out.
    pub(crate) is_unprovable: bool,
    /// The only live release that has the settings of a values file without a known release.
    pub(crate) release: Option<Box<LiveRelease>>,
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
    pub(crate) fn evidence(&self) -> &str {
        match self {
            Self::Proven { evidence, .. } => evidence,
            Self::Assumed(assumption) => &assumption.finding.message,
            Self::Contradicted(contradiction) => &contradiction.refusal.message,
        }
    }
}
