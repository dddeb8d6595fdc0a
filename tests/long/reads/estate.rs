//! Two sites with stored backups, whose repository is on a forge.

use leeward_adapters::forge::ForgeKind;
use serde_json::json;

use super::layouts::Layout;
use crate::support::forge::hosted_repo::{HostedRepo, run_without_leak};
use crate::support::http::{Response, Server};
use crate::support::live_cluster::{backup_pod, failed_container};
use crate::support::repo::{LONG_AGO, Run, TestRepo};
use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::two_sites::{SITES, flux_kustomization};

/// The kubeconfig of a job, in its clone.
pub(crate) const KUBECONFIG: &str = "kubeconfig";

pub(crate) struct Estate {
    pub(crate) stored: StoredSites,
    pub(crate) hosted: HostedRepo,
    first_commit: String,
}

impl Estate {
    /// Starts sites whose backups and binlogs are complete. `layouts` are those of `eu` and `us`.
    pub(crate) fn healthy(layouts: [Layout; 2], forge: ForgeKind) -> Self {
        let stored = StoredSites::start();
        let repo = stored.sites.repo.clone_to("author", &[]);
        repo.git(&["remote", "remove", "origin"]);
        repo.append(
            "leeward.yaml",
            &format!("forge: {}\nreadSecrets: true\n", forge.name()),
        );
        for (site, layout) in SITES.into_iter().zip(layouts) {
            stored.site(site).api.put(operator_pod("1.20.0"));
            stored.site(site).add_backup("daily", "03:00", 100);
            stored.site(site).add_binlog("09:00", "91-150");
            layout.apply(&repo, site);
            if matches!(layout, Layout::Manifest | Layout::HelmRelease) {
                stored.site(site).api.put(flux_kustomization(site, site));
            }
        }

        // A recent change of the settings would be a suspect in an outage.
        repo.git(&["update-ref", "-d", "HEAD"]);
        let first_commit = repo.commit_at("Add two sites", LONG_AGO);
        Self {
            stored,
            hosted: HostedRepo::with_local(forge, repo),
            first_commit,
        }
    }

    /// Stops the storage `old`, and lets a backup of each cluster fail.
    pub(crate) fn start_outage(&self) {
        const FAILED_AT: &str = "2026-11-22T09:50:00Z";

        for name in SITES {
            let site = self.stored.site(name);
            site.add_backup("failed", "09:50", 200);
            site.set_backup_status("failed", "state", "Failed");
            site.set_backup_status("failed", "completed", json!(null));

            let mut pod = backup_pod(
                "xb-failed",
                "failed",
                FAILED_AT,
                "Failed",
                &failed_container(FAILED_AT),
            );
            pod["metadata"]["namespace"] = "shop".into();
            pod["metadata"]["labels"]["percona.com/cluster"] = "db".into();
            site.api.put(pod);

            let url = site.old.endpoint();
            let log = format!("Could not connect to the endpoint URL: \"{url}/pxc?list-type=2\"\n");
            site.api.set_pod_log("xb-failed", &log);
            site.old.s3.set_response(Response::Disconnect);
        }
    }

    /// Returns each server with its name.
    pub(crate) fn servers(&self) -> [(&'static str, &Server); 5] {
        [
            ("eu", &self.stored.site("eu").api.server),
            ("us", &self.stored.site("us").api.server),
            ("old", &self.stored.site("eu").old.s3.server),
            ("new", &self.stored.new.s3.server),
            ("forge", &self.hosted.forge.server),
        ]
    }

    /// Commits a change to `main` on the forge.
    pub(crate) fn change(&self, edit: impl FnOnce(&TestRepo)) {
        edit(&self.hosted.local);
        self.hosted.local.commit_at("Change a file", LONG_AGO);
        self.publish();
    }

    /// Undoes all commits, branches, pull requests and interceptions.
    pub(crate) fn reset(&self) {
        self.hosted
            .local
            .git(&["reset", "-q", "--hard", &self.first_commit]);
        self.publish();
        self.hosted.forge.edit(|state| drop(std::mem::take(state)));
        for (_, server) in self.servers() {
            server.intercept(|_| None);
            server.clear_requests();
        }
    }

    fn publish(&self) {
        let origin = self.hosted.origin.path();
        self.hosted.local.git(&[
            "push",
            "-q",
            "--prune",
            origin.to_str().unwrap(),
            "+refs/heads/*:refs/heads/*",
        ]);
    }

    /// Runs leeward in a new clone, as a CI job does, and asks for JSON.
    pub(crate) fn run(&self, args: &[&str]) -> Run {
        self.run_after(args, |_| {})
    }

    /// Like [`Self::run`], but first passes the clone to `prepare`.
    pub(crate) fn run_after(&self, args: &[&str], prepare: impl FnOnce(&TestRepo)) -> Run {
        let local = &self.hosted.local;
        self.hosted.origin.clone_to("job", &[]);
        let job = local.sibling("job");
        job.git(&[
            "remote",
            "set-url",
            "origin",
            &local.git(&["remote", "get-url", "origin"]),
        ]);
        let kubeconfig = job.path().join(KUBECONFIG);
        std::fs::copy(local.temp_dir().join("kubeconfig"), &kubeconfig).unwrap();
        prepare(&job);

        let mut command = job.leeward_command(args);
        command
            .args(["--format", "json"])
            .env("KUBECONFIG", kubeconfig);
        let run = run_without_leak(&mut command);
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");

        std::fs::remove_dir_all(job.path()).unwrap();
        run
    }
}
