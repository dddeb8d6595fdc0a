//! A temporary folder for server processes, and free ports for them.
//!
//! A watchdog shell kills the processes and removes the folder even if the test binary is killed.

use std::io::Write as _;
use std::net::TcpListener;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering};

use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;

/// Reads `+ PID` and `- PID` lines from stdin. When stdin closes, kills the remaining process
/// groups and removes `$1`.
const WATCHDOG: &str = r#"
pids=
while read -r sign pid; do
    case $sign in
        +) pids="$pids $pid" ;;
        *) left=; for p in $pids; do [ "$p" = "$pid" ] || left="$left $p"; done; pids=$left ;;
    esac
done
for p in $pids; do kill -s KILL -- "-$p"; done 2>/dev/null
rm -rf "$1"
"#;
static NEXT_NUMBER: AtomicU16 = AtomicU16::new(0);

/// A temporary folder, and the process groups that must not outlive it.
pub(crate) struct Sandbox {
    groups: Mutex<Vec<Pid>>,
    pipe: Mutex<Option<ChildStdin>>,
    watchdog: Mutex<Child>,
    folder: TempDir,
}

impl Sandbox {
    pub(crate) fn new() -> Self {
        let folder = tempfile::Builder::new()
            .prefix("leeward-bed-")
            .tempdir()
            .unwrap();
        let mut watchdog = Command::new("sh");
        watchdog
            .args(["-c", WATCHDOG, "watchdog"])
            .arg(folder.path())
            .stdin(Stdio::piped())
            .process_group(0);
        let mut watchdog = watchdog.spawn().unwrap();
        let pipe = Mutex::new(watchdog.stdin.take());

        Self {
            groups: Mutex::default(),
            pipe,
            watchdog: Mutex::new(watchdog),
            folder,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Creates a subfolder, unless it exists, and returns its path.
    pub(crate) fn folder(&self, name: &str) -> PathBuf {
        let path = self.path().join(name);
        std::fs::create_dir_all(&path).unwrap();
        path
    }

    /// Registers a new process group with the watchdog.
    pub(super) fn register(&self, group: Pid) {
        self.groups.lock().unwrap().push(group);
        self.notify_watchdog(&format!("+ {}\n", group.as_raw_nonzero()));
    }

    /// Unregisters a process group that has exited.
    pub(super) fn unregister(&self, group: Pid) {
        self.groups.lock().unwrap().retain(|other| *other != group);
        self.notify_watchdog(&format!("- {}\n", group.as_raw_nonzero()));
    }

    /// Sends SIGTERM to all process groups, without waiting.
    pub(crate) fn terminate_all(&self) {
        for group in self.groups.lock().unwrap().iter() {
            // This fails only if the group has already exited.
            let _ignored = kill_process_group(*group, Signal::TERM);
        }
    }

    fn notify_watchdog(&self, line: &str) {
        let mut pipe = self.pipe.lock().unwrap();
        pipe.as_mut()
            .expect("open until the end")
            .write_all(line.as_bytes())
            .expect("the watchdog listens");
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // Closing the pipe tells the watchdog to clean up.
        self.pipe.lock().unwrap().take();
        let _status = self.watchdog.lock().unwrap().wait();
    }
}

/// Returns a number that is unique in this run.
pub(crate) fn unique_number() -> u16 {
    NEXT_NUMBER.fetch_add(1, Ordering::Relaxed)
}

/// Returns an unused port of 127.0.0.1, never the same one twice.
///
/// The port is below the kernel's ephemeral range. An offset based on the process id keeps
/// concurrent runs apart.
pub(crate) fn free_port() -> u16 {
    let offset = u16::try_from(std::process::id() % 100).expect("less than 100") * 100;
    loop {
        let port = 20_000 + offset + unique_number();
        assert!(port < 32_000, "no free port is left");
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}
