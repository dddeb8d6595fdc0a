//! Tests how a push uses the user's credentials, SSH settings and `PATH`. It must not prompt, leak
//! a token, or run programs from the repository.
//!
//! Each push runs in a child process with its own environment. `value()` returns its outcome.

use base64::Engine as _;

use crate::git::child_process::{push_command, run_child};
use crate::support::git_adapter::push_server::ServerAction;
use crate::support::git_adapter::push_setup::{PushSetup, install_hook};
use crate::support::leaks::assert_no_file_contains;
use crate::support::script::write_script;

/// The token. It is distinctive so that tests can search for leaks.
const CANARY: &str = "canary-0f1e2d3c";

/// Returns the `Authorization` header that the server accepts.
fn authorization() -> String {
    format!(
        "Basic {}",
        base64::engine::general_purpose::STANDARD.encode(format!("pat:{CANARY}"))
    )
}

fn setup_requiring_token() -> PushSetup {
    let setup = PushSetup::with_http_remote();
    let expected = authorization();
    setup.server().set_rule(move |request| {
        if request.header("authorization") == Some(expected.as_str()) {
            ServerAction::Serve
        } else {
            ServerAction::Status(401)
        }
    });
    setup
}

fn prepend_to_path(folder: &str) -> String {
    format!("{folder}:{}", crate::support::repo::search_path().display())
}

#[test]
fn never_prompts_for_credentials() {
    let setup = setup_requiring_token();
    let marker = setup.local.temp_dir().join("asked");
    let askpass = setup.local.temp_dir().join("ssh-askpass");
    write_script(
        &askpass,
        &format!("touch '{}'; echo {CANARY}", marker.display()),
    );
    let result = run_child(
        push_command(&[], &setup.local.path())
            .env("SSH_ASKPASS", &askpass)
            .env("DISPLAY", ":0"),
    )
    .value();

    assert!(
        result.starts_with("AuthFailed") && result.contains("could not read Username"),
        "{result}"
    );
    assert!(!marker.exists() && !setup.is_published());
}

#[test]
fn reports_a_wrong_token_without_showing_it() {
    let setup = setup_requiring_token();
    let askpass = setup.local.temp_dir().join("askpass");
    write_script(&askpass, "echo wrong-canary-token");

    let child = run_child(push_command(&[], &setup.local.path()).env("GIT_ASKPASS", &askpass));
    let result = child.value();
    assert!(
        result.starts_with("AuthFailed") && result.contains("Authentication failed"),
        "{result}"
    );
    assert!(!child.output.contains("wrong-canary-token"));
}

#[test]
fn takes_a_credential_from_an_askpass_program() {
    let setup = setup_requiring_token();
    let askpass = setup.local.temp_dir().join("askpass");
    write_script(
        &askpass,
        &format!("case $1 in Username*) echo pat;; *) echo {CANARY};; esac"),
    );

    let result =
        run_child(push_command(&[], &setup.local.path()).env("GIT_ASKPASS", &askpass)).value();
    assert_eq!(result, "Pushed");

    // The program can also be set in the configuration.
    let setup = setup_requiring_token();
    setup
        .local
        .git(&["config", "core.askPass", askpass.to_str().unwrap()]);
    assert_eq!(
        run_child(&mut push_command(&[], &setup.local.path())).value(),
        "Pushed"
    );
}

#[test]
fn takes_a_credential_from_a_helper() {
    let setup = setup_requiring_token();
    let helper = setup.local.temp_dir().join("credential-helper");
    write_script(
        &helper,
        &format!("test $1 = get && printf 'username=pat\\npassword={CANARY}\\n' || true"),
    );
    setup.local.git(&[
        "config",
        "--add",
        "credential.helper",
        helper.to_str().unwrap(),
    ]);

    assert_eq!(
        run_child(&mut push_command(&[], &setup.local.path())).value(),
        "Pushed"
    );
}

