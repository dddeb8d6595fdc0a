//! A diagnosis records its subject: the cluster, storage and endpoint that it is about.
//! `plan --diagnosis` warns if the plan is for another subject. Two storages on the same endpoint
//! count as one subject.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::repo::TestRepo;

const UNREACHABLE_LOG: &str =
    "Connect timeout on endpoint URL: \"https://minio.a.example:9000/pxc-a\"\n";
const PLAN: [&str; 7] = [
    "plan",
    "--to",
    "minio-b",
    "--diagnosis",
    "../diagnosis.json",
    "--format",
    "json",
];

/// Diagnoses a log, writes the report to `../diagnosis.json` and returns its subject.
fn save_diagnosis(repo: &TestRepo, log: &str, flags: &[&str]) -> Value {
    std::fs::write(repo.temp_dir().join("pod.log"), log).unwrap();
    let run = repo.leeward(
        &[
            &["diagnose", "--log", "../pod.log", "--format", "json"],
            flags,
        ]
        .concat(),
    );
    std::fs::write(repo.temp_dir().join("diagnosis.json"), &run.stdout).unwrap();
    run.json()["subject"].take()
}

#[derive(Debug, PartialEq)]
struct Warning {
    message: String,
    hint: String,
}

/// Runs `plan` with the saved diagnosis, and returns the warnings about its subject.
fn subject_warnings(repo: &TestRepo, flags: &[&str]) -> Vec<Warning> {
    let run = repo.leeward(&[&PLAN[..], flags].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

    let plan = run.json();
    let findings = plan["findings"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|finding| finding["id"] == "diagnosis-foreign");

    findings
        .map(|finding| {
            assert_eq!(finding["level"], "warn");
            Warning {
                message: finding["fact"].as_str().unwrap().to_owned(),
                hint: finding["hint"].as_str().unwrap().to_owned(),
            }
        })
        .collect()
}

#[test]
fn a_diagnosis_of_another_cluster_or_storage_is_a_finding() {
    let repo = TestRepo::gitops();
    let cluster_b = ["--cluster", "pxc-b/cluster1", "--storage", "minio-a"];
    let subject = save_diagnosis(&repo, UNREACHABLE_LOG, &cluster_b);
    assert_eq!(
        subject,
        json!({"clusters": ["pxc-b/cluster1"], "storages": ["minio-a"]})
    );

    let cluster_a = ["--cluster", "pxc-a/cluster1", "--storage", "minio-a"];
    let hint = "leeward diagnose --cluster pxc-a/cluster1 --storage minio-a --format json";
    let warning = |diagnosed: &str, planned: &str| Warning {
        message: format!(
            "the diagnosis is about {diagnosed}, not about `{planned}`: it does not support this plan"
        ),
        hint: hint.to_owned(),
    };
    let expected = warning("cluster `pxc-b/cluster1`", "pxc-a/cluster1");

    assert_eq!(subject_warnings(&repo, &cluster_a), [expected]);
    assert!(subject_warnings(&repo, &cluster_b).is_empty());
    assert!(subject_warnings(&repo, &["--all", "--storage", "minio-a"]).is_empty());

    // `archive` is on another endpoint than `minio-a`, but `minio-a-binlogs` is on the same one.
    let archive_log =
        UNREACHABLE_LOG.replace("minio.a.example:9000", "s3.eu-central-1.amazonaws.com");
    save_diagnosis(
        &repo,
        &archive_log,
        &["--cluster", "pxc-a/cluster1", "--storage", "archive"],
    );
    let expected = warning("storage `archive`", "minio-a");

    assert_eq!(subject_warnings(&repo, &cluster_a), [expected]);

    save_diagnosis(
        &repo,
        UNREACHABLE_LOG,
        &[
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            "minio-a-binlogs",
        ],
    );

    assert!(subject_warnings(&repo, &cluster_a).is_empty());
}

#[test]
fn without_a_storage_name_the_endpoint_is_compared() {
    let repo = TestRepo::gitops();
    let cluster_a = ["--cluster", "pxc-a/cluster1", "--storage", "minio-a"];

    // Diagnose outside the repository, where leeward cannot know that no storage has this host.
    let elsewhere = TestRepo::empty();
    let subject = save_diagnosis(
        &elsewhere,
        "(InvalidAccessKeyId) https://minio.z.example:9000/pxc-a\n",
        &[],
    );
    assert_eq!(subject, json!({"clusters": [], "storages": []}));

    std::fs::copy(
        elsewhere.temp_dir().join("diagnosis.json"),
        repo.temp_dir().join("diagnosis.json"),
    )
    .unwrap();
    let warnings = subject_warnings(&repo, &cluster_a);
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].message.starts_with(
        "the diagnosis is about `minio.z.example:9000`, not about `minio.a.example:9000`"
    ));

    save_diagnosis(&repo, UNREACHABLE_LOG, &[]);
    assert!(subject_warnings(&repo, &cluster_a).is_empty());

    // A diagnosis from an earlier release has no subject.
    let text = std::fs::read_to_string(repo.temp_dir().join("diagnosis.json")).unwrap();
    let mut old: Value = serde_json::from_str(&text).unwrap();
    old.as_object_mut().unwrap().remove("subject").unwrap();
    std::fs::write(repo.temp_dir().join("diagnosis.json"), old.to_string()).unwrap();
    assert!(subject_warnings(&repo, &cluster_a).is_empty());
}

#[test]
fn a_folder_is_refused_as_a_diagnosis() {
    let run = TestRepo::gitops().leeward(&[
        "plan",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--diagnosis",
        "..",
    ]);

    let expected = "error: failed to read diagnosis `..`\ncaused by: it is a folder\nhint: leeward diagnose --log FILE --format json\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.stderr.as_str()),
        (REFUSED, "", expected)
    );
}
