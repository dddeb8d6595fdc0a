//! The repository of [`TwoSites`] with a fake API server for each site.

use serde_json::{Value, json};

use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::FakeS3;
use crate::support::two_sites::{self, CLUSTER, CONTEXTS, TwoSites};

/// The address of the storages `old` and `old-binlogs` in the fixture.
const FIXTURE_ENDPOINT: &str = "http://127.0.0.1:1";

pub(crate) struct LiveSites {
    pub(crate) sites: TwoSites,
    /// The API servers of `eu` and `us`.
    pub(crate) apis: [FakeKubeApi; 2],
    /// The live `shop/db`, which is the same on both sites.
    pub(crate) cluster: Value,
    /// The server of the target `new`.
    pub(crate) target: FakeS3,
}

impl LiveSites {
    /// Starts two sites whose clusters back up to `endpoint`. There are no Backups yet.
    pub(crate) fn start(endpoint: &str) -> Self {
        let target = FakeS3::start();
        let files = two_sites::files(CONTEXTS).into_iter().map(|(path, text)| {
            let text = text.replace("http://127.0.0.1:2'", &format!("{}'", target.endpoint()));
            let fixture = format!("{FIXTURE_ENDPOINT}'");
            (path, text.replace(&fixture, &format!("{endpoint}'")))
        });
        let mut repo = TestRepo::with_files(files);

        let mut cluster: Value =
            serde_yaml::from_str(&CLUSTER.replace(FIXTURE_ENDPOINT, endpoint)).unwrap();
        cluster["status"] = json!({"state": "ready"});
        let apis = [(); 2].map(|()| FakeKubeApi::start(vec![cluster.clone()]));

        let kubeconfig = repo.temp_dir().join("kubeconfig");
        let merged = two_sites::merge_kubeconfigs(apis.each_ref().map(FakeKubeApi::kubeconfig));
        std::fs::write(&kubeconfig, merged).unwrap();
        repo.set_env("KUBECONFIG", kubeconfig.to_str().unwrap());

        Self {
            sites: TwoSites { repo },
            apis,
            cluster,
            target,
        }
    }

    /// Returns a successful Backup of `shop/db` from this day of November.
    pub(crate) fn backup(&self, name: &str, storage: &str, day: u8) -> Value {
        let mut backup = two_sites::succeeded_backup(&self.cluster, storage);
        backup["metadata"]["name"] = name.into();
        backup["metadata"]["creationTimestamp"] = format!("2026-11-{day}T03:00:00Z").into();
        backup["metadata"]["finalizers"] = json!(["percona.com/delete-backup"]);
        backup["metadata"]["labels"] = json!({"percona.com/backup-ancestor": "1a2b3-daily", "percona.com/backup-type": "cron"});
        backup["status"]["completed"] = format!("2026-11-{day}T03:07:00Z").into();
        backup
    }

    /// Runs leeward with the arguments in `line`, which are separated by spaces.
    pub(crate) fn run(&self, line: &str) -> Run {
        let args: Vec<&str> = line.split_whitespace().collect();
        self.sites.repo.leeward(&args)
    }
}
