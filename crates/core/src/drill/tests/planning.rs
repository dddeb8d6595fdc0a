//! Tests the generated manifests, and the refusals before a drill starts.

use serde_json::json;

use super::fixture::*;
use crate::drill::*;
use crate::integrity::{Continuity, Replay, Unchecked};
use crate::model::drill::Fault;
use crate::model::live::ErrorReason;
use crate::model::observed::ClusterState;
use crate::model::version::Version;

#[test]
fn nothing_that_refers_to_production_is_inherited() {
    let mut cluster = production();
    cluster["metadata"]["labels"] = json!({"team": "production"});
    let spec = &mut cluster["spec"];
    for field in [
        "secretsName",
        "sslSecretName",
        "vaultSecretName",
        "users",
        "pmm",
        "haproxy",
        "future",
    ] {
        spec[field] = json!("production");
    }
    for field in [
        "replicationChannels",
        "expose",
        "sidecars",
        "envVarsSecret",
        "serviceAccountName",
        "labels",
    ] {
        spec["pxc"][field] = json!("production");
    }
    for field in ["volumeName", "dataSource", "selector"] {
        spec["pxc"]["volumeSpec"]["persistentVolumeClaim"][field] = json!("production");
    }
    spec["pxc"]["configuration"] = json!(
        "[mysqld]\r\nwsrep_cluster_address=gcomm://production\nloose-innodb-page-size=8k # production\n[sst]\ninnodb_x=production"
    );
    spec["backup"]["storages"]["main"]["containerOptions"] = json!({
        "env": [{"name": "TOKEN", "value": "production"}, {"name": "ACCESS_KEY_ID", "value": "production"}],
        "args": {"xbcloud": ["--s3-secret-key=production", "--parallel=4"]},
    });

    let plan = plan(&cluster);
    let copy = &plan.source.copy;
    let restore = plan.build_restore(copy);

    let all = json!([copy, restore, build_check_job(copy, &plan.expectation, &[])]).to_string();
    assert!(!all.contains("production"), "{all}");
    assert_eq!(copy["spec"]["backup"], json!({"image": "xtrabackup:8.0"}));
    assert_eq!(
        copy["spec"]["pxc"]["configuration"],
        "[mysqld]\nloose-innodb-page-size=8k\nevent_scheduler=DISABLED\n"
    );
    assert_eq!(
        restore["spec"]["containerOptions"]["args"],
        json!({"xbcloud": ["--parallel=4"]})
    );
    assert_eq!(plan.expectation.limitations.len(), 1);
}

#[test]
fn restores_the_newest_backup_on_s3_with_the_key_of_each_server() {
    let mut on_volume = backup("buffered", "nas", -5);
    on_volume.destination = "pvc/buffered".to_owned();
    let backups = [
        backup("rescued", "target", -10),
        on_volume,
        backup("nightly", "main", -600),
    ];
    let settings = settings("endpointSecrets: {'https://DR.example:443/': dr-key}");

    let source = DrillSource::select(
        &ClusterState::from_value(&production()),
        &backups,
        None,
        &settings,
    )
    .unwrap();
    let plan = DrillPlan::new(source, &evidence()).unwrap();

    let spec = &plan.build_restore(&plan.source.copy)["spec"];
    assert_eq!(spec["backupSource"]["destination"], "s3://pxc/full/rescued");
    assert_eq!(spec["backupSource"]["s3"]["credentialsSecret"], "dr-key");
    assert_eq!(
        spec["pitr"]["backupSource"]["s3"],
        json!({"bucket": "pxc/logs", "credentialsSecret": "leeward-drill-key", "endpointUrl": "http://minio.shop.svc:9000"})
    );
    assert!(plan.expectation.limitations[0].contains("`buffered`"));
}

