//! The next command that `diagnose` suggests repeats the user's URL, credentials and repository,
//! but not a name that turned out to be wrong.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::{
    FakeS3, KEY_FILE, KEY_VARIABLES, dead_endpoint, is_signed, repo_with_storages, s3_error,
    storage_spec,
};
use crate::support::text::one_line;

#[track_caller]
fn next_command(run: &Run) -> &str {
    let (_, command) = run
        .stdout
        .split_once("Next:")
        .unwrap_or_else(|| panic!("{run:?}"));
    command.trim().lines().next().unwrap()
}

#[test]
fn the_next_probe_repeats_the_url_and_flags() {
    let repo = TestRepo::empty();
    repo.write("keys.env", KEY_FILE);
    let url = FakeS3::start().probe_url();
    let command = format!("leeward diagnose --probe {url} --credentials keys.env");
    let run = repo.leeward(&["diagnose", "--probe", &url, "--credentials", "keys.env"]);
    assert_eq!(next_command(&run), format!("{command} --write-probe"));

    // The suggestion runs as printed.
    let args: Vec<&str> = next_command(&run).split(' ').skip(1).collect();
    let again = repo.leeward(&args);
    assert!(
        again.stdout.starts_with("Healthy: ")
            && again.stdout.lines().next().unwrap().ends_with(" (certain)"),
        "{again:?}"
    );

    let run = repo.leeward(&["diagnose", "--probe", &url]);
    assert_eq!(
        (run.code, next_command(&run)),
        (
            EXTERNAL,
            format!("leeward diagnose --probe {url} --credentials FILE").as_str()
        )
    );

    // After these errors, the suggestion is to repeat the same probe later.
    for (code, status) in [
        ("RequestTimeTooSkewed", 403),
        ("NoSuchBucket", 404),
        ("SlowDown", 503),
    ] {
        let error = s3_error(status, code).with_header("x-minio-error-code", code);
        let url = FakeS3::start().on(is_signed, error).probe_url();
        let flags = [
            "--credentials",
            "keys.env",
            "--region",
            "eu-west-1",
            "--timeout",
            "60",
        ];

        let run = repo.leeward(&[&["diagnose", "--probe", &url], &flags[..]].concat());
        let (_, later) = run.stdout.split_once("\nLater:").expect(&run.stdout);
        assert_eq!(
            later.trim(),
            format!("leeward diagnose --probe {url} {}", flags.join(" ")),
        );
    }
}

#[test]
fn the_suggested_plan_repeats_the_repo_flag() {
    let repo = repo_with_storages(&json!({
        "minio-a": storage_spec(&dead_endpoint(), "a"),
        "minio-b": FakeS3::start().spec("b"),
    }));
    repo.write("sub/note", "");
    let repo_path = repo.path().display().to_string();
    let run = repo.leeward(&["diagnose", "--cluster", "db", "--repo", &repo_path]);

    assert_eq!(
        next_command(&run),
        format!(
            "leeward plan --cluster pxc/db --storage minio-a --to minio-b --repo {repo_path} --reason EndpointUnreachable"
        )
    );
    assert_eq!(
        repo.leeward(&next_command(&run).split(' ').skip(1).collect::<Vec<_>>())
            .code,
        0
    );
}

#[test]
fn an_unknown_name_gets_a_note_and_is_not_repeated() {
    let repo = repo_with_storages(&json!({
        "minio-a": storage_spec("https://minio.a.example:9000", "a"),
        "minio-b": storage_spec("https://b.example", "b"),
    }));
    repo.write(
        "pod.log",
        "Connect timeout on endpoint URL: \"https://minio.a.example:9000/pxc\"\n",
    );
    let diagnose =
        |flags: &[&str]| repo.leeward(&[&["diagnose", "--log", "pod.log"], flags].concat());
    let run = diagnose(&["--cluster", "nosuch/x"]);

    assert_eq!(
        (run.code, run.stderr.as_str()),
        (
            0,
            "note: Git has no cluster `nosuch/x`: there are `pxc/db`\n"
        )
    );
    assert!(
        next_command(&run) == "leeward diagnose --cluster NAMESPACE/NAME",
        "{run:?}"
    );

    let report: Value = diagnose(&["--cluster", "nosuch/x", "--format", "json"]).json();
    assert_eq!(report["subject"]["clusters"], json!([]));

    let run = diagnose(&["--cluster", "db", "--storage", "nosuch"]);
    let expected = "note: Git has no storage `nosuch`: there are `minio-a`, `minio-b`\n";
    assert_eq!((run.code, run.stderr.as_str()), (0, expected));
    assert_eq!(
        next_command(&run),
        "leeward plan --cluster db --storage minio-a --to minio-b --reason EndpointUnreachable"
    );

    let run = diagnose(&["--repo", "/nonexist"]);
    assert!(
        run.code == 0
            && run
                .stderr
                .starts_with("note: repository `/nonexist` was not read: "),
        "{run:?}"
    );
    assert_eq!(
        diagnose(&["--cluster", "db", "--storage", "minio-a"]).stderr,
        ""
    );

    // An empty repository gives no reason to doubt the name.
    let run = TestRepo::empty().leeward_with_env(
        &["diagnose", "--log", "nosuch.log", "--cluster", "x"],
        &KEY_VARIABLES,
    );
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        !one_line(&run.stderr).contains("Git has no cluster"),
        "{run:?}"
    );
}

#[test]
fn a_suggested_probe_declares_whether_it_writes_to_the_storage() {
    let storage = FakeS3::start().on(is_signed, s3_error(404, "NoSuchBucket"));
    let url = storage.probe_url();

    for (flag, writes) in [
        ("--as-target", json!(["storage"])),
        ("--write-probe", json!(["storage"])),
        ("--no-verify-tls", json!([])),
    ] {
        let run = TestRepo::empty().leeward_with_env(
            &["diagnose", "--probe", &url, flag, "--format", "json"],
            &KEY_VARIABLES,
        );

        let next_step = &run.json()["next_step"];
        assert_eq!(
            next_step["args"],
            json!(["leeward", "diagnose", "--probe", url, flag]),
            "{run:?}"
        );
        assert_eq!(next_step["writes"], writes, "{run:?}");
    }
}
