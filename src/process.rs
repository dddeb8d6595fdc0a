//! One run of a program that may hang or leave children: in a process group of its own, which ends with its time. What it
//! prints goes to files without a name, so that a child of it that lives on (a shared ssh connection, a cache of
//! credentials) holds nobody up. Must never read a terminal.

use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Context as _;

/// How long a group may take to end by itself once it is told to.
const GRACE: Duration = Duration::from_secs(1);
/// The longest time between two looks at a running program.
const TICK: Duration = Duration::from_millis(20);

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Success,
    /// With another code.
    Failure,
    /// By a signal of others.
    Signal,
    /// It was ended when its time was over.
    TimeOver,
    /// It was ended since it printed more than was to be read.
    TooMuch,
}

/// What a program left behind.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) end: End,
    /// What it printed.
    pub(crate) output: String,
    /// What it complained about.
    pub(crate) errors: String,
}

/// Runs a command for at most `time`, and reads so many bytes of what it prints.
pub(crate) fn run(mut command: Command, time: Duration, most: u64) -> anyhow::Result<Ended> {
    let mut output = unnamed()?;
    let mut errors = unnamed()?;
    let handle = |file: &File| file.try_clone().context("failed to share a temporary file");
    command.stdin(Stdio::null()).stdout(handle(&output)?).stderr(handle(&errors)?);
    command.process_group(0);
    let mut child = command.spawn().context("it does not start")?;
    let is_too_much = || output.metadata().is_ok_and(|output| output.len() > most);
    let status = wait(&mut child, time, &is_too_much).context("failed to wait for it")?;
    if status.is_none() {
        stop(&mut child);
    }
    let end = match status {
        _ if is_too_much() => End::TooMuch,
        None => End::TimeOver,
        Some(status) if status.success() => End::Success,
        Some(status) => status.code().map_or(End::Signal, |_| End::Failure),
    };
    Ok(Ended { end, output: read(&mut output, most)?, errors: read(&mut errors, most)? })
}

/// Returns a file that is gone with its last user.
fn unnamed() -> anyhow::Result<File> {
    tempfile::tempfile().context("failed to make a temporary file")
}

/// Reads a file from its start.
fn read(file: &mut File, most: u64) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    file.rewind().and_then(|()| file.take(most).read_to_end(&mut bytes)).context("failed to read what it printed")?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Waits for the end; `None` when the time is over, or enough is enough.
fn wait(child: &mut Child, time: Duration, is_enough: &dyn Fn() -> bool) -> std::io::Result<Option<ExitStatus>> {
    let until = Instant::now() + time;
    let mut tick = Duration::from_millis(1);
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() || is_enough() {
            return Ok(None);
        }
        sleep(tick.min(left));
        tick = (tick * 2).min(TICK);
    }
}

/// Ends a program and what it started.
fn stop(child: &mut Child) {
    use rustix::process::{Pid, Signal, kill_process_group};
    let group = Pid::from_child(child);
    // Each fails only where everything has ended by itself.
    let _ = kill_process_group(group, Signal::TERM);
    drop(wait(child, GRACE, &|| false));
    let _ = kill_process_group(group, Signal::KILL);
    drop(child.wait());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a shell that runs a line.
    fn sh(line: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", line]);
        command
    }

    #[test]
    fn tells_how_it_ended_and_what_it_said() {
        let ended = run(sh("echo out; echo err >&2; exit 3"), Duration::from_secs(20), 1 << 10).unwrap();
        assert_eq!((ended.end, ended.output.as_str(), ended.errors.as_str()), (End::Failure, "out\n", "err\n"));
        assert_eq!(run(sh("true"), Duration::from_secs(20), 1 << 10).unwrap().end, End::Success);
        assert_eq!(run(sh("exec cat /dev/zero"), Duration::from_secs(20), 1 << 10).unwrap().end, End::TooMuch);
        assert_eq!(run(sh("kill $$"), Duration::from_secs(20), 1 << 10).unwrap().end, End::Signal);
        assert!(run(Command::new("/nonexistent/git"), GRACE, 1 << 10).is_err());
    }

    #[test]
    fn ends_the_whole_group_when_the_time_is_over() {
        let ended = run(sh("sh -c 'echo $$; exec sleep 600' & wait"), Duration::from_millis(300), 1 << 10).unwrap();
        assert_eq!(ended.end, End::TimeOver);
        let pid: i32 = ended.output.trim().parse().unwrap();
        let until = Instant::now() + Duration::from_secs(5);
        while rustix::process::test_kill_process(rustix::process::Pid::from_raw(pid).unwrap()).is_ok() {
            let state = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            if state.is_empty() || state.contains(") Z ") {
                break;
            }
            assert!(Instant::now() < until, "the child of the child still runs");
            sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn is_not_held_up_by_a_child_that_keeps_the_streams() {
        let start = Instant::now();
        let ended = run(sh("sleep 20 & echo done"), Duration::from_secs(20), 1 << 10).unwrap();
        assert_eq!((ended.end, ended.output.as_str()), (End::Success, "done\n"));
        assert!(start.elapsed() < Duration::from_secs(10));
    }
}