#[test]
fn versions_decide_whether_a_drill_runs_and_replays() {
    for (cr_version, operator, replays) in [
        ("1.17.0", "1.20.0", None),
        ("1.20.0", "1.19.0", None),
        ("1.18.0", "1.19.0", Some(false)),
        ("1.19.0", "", Some(false)),
        ("1.18.0", "1.20.0", Some(true)),
        ("1.20.0", "", Some(true)),
    ] {
        let mut cluster = ClusterState::from_value(&production());
        cluster.cr_version = cr_version.to_owned();
        let backups = [backup("nightly", "main", 0)];

        let source = DrillSource::select(
            &cluster,
            &backups,
            Version::parse(operator).ok(),
            &settings(""),
        )
        .ok();

        assert_eq!(
            source.as_ref().map(|source| source.spec.pitr.enabled),
            replays,
            "{cr_version} {operator}"
        );
        assert_eq!(source.map(|source| source.limitations.is_empty()), replays);
    }
}

#[test]
fn lists_every_secret_and_refuses_a_literal_encryption_key() {
    let mut cluster = production();
    cluster["spec"]["pxc"]["imagePullSecrets"] = json!([{"name": "registry"}]);
    let storage = &mut cluster["spec"]["backup"]["storages"]["main"];
    storage["s3"]["caBundle"] = json!({"name": "ca", "key": "ca.crt"});
    storage["containerOptions"] = json!({
        "env": [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "encryption", "key": "key"}}}],
        "args": {"xtrabackup": ["--encrypt=AES256", "--encrypt-key=$(KEY)"]},
    });
    assert_eq!(
        select(&cluster).unwrap().secrets(),
        ["ca", "encryption", "leeward-drill-key", "registry"].into()
    );

    cluster["spec"]["backup"]["storages"]["main"]["containerOptions"]["env"][0] =
        json!({"name": "KEY", "value": "sesame"});
    assert_eq!(select(&cluster).unwrap_err().cause, "unsupported");
}

#[test]
fn refuses_a_volume_that_would_outlast_the_drill() {
    let classes = [
        json!({"metadata": {"name": "kept", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}, "reclaimPolicy": "Retain"}),
        json!({"metadata": {"name": "scratch"}, "reclaimPolicy": "Delete"}),
    ];
    for (fields, is_accepted) in [
        ("", false),
        ("storageClass: absent", false),
        ("storageClass: scratch", true),
    ] {
        let settings = settings(fields);
        let backups = [backup("nightly", "main", 0)];
        let source = DrillSource::select(
            &ClusterState::from_value(&production()),
            &backups,
            None,
            &settings,
        )
        .unwrap();
        assert_eq!(
            source.check_site(&[], &classes, &settings).is_ok(),
            is_accepted,
            "{fields}"
        );
    }
}

#[test]
fn refuses_vault_and_binlogs_that_are_broken_or_unread() {
    let with_binlogs = |continuity| {
        let mut evidence = evidence();
        evidence.restorability.binlogs[0].continuity = continuity;
        evidence
    };
    let unread = |reason| with_binlogs(Continuity::NotChecked(Unchecked::new(reason, "no")));
    let superseded = Continuity::Superseded {
        replay: Replay::default(),
        since: minute(-5),
    };

    for (evidence, expected) in [
        (
            BackupEvidence {
                needs_keyring: true,
                ..evidence()
            },
            ("unsupported", Fault::Setup),
        ),
        (with_binlogs(superseded), ("binlogs-broken", Fault::Backup)),
        (
            unread(ErrorReason::Forbidden),
            ("storage-unreadable", Fault::Setup),
        ),
        (
            unread(ErrorReason::TimedOut),
            ("storage-unreadable", Fault::Unknown),
        ),
    ] {
        let failure = DrillPlan::new(select(&production()).unwrap(), &evidence).unwrap_err();
        assert_eq!(summarize(&failure), expected);
    }
}

#[test]
fn claims_no_time_that_is_not_compared() {
    let mut evidence = evidence();
    evidence.restorability.binlogs[0].continuity = Continuity::Pending;
    let plan = DrillPlan::new(select(&production()).unwrap(), &evidence).unwrap();
    assert!(plan.build_restore(&plan.source.copy)["spec"]["pitr"].is_null());
    assert_eq!(
        (plan.expectation.until, plan.expectation.limitations.len()),
        (Some(minute(-600)), 1)
    );

    evidence.transactions = None;
    let plan = DrillPlan::new(plan.source, &evidence).unwrap();
    assert_eq!(
        (plan.expectation.until, plan.expectation.limitations.len()),
        (None, 2)
    );
}

