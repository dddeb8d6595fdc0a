//! Tests of the rehearsed Restore.

use super::*;
use crate::model::live::{Absence, RequestError};
use crate::model::path::RepoPath;
use crate::preview::restore::{BackupFormat, BucketEvidence, TlsProbe};
use crate::readiness::Readiness::{self, CannotTell, NotChecked, NotReady, Ready};

/// Returns a ready cluster with the storages `full` and `logs`. Each edit sets a path in its `spec`,
/// or in one of these storages.
fn cluster(edits: &[(&str, Value)]) -> Value {
    let storage = |host: &str| json!({"type": "s3", "s3": {"endpointUrl": format!("https://{host}"), "bucket": "b", "credentialsSecret": "keys"}});
    let mut spec = json!({"crVersion": "1.20.0", "backup": {
        "storages": {"full": storage("a"), "logs": storage("b")},
        "pitr": {"enabled": true, "storageName": "logs"},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "full"}],
    }});
    for (path, value) in edits {
        let is_storage = path.starts_with("full") || path.starts_with("logs");
        let start = if is_storage {
            &mut spec["backup"]["storages"]
        } else {
            &mut spec
        };
        *path
            .split('.')
            .fold(start, |object, name| &mut object[name]) = value.clone();
    }
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop"}, "spec": spec, "status": {"state": "ready"},
    })
}

fn ca(name: &str) -> Value {
    json!({"name": name, "key": "ca.crt"})
}

/// Rehearses the Restore into `cluster` of a Backup that was taken with the settings of `earlier`.
fn rehearse(cluster: &Value, earlier: &Value) -> RestoreRehearsal {
    let mut status = earlier["spec"]["backup"]["storages"]["full"].clone();
    status["state"] = "Succeeded".into();
    let backup = BackupObject::from_value(
        &json!({"metadata": {"name": "b"}, "spec": {"storageName": "full"}, "status": status}),
    );
    let spec = BackupSpec::from_value(&cluster["spec"]["backup"]).unwrap();
    RestoreRehearsal::from_live(cluster, &spec, Some((&backup, &Restorability::uploading())))
}

fn worst_state(rehearsal: &RestoreRehearsal, evidence: &RestoreEvidence) -> Readiness {
    let (results, _) = rehearsal.judge(evidence);
    results
        .iter()
        .map(|result| result.state)
        .max()
        .unwrap_or(Ready)
}

#[test]
fn git_and_the_live_cluster_give_the_same_answer() {
    let no_verification = json!({"env": [{"name": "VERIFY_TLS", "value": "false"}]});
    let binlog_ca = || ("logs.s3.caBundle", ca("b"));
    for (edits, expected) in [
        (vec![], Ready),
        (vec![("full.s3.credentialsSecret", Value::Null)], NotReady),
        (vec![("logs.s3.credentialsSecret", json!(""))], NotReady),
        (
            vec![(
                "logs",
                json!({"type": "azure", "azure": {"container": "c"}}),
            )],
            NotReady,
        ),
        (vec![("pxc.volumeSpec.emptyDir", json!({}))], NotReady),
        (
            vec![("pxc.volumeSpec.hostPath.path", json!("/data"))],
            NotReady,
        ),
        (
            vec![(
                "pxc.volumeSpec",
                json!({"emptyDir": {}, "persistentVolumeClaim": {}}),
            )],
            Ready,
        ),
        (vec![("pause", json!(true))], NotChecked),
        (vec![binlog_ca()], NotReady),
        (
            vec![binlog_ca(), ("backup.pitr.enabled", json!(false))],
            Ready,
        ),
        (
            vec![binlog_ca(), ("logs.s3.endpointUrl", json!("http://b"))],
            Ready,
        ),
        (vec![binlog_ca(), ("full.s3.caBundle", ca("b"))], Ready),
        (vec![binlog_ca(), ("full.s3.caBundle", ca("a"))], NotChecked),
        (vec![binlog_ca(), ("full.verifyTLS", json!(false))], Ready),
        (
            vec![binlog_ca(), ("full.containerOptions", no_verification)],
            Ready,
        ),
        (vec![("full.s3.caBundle", ca("a"))], Ready),
        (
            vec![
                ("full.verifyTLS", json!(false)),
                ("logs.verifyTLS", json!(true)),
            ],
            NotChecked,
        ),
    ] {
        let manifest = cluster(&edits);
        let root = RepoPath::parse("eu").unwrap();
        let declared =
            Cluster::from_partial_object(&root, &Object::new(manifest.clone()), None).unwrap();

        for rehearsal in [
            RestoreRehearsal::from_git(&declared, None),
            rehearse(&manifest, &manifest),
        ] {
            assert_eq!(
                worst_state(&rehearsal, &RestoreEvidence::from_git(None)),
                expected,
                "{edits:?}"
            );
        }
    }
}

#[test]
fn a_backup_keeps_the_fault_that_it_has_recorded() {
    let rehearsal = rehearse(
        &cluster(&[]),
        &cluster(&[("full.s3.credentialsSecret", json!(""))]),
    );

    assert_eq!(
        worst_state(&rehearsal, &RestoreEvidence::from_git(None)),
        NotReady
    );
}

