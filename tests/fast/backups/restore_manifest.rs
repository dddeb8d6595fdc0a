//! `backups --verify --url --restore-manifest` writes restores for backups that have no cluster.

use serde_json::{Value, json};

use crate::support::exit_code::{FOUND, REFUSED, SUCCESS};
use crate::support::object_store::ObjectStore;
use crate::support::stored_backup::{BackupFiles, Objects, binlog};
use crate::support::url_backups::{Fixture, NEW, OLD};

const CLUSTER_FLAGS: [&str; 4] = ["--cluster", "shop/db", "--credentials-secret", "keys"];

/// Returns the text of the manifest, and its only active restore.
#[track_caller]
fn write_manifest(fixture: &Fixture, flags: &[&str], exit_code: i32) -> (String, Value) {
    let run = fixture.verify(
        "pxc",
        &[&["--restore-manifest", "restore.yaml"], flags].concat(),
    );
    assert_eq!(run.code, exit_code, "{run:?}");

    let text = std::fs::read_to_string(fixture.home.path().join("restore.yaml")).unwrap();
    let restore = serde_yaml::from_str(&text).unwrap();
    (text, restore)
}

#[test]
fn the_best_backup_comes_first_and_has_pitr_only_without_a_gap() {
    let fixture = Fixture::healthy();
    let source = |bucket: &str| json!({"bucket": bucket, "credentialsSecret": "keys", "endpointUrl": fixture.store.endpoint(), "region": "us-east-1"});

    let (text, restore) = write_manifest(&fixture, &CLUSTER_FLAGS, SUCCESS);
    assert_eq!(restore["metadata"]["namespace"], "shop");
    assert_eq!(
        restore["spec"]["backupSource"]["destination"],
        format!("s3://pxc/{NEW}")
    );
    assert_eq!(restore["spec"]["backupSource"]["s3"], source("pxc/full"));
    assert_eq!(
        restore["spec"]["pitr"]["backupSource"]["s3"],
        source("pxc/binlogs")
    );
    assert!(
        text.contains(&format!("#     destination: \"s3://pxc/{OLD}\"")),
        "{text}"
    );

    fixture.delete_binlog("2026-11-22T06:00:00Z");
    let (text, _) = write_manifest(&fixture, &CLUSTER_FLAGS, FOUND);
    assert!(!text.contains("pitr:"), "{text}");
}

#[test]
fn a_damaged_backup_has_no_restore() {
    let fixture = Fixture::healthy();

    fixture.delete(&format!("{NEW}/shop/"));
    let (text, restore) = write_manifest(&fixture, &CLUSTER_FLAGS, FOUND);
    assert_eq!(
        restore["spec"]["backupSource"]["destination"],
        format!("s3://pxc/{OLD}")
    );
    assert!(!text.contains(NEW), "{text}");

    fixture.delete(&format!("{OLD}/shop/"));
    let (text, _) = write_manifest(&fixture, &CLUSTER_FLAGS, FOUND);
    assert!(!text.contains("destination"), "{text}");
}

#[test]
fn a_stored_manifest_supplies_settings_but_no_location() {
    let fixture = Fixture::healthy();
    let options =
        json!({"args": {"xbstream": ["--decrypt=AES256", {"FILL-IN": "--encrypt-key=***"}]}});
    let stored = json!({
        "metadata": {"namespace": "shop"},
        "spec": {
            "pxcCluster": "db",
            "containerOptions": options,
            "backupSource": {"s3": {"bucket": "elsewhere", "endpointUrl": "http://minio.example", "credentialsSecret": "copies"}},
        },
    });
    for path in [OLD, NEW] {
        fixture.put(Objects::from([(
            format!("{path}.restore.yaml"),
            stored.to_string().into_bytes(),
        )]));
    }

    let (text, restore) = write_manifest(&fixture, &[], SUCCESS);

    let s3 = &restore["spec"]["backupSource"]["s3"];
    assert_eq!(restore["spec"]["containerOptions"], options);
    assert_eq!(
        [&s3["credentialsSecret"], &s3["bucket"]],
        ["copies", "pxc/full"]
    );
    assert_eq!(s3["endpointUrl"], fixture.store.endpoint());
    assert!(
        text.contains("reached this copy at minio.example:80"),
        "{text}"
    );
}

#[test]
fn a_stored_manifest_cannot_redirect_the_restore_or_be_used_for_another_cluster() {
    let fixture = Fixture::healthy();
    let stored = json!({
        "metadata": {"namespace": "staging"},
        "spec": {
            "pxcCluster": "db",
            "containerOptions": {"env": [{"name": "S3_BUCKET_URL", "value": "elsewhere"}]},
            "backupSource": {"s3": {"credentialsSecret": "copies"}},
        },
    });
    let key = format!("{NEW}.restore.yaml");
    fixture.put(Objects::from([(key, stored.to_string().into_bytes())]));

    // The older backup has no stored manifest, so its cluster is unknown and it is left out.
    let (text, restore) = write_manifest(&fixture, &[], SUCCESS);
    assert_eq!(restore["spec"]["containerOptions"], Value::Null, "{text}");
    assert!(!text.contains("elsewhere") && !text.contains(OLD), "{text}");

    let flags = ["--restore-manifest", "restore.yaml", "--cluster", "prod/db"];
    let run = fixture.verify("pxc", &flags);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("hint: --cluster staging/db"), "{run:?}");
}

#[test]
fn the_secret_of_the_backups_is_not_used_for_another_server() {
    let fixture = Fixture::healthy();
    let other = ObjectStore::start();
    other.put("logs", binlog("db", "2026-11-22T03:00:00Z", "91-300"));
    let url = format!("{}/logs", other.endpoint());
    let flags = ["--binlogs-url", &url, "--binlogs-credentials", "keys"];

    let (text, restore) = write_manifest(&fixture, &[CLUSTER_FLAGS, flags].concat(), SUCCESS);

    let s3 = &restore["spec"]["pitr"]["backupSource"]["s3"];
    assert_eq!(s3["endpointUrl"], other.endpoint());
    assert!(s3["credentialsSecret"]["FILL-IN"].is_string(), "{text}");
}

#[test]
fn an_unknown_or_ambiguous_cluster_is_refused() {
    let fixture = Fixture::healthy();
    let assert_refused = |hint: &str| {
        let run = fixture.verify("pxc", &["--restore-manifest", "restore.yaml"]);
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(run.stderr.contains(hint), "{run:?}");
        assert!(!fixture.home.path().join("restore.yaml").exists());
    };

    assert_refused("hint: --cluster NAMESPACE/db");

    let other = BackupFiles::on_timeline("99999999-71ca-11e1-9e33-c80aa9429562", 5);
    fixture.put(other.objects("full/crm-2026-11-22-03:00:00-full"));
    assert_refused("is for one cluster");
}
