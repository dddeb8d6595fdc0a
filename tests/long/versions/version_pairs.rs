//! Tests combinations of the operator's version and the cluster's `spec.crVersion`.
//!
//! The operator's version decides which fields exist, and `crVersion` decides how they behave
//! (docs/internals/operator.md 12.22). The last test checks the quota of a target, which no version
//! changes.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::repo::Run;
use crate::versions::built_root::BuiltRoot;
use crate::versions::matrix::{Depth, assert_refused, finding_ids, run_scenario};
use crate::versions::repository::{CrVersion, RepoSpec, RetentionField};
use crate::versions::samples::ClusterCrd;
use crate::versions::scenario::{
    ExpectedOutcome, FAILOVER_SCENARIO, PROTECT, RESUME, Scenario, ScenarioStep,
};
use crate::versions::validator::validate;

const FAILOVER: [&str; 7] = [
    "propose",
    "--format",
    "json",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];

/// Proposes a failover. If that succeeds, also merges and builds it.
fn fail_over(spec: &RepoSpec) -> (Run, Option<BuiltRoot>) {
    let repo = spec.create();
    let run = repo.leeward(&FAILOVER);
    if run.code != 0 {
        return (run, None);
    }

    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "protect",
        "leeward/minio-a-1122/protect",
    ]);
    (run, Some(BuiltRoot::from_main(&repo)))
}

/// Returns the findings about versions as `LEVEL: MESSAGE`, separated by commas.
fn version_findings(report: &Value) -> String {
    let mut lines = Vec::new();
    for finding in report["clusters"][0]["findings"].as_array().unwrap() {
        let field = |name: &str| finding[name].as_str().unwrap();
        if field("id").starts_with("version-") {
            lines.push(format!("{}: {}", field("level"), field("fact")));
        }
    }
    lines.join(", ")
}

struct VersionCase {
    /// The operator version whose sample cluster is the input.
    sample: &'static str,
    cr_version: CrVersion,
    /// `operatorVersion` in `leeward.yaml`.
    operator: Option<&'static str>,
    /// The version of the CRD that must accept the output.
    crd_version: &'static str,
    expected_finding: &'static str,
}

const NO_FINDING: &str = "";
const TOO_NEW: &str =
    "warn: operator 1.21.0 is newer than leeward knows: the rules of 1.20 were used";

const VERSION_CASES: [VersionCase; 11] = [
    VersionCase {
        sample: "1.18.0",
        cr_version: CrVersion::Sample,
        operator: None,
        crd_version: "1.18.0",
        expected_finding: "note: assuming operator 1.18.0, because of `crVersion`",
    },
    VersionCase {
        sample: "1.18.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.18.0"),
        crd_version: "1.18.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.18.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.19.0"),
        crd_version: "1.19.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.17.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.18.0"),
        crd_version: "1.18.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.17.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.20.0"),
        crd_version: "1.20.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.19.0",
        cr_version: CrVersion::Is("1.19.1"),
        operator: Some("1.19.1"),
        crd_version: "1.19.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.20.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.20.3"),
        crd_version: "1.20.0",
        expected_finding: NO_FINDING,
    },
    VersionCase {
        sample: "1.20.0",
        cr_version: CrVersion::Sample,
        operator: Some("1.21.0"),
        crd_version: "1.20.0",
        expected_finding: TOO_NEW,
    },
    VersionCase {
        sample: "1.20.0",
        cr_version: CrVersion::Is("1.21.0"),
        operator: None,
        crd_version: "1.20.0",
        expected_finding: TOO_NEW,
    },
    VersionCase {
        sample: "1.19.0",
        cr_version: CrVersion::Unset,
        operator: Some("1.19.1"),
        crd_version: "1.19.0",
        expected_finding: "note: `crVersion` is not set: assuming 1.19.1, the operator's version",
    },
    VersionCase {
        sample: "1.20.0",
        cr_version: CrVersion::Unset,
        operator: None,
        crd_version: "1.20.0",
        expected_finding: "warn: the operator's version is not known: the rules of 1.20.0 were used",
    },
];

