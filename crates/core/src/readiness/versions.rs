//! Converts the findings about a cluster's versions into the results and warnings of `check`.

use super::{CheckKind, CheckResult};
use crate::compatibility::Setup;
use crate::model::finding::{Finding, Level};

const CHECK: CheckKind = CheckKind::Versions;

/// Returns at least one result, and the warnings. `read_errors` explain why a version is unknown.
pub fn judge_versions(
    setup: &Setup<'_>,
    read_errors: &[String],
) -> (Vec<CheckResult>, Vec<Finding>) {
    let mut results = Vec::new();
    let mut warnings = Vec::new();
    let mut unchecked = Vec::new();
    let mut hint = None;
    for finding in setup.check_versions().into_iter().chain(setup.check_bugs()) {
        match finding.level {
            Level::Refuse => results.push(CHECK.failed_by(&finding)),
            Level::Warn => warnings.push(finding),
            Level::Note => {
                unchecked.push(finding.message);
                hint = hint.or(finding.hint);
            }
        }
    }

    if !unchecked.is_empty() {
        unchecked.extend_from_slice(read_errors);
        results.push(CHECK.not_checked(unchecked.join("; ")).optional_hint(hint));
    }
    if results.is_empty() {
        results.push(CHECK.ready("the images, the operator and its CRDs can work together"));
    }
    (results, warnings)
}
