//! The ways in which a site can declare its cluster `shop/db`.

use serde_json::{Value, json};

use crate::support::repo::TestRepo;
use crate::support::two_sites::flux_kustomization;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// A kustomization with the manifest, which Flux deploys.
    Manifest,
    /// A `HelmRelease` whose values are in a generated `ConfigMap`.
    HelmRelease,
    /// An Argo CD Application with a values file.
    Application,
    /// A values file under `helmValues` in `leeward.yaml`.
    DeclaredValues,
    Helmfile,
}

impl Layout {
    pub(crate) const HELM: [Self; 4] = [
        Self::HelmRelease,
        Self::Application,
        Self::DeclaredValues,
        Self::Helmfile,
    ];

    /// Converts a site that has `SITE/db.yaml`. A release has the files `SITE/values.yaml` and,
    /// unless `leeward.yaml` declares it, `SITE/release.yaml`. Does not commit.
    pub(crate) fn apply(self, repo: &TestRepo, site: &str) {
        if matches!(self, Self::Manifest | Self::HelmRelease) {
            write_yaml(
                repo,
                &format!("flux/{site}.yaml"),
                &flux_kustomization(site, site),
            );
        }
        if self == Self::Manifest {
            return;
        }

        let mut cluster: Value =
            serde_yaml::from_str(&repo.read(&format!("{site}/db.yaml"))).unwrap();
        let mut backup = cluster["spec"]["backup"].take();
        backup.as_object_mut().unwrap().remove("image");
        let values = json!({"fullnameOverride": "db", "backup": backup});
        std::fs::remove_dir_all(repo.path().join(site)).unwrap();
        write_yaml(repo, &format!("{site}/values.yaml"), &values);

        match self.release(site) {
            Some(release) => write_yaml(repo, &format!("{site}/release.yaml"), &release),
            None => repo.append(
                "leeward.yaml",
                &format!("helmValues: [{{file: {site}/values.yaml, release: db, namespace: shop, chartVersion: 1.20.0}}]\n"),
            ),
        }
        if let Some(kustomization) = self.kustomization() {
            write_yaml(repo, &format!("{site}/kustomization.yaml"), &kustomization);
        } else {
            let config = repo.read("leeward.yaml");
            repo.write(
                "leeward.yaml",
                &config.replace(&format!("'{site}:"), &format!("'{site}/values:")),
            );
        }
    }

    fn release(self, site: &str) -> Option<Value> {
        match self {
            Self::HelmRelease => Some(json!({
                "apiVersion": "helm.toolkit.fluxcd.io/v2",
                "kind": "HelmRelease",
                "metadata": {"name": "db", "namespace": "shop"},
                "spec": {
                    "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
                    "valuesFrom": [{"kind": "ConfigMap", "name": "values"}],
                },
            })),
            Self::Application => Some(json!({
                "apiVersion": "argoproj.io/v1alpha1",
                "kind": "Application",
                "metadata": {"name": "db", "namespace": "argocd"},
                "spec": {
                    "destination": {"name": "in-cluster", "namespace": "shop"},
                    "syncPolicy": {"automated": {}},
                    "sources": [
                        {
                            "chart": "pxc-db",
                            "targetRevision": "1.20.0",
                            "helm": {"valueFiles": [format!("$git/{site}/values.yaml")]},
                        },
                        {"ref": "git"},
                    ],
                },
            })),
            Self::Helmfile => Some(json!({"releases": [{
                "name": "db",
                "namespace": "shop",
                "chart": "percona/pxc-db",
                "version": "1.20.0",
                "values": ["values.yaml"],
            }]})),
            Self::Manifest | Self::DeclaredValues => None,
        }
    }

    fn kustomization(self) -> Option<Value> {
        match self {
            Self::HelmRelease => Some(json!({
                "namespace": "shop",
                "resources": ["release.yaml"],
                "configMapGenerator": [{"name": "values", "files": ["values.yaml"]}],
                "generatorOptions": {"disableNameSuffixHash": true},
            })),
            Self::Application => Some(json!({"resources": ["release.yaml"]})),
            Self::Manifest | Self::DeclaredValues | Self::Helmfile => None,
        }
    }
}

fn write_yaml(repo: &TestRepo, path: &str, value: &Value) {
    repo.write(path, &serde_yaml::to_string(value).unwrap());
}
