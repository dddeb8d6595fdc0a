//! A whole incident on two API servers that each run Flux and a cluster `shop/db`. No operator
//! runs: the test writes the status of each Backup.
//!
//! Each API server is a site, `eu` or `us`, with a folder and a kubeconfig context of that name.
//! `us:shop/db` is the cluster in the folder `us`. Backups move from storage `old` to `new` and
//! back.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::exit_code::{FOUND, REFUSED, SUCCESS};
use crate::support::two_sites::{
    CONTEXTS, NO_CONTEXTS, SITES, files, merge_kubeconfigs, succeeded_backup,
};
use crate::testbed::flux::FluxControllers;
use crate::testbed::gitea::GiteaRepo;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::{Testbed, pxc_objects};

struct FluxSite {
    // Dropped first, because it is a client of the API server.
    flux: FluxControllers,
    kubernetes: Arc<ControlPlane>,
}

impl FluxSite {
    fn start(repository: &GiteaRepo<'_>, folder: &str) -> Self {
        let sandbox = Arc::new(Sandbox::new());
        let kubernetes = Arc::new(ControlPlane::start(&sandbox).unwrap());
        pxc_objects::install_crds(&kubernetes);
        kubernetes.create_namespace("shop").unwrap();

        let flux = FluxControllers::start(&sandbox, &kubernetes).unwrap();
        flux.deploy_folders(repository, &[folder], &json!({}))
            .unwrap();
        Self { flux, kubernetes }
    }

    fn cluster(&self) -> Value {
        self.kubernetes.get(&["pxc", "db", "-n", "shop"]).unwrap()
    }

    fn backup_spec(&self) -> Value {
        self.cluster()["spec"]["backup"].take()
    }

    /// Creates a succeeded Backup that is named after its storage.
    fn back_up_to(&self, storage: &str) {
        // A Backup counts only if it is newer than the merge, and both times are in whole seconds.
        std::thread::sleep(Duration::from_secs(1));

        pxc_objects::create_backup(
            &self.kubernetes,
            &succeeded_backup(&self.cluster(), storage),
        );
    }

    /// Deletes the Backup that `back_up_to` created for `storage`.
    fn delete_backup_on(&self, storage: &str) {
        self.kubernetes
            .kubectl(&["delete", "pxc-backup", storage, "-n", "shop"])
            .unwrap();
    }
}

struct TwoSiteIncident<'a> {
    testbed: &'a Testbed,
    repository: &'a GiteaRepo<'a>,
    sites: [&'a FluxSite; 2],
    kubeconfig: PathBuf,
}

impl TwoSiteIncident<'_> {
    /// Runs leeward, asserts its exit code, and returns its JSON report.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> Value {
        let mut leeward = self.testbed.leeward(self.repository.folder());
        leeward
            .args(line.split_whitespace())
            .args(["--format", "json"])
            .env("KUBECONFIG", &self.kubeconfig);
        let output = leeward.output().unwrap();

        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Proposes a stage, merges it, and waits until both sites have applied it.
    #[track_caller]
    fn merge(&self, stage: &str, flags: &[&str]) {
        self.run(
            SUCCESS,
            &format!(
                "propose --incident outage --stage {stage} {}",
                flags.join(" ")
            ),
        );
        self.repository
            .git(&[
                "merge",
                "-q",
                "--ff-only",
                &format!("leeward/outage/{stage}"),
            ])
            .unwrap();

        self.repository
            .git(&["push", "-q", "origin", "main"])
            .unwrap();
        self.wait_for_flux();
    }

    fn wait_for_flux(&self) {
        let revision = self.repository.git(&["rev-parse", "main"]).unwrap();
        for site in self.sites {
            let applied = site.flux.reconcile(self.repository, &revision).unwrap();
            assert_eq!(applied.into_values().collect::<Vec<_>>(), [Ok(())]);
        }
    }
}

pub(crate) fn an_incident_keeps_two_sites_with_the_same_names_apart(testbed: &Testbed) {
    let repository = testbed.gitea().create_repository("sites").unwrap();
    repository.git(&["config", "user.name", "bot"]).unwrap();
    repository
        .git(&["config", "user.email", "bot@example.test"])
        .unwrap();
    let first_commit = repository.push(&files(CONTEXTS), "Add two sites").unwrap();
    let [eu, us] = SITES.map(|root| FluxSite::start(&repository, root));

    let sites = [&eu, &us];
    let kubeconfig = testbed.folder("sites").join("kubeconfig");
    let kubeconfigs =
        sites.map(|site| std::fs::read_to_string(site.kubernetes.kubeconfig()).unwrap());
    std::fs::write(&kubeconfig, merge_kubeconfigs(kubeconfigs)).unwrap();

    let incident = TwoSiteIncident {
        testbed,
        repository: &repository,
        sites,
        kubeconfig,
    };
    incident.wait_for_flux();
    let original = sites.map(FluxSite::backup_spec);

    incident.merge("protect", &["--storage", "old"]);
    // Both clusters have the same name and move to the same bucket. Each needs its own path there,
    // or their backups and binlogs would mix.
    for storage in ["new", "new-binlogs"] {
        assert_ne!(
            eu.backup_spec()["storages"][storage],
            us.backup_spec()["storages"][storage]
        );
    }

    // The context of the other site is refused. Without `--context`, leeward picks the right one.
    incident.run(
        REFUSED,
        "verify --cluster us:shop/db --context eu --test-backup",
    );
    let verdict = incident.run(FOUND, "verify --cluster us:shop/db --wait-timeout 0");
    // There is no backup yet, so `verify` as a whole does not pass. Its third check, `intended`,
    // compares the live cluster with Git, and passes only on the right site.
    let intended_check = &verdict["checks"][2];
    assert_eq!(
        [&intended_check["name"], &intended_check["outcome"]],
        ["intended", "passed"],
        "{verdict}"
    );

    // Each site needs its own backup before each stage.
    for (stage, storage) in [("resume", "new"), ("failback", "old")] {
        eu.back_up_to(storage);
        incident.run(
            SUCCESS,
            &format!("plan --stage {stage} --context eu --cluster eu:shop/db"),
        );
        incident.run(
            REFUSED,
            &format!("plan --stage {stage} --context eu --cluster us:shop/db"),
        );

        us.back_up_to(storage);
        incident.merge(stage, &[]);
        for spec in sites.map(FluxSite::backup_spec) {
            assert_eq!(spec["schedule"][0]["storageName"], storage);
            assert_eq!(spec["pitr"]["storageName"], format!("{storage}-binlogs"));
            assert_eq!(spec["pitr"]["enabled"], true);
        }
    }

    // The Backup of `us` still needs the new storage, with or without configured contexts.
    eu.delete_backup_on("new");
    let without_contexts = testbed.folder("sites").join("leeward.yaml");
    std::fs::write(&without_contexts, &files(NO_CONTEXTS)["leeward.yaml"]).unwrap();
    for config in ["leeward.yaml", without_contexts.to_str().unwrap()] {
        incident.run(
            SUCCESS,
            &format!("plan --stage cleanup --context eu --config {config} --cluster eu:shop/db"),
        );
        incident.run(
            REFUSED,
            &format!("propose --stage cleanup --context eu --config {config}"),
        );
    }

    us.delete_backup_on("new");
    incident.merge("cleanup", &[]);
    assert_eq!(sites.map(FluxSite::backup_spec), original);
    assert_eq!(repository.git(&["diff", &first_commit]).unwrap(), "");
}
