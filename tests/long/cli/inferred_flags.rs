//! leeward infers omitted flags from the repository. If several values are possible, it prompts or
//! lists them in an error.
//!
//! The example clusters back up to the storages `minio-a` and `archive`. `leeward.yaml` has two
//! targets: `minio-b` on S3, and `nas`, a buffer on volumes.

use serde_json::{Value, json};

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo};

/// A second S3 target.
const MINIO_C: &str = "  minio-c: {type: s3, endpoint: 'https://minio.c.example', bucket: dr, credentialsSecret: minio-c-credentials}\n";

/// Runs a command that must succeed and returns its JSON report.
#[track_caller]
fn run_json(repo: &TestRepo, args: &[&str]) -> Value {
    let run = repo.leeward(&[args, &["--format", "json"]].concat());
    run.assert_clean_exit();
    run.json()
}

/// Returns the parts of a plan that do not depend on how the flags were given.
fn summarize(plan: &Value) -> Value {
    let clusters: Vec<&Value> = plan["clusters"]
        .as_array()
        .unwrap()
        .iter()
        .map(|cluster| &cluster["cluster"])
        .collect();
    json!({
        "storage": plan["storage"],
        "target": plan["target"],
        "clusters": clusters,
        "files": plan["files"],
    })
}

#[test]
fn a_flag_with_one_possible_value_can_be_omitted() {
    let repo = TestRepo::gitops();
    let explicit = run_json(
        &repo,
        &["plan", "--all", "--storage", "minio-a", "--to", "minio-b"],
    );
    let inferred = run_json(&repo, &["plan", "--storage", "minio-a"]);
    assert_eq!(summarize(&inferred), summarize(&explicit));
    assert_eq!(inferred["next"], "leeward propose --storage minio-a");

    // A saved diagnosis names the failed storage.
    std::fs::write(
        repo.temp_dir().join("diagnosis.json"),
        include_str!("../../fixtures/released/c53f25b/diagnosis.json"),
    )
    .unwrap();
    assert_eq!(
        summarize(&run_json(
            &repo,
            &["plan", "--diagnosis", "../diagnosis.json"]
        )),
        summarize(&explicit)
    );

    // Without the monthly backups on `archive`, the clusters use one endpoint.
    repo.replace(
        "base/pxc/cluster.yaml",
        "storageName: archive",
        "storageName: minio-a",
    );
    repo.commit("one storage");
    let without_flags = run_json(&repo, &["plan"]);

    assert_eq!(without_flags["storage"], "minio-a");
    assert_eq!(without_flags["next"], "leeward propose");
    assert_eq!(
        summarize(&run_json(&repo, &["propose"])),
        summarize(&without_flags)
    );
}

#[test]
fn one_error_names_everything_that_is_missing() {
    let repo = TestRepo::gitops();
    repo.append("leeward.yaml", MINIO_C);
    repo.commit("a second target");
    let expected = "error: `--storage` is missing: backups go to `minio-a`, `archive`; `--to` is missing: `leeward.yaml` has the \
                targets `minio-b`, `minio-c`, `nas`\nhint: leeward plan --reason disk --storage minio-a --to minio-b\n";
    repo.assert_refuses(&["plan", "--reason", "disk"], USAGE, expected);
    // The hint guesses values, so it suggests `plan`, which commits nothing.
    repo.assert_refuses(&["propose", "--reason", "disk"], USAGE, expected);
}

#[test]
fn prompts_for_missing_flags_on_a_terminal() {
    let repo = TestRepo::gitops();
    repo.append("leeward.yaml", MINIO_C);
    repo.commit("a second target");

    // `script` gives leeward a pseudo-terminal.
    let plan_on_terminal = |flags: &str, input: &str| {
        let line = format!("printf '{input}' | script -qec 'leeward plan {flags}' /dev/null");
        Run::from_command(&mut repo.shell_command(&line))
    };

    // The first choice, 7, is out of range.
    let run = plan_on_terminal("", "7\\n1\\nminio-c\\n");
    assert!(
        run.stdout.contains("Which storage failed?") && run.stdout.contains("  1  minio-a  "),
        "{run:?}"
    );
    assert!(
        run.stdout
            .contains("leeward propose --storage minio-a --to minio-c"),
        "{run:?}"
    );

    // JSON output is for scripts, so leeward fails instead of prompting.
    let run = plan_on_terminal("--format json", "1\\n1\\n");
    assert!(
        !run.stdout.contains("Which storage") && run.stdout.contains("\"kind\": \"Failure\""),
        "{run:?}"
    );
}

