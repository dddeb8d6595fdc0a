//! Builds the least-privilege IAM policy for a backup key.
//!
//! It allows the operations of the operator, its Jobs and the binlog collector, only under the
//! storages' prefixes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::S3Location;

/// `check` needs the lifecycle rules to see whether the server deletes backups.
const BUCKET_ACTIONS: [&str; 3] = [
    "s3:GetBucketLocation",
    "s3:GetLifecycleConfiguration",
    "s3:HeadBucket",
];

/// `s3:PutObject` also covers the parts of a multipart upload.
const OBJECT_ACTIONS: [&str; 4] = [
    "s3:AbortMultipartUpload",
    "s3:DeleteObject",
    "s3:GetObject",
    "s3:PutObject",
];

/// Returns the policy for locations on one server.
///
/// MinIO releases up to July 2025 only allow `HeadBucket` to keys that may list the bucket without
/// a prefix. `is_old_minio` grants that too, although backups do not need it otherwise.
pub fn backup_policy(locations: &[S3Location], is_old_minio: bool) -> Value {
    let mut prefixes_by_bucket: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for location in locations {
        prefixes_by_bucket
            .entry(&location.bucket)
            .or_default()
            .insert(&location.prefix);
    }

    // MinIO limits the size of a policy, so drop prefixes that another prefix covers.
    for prefixes in prefixes_by_bucket.values_mut() {
        let all_prefixes = prefixes.clone();
        prefixes.retain(|prefix| !all_prefixes.iter().any(|other| is_below(prefix, other)));
    }

    let bucket_arn = |bucket: &str| format!("arn:aws:s3:::{bucket}");
    let pattern = |prefix: &str| {
        if prefix.is_empty() {
            "*".to_owned()
        } else {
            format!("{prefix}/*")
        }
    };

    let object_arns = |(bucket, prefixes): (&&str, &BTreeSet<&str>)| {
        prefixes
            .iter()
            .map(|prefix| format!("{}/{}", bucket_arn(bucket), pattern(prefix)))
            .collect::<Vec<_>>()
    };
    let mut statements = vec![
        // `HeadBucket` has no prefix, so the conditional `s3:ListBucket` below does not cover it.
        allow(
            &BUCKET_ACTIONS,
            prefixes_by_bucket
                .keys()
                .map(|bucket| bucket_arn(bucket))
                .collect(),
        ),
        allow(
            &OBJECT_ACTIONS,
            prefixes_by_bucket.iter().flat_map(object_arns).collect(),
        ),
    ];

    for (bucket, prefixes) in &prefixes_by_bucket {
        let mut list_statement = allow(&["s3:ListBucket"], vec![bucket_arn(bucket)]);
        let is_whole_bucket = prefixes.contains("");
        if !is_whole_bucket {
            let patterns: Vec<String> = prefixes.iter().map(|prefix| pattern(prefix)).collect();
            list_statement["Condition"] = json!({"StringLike": {"s3:prefix": patterns}});
            if is_old_minio {
                let mut list_without_prefix = allow(&["s3:ListBucket"], vec![bucket_arn(bucket)]);
                // `Null` matches only requests that have none of these parameters.
                list_without_prefix["Condition"] =
                    json!({"Null": {"s3:prefix": true, "s3:delimiter": true, "s3:max-keys": true}});
                statements.push(list_without_prefix);
            }
        }

        statements.push(list_statement);
    }

    statements.push(deny_key_creation());
    json!({"Version": "2012-10-17", "Statement": statements})
}

/// Without this statement, MinIO releases before 2025-10-15 let a key create another one that has all
/// rights of its owner (CVE-2025-62506).
pub(super) fn deny_key_creation() -> Value {
    json!({"Effect": "Deny", "Action": ["admin:CreateServiceAccount"]})
}

pub(super) fn denies_key_creation(policy: &Value) -> bool {
    let mut statements = policy["Statement"].as_array().into_iter().flatten();
    statements.any(|statement| *statement == deny_key_creation())
}

/// Returns whether `prefix` is a subfolder of `parent`. An empty prefix is the whole bucket.
fn is_below(prefix: &str, parent: &str) -> bool {
    if parent.is_empty() {
        return !prefix.is_empty();
    }
    prefix
        .strip_prefix(parent)
        .is_some_and(|rest| rest.starts_with('/'))
}

fn allow(actions: &[&str], resources: Vec<String>) -> Value {
    let resources = Value::from(resources);
    json!({"Effect": "Allow", "Action": actions, "Resource": resources})
}

#[cfg(test)]
mod tests {
    use super::super::TlsTrust;
    use super::*;

    #[test]
    fn allows_access_only_under_the_prefixes() {
        let locations = ["a/c1/daily", "a/c10", "a/c1", "b", "b/c1"].map(|path| {
            S3Location::parse(&format!("https://minio/{path}"), "r", TlsTrust::System).unwrap()
        });
        let arn = |path: &str| format!("arn:aws:s3:::{path}");

        // An old MinIO gets the five statements below, and one to list `a` without a prefix.
        assert_eq!(
            backup_policy(&locations, true)["Statement"]
                .as_array()
                .unwrap()
                .len(),
            6
        );

        let policy = backup_policy(&locations, false);
        assert_eq!(
            policy["Statement"],
            json!([
                {"Effect": "Allow", "Action": ["s3:GetBucketLocation", "s3:GetLifecycleConfiguration", "s3:HeadBucket"], "Resource": [arn("a"), arn("b")]},
                {"Effect": "Allow", "Action": OBJECT_ACTIONS, "Resource": [arn("a/c1/*"), arn("a/c10/*"), arn("b/*")]},
                {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": [arn("a")],
                    "Condition": {"StringLike": {"s3:prefix": ["c1/*", "c10/*"]}}},
                {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": [arn("b")]},
                {"Effect": "Deny", "Action": ["admin:CreateServiceAccount"]},
            ])
        );
        assert!(denies_key_creation(&policy));
        assert!(!denies_key_creation(
            &json!({"Statement": [allow(&["admin:CreateServiceAccount"], vec![])]})
        ));
    }
}
