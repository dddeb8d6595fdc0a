//! Small repositories that each deploy the cluster `shop` in another way, or only seem to.
//!
//! `tests/long/deployers` reads them from Git. `tests/real/deployers` deploys them with Flux,
//! Argo CD and Helm, after it has replaced the `.example` addresses.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::support::helm_chart;
use crate::support::repo::files_below;

/// The text of each file, by path.
pub(crate) type Files = BTreeMap<String, String>;

/// Backup settings, which are valid both as Helm values and in the `spec` of a cluster.
pub(crate) const VALUES: &str = "\
backup:
  storages:
    minio-a:
      type: s3
      s3: {bucket: shop, region: us-east-1, credentialsSecret: keys, endpointUrl: 'https://minio-a.example:9000'}
  schedule:
    - {name: daily, schedule: '0 3 * * *', keep: 5, storageName: minio-a}
";
pub(crate) const KUSTOMIZATION: &str = "resources:\n  - cr.yaml\n";
const INSTALL: &str = "helm upgrade --install shop percona/pxc-db -n db -f db/values.yaml";

const CONFIG: &str = "\
version: 1
targets:
  minio-b: {type: s3, endpoint: 'https://minio-b.example:9000', bucket: pxc-b, region: us-east-1, credentialsSecret: minio-b-keys}
";
const CONFIG_MAP: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app, namespace: db}\n";

/// Deploys the folder `db`. The `spec` of the Kustomization comes last, so that it can be extended.
const FLUX_SYNC: &str = "\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: 'https://git.example/infra.git', ref: {branch: main}, interval: 1h}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: db, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./db
  prune: true
  interval: 1h
";

pub(crate) fn indent(text: &str) -> String {
    text.lines().flat_map(|line| ["  ", line, "\n"]).collect()
}

/// Returns `db/shop` with only its backup settings.
pub(crate) fn fragment() -> String {
    format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n\
         metadata: {{name: shop, namespace: db}}\nspec:\n{}",
        indent(VALUES)
    )
}

pub(crate) fn manifest() -> String {
    fragment() + "  crVersion: 1.19.0\n"
}

/// Returns the given files and a `leeward.yaml` with a target. A later entry replaces an earlier one.
fn files(entries: &[(&str, &str)]) -> Files {
    [("leeward.yaml", CONFIG)]
        .iter()
        .chain(entries)
        .map(|&(path, text)| (path.to_owned(), text.to_owned()))
        .collect()
}

/// Returns a repository in which Flux deploys `objects` from `db/cr.yaml`.
pub(crate) fn flux(objects: &str, other_files: &[(&str, &str)]) -> Files {
    let deployed = [
        ("flux/sync.yaml", FLUX_SYNC),
        ("db/kustomization.yaml", KUSTOMIZATION),
        ("db/cr.yaml", objects),
    ];
    files(&[&deployed, other_files].concat())
}

/// A Terraform file names the kind, but creates no cluster.
pub(crate) fn mention_in_terraform() -> Files {
    let terraform = r#"variable "monitored" {
  default = {
    apiVersion = "pxc.percona.com/v1"
    kind       = "PerconaXtraDBCluster"
  }
}
"#;
    flux(&manifest(), &[("monitoring.tf", terraform)])
}

/// A script installs the database of another Percona operator, with the same backup settings.
pub(crate) fn other_operator() -> Files {
    let values = format!("mysql: {{clusterType: async}}\n{VALUES}");
    let script = "helm install blog percona/ps-db -f values.yaml\n";
    flux(
        &manifest(),
        &[("blog/values.yaml", &values), ("blog/up.sh", script)],
    )
}

/// The bucket has a variable from the `ConfigMap` `site-settings`, which is not in Git.
pub(crate) fn site_variable() -> Files {
    let cluster = manifest()
        .replace("bucket: shop", "bucket: 'shop/${SITE}'")
        .replace(
            "backup:\n",
            "backup:\n    pitr: {enabled: true, storageName: minio-a}\n",
        );
    let sync = FLUX_SYNC.to_owned()
        + "  postBuild: {substituteFrom: [{kind: ConfigMap, name: site-settings}]}\n";
    flux(&cluster, &[("flux/sync.yaml", &sync)])
}

/// The only cluster is in a Component that nothing includes. Its name is a variable.
pub(crate) fn unused_component() -> Files {
    let component =
        format!("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n{KUSTOMIZATION}");
    let cluster = manifest().replace("shop", "'${TENANT}'");
    flux(
        CONFIG_MAP,
        &[
            ("components/mysql/kustomization.yaml", &component),
            ("components/mysql/cr.yaml", &cluster),
        ],
    )
}

