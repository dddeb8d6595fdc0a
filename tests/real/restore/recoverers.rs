//! Runs the operator's recoverer on histories with several UUIDs or with tags. leeward has to promise
//! a replay exactly if the right rows come back.
//!
//! MySQL, MinIO and the recoverer are real. A fake API server only tells leeward the versions.

use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};

use super::container::PitrContainer;
use super::history::Step::{BackUp, Commit, Expire, Restore, Upload};
use super::history::{History, Snapshot, Step};
use super::mysql::{self, MYSQL_8_4, MysqlServer};
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::Run;
use crate::support::stored_sites::operator_pod;
use crate::testbed::Testbed;
use crate::testbed::process::clean_command;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::sandbox::Sandbox;

const BUCKET: &str = "pxc";
const PASSWORD: &str = "only-on-loopback-2";

const DISCARDING_RESTORE: &[Step] = &[
    Commit("OLD", 1, 10),
    BackUp,
    Commit("OLD", 11, 15),
    Upload,
    Restore,
];
const HEALTHY_START: &[Step] = &[Commit("OWN", 1, 10), BackUp, Commit("OWN", 11, 12), Upload];
const LATER_BINLOG: &[Step] = &[Commit("OWN", 13, 15), Upload];
const NODE_BINLOG: &[Step] = &[Commit("NODE", 1, 1), Upload];

const SCENARIOS: [(&str, &[&[Step]]); 10] = [
    ("healthy", &[HEALTHY_START, LATER_BINLOG]),
    (
        "discarded",
        &[DISCARDING_RESTORE, HEALTHY_START, LATER_BINLOG],
    ),
    (
        "discarded-without-overlap",
        &[
            DISCARDING_RESTORE,
            &[Commit("OWN", 1, 12), Expire, BackUp],
            LATER_BINLOG,
        ],
    ),
    (
        "right-after-restore",
        &[&[
            Commit("OLD", 1, 10),
            Expire,
            BackUp,
            Commit("OWN", 1, 3),
            Upload,
        ]],
    ),
    ("node-local-last", &[HEALTHY_START, NODE_BINLOG]),
    (
        "node-local-between",
        &[HEALTHY_START, NODE_BINLOG, LATER_BINLOG],
    ),
    (
        "tagged-only",
        &[HEALTHY_START, &[Commit("OWN:batch", 1, 3), Upload]],
    ),
    (
        "tagged-mixed",
        &[HEALTHY_START, &[Commit("OWN:batch", 1, 3)], LATER_BINLOG],
    ),
    (
        "tagged-ahead",
        &[
            HEALTHY_START,
            &[Commit("OWN:batch", 1, 20), Upload],
            LATER_BINLOG,
        ],
    ),
    (
        "tagged-ahead-last",
        &[HEALTHY_START, &[Commit("OWN:batch", 1, 20), Upload]],
    ),
];

pub(super) struct RecovererEnv {
    database: MysqlServer,
    storage: S3Server,
    histories: Vec<(&'static str, History)>,
    sandbox: Arc<Sandbox>,
}

pub(crate) fn agrees_with_the_recoverer_of_1_20(testbed: &Testbed) {
    let env = RecovererEnv::start(testbed, "recoverer-1-20");
    assert_eq!(
        env.compare("pitr", "1.20.0"),
        ["tagged-only", "tagged-ahead"]
    );
}

impl RecovererEnv {
    /// Plays each scenario, and uploads it to the folder of its name.
    pub(super) fn start(testbed: &Testbed, storage_name: &'static str) -> Self {
        let storage = testbed.start_s3(storage_name, S3Options::default());
        storage.create_bucket(BUCKET).unwrap();

        let sandbox = Arc::new(Sandbox::new());
        let data_dir = sandbox.folder("data");
        let address = mysql::unique_address();
        mysql::initialize_release(MYSQL_8_4, &sandbox, &data_dir);
        let database =
            MysqlServer::start_release(MYSQL_8_4, &sandbox, "database", &data_dir, &address)
                .unwrap();
        database.query(&format!(
            "CREATE USER xtrabackup IDENTIFIED WITH mysql_native_password BY '{PASSWORD}';
             GRANT ALL ON *.* TO xtrabackup"
        ));

        let mut histories = Vec::new();
        for (name, steps) in SCENARIOS {
            let history = History::play(&database, &data_dir, name, &steps.concat());
            storage.put_all(BUCKET, &history.objects).unwrap();
            histories.push((name, history));
        }
        Self {
            database,
            storage,
            histories,
            sandbox,
        }
    }

