//! The API server judges the restore manifests that the script of `leeward backups --copy-to`
//! writes.

use serde_json::{Value, json};

use crate::copy_site::{CLUSTER, CopySite, backup_with, upload};
use crate::testbed::Testbed;

fn add_backup(site: &CopySite, name: &str, path: &str) {
    let chunks = [("ibdata1", name)];
    upload(&site.old, "old", backup_with(path, &chunks));
    site.create_backup(name, path, &Value::Null);
}

fn gap_conditions() -> Value {
    json!([{
        "type": "PITRReady", "status": "False", "reason": "BinlogGapDetected", "message": "gap",
        "lastTransitionTime": "2026-12-01T04:00:00Z",
    }])
}

pub(crate) fn a_restore_has_the_options_and_the_location_of_its_copy(testbed: &Testbed) {
    let servers = ["options-old", "options-new"];
    let site = CopySite::start(testbed, "copy-options", servers, |storages| {
        storages["old"]["s3"]["prefix"] = "full".into();
        storages["old"]["containerOptions"] = json!({
            "env": [{"name": "PARALLEL", "value": "4"}],
            "args": {"xbstream": ["--decrypt=AES256", "--encrypt-key=sesame-literal"]},
        });

        let s3 = storages["new"]["s3"].as_object_mut().unwrap();
        let url = format!("{}/new/db", s3["endpointUrl"].as_str().unwrap());
        s3.insert("endpointUrl".to_owned(), url.into());
        s3.insert("forcePathStyle".to_owned(), true.into());
        s3.remove("bucket");
    });
    add_backup(&site, "daily", "db/full/daily");
    // The collector ignores `s3.prefix`.
    let binlogs = ["binlog_1_a", "binlog_1_a-gtid-set"];
    upload(
        &site.old,
        "old/db",
        binlogs.map(|key| (key.to_owned(), key.into())),
    );

    let script = site.write_script(&[]);
    let output = site.run_script(0);
    let manifest = std::fs::read_to_string(site.manifest_file("daily")).unwrap();

    assert!(!format!("{script}{output}{manifest}").contains("sesame"));
    let copied_binlogs = site
        .new
        .objects("new", &format!("{}/binlog_", site.copy_path()));
    assert_eq!(copied_binlogs.unwrap().len(), 2, "{output}");
    let stored = format!("it/new/{}/daily.restore.yaml", site.copy_path());
    assert_eq!(site.new.mc(&["cat", &stored]).unwrap(), manifest);

    // No restore can start before the key is filled in.
    let refusal = site.submit(&manifest).unwrap_err();
    assert!(refusal.contains("xbstream[1]"), "{refusal}");
    let filled_in = manifest.replace(r#"{"FILL-IN":"--encrypt-key=***"}"#, r#""--encrypt-key=k""#);
    let restore = site.submit(&filled_in).unwrap();

    let folder = format!("new/{}", site.copy_path());

    // A later run keeps what the user has filled in.
    let file = site.manifest_file("daily");
    std::fs::write(&file, &filled_in).unwrap();
    site.run_script(0);
    assert_eq!(std::fs::read_to_string(file).unwrap(), filled_in);

    assert_eq!(
        restore["spec"],
        json!({
            "pxcCluster": CLUSTER,
            "containerOptions": {
                "env": [{"name": "PARALLEL", "value": "4"}],
                "args": {"xbstream": ["--decrypt=AES256", "--encrypt-key=k"]},
            },
            "backupSource": {
                "destination": format!("s3://{folder}/daily"),
                "storage_type": "s3",
                "verifyTLS": true,
                "s3": {
                    "bucket": folder, "endpointUrl": site.new.endpoint(), "forcePathStyle": true,
                    "region": "us-east-1", "credentialsSecret": "keys",
                },
            },
        })
    );

    let job = format!(
        "restore-job-{}-{CLUSTER}",
        restore["metadata"]["name"].as_str().unwrap()
    );
    let create_job = [
        "create",
        "job",
        &job,
        "--image=x",
        "--dry-run=server",
        "-n",
        site.namespace,
    ];
    testbed.kubernetes().kubectl(&create_job).unwrap();
}

pub(crate) fn a_gap_that_the_operator_found_is_copied(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-gaps", ["gaps-old", "gaps-new"], |_| {});
    let names = ["no-gap", "condition", "late-condition", "late-marker"];
    for name in names {
        add_backup(&site, name, &format!("db/{name}"));
    }

    let assert_gaps = |expected: &[&str]| {
        for name in names {
            let conditions = &site.restore(name)["spec"]["backupSource"]["conditions"];
            let has_condition =
                conditions[0]["type"] == "PITRReady" && conditions[0]["status"] == "False";
            let marker = format!("{}/{name}.pitr-not-ready", site.copy_path());
            let has_marker = !site.new.objects("new", &marker).unwrap().is_empty();

            assert_eq!(
                [has_condition, has_marker],
                [expected.contains(&name); 2],
                "{name}"
            );
        }
    };

    site.create_backup("condition", "db/condition", &gap_conditions());
    site.write_script(&[]);
    let output = site.run_script(0);
    assert!(
        output.contains("storage old has no binlogs in old/db/"),
        "{output}"
    );
    assert_gaps(&["condition"]);

    site.create_backup("late-condition", "db/late-condition", &gap_conditions());
    site.old
        .put("old", "db/late-marker.pitr-not-ready", b"")
        .unwrap();
    site.run_script(0);
    assert_gaps(&names[1..]);
}
