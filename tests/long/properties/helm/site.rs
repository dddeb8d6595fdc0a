//! Generates a site whose cluster comes from the chart `pxc-db`, and renders it with the real
//! kustomize and Helm.

use serde_json::{Value, json};

use super::style::{render, render_file};
use crate::properties::cluster::generate_cluster;
use crate::reference_build::build_root;
use crate::support::helm_chart::{self, REPOSITORY_URL, VERSION};
use crate::support::random::Random;
use crate::support::repo::TestRepo;

/// The name of the release and of its namespace.
const RELEASE: &str = "shop";
/// The alias of the chart in an umbrella chart.
const ALIAS: &str = "mysql";

/// Where the backup settings are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    FluxValues,
    FluxValuesFrom,
    ArgoValuesObject,
    ArgoValuesText,
    /// An Application of an umbrella chart in the repository.
    ArgoValueFiles,
    /// A values file of helmfile, without a key.
    Helmfile,
    /// The `values.yaml` of an umbrella chart, with a key.
    Umbrella,
}

pub(super) const LAYOUTS: [Layout; 7] = [
    Layout::FluxValues,
    Layout::FluxValuesFrom,
    Layout::ArgoValuesObject,
    Layout::ArgoValuesText,
    Layout::ArgoValueFiles,
    Layout::Helmfile,
    Layout::Umbrella,
];

pub(super) struct HelmSite {
    pub(super) folder: &'static str,
    pub(super) layout: Layout,
}

impl HelmSite {
    /// Writes the files of the site. The cluster of every site is named `db`.
    pub(super) fn write(&self, repo: &TestRepo, random: &mut Random) {
        let values = generate_values(random, self.folder);
        let (lower, upper) = split_values(random, &values);
        let write = |random: &mut Random, file: &str, document: &Value| {
            let path = format!("{}/{file}", self.folder);
            repo.write(&path, &render_file(random, document));
        };

        let percona = |helm: Value| json!({"repoURL": REPOSITORY_URL, "chart": "pxc-db", "targetRevision": VERSION, "helm": helm});
        let objects = match self.layout {
            Layout::FluxValues => flux_objects(&values, None),
            Layout::FluxValuesFrom => flux_objects(&upper, Some(&render(random, &lower))),
            Layout::ArgoValuesObject => {
                vec![application(&percona(json!({"valuesObject": values})))]
            }
            Layout::ArgoValuesText => {
                vec![application(&percona(
                    json!({"values": render(random, &values)}),
                ))]
            }
            Layout::ArgoValueFiles => {
                self.write_umbrella(repo);
                write(random, "chart/values.yaml", &json!({ALIAS: lower}));
                write(random, "chart/production.yaml", &json!({ALIAS: upper}));
                vec![application(&json!({
                    "repoURL": "https://git.example/infra.git",
                    "path": format!("{}/chart", self.folder),
                    "helm": {"valueFiles": ["production.yaml"]},
                }))]
            }
            Layout::Helmfile => {
                write(random, "values.yaml", &values);
                return write(random, "helmfile.yaml", &helmfile());
            }
            Layout::Umbrella => {
                self.write_umbrella(repo);
                let document = json!({ALIAS: values, "replicas": 2});
                return write(random, "chart/values.yaml", &document);
            }
        };

        let documents: Vec<String> = (objects.iter())
            .map(|object| render(random, object))
            .collect();
        let path = format!("{}/deploy/release.yaml", self.folder);
        repo.write(&path, &documents.join("---\n"));
        let kustomization = json!({"resources": ["release.yaml"]});
        write(random, "deploy/kustomization.yaml", &kustomization);
    }

    fn write_umbrella(&self, repo: &TestRepo) {
        let chart = format!("{}/chart", self.folder);
        for (path, text) in helm_chart::umbrella_files(&chart, Some(ALIAS)) {
            repo.write(&path, &text);
        }
    }

    /// Returns the entry of `helmValues` in `leeward.yaml`, if no file shows the site's release.
    pub(super) fn config_entry(&self) -> Option<Value> {
        let file = format!("{}/chart/values.yaml", self.folder);
        matches!(self.layout, Layout::Umbrella)
            .then(|| json!({"file": file, "release": RELEASE, "namespace": RELEASE}))
    }

    /// Returns the value for `--cluster`.
    pub(super) fn cluster_id(&self) -> String {
        let root = match self.layout {
            Layout::Helmfile => "values",
            Layout::Umbrella => "chart/values",
            _ => "deploy",
        };
        format!("{}/{root}:db", self.folder)
    }

    /// Returns the cluster object that Helm renders from `main`.
    pub(super) fn render(&self, repo: &TestRepo) -> Value {
        self.render_with(repo, &[])
    }

    /// Like [`Self::render`], with the settings that the chart omits while point-in-time recovery
    /// is off.
    pub(super) fn render_with_pitr_settings(&self, repo: &TestRepo) -> Value {
        let mut cluster = self.render(repo);
        let pitr = &mut cluster["spec"]["backup"]["pitr"];
        if pitr["enabled"] == false {
            let enable = format!("--set=backup.pitr.enabled=true,{ALIAS}.backup.pitr.enabled=true");
            *pitr = self.render_with(repo, &[&enable])["spec"]["backup"]["pitr"].take();
            pitr["enabled"] = json!(false);
        }
        cluster
    }