#[test]
fn kubernetes_does_not_expand_a_query() {
    let plan = plan(&production());
    let settings = settings("sql: [{name: a, query: SELECT '$(MYSQL_PWD)'}]");

    let job = build_check_job(
        &plan.source.copy,
        &plan.expectation,
        &settings.checks_for(&cluster_id("eu")),
    );

    assert!(job.to_string().contains("SELECT '$$(MYSQL_PWD)'"));
}

/// Plans the drill of a large cluster on dedicated nodes.
fn plan_with_overrides(overrides: &str) -> DrillPlan {
    let mut cluster = production();
    let pxc = &mut cluster["spec"]["pxc"];
    pxc["resources"] = json!({"requests": {"cpu": "8", "memory": "32Gi"}});
    pxc["nodeSelector"] = json!({"pool": "databases"});
    pxc["tolerations"] = json!([{"key": "databases"}]);
    pxc["configuration"] = json!(
        "[mysqld]\ninnodb-buffer-pool-size=24G\ninnodb_dedicated_server=ON\ninnodb_page_size=8k"
    );

    let source = DrillSource::select(
        &ClusterState::from_value(&cluster),
        &[backup("nightly", "main", -600)],
        None,
        &settings(&format!("pxc: {{{overrides}}}")),
    );
    DrillPlan::new(source.unwrap(), &evidence()).unwrap()
}

#[test]
fn other_resources_replace_the_inherited_ones_and_the_buffer_pool() {
    let plan = plan_with_overrides("resources: {requests: {cpu: 0.5}, limits: {memory: 4Gi}}");

    let copy = &plan.source.copy;
    let pxc = &copy["spec"]["pxc"];
    let expected = json!({"requests": {"cpu": "0.5"}, "limits": {"memory": "4Gi"}});
    assert_eq!(pxc["resources"], expected);
    assert_eq!(plan.build_restore(copy)["spec"]["resources"], expected);
    assert_eq!(
        pxc["configuration"],
        "[mysqld]\ninnodb_page_size=8k\nevent_scheduler=DISABLED\n"
    );
    assert_eq!(pxc["nodeSelector"], json!({"pool": "databases"}));
}

#[test]
fn other_nodes_apply_to_the_copy_and_its_check() {
    let plan = plan_with_overrides("nodeSelector: {example.com/kind: batch}, tolerations: []");

    let copy = &plan.source.copy;
    let job = build_check_job(copy, &plan.expectation, &[]);
    for pod in [&copy["spec"]["pxc"], &job["spec"]["template"]["spec"]] {
        assert_eq!(pod["nodeSelector"], json!({"example.com/kind": "batch"}));
        assert_eq!(pod["tolerations"], json!([]));
    }
    let configuration = copy["spec"]["pxc"]["configuration"].as_str().unwrap();
    assert!(configuration.contains("size=24G"), "{configuration}");
}

#[test]
fn the_key_needs_head_bucket_wherever_the_operator_sends_it() {
    for (storage, bucket) in [("main", "pxc"), ("logs", "binlogs")] {
        let mut cluster = production();
        cluster["spec"]["backup"]["storages"]["logs"]["s3"]["bucket"] = json!("binlogs/db");
        let check = |cluster: &_| plan(cluster).check_buckets(|_, name| name == bucket);

        let failure = check(&cluster).unwrap_err();
        assert_eq!(summarize(&failure), ("storage-unreadable", Fault::Setup));
        assert!(failure.message.contains(&format!("`{bucket}`")));

        let s3 = &mut cluster["spec"]["backup"]["storages"][storage]["s3"];
        s3["skipBucketExistsCheck"] = json!(true);
        assert_eq!(check(&cluster), Ok(()));
    }
}
