//! Behaviour that scripts and pipelines rely on: errors as JSON, and environment variables combined
//! with flags.

use serde_json::Value;

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::gitops::FAILOVER;
use crate::support::repo::TestRepo;

#[test]
fn usage_errors_are_reported_as_json() {
    let repo = TestRepo::gitops();
    let usage_error = |args: &[&str], variables: &[(&str, &str)]| {
        let run = repo.leeward_with_env(args, variables);
        assert_eq!(run.code, USAGE, "{args:?}: {run:?}");
        assert!(!run.stderr.is_empty(), "{args:?}");
        let failure = run.json();
        assert_eq!(
            (&failure["kind"], &failure["reason"], &failure["exit_code"]),
            (&"Failure".into(), &"usage".into(), &USAGE.into())
        );
        failure["error"].as_str().unwrap().to_owned()
    };

    assert!(
        usage_error(&["plan", "--colour", "x", "--format", "json"], &[])
            .starts_with("unexpected argument '--colour'")
    );
    assert!(
        usage_error(&["plan", "--format=json", "--stage", "x"], &[])
            .starts_with("invalid value 'x'")
    );

    let conflicting = ["plan", "--all", "--cluster", "cluster1"];
    let error = usage_error(&conflicting, &[("LEEWARD_FORMAT", "json")]);
    assert_eq!(
        error,
        "the argument '--all' cannot be used with '--cluster'"
    );

    for args in [
        &["--help"][..],
        &["--version"],
        &["plan", "--help", "--format", "json"],
    ] {
        let run = repo.leeward_with_env(args, &[("LEEWARD_FORMAT", "json")]);
        assert_eq!(
            (run.code, run.stderr.as_str()),
            (0, ""),
            "{args:?}: {run:?}"
        );
        assert!(run.stdout.contains("leeward"), "{run:?}");
    }
}

#[test]
fn a_refused_plan_has_the_error_in_its_json() {
    let repo = TestRepo::gitops();
    let all = [
        "plan",
        "--only-storage",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--format",
        "json",
    ];

    let run = repo.leeward(&all);
    assert_eq!(run.code, REFUSED, "{run:?}");

    let plan = run.json();
    assert_eq!(plan["kind"], "Plan");
    let error = plan["refusal"]["error"].as_str().unwrap();
    assert!(
        run.stderr.starts_with(&format!("error: {error}\n")),
        "{run:?}"
    );

    let run = repo.leeward(&[&["plan"], &FAILOVER[1..], &["--format", "json"]].concat());
    let plan = run.json();
    assert_eq!((run.code, &plan["refusal"]), (0, &Value::Null));
}

#[test]
fn irrelevant_or_overridden_variables_are_ignored() {
    let mut repo = TestRepo::gitops();
    // The detailed output would show any effect of a variable.
    repo.set_env("LEEWARD_DETAILS", "1");
    let plan = [&["plan"], &FAILOVER[1..]].concat();
    let expected = repo.leeward(&plan);
    assert_eq!(expected.code, 0, "{expected:?}");

    for variables in [
        &[("LEEWARD_BUCKET", "b")][..],
        &[
            ("LEEWARD_REGION", "r"),
            ("LEEWARD_PREFIX", "p"),
            ("LEEWARD_CA_SECRET", "a/b"),
        ],
        &[("LEEWARD_STORAGE_CLASS", "fast")],
        &[("LEEWARD_ENDPOINT", "https://c")],
        &[("LEEWARD_ALL", "true")],
        &[("LEEWARD_ALL", "1")],
        &[("LEEWARD_ALL", "no"), ("LEEWARD_ONLY_STORAGE", "0")],
    ] {
        assert_eq!(
            repo.leeward_with_env(&plan, variables),
            expected,
            "{variables:?}"
        );
    }

    // Flags for an S3 target override a variable for a volume target.
    let inline = [
        "--endpoint",
        "https://c.example",
        "--bucket",
        "b",
        "--credentials-secret",
        "k",
        "--to",
        "c",
    ];

    let plan_without_target = plan.strip_suffix(&["--to", "minio-b"]).unwrap();
    let inline = [plan_without_target, &inline[..]].concat();
    let run = repo.leeward_with_env(&inline, &[("LEEWARD_SIZE", "1Gi")]);
    assert_eq!(run, repo.leeward(&inline));
    assert_eq!(run.code, 0, "{run:?}");

    let all = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];
    let run = repo.leeward_with_env(&all, &[("LEEWARD_CLUSTER", "pxc-a/cluster1")]);
    assert_eq!(run, repo.leeward(&all));

    let by_variable = ["plan", "--storage", "minio-a", "--to", "minio-b"];
    repo.leeward_with_env(&by_variable, &[("LEEWARD_ALL", "yes")])
        .success();
    let both = [
        ("LEEWARD_ALL", "yes"),
        ("LEEWARD_CLUSTER", "pxc-a/cluster1"),
    ];

    // Conflicting or invalid variables are an error, but only for a command that uses them.
    assert_eq!(repo.leeward_with_env(&by_variable, &both).code, USAGE);
    assert_eq!(
        repo.leeward_with_env(&plan, &[("LEEWARD_ALL", "maybe")])
            .code,
        USAGE
    );

    repo.leeward_with_env(&["demo"], &both).success();
}