#[test]
#[ignore = "group versions"]
fn output_fits_the_operator_and_assumed_versions_are_reported() {
    for case in VERSION_CASES {
        let spec = RepoSpec {
            cr_version: case.cr_version,
            operator: case.operator,
            ..RepoSpec::new(case.sample)
        };

        let (run, built) = fail_over(&spec);

        assert_eq!(
            (run.code, run.stderr.as_str()),
            (0, ""),
            "{spec:?}: {}",
            run.stdout
        );
        assert_eq!(
            version_findings(&run.json()),
            case.expected_finding,
            "{spec:?}"
        );

        let errors = validate(
            ClusterCrd::embedded(case.crd_version).schema("v1"),
            built.unwrap().cluster(),
        );
        assert!(errors.is_empty(), "{spec:?}: {errors:?}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_operator_version_decides_between_keep_and_retention() {
    let retention_fields = |sample, operator| {
        let spec = RepoSpec {
            operator,
            retention_field: RetentionField::Keep,
            ..RepoSpec::new(sample)
        };
        let (_, built) = fail_over(&spec);
        let mut schedule = built.unwrap().schedules()[0].clone();
        schedule
            .as_object_mut()
            .unwrap()
            .retain(|field, _| ["keep", "retention"].contains(&field.as_str()));

        schedule
    };

    // `retention` exists since operator 1.18. The operator defaults to the sample's version.
    let retention = json!({"retention": {"type": "count", "count": 7, "deleteFromStorage": true}});
    assert_eq!(retention_fields("1.17.0", None), json!({"keep": 7}));
    assert_eq!(
        retention_fields("1.18.0", Some("1.17.0")),
        json!({"keep": 7})
    );
    assert_eq!(retention_fields("1.17.0", Some("1.18.0")), retention);
    assert_eq!(retention_fields("1.20.0", None), retention);
}

#[test]
fn refuses_a_ca_that_the_operator_would_drop() {
    // Sample, configured operator, the version that the error names, and what to upgrade.
    let cases = [
        ("1.16.1", None, "operator 1.16.1", "the operator"),
        ("1.17.0", Some("1.18.2"), "operator 1.18.2", "the operator"),
        ("1.19.0", Some("1.18.0"), "operator 1.18.0", "the operator"),
        // The CRD has the field, but the backup scripts of this `crVersion` ignore it.
        ("1.18.0", Some("1.20.0"), "crVersion 1.18.0", "crVersion"),
    ];

    for (sample, operator, old_version, component) in cases {
        let spec = RepoSpec {
            operator,
            has_ca: true,
            ..RepoSpec::new(sample)
        };
        let (run, _) = fail_over(&spec);
        assert_ca_refused(&run, old_version, component);
    }
}

/// Asserts that the error names the version that ignores `caBundle`, and that the hint says what to
/// upgrade.
fn assert_ca_refused(run: &Run, old_version: &str, component: &str) {
    assert_eq!(run.code, REFUSED, "{run:?}");
    let report: Value = serde_json::from_str(&run.stdout).unwrap();
    assert!(
        finding_ids(&report, "refuse")
            .iter()
            .all(|id| *id == "ca-dropped"),
        "{}",
        run.stdout
    );
    assert_eq!(
        run.stderr,
        format!(
            "error: the recovery of `pxc/cluster1` is refused: ca-dropped: `caBundle` of storage `minio-b-daily` has no effect: {old_version} ignores it\nhint: verifyTLS: false until {component} is 1.19\n"
        )
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn renders_a_ca_that_both_versions_know() {
    for (sample, operator) in [
        ("1.19.0", Some("1.20.0")),
        ("1.19.0", None),
        ("1.20.0", None),
    ] {
        let spec = RepoSpec {
            operator,
            has_ca: true,
            ..RepoSpec::new(sample)
        };
        let (_, built) = fail_over(&spec);
        let built = built.unwrap();
        let storages = built.storages();

        for name in ["minio-b-daily", "minio-b-weekly", "minio-b-binlogs"] {
            assert_eq!(
                storages[name]["s3"]["caBundle"],
                json!({"name": "minio-b-ca", "key": "ca.crt"}),
                "{sample} {name}"
            );
        }
    }
}

#[test]
fn refuses_an_operator_whose_rules_are_not_known() {
    let version_hint = "--operator-version VERSION";
    for (operator, cr_version, unsupported, hint) in [
        (
            Some("1.9.0"),
            CrVersion::Sample,
            "operator 1.9.0",
            version_hint,
        ),
        (
            None,
            CrVersion::Is("1.9.0"),
            "`crVersion` 1.9.0",
            "raise `spec.crVersion` to 1.10.0 or newer",
        ),
        (
            Some("2.0.0"),
            CrVersion::Sample,
            "operator 2.0.0",
            version_hint,
        ),
    ] {
        let repo = RepoSpec {
            cr_version,
            operator,
            ..RepoSpec::new("1.19.0")
        }
        .create();
        let before = repo.snapshot();
        let run = repo.leeward(&["propose", "--storage", "minio-a", "--to", "minio-b"]);

        let stderr = format!(
            "error: failed to plan for `pxc/cluster1`\ncaused by: {unsupported} is not supported: leeward knows 1.10.0 to 1.20.0\nhint: {hint}\n"
        );
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", stderr.as_str())
        );
        assert_eq!(repo.snapshot(), before);
    }
}

/// Backups can move, but binlog collection cannot resume.
const NO_COLLECTOR: [ScenarioStep; 2] = [
    PROTECT,
    ScenarioStep {
        outcome: ExpectedOutcome::Refuses("operator-fault"),
        ..RESUME
    },
];

/// This happens when the operator is upgraded and `crVersion` is not
/// (docs/internals/operator.md 13).
#[test_with::executable(kustomize || kubectl)]
#[test]
fn refuses_to_resume_where_no_collector_can_start() {
    let scenario = Scenario {
        steps: &NO_COLLECTOR,
        ..FAILOVER_SCENARIO
    };
    let spec = RepoSpec {
        operator: Some("1.18.0"),
        ..RepoSpec::new("1.14.1")
    };
    let case = run_scenario(
        &ClusterCrd::embedded("1.18.0"),
        &spec,
        &scenario,
        Depth::Refusals,
    )
    .unwrap();

    assert!(
        case.report.contains("cannot start the binlog collector"),
        "{}",
        case.report
    );
}

/// A buffer keeps backups on volumes. Two schedules with 9 volumes of 200 GiB each exceed the 3 TiB
/// quota of the target `nas`.
#[test]
fn refuses_the_buffer_that_a_quota_cannot_hold_on_the_oldest_and_newest_version() {
    for sample in ["1.12.0", "1.20.0"] {
        let repo = RepoSpec::new(sample).create();
        let run = repo.leeward(&[
            "propose",
            "--format",
            "json",
            "--storage",
            "minio-a",
            "--to",
            "nas",
            "--retention",
            "9",
        ]);

        assert_refused(&run, "buffer-capacity", sample);
    }
}
