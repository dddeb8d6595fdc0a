//! Judges whether a recovery would change the files that deploy the cluster.

use super::{CheckKind, CheckResult};
use crate::model::finding::{Finding, Level};
use crate::source_proof::Provenance;
use crate::suggestion::{Subcommand, SuggestedCommand};

/// Converts `provenance` into the result of the check `source`. A source that is only assumed
/// passes if the live cluster was read and can neither prove it nor rule it out, as when `kubectl`
/// or an OCI artifact deploys the cluster.
pub fn check_source(provenance: &Provenance) -> CheckResult {
    let check = CheckKind::Source;
    match provenance {
        Provenance::Proven { evidence, .. } => check.ready(evidence),
        Provenance::Assumed(assumption) if assumption.is_unprovable => {
            check.ready("the live cluster neither proves nor rules out the assumed source")
        }
        Provenance::Assumed(_) => check
            .not_checked("the source is only assumed")
            .hint(SuggestedCommand::leeward(Subcommand::Init)),
        Provenance::Contradicted(contradiction) => check.failed_by(&contradiction.refusal),
    }
}

/// Returns the assumption if it is a warning.
pub fn warn_assumed_source(provenance: &Provenance) -> Option<Finding> {
    match provenance {
        Provenance::Assumed(assumption) if assumption.finding.level == Level::Warn => {
            Some(assumption.finding.clone())
        }
        _ => None,
    }
}
