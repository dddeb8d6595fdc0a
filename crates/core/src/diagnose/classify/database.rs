//! Errors of the database, of Galera and of `xtrabackup`.

use super::operator::BACKUP_ENDED;
use crate::diagnose::classify::signature::Specificity::General;
use crate::diagnose::classify::signature::source::{BUG_REPORTS, LIBRARIES, OPERATOR_DOCS};
use crate::diagnose::classify::signature::{Signature, cause};
use crate::model::cause::Cause::{ClientTimeout, DatabaseSide};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::{LookAtDatabase, TakeBackup};
use crate::model::setting::Setting;

pub(super) static SIGNATURES: &[Signature] = &[
    cause("no-primary", DatabaseSide, Certain, BUG_REPORTS)
        .phrases(
            "failed to reach primary view|failed to open gcomm backend|failed to open channel|\
             has not yet prepared node for application use|no active nodes",
        )
        .advise(
            LookAtDatabase,
            "the backup could not join the Galera cluster. Check that the cluster has a primary component, and that \
             the backup pod reaches the nodes on port 4567 with the cluster's TLS certificates",
        ),
    cause("collector-database", DatabaseSide, Likely, BUG_REPORTS)
        .phrases("can't find host")
        .advise(
            LookAtDatabase,
            "the binlog collector found no `Synced` database node. That resolves itself if the only node is the \
             donor of a running backup; otherwise, check the state of the nodes",
        ),
    cause("mysql", DatabaseSide, Certain, LIBRARIES)
        .phrases("access denied for user|command denied to user|access denied; you need|missing required privilege")
        .advise(
            LookAtDatabase,
            "MySQL refuses this user. Grant it the missing privilege, or make its password match the cluster's Secret. \
             After a restore, that Secret needs the passwords from the time of the backup. The storage's key is not \
             involved",
        ),
    cause("mysql", DatabaseSide, Certain, BUG_REPORTS).phrases("how to run mysqld as root").advise(
        LookAtDatabase,
        "MySQL refuses to start as root. Set a `runAsUser` other than 0 in `pxc.containerSecurityContext`",
    ),
    cause("binlog-damaged", DatabaseSide, Certain, BUG_REPORTS)
        .phrases("is invalid on host|binlog truncated in the middle|binlog has bad magic number")
        .advise(
            LookAtDatabase,
            "a binlog is damaged, usually after a crash or on a full disk. Check the node's free space, and take a full \
             backup, because point-in-time recovery cannot pass that binlog",
        ),
    cause("binlog-functions", DatabaseSide, Certain, BUG_REPORTS)
        .phrases("_by_binlog does not exist")
        .topics("binlog_utils_udf|install component")
        .advise(
            LookAtDatabase,
            "the binlog collector cannot use the database's binlog UDF plugin or component, so it uploads no binlogs. \
             Check that the database image has `binlog_utils_udf`, and that the operator supports this MySQL version",
        ),
    cause("mysql", DatabaseSide, Certain, LIBRARIES)
        .phrases(
            "lost connection to mysql|mysql server has gone away|can't connect to mysql|\
             failed to connect to mysql|driver: bad connection|invalid connection|too many connections",
        )
        .advise(
            LookAtDatabase,
            "the connection to MySQL failed or was lost. Check the node for restarts, lack of memory, its connection \
             limit and its timeouts",
        ),
    cause("mysql", DatabaseSide, Certain, LIBRARIES).phrases("can't connect to local mysql").specificity(General).advise(
        LookAtDatabase,
        "MySQL is not running in this pod. The earlier lines of its log show why it has stopped or has not started",
    ),
    cause("mysql", DatabaseSide, Certain, LIBRARIES)
        .phrases("mysqlbinlog: [error]|mysqlbinlog error")
        .advise(
            LookAtDatabase,
            "`mysqlbinlog` cannot read a binlog from the database. If the file is corrupt or purged, take a full backup, \
             because point-in-time recovery cannot pass it",
        ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES)
        .phrases("log block numbers mismatch|log copying being too slow|could not find redo log file|log has wrapped around|log copying failed")
        .advise(
            LookAtDatabase,
            "the database overwrote its redo log before `xtrabackup` had copied it. Enlarge the redo log, back up under \
             less write load, or pass `--register-redo-log-consumer`; a newer `xtrabackup` version may also help",
        ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES)
        .phrases("unsupported redo log|unknown redo log format|unsupported server version|can only perform backups")
        .advise(
            LookAtDatabase,
            "this `xtrabackup` does not support the version of the database or the backup. Use a `backup.image` of the same \
             series of MySQL that is at least as new: XtraBackup 2.4 for 5.7, 8.0 for 8.0, and 8.4 for 8.4",
        ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES)
        .phrases(
            "lock wait timeout exceeded|unable to obtain lock|table definition has changed|ddl operation has been performed|\
             deadlock found",
        )
        .advise(
            LookAtDatabase,
            "a long query or a schema change (DDL) conflicts with the backup's lock. Run the backup at another time",
        ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES)
        .phrases("due to instant add/drop columns")
        .advise(
            LookAtDatabase,
            "this `xtrabackup` refuses tables with instantly added or dropped columns. Rebuild the listed tables with \
             `OPTIMIZE TABLE`, or use newer images",
        ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES)
        .phrases("too many open files|operating system error number 24")
        .advise(LookAtDatabase, "`xtrabackup` opens every table's file. Raise `open-files-limit` in its section of `pxc.configuration`"),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES).phrases("database page corruption").advise(
        LookAtDatabase,
        "a data file is corrupt. Find the table with `CHECK TABLE` and rebuild it, or let the node copy its data from a \
         healthy one. Keep the older backups",
    ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES).topics("-read-only option").advise(
        LookAtDatabase,
        "the database is read-only, as a replica is, and refuses a write. Remove the option that writes, such as `--history`, \
         or run the job on the primary",
    ),
    cause("xtrabackup", DatabaseSide, Certain, LIBRARIES).phrases("innodb: operating system error|failed to execute query"),
    cause("keyring", DatabaseSide, Likely, BUG_REPORTS)
        .topics("keyring_vault|component_keyring|keyring plugin|keyring component")
        .with("could not connect|curl|failed|cannot|unable")
        // Exclude a line with a URL, because its host shows more reliably which service failed.
        .without("://")
        .advise(
            LookAtDatabase,
            "the database or `xtrabackup` cannot use its keyring. Check Vault, its token and the cluster's `vaultSecretName`",
        ),
    cause("gap", DatabaseSide, Possible, OPERATOR_DOCS)
        .at_any_level()
        .until(&[BACKUP_ENDED])
        .phrases("gap detected in|couldn't find the binlog that contains gtid set")
        .advise(
            TakeBackup,
            "the database purged binlogs before the collector had uploaded them, so point-in-time recovery has a gap. Take \
             a full backup",
        ),
    cause("own-deadline", ClientTimeout, Likely, OPERATOR_DOCS)
        .phrases("context deadline exceeded|signal: killed")
        .with("mysqlbinlog")
        .advise_repair(Setting::CollectorTimeout, Some("3600"), super::transport::ADVICE_COLLECTOR_TIMEOUT),
];
