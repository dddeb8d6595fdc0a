//! Runs a MySQL server that stands in for one node of a Percona XtraDB Cluster.
//!
//! The collector and the recoverer always connect to port 33062, so each server has its own
//! loopback address.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use crate::support::git::output_with_input;
use crate::testbed::process::{ServerProcess, program_command, run_checked};
use crate::testbed::program;
use crate::testbed::sandbox::{Sandbox, unique_number};
use crate::testbed::wait::wait_until;

const START_TIMEOUT: Duration = Duration::from_mins(2);
/// The stand-in for Percona's binlog functions, from `tools/mysql-plugin`.
const BINLOG_PLUGIN: &str = "binlog_utils_udf.so";
const CLONE_PLUGIN: &str = "mysql_clone.so";
/// The server loads this component by itself.
const CACHE_COMPONENT: &str = "component_reference_cache.so";
/// These keep the server and its backups small, and spare the disk.
const STORAGE_FLAGS: [&str; 8] = [
    "--no-defaults",
    "--user=root",
    "--innodb-redo-log-capacity=8M",
    "--innodb-buffer-pool-size=32M",
    "--innodb-use-native-aio=OFF",
    "--innodb-doublewrite=OFF",
    "--innodb-flush-method=nosync",
    "--performance-schema=OFF",
];

/// A release of MySQL, by the names of its programs in `tools/install.sh`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Release {
    server: &'static str,
    pub(super) client: &'static str,
}

pub(super) const MYSQL_8_0: Release = Release {
    server: "mysqld",
    client: "mysql",
};
/// This release has tagged GTIDs. It runs without the plugins, and so without a collector.
pub(super) const MYSQL_8_4: Release = Release {
    server: "mysqld-8.4",
    client: "mysql-8.4",
};

pub(super) struct MysqlServer {
    release: Release,
    process: ServerProcess,
    pub(super) address: String,
    socket: PathBuf,
    sandbox: Arc<Sandbox>,
}

/// Returns a loopback address that no other server of this run has.
pub(super) fn unique_address() -> String {
    let [high, low] = unique_number().to_be_bytes();
    format!("127.1.{high}.{low}")
}

/// Creates the system tables in an empty folder.
pub(super) fn initialize(sandbox: &Sandbox, data_dir: &Path) {
    initialize_release(MYSQL_8_0, sandbox, data_dir);
}

pub(super) fn initialize_release(release: Release, sandbox: &Sandbox, data_dir: &Path) {
    run_checked(server_command(release, sandbox, data_dir).arg("--initialize-insecure"));
}

impl MysqlServer {
    /// Starts a server. `name` names its log file and its socket.
    pub(super) fn start(
        sandbox: &Arc<Sandbox>,
        name: &'static str,
        data_dir: &Path,
        address: &str,
    ) -> Result<Self, String> {
        Self::start_release(MYSQL_8_0, sandbox, name, data_dir, address)
    }

    pub(super) fn start_release(
        release: Release,
        sandbox: &Arc<Sandbox>,
        name: &'static str,
        data_dir: &Path,
        address: &str,
    ) -> Result<Self, String> {
        let socket = sandbox.path().join(format!("{name}.sock"));
        let mut command = server_command(release, sandbox, data_dir);
        if release == MYSQL_8_0 {
            command
                .arg(format!("--plugin-dir={}", plugin_folder(sandbox).display()))
                .arg(format!("--plugin-load={CLONE_PLUGIN};{BINLOG_PLUGIN}"));
        } else {
            command.arg("--mysql-native-password=ON");
        }
        command
            .arg(format!("--bind-address={address}"))
            .arg(format!("--socket={}", socket.display()))
            .args(["--port=33062", "--mysqlx=OFF", "--skip-name-resolve"])
            .args(["--gtid-mode=ON", "--enforce-gtid-consistency"])
            .args(["--sync-binlog=0", "--default-time-zone=+00:00"])
            // Generating keys would take seconds at each first start.
            .args(["--auto-generate-certs=OFF", "--tls-version="])
            .arg("--sha256-password-auto-generate-rsa-keys=OFF")
            .arg("--caching-sha2-password-auto-generate-rsa-keys=OFF");

        let mut process = ServerProcess::start(sandbox, name, command)?;
        process.wait_until_ready(START_TIMEOUT, || {
            run_sql(client_command(release, sandbox, &socket), "SELECT 1").map(drop)
        })?;

        Ok(Self {
            release,
            process,
            address: address.to_owned(),
            socket,
            sandbox: Arc::clone(sandbox),
        })
    }

    /// Returns a `mysql` command that runs the statements on its stdin as `root`.
    pub(super) fn client(&self) -> Command {
        client_command(self.release, &self.sandbox, &self.socket)
    }

    /// Runs statements, and returns their rows as lines of tab-separated values.
    pub(super) fn try_query(&self, sql: &str) -> Result<String, String> {
        run_sql(self.client(), sql)
    }

    #[track_caller]
    pub(super) fn query(&self, sql: &str) -> String {
        self.try_query(sql).unwrap()
    }

    /// Starts a new binlog and returns its name.
    pub(super) fn rotate_binlog(&self) -> String {
        let status = self.query("FLUSH BINARY LOGS; SHOW MASTER STATUS");
        status.split('\t').next().unwrap().to_owned()
    }

    /// Deletes old binlogs, as `binlog_expire_logs_seconds` does over time.
    pub(super) fn purge_binlogs_before(&self, oldest_kept: &str) {
        self.query(&format!("PURGE BINARY LOGS TO '{oldest_kept}'"));
    }

    /// Stops the server and waits until it has written everything to its data folder.
    pub(super) fn shut_down(mut self) {
        self.query("SHUTDOWN");
        let exited = wait_until(START_TIMEOUT, || {
            if self.process.has_exited() {
                Ok(())
            } else {
                Err(self.process.log_tail())
            }
        });
        exited.unwrap();
    }
}

fn server_command(release: Release, sandbox: &Sandbox, data_dir: &Path) -> Command {
    let mut command = program_command(sandbox, release.server).unwrap();
    command
        .args(STORAGE_FLAGS)
        .arg(format!("--datadir={}", data_dir.display()));
    command
}

fn client_command(release: Release, sandbox: &Sandbox, socket: &Path) -> Command {
    let mut command = program_command(sandbox, release.client).unwrap();
    command
        .args(["--no-defaults", "--user=root", "--skip-column-names"])
        .args(["--batch", "--raw"])
        .arg(format!("--socket={}", socket.display()));
    command
}

fn run_sql(mut client: Command, sql: &str) -> Result<String, String> {
    let output = output_with_input(&mut client, sql.as_bytes());
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end().to_owned();
    if output.status.success() {
        Ok(text(&output.stdout))
    } else {
        Err(format!("`{sql}`: {}", text(&output.stderr)))
    }
}

/// Returns a folder with links to the plugins, because a server has only one plugin folder.
fn plugin_folder(sandbox: &Sandbox) -> PathBuf {
    let folder = sandbox.folder("plugins");
    let bundled = program::path("mysqld")
        .unwrap()
        .with_file_name("../lib/plugin");

    for (name, plugin) in [
        (CLONE_PLUGIN, bundled.join(CLONE_PLUGIN)),
        (CACHE_COMPONENT, bundled.join(CACHE_COMPONENT)),
        (BINLOG_PLUGIN, program::path(BINLOG_PLUGIN).unwrap()),
    ] {
        if !folder.join(name).exists() {
            std::os::unix::fs::symlink(plugin, folder.join(name)).unwrap();
        }
    }
    folder
}
