//! A repository for two sites (Kubernetes clusters), `eu` and `us`.
//!
//! Each site deploys the folder of the same name, called its root. Both roots include the folder
//! `base`, so both get a database cluster `shop/db` with identical storages.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::support::repo::{TestRepo, deployed_manifests};

pub(crate) const SITES: [&str; 2] = ["eu", "us"];

/// `leeward.yaml` without contexts.
pub(crate) const CONFIG: &str = "\
version: 1
targets:
  new: {type: s3, endpoint: 'http://127.0.0.1:2', bucket: dr, region: us-east-1, credentialsSecret: keys}
";

/// The lines of `leeward.yaml` that give each cluster the context named after its root.
pub(crate) const CONTEXTS: &str =
    "clusters:\n  'eu:shop/db': {context: eu}\n  'us:shop/db': {context: us}\n";

/// A configuration that assigns no contexts, so leeward has to work out which site it reads.
pub(crate) const NO_CONTEXTS: &str = "";

/// The path of the manifest that both sites include.
pub(crate) const MANIFEST: &str = "base/db.yaml";

/// The content of [`MANIFEST`]. The schedules come last, so that tests can append one.
pub(crate) const CLUSTER: &str = "\
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
  namespace: shop
spec:
  crVersion: 1.20.0
  backup:
    image: backup
    storages:
      old:
        type: s3
        s3: {endpointUrl: 'http://127.0.0.1:1', bucket: pxc/full, region: us-east-1, credentialsSecret: keys}
      old-binlogs:
        type: s3
        s3: {endpointUrl: 'http://127.0.0.1:1', bucket: pxc/binlogs, region: us-east-1, credentialsSecret: keys}
    pitr:
      enabled: true
      storageName: old-binlogs
    schedule:
    - name: daily
      schedule: 0 3 * * *
      keep: 3
      storageName: old
";

/// The two sites in a [`TestRepo`].
pub(crate) struct TwoSites {
    pub(crate) repo: TestRepo,
}

impl TwoSites {
    /// Creates the repository. `contexts` is appended to `leeward.yaml`: see [`CONTEXTS`].
    pub(crate) fn new(contexts: &str) -> Self {
        Self {
            repo: TestRepo::with_files(files(contexts)),
        }
    }

    /// Commits S3 targets with the endpoints `https://NAME.example`.
    pub(crate) fn add_targets(&self, names: &[&str]) {
        for name in names {
            let target = json!({
                "type": "s3",
                "endpoint": format!("https://{name}.example"),
                "bucket": "backups",
                "region": "eu-1",
                "credentialsSecret": name,
            });
            self.repo.replace(
                "leeward.yaml",
                "targets:\n",
                &format!("targets:\n  {name}: {target}\n"),
            );
        }

        self.repo.commit("Add targets");
    }

    /// Replaces text in a file and commits the work tree.
    #[track_caller]
    pub(crate) fn edit(&self, file: &str, from: &str, to: &str) {
        self.repo.replace(file, from, to);
        self.repo.commit("Edit a file");
    }

    /// Makes a site use its own copy of the manifest, `SITE/db.yaml`. Does not commit.
    pub(crate) fn unshare_base(&self, site: &str) {
        self.repo
            .write(&format!("{site}/db.yaml"), &self.repo.read(MANIFEST));
        self.repo
            .replace(&format!("{site}/kustomization.yaml"), "../base", "db.yaml");
    }

    /// Moves the namespace from the manifest to the kustomization of each site. Does not commit.
    pub(crate) fn move_namespace_to_sites(&self) {
        self.repo.replace(MANIFEST, "  namespace: shop\n", "");
        for site in SITES {
            self.repo.replace(
                &format!("{site}/kustomization.yaml"),
                "resources:",
                "namespace: shop\nresources:",
            );
        }
    }

    /// Proposes a change for the cluster of `eu` and merges it. Returns the output with all
    /// findings.
    #[track_caller]
    pub(crate) fn propose_and_merge(&self, flags: &str) -> String {
        self.run_and_merge(&format!("leeward propose --cluster eu:db {flags}"))
    }

