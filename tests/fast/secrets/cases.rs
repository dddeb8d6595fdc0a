//! The cases in `secrets-and-text`. Each of their secrets contains [`CANARY`].

use serde::Deserialize as _;
use serde_json::Value;

use crate::support::data;
use crate::support::exit_code::REFUSED;
use crate::support::kube_api::FakeKubeApi;
use crate::support::leaks::assert_no_file_contains;
use crate::support::repo::{Run, TestRepo, copy_dir};

const CANARY: &str = "Canary";
const PROPOSE: [&str; 5] = ["propose", "--storage", "main", "--incident", "main-1122"];
const BRANCH: &str = "leeward/main-1122/protect";

fn load(case: &str) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&data::folder("secrets-and-text").join(case), &repo.path());
    repo.commit("Add the case");
    repo
}

/// Previews the replacement of the manifest with `change.txt`.
fn preview_change(case: &str, format: &str) -> Run {
    let repo = load(case);
    repo.git(&["branch", "change"]);
    repo.commit_on("change", "site/db.yaml", &repo.read("change.txt"));
    repo.leeward_details(&[
        "preview",
        "--head",
        "change",
        "--git-only",
        "--format",
        format,
    ])
}

#[track_caller]
fn assert_no_canary(run: &Run) {
    assert!(!format!("{run:?}").contains(CANARY), "{run:?}");
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn a_substituted_or_decrypted_value_is_neither_shown_nor_a_manual_change() {
    for case in ["substituted-secret", "decrypted-value"] {
        let repo = load(case);
        repo.leeward(&PROPOSE).success();

        for format in ["text", "markdown", "json"] {
            let flags = ["--head", BRANCH, "--live", "live.txt", "--format", format];
            let run = repo.leeward_details(&[&["preview"], &flags[..]].concat());

            assert_no_canary(&run);
            assert!(run.stdout.contains("spare-binlogs"), "{run:?}");
            assert!(!run.stdout.contains("effective-beyond-intended"), "{run:?}");
        }
    }
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn passwords_in_git_are_masked() {
    for format in ["text", "markdown", "json"] {
        let run = preview_change("password-in-preview", format);

        assert_no_canary(&run);
        assert!(
            run.stdout.contains("monitor:***@(localhost:3306)/"),
            "{run:?}"
        );
        assert!(run.stdout.contains("max_connections=200"), "{run:?}");
    }
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn passwords_in_a_log_are_not_saved() {
    let repo = load("password-in-log");

    let run = repo.leeward(&["diagnose", "job.log", "--save", "../saved"]);

    assert_no_canary(&run);
    assert_no_file_contains(&repo.temp_dir().join("saved"), &[CANARY]);
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn a_syntax_error_names_the_line_but_not_the_password() {
    let run = preview_change("password-in-error", "text");

    assert_no_canary(&run);
    assert!(run.stderr.contains("`site/db.yaml`"), "{run:?}");
    assert!(run.stderr.contains("line 51 "), "{run:?}");
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn the_name_of_a_restore_stays_text_in_the_heading() {
    let run = preview_change("restore-heading", "markdown");

    let heading = run.stdout.lines().find(|line| line.starts_with("## "));
    assert!(
        heading.unwrap().contains(" `shop/restore-<date>`"),
        "{run:?}"
    );
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn a_failover_keeps_the_variable_of_an_encryption_key() {
    let repo = load("key-variable-refused");

    let run = repo.leeward(&PROPOSE).success();

    assert!(!run.stdout.contains("secret-in-git"), "{run:?}");
    let patch = repo.git(&["show", BRANCH]);
    assert!(patch.contains("--encrypt-key=${BACKUP_KEY}"), "{patch}");

    // kubectl would take the name of the variable for the key.
    let script = repo.leeward(&["plan", "--storage", "main", "--direct"]);
    let source = r#""from":"/spec/backup/storages/main/containerOptions""#;
    assert!(script.stdout.contains(source), "{script:?}");
    assert!(!script.stdout.contains("BACKUP_KEY"), "{script:?}");
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn a_values_string_is_refused_only_for_a_password() {
    load("values-string-refused").leeward(&PROPOSE).success();

    let run = load("values-string-copied").leeward(&PROPOSE);

    assert_no_canary(&run);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(format!("{run:?}").contains("in its line 32"), "{run:?}");
}

#[test_with::path(../shared/data/secrets-and-text)]
#[test]
fn a_failover_names_the_encryption_that_it_cannot_carry_over() {
    let repo = load("encryption-dropped");
    let text = repo.read("live.txt");
    let objects = serde_yaml::Deserializer::from_str(&text).map(Value::deserialize);
    let api = FakeKubeApi::start(objects.map(Result::unwrap).collect());
    repo.write("../kubeconfig", &api.kubeconfig());

    let run = repo.leeward(&[&PROPOSE[..], &["--kubeconfig", "../kubeconfig"]].concat());

    assert_no_canary(&run);
    let words = run.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        words.contains("`storages.main.containerOptions` has `--encrypt`"),
        "{run:?}"
    );
}