#[test]
fn a_probe_decides_whether_the_job_trusts_a_storage() {
    let rehearsal = rehearse(&cluster(&[]), &cluster(&[("full.verifyTLS", json!(false))]));
    let storage = rehearsal
        .restore
        .storages_to_probe(&rehearsal.live)
        .remove(0);
    assert!(storage.verifies_tls());

    for (is_trusted, expected) in [(true, Ready), (false, NotReady)] {
        let mut evidence = RestoreEvidence::from_git(None);
        evidence.bucket = Ok(BucketEvidence {
            restorability: Restorability::uploading(),
            format: RequestError::new(ErrorReason::Undecided, "").into(),
            tls_probes: vec![TlsProbe {
                storage: storage.clone(),
                is_trusted,
            }],
        });
        assert_eq!(worst_state(&rehearsal, &evidence), expected);
    }
}

#[test]
fn an_unread_secret_is_neither_missing_nor_present() {
    let variables =
        json!([{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "extra", "key": "k"}}}]);
    let manifest = cluster(&[("full.containerOptions.env", variables)]);
    let unread = |reason| ReadResult::Unread(RequestError::new(reason, ""));

    for (result, expected) in [
        (ReadResult::Found(json!({})), Ready),
        (ReadResult::Absent(Absence::Object), NotReady),
        (unread(ErrorReason::Forbidden), NotChecked),
        (unread(ErrorReason::TimedOut), CannotTell),
    ] {
        let mut rehearsal = rehearse(&manifest, &manifest);
        let id = rehearsal.restore.secret_ids(&rehearsal.live).remove(0);
        assert_eq!(id.name, "extra");
        rehearsal.live.objects.insert(id, result);

        assert_eq!(
            worst_state(&rehearsal, &RestoreEvidence::from_git(None)),
            expected
        );
    }
}

#[test]
fn a_failed_read_names_the_condition_that_it_leaves_unchecked() {
    let manifest = cluster(&[]);
    let mut evidence = RestoreEvidence::from_git(None);
    evidence.restores = Err(RequestError::new(ErrorReason::TimedOut, "no response"));

    let (results, _) = rehearse(&manifest, &manifest).judge(&evidence);

    let messages: Vec<&str> = results.iter().map(|result| &*result.message).collect();
    assert_eq!(
        messages,
        [
            "the rehearsal of the Restore did not show whether another Restore is running: no response"
        ]
    );
}

#[test]
fn a_ca_needs_an_operator_that_mounts_it() {
    let manifest = cluster(&[("full.s3.caBundle", ca("a"))]);
    let rehearsal = rehearse(&manifest, &manifest);
    let state = |operator| {
        worst_state(
            &rehearsal,
            &RestoreEvidence::from_git(Version::parse(operator).ok()),
        )
    };

    assert_eq!(["1.18.0", "1.19.0"].map(state), [NotReady, Ready]);
}

#[test]
fn a_cluster_that_needs_a_keyring_is_not_ready() {
    let configuration =
        |option: &str| ("pxc.configuration", json!(format!("[mysqld]\n{option}\n")));
    let keyring_volume = json!([{"name": "keys", "mountPath": "/var/lib/mysql-keyring"}]);
    for (edit, expected) in [
        (configuration("default_table_encryption=OFF"), Ready),
        (configuration("default-table-encryption=ON"), NotChecked),
        (
            configuration("early-plugin-load=keyring_file.so"),
            NotChecked,
        ),
        (("pxc.extraPVCs", keyring_volume), NotChecked),
        // The operator's sample names this Secret, which need not exist.
        (("vaultSecretName", json!("vault")), Ready),
    ] {
        let manifest = cluster(std::slice::from_ref(&edit));
        let root = RepoPath::parse("eu").unwrap();
        let declared =
            Cluster::from_partial_object(&root, &Object::new(manifest.clone()), None).unwrap();

        for rehearsal in [
            RestoreRehearsal::from_git(&declared, None),
            rehearse(&manifest, &manifest),
        ] {
            let state = worst_state(&rehearsal, &RestoreEvidence::from_git(None));
            assert_eq!(state, expected, "{edit:?}");
        }
    }
}

#[test]
fn the_stored_files_show_encryption_that_the_manifest_does_not() {
    let decrypt =
        json!([{"name": "XBSTREAM_EXTRA_ARGS", "value": "--decrypt=AES256 --encrypt-key=k"}]);
    for (needs_keyring, is_encrypted, edits, expected) in [
        (false, false, vec![], Ready),
        (true, false, vec![], NotChecked),
        (false, true, vec![], NotReady),
        (
            false,
            true,
            vec![("full.containerOptions.env", decrypt)],
            Ready,
        ),
    ] {
        let manifest = cluster(&edits);
        let mut evidence = RestoreEvidence::from_git(None);
        evidence.bucket = Ok(BucketEvidence {
            restorability: Restorability::uploading(),
            format: BackupFormat {
                series: Err(RequestError::new(ErrorReason::Undecided, "")),
                needs_keyring,
                is_encrypted,
            },
            tls_probes: Vec::new(),
        });

        assert_eq!(
            worst_state(&rehearse(&manifest, &manifest), &evidence),
            expected,
            "{edits:?}"
        );
    }
}
