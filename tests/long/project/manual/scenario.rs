//! The two sites on which the manual's commands run, and the events between those commands.
//!
//! The repository is that of the demo. kustomize and Helm decide what a merge deploys. The servers
//! are fakes, and the pages show example addresses in their place.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_adapters::forge::ForgeKind;
use regex::Regex;
use serde_json::{Value, json};

use super::storage::{Fault, Storage};
use super::transcript::Terminal;
use super::{flux, project_path, read};
use crate::advance::refused_key::{add_encrypted_secrets, apply_secrets, equip_job};
use crate::support::advance::site::Site;
use crate::support::advance::world::World;
use crate::support::drill;
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::repo::{TestRepo, search_path_with_leeward};
use crate::support::stored_backup::{BackupFiles, binlog_until};
use crate::support::stored_sites::operator_pod;
use crate::support::two_sites::SITES;

const START: &str = "2026-11-19T23:00:00Z";
const MINUTES_PER_DAY: i64 = 24 * 60;

pub(super) struct Scenario {
    world: World,
    minio_a: Storage,
    minio_b: Storage,
    /// The time up to which each folder has binlogs.
    collected_until: BTreeMap<String, Timestamp>,
    /// Whether the next command has to end with an error.
    expects_error: bool,
}

impl Terminal for Scenario {
    fn run(&mut self, script: &str) -> String {
        let local = &self.world.hosted.local;
        let script = format!("exec 2>&1\n{}", self.with_real_addresses(script));
        // The stand-in for sops is beside the repository.
        let path = format!(
            "{}:{}",
            local.temp_dir().display(),
            search_path_with_leeward().display()
        );
        let now = self.world.now.to_string();

        let run = run_without_leak(
            local
                .shell_command(&script)
                .env("PATH", path)
                .env("LEEWARD_NOW", &now)
                .env("GIT_COMMITTER_DATE", &now),
        );
        let has_error = run.stdout.lines().any(|line| line.starts_with("error:"));
        let has_failed = has_error || ![SUCCESS, FOUND, EXTERNAL].contains(&run.code);
        assert_eq!(
            has_failed,
            std::mem::take(&mut self.expects_error),
            "{script}\n{}",
            run.stdout
        );
        self.world.date_new_backups();
        self.with_example_values(&run.stdout)
    }

    fn play(&mut self, event: &str) {
        match event {
            "start again" => *self = Self::start(),
            "the next command fails" => self.expects_error = true,
            "minio-a fails" => self.minio_a.set_fault(Some(Fault::Down)),
            "minio-a refuses the key" => self.minio_a.set_fault(Some(Fault::FirstKeyDisabled)),
            "minio-a returns" => self.minio_a.set_fault(None),
            "nightly backup" => self.run_nightly_backup(),
            "advance" => drop(self.run("leeward advance")),
            "merge" => {
                self.world.merge(&self.world.only_open_pull());
                self.run("git pull --quiet --prune origin main && git fetch --quiet --prune");
                self.deploy();
            }
            "push" => {
                self.run("git add --all && git commit --message Edit && git push origin main");
                self.world.person.git(&["pull", "--quiet"]);
                self.deploy();
            }
            "delete the backups on minio-b" => self.empty_target(),
            "add SOPS Secrets" => add_encrypted_secrets(&self.world.hosted.local),
            "set up drills" => {
                for site in &self.world.sites {
                    drill::create_namespace(&site.api, site.api.objects("secrets").remove(0));
                    drill::play_controllers(&site.api, "missing:\npassed\n");
                }
            }
            _ => self.pass_minutes(
                event
                    .strip_suffix(" minutes")
                    .expect(event)
                    .parse()
                    .unwrap(),
            ),
        }
    }
}

