//! Runs the `git` program with a fixed author and date, and without the machine's Git
//! configuration.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::thread;

const SYSTEM_CONFIG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/gitconfig");

/// Runs git in `dir` and returns its stdout without trailing whitespace. Panics if git fails.
#[track_caller]
pub(crate) fn run(dir: &Path, args: &[&str]) -> String {
    expect_success(args, &try_run(dir, args))
}

/// Like [`run`], with `input` on stdin.
#[track_caller]
pub(crate) fn run_with_input(dir: &Path, args: &[&str], input: &[u8]) -> String {
    expect_success(args, &output_with_input(command(dir).args(args), input))
}

/// Runs git in `dir` and leaves the exit status to the caller.
pub(crate) fn try_run(dir: &Path, args: &[&str]) -> Output {
    command(dir)
        .args(args)
        .output()
        .expect("the tests need git in PATH")
}

/// Returns a `git` command for `dir`. It inherits only `PATH`, so a variable such as `GIT_DIR`
/// cannot redirect it.
#[expect(
    clippy::disallowed_methods,
    reason = "tests find programs through the environment"
)]
pub(crate) fn command(dir: &Path) -> Command {
    let mut command = super::programs::command("git");
    command
        .current_dir(dir)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default());
    pin_environment(&mut command);
    command
}

/// Sets the variables that make git reproducible. Also use it for programs that start git, such as
/// leeward.
pub(crate) fn pin_environment(command: &mut Command) -> &mut Command {
    command.envs([
        ("LC_ALL", "C"),
        // This path cannot exist. With `/dev/null` itself, `git config --global` as root would
        // replace the device with a file.
        ("GIT_CONFIG_GLOBAL", "/dev/null/gitconfig"),
        ("GIT_CONFIG_SYSTEM", SYSTEM_CONFIG),
        ("GIT_AUTHOR_NAME", "Pat"),
        ("GIT_AUTHOR_EMAIL", "pat@example.org"),
        ("GIT_AUTHOR_DATE", "2026-11-22T09:00:00Z"),
        ("GIT_COMMITTER_NAME", "Pat"),
        ("GIT_COMMITTER_EMAIL", "pat@example.org"),
        ("GIT_COMMITTER_DATE", "2026-11-22T09:00:00Z"),
    ])
}

/// Removes the author and committer that [`pin_environment`] sets, so that Git's configuration
/// decides.
pub(crate) fn remove_identity(command: &mut Command) {
    for name in [
        "GIT_AUTHOR_NAME",
        "GIT_AUTHOR_EMAIL",
        "GIT_COMMITTER_NAME",
        "GIT_COMMITTER_EMAIL",
    ] {
        command.env_remove(name);
    }
}

/// Runs a command with `input` on stdin and captures its output.
pub(crate) fn output_with_input(command: &mut Command, input: &[u8]) -> Output {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();

    // Writing from a second thread avoids a deadlock when both pipes are full.
    thread::scope(|scope| {
        scope.spawn(move || stdin.write_all(input));
        child.wait_with_output().unwrap()
    })
}

#[track_caller]
fn expect_success(args: &[&str], output: &Output) -> String {
    assert!(
        output.status.success(),
        "git {args:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8_lossy(&output.stdout)
        .trim_end()
        .to_owned()
}
