//! Tests `diagnose --cluster` on the Backups, Jobs and pods that the real operator creates.
//!
//! Pods are simulated: the tests give them logs from `tests/fixtures/logs` and end them. No storage
//! runs, so `diagnose` gets `--no-probe`.

mod fixture;
pub(crate) mod rbac;

use serde_json::json;

use crate::testbed::Testbed;
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::wait::wait_until;
use fixture::{read_log_fixture, storage_at, with_endpoint};

/// Each cause with the name of a log fixture for it.
const CAUSES: [(&str, &str); 8] = [
    ("EndpointUnreachable", "aws-refused-1.19"),
    ("AccessKeyUnknown", "aws-1.17"),
    ("StorageFull", "aws-507"),
    ("TlsUnknownCa", "aws-self-signed"),
    ("AccessDenied", "aws-list"),
    ("BucketMissing", "aws"),
    ("QuorumLost", "aws-write"),
    ("DatabaseSide", "donor"),
];

pub(crate) fn finds_the_cause_in_the_logs_of_failed_pods(testbed: &Testbed) {
    // Cause number N gets the Backup `bN` on the storage `sN`, which has its own address.
    let address = |number: usize| format!("127.0.0.1:{}", number + 1);
    let storages: serde_json::Map<_, _> = (0..CAUSES.len())
        .map(|number| (format!("s{number}"), storage_at(&address(number))))
        .collect();
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"backoffLimit": 0, "storages": storages, "pitr": {"enabled": false}}),
    );
    for number in 0..CAUSES.len() {
        pxc.create_backup(&format!("b{number}"), &format!("s{number}"));
    }

    for (number, (cause, fixture)) in CAUSES.iter().enumerate() {
        pxc.fail_backup(
            &format!("b{number}"),
            &with_endpoint(&address(number), &read_log_fixture(cause, fixture)),
        );
    }

    for (number, (cause, _)) in CAUSES.iter().enumerate() {
        let name = format!("b{number}");
        let storage = format!("s{number}");
        pxc.operator
            .wait_for_backup(&pxc.namespace, &name, "Failed")
            .unwrap();
        let output = pxc.diagnose(&["--storage", &storage]);

        assert_eq!(output.json("/cause"), *cause, "{output:?}");
        let source = output.json("/evidence/0/source");
        assert!(
            source
                .as_str()
                .unwrap()
                .starts_with(&format!("pod xb-{name}-")),
            "{source}"
        );

        assert_eq!(output.json("/site/since/failed"), 1, "failed Backups");
        assert_eq!(output.json("/site/storages/0"), json!(storage));
        assert_eq!(output.code, 0);
    }

    // Without `--storage`, the report is about one storage and lists the others as `elsewhere`.
    let output = pxc.diagnose(&[]);
    let elsewhere = output.json("/elsewhere");
    assert_eq!(
        elsewhere.as_array().unwrap().len(),
        CAUSES.len() - 1,
        "{elsewhere}"
    );

    // A later successful backup marks the failure as over.
    pxc.create_backup("again", "s0");
    pxc.complete_backup("again");
    let output = pxc.diagnose(&["--storage", "s0"]);
    assert_eq!(
        (output.json("/cause"), output.json("/over/0/cause")),
        (json!("Healthy"), json!("EndpointUnreachable")),
        "{output:?}"
    );
}

pub(crate) fn reports_a_crashing_collector_and_its_effects(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({}));
    // The operator runs commands in the collector only after the first backup.
    pxc.create_backup("good", "minio");
    pxc.complete_backup("good");

    // `127.0.0.1:1` is the endpoint of the cluster's storages.
    let collector = pxc.operator.wait_for_collector(&pxc.namespace).unwrap();
    pxc.operator
        .set_pod_log(
            &collector,
            &with_endpoint(
                "127.0.0.1:1",
                &read_log_fixture("EndpointUnreachable", "pitr-refused"),
            ),
        )
        .unwrap();

    pxc.operator.crash_collector(&collector).unwrap();
    pxc.operator
        .wait_for_cluster(&pxc.namespace, "error")
        .unwrap();

    let output = pxc.diagnose(&[]);
    assert_eq!(
        (output.json("/cause"), output.code),
        (json!("EndpointUnreachable"), 0),
        "{output:?}"
    );

    let source = output.json("/evidence/0/source");
    assert!(
        source.as_str().unwrap().contains(", container pitr"),
        "{source}"
    );

    let findings = output.json("/site/findings");
    let ids: Vec<_> = findings
        .as_array()
        .unwrap()
        .iter()
        .map(|finding| finding["id"].as_str().unwrap())
        .collect();

    assert_eq!(
        ids,
        ["collector-down", "not-ready", "messages-stale"],
        "{findings}"
    );
}

