//! Invalid flags, and environment variables that replace flags.
//!
//! `TestRepo::gitops` has the clusters `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the
//! folders that Flux deploys, are `clusters/prod-a/pxc` and `clusters/prod-b/pxc`. `FAILOVER`
//! proposes to move the backups of `pxc-a/cluster1` from the storage `minio-a` to the target
//! `minio-b`.

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::TestRepo;

#[test]
fn refuses_invalid_incident_ids() {
    let repo = TestRepo::gitops();
    for (id, stderr) in [
        (
            "a/b",
            "error: incident id `a/b` is not a DNS label of at most 24 characters\nhint: --incident minio-a-1122\n",
        ),
        (
            "a\u{1b}[31m",
            "error: incident id `a\\u{1b}[31m` is not a DNS label of at most 24 characters\n\
                hint: --incident minio-a-1122\n",
        ),
        (
            "a-name-that-goes-on-for-ever",
            "error: incident id `a-name-that-goes-on-for-ever` is not a DNS label of at most 24 \
                characters\n\
                hint: --incident minio-a-1122\n",
        ),
        (
            "../../etc",
            "error: incident id `../../etc` is not a DNS label of at most 24 characters\n\
                hint: --incident minio-a-1122\n",
        ),
        (
            "",
            "error: incident id `` is not a DNS label of at most 24 characters\nhint: --incident minio-a-1122\n",
        ),
    ] {
        repo.assert_refuses(&failover_with(&["--incident", id]), REFUSED, stderr);
    }
}

#[test]
fn refuses_unknown_or_ambiguous_selections() {
    let repo = TestRepo::gitops();
    let plan_cluster = |cluster: &'static str| {
        [
            "plan",
            "--cluster",
            cluster,
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ]
    };

    repo.assert_refuses(
        &plan_cluster("pxc-c/cluster1"),
        REFUSED,
        "error: no cluster `pxc-c/cluster1`: there are `clusters/prod-a/pxc:pxc-a/cluster1`, \
        `clusters/prod-b/pxc:pxc-b/cluster1`\n\
        hint: --cluster clusters/prod-a/pxc:pxc-a/cluster1\n",
    );
    repo.assert_refuses(
        &plan_cluster("cluster1"),
        REFUSED,
        "error: `cluster1` names several clusters: there are `clusters/prod-a/pxc:pxc-a/cluster1`, \
        `clusters/prod-b/pxc:pxc-b/cluster1`\n\
        hint: --cluster ROOT:NAMESPACE/NAME\n",
    );

    repo.assert_refuses(
        &plan_cluster("clusters/nowhere:cluster1"),
        REFUSED,
        "error: no folder `clusters/nowhere` in the tree\nhint: --cluster ROOT:NAMESPACE/NAME\n",
    );
    repo.assert_refuses(
        &plan_cluster("../..:cluster1"),
        REFUSED,
        "error: path `../..` leaves the repository\n",
    );
    repo.assert_refuses(
        &["plan", "--all", "--storage", "nowhere", "--to", "minio-b"],
        REFUSED,
        "error: no storage `nowhere`; the clusters have `archive`, `minio-a`, `minio-a-binlogs`\nhint: --storage NAME\n",
    );
    repo.assert_refuses(
        &["plan", "--all", "--to", "minio-b"],
        USAGE,
        "error: `--storage` is missing: backups go to `minio-a`, `archive`\n\
        hint: leeward plan --to minio-b --storage minio-a\n",
    );

    let exclude_all = [
        "plan",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--exclude",
        "pxc-a/cluster1,pxc-b/cluster1",
    ];

    repo.assert_refuses(
        &exclude_all,
        REFUSED,
        "error: no cluster is left\nhint: leave out --exclude\n",
    );
}

#[test]
fn contradictory_incomplete_or_unknown_arguments_are_usage_errors() {
    let repo = TestRepo::gitops();
    let before = repo.snapshot();
    for args in [
        &["plan", "--all", "--cluster", "cluster1"][..],
        &["plan", "--endpoint", "https://c"],
        &["plan", "--bucket", "dr"],
        &[
            "plan",
            "--size",
            "1Gi",
            "--endpoint",
            "https://c",
            "--bucket",
            "b",
            "--credentials-secret",
            "k",
        ],
        &["plan", "--storage-class", "fast"],
        &["plan", "--retention", "0"],
        &["plan", "--timeout", "soon"],
        &["plan", "--stage", "failback"],
        &["plan", "--format", "xml"],
        &["plan", "--colour", "always"],
        &["propose", "--sign", "--no-sign"],
        &["repair"],
    ] {
        let run = repo.leeward(args);
        assert_eq!(
            (run.code, run.stdout.as_str()),
            (USAGE, ""),
            "{args:?}: {run:?}"
        );
        assert!(run.stderr.contains("error: "), "{args:?}: {run:?}");
    }

    assert_eq!(repo.snapshot(), before);
}

#[test]
fn variables_set_flags_and_flags_override_them() {
    let repo = TestRepo::gitops();
    let variables = [
        ("LEEWARD_CLUSTER", "pxc-a/cluster1"),
        ("LEEWARD_STORAGE", "minio-a"),
        ("LEEWARD_TO", "minio-b"),
        ("LEEWARD_INCIDENT", "by-variable"),
        ("LEEWARD_FORMAT", "json"),
    ];

    let run = repo.leeward_with_env(&["plan"], &variables);
    let plan = run.json();
    assert_eq!(
        (&plan["incident"], &plan["clusters"][0]["cluster"]),
        (&"by-variable".into(), &"pxc-a/cluster1".into())
    );

    let run = repo.leeward_with_env(
        &[
            "plan",
            "--incident",
            "by-flag",
            "--format",
            "text",
            "--details",
        ],
        &variables,
    );

    assert!(run.stdout.contains("by-flag, base main"), "{run:?}");
}

#[test]
fn an_invalid_variable_is_a_usage_error() {
    let repo = TestRepo::gitops();
    let run = repo.leeward_with_env(&["plan"], &[("LEEWARD_FORMAT", "xml")]);
    assert_eq!(run.code, USAGE, "{run:?}");

    let run = repo.leeward_with_env(&FAILOVER, &[("LEEWARD_NOW", "yesterday")]);
    assert_eq!(run.code, USAGE, "{run:?}");
}

#[test]
fn refuses_an_output_path_that_is_not_an_empty_folder() {
    let repo = TestRepo::gitops();
    let args = |out: &'static str| {
        [
            "plan",
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
            "--out",
            out,
        ]
    };

    repo.assert_refuses(
        &args("flux"),
        REFUSED,
        "error: failed to write to `flux`\ncaused by: the folder is not empty\nhint: --out DIR\n",
    );
    repo.assert_refuses(
        &args("leeward.yaml"),
        REFUSED,
        "error: failed to write to `leeward.yaml`\ncaused by: it is not a folder\nhint: --out DIR\n",
    );
}
