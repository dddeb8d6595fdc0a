//! A case in a Gitea repository, with all its addresses on loopback.

use serde_json::Value;

use super::site::Site;
use crate::support::exit_code::REFUSED;
use crate::support::repo::Run;
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::sandbox::unique_number;

/// The flag that selects the site.
pub(super) const CONTEXT: &str = "--context bed";

pub(super) struct CaseRepo<'a> {
    site: &'a Site<'a>,
    pub(super) repository: GiteaRepo<'a>,
}

impl<'a> CaseRepo<'a> {
    /// Pushes the files of a case. Deploys nothing.
    pub(super) fn push(site: &'a Site<'a>, mut files: FileTree) -> Self {
        let name = format!("deployers-{}", unique_number());
        let repository = site.testbed.gitea().create_repository(&name).unwrap();
        for (key, value) in [("user.name", "bot"), ("user.email", "bot@example.test")] {
            repository.git(&["config", key, value]).unwrap();
        }

        for (path, text) in &mut files {
            *text = text
                .replace("https://git.example/infra.git", &repository.url())
                .replace("https://charts.example/percona", &site.charts.url())
                .replace("https://minio-a.example:9000", &site.old_endpoint)
                .replace("https://minio-b.example:9000", &site.new_endpoint)
                // The testbed finds a GitRepository by the name of its repository.
                .replace("name: flux-system", &format!("name: {name}"));
            assert!(!text.contains(".example"), "{path} names another host");
        }
        repository.push(&files, "Add the files").unwrap();
        Self { site, repository }
    }

    /// Runs a script in the work tree.
    #[track_caller]
    pub(super) fn shell(&self, script: &str) {
        self.site.shell(self.repository.folder(), script);
    }

    /// Labels the objects that `selection` names, so that the testbed syncs them.
    pub(super) fn follow(&self, selection: &str) {
        self.shell(&format!(
            "kubectl label {selection} testbed/follows={}",
            self.repository.name
        ));
    }

    /// Applies the Flux objects of the case, and waits for their result.
    pub(super) fn bootstrap_flux(&self) {
        self.shell("kubectl apply -f flux/sync.yaml");
        self.follow("-f flux/sync.yaml");
        self.sync_flux();
    }

    pub(super) fn sync_flux(&self) {
        let results = self.site.flux.reconcile(&self.repository, &self.head());
        assert_eq!(results.unwrap().into_values().collect::<Vec<_>>(), [Ok(())]);
    }

    pub(super) fn sync_argo(&self) {
        let results = self.site.argo.sync(&self.repository, &self.head());
        assert_eq!(results.unwrap().into_values().collect::<Vec<_>>(), [Ok(())]);
    }

    fn head(&self) -> String {
        self.repository.git(&["rev-parse", "main"]).unwrap()
    }

    pub(super) fn leeward(&self, line: &str) -> Run {
        let mut leeward = self
            .site
            .command(env!("CARGO_BIN_EXE_leeward"), self.repository.folder());
        leeward.args(line.split_whitespace()).arg("--format=json");
        Run::from_output(leeward.output().unwrap())
    }

    /// Runs `command`, which is `plan` or `propose` with any flags, for a failover.
    pub(super) fn run_failover(&self, command: &str) -> Run {
        self.leeward(&format!(
            "{command} --incident out --storage minio-a --endpoint {} --bucket pxc-b \
             --region us-east-1 --credentials-secret minio-b-keys",
            self.site.new_endpoint
        ))
    }

    pub(super) fn merge(&self, stage: &str) {
        self.shell(&format!(
            "git merge -q --ff-only leeward/out/{stage}; git push -q origin main"
        ));
    }

    /// Asserts that `check` finds only the cluster `name`, and that its failover reaches the live
    /// cluster once `deploy` has run. Returns the `s3` settings of the new storage.
    #[track_caller]
    pub(super) fn assert_fails_over(&self, name: &str, deploy: impl Fn(&Self)) -> Value {
        self.site.wait_for_backups_on(&self.site.old_endpoint);
        let report = self.leeward(&format!("check {CONTEXT}")).json();
        let clusters = report["clusters"].as_array().unwrap().iter();
        let names: Vec<&Value> = clusters.map(|cluster| &cluster["name"]).collect();
        assert_eq!(names, [name], "{report}");

        let proposal = self.run_failover(&format!("propose {CONTEXT}")).success();
        for id in [
            "cluster-left-behind",
            "root-unowned",
            "helm-release-assumed",
            "failback-blocked",
        ] {
            assert!(!has_finding(&proposal, id), "{id}: {}", proposal.json());
        }

        self.merge("protect");
        deploy(self);
        self.site.wait_for_backups_on(&self.site.new_endpoint)
    }

    /// Asserts that `propose` commits nothing, and that its answer has all of `parts`.
    #[track_caller]
    pub(super) fn assert_refused(&self, parts: &[&str]) {
        let run = self.run_failover(&format!("propose {CONTEXT}"));
        let output = format!("{}{}", run.stdout, run.stderr);

        assert_eq!(run.code, REFUSED, "{output}");
        for part in parts {
            assert!(output.contains(part), "no `{part}` in {output}");
        }
        assert_eq!(
            self.repository
                .git(&["branch", "--list", "leeward/*"])
                .unwrap(),
            ""
        );
    }
}

/// Returns whether the report of a plan for one cluster has the finding `id`.
pub(super) fn has_finding(run: &Run, id: &str) -> bool {
    let report = run.json();
    [&report["findings"], &report["clusters"][0]["findings"]]
        .into_iter()
        .flat_map(|findings| findings.as_array().unwrap())
        .any(|finding| finding["id"] == id)
}
