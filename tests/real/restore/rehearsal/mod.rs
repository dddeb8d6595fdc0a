//! Compares the answer of `check` with what the real operator does with the printed Restore.

mod cases;
mod outcome;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::json::merge_patch;
use crate::support::readiness::problems;
use crate::support::repo::{Run, TestRepo};
use crate::support::restore::printed_restore;
use crate::support::stored_backup::BackupFiles;
use crate::testbed::Testbed;
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use cases::{Case, Connection};

const PARALLEL_CASES: usize = 4;
/// The time in one state after which a Restore that `check` has doubted counts as hanging.
const STALL: Duration = Duration::from_secs(75);

struct Storages<'a> {
    testbed: &'a Testbed,
    servers: BTreeMap<&'static str, S3Server>,
    /// The entries of each Secret.
    secrets: BTreeMap<String, Value>,
}

pub(crate) fn check_is_ready_exactly_if_the_restore_succeeds(testbed: &Testbed) {
    let storages = Storages::start(testbed);
    let queue = Mutex::new([cases::versions(), cases::certificates(), cases::secrets()].concat());
    let next_case = || queue.lock().unwrap().pop();
    let disagreements = Mutex::new(Vec::new());
    let compare = |case: Case| {
        let disagreement = storages.compare(&case).err();
        disagreements.lock().unwrap().extend(disagreement);
    };

    std::thread::scope(|scope| {
        for _ in 0..PARALLEL_CASES {
            scope.spawn(|| std::iter::from_fn(next_case).for_each(compare));
        }
    });
    // While the operator waits for a volume claim, every other Restore would seem to hang.
    cases::volumes().into_iter().for_each(compare);

    let disagreements = disagreements.into_inner().unwrap();
    assert!(disagreements.is_empty(), "{}", disagreements.join("\n\n"));
}

impl<'a> Storages<'a> {
    fn start(testbed: &'a Testbed) -> Self {
        let keys = json!({"AWS_ACCESS_KEY_ID": ROOT_USER, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET});
        let mut secrets = BTreeMap::from([("keys".to_owned(), keys)]);
        let mut servers = BTreeMap::from([(
            "plain",
            testbed.start_s3("rehearsal-plain", S3Options::default()),
        )]);

        let mut both_cas = String::new();
        for (name, process) in [("a", "rehearsal-a"), ("b", "rehearsal-b")] {
            let folder = testbed.folder(&format!("{process}-ca"));
            let authority = TestCa::named(&folder, process);
            let certificate =
                Some(authority.issue_server_certificate(&["127.0.0.1"], Validity::Current));
            servers.insert(
                name,
                testbed.start_s3(
                    process,
                    S3Options {
                        certificate,
                        ..S3Options::default()
                    },
                ),
            );

            let pem = std::fs::read_to_string(folder.join("ca.crt")).unwrap();
            both_cas.push_str(&pem);
            secrets.insert(format!("ca-{name}"), json!({"ca.crt": pem}));
        }
        secrets.insert("ca-both".to_owned(), json!({"ca.crt": both_cas}));

        for server in servers.values() {
            server.create_bucket("pxc").unwrap();
        }
        Self {
            testbed,
            servers,
            secrets,
        }
    }

    fn compare(&self, case: &Case) -> Result<(), String> {
        let mut pxc = self.deploy(case);
        let replays = pxc.manifest["spec"]["backup"]["pitr"]["enabled"] == true;
        self.back_up(&pxc, case);

        pxc.patch_backup_spec(&case.later_settings);
        merge_patch(&mut pxc.manifest["spec"]["backup"], &case.later_settings);
        if let Some(name) = case.lost_secret {
            pxc.run_shell(&format!(
                "kubectl -n {} delete secret {name}",
                pxc.namespace
            ));
        }

        let entry = self.check(&pxc);
        let is_ready = entry["restore"] == "ready";
        let file = printed_restore(&pxc.namespace, if replays { "minio-binlogs" } else { "" });
        let outcome = outcome::run_restore(
            &pxc,
            &file,
            replays,
            if is_ready { START_TIMEOUT } else { STALL },
        );

        let summary = format!(
            "{case:?}\n  check: {} {:?}\n  operator: {outcome:?}",
            entry["restore"],
            problems(&entry)
        );
        println!("{summary}");
        let expected = if outcome.is_ok() {
            "ready"
        } else {
            "not-ready"
        };
        if entry["restore"] == expected {
            Ok(())
        } else {
            Err(format!("{summary}\n{entry}"))
        }
    }

