//! Behaviour that scripts and pipelines rely on: errors as JSON, and environment variables combined
//! with flags.

use serde_json::Value;

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::TestRepo;

const PLAN_ONE_CLUSTER: [&str; 7] = [
    "plan",
    "--cluster",
    "pxc-a/cluster1",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];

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
}

#[test]
fn an_invalid_value_names_the_flag_or_the_variable_that_has_it() {
    let repo = TestRepo::gitops();
    for (command, variable, value, source) in [
        ("advance", "LEEWARD_DRY_RUN", "server", "LEEWARD_DRY_RUN"),
        ("status", "LEEWARD_TIMEOUT", "0", "LEEWARD_TIMEOUT"),
        ("status", "LEEWARD_FORMAT", "x", "LEEWARD_FORMAT"),
        (
            "status --timeout 0",
            "LEEWARD_TIMEOUT",
            "0",
            "--timeout <DURATION>",
        ),
    ] {
        let args: Vec<&str> = command.split(' ').collect();

        let run = repo.leeward_with_env(&args, &[(variable, value)]);

        assert_eq!(run.code, USAGE, "{run:?}");
        let message = format!("invalid value '{value}' for '{source}'");
        assert!(run.stderr.contains(&message), "{run:?}");
    }
}

#[test]
fn help_and_version_succeed_if_json_is_requested() {
    let repo = TestRepo::gitops();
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
    // `--only-storage` would leave the binlogs on the failed endpoint, which leeward refuses.
    let refused_plan = [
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

    let run = repo.leeward(&refused_plan);
    assert_eq!(run.code, REFUSED, "{run:?}");

    let plan = run.json();
    assert_eq!(plan["kind"], "Plan");
    let error = plan["refusal"]["error"].as_str().unwrap();
    assert!(
        run.stderr.starts_with(&format!("error: {error}\n")),
        "{run:?}"
    );

    let run = repo.leeward(&[&PLAN_ONE_CLUSTER[..], &["--format", "json"]].concat());
    let plan = run.json();
    assert_eq!((run.code, &plan["refusal"]), (0, &Value::Null));
}

#[test]
fn irrelevant_or_overridden_variables_are_ignored() {
    let mut repo = TestRepo::gitops();
    // The detailed output would show any effect of a variable.
    repo.set_env("LEEWARD_DETAILS", "1");
    let expected = repo.leeward(&PLAN_ONE_CLUSTER);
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
            repo.leeward_with_env(&PLAN_ONE_CLUSTER, variables),
            expected,
            "{variables:?}"
        );
    }

    // Flags for an S3 target override a variable for a volume target.
    let s3_target = [
        "--endpoint",
        "https://c.example",
        "--bucket",
        "b",
        "--credentials-secret",
        "k",
        "--to",
        "c",
    ];

    let plan_without_target = PLAN_ONE_CLUSTER.strip_suffix(&["--to", "minio-b"]).unwrap();
    let plan_to_s3 = [plan_without_target, &s3_target[..]].concat();
    let run = repo.leeward_with_env(&plan_to_s3, &[("LEEWARD_SIZE", "1Gi")]);
    assert_eq!(run, repo.leeward(&plan_to_s3));
    assert_eq!(run.code, 0, "{run:?}");

    // `--all` overrides a variable that selects one cluster.
    let all = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];
    let run = repo.leeward_with_env(&all, &[("LEEWARD_CLUSTER", "pxc-a/cluster1")]);
    assert_eq!(run, repo.leeward(&all));
}

#[test]
fn conflicting_or_invalid_variables_fail_only_a_command_that_uses_them() {
    let repo = TestRepo::gitops();
    let plan_without_selection = ["plan", "--storage", "minio-a", "--to", "minio-b"];
    repo.leeward_with_env(&plan_without_selection, &[("LEEWARD_ALL", "yes")])
        .success();

    let conflicting = [
        ("LEEWARD_ALL", "yes"),
        ("LEEWARD_CLUSTER", "pxc-a/cluster1"),
    ];
    let run = repo.leeward_with_env(&plan_without_selection, &conflicting);
    assert_eq!(run.code, USAGE, "{run:?}");
    repo.leeward_with_env(&["schema"], &conflicting).success();

    let run = repo.leeward_with_env(&PLAN_ONE_CLUSTER, &[("LEEWARD_ALL", "maybe")]);
    assert_eq!(run.code, USAGE, "{run:?}");
}
