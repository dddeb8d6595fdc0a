//! Probes one S3 server with `diagnose --as-target`, with different regions, a missing bucket and
//! wrong keys.

use serde_json::{Value, json};

use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Server;
use crate::testbed::s3_software::Key;
use crate::testbed::sandbox::unique_number;

pub(super) const BUCKET: &str = "pxc";
const MISSING_BUCKET: &str = "pxc-missing";
pub(super) const UNKNOWN_ACCESS_KEY: &str = "GK00000000000000000000ffff";
pub(super) const WRONG_SECRET_KEY: &str = "wrong-on-loopback-1";
/// The operations that only the binlog collector needs.
const BINLOG_OPERATIONS: [&str; 3] = [
    "CreateMultipartUpload",
    "UploadPart",
    "CompleteMultipartUpload",
];
/// The region that a backup's `aws` CLI signs for if the storage sets none.
const AWS_DEFAULT_REGION: &str = "us-west-2";

/// The measured cells of a table row.
pub(super) struct StoreCapabilities {
    /// Whether the server accepts backups and binlogs.
    pub(super) accepts: String,
    /// The region that a storage must set: `any` or `its own`.
    pub(super) region: &'static str,
}

impl StoreCapabilities {
    /// Probes the server. Also asserts that leeward recognizes a missing bucket and wrong keys on
    /// it.
    pub(super) fn measure(testbed: &Testbed, name: &str, server: &S3Server) -> Self {
        server.create_bucket(BUCKET).unwrap();
        let valid_key = server.root_key();
        let probe = |bucket: &str, credentials, region| {
            diagnose_target(
                testbed,
                &format!("{}/{bucket}", server.endpoint()),
                credentials,
                region,
            )
        };

        let recommended_region = |region| {
            probe(BUCKET, valid_key, region)["target"]["region"]
                .as_str()
                .unwrap()
                .to_owned()
        };
        let recommended_by_default = recommended_region(None);
        let recommended_for_aws = recommended_region(Some(AWS_DEFAULT_REGION));
        // A server that enforces its region gets the same recommendation whatever the probe signs
        // for. For any other server, leeward recommends the region that the probe used.
        let enforces_region = recommended_by_default == recommended_for_aws;
        assert!(
            enforces_region || recommended_for_aws == AWS_DEFAULT_REGION,
            "{name}: `{recommended_by_default}` and `{recommended_for_aws}`"
        );
        let region = if enforces_region { "its own" } else { "any" };

        let accepts = describe_accepted(&probe(BUCKET, valid_key, Some(&recommended_for_aws)));
        // SeaweedFS creates a bucket on the first write. The repeat shows that the first probe did not write.
        for _ in 0..2 {
            let report = probe(MISSING_BUCKET, valid_key, Some(&recommended_for_aws));
            assert_refused(name, &report, "BucketMissing");
        }
        let [key, secret] = valid_key;
        for (credentials, cause) in [
            ([UNKNOWN_ACCESS_KEY, secret], "AccessKeyUnknown"),
            ([key, WRONG_SECRET_KEY], "SecretKeyWrong"),
        ] {
            let report = probe(BUCKET, credentials, Some(&recommended_for_aws));
            assert_refused(name, &report, cause);
        }

        Self { accepts, region }
    }
}

#[track_caller]
pub(super) fn assert_refused(name: &str, report: &Value, cause: &str) {
    assert_eq!(
        (&report["cause"], &report["target"]["works"]),
        (&json!(cause), &json!(false)),
        "{name}: {report:#}"
    );
}

fn describe_accepted(report: &Value) -> String {
    let operations = report["operations"].as_array().unwrap();
    let is_binlog_operation =
        |operation: &Value| BINLOG_OPERATIONS.iter().any(|known| operation == known);
    if report["target"]["works"] == true {
        "backups and binlogs".to_owned()
    } else if !operations.is_empty() && operations.iter().all(is_binlog_operation) {
        "backups, no binlogs".to_owned()
    } else {
        format!("nothing: `{}`", report["cause"].as_str().unwrap())
    }
}

/// Runs `diagnose --as-target`, and returns the JSON report.
pub(super) fn diagnose_target(
    testbed: &Testbed,
    url: &str,
    key: Key,
    region: Option<&str>,
) -> Value {
    let mut arguments = vec!["diagnose", "--probe", url, "--as-target"];
    arguments.extend(region.iter().flat_map(|region| ["--region", region]));
    run_with_key(testbed, &arguments, key)
}

/// Runs leeward with a key from a file, and returns the JSON report.
pub(super) fn run_with_key(testbed: &Testbed, arguments: &[&str], [key, secret]: Key) -> Value {
    let folder = testbed.folder(&format!("stores-{}", unique_number()));
    std::fs::write(
        folder.join("keys.env"),
        format!("AWS_ACCESS_KEY_ID={key}\nAWS_SECRET_ACCESS_KEY={secret}\n"),
    )
    .unwrap();

    let mut leeward = testbed.command(env!("CARGO_BIN_EXE_leeward"));
    leeward.current_dir(folder);
    leeward
        .args(arguments)
        .args(["--credentials", "keys.env", "--format", "json"]);
    let output = leeward.output().unwrap();
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{arguments:?}: {error}: {output:?}"))
}
