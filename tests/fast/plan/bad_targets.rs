//! Bad input: unknown storages and targets, and invalid inline targets. Errors never print a
//! password from an endpoint.
//!
//! A target is the new destination of the backups. An inline target is given by flags instead of
//! `leeward.yaml`. Its default name is `secondary` for S3 and `buffer` for volumes.

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::TestRepo;

/// Returns a `plan` command for the storage `minio-a` of `pxc-a/cluster1`, with additional flags.
fn plan_with<'a>(flags: &[&'a str]) -> Vec<&'a str> {
    let plan = [
        "plan",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
    ];
    [&plan[..], flags].concat()
}

#[test]
fn refuses_a_missing_or_unknown_storage_and_an_unknown_or_failed_target() {
    let repo = TestRepo::gitops();
    let plan_for_cluster =
        |flags: &[&'static str]| [&["plan", "--cluster", "pxc-a/cluster1"], flags].concat();
    repo.assert_refuses(
        &plan_for_cluster(&["--to", "minio-b"]),
        USAGE,
        "error: `--storage` is missing: backups go to `minio-a`, `archive`\n\
        hint: leeward plan --to minio-b --cluster pxc-a/cluster1 --storage minio-a\n",
    );

    // These errors concern one cluster, so leeward still prints the report, which may cover others.
    for (flags, stderr) in [
        (
            ["--storage", "nowhere", "--to", "minio-b"],
            "error: the recovery of `pxc-a/cluster1` is refused: storage-missing: the cluster has no storage `nowhere`, only `archive`, `minio-a`, `minio-a-binlogs`\nhint: --storage NAME\n",
        ),
        (
            ["--storage", "minio-a", "--to", "nowhere"],
            "error: the recovery of `pxc-a/cluster1` is refused: target-missing: there is no target `nowhere` in leeward.yaml, and no storage of that name in the cluster\nhint: --endpoint URL --bucket NAME --credentials-secret NAME\n",
        ),
        (
            ["--storage", "minio-a", "--to", "minio-a"],
            "error: the recovery of `pxc-a/cluster1` is refused: target-is-failed-place: target `minio-a` is on `minio.a.example:9000`, the failed endpoint\nhint: choose a target on another endpoint\n",
        ),
    ] {
        let run = repo.leeward(&plan_for_cluster(&flags));
        assert_eq!((run.error_text(), run.code), (stderr, REFUSED));
        assert!(
            run.stdout.starts_with(
                "Refused, nothing was changed: fail over backups of pxc-a/cluster1 from"
            ),
            "{run:?}"
        );
    }
}

/// Rows of endpoint, bucket, prefix and the expected stderr.
const INVALID_TARGETS: [(&str, &str, &str, &str); 10] = [
    (
        "minio.c:9000",
        "dr",
        "",
        "error: target `secondary`: endpoint `minio.c:9000` has no scheme, such as `https://`\nhint: --endpoint https://minio.c:9000\n",
    ),
    (
        "https://minio.c/dr",
        "dr",
        "",
        "error: target `secondary`: endpoint `https://minio.c/dr` has a path: bucket and prefix have fields of their own\nhint: --endpoint https://minio.b.example:9000\n",
    ),
    (
        "https://key:sesame@minio.c",
        "dr",
        "",
        "error: target `secondary`: endpoint `https://***@minio.c` contains a user or password, which would be committed\nhint: --endpoint https://minio.b.example:9000\n",
    ),
    (
        "key:sesame@minio.c",
        "dr",
        "",
        "error: target `secondary`: endpoint `***@minio.c` has no scheme, such as `https://`\nhint: --endpoint https://minio.b.example:9000\n",
    ),
    (
        "https://key:open/sesame@minio.c",
        "dr",
        "",
        "error: target `secondary`: endpoint `https://***@minio.c` contains a user or password, which would be committed\nhint: --endpoint https://minio.b.example:9000\n",
    ),
    (
        "ftp://minio.c",
        "dr",
        "",
        "error: target `secondary`: endpoint `ftp://minio.c` has a scheme that is neither \
                https nor http\n\
                hint: --endpoint https://minio.b.example:9000\n",
    ),
    (
        "https://minio.c",
        "",
        "",
        "error: target `secondary`: bucket is empty: the operator would write the backup into the pod and report success\nhint: --bucket NAME\n",
    ),
    (
        "https://minio.c",
        "dr/c1",
        "",
        "error: target `secondary`: bucket `dr/c1` is not a bucket name (the prefix is a \
                field of its own)\n\
                hint: --bucket NAME\n",
    ),
    (
        "https://minio.c",
        "dr",
        "/c1",
        "error: target `secondary`: prefix `/c1` starts with a slash\n\
                hint: --prefix backups/pxc\n",
    ),
    (
        "https://minio.c",
        "dr",
        "c 1",
        "error: target `secondary`: prefix `c 1` has characters other than letters, \
                digits and `._-/`\n\
                hint: --prefix backups/pxc\n",
    ),
];

#[test]
fn refuses_invalid_endpoints_buckets_and_prefixes() {
    let repo = TestRepo::gitops();
    for (endpoint, bucket, prefix, stderr) in INVALID_TARGETS {
        let inline = [
            "--endpoint",
            endpoint,
            "--bucket",
            bucket,
            "--prefix",
            prefix,
            "--credentials-secret",
            "keys",
        ];

        let args = plan_with(&inline);

        repo.assert_refuses(&args, REFUSED, stderr);
        let run = repo.leeward_details(&args);
        assert!(!(run.stdout + &run.stderr).contains("sesame"));
    }
}

#[test]
fn refuses_invalid_secrets_names_regions_and_sizes() {
    let repo = TestRepo::gitops();

    let plan_s3_with = |flags: &[&'static str]| {
        plan_with(&[&["--endpoint", "https://c", "--bucket", "dr"], flags].concat())
    };
    repo.assert_refuses(
        &plan_s3_with(&["--credentials-secret", "Keys!"]),
        REFUSED,
        "error: target `secondary`: Secret `Keys!` is not a name Kubernetes accepts\n\
        hint: --credentials-secret NAME\n",
    );

    repo.assert_refuses(
        &plan_s3_with(&["--credentials-secret", "keys", "--ca-secret", "ca"]),
        REFUSED,
        "error: CA Secret `ca` is not `NAME/KEY`\n\
        hint: --ca-secret NAME/ca.crt\n",
    );
    repo.assert_refuses(
        &plan_s3_with(&["--credentials-secret", "keys", "--to", "Minio_C"]),
        REFUSED,
        "error: target `Minio_C`: name `Minio_C` is not a DNS label (lower case letters, digits, \
        inner hyphens)\n",
    );

    repo.assert_refuses(
        &plan_s3_with(&["--credentials-secret", "keys", "--region", "us east"]),
        REFUSED,
        "error: target `secondary`: region `us east` is not a region name\n\
        hint: --region us-east-1\n",
    );

    repo.assert_refuses(
        &plan_with(&["--size", "lots"]),
        REFUSED,
        "error: target `buffer`: size `lots` is not a quantity like `500Gi`\n\
        hint: --size 500Gi\n",
    );
}

#[test]
fn refuses_flags_that_do_not_fit_the_target_and_invalid_operator_versions() {
    let repo = TestRepo::gitops();

    repo.assert_refuses(
        &plan_with(&["--to", "minio-b", "--credentials-secret", "keys"]),
        USAGE,
        "error: failed to plan for `pxc-a/cluster1`\n\
        caused by: `--credentials-secret` needs `--endpoint`, or a rotation\n\
        hint: --action rotate\n",
    );
    repo.assert_refuses(
        &plan_with(&["--to", "minio-b", "--action", "buffer"]),
        USAGE,
        "error: failed to plan for `pxc-a/cluster1`\n\
        caused by: target `minio-b` cannot be used for a buffer\n\
        hint: leave out --action\n",
    );

    repo.assert_refuses(
        &plan_with(&["--to", "minio-b", "--operator-version", "latest"]),
        REFUSED,
        "error: operator version `latest` is not like `1.19.0`\n",
    );
    repo.assert_refuses(
        &plan_with(&["--to", "minio-b", "--operator-version", "1.9.0"]),
        REFUSED,
        "error: failed to plan for `pxc-a/cluster1`\ncaused by: operator 1.9.0 is not supported: leeward knows 1.10.0 to 1.20.0\nhint: --operator-version VERSION\n",
    );
}