    fn server(&self, connection: Connection) -> &S3Server {
        match connection {
            Connection::Plain => &self.servers["plain"],
            Connection::Ca(name, _) | Connection::Unverified(name) => &self.servers[name],
        }
    }

    fn deploy(&self, case: &Case) -> PxcCluster<'a> {
        let one_node = json!({"pxc": {"size": 1}, "haproxy": {"size": 1}, "unsafeFlags": {"pxcSize": true, "proxySize": true}});
        let mut pxc = PxcCluster::new(self.testbed, &one_node);
        for (name, connection) in [("minio", case.full), ("minio-binlogs", case.logs)] {
            let storage = &mut pxc.manifest["spec"]["backup"]["storages"][name];
            storage["s3"]["endpointUrl"] = self.server(connection).endpoint().into();
            storage["s3"]["bucket"] = format!("pxc/{}/{name}", pxc.namespace).into();
            match connection {
                Connection::Plain => {}
                Connection::Ca(_, secret) => {
                    storage["s3"]["caBundle"] = json!({"name": secret, "key": "ca.crt"});
                }
                Connection::Unverified(_) => storage["verifyTLS"] = false.into(),
            }
        }
        merge_patch(&mut pxc.manifest["spec"], &case.settings);

        let secrets = self.secrets.iter().map(|(name, entries)| {
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": pxc.namespace}, "stringData": entries})
        });
        let items: Vec<Value> = secrets.chain([pxc.manifest.clone()]).collect();
        let list = json!({"apiVersion": "v1", "kind": "List", "items": items});
        pxc.operator.kubernetes.apply(&list.to_string()).unwrap();
        pxc.wait_until_reconciled();
        pxc
    }

    fn back_up(&self, pxc: &PxcCluster<'_>, case: &Case) {
        pxc.create_backup("first", "minio");
        let backup = pxc.complete_backup("first");
        let destination = backup["status"]["destination"].as_str().unwrap();
        let objects = BackupFiles::new(100).objects(destination.strip_prefix("s3://pxc/").unwrap());
        self.server(case.full).put_all("pxc", &objects).unwrap();
        pxc.upload_binlog(self.server(case.logs), "minio-binlogs", "1-150");
    }

    /// Returns the cluster's entry in the report of `check`.
    fn check(&self, pxc: &PxcCluster<'_>) -> Value {
        let kubernetes = &pxc.operator.kubernetes;
        let context = kubernetes.kubectl(&["config", "current-context"]).unwrap();
        let settings = json!({"context": context.trim(), "operatorVersion": "1.20.0"});
        let config = json!({"version": 1, "notWatched": ["*"], "clusters": {format!("{}/db", pxc.namespace): settings}});

        let repo = TestRepo::empty();
        repo.write("leeward.yaml", &config.to_string());
        repo.write("pxc/kustomization.yaml", "resources: [db.yaml]\n");
        repo.write(
            "pxc/db.yaml",
            &serde_yaml::to_string(&pxc.manifest).unwrap(),
        );
        repo.commit("Add the cluster");

        let mut command = self.testbed.leeward(&repo.path());
        command
            .args(["check", "--read-secrets", "--format=json"])
            .env("KUBECONFIG", kubernetes.kubeconfig());
        Run::from_output(command.output().unwrap()).json()["clusters"][0].take()
    }
}
