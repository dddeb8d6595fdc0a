use serde_json::{Value, json};

use super::*;
use crate::model::backup::BackupSpec;
use crate::model::finding::Level;

/// Returns the refusals and warnings for a cluster as text. `changes` are pointers into its `spec`.
fn problems(operator: Option<&str>, cr_version: &str, changes: &[(&str, Value)]) -> Vec<String> {
    let s3 =
        json!({"bucket": "pxc/a", "endpointUrl": "https://minio", "credentialsSecret": "keys"});
    let mut spec = json!({
        "pxc": {"image": "pxc", "configuration": ""},
        "backup": {
            "image": "backup",
            "allowParallel": true,
            "storages": {"a": {"type": "s3", "verifyTLS": true, "s3": s3}},
            "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "a", "keep": 3}],
            "pitr": {"enabled": true, "storageName": "a", "resources": {}},
        },
    });
    for (pointer, value) in changes {
        *spec.pointer_mut(pointer).unwrap() = value.clone();
    }

    let setup = Setup {
        name: "db",
        server: &ServerSettings::from_cluster(&json!({"spec": spec})),
        backup: &BackupSpec::from_value(&spec["backup"]).unwrap(),
        versions: RestoreVersions::parse(operator, cr_version),
        crds: &Crds::default(),
        has_namesake: false,
    };
    let findings = setup.check_versions().into_iter().chain(setup.check_bugs());
    findings
        .filter(|finding| finding.level != Level::Note)
        .map(|finding| format!("{:?} {}: {}", finding.level, finding.id, finding.message))
        .collect()
}

#[test]
fn every_bug_has_a_remedy_a_job_and_a_valid_range() {
    for bug in known_bugs() {
        assert!(!bug.remedy().is_empty() && !bug.jobs.is_empty(), "{bug:?}");
        assert!(bug.fixed.is_none() || bug.since < bug.fixed, "{bug:?}");
        assert!(
            bug.log
                .iter()
                .flatten()
                .all(|phrase| *phrase == phrase.to_lowercase()),
            "{bug:?}"
        );
    }
}

#[test]
fn ordinary_settings_get_no_warning_in_any_version() {
    for minor in 10..=20 {
        let version = format!("1.{minor}.0");
        assert_eq!(problems(Some(&version), &version, &[]), [""; 0]);
    }
}

#[test]
fn a_bug_needs_both_its_condition_and_its_version() {
    for (source, affected, unaffected, pointer, value) in [
        (
            "K8SPXC-1567",
            "1.16.1",
            "1.17.0",
            "/backup/storages/a/s3/bucket",
            json!("pxc/a/"),
        ),
        (
            "K8SPXC-1416",
            "1.14.0",
            "1.15.0",
            "/backup/allowParallel",
            json!(false),
        ),
        (
            "K8SPXC-1382",
            "1.17.0",
            "1.18.0",
            "/backup/storages/a/s3/credentialsSecret",
            json!(""),
        ),
        (
            "K8SPXC-1347",
            "1.17.0",
            "1.18.0",
            "/pxc/configuration",
            json!("[mysqld]\nrequire-secure-transport = ON"),
        ),
        (
            "K8SPXC-1512",
            "1.16.1",
            "1.17.0",
            "/pxc/image",
            json!("pxc:8.4.2-2.1"),
        ),
        (
            "K8SPXC-1679",
            "1.19.0",
            "1.20.0",
            "/backup/storages/a/s3/endpointUrl",
            json!("https://minio/pxc"),
        ),
        (
            "K8SPXC-1548",
            "1.17.0",
            "1.18.0",
            "/backup/storages/a/s3/endpointUrl",
            json!("https://storage.googleapis.com"),
        ),
        (
            "K8SPXC-1205",
            "1.12.0",
            "1.13.0",
            "/backup/storages/a/verifyTLS",
            json!(false),
        ),
        (
            "issue 1841",
            "1.15.0",
            "1.17.0",
            "/backup/storages/a/type",
            json!("azure"),
        ),
        (
            "issue 2262",
            "1.20.0",
            "1.10.0",
            "/backup/pitr/resources",
            json!({"limits": {"cpu": 1}}),
        ),
    ] {
        let changes = [(pointer, value)];
        assert!(
            problems(Some(affected), affected, &changes)
                .concat()
                .contains(source),
            "{source}"
        );
        assert_eq!(
            problems(Some(unaffected), unaffected, &changes),
            [""; 0],
            "{source}"
        );
    }
}

