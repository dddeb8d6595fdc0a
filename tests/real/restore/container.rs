//! Runs the operator's program `pitr` in a mount namespace that has the fixed paths of its image.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use tempfile::TempDir;

use super::mysql::{MYSQL_8_0, Release};
use crate::support::script::write_script;
use crate::testbed::process::{ServerProcess, clean_command};
use crate::testbed::program;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;

const RECOVERY_TIMEOUT: Duration = Duration::from_mins(5);
/// How long the recoverer may take to exit after an error of MySQL.
const EXIT_TIMEOUT: Duration = Duration::from_secs(15);
/// Replaces `/etc`, `/opt` and `/tmp` with the folders in `$ROOT`. `/tmp` is last, because it hides
/// the sandbox.
const MOUNT_WRAPPER: &str = r#"
set -e
mount --bind "$PITR" "$ROOT/opt/percona/pitr"
mount --bind "$MBSTREAM" "$ROOT/opt/percona/mbstream"
mount --bind "$MYSQL_CLIENT" "$ROOT/opt/mysql"
cd "$ROOT"
for folder in opt etc tmp; do mount --no-canonicalize --rbind "$folder" "/$folder"; done
PATH=/opt/percona:/opt/mysql/bin:$PATH
exec pitr "$@""#;
/// The state that `peer-list` reports for a healthy node.
const SYNCED: &str = "wsrep_ready:ON:wsrep_connected:ON:wsrep_local_state_comment:Synced:\
                      wsrep_cluster_status:Primary";

/// The environment variables of a container.
pub(super) type Variables = BTreeMap<String, String>;

/// The filesystem and the environment of one pod.
pub(super) struct PitrContainer {
    root: TempDir,
    variables: Variables,
    pitr: &'static str,
    mysql: Release,
}

impl PitrContainer {
    /// Prepares a container whose cluster has one node, at `database_address`.
    pub(super) fn new(sandbox: &Sandbox, database_address: &str, variables: Variables) -> Self {
        let root = tempfile::tempdir_in(sandbox.path()).unwrap();
        let path = |name: &str| root.path().join(name);
        for folder in [
            "etc/mysql/mysql-users-secret",
            "opt/mysql",
            "opt/percona",
            "tmp",
        ] {
            std::fs::create_dir_all(path(folder)).unwrap();
        }
        for mount_point in ["opt/percona/pitr", "opt/percona/mbstream"] {
            std::fs::write(path(mount_point), "").unwrap();
        }

        let password_file = path("etc/mysql/mysql-users-secret/xtrabackup");
        std::fs::write(password_file, &variables["PXC_PASS"]).unwrap();
        write_script(
            &path("opt/percona/peer-list"),
            &format!("echo node:{database_address}:{SYNCED}"),
        );
        // The recoverer passes `--decompress`, which `mbstream` lacks. No backup is compressed.
        write_script(&path("opt/percona/xbstream"), "exec mbstream --extract");

        Self {
            root,
            variables,
            pitr: "pitr",
            mysql: MYSQL_8_0,
        }
    }

    /// Selects other builds of `pitr` and of MySQL's clients.
    pub(super) fn with_programs(self, pitr: &'static str, mysql: Release) -> Self {
        Self {
            pitr,
            mysql,
            ..self
        }
    }

    /// Adds a file below `/etc`, as a volume of the pod does.
    pub(super) fn add_file(&self, path: &str, content: &str) {
        let file = self.root.path().join(path.trim_start_matches('/'));
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, content).unwrap();
    }

    /// Returns the folder that the container sees as `/tmp`.
    pub(super) fn tmp_folder(&self) -> PathBuf {
        self.root.path().join("tmp")
    }

    /// Returns the command `pitr collect`.
    pub(super) fn collector(&self, sandbox: &Sandbox) -> Command {
        self.command(sandbox, "collect", &["ENDPOINT"])
    }

    /// Runs `pitr recover`. The error is the end of its log.
    pub(super) fn recover(&self, sandbox: &Arc<Sandbox>) -> Result<(), String> {
        let command = self.command(sandbox, "recover", &["ENDPOINT", "BINLOG_S3_ENDPOINT"]);
        let mut process = ServerProcess::start(sandbox, "recoverer", command).unwrap();

        wait_until(RECOVERY_TIMEOUT, || {
            let log = process.log_tail();
            let has_ended = process.has_exited() || log.contains("\nERROR ");
            has_ended.then_some(()).ok_or(log)
        })?;

        // The recoverer can block forever once its `mysql` client has exited with an error.
        let status = wait_until(EXIT_TIMEOUT, || {
            let status = process.exit_status();
            status.ok_or_else(|| process.log_tail())
        })?;
        if status.success() {
            Ok(())
        } else {
            Err(process.log_tail())
        }
    }

    fn command(&self, sandbox: &Sandbox, subcommand: &str, endpoints: &[&str]) -> Command {
        // Without an endpoint, `pitr` would connect to AWS.
        for name in endpoints {
            let endpoint = self.variables.get(*name);
            assert!(
                endpoint.is_some_and(|url| {
                    url.starts_with("http://127.0.0.1:") || url.starts_with("https://127.0.0.1:")
                }),
                "{name} is {endpoint:?}"
            );
        }

        let client = program::path(self.mysql.client).unwrap();
        let mut command = clean_command(sandbox, "unshare");
        command
            .args(["-m", "sh", "-c", MOUNT_WRAPPER, "sh", subcommand])
            .envs(&self.variables)
            .env_remove("TMPDIR")
            .env("TZ", "UTC")
            // The collector allocates half a gigabyte for each upload and hardly touches it. Only
            // the reuse of these buffers would cost memory and time.
            .env("GOGC", "off")
            .env("ROOT", self.root.path())
            .env("PITR", program::path(self.pitr).unwrap())
            .env("MBSTREAM", program::path("mbstream").unwrap())
            .env(
                "MYSQL_CLIENT",
                client.parent().and_then(Path::parent).unwrap(),
            );
        command
    }
}
