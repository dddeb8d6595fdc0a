//! Tests of the rendering and the effects of suggestions.

use std::path::Path;

use super::Subcommand::{Diagnose, Key, Plan, Propose, Status, Verify};
use super::Writes::{Cluster, Files, PullRequest, Remote, Repository, Storage};
use super::*;

#[test]
fn quotes_only_words_that_need_it() {
    assert_eq!(quoted("prod:pxc-a/cluster1"), "prod:pxc-a/cluster1");
    assert_eq!(quoted("minio a; rm -rf ~"), "'minio a; rm -rf ~'");
    assert_eq!(quoted("it's"), "'it'\\''s'");
    assert_eq!(quoted(""), "''");
}

#[test]
fn a_shell_reads_the_same_arguments_from_the_line() {
    let values = [
        "it's | down",
        "$(echo x) `echo y`",
        "",
        "a\nb",
        "*",
        "~",
        "\\",
        "\"ä\" #",
    ];

    // `printf` prints each argument that it receives, followed by a NUL byte.
    let mut command = SuggestedCommand::program("printf").operand("%s\\0");
    for value in values {
        command = command.operand(value);
    }

    let output = std::process::Command::new("sh")
        .arg("-c")
        .arg(command.to_string())
        .output()
        .unwrap();

    assert_eq!(
        String::from_utf8(output.stdout).unwrap(),
        values.join("\0") + "\0"
    );
}

#[test]
fn effects_depend_on_the_subcommand_and_its_flags() {
    let writes = |subcommand, flag| {
        Vec::from_iter(
            SuggestedCommand::leeward(subcommand)
                .switch(flag)
                .writes()
                .unwrap(),
        )
    };

    assert_eq!(writes(Diagnose, "--as-target"), [Storage]);
    assert_eq!(writes(Key, "--revoke"), [Files, Storage]);
    assert_eq!(writes(Verify, "--test-backup"), [Cluster, Storage]);
    assert_eq!(writes(Propose, "--pr"), [Repository, Remote, PullRequest]);
    assert_eq!(writes(Status, "--pr"), []);
}

#[test]
fn a_value_is_never_taken_for_a_flag_or_a_placeholder() {
    let command = SuggestedCommand::leeward(Plan)
        .flag("--reason", "--out")
        .flag("--storage", "NAME");

    assert_eq!(
        command.to_string(),
        "leeward plan --reason=--out --storage NAME"
    );
    assert!(command.writes().unwrap().is_empty());
    assert!(command.placeholders().is_empty());
}

#[test]
fn hints_that_need_the_repository_name_it_once() {
    let relocate = |hint: Hint| hint.in_repository(Path::new("my repo"), Some("main"));
    // Relocate twice, to show that the second call adds nothing.
    let render = |hint: Hint| relocate(relocate(hint)).to_string();

    assert_eq!(
        render(
            SuggestedCommand::leeward(Plan)
                .flag("--reason", "a --repo b")
                .into()
        ),
        "leeward plan --reason 'a --repo b' --repo 'my repo' --base main"
    );
    assert_eq!(
        render(SuggestedCommand::git("fetch").into()),
        "git -C 'my repo' fetch"
    );
    assert_eq!(
        render(Hint::RepositoryScript("git gc && git fsck".into())),
        "cd 'my repo' && git gc && git fsck"
    );
    assert_eq!(render(Hint::switch("--all")), "--all");
}

#[test]
fn a_command_that_changes_something_never_relies_on_the_current_context() {
    let on_site =
        |verb, access: &Arguments| SuggestedCommand::kubectl(verb).on_site(access).to_string();
    let eu = Flag::CONTEXT.with("eu");

    assert_eq!(on_site("delete", &eu), "kubectl delete --context eu");
    assert_eq!(
        on_site("delete", &Arguments::new()),
        "kubectl delete --context CONTEXT"
    );
    assert_eq!(on_site("get", &Arguments::new()), "kubectl get");
}
