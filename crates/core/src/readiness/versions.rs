//! Converts the findings about a cluster's versions into the results and warnings of `check`.

use super::{CheckKind, CheckResult};
use crate::integrity::RestoreVersions;
use crate::model::finding::{Finding, Level};
use crate::version_check::Setup;

const CHECK: CheckKind = CheckKind::Versions;

/// Returns at least one result, and the warnings. `read_errors` name the versions that were not read.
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

    // Report a failed read even if Git has a version, because Git does not prove which version
    // runs.
    unchecked.extend_from_slice(read_errors);
    if !unchecked.is_empty() {
        results.push(CHECK.not_checked(unchecked.join("; ")).optional_hint(hint));
    }
    if results.is_empty() {
        results.push(CHECK.ready("the images, the operator and its CRDs can work together"));
    }
    (results, warnings)
}

/// Keeps a cluster from being ready if leeward does not know which rules its restore follows.
pub fn require_known_operator(versions: RestoreVersions) -> Option<CheckResult> {
    let (reason, hint) = match versions.operator {
        None => (
            "the operator's version is not known".to_owned(),
            "set the cluster's `operatorVersion` in leeward.yaml",
        ),
        Some(version) if versions.is_newer_than_known() => (
            format!("the behaviour of operator {version} is not known"),
            "upgrade leeward, or test a restore",
        ),
        Some(_) => return None,
    };
    let message = format!("whether a Restore would work: {reason}");
    Some(CheckKind::Backup.not_checked(message).hint(hint))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::backup::BackupSpec;
    use crate::model::server::ServerSettings;
    use crate::version_check::Crds;

    #[test]
    fn only_a_known_operator_can_be_ready() {
        for (operator, is_known) in [
            (None, false),
            (Some("1.18.0"), true),
            (Some("1.20.7"), true),
            (Some("1.21.0"), false),
            (Some("2.0.0"), false),
        ] {
            let result = require_known_operator(RestoreVersions::parse(operator, "1.18.0"));
            assert_eq!(result.is_none(), is_known, "{operator:?}");
        }
    }

    #[test]
    fn versions_from_git_do_not_hide_a_failed_read() {
        let schema = json!({"properties": {}, "x-kubernetes-preserve-unknown-fields": true});
        let document =
            json!({"components": {"schemas": {"com.percona.pxc.v1.PerconaXtraDBCluster": schema}}});
        let setup = Setup {
            name: "db",
            server: &ServerSettings::from_cluster(&json!({"spec": {"pxc": {"image": "pxc:8.4"}}})),
            backup: &BackupSpec::from_value(&json!({"image": "backup:8.4"})).unwrap(),
            versions: RestoreVersions::parse(Some("1.20.0"), "1.20.0"),
            crds: &Crds::from_openapi(&document),
            has_namesake: false,
        };
        let state = |errors: &[String]| json!(judge_versions(&setup, errors).0[0].state);

        assert_eq!(state(&[]), "ready");
        assert_eq!(state(&["the pods were not read".to_owned()]), "not-checked");
    }
}
