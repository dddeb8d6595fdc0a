//! Tests who deploys a cluster, with two sites whose controllers are not in Git.

mod check;
mod decoys;
mod init;
mod plans;

use serde_json::{Value, json};

use crate::support::json::merge_patch;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::TestRepo;
use crate::support::two_sites::{
    CLUSTER, CONFIG, SITES, TwoSites, flux_kustomization, merge_kubeconfigs,
};

const URL: &str = "https://localhost/platform/infra.git";

struct World {
    repo: TestRepo,
    eu: FakeKubeApi,
    us: FakeKubeApi,
}

impl World {
    /// Starts two empty sites.
    fn new(mut repo: TestRepo) -> Self {
        let sites = SITES.map(|_| FakeKubeApi::start(Vec::new()));
        let kubeconfig = repo.temp_dir().join("kubeconfig");
        std::fs::write(
            &kubeconfig,
            merge_kubeconfigs(sites.each_ref().map(FakeKubeApi::kubeconfig)),
        )
        .unwrap();
        repo.set_env("KUBECONFIG", kubeconfig.to_str().unwrap());
        repo.git(&["remote", "add", "origin", URL]);
        repo.set_env("LEEWARD_BASE", "main");

        let [eu, us] = sites;
        Self { repo, eu, us }
    }

    /// On each site, a Kustomization that exists only there applies the folder of its name.
    fn with_live_flux(contexts: &str) -> Self {
        let world = Self::new(TwoSites::new(contexts).repo);
        for (site, folder) in [(&world.eu, "./eu"), (&world.us, "./us")] {
            site.put(flux_kustomization("db", folder));
            site.put(git_repository(URL, "main"));
            site.put(live_cluster(&json!({"uid": folder, "labels": {
                "kustomize.toolkit.fluxcd.io/name": "db",
                "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
            }})));
        }
        world
    }

    /// Git has only a values file.
    fn with_lone_values() -> Self {
        let mut backup = live_cluster(&json!({}))["spec"]["backup"].take();
        backup.as_object_mut().unwrap().remove("image");
        let values = serde_yaml::to_string(&json!({"pxc": {"size": 3}, "backup": backup})).unwrap();
        Self::new(TestRepo::with_files([
            ("prod/values.yaml", values.as_str()),
            ("leeward.yaml", CONFIG),
        ]))
    }

    fn configure(&self, lines: &str) {
        self.repo.append("leeward.yaml", lines);
        self.repo.commit("Change the settings");
    }
}

fn live_cluster(metadata: &Value) -> Value {
    let mut cluster: Value = serde_yaml::from_str(CLUSTER).unwrap();
    merge_patch(&mut cluster["metadata"], metadata);
    cluster
}

fn installed_by_helm(release: &str, name: &str) -> Value {
    live_cluster(&json!({
        "name": name,
        "uid": name,
        "labels": {"helm.sh/chart": "pxc-db-1.20.0"},
        "annotations": {"meta.helm.sh/release-name": release, "meta.helm.sh/release-namespace": "shop"},
    }))
}

fn applied_by(manager: &str) -> Value {
    live_cluster(
        &json!({"managedFields": [{"manager": manager, "fieldsV1": {"f:spec": {"f:backup": {}}}}]}),
    )
}

fn git_repository(url: &str, branch: &str) -> Value {
    json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
        "metadata": {"name": "flux-system", "namespace": "flux-system"},
        "spec": {"url": url, "ref": {"branch": branch}},
    })
}
