//! Generates a `PerconaXtraDBCluster` manifest with random storages, schedules and point-in-time
//! recovery settings.
//!
//! The first schedule always writes to `minio-a`, the storage that fails in the tests.

use std::fmt::Write as _;

use crate::support::random::Random;

const CRONS: [&str; 8] = [
    "0 0 * * *",
    "0 0 * * 6",
    "*/30 * * * *",
    "@daily",
    "30 5 1 * *",
    "15 3 * * 1-5",
    "CRON_TZ=Europe/Berlin 0 4 * * *",
    "@weekly",
];
const SCHEDULE_NAMES: [&str; 6] = [
    "daily",
    "weekly",
    "hourly-full",
    "sat",
    "m1",
    "before-release",
];

pub(crate) struct GeneratedCluster {
    /// `metadata.name`, before any kustomization changes it.
    pub(crate) name: String,
    pub(crate) storages: Vec<&'static str>,
    /// The manifest as YAML.
    pub(crate) text: String,
}

pub(crate) fn generate_cluster(
    random: &mut Random,
    name: &str,
    namespace: Option<&'static str>,
) -> GeneratedCluster {
    let optional_storages = ["minio-a-binlogs", "archive", "local", "azure"];
    let mut storages = Vec::new();
    for storage in optional_storages {
        if random.one_in(2) {
            storages.push(storage);
        }
    }
    storages.push("minio-a");
    random.shuffle(&mut storages);
    let version = random.pick(&["1.17.0", "1.18.0", "1.19.0", "1.19.1", "1.20.0"]);
    let mut text = format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata:\n  name: {name}\n{}spec:\n  \
         crVersion: {version}\n  pxc:\n    size: 3\n    image: pxc:8.0\n  haproxy:\n    size: 2\n  backup:\n    \
         image: backup:8.0\n",
        namespace.map_or_default(|namespace| format!("  namespace: {namespace}\n"))
    );

    if random.one_in(3) {
        text.push_str("    allowParallel: false\n");
    }

    text.push_str("    storages:\n");
    for storage in &storages {
        text.push_str(&render_storage(random, storage, name));
    }

    text.push_str("    schedule:\n");
    let schedule_count = 2 + random.below(5);
    for name in &SCHEDULE_NAMES[..schedule_count] {
        let storage = if *name == SCHEDULE_NAMES[0] {
            "minio-a"
        } else {
            random.pick(&storages)
        };
        text.push_str(&render_schedule(random, name, storage));
    }

    text.push_str(&render_pitr(random, &storages));
    GeneratedCluster {
        name: name.to_owned(),
        storages,
        text,
    }
}

/// Returns an entry of `storages`.
fn render_storage(random: &mut Random, storage: &str, cluster: &str) -> String {
    let mut text = format!("      {storage}:\n");
    match storage {
        "local" => text.push_str(
            "        type: filesystem\n        volume:\n          persistentVolumeClaim:\n            accessModes: \
             [ReadWriteOnce]\n            resources: {requests: {storage: 6Gi}}\n",
        ),
        "azure" => {
            let _ = writeln!(text, "        type: azure\n        azure:\n          container: c-{cluster}");
            text.push_str("          credentialsSecret: azure-keys\n");
        }
        _ => {
            let _ = writeln!(text, "        type: s3\n        s3:\n          bucket: {storage}-{cluster}");
            let _ = writeln!(text, "          credentialsSecret: {storage}-keys");
            if storage == "archive" {
                text.push_str("          region: eu-central-1\n");
            } else {
                text.push_str(random.pick(&["", "          region: us-east-1\n"]));
                text.push_str("          endpointUrl: https://minio.a.example:9000\n");
            }
            text.push_str(random.pick(&["", "", "        verifyTLS: false\n", "        verifyTLS: true\n"]));
        }
    }

    // Optional fields, some with strings that YAML would read as another type without their quotes.
    text.push_str(random.pick(&[
        "",
        "",
        "        nodeSelector: {disk: ssd}\n",
        "        annotations:\n          team: \"on\"\n        labels: {cost: \"0x10\"}\n",
        "        resources:\n          requests: {memory: 1G, cpu: 600m}\n        tolerations:\n        - {key: backup, operator: Exists}\n",
        "        containerOptions:\n          env:\n          - {name: VERIFY_TLS, value: \"1_000\"}\n",
    ]));

    text
}

/// Returns an entry of `schedule`.
fn render_schedule(random: &mut Random, name: &str, storage: &str) -> String {
    let cron = random.pick(&CRONS);
    let retention = random.pick(&[
        "",
        "      keep: 5\n",
        "      retention:\n        type: count\n        count: 7\n        deleteFromStorage: true\n",
        "      retention: {type: count, count: 3, deleteFromStorage: false}\n",
        "      retention: {count: 2}\n",
    ]);

    format!(
        "    - name: {name}\n      schedule: \"{cron}\"\n      storageName: {storage}\n{retention}"
    )
}

/// Returns the `pitr` block or, in a quarter of the cases, an empty string.
fn render_pitr(random: &mut Random, storages: &[&'static str]) -> String {
    let on_s3: Vec<&str> = storages
        .iter()
        .copied()
        .filter(|storage| !matches!(*storage, "local" | "azure"))
        .collect();
    let storage = random.pick(&on_s3);
    let enabled = match random.below(4) {
        0 => return String::new(),
        1 => "false",
        _ => "true",
    };
    let timing = random.pick(&[
        "",
        "      timeBetweenUploads: 60\n      timeoutSeconds: 3600\n",
    ]);

    format!("    pitr:\n      enabled: {enabled}\n      storageName: {storage}\n{timing}")
}