    /// Runs a line that starts with `leeward` and merges the branch that it creates. Returns the
    /// output with all findings.
    #[track_caller]
    pub(crate) fn run_and_merge(&self, line: &str) -> String {
        let args: Vec<&str> = line.split_whitespace().skip(1).collect();
        let run = self.repo.leeward_details(&args).success();

        let branches = self.repo.git(&[
            "for-each-ref",
            "--format=%(refname:short)",
            "refs/heads/leeward",
        ]);
        for branch in branches.lines() {
            self.repo.fast_forward(branch);
            self.repo.git(&["branch", "-q", "-d", branch]);
        }

        run.stdout
    }

    /// Builds a site, and returns `spec.backup` of its only cluster.
    pub(crate) fn build_spec(&self, site: &str) -> Value {
        let mut cluster: Value =
            serde_yaml::from_str(&deployed_manifests(&self.repo.path().join(site))).unwrap();
        cluster["spec"]["backup"].take()
    }

    /// Returns the JSON report of `leeward status`.
    pub(crate) fn read_status(&self) -> Value {
        self.repo.leeward(&["status", "--format", "json"]).json()
    }
}

/// Returns a Flux Kustomization that deploys `path`.
pub(crate) fn flux_kustomization(name: &str, path: &str) -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": name, "namespace": "flux-system"},
        "spec": {"path": path, "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
    })
}

/// Returns the files of the repository by path. `contexts` is appended to `leeward.yaml`.
pub(crate) fn files(contexts: &str) -> BTreeMap<String, String> {
    let files = [
        ("leeward.yaml", format!("{CONFIG}{contexts}")),
        (MANIFEST, CLUSTER.to_owned()),
        (
            "base/kustomization.yaml",
            "resources:\n  - db.yaml\n".to_owned(),
        ),
        (
            "eu/kustomization.yaml",
            "resources:\n  - ../base\n".to_owned(),
        ),
        (
            "us/kustomization.yaml",
            "resources:\n  - ../base\n".to_owned(),
        ),
    ];

    files.map(|(path, text)| (path.to_owned(), text)).into()
}

/// Returns a Backup that succeeded on a storage of `cluster`, and is named after the storage.
pub(crate) fn succeeded_backup(cluster: &Value, storage: &str) -> Value {
    let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];
    let folder: Vec<&str> = ["bucket", "prefix"]
        .iter()
        .filter_map(|field| s3[field].as_str())
        .collect();
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": storage, "namespace": cluster["metadata"]["namespace"]},
        "spec": {"pxcCluster": "db", "storageName": storage},
        "status": {
            "state": "Succeeded",
            "destination": format!("s3://{}/db-1-full", folder.join("/")),
            "s3": s3,
        },
    })
}

/// Merges one kubeconfig for each of [`SITES`] into one with a context for each site. The current
/// context is `eu`.
pub(crate) fn merge_kubeconfigs(texts: [String; 2]) -> String {
    let configs = texts.map(|text| serde_yaml::from_str::<Value>(&text).unwrap());
    // Takes the first entry of `list` from each kubeconfig, and names it after the site.
    let entries = |list: &str, field: &str| -> Value {
        SITES
            .iter()
            .zip(&configs)
            .map(|(site, config)| json!({"name": site, field: config[list][0][field]}))
            .collect()
    };

    let merged = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "eu",
        "clusters": entries("clusters", "cluster"),
        "users": entries("users", "user"),
        "contexts": SITES.map(|site| json!({"name": site, "context": {"cluster": site, "user": site}})),
    });
    merged.to_string()
}

/// Gives the cluster of `us` its own folders, so that `init` can tell the sites apart.
pub(crate) fn separate_sites(repo: &TestRepo) {
    repo.write(
        "us/db.yaml",
        &repo.read(MANIFEST).replace("pxc/", "pxc/us/"),
    );
    repo.replace("us/kustomization.yaml", "../base", "db.yaml");
}