    fn render_with(&self, repo: &TestRepo, flags: &[&str]) -> Value {
        let chart = match self.layout {
            Layout::ArgoValueFiles | Layout::Umbrella => {
                repo.path().join(self.folder).join("chart")
            }
            _ => helm_chart::folder(),
        };
        let mut helm = helm_chart::template_command(repo.temp_dir(), RELEASE, &chart);
        helm.args(["--namespace", RELEASE]).args(flags);

        for (index, layer) in self.read_layers(repo).iter().enumerate() {
            let file = repo.temp_dir().join(format!("values-{index}.yaml"));
            std::fs::write(&file, layer).unwrap();
            helm.arg("--values").arg(file);
        }
        helm_chart::find_cluster(&helm_chart::render(&mut helm).unwrap()).clone()
    }

    /// Returns the values that the installer passes to Helm, lowest precedence first.
    fn read_layers(&self, repo: &TestRepo) -> Vec<String> {
        let read = |file: &str| repo.read(&format!("{}/{file}", self.folder));
        let build = || build_root(repo, "main", &format!("{}/deploy", self.folder));
        let text = |value: &Value| value.as_str().map(str::to_owned);

        match self.layout {
            Layout::Umbrella => Vec::new(),
            Layout::Helmfile => vec![read("values.yaml")],
            Layout::FluxValues | Layout::FluxValuesFrom => {
                let objects = build();
                let config_map = objects.get("ConfigMap shop/shop-values");
                let lower = config_map.and_then(|map| text(&map["data"]["values.yaml"]));
                let upper = objects["HelmRelease shop/shop"]["spec"]["values"].to_string();
                lower.into_iter().chain([upper]).collect()
            }
            Layout::ArgoValuesObject | Layout::ArgoValuesText | Layout::ArgoValueFiles => {
                let objects = build();
                let helm = &objects["Application argocd/shop"]["spec"]["source"]["helm"];
                let files = helm["valueFiles"].as_array().into_iter().flatten();
                let files = files.map(|file| read(&format!("chart/{}", file.as_str().unwrap())));

                // Argo CD ignores `values` if there is a `valuesObject`.
                let inline = helm.get("valuesObject").map(Value::to_string);
                files.chain(inline.or(text(&helm["values"]))).collect()
            }
        }
    }
}

/// Returns the values of a cluster named `db`.
pub(crate) fn generate_values(random: &mut Random, folder: &str) -> Value {
    // Bucket names end with this name, so each site has its own buckets.
    let text = generate_cluster(random, &folder.replace('/', "-"), None).text;
    let mut spec = serde_yaml::from_str::<Value>(&text).unwrap()["spec"].take();
    spec["backup"].as_object_mut().unwrap().remove("image");

    // leeward refuses a buffer for two schedules that start at the same time.
    let schedules = spec["backup"]["schedule"].as_array_mut().unwrap();
    for (index, schedule) in schedules.iter_mut().enumerate() {
        schedule["schedule"] = format!("{} 2 * * *", index * 7 + 1).into();
    }

    json!({
        "fullnameOverride": "db",
        "crVersion": spec["crVersion"],
        "pxc": {"size": 3},
        "backup": spec["backup"],
    })
}

/// Divides values at random into a lower and an upper layer. The lower one always has a schedule
/// list, which the upper one may replace.
fn split_values(random: &mut Random, values: &Value) -> (Value, Value) {
    let mut lower = values.clone();
    let mut upper = json!({"pxc": {"size": 5}});

    for part in ["storages", "pitr"] {
        let Some(fields) = lower["backup"].get_mut(part).and_then(Value::as_object_mut) else {
            continue;
        };
        fields.retain(|key, value| {
            let moves_up = random.one_in(3);
            if moves_up {
                upper["backup"][part][key] = value.clone();
            }
            !moves_up
        });
    }

    if random.one_in(2) {
        upper["backup"]["schedule"] = lower["backup"]["schedule"].take();
        lower["backup"]["schedule"] =
            json!([{"name": "replaced", "schedule": "0 1 * * *", "storageName": "minio-a"}]);
    }
    (lower, upper)
}

/// Returns a `HelmRelease` with its source and, if there are `lower` values, their `ConfigMap`.
pub(crate) fn flux_objects(values: &Value, lower: Option<&str>) -> Vec<Value> {
    let object = |api_version: &str, kind: &str, name: &str| {
        let metadata = json!({"name": name, "namespace": RELEASE});
        json!({"apiVersion": api_version, "kind": kind, "metadata": metadata})
    };

    let mut source = object("source.toolkit.fluxcd.io/v1", "HelmRepository", "percona");
    source["spec"] = json!({"url": REPOSITORY_URL});
    let chart = json!({
        "chart": "pxc-db",
        "version": VERSION,
        "sourceRef": {"kind": "HelmRepository", "name": "percona"},
    });
    let mut release = object("helm.toolkit.fluxcd.io/v2", "HelmRelease", RELEASE);
    release["spec"] = json!({"interval": "1h", "chart": {"spec": chart}, "values": values});

    let Some(lower) = lower else {
        return vec![source, release];
    };
    release["spec"]["valuesFrom"] = json!([{"kind": "ConfigMap", "name": "shop-values"}]);
    let mut config_map = object("v1", "ConfigMap", "shop-values");
    config_map["data"] = json!({"values.yaml": lower});
    vec![source, config_map, release]
}

pub(crate) fn application(source: &Value) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": RELEASE, "namespace": "argocd"},
        "spec": {"project": "default", "source": source, "destination": {"namespace": RELEASE}},
    })
}

fn helmfile() -> Value {
    let release = json!({
        "name": RELEASE,
        "namespace": RELEASE,
        "chart": "percona/pxc-db",
        "version": VERSION,
        "values": ["values.yaml"],
    });
    json!({"repositories": [{"name": "percona", "url": REPOSITORY_URL}], "releases": [release]})
}
