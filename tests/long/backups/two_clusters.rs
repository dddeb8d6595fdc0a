//! Two clusters `shop/db` with a backup and binlogs each. Tests change `us`, and `eu` has to stay
//! healthy.

use serde_json::Value;

use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::object_store::ObjectStore;
use crate::support::repo::Run;
use crate::support::s3::KEY_VARIABLES;
use crate::support::stored_backup::{BackupFiles, binlog_with_set, expand_uuids};
use crate::support::stored_sites::StoredSites;

pub(super) const BACKUP: &str = "us/full/db-2026-11-22-08:00:00-full";
pub(super) const HEALTHY_BINLOGS: [(&str, &str); 2] =
    [("07:59", "OWN:90-120"), ("09:00", "OWN:121-150")];

pub(super) struct TwoClusters {
    stored: StoredSites,
    /// The keys of the binlogs of `us`.
    pub(super) binlogs: Vec<String>,
}

impl TwoClusters {
    pub(super) fn healthy() -> Self {
        Self::new(&BackupFiles::with_set("OWN:1-100"), &HEALTHY_BINLOGS)
    }

    /// Gives `us` a backup of 08:00, and binlogs by their start and their GTID set.
    pub(super) fn new(backup: &BackupFiles, binlogs: &[(&str, &str)]) -> Self {
        let stored = StoredSites::start();
        stored.site("eu").add_backup("daily", "08:00", 100);
        stored.site("eu").add_binlog("09:00", "90-150");

        let us = stored.site("us");
        us.add_backup("daily", "08:00", 100);
        us.old.put("pxc", backup.objects(BACKUP));
        let mut keys = Vec::new();
        for (time, set) in binlogs {
            let start = format!("2026-11-22T{time}:00Z");
            let objects = binlog_with_set("us/binlogs", &start, &expand_uuids(set));
            keys.extend(objects.keys().next().cloned());
            us.old.put("pxc", objects);
        }
        Self {
            stored,
            binlogs: keys,
        }
    }

    pub(super) fn store(&self) -> &ObjectStore {
        self.stored.site("us").old
    }

    pub(super) fn delete(&self, prefix: &str) {
        self.store().change("pxc", |objects| {
            objects.retain(|key, _| !key.starts_with(prefix));
        });
    }

    pub(super) fn verify_url(&self, flags: &[&str]) -> Run {
        let url = format!("{}/pxc/us", self.store().endpoint());
        let command = ["backups", "--verify", "--format", "json", "--url", &url];
        self.stored
            .sites
            .repo
            .leeward_with_env(&[&command, flags].concat(), &KEY_VARIABLES)
    }

    /// Returns the states of `us` with the `crVersion`s 1.18, 1.19 and 1.20, and with `--url`.
    pub(super) fn states(&self) -> Vec<String> {
        let mut states = Vec::new();
        for version in ["1.18.0", "1.19.0", "1.20.0"] {
            self.stored.site("us").set_cr_version(version);
            let run =
                self.stored
                    .leeward(&["backups", "--verify", "--read-secrets", "--format", "json"]);
            assert_eq!(find_cluster(&run, "eu:shop/db")["verdict"], "passed");
            states.push(state(&run, "us:shop/db"));
        }
        states.push(state(&self.verify_url(&[]), "db"));
        states
    }
}

pub(super) fn find_cluster(run: &Run, name: &str) -> Value {
    let report = run.json();
    let mut clusters = report["clusters"].as_array().unwrap().iter();
    let cluster = clusters.find(|cluster| cluster["cluster"] == name);
    cluster.unwrap_or_else(|| panic!("{run:?}")).clone()
}

/// Returns the state of the data unless it is complete, or else the state or the obstacle of the
/// binlogs. Asserts that the exit code fits.
fn state(run: &Run, name: &str) -> String {
    let cluster = find_cluster(run, name);
    let result = &cluster["backups"][0]["restorability"];
    let binlogs = &result["binlogs"][0];
    let state = match result["data"]["state"].as_str().unwrap() {
        "complete" => binlogs
            .get("cause")
            .unwrap_or(&binlogs["state"])
            .as_str()
            .unwrap(),
        "not-checked" => "data-not-checked",
        other => other,
    };

    let exit_code = match state {
        "continuous" => SUCCESS,
        "not-checked" | "data-not-checked" => EXTERNAL,
        _ => FOUND,
    };
    assert_eq!(run.code, exit_code, "{run:?}");
    state.to_owned()
}
