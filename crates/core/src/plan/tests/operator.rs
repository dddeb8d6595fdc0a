//! Versions: by whose rules the plan was made, and the old faults that matter for it.

use super::fixture::{Case, rules};
use crate::model::version::{Rules, Version};

/// Returns a case by the rules of an operator and another `crVersion`.
fn pair(case: Case, operator: &str, cr: &str) -> Case {
    let version = |text: &str| Some(Version::parse(text).unwrap());
    case.know(|subject| subject.rules = Rules::new(version(operator), version(cr)).unwrap())
}

#[test]
fn says_by_which_rules_it_planned() {
    let version = |text: &str| Some(Version::parse(text).unwrap());
    let by = |rules: Rules| Case::failover().know(|subject| subject.rules = rules);
    by(Rules::new(None, None).unwrap()).says(
        "version-assumed",
        "warn: the operator's version is not known: the rules of 1.20.0 were used\n  hint: --operator-version VERSION",
    );
    by(Rules::new(None, version("1.19.0")).unwrap()).says(
        "version-assumed",
        "note: assuming operator 1.19.0, because of `crVersion`\n  hint: --operator-version 1.19.0",
    );
    by(Rules::new(None, version("1.14.0")).unwrap()).says(
        "version-assumed",
        "warn: assuming operator 1.14.0, because of `crVersion`: a newer one may delete no old backups and not start the binlog collector again\n  hint: --operator-version 1.14.0",
    );
    by(Rules::new(version("1.19.0"), None).unwrap())
        .says("version-assumed", "note: `crVersion` is not set: assuming 1.19.0, the operator's version");
    by(rules("1.21.0"))
        .says("version-newer", "warn: operator 1.21.0 is newer than leeward knows: the rules of 1.20 were used");
    by(rules("1.20.0")).says("version-assumed", "");
}

#[test]
fn says_which_old_fault_matters() {
    for version in ["1.10.0", "1.13.0"] {
        let fact = format!(
            "warn: do not restore while `minio-a` is down: operator {version} stops the database and deletes the data of all nodes but one before it looks for the backup"
        );
        Case::failover().operator(version).says("operator-fault", &fact);
        Case::resume().operator(version).says("operator-fault", "");
    }
    for version in ["1.14.0", "1.15.0", "1.16.0", "1.17.0", "1.20.0"] {
        Case::failover().operator(version).says("operator-fault", "");
    }
    let findings = Case::failover().operator("1.13.0").know(|subject| subject.has_namesake = true);
    let fact = "warn: operator 1.13.0 confuses clusters of one name: if it also runs the `cluster1` of another namespace, schedules disappear\n  hint: one operator for each namespace";
    assert!(findings.findings("operator-fault").contains(fact));
}

#[test]
fn knows_the_pairs_that_break() {
    let endless =
        "operator 1.16.0 deletes no old backups of a cluster with crVersion 1.15.0\n  hint: crVersion: 1.16.0";
    pair(Case::failover(), "1.16.0", "1.15.0").says("operator-fault", &format!("warn: {endless}"));
    pair(Case::buffer(), "1.16.0", "1.15.0").says("operator-fault", &format!("warn: {endless}"));
    let unlimited = Case::buffer().target("nas", "{type: filesystem, size: 10Gi, accessModes: [ReadWriteMany]}");
    pair(unlimited, "1.16.0", "1.15.0").says(
        "operator-fault",
        "refuse: the buffer has no `quota`, and operator 1.16.0 deletes no old backups of a cluster with crVersion 1.15.0\n  hint: set `quota` of the target in leeward.yaml",
    );
    let stuck = "operator 1.18.0 cannot start the binlog collector of a cluster with crVersion 1.14.0 again\n  hint: initContainer.image: percona/percona-xtradb-cluster-operator:1.15.1";
    let rotation = || pair(Case::rotate(None), "1.18.0", "1.14.0");
    rotation().says("operator-fault", &format!("warn: {stuck}"));
    let image = |tag: &str| Some(format!("registry.example:5000/percona-xtradb-cluster-operator:{tag}"));
    rotation().know(|subject| subject.bare.init_image = image("1.15.1")).says("operator-fault", "");
    rotation()
        .know(|subject| subject.bare.init_image = image("1.14.0"))
        .says("operator-fault", &format!("warn: {stuck}"));
    pair(Case::resume(), "1.18.0", "1.14.0").says("operator-fault", &format!("refuse: {stuck}"));
    pair(Case::rotate(None), "1.15.0", "1.14.0").base("image: percona/operator:1.15.0-pxc8.0-backup").says(
        "operator-fault",
        "warn: no backup runs with crVersion 1.14.0 and a `backup.image` of 1.15 or newer\n  hint: crVersion: 1.15.0",
    );
}

#[test]
fn refuses_binlogs_whose_collector_insists_on_a_certificate() {
    let fact = "the binlog collector of 1.12.0 ignores `verifyTLS: false` of `minio-b-binlogs`\n  hint: choose a target with a certificate that the cluster trusts";
    let target = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: b-keys, verifyTLS: false}";
    let said = |case: Case| pair(case, "1.14.0", "1.12.0").findings("operator-fault");
    assert_eq!(said(Case::failover().target("minio-b", target)), format!("warn: {fact}"));
    let merged = Case::failover().target("minio-b", target).merged();
    let resumed = merged.ask(|request| request.stage = crate::model::incident::Stage::Resume);
    assert_eq!(said(resumed), format!("refuse: {fact}"));
}

#[test]
fn refuses_storage_names_that_1_16_0_makes_too_long() {
    let long = |version: &str| {
        Case::failover()
            .target("minio-in-b-weekly", "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}")
            .operator(version)
    };
    long("1.16.0").says(
        "operator-fault",
        "refuse: operator 1.16.0 makes the names of backups on `minio-in-b-weekly` too long, so none starts\n  hint: upgrade the operator to 1.16.1, or give the target a shorter name",
    );
    long("1.16.1").says("operator-fault", "");
    Case::failover().operator("1.16.0").says("operator-fault", "");
}