impl Scenario {
    /// Starts on the morning after two nightly backups to `minio-a`.
    pub(super) fn start() -> Self {
        let minio_a = Storage::start("https://minio.a.example:9000", "pxc");
        let minio_b = Storage::start("https://minio.b.example:9000", "pxc-dr");
        let mut world = World::on_forge(ForgeKind::Gitea, |repo| {
            write_files(repo, [&minio_a, &minio_b]);
        });
        world.now = START.parse().unwrap();
        equip_job(&mut world, &minio_a.store.endpoint());
        world.sites.iter().for_each(equip_site);

        let mut scenario = Self {
            world,
            minio_a,
            minio_b,
            collected_until: BTreeMap::new(),
            expects_error: false,
        };
        scenario.deploy();
        scenario.run_nightly_backup();
        scenario.run_nightly_backup();
        scenario.pass_minutes(9 * 60);
        scenario
    }

    fn storages(&self) -> [&Storage; 2] {
        [&self.minio_a, &self.minio_b]
    }

    fn find_storage(&self, s3: &Value) -> Option<&Storage> {
        let mut storages = self.storages().into_iter();
        storages.find(|storage| s3["endpointUrl"] == storage.store.endpoint())
    }

    fn with_real_addresses(&self, text: &str) -> String {
        with_real_addresses(text, self.storages())
    }

    /// Replaces the addresses and commit ids, which differ in each run.
    fn with_example_values(&self, output: &str) -> String {
        let servers = self
            .storages()
            .map(|storage| (storage.store.endpoint(), storage.example_url));
        let forge = (
            self.world.hosted.forge.server.url(),
            "https://git.example.com",
        );

        let mut output = output.replace("https://forge/", "https://git.example.com/o/r/pulls/");
        for (real, example) in servers.into_iter().chain([forge]) {
            output = output.replace(&real, example).replace(
                real.trim_start_matches("http://"),
                example.trim_start_matches("https://"),
            );
        }
        let api_server = Regex::new(r"http://127\.0\.0\.1:\d+").unwrap();
        let output = api_server.replace_all(&output, "https://k8s.example");
        let commit_id = Regex::new(r"(?<before>[ (`])[0-9a-f]{7,12}\b").unwrap();
        commit_id
            .replace_all(&output, "${before}1a2b3c4")
            .replace("/o/r", "/dba/gitops")
    }

    fn deploy(&mut self) {
        self.world.apply();
        if self.world.person.path().join("eu/keys.yaml").exists() {
            apply_secrets(&self.world);
        }
        for site in &self.world.sites {
            flux::record_reconciliation(site, &self.world.person, self.world.now);
        }
        self.pass_minutes(3);
    }

    fn run_nightly_backup(&mut self) {
        let minute_of_day = self.world.now.as_second() / 60 % MINUTES_PER_DAY;
        self.pass_minutes(MINUTES_PER_DAY - minute_of_day);
        for site in &self.world.sites {
            let schedule = &site.backup_spec()["schedule"][0];
            let ancestor = format!("1a2b3-{}", schedule["name"].as_str().unwrap());
            site.api.put(json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterBackup",
                "metadata": {
                    "name": self.world.now.strftime("cron-db-%Y%m%d").to_string(),
                    "namespace": "shop",
                    "labels": {"percona.com/backup-ancestor": ancestor},
                    "finalizers": ["percona.com/delete-backup"],
                },
                "spec": {"pxcCluster": "db", "storageName": schedule["storageName"]},
            }));
        }
        self.pass_minutes(10);
    }

    /// Lets time pass. New Backups end after a minute, and the collectors upload until the end.
    fn pass_minutes(&mut self, minutes: i64) {
        self.world.pass_minutes(1);
        for site in &self.world.sites {
            self.finish_backups(site);
        }

        self.world.pass_minutes(minutes - 1);
        let folders = self
            .world
            .sites
            .each_ref()
            .map(|site| self.upload_binlog(site));
        for folder in folders.into_iter().flatten() {
            self.collected_until.insert(folder, self.world.now);
        }
        for storage in self.storages() {
            storage.store.set_clock(self.world.now);
        }
    }

    fn finish_backups(&self, site: &Site) {
        let now = self.world.now;
        site.run_backups(now, |s3| {
            self.find_storage(s3)?.upload_error(site.has_first_key())
        });

        for mut backup in site.backups() {
            let status = &mut backup["status"];
            if status["completed"] == now.to_string()
                && let Some(storage) = self.find_storage(&status["s3"])
            {
                let (bucket, folder) = split_location(&status["s3"]);
                let path = format!("{folder}/db-{}-full", now.strftime("%F-%T"));
                let files = BackupFiles::new(transactions_until(now));
                storage.store.put(&bucket, files.objects(&path));
                status["destination"] = format!("s3://{bucket}/{path}").into();
                site.api.put(backup);
            }
        }
    }

    /// Returns the folder, unless the collector is off or fails.
    fn upload_binlog(&self, site: &Site) -> Option<String> {
        let spec = site.backup_spec();
        let s3 = &spec["storages"][spec["pitr"]["storageName"].as_str()?]["s3"];
        let storage = self.find_storage(s3)?;
        if spec["pitr"]["enabled"] != true || storage.upload_error(site.has_first_key()).is_some() {
            return None;
        }

        let (bucket, folder) = split_location(s3);
        let since = self.collected_until.get(&folder).copied();
        let (since, now) = (since.unwrap_or(START.parse().unwrap()), self.world.now);
        let numbers = format!(
            "{}-{}",
            transactions_until(since) + 1,
            transactions_until(now)
        );
        storage.store.put(
            &bucket,
            binlog_until(&folder, &since.to_string(), now, &numbers),
        );
        for mut backup in site.backups() {
            if backup["status"]["completed"].is_string()
                && backup["status"]["s3"]["endpointUrl"] == s3["endpointUrl"]
            {
                backup["status"]["latestRestorableTime"] = json!(now);
                site.api.put(backup);
            }
        }
        Some(folder)
    }

    fn empty_target(&self) {
        self.minio_b.store.change("pxc-dr", BTreeMap::clear);
        for site in &self.world.sites {
            for backup in site.backups() {
                if backup["spec"]["storageName"] == "minio-b" {
                    site.delete_backup(backup["metadata"]["name"].as_str().unwrap());
                }
            }
        }
    }
}

