//! Two API servers, and a repository on a stand-in for GitHub.
//!
//! Site `us` serves no admission policies, like Kubernetes before 1.30, and limits tokens to 30 days.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;

use crate::support::repo::{Run, TestRepo, search_path_with_leeward};
use crate::support::two_sites::{CLUSTER, CONTEXTS, files, merge_kubeconfigs};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;
use crate::testbed::{program, pxc_objects};

/// The folder with the stand-in for `gh`, and the roles of release d70c08c5.
pub(super) const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/accounts");

pub(super) struct AccountEnv {
    pub(super) repo: TestRepo,
    pub(super) eu: ControlPlane,
    _us: ControlPlane,
}

impl AccountEnv {
    /// `us_flags` are passed to the API server of `us`.
    pub(super) fn start(us_flags: &'static [&'static str]) -> Self {
        let sites = [&[][..], us_flags].map(|flags| {
            let site = ControlPlane::start_with_flags(&Arc::new(Sandbox::new()), flags).unwrap();
            pxc_objects::install_crds(&site);
            site.create_namespace("shop").unwrap();
            site.apply(CLUSTER).unwrap();
            site
        });
        let kubeconfigs = sites.each_ref().map(|site| {
            site.wait_for_controllers().unwrap();
            std::fs::read_to_string(site.kubeconfig()).unwrap()
        });

        let repo = TestRepo::with_files(files(&format!("readSecrets: true\n{CONTEXTS}")));
        repo.write("../admin", &merge_kubeconfigs(kubeconfigs));
        repo.git(&[
            "remote",
            "add",
            "origin",
            "http://127.0.0.1:1/shop/gitops.git",
        ]);

        let [eu, us] = sites;
        Self { repo, eu, _us: us }
    }

    /// Adds a `ConfigMap` to the folder of `eu`, and returns its manifest.
    pub(super) fn add_config_map(&self, namespace: &str, name: &str) -> String {
        let metadata = json!({"namespace": namespace, "name": name});
        let manifest = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"size": "small"}}).to_string();
        self.repo.write(&format!("eu/{name}.yaml"), &manifest);
        self.repo
            .append("eu/kustomization.yaml", &format!("  - {name}.yaml\n"));
        manifest
    }

    pub(super) fn merge(&self) {
        self.repo
            .git(&["update-ref", "refs/remotes/origin/main", "HEAD"]);
    }

    /// Runs a shell script with the administrator's kubeconfig, at the real time.
    pub(super) fn shell(&self, script: &str) -> Run {
        let kubectl = program::path("kubectl").unwrap();
        let path = format!(
            "{FIXTURES}:{}:{}",
            kubectl.parent().unwrap().display(),
            search_path_with_leeward().display()
        );
        let mut command = self.repo.shell_command(script);
        command
            .env("PATH", path)
            .env("KUBECONFIG", "../admin")
            .env_remove("LEEWARD_NOW");

        let run = Run::from_command(&mut command);
        assert!(
            !format!("{run:?}").contains("eyJhbGci"),
            "the output has a token"
        );
        run
    }

    /// Runs the script of `rbac`, and decodes the stored kubeconfigs to `~/preview` and `~/advance`.
    #[track_caller]
    pub(super) fn set_up(&self, flags: &str) -> Run {
        self.shell(&format!(
            "set -e
             leeward rbac --script --forge github {flags} >~/script
             sh ~/script
             base64 -d ~/repository/LEEWARD_PREVIEW_KUBECONFIG | gzip -d >~/preview
             base64 -d ~/environment/LEEWARD_ADVANCE_KUBECONFIG | gzip -d >~/advance"
        ))
        .success()
    }

    /// Waits until the output of `kubectl` contains `expected`. The API server caches roles,
    /// policies and tokens.
    #[track_caller]
    pub(super) fn expect(&self, kubeconfig: &str, arguments: &str, expected: &str) {
        wait_until(Duration::from_mins(1), || {
            let run = self.shell(&format!(
                "kubectl --kubeconfig ~/{kubeconfig} {arguments} 2>&1"
            ));
            run.stdout.contains(expected).then_some(()).ok_or(format!(
                "{arguments}: expected `{expected}` in {}",
                run.stdout
            ))
        })
        .unwrap();
    }
}
