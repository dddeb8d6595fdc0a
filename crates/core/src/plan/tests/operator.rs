//! Tests of the findings about assumed versions and known operator bugs.
//!
//! In the fixture, `cluster1` fails over from `minio-a` to `minio-b`. Pairs of versions are the
//! operator's, then the cluster's `crVersion`. An expected `""` means no finding.

use super::fixture::{PlanCase, rules};
use crate::model::version::{Version, VersionRules};

fn with_versions(case: PlanCase, operator: &str, cr: &str) -> PlanCase {
    let version = |text: &str| Some(Version::parse(text).unwrap());
    case.with_subject(|subject| {
        subject.rules = VersionRules::new(version(operator), version(cr)).unwrap();
    })
}

#[test]
fn reports_assumed_versions() {
    let version = |text: &str| Some(Version::parse(text).unwrap());
    let with_rules =
        |rules: VersionRules| PlanCase::failover().with_subject(|subject| subject.rules = rules);
    with_rules(VersionRules::new(None, None).unwrap()).assert_findings(
        "version-assumed",
        "warn: the operator's version is not known: the rules of 1.20.0 were used\n  \
         hint: --operator-version VERSION",
    );
    with_rules(VersionRules::new(None, version("1.19.0")).unwrap()).assert_findings(
        "version-assumed",
        "note: assuming operator 1.19.0, because of `crVersion`\n  \
         hint: --operator-version 1.19.0",
    );
    with_rules(VersionRules::new(None, version("1.14.0")).unwrap()).assert_findings(
        "version-assumed",
        "warn: assuming operator 1.14.0, because of `crVersion`: a newer one may delete no \
         old backups and not start the binlog collector again\n  \
         hint: --operator-version 1.14.0",
    );
    with_rules(VersionRules::new(version("1.19.0"), None).unwrap()).assert_findings(
        "version-assumed",
        "note: `crVersion` is not set: assuming 1.19.0, the operator's version",
    );
    with_rules(rules("1.21.0")).assert_findings(
        "version-newer",
        "warn: operator 1.21.0 is newer than leeward knows: the rules of 1.20 were used",
    );

    with_rules(rules("1.20.0")).assert_findings("version-assumed", "");
}

#[test]
fn reports_bugs_of_old_operators_only_when_relevant() {
    for version in ["1.10.0", "1.13.0"] {
        let message = format!(
            "warn: do not restore while `minio-a` is down: operator {version} stops the database and deletes the data of all nodes but one before it looks for the backup"
        );
        PlanCase::failover()
            .with_operator(version)
            .assert_findings("operator-fault", &message);
        PlanCase::resume()
            .with_operator(version)
            .assert_findings("operator-fault", "");
    }

    for version in ["1.14.0", "1.15.0", "1.16.0", "1.17.0", "1.20.0"] {
        PlanCase::failover()
            .with_operator(version)
            .assert_findings("operator-fault", "");
    }

    let case = PlanCase::failover()
        .with_operator("1.13.0")
        .with_subject(|subject| subject.has_name_clash = true);
    let message = "warn: operator 1.13.0 confuses clusters of one name: if it also runs the `cluster1` of another namespace, schedules disappear\n  hint: one operator for each namespace";
    assert!(case.findings("operator-fault").contains(message));
}

