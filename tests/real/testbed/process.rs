//! Runs a server as a child process, in its own process group and with its output in a log file.
//!
//! Dropping the [`ServerProcess`] stops the server, so a test that panics leaves nothing running.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use crate::testbed::program;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;

/// The time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(2);
/// How much of a log an error message includes.
const LOG_TAIL_BYTES: usize = 4000;

/// A running server.
pub(crate) struct ServerProcess {
    name: &'static str,
    child: Child,
    log: PathBuf,
    sandbox: Arc<Sandbox>,
}

/// Returns a [`clean_command`] for one of the programs that `tests/real/run` installs.
pub(crate) fn program_command(sandbox: &Sandbox, program: &str) -> Result<Command, String> {
    let path = program::path(program).ok_or(format!(
        "no program `{program}`: `tests/real/run` installs it"
    ))?;
    Ok(clean_command(sandbox, path))
}

/// Returns a command that inherits only `PATH`. Its `HOME`, `TMPDIR` and working directory are in
/// the sandbox.
pub(crate) fn clean_command(sandbox: &Sandbox, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env_clear().current_dir(sandbox.path());
    command
        .env("PATH", search_path())
        .env("LC_ALL", "C.UTF-8")
        .env("GIT_CONFIG_NOSYSTEM", "1");
    command
        .env("HOME", sandbox.folder("home"))
        .env("TMPDIR", sandbox.folder("tmp"))
        .env("GIT_TERMINAL_PROMPT", "0");
    // The testbed is short of CPU time, so Go programs collect garbage less often. Do not set
    // `GOMEMLIMIT`: near that limit, an API server collects continuously and its requests time out.
    command.env("GOGC", "200");

    command
}

/// Runs a command, asserts that it succeeds, and returns its stdout.
pub(crate) fn run_checked(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the `PATH` of the test binary.
#[expect(
    clippy::disallowed_methods,
    reason = "tests find programs such as `git` through the environment"
)]
pub(crate) fn search_path() -> String {
    std::env::var("PATH").unwrap_or_default()
}

impl ServerProcess {
    /// Starts a server. `name` names its log file and must be unique in the sandbox.
    pub(crate) fn start(
        sandbox: &Arc<Sandbox>,
        name: &'static str,
        mut command: Command,
    ) -> Result<Self, String> {
        let log = sandbox.folder("log").join(format!("{name}.log"));
        let stdout = File::create(&log).map_err(|error| format!("no log for `{name}`: {error}"))?;
        let stderr = stdout
            .try_clone()
            .map_err(|error| format!("no log for `{name}`: {error}"))?;

        command
            .stdin(Stdio::null())
            .stdout(stdout)
            .stderr(stderr)
            .process_group(0);
        let child = command
            .spawn()
            .map_err(|error| format!("`{name}` does not start: {error}"))?;
        sandbox.register(Pid::from_child(&child));

        Ok(Self {
            name,
            child,
            log,
            sandbox: Arc::clone(sandbox),
        })
    }

    /// Waits until `probe` succeeds.
    ///
    /// # Errors
    /// Fails, with the end of the log, if the server exits or the timeout passes.
    pub(crate) fn wait_until_ready(
        &mut self,
        timeout: Duration,
        mut probe: impl FnMut() -> Result<(), String>,
    ) -> Result<(), String> {
        let mut exit_status = None;
        let child = &mut self.child;
        let result = wait_until(timeout, || {
            exit_status = child.try_wait().map_err(|error| error.to_string())?;
            if exit_status.is_some() {
                // Stop waiting. The exit is reported as an error below.
                Ok(())
            } else {
                probe()
            }
        });

        let error = match (exit_status, result) {
            (None, Ok(())) => return Ok(()),
            (Some(status), _) => format!("ended: {status}"),
            (None, Err(error)) => error,
        };
        Err(format!(
            "`{}` is not ready: {error}\n--- the end of its log ---\n{}",
            self.name,
            read_tail(&self.log)
        ))
    }

    pub(crate) fn has_exited(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns `None` while the process is running.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().unwrap()
    }

    pub(crate) fn log_tail(&self) -> String {
        read_tail(&self.log)
    }

    /// Returns the complete log lines from byte `offset` on, and advances `offset` past them.
    pub(crate) fn read_log_from(&self, offset: &mut u64) -> Result<String, String> {
        let read = || {
            let mut log = File::open(&self.log)?;
            let mut bytes = Vec::new();
            log.seek(SeekFrom::Start(*offset))?;
            log.read_to_end(&mut bytes).map(|_| bytes)
        };
        let mut bytes = read().map_err(|error| format!("{}: {error}", self.log.display()))?;
        let last_newline = bytes.iter().rposition(|byte| *byte == b'\n');
        bytes.truncate(last_newline.map_or(0, |index| index + 1));

        *offset += bytes.len() as u64;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Sends a signal to the server's process group.
    pub(crate) fn signal(&self, signal: Signal) -> Result<(), String> {
        kill_process_group(Pid::from_child(&self.child), signal)
            .map_err(|error| format!("`{}`: {error}", self.name))
    }

    /// Returns the server's name and its proportional set size (PSS) in MiB.
    pub(crate) fn memory_usage(&self) -> (&'static str, u64) {
        let rollup = std::fs::read_to_string(format!("/proc/{}/smaps_rollup", self.child.id()))
            .unwrap_or_default();
        let line = rollup.lines().find_map(|line| line.strip_prefix("Pss:"));
        let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
        (self.name, kib.unwrap_or_default() / 1024)
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        let group = Pid::from_child(&self.child);
        let _ignored = kill_process_group(group, Signal::TERM);
        let signalled_at = Instant::now();
        while signalled_at.elapsed() < GRACE_PERIOD && !self.has_exited() {
            std::thread::sleep(Duration::from_millis(10));
        }
        // Kill the whole group, to include children such as `git` and `kustomize`.
        let _ignored = kill_process_group(group, Signal::KILL);
        let _status = self.child.wait();
        self.sandbox.unregister(group);
    }
}

/// Returns the complete lines within the last [`LOG_TAIL_BYTES`] of a file.
fn read_tail(path: &Path) -> String {
    let text =
        std::fs::read(path).map_or_default(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let cut = text.len().saturating_sub(LOG_TAIL_BYTES);

    match text.bytes().skip(cut).position(|byte| byte == b'\n') {
        Some(newline) if cut > 0 => text[cut + newline + 1..].to_owned(),
        _ => text,
    }
}
