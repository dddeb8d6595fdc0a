//! Starts a node for one test, and runs commands on its workstation.

use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use crate::testbed::Testbed;
use crate::testbed::process::run_checked;
use crate::testbed::wait::wait_until;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/real/node/scripts/node");
/// How long a pod or a controller may take for one step on a busy machine.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_mins(4);
/// The cluster `shop/db`, whose storages are in the Service `minio.storage`.
pub(crate) const CLUSTER_MANIFEST: &str = include_str!("cluster.yaml");

/// A running node. Dropping it stops the node.
pub(crate) struct Node {
    /// `node run`, which cleans up when its stdin closes, and so even if the tests are killed.
    runner: Child,
    parent: TempDir,
}

/// The result of a script on the workstation.
#[derive(Debug)]
pub(crate) struct ScriptRun {
    pub(crate) code: Option<i32>,
    /// Both stdout and stderr, in the order in which a terminal shows them.
    pub(crate) output: String,
}

/// Fails with what this machine lacks to run a node.
pub(crate) fn check_machine() -> Result<(), String> {
    let output = Command::new(SCRIPT).arg("check").output().unwrap();
    if output.status.success() {
        return Ok(());
    }
    let message = String::from_utf8_lossy(&output.stderr);
    Err(message.trim().trim_start_matches("error: ").to_owned())
}

/// Returns the OCI archive of leeward's image, which the first call builds.
pub(crate) fn image_archive(testbed: &Testbed) -> &'static Path {
    static ARCHIVE: OnceLock<PathBuf> = OnceLock::new();

    ARCHIVE.get_or_init(|| {
        let mut build = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/build"));
        build
            .args(["--binary", env!("CARGO_BIN_EXE_leeward"), "--output"])
            .arg(testbed.folder("packages"));
        let packages = run_checked(&mut build);
        let archive = packages.lines().find(|path| path.ends_with(".oci.tar"));
        archive.unwrap().into()
    })
}

impl Node {
    /// Starts Kubernetes without any workload. The workstation has `leeward` and `kubectl`.
    pub(crate) fn start() -> Self {
        let parent = tempfile::tempdir().unwrap();
        let runner = Command::new(SCRIPT)
            .arg("run")
            .arg(parent.path().join("node"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0)
            .spawn()
            .unwrap();
        let mut node = Self { runner, parent };

        let mut ready = String::new();
        let stdout = node.runner.stdout.as_mut().unwrap();
        BufReader::new(stdout).read_line(&mut ready).unwrap();
        assert!(!ready.is_empty(), "the node did not start");

        let program = node.folder().join("root/run/programs/bin/leeward");
        std::fs::copy(env!("CARGO_BIN_EXE_leeward"), program).unwrap();
        node
    }

    /// Returns the node's folder, which is `$NODE` on the workstation.
    pub(crate) fn folder(&self) -> PathBuf {
        self.parent.path().join("node")
    }

    /// Returns the workstation's home folder, which has the same path inside and outside the node.
    pub(crate) fn home(&self) -> PathBuf {
        self.folder().join("home")
    }

    /// Writes a file below [`Self::home`].
    pub(crate) fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        let path = self.home().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    /// Returns a command that runs on the workstation, in its home folder.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(SCRIPT);
        command
            .arg("exec")
            .arg(self.folder())
            .arg(program)
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .current_dir(self.home())
            .stdin(Stdio::null());
        command
    }

    /// Runs a Bash script on the workstation. It stops at the first command that fails.
    pub(crate) fn try_run(&self, script: &str) -> ScriptRun {
        let result = self
            .command("bash")
            .args(["-euo", "pipefail", "-c", &format!("exec 2>&1\n{script}")])
            .output()
            .unwrap();
        ScriptRun {
            code: result.status.code(),
            output: String::from_utf8_lossy(&[result.stdout, result.stderr].concat()).into_owned(),
        }
    }

    /// Like [`Self::try_run`], but asserts success and returns the output.
    #[track_caller]
    pub(crate) fn run(&self, script: &str) -> String {
        let run = self.try_run(script);
        assert_eq!(run.code, Some(0), "`{script}`:\n{}", run.output);
        run.output
    }

    /// Repeats a script until it succeeds, and returns its output.
    #[track_caller]
    pub(crate) fn wait_for(&self, script: &str) -> String {
        let result = wait_until(STEP_TIMEOUT, || {
            let run = self.try_run(script);
            if run.code == Some(0) {
                Ok(run.output)
            } else {
                Err(run.output)
            }
        });

        match result {
            Ok(output) => output,
            Err(error) => {
                let pods = self.try_run("kubectl get pods --all-namespaces").output;
                panic!("`{script}`: {error}\n{pods}")
            }
        }
    }

    /// Runs a script and parses its stdout.
    #[track_caller]
    pub(crate) fn read_json(&self, script: &str) -> Value {
        let stdout = run_checked(
            self.command("bash")
                .args(["-euo", "pipefail", "-c", script]),
        );
        serde_json::from_str(&stdout).unwrap()
    }

    #[track_caller]
    pub(crate) fn apply(&self, manifests: &str) {
        self.write("manifests.yaml", manifests);
        self.run("kubectl apply --filename manifests.yaml");
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // `wait` closes stdin first.
        let status = self.runner.wait().unwrap();
        assert!(
            status.success() || std::thread::panicking(),
            "the node did not stop cleanly"
        );
    }
}