#[test]
fn a_plan_uses_a_config_that_is_not_committed() {
    let repo = TestRepo::gitops();
    let to_c = ["--storage", "minio-a", "--to", "minio-c"];
    repo.append("leeward.yaml", MINIO_C);

    let plan = run_json(&repo, &[&["plan"][..], &to_c].concat());
    assert_eq!(plan["findings"][0]["id"], "config-uncommitted");
    assert_eq!(
        plan["next"],
        "leeward propose --config leeward.yaml --storage minio-a --to minio-c"
    );

    // `propose`, and `plan` with an explicit base, read only the committed config.
    assert_eq!(
        repo.leeward(&[&["propose"][..], &to_c].concat()).code,
        REFUSED
    );
    assert_eq!(
        repo.leeward(&[&["plan", "--base", "main"][..], &to_c].concat())
            .code,
        REFUSED
    );

    repo.commit("a second target");
    let plan = run_json(&repo, &[&["plan"][..], &to_c].concat());
    assert_eq!(
        plan["next"],
        "leeward propose --storage minio-a --to minio-c"
    );
}

#[test]
fn a_buffer_needs_a_size_and_keeps_its_name() {
    let repo = TestRepo::gitops();
    // The configured buffer `nas` has a size, so no further flag is needed.
    let plan_buffer = ["plan", "--storage", "minio-a", "--action", "buffer"];
    assert_eq!(run_json(&repo, &plan_buffer)["target"], "nas");

    // Cut off `nas`, the last entry of the config. The size now has to come from `--size`.
    let config = repo.read("leeward.yaml");
    let (without_nas, _) = config.split_once("  nas:").unwrap();
    repo.write("leeward.yaml", without_nas);
    repo.commit("no volumes");
    let expected = "error: `--size` is missing: the size of one volume, which has to hold one backup\n\
                hint: leeward plan --storage minio-a --action buffer --size 200Gi\n";
    repo.assert_refuses(&plan_buffer, USAGE, expected);

    // A buffer that is defined only by flags is named `buffer` by default.
    let plan_with_size = |size: &'static str| [&plan_buffer[..], &["--size", size]].concat();
    assert_eq!(run_json(&repo, &plan_with_size("1Gi"))["target"], "buffer");

    // Open an incident whose buffer is named `secondary`, the default of release 0.1.0.
    let propose_as_secondary = [
        "propose",
        "--storage",
        "minio-a",
        "--size",
        "1Gi",
        "--to",
        "secondary",
    ];
    assert_eq!(
        run_json(&repo, &propose_as_secondary)["target"],
        "secondary"
    );

    // A later plan without `--to` continues that incident, and keeps the name.
    assert_eq!(
        run_json(&repo, &plan_with_size("2Gi"))["target"],
        "secondary"
    );
}

#[test]
fn a_merged_incident_hides_no_other_outage() {
    // Move the backups from `minio-a` to the buffer `nas`, and merge the proposed branch.
    let repo = TestRepo::gitops();
    run_json(
        &repo,
        &["propose", "--storage", "minio-a", "--action", "buffer"],
    );
    repo.fast_forward("leeward/minio-a-1122/protect");

    // Without flags, `plan` assumes that the merged incident of `minio-a` is meant. Another storage
    // may have failed since, so it warns once and suggests one that is now in use.
    let plan = run_json(&repo, &["plan"]);
    let is_assumption_warning =
        |finding: &&Value| finding["id"] == "storage-assumed" && finding["hint"] == "--storage nas";
    assert_eq!(
        plan["findings"]
            .as_array()
            .unwrap()
            .iter()
            .filter(is_assumption_warning)
            .count(),
        1,
        "{plan}"
    );

    // An S3 target starts a new incident, so `minio-a` is no longer assumed. Both storages in use
    // are candidates, because backups on the buffer can move to S3 too.
    let expected = "error: `--storage` is missing: backups go to `nas`, `archive`\n\
                hint: leeward plan --to minio-b --storage nas\n";
    repo.assert_refuses(&["plan", "--to", "minio-b"], USAGE, expected);
}