pub(crate) fn explains_why_a_pod_cannot_start(testbed: &Testbed) {
    // No node matches the selector of the first storage, and the Secret of the second is missing.
    let mut unplaced = storage_at("127.0.0.1:2");
    unplaced["nodeSelector"] = json!({"disk": "none"});
    let mut keyless = storage_at("127.0.0.1:3");
    keyless["s3"]["credentialsSecret"] = "no-keys".into();
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({
            "storages": {"unplaced": unplaced, "keyless": keyless},
            "pitr": {"enabled": false},
        }),
    );
    pxc.create_backup("unplaced", "unplaced");
    pxc.create_backup("keyless", "keyless");

    let pod = pxc.backup_pod("keyless");
    pxc.set_container_waiting(
        &pod,
        "CreateContainerConfigError",
        "secret \"no-keys\" not found",
    );
    let output = pxc.diagnose(&["--storage", "keyless"]);

    assert_eq!(
        (output.json("/cause"), output.json("/confidence")),
        (json!("SecretMissing"), json!("certain")),
        "{output:?}"
    );

    // This message comes from the real scheduler.
    let unschedulable = wait_until(START_TIMEOUT, || {
        let output = pxc.diagnose(&["--storage", "unplaced"]);
        if output.json("/cause") == "VolumeUnschedulable" {
            Ok(output)
        } else {
            Err(format!("{output:?}"))
        }
    });

    let output = unschedulable.unwrap();
    let text = output.json("/evidence/0/text");
    assert!(
        text.as_str().unwrap().contains("nodes are available"),
        "{output:?}"
    );
}

pub(crate) fn saved_evidence_gives_the_same_report_offline(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"backoffLimit": 0, "pitr": {"enabled": false}}),
    );
    pxc.create_backup("one", "minio");
    pxc.fail_backup("one", &read_log_fixture("AccessKeyUnknown", "aws-1.17"));
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Failed")
        .unwrap();

    let folder = testbed.folder(&format!("saved-{}", pxc.namespace));
    let saved = folder.join("bundle").display().to_string();
    let live_report = pxc.diagnose(&["--save", &saved]);
    assert_eq!(
        live_report.json("/cause"),
        "AccessKeyUnknown",
        "{live_report:?}"
    );

    let offline_report = pxc.run_leeward(&["diagnose", "--evidence", &saved, "--format", "json"]);
    // Only the next command differs, because the evidence has no kubeconfig.
    let [offline, live] = [&offline_report.stdout, &live_report.stdout].map(|stdout| {
        let mut report: serde_json::Value = serde_json::from_str(stdout).unwrap();
        report["next"].take();
        report["next_step"].take();
        report
    });
    assert_eq!(offline, live);
}

pub(crate) fn tells_a_changed_port_from_an_outage(testbed: &Testbed) {
    let storages = |address| json!({"storages": {"s0": storage_at(address)}});
    let mut backup = storages("127.0.0.1:2");
    backup["backoffLimit"] = 0.into();
    backup["pitr"] = json!({"enabled": false});
    let pxc = PxcCluster::create_ready(testbed, &backup);
    let diagnose_failure = |name: &str, address: &str| {
        // Backups are ordered by their creation time, which has whole seconds.
        std::thread::sleep(std::time::Duration::from_secs(1));
        pxc.create_backup(name, "s0");
        let log = read_log_fixture("EndpointUnreachable", "aws-refused-1.19");
        pxc.fail_backup(name, &with_endpoint(address, &log));
        pxc.operator
            .wait_for_backup(&pxc.namespace, name, "Failed")
            .unwrap();
        let output = pxc.diagnose(&[]);
        ["/worked_before/answer", "/calls_for", "/repair/value"].map(|field| output.json(field))
    };

    assert_eq!(
        json!(diagnose_failure("first", "127.0.0.1:2")),
        json!(["no", "fix-wiring", null])
    );

    pxc.create_backup("good", "s0");
    pxc.complete_backup("good");
    pxc.patch_backup_spec(&storages("127.0.0.1:3"));
    pxc.wait_until_reconciled();
    assert_eq!(
        json!(diagnose_failure("typo", "127.0.0.1:3")),
        json!(["changed", "fix-wiring", "http://127.0.0.1:2"])
    );

    pxc.patch_backup_spec(&storages("127.0.0.1:2"));
    pxc.wait_until_reconciled();
    assert_eq!(
        json!(diagnose_failure("outage", "127.0.0.1:2")),
        json!(["yes", "failover", null])
    );
}
