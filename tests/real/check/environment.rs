//! Two API servers with a cluster `shop/db` each, their storage `old`, and the TLS target `new`.
//!
//! No operator runs: the test uploads each backup and writes its status. leeward has only the rights
//! that `leeward rbac` grants.

use std::path::PathBuf;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::support::exit_code::{FOUND, SUCCESS};
use crate::support::readiness::{problems, site_entry};
use crate::support::repo::Run;
use crate::support::stored_backup::{BackupFiles, binlog, gtid_cache};
use crate::support::two_sites::{CLUSTER, NO_CONTEXTS, SITES, TwoSites, merge_kubeconfigs};
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

pub(super) struct CheckEnv<'a> {
    pub(super) testbed: &'a Testbed,
    pub(super) sites: TwoSites,
    pub(super) old: S3Server,
    pub(super) new: S3Server,
    pub(super) authority: TestCa,
    pub(super) ca_file: PathBuf,
    pub(super) eu: ControlPlane,
    pub(super) us: ControlPlane,
}

#[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
pub(super) fn in_minutes(minutes: i64) -> Timestamp {
    let now = Timestamp::from_second(Timestamp::now().as_second()).unwrap();
    now + SignedDuration::from_mins(minutes)
}

impl<'a> CheckEnv<'a> {
    /// Returns a setup that lacks only backups. The names of the servers must be unique.
    pub(super) fn start(testbed: &'a Testbed, [old, new]: [&'static str; 2]) -> Self {
        let ca_folder = testbed.folder(&format!("{new}-ca"));
        let authority = TestCa::new(&ca_folder);
        let options = S3Options {
            certificate: Some(
                authority.issue_server_certificate(&["127.0.0.1"], Validity::Current),
            ),
            ..S3Options::default()
        };
        let [eu, us] = SITES.map(|_| ControlPlane::start(&Arc::new(Sandbox::new())).unwrap());
        let env = Self {
            testbed,
            sites: TwoSites::new(NO_CONTEXTS),
            old: testbed.start_s3(old, S3Options::default()),
            new: testbed.start_s3(new, options),
            authority,
            ca_file: ca_folder.join("ca.crt"),
            eu,
            us,
        };
        env.old.create_bucket("pxc").unwrap();
        env.new.create_bucket("spare").unwrap();

        env.write_repository();
        let kubeconfig = merge_kubeconfigs(SITES.map(|site| env.deploy(site)));
        env.sites.repo.write("../kubeconfig", &kubeconfig);
        env
    }

    fn write_repository(&self) {
        let repo = &self.sites.repo;
        // No backup becomes due while the test runs.
        let cron = in_minutes(12 * 60).strftime("0 %-H * * *").to_string();
        for site in SITES {
            self.sites.unshare_base(site);
            let manifest = CLUSTER
                .replace("http://127.0.0.1:1", &self.old.endpoint())
                .replace("bucket: pxc/", &format!("bucket: pxc/{site}/"))
                .replace("0 3 * * *", &cron);
            repo.write(&format!("{site}/db.yaml"), &manifest);
        }
        repo.git(&["rm", "-qr", "base"]);

        let config = json!({
            "version": 1,
            "readSecrets": true,
            "targets": {
                "new": {
                    "type": "s3", "endpoint": self.new.endpoint(), "bucket": "spare",
                    "credentialsSecret": "new-keys", "ca": {"secret": "new-ca", "key": "ca.crt"},
                },
                "nas": {"type": "filesystem", "size": "1Gi", "storageClass": "nfs"},
                "disk": {"type": "filesystem", "size": "1Gi"},
            },
            "clusters": {
                "eu:shop/db": {"context": "eu", "operatorVersion": "1.20.0"},
                "us:shop/db": {"context": "us", "operatorVersion": "1.20.0"},
            },
        });
        repo.write("leeward.yaml", &config.to_string());
        repo.commit("Use the real servers");
    }

    /// Applies the objects of a site, and returns the kubeconfig of leeward's service account.
    fn deploy(&self, site: &str) -> String {
        let kubernetes = self.site(site);
        pxc_objects::install_crds(kubernetes);
        kubernetes.create_namespace("shop").unwrap();
        kubernetes
            .apply(&self.sites.repo.read(&format!("{site}/db.yaml")))
            .unwrap();
        let status = r#"--patch={"status": {"state": "ready"}}"#;
        kubernetes
            .kubectl(&[
                "patch",
                "pxc/db",
                "-n",
                "shop",
                "--subresource=status",
                "--type=merge",
                status,
            ])
            .unwrap();
        self.set_key(site, "keys", ROOT_USER, ROOT_SECRET);
        self.set_key(site, "new-keys", ROOT_USER, ROOT_SECRET);
        self.set_secret(site, "new-ca", &json!({"ca.crt": self.ca_pem()}));

        let roles = self
            .leeward(&format!("rbac --account advance --context {site}"))
            .success();
        kubernetes.apply(&roles.stdout).unwrap();
        let account = "--as=system:serviceaccount:leeward:leeward-advance";
        let read_secret = || kubernetes.kubectl(&["get", "secret/keys", "-n", "shop", account]);
        wait_until(std::time::Duration::from_mins(1), read_secret).unwrap();

        let token = kubernetes.kubectl(&["create", "token", "leeward-advance", "-n", "leeward"]);
        let text = std::fs::read_to_string(kubernetes.kubeconfig()).unwrap();
        let mut kubeconfig: Value = serde_yaml::from_str(&text).unwrap();
        kubeconfig["users"][0]["user"] = json!({"token": token.unwrap().trim()});
        kubeconfig.to_string()
    }

    fn site(&self, name: &str) -> &ControlPlane {
        if name == "eu" { &self.eu } else { &self.us }
    }

    pub(super) fn ca_pem(&self) -> String {
        std::fs::read_to_string(&self.ca_file).unwrap()
    }

    pub(super) fn set_key(&self, site: &str, secret: &str, access_key: &str, secret_key: &str) {
        let entries = json!({"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key});
        self.set_secret(site, secret, &entries);
    }

    pub(super) fn set_secret(&self, site: &str, name: &str, entries: &Value) {
        let secret = json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "shop"},
            "stringData": entries,
        });
        let replace = ["replace", "--force", "-f", "-"];
        self.site(site)
            .kubectl_with_input(&replace, &secret.to_string())
            .unwrap();
    }

    /// Adds a successful Backup, and returns its path in the bucket.
    pub(super) fn back_up(&self, site: &str, minutes_ago: i64, last_transaction: u64) -> String {
        let time = in_minutes(-minutes_ago);
        let path = format!("{site}/full/db-{}-full", time.strftime("%F-%T"));
        self.old
            .put_all("pxc", &BackupFiles::new(last_transaction).objects(&path))
            .unwrap();

        let backup = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": format!("until-{last_transaction}"), "namespace": "shop"},
            "spec": {"pxcCluster": "db", "storageName": "old"},
            "status": {"state": "Succeeded", "completed": time, "destination": format!("s3://pxc/{path}")},
        });
        pxc_objects::create_backup(self.site(site), &backup);
        path
    }

    pub(super) fn add_binlog(&self, site: &str, minutes_ago: i64, transactions: &str) {
        let start = in_minutes(-minutes_ago).to_string();
        let objects = binlog(&format!("{site}/binlogs"), &start, transactions);
        self.old.put_all("pxc", &objects).unwrap();
    }

    /// Does what a running collector does in each cycle. Without it, `check` stops saying `ready`
    /// after six minutes.
    pub(super) fn write_gtid_caches(&self) {
        for site in SITES {
            let cache = gtid_cache(&format!("{site}/binlogs"));
            self.old.put_all("pxc", &cache).unwrap();
        }
    }

    pub(super) fn leeward(&self, line: &str) -> Run {
        let repo = &self.sites.repo;
        let mut command = self.testbed.leeward(&repo.path());
        command
            .args(line.split_whitespace())
            .env("KUBECONFIG", repo.temp_dir().join("kubeconfig"))
            .envs([
                ("MINIO_ROOT_USER", ROOT_USER),
                ("MINIO_ROOT_PASSWORD", ROOT_SECRET),
            ]);

        let run = Run::from_output(command.output().unwrap());
        for secret in [ROOT_USER, ROOT_SECRET, "sesame"] {
            assert!(!format!("{run:?}").contains(secret), "{run:?}");
        }
        run
    }

    #[track_caller]
    pub(super) fn check(&self, flags: &str, exit_code: i32) -> Value {
        let run = self.leeward(&format!("check --verbose --format json {flags}"));
        assert_eq!(run.code, exit_code, "{}{}", run.stdout, run.stderr);
        run.json()
    }

    #[track_caller]
    pub(super) fn expect_ready(&self, flags: &str) -> Value {
        let report = self.check(flags, SUCCESS);
        assert_eq!(report["state"], "ready", "{report:#}");
        report
    }

    /// Asserts that `us` has exactly this problem, and that `eu` is ready.
    #[track_caller]
    pub(super) fn expect_in_us(&self, flags: &str, problem: &str) {
        let report = self.check(flags, FOUND);
        assert_eq!(problems(site_entry(&report, "us")), [problem], "{report:#}");
        assert_eq!(site_entry(&report, "eu")["state"], "ready", "{report:#}");
    }

    #[track_caller]
    pub(super) fn expect_in_both(&self, flags: &str, expected: &[&str]) {
        let report = self.check(flags, FOUND);
        for site in SITES {
            assert_eq!(problems(site_entry(&report, site)), expected, "{report:#}");
        }
    }
}
