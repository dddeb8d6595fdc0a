//! A reachable server that rejects requests, because of the key, the policy, the clock, the bucket
//! or the region.
//!
//! `assert_diagnosis` takes the expected cause and the recommended action. `--write-probe` writes,
//! reads and deletes a marker object. `it` is the alias under which `mc` knows the server.

use serde_json::{Value, json};

use super::case::{ACCESS_KEY, BUCKET, SECRET_KEY};
use super::{StorageCase, start_minio};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{S3Options, S3Server};

/// The actions that a backup needs on the bucket.
const BUCKET_ACTIONS: [&str; 2] = ["s3:ListBucket", "s3:GetBucketLocation"];
/// The actions that a backup needs on objects.
const OBJECT_ACTIONS: [&str; 3] = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"];

/// Returns the statements of a policy that allows everything but one action.
fn policy_without(denied: &str) -> Value {
    let allowed = |actions: &[&'static str]| {
        actions
            .iter()
            .filter(|action| **action != denied)
            .copied()
            .collect::<Vec<_>>()
    };
    let allow = |actions: Vec<&str>, suffix: &str| {
        json!({
            "Effect": "Allow",
            "Action": actions,
            "Resource": [format!("arn:aws:s3:::{BUCKET}{suffix}")],
        })
    };

    json!([
        allow(allowed(&BUCKET_ACTIONS), ""),
        allow(allowed(&OBJECT_ACTIONS), "/*")
    ])
}

pub(crate) fn recommends_rotation_for_a_rejected_key(testbed: &Testbed) {
    let minio = start_minio(testbed, "storage-keys", S3Options::default());
    let case = |description| StorageCase::new(testbed, description, &minio.endpoint());

    case("an unknown key")
        .credentials("nobody", "sesame-nobody")
        .assert_diagnosis("AccessKeyUnknown", "rotate");
    case("a wrong secret key")
        .credentials(ACCESS_KEY, "sesame-wrong")
        .assert_diagnosis("SecretKeyWrong", "rotate");
    // A token that really expires would take 15 minutes, MinIO's minimum lifetime.
    case("an invalid session token")
        .session_token("sesame-token")
        .assert_diagnosis("TokenExpired", "rotate");

    minio
        .mc(&["admin", "user", "disable", "it", ACCESS_KEY])
        .unwrap();
    case("a disabled user").assert_diagnosis("AccessKeyUnknown", "rotate");
    minio
        .mc(&["admin", "user", "enable", "it", ACCESS_KEY])
        .unwrap();
    case("the re-enabled user").assert_diagnosis("Healthy", "nothing");
}

pub(crate) fn names_the_operation_that_a_policy_denies(testbed: &Testbed) {
    let minio = start_minio(testbed, "storage-policies", S3Options::default());
    let leftover_markers = |minio: &S3Server| minio.objects(BUCKET, "c1/leeward-probe-").unwrap();
    let result = StorageCase::new(testbed, "a policy that allows all", &minio.endpoint())
        .args(&["--write-probe"])
        .assert_diagnosis("Healthy", "nothing");
    assert!(
        result.summary().contains("write ok; read ok; removal ok"),
        "{}",
        result.summary()
    );
    assert_eq!(leftover_markers(&minio), []);

    for (user, denied, failed_operations) in [
        (
            "no-list",
            "s3:ListBucket",
            &["HeadBucket", "ListObjectsV2"][..],
        ),
        ("no-get", "s3:GetObject", &["GetObject"]),
        ("no-put", "s3:PutObject", &["PutObject"]),
        ("no-delete", "s3:DeleteObject", &["DeleteObject"]),
    ] {
        // Each user gets a policy of the same name.
        minio.set_policy(user, &policy_without(denied)).unwrap();
        minio.create_user(user, SECRET_KEY, user).unwrap();
        let description = format!("a policy without {denied}");
        let case = StorageCase::new(testbed, &description, &minio.endpoint())
            .credentials(user, SECRET_KEY)
            .args(&["--write-probe"]);
        let result = case.assert_diagnosis("AccessDenied", "fix-policy");
        assert_eq!(result.operations(), failed_operations, "{user}");

        let markers = leftover_markers(&minio);
        let cannot_delete_marker = user == "no-delete";
        assert_eq!(
            markers.len(),
            usize::from(cannot_delete_marker),
            "{user}: {markers:?}"
        );

        for (key, _) in markers {
            assert!(
                result
                    .summary()
                    .contains(&format!("the test object `{key}` is left behind")),
                "{}",
                result.summary()
            );
            minio.remove(BUCKET, &key).unwrap();
        }
    }
}

pub(crate) fn write_probe_leaves_no_version_unless_objects_are_locked(testbed: &Testbed) {
    let minio = start_minio(testbed, "storage-versions", S3Options::default());
    minio
        .mc(&["version", "enable", &format!("it/{BUCKET}")])
        .unwrap();
    let case = |description| {
        StorageCase::new(testbed, description, &minio.endpoint()).args(&["--write-probe"])
    };
    case("a bucket that keeps versions").assert_diagnosis("Healthy", "nothing");
    let versions = |bucket: &str| {
        minio
            .mc(&[
                "ls",
                "--recursive",
                "--versions",
                "--json",
                &format!("it/{bucket}/"),
            ])
            .unwrap()
    };

    assert_eq!(versions(BUCKET), "");

    minio.mc(&["mb", "--with-lock", "it/pxc-locked"]).unwrap();
    minio
        .mc(&[
            "retention",
            "set",
            "--default",
            "governance",
            "1d",
            "it/pxc-locked",
        ])
        .unwrap();

    let result = case("a bucket that locks objects")
        .s3("bucket", &json!("pxc-locked/c1"))
        .assert_diagnosis("Healthy", "nothing");
    assert!(
        result
            .log
            .contains("an object lock or a policy keeps version `"),
        "{}",
        result.log
    );
    assert!(
        !result.summary().contains("left behind"),
        "{}",
        result.summary()
    );

    // The locked version and its delete marker remain.
    assert_eq!(versions("pxc-locked").lines().count(), 2, "{}", result.log);
}

pub(crate) fn detects_a_wrong_bucket_clock_endpoint_or_region(testbed: &Testbed) {
    let minio = start_minio(testbed, "storage-places", S3Options::default());
    let case = |description| StorageCase::new(testbed, description, &minio.endpoint());
    case("a missing bucket")
        .s3("bucket", &json!("pxc-gone/c1"))
        .assert_diagnosis("BucketMissing", "fix-wiring");
    case("a clock that is behind")
        .clock("2026-01-01T00:00:00Z")
        .assert_diagnosis("ClockSkew", "fix-wiring");
    case("a clock that is ahead")
        .clock("2099-01-01T00:00:00Z")
        .assert_diagnosis("ClockSkew", "fix-wiring");
    case("an endpoint without a scheme")
        .s3("endpointUrl", &json!(format!("127.0.0.1:{}", minio.port())))
        .assert_diagnosis("ClusterWiring", "fix-wiring");

    let region = vec![("MINIO_SITE_REGION", "eu-lee-1".to_owned())];
    let minio = start_minio(
        testbed,
        "storage-region",
        S3Options {
            environment: region,
            ..S3Options::default()
        },
    );

    StorageCase::new(testbed, "another region", &minio.endpoint())
        .assert_diagnosis("RegionMismatch", "fix-wiring");
    StorageCase::new(testbed, "the server's region", &minio.endpoint())
        .s3("region", &json!("eu-lee-1"))
        .assert_diagnosis("Healthy", "nothing");
}