#[test]
fn reports_broken_combinations_of_operator_and_cr_version() {
    // Retention does not work. That is only refused for a buffer of volumes without a quota.
    let no_pruning = "operator 1.16.0 deletes no old backups of a cluster with crVersion 1.15.0\n  hint: crVersion: 1.16.0";
    with_versions(PlanCase::failover(), "1.16.0", "1.15.0")
        .assert_findings("operator-fault", &format!("warn: {no_pruning}"));
    with_versions(PlanCase::buffer(), "1.16.0", "1.15.0")
        .assert_findings("operator-fault", &format!("warn: {no_pruning}"));
    let unlimited = PlanCase::buffer().with_target(
        "nas",
        "{type: filesystem, size: 10Gi, accessModes: [ReadWriteMany]}",
    );
    with_versions(unlimited, "1.16.0", "1.15.0").assert_findings(
        "operator-fault",
        "refuse: the buffer has no `quota`, and operator 1.16.0 deletes no old backups of \
         a cluster with crVersion 1.15.0\n  \
         hint: set `quota` of the target in leeward.yaml",
    );

    // The collector needs an init image of 1.15 or newer. Stage resume is refused without one.
    let stuck = "operator 1.18.0 cannot start the binlog collector of a cluster with crVersion 1.14.0 again\n  hint: initContainer.image: percona/percona-xtradb-cluster-operator:1.15.1";
    let rotation = || with_versions(PlanCase::rotate(None), "1.18.0", "1.14.0");
    rotation().assert_findings("operator-fault", &format!("warn: {stuck}"));
    let image = |tag: &str| {
        Some(format!(
            "registry.example:5000/percona-xtradb-cluster-operator:{tag}"
        ))
    };
    rotation()
        .with_subject(|subject| subject.without_overlay.init_image = image("1.15.1"))
        .assert_findings("operator-fault", "");
    rotation()
        .with_subject(|subject| subject.without_overlay.init_image = image("1.14.0"))
        .assert_findings("operator-fault", &format!("warn: {stuck}"));
    with_versions(PlanCase::resume(), "1.18.0", "1.14.0")
        .assert_findings("operator-fault", &format!("refuse: {stuck}"));

    // The backup image is too new for the `crVersion`.
    with_versions(PlanCase::rotate(None), "1.15.0", "1.14.0")
        .patch_manifest("image: percona/operator:1.15.0-pxc8.0-backup")
        .assert_findings(
            "operator-fault",
            "warn: no backup runs with crVersion 1.14.0 and a `backup.image` of 1.15 or \
             newer\n  \
             hint: crVersion: 1.15.0",
        );
}

#[test]
fn reports_a_collector_that_ignores_verify_tls() {
    let message = "the binlog collector of 1.12.0 ignores `verifyTLS: false` of `minio-b-binlogs`\n  hint: choose a target with a certificate that the cluster trusts";
    let target = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: b-keys, verifyTLS: false}";
    let findings =
        |case: PlanCase| with_versions(case, "1.14.0", "1.12.0").findings("operator-fault");
    assert_eq!(
        findings(PlanCase::failover().with_target("minio-b", target)),
        format!("warn: {message}")
    );

    let merged = PlanCase::failover().with_target("minio-b", target).merged();
    let resumed =
        merged.with_request(|request| request.stage = crate::model::incident::Stage::Resume);
    assert_eq!(findings(resumed), format!("refuse: {message}"));
}

#[test]
fn refuses_storage_names_that_1_16_0_makes_too_long() {
    let with_long_target = |version: &str| {
        PlanCase::failover()
            .with_target(
                "minio-in-b-weekly",
                "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}",
            )
            .with_operator(version)
    };

    with_long_target("1.16.0").assert_findings(
        "operator-fault",
        "refuse: operator 1.16.0 makes the names of backups on `minio-in-b-weekly` too \
         long, so none starts\n  \
         hint: upgrade the operator to 1.16.1, or give the target a shorter name",
    );
    with_long_target("1.16.1").assert_findings("operator-fault", "");
    PlanCase::failover()
        .with_operator("1.16.0")
        .assert_findings("operator-fault", "");
}

#[test]
fn warns_if_a_restore_would_skip_the_binlogs() {
    for (operator, cr, is_skipped) in [
        ("1.20.0", "1.17.0", true),
        ("1.20.0", "1.18.0", false),
        ("1.19.0", "1.17.0", false),
    ] {
        for case in [PlanCase::failover(), PlanCase::resume()] {
            let findings = with_versions(case, operator, cr).findings("binlogs-unusable");
            assert_eq!(
                findings.starts_with("warn:"),
                is_skipped,
                "{operator}, {cr}"
            );
        }
    }
}
