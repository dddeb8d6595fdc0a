//! Runs an external program with limits on its time and output.
//!
//! The program gets no terminal, and its own process group, so that a timeout also kills its children.
//! Its output goes to temporary files. A pipe would block while a long-lived child, such as a
//! shared SSH connection, keeps it open.

use std::fs::File;
use std::io::{Read as _, Seek as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Context as _;

/// The time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitReason {
    Success,
    /// The exit code was not zero.
    Failure,
    /// A signal from another process killed it.
    Signal,
    /// leeward killed it at the timeout.
    TimedOut,
    /// It wrote more than the limit allows.
    OutputTooLarge,
}

#[derive(Debug)]
pub struct ProcessOutput {
    pub exit: ExitReason,
    pub stdout: String,
    pub stderr: String,
}

/// Runs `command`. It is killed once it has written more than `max_output_bytes` to stdout or stderr.
pub fn run(
    command: Command,
    timeout: Duration,
    max_output_bytes: u64,
) -> anyhow::Result<ProcessOutput> {
    run_until(command, timeout, max_output_bytes, &|| false)
}

/// Like [`run`], for a program that also writes files. It is killed once `is_too_large` returns true.
pub(crate) fn run_until(
    command: Command,
    timeout: Duration,
    max_output_bytes: u64,
    is_too_large: &dyn Fn() -> bool,
) -> anyhow::Result<ProcessOutput> {
    run_with_stdin(
        command,
        Stdio::null(),
        timeout,
        max_output_bytes,
        is_too_large,
    )
}

/// Like [`run`], with `input` on stdin. It goes through a pipe, so it never reaches the disk.
pub fn run_with_input(
    command: Command,
    input: String,
    timeout: Duration,
    max_output_bytes: u64,
) -> anyhow::Result<ProcessOutput> {
    let (reader, mut writer) = std::io::pipe().context("failed to make a pipe")?;
    // The write fails only if the program ends without reading, which its result shows.
    std::thread::spawn(move || writer.write_all(input.as_bytes()));
    run_with_stdin(command, reader.into(), timeout, max_output_bytes, &|| false)
}

fn run_with_stdin(
    mut command: Command,
    stdin: Stdio,
    timeout: Duration,
    max_output_bytes: u64,
    is_too_large: &dyn Fn() -> bool,
) -> anyhow::Result<ProcessOutput> {
    let mut stdout = temporary_file()?;
    let mut stderr = temporary_file()?;

    let duplicate = |file: &File| file.try_clone().context("failed to share a temporary file");
    command
        .stdin(stdin)
        .stdout(duplicate(&stdout)?)
        .stderr(duplicate(&stderr)?);
    // 0 starts a new group whose id is that of the child.
    command.process_group(0);
    let mut child = command.spawn().context("it does not start")?;

    let exceeds_limit = || {
        let is_too_long = |stream: &File| {
            stream
                .metadata()
                .is_ok_and(|metadata| metadata.len() > max_output_bytes)
        };
        is_too_large() || is_too_long(&stdout) || is_too_long(&stderr)
    };
    let status = wait(&mut child, timeout, &exceeds_limit).context("failed to wait for it")?;
    if status.is_none() {
        kill_group(&mut child);
    }

    let exit = match status {
        _ if exceeds_limit() => ExitReason::OutputTooLarge,
        None => ExitReason::TimedOut,
        Some(status) if status.success() => ExitReason::Success,
        Some(status) if status.code().is_some() => ExitReason::Failure,
        Some(_) => ExitReason::Signal,
    };

    Ok(ProcessOutput {
        exit,
        stdout: read_from_start(&mut stdout, max_output_bytes)?,
        stderr: read_from_start(&mut stderr, max_output_bytes)?,
    })
}

fn temporary_file() -> anyhow::Result<File> {
    tempfile::tempfile().context("failed to make a temporary file")
}

fn read_from_start(file: &mut File, max_output_bytes: u64) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()
        .and_then(|()| file.take(max_output_bytes).read_to_end(&mut bytes))
        .context("failed to read what it printed")?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Waits for the child to exit. Returns `None` at the timeout, or as soon as `should_stop` returns
/// true.
fn wait(
    child: &mut Child,
    timeout: Duration,
    should_stop: &dyn Fn() -> bool,
) -> std::io::Result<Option<ExitStatus>> {
    let deadline = Instant::now() + timeout;
    let mut interval = Duration::from_millis(1);
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        let remaining = deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() || should_stop() {
            return Ok(None);
        }
        sleep(interval.min(remaining));
        interval = (interval * 2).min(MAX_POLL_INTERVAL);
    }
}

fn kill_group(child: &mut Child) {
    use rustix::process::{Pid, Signal, kill_process_group};
    let group = Pid::from_child(child);
    // Sending a signal fails only if the whole group has already exited.
    let _ = kill_process_group(group, Signal::TERM);
    drop(wait(child, GRACE_PERIOD, &|| false));
    let _ = kill_process_group(group, Signal::KILL);
    drop(child.wait());
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);
    const MAX_OUTPUT_BYTES: u64 = 1024;

    fn sh(line: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", line]);
        command
    }

    #[test]
    fn reports_the_exit_reason_and_both_streams() {
        let result = run(
            sh("echo out; echo err >&2; exit 3"),
            TIMEOUT,
            MAX_OUTPUT_BYTES,
        )
        .unwrap();

        assert_eq!(
            (result.exit, result.stdout.as_str(), result.stderr.as_str()),
            (ExitReason::Failure, "out\n", "err\n")
        );
        for (line, expected) in [
            ("true", ExitReason::Success),
            ("exec cat /dev/zero", ExitReason::OutputTooLarge),
            ("exec cat /dev/zero >&2", ExitReason::OutputTooLarge),
            ("kill $$", ExitReason::Signal),
        ] {
            let result = run(sh(line), TIMEOUT, MAX_OUTPUT_BYTES).unwrap();
            assert_eq!(result.exit, expected, "{line}");
        }
    }

    #[test]
    fn a_missing_program_is_an_error() {
        assert!(run(Command::new("/nonexistent/git"), TIMEOUT, MAX_OUTPUT_BYTES).is_err());
    }

    #[test]
    fn a_timeout_kills_the_whole_process_group() {
        // The shell starts a grandchild that prints its process id and then sleeps.
        let result = run(
            sh("sh -c 'echo $$; exec sleep 600' & wait"),
            Duration::from_millis(300),
            MAX_OUTPUT_BYTES,
        )
        .unwrap();

        assert_eq!(result.exit, ExitReason::TimedOut);
        let pid: i32 = result.stdout.trim().parse().unwrap();
        let deadline = Instant::now() + Duration::from_secs(5);
        while rustix::process::test_kill_process(rustix::process::Pid::from_raw(pid).unwrap())
            .is_ok()
        {
            let state = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            // A killed process stays a zombie (state `Z`) until its new parent reaps it.
            if state.is_empty() || state.contains(") Z ") {
                break;
            }
            assert!(
                Instant::now() < deadline,
                "the child of the child still runs"
            );
            sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn does_not_wait_for_a_child_that_keeps_the_streams_open() {
        let start = Instant::now();
        let result = run(sh("sleep 20 & echo done"), TIMEOUT, MAX_OUTPUT_BYTES).unwrap();
        assert_eq!(
            (result.exit, result.stdout.as_str()),
            (ExitReason::Success, "done\n")
        );
        assert!(start.elapsed() < Duration::from_secs(10));
    }
}