#[test]
fn a_token_is_in_the_environment_of_git_and_nowhere_else() {
    let setup = setup_requiring_token();
    let temp_dir = setup.local.temp_dir();
    let header = authorization();
    let encoded = header.strip_prefix("Basic ").unwrap();

    // The server echoes the credentials back to the client.
    install_hook(
        &setup.origin,
        "post-receive",
        &format!("echo 'got {header} of pat:{CANARY}' >&2; env >&2"),
    );

    // A wrapper around git records its arguments and environment.
    let log = tempfile::NamedTempFile::new().unwrap();
    let exec_path = setup.local.git(&["--exec-path"]);
    let wrapper = format!(
        "echo \"argv: $*\" >> '{0}'\nenv | sed 's/^/env: /' >> '{0}'\nexec '{exec_path}/git' \"$@\"",
        log.path().display()
    );
    std::fs::create_dir(temp_dir.join("bin")).unwrap();
    write_script(&temp_dir.join("bin/git"), &wrapper);

    let mut command = push_command(&[], &setup.local.path());
    command
        .env(
            "PATH",
            prepend_to_path(temp_dir.join("bin").to_str().unwrap()),
        )
        .env("GIT_TRACE_CURL", "1")
        .env("GIT_TRACE_REDACT", "0");

    command
        .env("GIT_CONFIG_COUNT", "1")
        .env("GIT_CONFIG_KEY_0", "http.extraHeader");
    command.env("GIT_CONFIG_VALUE_0", format!("Authorization: {header}"));

    let child = run_child(&mut command);
    assert_eq!(child.value(), "Pushed");

    let log = std::fs::read_to_string(log.path()).unwrap();
    let argv: Vec<&str> = log
        .lines()
        .filter_map(|line| line.strip_prefix("argv: "))
        .collect();
    assert!(
        argv.iter().any(|line| line.contains(" push --porcelain ")),
        "{argv:?}"
    );
    assert!(
        argv.iter()
            .all(|line| !line.contains(encoded) && !line.contains(CANARY)),
        "{argv:?}"
    );

    let env: Vec<&str> = log.lines().filter(|line| line.contains(encoded)).collect();
    assert!(
        !env.is_empty()
            && env
                .iter()
                .all(|line| line.starts_with("env: GIT_CONFIG_VALUE_0=")),
        "{env:?}"
    );
    assert!(
        !child.output.contains(encoded) && !child.output.contains(CANARY),
        "{}",
        child.output
    );
    assert_no_file_contains(&setup.local.path(), &[CANARY, encoded]);
}

#[test_with::executable(strace)]
#[test]
fn no_argument_of_any_child_holds_a_token() {
    let setup = setup_requiring_token();
    let log = setup.local.temp_dir().join("strace");
    let strace = [
        "strace",
        "-f",
        "-qq",
        "-s",
        "65536",
        "-e",
        "trace=execve",
        "-o",
        log.to_str().unwrap(),
    ];

    let header = authorization();

    let mut command = push_command(&strace, &setup.local.path());
    command
        .env("GIT_CONFIG_COUNT", "1")
        .env("GIT_CONFIG_KEY_0", "http.extraHeader");
    command.env("GIT_CONFIG_VALUE_0", format!("Authorization: {header}"));
    assert_eq!(run_child(&mut command).value(), "Pushed");

    let log = std::fs::read_to_string(log).unwrap();
    assert!(
        log.contains("git-remote-http") && log.contains("--porcelain"),
        "{log}"
    );
    assert!(
        !log.contains(CANARY) && !log.contains(header.strip_prefix("Basic ").unwrap()),
        "{log}"
    );
}

