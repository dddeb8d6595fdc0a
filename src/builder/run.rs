//! Runs a builder program without network, configuration or input, within a time and an amount of output.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::failure::outside;
use crate::process::{self, End, Ended};

/// The most a program may print, in bytes.
const OUTPUT_MAX: u64 = 256 << 20;

/// Runs a command to its end.
///
/// # Errors
/// Fails when it cannot be started, does not end by itself or in time, or prints without end.
pub(super) fn run(mut command: Command, home: &Path, deadline: Duration) -> anyhow::Result<Ended> {
    isolate(&mut command, home);
    let ended = process::run(command, deadline, OUTPUT_MAX)?;
    let failure = match ended.end {
        End::Success | End::Failure => return Ok(ended),
        End::Signal => outside("was stopped by a signal"),
        End::TooMuch => outside(format!("printed more than {} MiB", OUTPUT_MAX >> 20)),
        End::TimeOver => outside(format!("did not finish within {} s", deadline.as_secs_f32()))
            .hint(format!("--timeout {}", 2 * deadline.as_secs().max(1))),
    };
    Err(failure.into())
}

/// Takes the environment away but for what finding programs needs, and closes every way to the network: transports of
/// git are forbidden, http goes to a proxy that nobody listens on.
fn isolate(command: &mut Command, home: &Path) {
    command.env_clear();
    command.envs(["PATH", "SYSTEMROOT"].into_iter().filter_map(|name| Some((name, inherited(name)?))));
    let nowhere = "http://127.0.0.1:9";
    command.envs([
        ("GIT_ALLOW_PROTOCOL", "none"),
        ("GIT_TERMINAL_PROMPT", "0"),
        ("GIT_CONFIG_NOSYSTEM", "1"),
        ("HTTP_PROXY", nowhere),
        ("HTTPS_PROXY", nowhere),
        ("KUBECONFIG", ""),
        ("LC_ALL", "C"),
    ]);
    command.envs(["HOME", "USERPROFILE", "XDG_CONFIG_HOME", "TMPDIR", "TEMP", "TMP"].map(|name| (name, home)));
}

/// Returns a variable of our own environment.
#[expect(clippy::disallowed_methods, reason = "the program looks for others along PATH; nothing is decided by it")]
fn inherited(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}
