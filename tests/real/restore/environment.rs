//! The environment of a restore test: an incident's environment, a database that is being written
//! to, and its binlog collector.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::collector::Collector;
use super::mysql::{self, MysqlServer};
use super::workload::{self, Rows, Writer};
use crate::incident::environment::{DAILY, IncidentEnv};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::operator::CLUSTER;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::sandbox::Sandbox;

/// The Backup on A that each test starts with.
pub(super) const FIRST_BACKUP: &str = "first";
pub(super) const BINLOGS_ON_A: &str = "minio-a-binlogs";
pub(super) const BINLOGS_ON_B: &str = "minio-b-binlogs";
const SECONDS_BETWEEN_UPLOADS: u8 = 4;

pub(super) struct RestoreEnv<'a> {
    // Fields are dropped in this order, so clients stop before their servers.
    pub(super) writer: Option<Writer>,
    pub(super) collector: Option<Collector>,
    /// `None` while a restore replaces the data.
    pub(super) database: Option<MysqlServer>,
    pub(super) incident: IncidentEnv<'a>,
    /// Identifies the test in the output.
    pub(super) name: &'static str,
    /// The address of the database, which a restore does not change.
    pub(super) address: String,
    /// The number of transactions in each Backup, by name.
    pub(super) backed_up_transactions: BTreeMap<String, u64>,
    pub(super) sandbox: Arc<Sandbox>,
}

impl<'a> RestoreEnv<'a> {
    /// Starts a cluster that has [`FIRST_BACKUP`] and later binlogs on A.
    ///
    /// `spec_patch` changes the cluster's manifest in Git.
    pub(super) fn start(
        testbed: &'a Testbed,
        storage_names: [&'static str; 2],
        spec_patch: &Value,
    ) -> Self {
        let mut spec = json!({"backup": {"pitr": {"timeBetweenUploads": SECONDS_BETWEEN_UPLOADS}}});
        merge_patch(&mut spec, spec_patch);
        let options = S3Options::default();

        let mut env = Self {
            writer: None,
            collector: None,
            database: None,
            incident: IncidentEnv::start_with_spec(testbed, storage_names, options, &DAILY, &spec),
            name: storage_names[0].trim_end_matches("-a"),
            address: mysql::unique_address(),
            backed_up_transactions: BTreeMap::new(),
            sandbox: Arc::new(Sandbox::new()),
        };
        mysql::initialize(&env.sandbox, &env.data_dir());
        env.start_database();
        env.database().query(&format!(
            "CREATE USER xtrabackup IDENTIFIED WITH mysql_native_password BY '{}';
             GRANT ALL ON *.* TO xtrabackup",
            env.database_password()
        ));
        workload::create_tables(env.database());

        env.start_writing();
        env.wait_for_uploads();
        env.back_up(FIRST_BACKUP, "minio-a");
        env.wait_for_uploads();
        env
    }

    pub(super) fn data_dir(&self) -> PathBuf {
        self.sandbox.folder("data")
    }

    pub(super) fn start_database(&mut self) {
        let server = MysqlServer::start(&self.sandbox, "database", &self.data_dir(), &self.address);
        self.database = Some(server.unwrap());
    }

    pub(super) fn database(&self) -> &MysqlServer {
        self.database.as_ref().expect("the database is running")
    }

    /// Returns the password that the operator generated for the user `xtrabackup`.
    pub(super) fn database_password(&self) -> String {
        self.read_secret(&format!("internal-{CLUSTER}"), "xtrabackup")
            .unwrap()
    }

    /// Returns the storage with this URL.
    pub(super) fn storage_at(&self, endpoint: &str) -> &S3Server {
        [&self.incident.storage_a, &self.incident.storage_b]
            .into_iter()
            .find(|storage| storage.endpoint() == endpoint)
            .unwrap_or_else(|| panic!("`{endpoint}` is not a storage of this test"))
    }

    pub(super) fn start_writing(&mut self) {
        self.writer = Some(Writer::start(self.database()));
    }

    /// Stops the writer, waits until the collector has uploaded all binlogs, and returns the number
    /// of transactions.
    pub(super) fn finish_writing(&mut self) -> u64 {
        self.writer = None;
        self.wait_for_uploads();

        let rows = Rows::read(self.database()).unwrap();
        rows.assert_state_after(rows.transactions());
        rows.transactions()
    }

    /// Waits until the collector has started and finished one round of uploads.
    pub(super) fn wait_for_uploads(&mut self) {
        let progress = |env: &mut Self| {
            let collector = env.collector.as_ref().ok_or("no collector is running")?;
            let pod = object_name(&collector.pod).to_owned();
            Ok((pod, collector.started_rounds()))
        };

        // A round has finished once the next one starts.
        let (first_pod, first_rounds) = self.run_pods_until(progress);
        self.run_pods_until(|env| {
            let (pod, rounds) = progress(env)?;
            let earlier_rounds = if pod == first_pod { first_rounds } else { 0 };
            if rounds >= earlier_rounds + 2 {
                Ok(())
            } else {
                Err(format!("`{pod}` has started {rounds} rounds"))
            }
        });
    }

    /// Waits for a round of uploads, and until the operator has acted on any gap that the collector
    /// found.
    pub(super) fn wait_for_gap_report(&mut self) {
        self.wait_for_uploads();
        self.run_pods_until(|env| match &env.collector {
            Some(collector) if !collector.has_gap_file() => Ok(()),
            _ => Err("the operator has not removed the gap file".to_owned()),
        });
    }

    /// Makes the database delete its binlogs once the collector has uploaded them.
    pub(super) fn expire_uploaded_binlogs(&mut self) {
        // The collector reports a gap if the last binlog that it uploaded is gone.
        let oldest_kept = self.database().rotate_binlog();
        self.wait_for_uploads();
        self.database().purge_binlogs_before(&oldest_kept);
    }

    /// Returns the current second, with transactions both before and after it.
    pub(super) fn mark_time(&self) -> Timestamp {
        std::thread::sleep(Duration::from_secs(1));
        let seconds = self.database().query("SELECT UNIX_TIMESTAMP()");
        std::thread::sleep(Duration::from_secs(1));
        Timestamp::from_second(seconds.parse().unwrap()).unwrap()
    }

    /// Creates a Backup and waits until it has succeeded.
    pub(super) fn back_up(&mut self, name: &str, storage: &str) {
        self.incident.pxc.create_backup(name, storage);
        self.run_pods_until(|env| {
            let status = env.backup_status(name);
            if status["state"] == "Succeeded" {
                Ok(())
            } else {
                Err(format!("Backup `{name}`: {status}"))
            }
        });
    }

    pub(super) fn backup_status(&self, name: &str) -> Value {
        let backups = self.incident.pxc.backups();
        let backup = backups.iter().find(|backup| object_name(backup) == name);
        backup.unwrap_or_else(|| panic!("there is no Backup `{name}`"))["status"].clone()
    }
}
