//! Runs `kustomize`, `kubectl` or `helm` without the user's variables and configuration, and limits its
//! time and output. Except for the download of a chart, it sets the variables of Git and of the proxy
//! so that downloads fail.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use leeward_core::failure::external;
use leeward_core::suggestion::{Flag, Hint};

use crate::system::process::{self, ExitReason, ProcessOutput};

const MAX_OUTPUT_BYTES: u64 = 256 << 20;
const NETWORK_VARIABLES: [&str; 8] = [
    "HTTP_PROXY",
    "HTTPS_PROXY",
    "NO_PROXY",
    "http_proxy",
    "https_proxy",
    "no_proxy",
    "SSL_CERT_FILE",
    "SSL_CERT_DIR",
];

/// Runs `command` with `home` as its home folder. A non-zero exit code is not an error.
///
/// # Errors
/// Fails if the program cannot start, is killed by a signal, or exceeds a limit.
pub(super) fn run(
    mut command: Command,
    home: &Path,
    timeout: Duration,
) -> anyhow::Result<ProcessOutput> {
    isolate(&mut command, home);
    run_with_limits(command, timeout)
}

/// Like [`run`], but the program can download through the user's proxy, and trusts the user's CAs.
pub(super) fn run_with_network(
    mut command: Command,
    home: &Path,
    timeout: Duration,
) -> anyhow::Result<ProcessOutput> {
    isolate(&mut command, home);
    for name in NETWORK_VARIABLES {
        match inherited_variable(name) {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    run_with_limits(command, timeout)
}

fn run_with_limits(command: Command, timeout: Duration) -> anyhow::Result<ProcessOutput> {
    let result = process::run(command, timeout, MAX_OUTPUT_BYTES)?;
    let failure = match result.exit {
        ExitReason::Success | ExitReason::Failure => return Ok(result),
        ExitReason::Signal => external("was stopped by a signal"),
        ExitReason::OutputTooLarge => {
            external(format!("printed more than {} MiB", MAX_OUTPUT_BYTES >> 20))
        }
        ExitReason::TimedOut => {
            external(format!("did not finish within {} s", timeout.as_secs_f32()))
                .hint(Hint::flag(Flag::TIMEOUT, 2 * timeout.as_secs().max(1)))
        }
    };

    Err(failure.into())
}

/// Clears the environment except for the search path, and blocks downloads: Git may use no
/// transport, and HTTP requests go to a proxy on a closed port.
fn isolate(command: &mut Command, home: &Path) {
    command.env_clear();
    command.envs(
        ["PATH", "SYSTEMROOT"]
            .into_iter()
            .filter_map(|name| Some((name, inherited_variable(name)?))),
    );
    let dead_proxy = "http://127.0.0.1:9";
    command.envs([
        ("GIT_ALLOW_PROTOCOL", "none"),
        ("GIT_TERMINAL_PROMPT", "0"),
        ("GIT_CONFIG_NOSYSTEM", "1"),
        ("HTTP_PROXY", dead_proxy),
        ("HTTPS_PROXY", dead_proxy),
        ("KUBECONFIG", ""),
        ("LC_ALL", "C"),
    ]);

    command.envs(
        [
            "HOME",
            "USERPROFILE",
            "XDG_CONFIG_HOME",
            "TMPDIR",
            "TEMP",
            "TMP",
        ]
        .map(|name| (name, home)),
    );
}

#[expect(
    clippy::disallowed_methods,
    reason = "the variable is only passed on to the program"
)]
fn inherited_variable(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}