    /// Asserts that leeward predicts each restore. Returns the scenarios that end with wrong rows.
    pub(super) fn compare(&self, program: &'static str, version: &str) -> Vec<&'static str> {
        let mut broken = Vec::new();
        for (name, history) in &self.histories {
            history.backup.restore(&self.database);
            let outcome = self.recover(program, name, history);
            let rows = Snapshot::take(&self.database).rows;

            let run = self.verify_cluster(version, name, history);
            let context = format!("{name} on {version}: {outcome:?}\n{rows}\n{run:?}");
            let report = run.json();
            let binlogs = &report["clusters"][0]["backups"][0]["restorability"]["binlogs"][0];
            if outcome.is_ok() && rows == history.end.rows {
                let replayed = rows.lines().count() - history.backup.rows.lines().count();
                assert_eq!(run.code, SUCCESS, "{context}");
                assert_eq!(binlogs["state"], "continuous", "{context}");
                assert_eq!(binlogs["transactions"], replayed, "{context}");
                continue;
            }

            assert_eq!(run.code, FOUND, "{context}");
            assert_eq!(binlogs["state"], "unusable", "{context}");
            // Only this obstacle makes the recoverer report an error.
            assert_eq!(
                outcome.is_err(),
                binlogs["cause"] == "no-own-transaction",
                "{context}"
            );

            let url = format!("{}/{BUCKET}/{name}", self.storage.endpoint());
            let by_url = Run::from_command(self.verify_command().args(["--url", &url]));
            assert_eq!(by_url.json()["verdict"], "not-checked", "{context}");
            broken.push(*name);
        }
        broken
    }

    fn recover(
        &self,
        program: &'static str,
        folder: &str,
        history: &History,
    ) -> Result<(), String> {
        let endpoint = self.storage.endpoint();
        let variables = [
            ("STORAGE_TYPE", "s3"),
            (
                "S3_BUCKET_URL",
                &format!("{BUCKET}/{}", history.backup_path),
            ),
            ("ENDPOINT", &endpoint),
            ("DEFAULT_REGION", "us-east-1"),
            ("ACCESS_KEY_ID", ROOT_USER),
            ("SECRET_ACCESS_KEY", ROOT_SECRET),
            ("PXC_SERVICE", "db-pxc"),
            ("PXC_USER", "xtrabackup"),
            ("PXC_PASS", PASSWORD),
            ("PITR_RECOVERY_TYPE", "latest"),
            (
                "BINLOG_S3_BUCKET_URL",
                &format!("{BUCKET}/{folder}/binlogs"),
            ),
            ("BINLOG_S3_ENDPOINT", &endpoint),
            ("BINLOG_S3_REGION", "us-east-1"),
            ("BINLOG_ACCESS_KEY_ID", ROOT_USER),
            ("BINLOG_SECRET_ACCESS_KEY", ROOT_SECRET),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));

        PitrContainer::new(&self.sandbox, &self.database.address, variables.into())
            .with_programs(program, MYSQL_8_4)
            .recover(&self.sandbox)
    }

    fn verify_cluster(&self, version: &str, folder: &str, history: &History) -> Run {
        let s3 = |path: &str| -> Value {
            json!({
                "endpointUrl": self.storage.endpoint(),
                "bucket": format!("{BUCKET}/{folder}{path}"),
                "region": "us-east-1",
            })
        };
        let cluster = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {"crVersion": version, "backup": {
                "storages": {"binlogs": {"type": "s3", "s3": s3("/binlogs")}},
                "pitr": {"enabled": true, "storageName": "binlogs"},
            }},
        });
        let backup = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": "daily", "namespace": "shop"},
            "spec": {"pxcCluster": "db", "storageName": "full"},
            "status": {
                "state": "Succeeded",
                "destination": format!("s3://{BUCKET}/{}", history.backup_path),
                "s3": s3(""),
            },
        });

        let api = FakeKubeApi::start(vec![cluster, backup, operator_pod(version)]);
        Run::from_command(
            self.verify_command()
                .arg("--kubeconfig")
                .arg(api.kubeconfig_path()),
        )
    }

    fn verify_command(&self) -> Command {
        let mut command = clean_command(&self.sandbox, env!("CARGO_BIN_EXE_leeward"));
        command
            .current_dir(self.sandbox.path())
            .args(["backups", "--verify", "--format", "json"])
            .env("AWS_ACCESS_KEY_ID", ROOT_USER)
            .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
        command
    }
}
