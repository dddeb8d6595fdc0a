//! What `diagnose --as-target` says of one server: with each region, for a bucket that is missing, with keys that are wrong.

use serde_json::{Value, json};

use crate::bed::Bed;
use crate::minio::{Minio, ROOT, ROOT_SECRET};

/// The bucket that is there.
const BUCKET: &str = "pxc";
/// The bucket that is not.
const MISSING: &str = "pxc-missing";
/// The operations of the binlog collector alone.
const OF_BINLOGS: [&str; 3] = ["CreateMultipartUpload", "UploadPart", "CompleteMultipartUpload"];
/// What the aws CLI signs for where a storage has no region.
const OF_AWS: &str = "us-west-2";

/// The cells of a row.
pub(super) struct Asked {
    /// Which files of a backup it takes.
    pub(super) takes: String,
    /// The region that a storage has to have.
    pub(super) region: &'static str,
}

impl Asked {
    /// Asks a server everything. It must name a missing bucket and wrong keys.
    pub(super) fn of(bed: &Bed, name: &str, store: &Minio) -> Self {
        store.bucket(BUCKET).unwrap();
        let right = [ROOT, ROOT_SECRET];
        let ask = |bucket: &str, keys, region| diagnosed(bed, &format!("{}/{bucket}", store.endpoint()), keys, region);
        let found = |region| ask(BUCKET, right, region)["target"]["region"].as_str().unwrap().to_owned();
        let without = found(None);
        let other = found(Some(OF_AWS));
        let region = if without == other { "its own" } else { "any" };
        assert!(region == "its own" || other == OF_AWS, "{name}: `{without}` and `{other}`");
        let takes = takes(&ask(BUCKET, right, Some(&other)));
        for (bucket, keys, cause) in [
            (MISSING, right, "BucketMissing"),
            // `SeaweedFS` makes a bucket of any name that is written to: the first question must not have written.
            (MISSING, right, "BucketMissing"),
            (BUCKET, ["nobody-here", ROOT_SECRET], "AccessKeyUnknown"),
            (BUCKET, [ROOT, "wrong-on-loopback-1"], "SecretKeyWrong"),
        ] {
            let said = ask(bucket, keys, Some(&other));
            assert_eq!((&said["cause"], &said["target"]["works"]), (&json!(cause), &json!(false)), "{name}: {said:#}");
        }
        Self { takes, region }
    }
}

/// Returns which files of a backup a server takes.
fn takes(said: &Value) -> String {
    let operations = said["operations"].as_array().unwrap();
    let is_of_binlogs = |operation: &Value| OF_BINLOGS.iter().any(|known| operation == known);
    if said["target"]["works"] == true {
        "backups and binlogs".to_owned()
    } else if !operations.is_empty() && operations.iter().all(is_of_binlogs) {
        "backups, no binlogs".to_owned()
    } else {
        format!("nothing: `{}`", said["cause"].as_str().unwrap())
    }
}

/// Returns what `diagnose` says of a URL, as JSON.
fn diagnosed(bed: &Bed, url: &str, [key, secret]: [&str; 2], region: Option<&str>) -> Value {
    let folder = bed.folder("stores");
    std::fs::write(folder.join("keys.env"), format!("AWS_ACCESS_KEY_ID={key}\nAWS_SECRET_ACCESS_KEY={secret}\n"))
        .unwrap();
    let mut leeward = bed.tool(env!("CARGO_BIN_EXE_leeward"));
    leeward.current_dir(folder).args(["diagnose", "--probe", url, "--as-target", "--credentials", "keys.env"]);
    leeward.args(["--format", "json"]).args(region.iter().flat_map(|region| ["--region", region]));
    let output = leeward.output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|why| panic!("{url}: {why}: {output:?}"))
}
