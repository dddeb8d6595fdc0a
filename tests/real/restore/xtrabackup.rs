//! A stand-in for `xtrabackup`, which no package registry has.
//!
//! MySQL's clone plugin copies the data files while transactions continue. This module adds the
//! metadata files of `xtrabackup` and of Galera's state transfer.

use std::path::Path;
use std::sync::Arc;

use super::mysql::{MysqlServer, unique_address};
use super::workload;
use crate::testbed::sandbox::Sandbox;

const MYSQL_VERSION: &str = "8.0.33";

/// The result of [`back_up`].
pub(super) struct BackupInfo {
    /// The content of the file `sst_info`.
    pub(super) sst_info: String,
    /// The number of the workload's transactions that the backup includes.
    pub(super) transactions: u64,
}

/// Writes a backup of a running server to `folder`, which must not exist.
pub(super) fn back_up(sandbox: &Arc<Sandbox>, source: &MysqlServer, folder: &Path) -> BackupInfo {
    let start_time = source.query("SELECT NOW()");
    source.query(&format!(
        "CLONE LOCAL DATA DIRECTORY '{}'",
        folder.display()
    ));
    let binlog = source.rotate_binlog();
    let end_time = source.query("SELECT NOW()");
    let uuid = source.query("SELECT @@server_uuid");

    // Only a server on the copy can tell which transactions the copy includes.
    let copy = MysqlServer::start(sandbox, "backup", folder, &unique_address()).unwrap();
    let gtid_set = copy.query("SELECT @@gtid_executed").replace('\n', "");
    let transactions = workload::count_transactions(&copy);
    copy.shut_down();
    remove_server_identity(folder);

    let write = |name: &str, text: &str| std::fs::write(folder.join(name), text).unwrap();
    // A backup includes the newest binlog, so a restored server continues with the next number.
    write(&binlog, "");
    write(
        "xtrabackup_binlog_info",
        &format!("{binlog}\t197\t{gtid_set}\n"),
    );
    write(
        "xtrabackup_info",
        &format!(
            "tool_name = xtrabackup\nserver_version = {MYSQL_VERSION}\nstart_time = {start_time}\n\
             end_time = {end_time}\nbinlog_pos = filename '{binlog}', position '197', \
             GTID of the last change '{gtid_set}'\npartial = N\nincremental = N\n\
             format = xbstream\ncompressed = N\nencrypted = N\n"
        ),
    );
    write(
        "xtrabackup_checkpoints",
        "backup_type = full-backuped\nfrom_lsn = 0\n",
    );
    write("xtrabackup_logfile", &"\0".repeat(2560));
    write(
        "xtrabackup_tablespaces",
        r#"{"version":3,"external_tablespaces":[]}"#,
    );
    write("backup-my.cnf", "[mysqld]\ninnodb_page_size=16384\n");

    let sequence_number = last_sequence_number(&gtid_set, &uuid);
    BackupInfo {
        sst_info: format!(
            "[sst]\ngalera-gtid={uuid}:{sequence_number}\nbinlog-name={binlog}\n\
             mysql-version={MYSQL_VERSION}\n"
        ),
        transactions,
    }
}

/// Removes the copy's UUID, binlogs and clone state. A restored server gets a new UUID, as a
/// restored cluster does.
fn remove_server_identity(folder: &Path) {
    std::fs::remove_dir_all(folder.join("#clone")).unwrap();
    for entry in std::fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap();
        let name = entry.file_name().into_string().unwrap();
        if name == "auto.cnf" || name.starts_with("binlog.") {
            std::fs::remove_file(entry.path()).unwrap();
        }
    }
}

fn last_sequence_number<'a>(gtid_set: &'a str, uuid: &str) -> &'a str {
    let intervals = gtid_set.split(',').find(|set| set.starts_with(uuid));
    intervals.map_or("0", |set| set.rsplit([':', '-']).next().unwrap())
}