#[test]
fn runs_no_hook_filter_or_program_from_the_repository() {
    let setup = PushSetup::with_http_remote();
    let marker = setup.local.temp_dir().join("ran");

    // Each script records its name if it is run.
    let touch = format!("echo \"$0\" >> '{}'", marker.display());
    for name in [
        "pre-push",
        "reference-transaction",
        "post-checkout",
        "pre-auto-gc",
        "post-merge",
        "fsmonitor-watchman",
    ] {
        install_hook(&setup.local, name, &touch);
    }

    let folder = setup.local.path().join("hooks");
    std::fs::create_dir(&folder).unwrap();
    write_script(&folder.join("pre-push"), &touch);

    // The work tree has scripts named like the programs that a push needs.
    for name in ["git", "git-remote-http", "ssh", "gpg"] {
        write_script(&setup.local.path().join(name), &touch);
    }
    setup
        .local
        .write(".gitattributes", "* filter=evil diff=evil merge=evil\n");
    setup.local.write(
        ".gitmodules",
        "[submodule \"a\"]\n\tpath = a\n\turl = ../bare.git\n\tupdate = !touch ran\n",
    );

    let git_without_hooks = |args: &[&str]| {
        setup
            .local
            .git(&[&["-c", "core.hooksPath=/dev/null"], args].concat());
    };
    git_without_hooks(&["add", "-A"]);
    git_without_hooks(&["commit", "-q", "-m", "content"]);
    git_without_hooks(&["push", "-q", "origin", "main"]);

    for (key, value) in [
        ("core.hooksPath", "hooks"),
        ("core.fsmonitor", ".git/hooks/fsmonitor-watchman"),
        ("filter.evil.clean", "hooks/pre-push"),
        ("filter.evil.smudge", "hooks/pre-push"),
        ("push.gpgSign", "if-asked"),
        ("push.followTags", "true"),
        ("push.recurseSubmodules", "on-demand"),
        ("submodule.recurse", "true"),
        ("fetch.prune", "true"),
    ] {
        setup.local.git(&["config", key, value]);
    }

    git_without_hooks(&["tag", "-a", "-m", "v1", "v1"]);

    // Any hook that ran so far was started by the setup, not by leeward.
    if marker.exists() {
        std::fs::remove_file(&marker).unwrap();
    }

    let mut command = push_command(&[], &setup.local.path());
    command.env("PATH", prepend_to_path("."));
    assert_eq!(run_child(&mut command).value(), "Pushed");
    assert!(
        !marker.exists(),
        "{}",
        std::fs::read_to_string(&marker).unwrap()
    );

    let names = setup.origin.git(&["for-each-ref", "--format=%(refname)"]);
    assert_eq!(
        names, "refs/heads/leeward/minio-a/protect\nrefs/heads/main",
        "the tag is not pushed"
    );
}

#[test]
fn reports_a_missing_or_outdated_git() {
    let setup = PushSetup::with_file_remote();
    let folder = setup.local.temp_dir().join("bin");
    std::fs::create_dir(&folder).unwrap();
    let assert_push_fails = |message: &str| {
        let error = run_child(push_command(&[], &setup.local.path()).env("PATH", &folder)).error();
        assert_eq!(
            [error.kind, error.hint, error.message],
            ["outside", "install git 2.31 or newer", message]
        );
    };

    assert_push_fails("program `git` is not in PATH");
    write_script(&folder.join("git"), "echo git version 2.17.1");
    assert_push_fails("`git version 2.17.1` is too old");
}

#[test]
fn runs_ssh_in_batch_mode_unless_the_user_configured_a_command() {
    let setup = PushSetup::with_file_remote();
    let log = setup.local.temp_dir().join("ssh.log");
    let bin = setup.local.temp_dir().join("bin");
    std::fs::create_dir(&bin).unwrap();

    // The fake ssh logs its arguments and runs the remote command locally.
    let ssh = format!(
        "echo \"$0 $* $SSH_ASKPASS_REQUIRE\" >> '{}'\nfor last; do :; done\nexec sh -c \"$last\"",
        log.display()
    );
    for name in ["ssh", "own-ssh"] {
        write_script(&bin.join(name), &ssh);
    }

    setup.local.git(&[
        "remote",
        "set-url",
        "origin",
        &format!("git@host.invalid:{}", setup.origin.path().display()),
    ]);
    let path = prepend_to_path(bin.to_str().unwrap());

    assert_eq!(
        run_child(push_command(&[], &setup.local.path()).env("PATH", &path)).value(),
        "Pushed"
    );

    let lines = std::fs::read_to_string(&log).unwrap();
    // `SSH_ASKPASS_REQUIRE=force` keeps ssh from asking on the terminal.
    let cannot_prompt =
        |line: &str| line.contains("/ssh -oBatchMode=yes ") && line.ends_with(" force");
    assert!(
        lines.lines().all(cannot_prompt) && lines.contains("git-receive-pack"),
        "{lines}"
    );

    // Push the branch again, this time with the user's own command.
    std::fs::remove_file(&log).unwrap();
    setup
        .origin
        .git(&["update-ref", "-d", "refs/heads/leeward/minio-a/protect"]);
    setup
        .local
        .git(&["config", "core.sshCommand", "own-ssh -F none"]);

    assert_eq!(
        run_child(push_command(&[], &setup.local.path()).env("PATH", &path)).value(),
        "Pushed"
    );

    let lines = std::fs::read_to_string(&log).unwrap();
    assert!(
        lines
            .lines()
            .all(|line| line.contains("/own-ssh -F none ") && !line.contains("BatchMode")),
        "{lines}"
    );
}
