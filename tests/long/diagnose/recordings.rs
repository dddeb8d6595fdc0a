//! Diagnoses whole logs of the operator's backup script, which ran against MinIO with known faults.

use serde_json::Value;

use crate::support::data;
use crate::support::repo::TestRepo;

/// The logs that fit another cause as well as the true one, each with a part of the advice that
/// leads to the fault.
const AMBIGUOUS: [(&str, &str); 5] = [
    ("bucket-in-endpoint.log", "does not contain the bucket"),
    ("hang-midway.log", "whether it is down"),
    ("http-to-https.log", "https"),
    ("proxy-503.log", "a proxy whose storage is down"),
    ("proxy-changes-host.log", "proxy"),
];

fn diagnose(file: &str) -> Value {
    let log = data::folder("recordings/logs").join(file);
    let args = ["diagnose", log.to_str().unwrap(), "--format=json"];
    TestRepo::empty().leeward(&args).json()
}

#[test_with::path(../shared/data/recordings)]
#[test]
fn each_log_gets_its_cause_or_advice_that_leads_to_it() {
    let rows = data::read_table(&data::folder("recordings/logs").join("index.tsv"));
    assert_eq!(rows.len(), 41);

    for row in rows {
        let file = &row["file"];
        let report = diagnose(file);

        match AMBIGUOUS.iter().find(|(name, _)| name == file) {
            None => assert_eq!(report["cause"], row["expected_cause"], "{file}: {report:#}"),
            Some((_, advice)) => {
                assert!(
                    report["advice"].as_str().unwrap().contains(advice),
                    "{file}: {report:#}"
                );
                assert_ne!(report["confidence"], "certain", "{file}");
                assert!(
                    report["calls_for"] != "wait" && report["calls_for"] != "nothing",
                    "{file}"
                );
            }
        }
    }
}
