//! The files that a team has in Git, and the clusters that Flux builds from them.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::storage::{BINLOGS, BUCKET, Location, ORIGINAL, SPARE, Storages, TARGET};
use crate::advance::judge::truth::{Destinations, ServerName};
use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::two_sites::SITES;

/// The number of backups that each schedule keeps.
pub(super) const RETENTION: usize = 2;

/// The configuration of a team. It does not change during a calendar.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) binlogs: Option<ServerName>,
    pub(super) reads_secrets: bool,
    /// The hours by which the operator's time zone is ahead of UTC.
    pub(super) zone_hours: i64,
}

impl Setup {
    /// Eight consecutive seeds have each value of each setting.
    pub(super) fn from_seed(seed: u64) -> Self {
        let binlogs = match seed % 3 {
            0 => Some(ORIGINAL),
            1 => None,
            _ => Some(BINLOGS),
        };
        Self {
            binlogs,
            reads_secrets: seed % 4 != 3,
            zone_hours: i64::from(seed % 5 == 2),
        }
    }

    /// Replaces the files of the two sites.
    pub(super) fn write_files(self, repo: &TestRepo, storages: &Storages) {
        let target = |server| {
            json!({
                "type": "s3",
                "endpoint": storages.get(server).endpoint,
                "bucket": BUCKET,
                "region": "us-east-1",
                "credentialsSecret": "keys",
            })
        };
        let config = json!({
            "version": 1,
            "forge": "gitea",
            "readSecrets": self.reads_secrets,
            "targets": {TARGET: target(TARGET), SPARE: target(SPARE)},
            "targetOrder": [TARGET, SPARE],
        });
        repo.write(
            "leeward.yaml",
            &(serde_yaml::to_string(&config).unwrap() + "clusters:\n"),
        );

        std::fs::remove_dir_all(repo.path().join("base")).unwrap();
        for site in SITES {
            repo.write(&format!("{site}/kustomization.yaml"), "resources:\n");
            self.add_cluster(repo, storages, ORIGINAL, site, "db");
        }
    }

    /// Returns a schedule that runs daily at `hour` UTC.
    pub(super) fn schedule(self, name: &str, hour: i64, storage: &str) -> Value {
        let cron = format!("0 {} * * *", hour + self.zone_hours);
        json!({"name": name, "schedule": cron, "keep": RETENTION, "storageName": storage})
    }

    /// Adds a cluster with a nightly backup to `home`. Those of `eu` have a second schedule.
    pub(super) fn add_cluster(
        self,
        repo: &TestRepo,
        storages: &Storages,
        home: ServerName,
        site: &str,
        name: &str,
    ) {
        let storage = |server, folder| {
            let server = if server == ORIGINAL { home } else { server };
            storage_entry(storages, server, &format!("{site}/{name}/{folder}"))
        };
        let mut schedules = vec![self.schedule("nightly", 3, "old")];
        if site == "eu" {
            schedules.push(self.schedule("afternoon", 15, "old"));
        }

        let mut backup = json!({
            "image": "backup",
            "storages": {"old": storage(ORIGINAL, "full")},
            "schedule": schedules,
        });
        if let Some(server) = self.binlogs {
            backup["storages"]["binlogs"] = storage(server, "binlogs");
            backup["pitr"] = json!({"enabled": true, "storageName": "binlogs"});
        }
        let cluster = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBCluster",
            "metadata": {"name": name, "namespace": "shop"},
            "spec": {"crVersion": "1.20.0", "pxc": {"image": "pxc:8.0.1"}, "backup": backup},
        });

        repo.write(
            &format!("{site}/{name}.yaml"),
            &serde_yaml::to_string(&cluster).unwrap(),
        );
        repo.replace(
            &format!("{site}/kustomization.yaml"),
            "resources:\n",
            &format!("resources:\n  - {name}.yaml\n"),
        );
        repo.append(
            "leeward.yaml",
            &format!("  '{site}:shop/{name}': {{context: {site}}}\n"),
        );
    }
}

pub(super) fn storage_entry(storages: &Storages, server: ServerName, folder: &str) -> Value {
    json!({"type": "s3", "s3": {
        "endpointUrl": storages.get(server).endpoint,
        "bucket": format!("{BUCKET}/{folder}"),
        "region": "us-east-1",
        "credentialsSecret": "keys",
    }})
}

/// Edits `spec.backup` in a manifest of the work tree.
pub(super) fn edit_backup(repo: &TestRepo, file: &str, edit: impl FnOnce(&mut Value)) {
    let mut cluster: Value = serde_yaml::from_str(&repo.read(file)).unwrap();
    edit(&mut cluster["spec"]["backup"]);
    repo.write(file, &serde_yaml::to_string(&cluster).unwrap());
}

/// A cluster as `kustomize` builds it.
#[derive(Clone, PartialEq)]
pub(super) struct Manifest {
    pub(super) site: &'static str,
    pub(super) object: Value,
    pub(super) destinations: Destinations,
    pub(super) binlogs: Option<Location>,
    pub(super) has_incident: bool,
}

impl Manifest {
    pub(super) fn schedules(&self) -> &[Value] {
        self.object["spec"]["backup"]["schedule"]
            .as_array()
            .unwrap()
    }

    pub(super) fn name(&self) -> &str {
        self.object["metadata"]["name"].as_str().unwrap()
    }
}

/// Builds the clusters of a work tree, by names such as `eu:shop/db`.
pub(super) fn build(repo: &TestRepo, storages: &Storages) -> BTreeMap<String, Manifest> {
    let mut manifests = BTreeMap::new();
    for site in SITES {
        let root = repo.path().join(site);
        for document in kustomize_build(&root).split("\n---\n") {
            let object: Value = serde_yaml::from_str(document).unwrap();
            let spec = &object["spec"]["backup"];
            let binlogs = (spec["pitr"]["enabled"] == true)
                .then(|| storages.locate(&object, &spec["pitr"]["storageName"]));
            let destinations = Destinations {
                backups: storages
                    .locate(&object, &spec["schedule"][0]["storageName"])
                    .server,
                binlogs: binlogs.as_ref().map(|location| location.server),
            };

            let manifest = Manifest {
                site,
                object,
                destinations,
                binlogs,
                has_incident: root.join("recovery").exists(),
            };
            manifests.insert(format!("{site}:shop/{}", manifest.name()), manifest);
        }
    }
    manifests
}
