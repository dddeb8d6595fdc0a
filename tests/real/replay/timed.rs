//! Runs a program and measures its CPU time.

use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::process::{Command, Stdio};

use wait4::Wait4 as _;

pub(super) struct TimedOutput {
    /// `None` if a signal ended the program.
    pub(super) code: Option<i32>,
    pub(super) stdout: String,
    pub(super) stderr: String,
    /// The user and system time of the program and its children.
    pub(super) cpu_seconds: f64,
}

pub(super) fn run_timed(command: &mut Command) -> TimedOutput {
    let stdout = tempfile::tempfile().unwrap();
    let stderr = tempfile::tempfile().unwrap();
    command
        .stdin(Stdio::null())
        .stdout(stdout.try_clone().unwrap())
        .stderr(stderr.try_clone().unwrap());

    let child = command
        .spawn()
        .unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let used = child.wait4().unwrap();

    TimedOutput {
        code: used.status.code(),
        stdout: read_from_start(stdout),
        stderr: read_from_start(stderr),
        cpu_seconds: (used.rusage.utime + used.rusage.stime).as_secs_f64(),
    }
}

fn read_from_start(mut file: File) -> String {
    let mut bytes = Vec::new();
    file.rewind().unwrap();
    file.read_to_end(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}