/// Returns the number of transactions. The databases commit one each second.
fn transactions_until(time: Timestamp) -> u64 {
    time.duration_since(START.parse().unwrap())
        .as_secs()
        .unsigned_abs()
}

/// Returns the bucket and the folder of a storage.
fn split_location(s3: &Value) -> (String, String) {
    let location = ["bucket", "prefix"]
        .map(|field| s3[field].as_str().unwrap_or_default())
        .join("/");
    let (bucket, folder) = location.split_once('/').unwrap();
    (bucket.to_owned(), folder.trim_matches('/').to_owned())
}

fn with_real_addresses(text: &str, storages: [&Storage; 2]) -> String {
    storages.iter().fold(text.to_owned(), |text, storage| {
        text.replace(storage.example_url, &storage.store.endpoint())
    })
}

/// Replaces the files of [`World`] with those of the demo.
fn write_files(repo: &TestRepo, storages: [&Storage; 2]) {
    let demo_file =
        |name| with_real_addresses(&read(&project_path("overlays/demo").join(name)), storages);
    let cluster = demo_file("cluster.yaml")
        .replace("crVersion: 1.19.0", "crVersion: 1.20.0")
        .replace("credentialsSecret: minio-a", "credentialsSecret: keys");
    let flux_objects =
        demo_file("flux.yaml").replace("/dba/gitops", "/o/r") + "  decryption: {provider: sops}\n";

    std::fs::remove_dir_all(repo.path().join("base")).unwrap();
    for site in SITES {
        repo.write(
            &format!("{site}/cluster.yaml"),
            &cluster.replace("SITE", site),
        );
        repo.write(
            &format!("{site}/kustomization.yaml"),
            "namespace: shop\nresources:\n  - cluster.yaml\n",
        );
        repo.write(
            &format!("flux/{site}.yaml"),
            &flux_objects.replace("SITE", site),
        );
    }

    let settings = demo_file("leeward.yaml").replace("demo-", "");
    repo.write("leeward.yaml", &settings.replace("github", "gitea"));
}

/// Adds the operator, a default `StorageClass` and the target's Secret.
fn equip_site(site: &Site) {
    site.api.put(operator_pod("1.20.0"));
    site.api.put(json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    }));
    site.api.put(json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "minio-b", "namespace": "shop"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1lLWI=", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
    }));
}