#[test]
fn a_newer_operator_does_not_fix_the_collector_of_an_old_cr_version() {
    let changes = [("/backup/storages/a/s3/bucket", json!("pxc/a/"))];
    assert!(problems(Some("1.18.0"), "1.16.1", &changes)[0].starts_with("Refuse operator-fault"));
}

#[test]
fn a_bug_of_an_unknown_operator_is_only_a_warning() {
    let changes = [(
        "/backup/storages/a/s3/endpointUrl",
        json!("https://minio/pxc"),
    )];
    assert!(
        problems(None, "1.19.0", &changes)[0].starts_with("Warn operator-fault: if the operator")
    );
    assert_eq!(problems(None, "", &changes), [""; 0]);
}

#[test]
fn images_are_compared_only_if_both_tags_show_a_series() {
    for (server, backup, fits) in [
        (
            "pxc:8.4.7-7.1",
            "percona/percona-xtrabackup:8.0.35-34.1",
            false,
        ),
        (
            "pxc:8.0",
            "mirror:5000/percona-xtrabackup:8.4.0-5.1@sha256:ab",
            false,
        ),
        (
            "pxc:5.7.44-31.65",
            "operator:1.17.0-pxc8.0-backup-pxb8.0.35",
            false,
        ),
        (
            "pxc:5.7.44-31.65",
            "percona/percona-xtrabackup:2.4.29",
            true,
        ),
        (
            "pxc:8.0.42-33.1",
            "operator:1.14.0-pxc8.0.36-backup-pxb8.0.35",
            true,
        ),
        ("pxc:8.4.7-7.1", "percona/percona-xtrabackup:latest", true),
        ("pxc:8.4.7-7.1", "our-backup:2.4.1", true),
        (
            "mirror:8/pxc@sha256:80",
            "percona/percona-xtrabackup:8.4.0-5.1",
            true,
        ),
    ] {
        let changes = [
            ("/pxc/image", json!(server)),
            ("/backup/image", json!(backup)),
        ];
        assert_eq!(
            problems(None, "1.19.0", &changes).is_empty(),
            fits,
            "{server}, {backup}"
        );
    }
}

#[test]
fn cr_version_may_lag_by_two_minor_versions() {
    assert!(problems(Some("1.18.0"), "1.19.0", &[])[0].starts_with("Refuse version-mismatch"));
    assert_eq!(problems(Some("1.18.0"), "1.16.0", &[]), [""; 0]);
    assert!(problems(Some("1.18.0"), "1.15.0", &[])[0].starts_with("Warn version-mismatch"));
}

#[test]
fn the_operator_in_git_is_known_only_if_it_has_one_version() {
    let release = |version| json!({"kind": "HelmRelease", "spec": {"chart": {"spec": {"chart": "pxc-operator", "version": version}}}});
    let mut operator = DeclaredOperator::default();

    operator.add(&release(">=1.15.0"));
    assert_eq!(operator.version(), None);
    for constraint in ["1.13.x", "1.13.5"] {
        operator.add(&release(constraint));
        assert_eq!(operator.version(), Version::parse("1.13.0").ok());
    }
    operator.add(&json!({"kind": "Application", "spec": {"source": {"chart": "pxc-operator", "targetRevision": "1.19.0"}}}));
    assert_eq!(operator.version(), None);
}