/// Flux deploys the objects from which Percona Everest creates the cluster.
pub(crate) fn everest() -> Files {
    let objects = "\
apiVersion: everest.percona.com/v1alpha1
kind: BackupStorage
metadata: {name: minio-a, namespace: db}
spec: {type: s3, bucket: shop, endpointURL: 'https://minio-a.example:9000'}
---
apiVersion: everest.percona.com/v1alpha1
kind: DatabaseCluster
metadata: {name: shop, namespace: db}
spec:
  engine: {type: pxc}
  backup: {schedules: [{name: daily, backupStorageName: minio-a}]}
";
    flux(objects, &[])
}

/// A `HelmRelease` takes the bucket and the endpoint from the Secret `shop-storage`.
pub(crate) fn storage_in_secret() -> Files {
    let mut values: Value = serde_yaml::from_str(VALUES).unwrap();
    values["backup"]["storages"]["minio-a"]["s3"] =
        json!({"region": "us-east-1", "credentialsSecret": "keys"});
    let source = json!({"kind": "HelmRepository", "name": "percona"});
    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "shop", "namespace": "db"},
        "spec": {
            "interval": "1h",
            "chart": {"spec": {"chart": "pxc-db", "version": "1.18.0", "sourceRef": source}},
            "values": values,
            "valuesFrom": [{"kind": "Secret", "name": "shop-storage"}],
        },
    });
    flux(&serde_yaml::to_string(&release).unwrap(), &[])
}

/// Both a script and `leeward.yaml` name the release of a values file.
pub(crate) fn declared_release() -> Files {
    let config = CONFIG.to_owned()
        + "helmValues: [{file: db/values.yaml, release: shop, namespace: db, chartVersion: 1.18.0}]\n";
    files(&[
        ("leeward.yaml", &config),
        ("install.sh", &format!("{INSTALL} --version 1.18.0")),
        ("db/values.yaml", VALUES),
    ])
}

/// A script installs the chart. Nothing applies the patch, which has the name of the cluster.
pub(crate) fn unused_patch() -> Files {
    let patch = fragment().replace("name: shop", "name: shop-pxc-db");
    files(&[
        ("install.sh", INSTALL),
        ("db/values.yaml", VALUES),
        ("db/patches/backup.yaml", &patch),
    ])
}

/// The settings are the default values of a copy of the chart. Git names no release.
pub(crate) fn vendored_chart() -> Files {
    let mut files = Files::new();
    for (path, bytes) in files_below(&helm_chart::folder()) {
        let text = String::from_utf8(bytes).unwrap().replace(
            "  storages: {}\n  schedule: []\n",
            VALUES.trim_start_matches("backup:\n"),
        );
        files.insert(format!("charts/pxc-db/{}", path.display()), text);
    }
    files
}

/// A script creates the Application `root`, which applies every file below `apps`.
pub(crate) fn recursive_application() -> Files {
    let root = json!({
        "repoURL": "https://git.example/infra.git",
        "targetRevision": "main",
        "path": "apps",
        "directory": {"recurse": true},
    });
    let chart = json!({
        "repoURL": "https://charts.example/percona",
        "targetRevision": "1.18.0",
        "chart": "pxc-db",
        "helm": {"valuesObject": serde_yaml::from_str::<Value>(VALUES).unwrap()},
    });
    let script = format!(
        "kubectl apply -f - <<EOF\n{}EOF\n",
        application("root", "argocd", &root)
    );
    files(&[
        ("install.sh", &script),
        ("apps/shop/db.yaml", &application("shop", "db", &chart)),
        ("apps/shop/config.yaml", CONFIG_MAP),
    ])
}

fn application(name: &str, namespace: &str, source: &Value) -> String {
    let application = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": name, "namespace": "argocd"},
        "spec": {
            "project": "default",
            "source": source,
            "destination": {"server": "https://kubernetes.default.svc", "namespace": namespace},
            "syncPolicy": {"automated": {"prune": true}},
        },
    });
    serde_yaml::to_string(&application).unwrap()
}

pub(crate) fn ansible_template() -> Files {
    let template = manifest().replace("shop", "{{ tenant }}");
    files(&[("roles/db/templates/cr.yaml.j2", &template)])
}

/// The kind is an argument of a function, and not the value of a field `kind`.
pub(crate) fn jsonnet_function() -> Files {
    let program = "\
local resource = import 'resource.libsonnet';
resource('pxc.percona.com/v1', 'PerconaXtraDBCluster') {
  spec: { crVersion: '1.19.0' },
}
";
    files(&[("db/main.jsonnet", program)])
}

/// A program reads the `spec` of the cluster from a file that resembles Helm values.
pub(crate) fn python_with_spec_file() -> Files {
    let program = "\
settings = load('config/db.yaml')
create({'kind': 'PerconaXtraDBCluster', 'metadata': metadata, 'spec': settings['db']})
";
    let settings = format!(
        "db:\n  secretsName: users\n  pxc: {{size: 1}}\n{}",
        indent(VALUES)
    );
    files(&[("deploy.py", program), ("config/db.yaml", &settings)])
}
