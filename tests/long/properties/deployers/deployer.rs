//! Writes a cluster and the tool that deploys it, and deploys `main` as that tool would.

use serde_json::{Value, json};

use crate::properties::cluster::generate_cluster;
use crate::properties::helm::site::{application, flux_objects, generate_values};
use crate::properties::helm::style::render;
use crate::reference_build::build_root;
use crate::support::helm_chart::{self, VERSION};
use crate::support::random::Random;
use crate::support::repo::{TestRepo, files_below};
use crate::support::two_sites::flux_kustomization;

/// The address that Applications name. It is no remote, so nothing contacts it.
const REPOSITORY_URL: &str = "https://git.example/infra.git";
/// The folder that is really deployed.
const FOLDER: &str = "apps/shop";

/// The form in which Git has a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    Kustomization,
    PlainManifest,
    /// A `HelmRelease` in a kustomization.
    HelmRelease,
    /// An Application of the chart, in a plain folder.
    Application,
    ValuesFile,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Tool {
    Flux,
    ArgoCd(Declaration),
    /// An Application with `directory.recurse` on the parent folder.
    RecursiveArgoCd(Declaration),
    HelmUpgrade,
    KubectlApplyFile,
    KubectlApplyFolder,
    KubectlApplyKustomization,
    /// Helm or kustomize, run from outside the repository.
    NotInGit,
}

/// Where Git has an Application.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Declaration {
    File,
    HereDocument,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Deployer {
    tool: Tool,
    pub(super) source: Source,
}

pub(super) const DEPLOYERS: [Deployer; 14] = [
    Deployer::new(Tool::HelmUpgrade, Source::ValuesFile),
    Deployer::new(Tool::Flux, Source::Kustomization),
    Deployer::new(Tool::Flux, Source::PlainManifest),
    Deployer::new(Tool::Flux, Source::HelmRelease),
    Deployer::new(Tool::ArgoCd(Declaration::File), Source::Kustomization),
    Deployer::new(
        Tool::ArgoCd(Declaration::HereDocument),
        Source::Kustomization,
    ),
    Deployer::new(
        Tool::ArgoCd(Declaration::HereDocument),
        Source::PlainManifest,
    ),
    Deployer::new(
        Tool::RecursiveArgoCd(Declaration::File),
        Source::Application,
    ),
    Deployer::new(
        Tool::RecursiveArgoCd(Declaration::HereDocument),
        Source::Application,
    ),
    Deployer::new(Tool::KubectlApplyFile, Source::PlainManifest),
    Deployer::new(Tool::KubectlApplyFolder, Source::PlainManifest),
    Deployer::new(Tool::KubectlApplyKustomization, Source::Kustomization),
    Deployer::new(Tool::NotInGit, Source::Kustomization),
    Deployer::new(Tool::NotInGit, Source::ValuesFile),
];

/// Returns a cluster `shop/db` whose buckets are named after `folder`.
pub(super) fn generate_manifest(random: &mut Random, folder: &str) -> Value {
    let text = generate_cluster(random, &folder.replace('/', "-"), Some("shop")).text;
    let mut manifest: Value = serde_yaml::from_str(&text).unwrap();
    manifest["metadata"]["name"] = "db".into();
    manifest
}

impl Source {
    /// Writes a cluster `shop/db` into `folder`.
    pub(super) fn write(self, repo: &TestRepo, random: &mut Random, folder: &str) {
        let (file, documents) = match self {
            Self::Kustomization | Self::PlainManifest => {
                ("db.yaml", vec![generate_manifest(random, folder)])
            }
            Self::HelmRelease => (
                "db.yaml",
                flux_objects(&generate_values(random, folder), None),
            ),
            Self::Application => {
                let source = json!({
                    "repoURL": helm_chart::REPOSITORY_URL,
                    "chart": "pxc-db",
                    "targetRevision": VERSION,
                    "helm": {"valuesObject": generate_values(random, folder)},
                });
                ("db.yaml", vec![application(&source)])
            }
            Self::ValuesFile => ("values.yaml", vec![generate_values(random, folder)]),
        };

        let texts: Vec<String> = documents
            .iter()
            .map(|document| render(random, document))
            .collect();
        repo.write(&format!("{folder}/{file}"), &texts.join("---\n"));
        if matches!(self, Self::Kustomization | Self::HelmRelease) {
            repo.write(
                &format!("{folder}/kustomization.yaml"),
                "resources:\n  - db.yaml\n",
            );
        }
    }
}

impl Deployer {
    const fn new(tool: Tool, source: Source) -> Self {
        Self { tool, source }
    }

    pub(super) fn write(self, repo: &TestRepo, random: &mut Random) {
        self.source.write(repo, random, FOLDER);

        let write_script =
            |command: &str| repo.write("install.sh", &format!("#!/bin/sh\nset -eu\n{command}\n"));
        match self.tool {
            Tool::Flux => {
                let kustomization = flux_kustomization("shop", FOLDER);
                repo.write("flux/sync.yaml", &render(random, &kustomization));
            }
            Tool::ArgoCd(declaration) | Tool::RecursiveArgoCd(declaration) => {
                let text = serde_yaml::to_string(&self.root_application()).unwrap();
                match declaration {
                    Declaration::File => repo.write("argocd/root.yaml", &text),
                    Declaration::HereDocument => {
                        let command = random.pick(&[
                            "kubectl apply -f - <<EOF",
                            "kubectl apply -n argocd -f - << 'EOF'",
                            "cat <<EOF | kubectl apply -f -",
                        ]);
                        write_script(&format!("{command}\n{text}EOF"));
                    }
                }
            }
            Tool::HelmUpgrade => {
                let flag = random.pick(&["-f ", "--values=", "\\\n  --values "]);
                write_script(&format!(
                    "helm upgrade --install shop percona/pxc-db -n shop {flag}{FOLDER}/values.yaml"
                ));
            }
            Tool::KubectlApplyFile => write_script(&format!("kubectl apply -f {FOLDER}/db.yaml")),
            Tool::KubectlApplyFolder => {
                write_script(&format!("kubectl -n shop apply -f ./{FOLDER}/"));
            }
            Tool::KubectlApplyKustomization => write_script(&format!("kubectl apply -k {FOLDER}")),
            Tool::NotInGit => {}
        }
    }

    fn root_application(self) -> Value {
        let mut source = json!({"repoURL": REPOSITORY_URL, "path": FOLDER});
        if matches!(self.tool, Tool::RecursiveArgoCd(_)) {
            source["path"] = "apps".into();
            source["directory"] = json!({"recurse": true});
        }
        let mut root = application(&source);
        root["metadata"]["name"] = "root".into();
        root
    }

    /// Returns the cluster that results from `main`, which has to be checked out.
    pub(super) fn deploy(self, repo: &TestRepo) -> Value {
        let find = |kind: &str| {
            let mut objects = self.applied_objects(repo);
            objects.retain(|object| object["kind"] == kind);
            assert_eq!(objects.len(), 1, "{kind}");
            objects.remove(0)
        };
        let values = match self.source {
            Source::Kustomization | Source::PlainManifest => return find("PerconaXtraDBCluster"),
            Source::HelmRelease => find("HelmRelease")["spec"]["values"].to_string(),
            Source::Application => {
                find("Application")["spec"]["source"]["helm"]["valuesObject"].to_string()
            }
            Source::ValuesFile => repo.read(&format!("{FOLDER}/values.yaml")),
        };

        repo.write("../values.yaml", &values);
        let mut helm = helm_chart::template_command(repo.temp_dir(), "shop", &helm_chart::folder());
        helm.arg("--values")
            .arg(repo.temp_dir().join("values.yaml"));
        helm_chart::find_cluster(&helm_chart::render(&mut helm).unwrap()).clone()
    }

    fn applied_objects(self, repo: &TestRepo) -> Vec<Value> {
        let has_kustomization = repo.path().join(FOLDER).join("kustomization.yaml").exists();
        let is_top_level = |file: &str, _: &str| !file.contains('/');

        match self.tool {
            Tool::KubectlApplyFile => read_manifests(repo, FOLDER, |file, _| file == "db.yaml"),
            Tool::KubectlApplyFolder => read_manifests(repo, FOLDER, is_top_level),
            Tool::RecursiveArgoCd(_) => {
                read_manifests(repo, "apps", |_, text| is_read_by_argo(text))
            }
            Tool::Flux if !has_kustomization => read_manifests(repo, FOLDER, |_, _| true),
            Tool::ArgoCd(_) if !has_kustomization => read_manifests(repo, FOLDER, is_top_level),
            _ => build_root(repo, "main", FOLDER).into_values().collect(),
        }
    }
}

/// Argo CD skips a file that has its marker, or that is no Kubernetes object.
fn is_read_by_argo(text: &str) -> bool {
    let document: Value = serde_yaml::from_str(text).unwrap();
    document["kind"].is_string() && !text.contains("+argocd:skip-file-rendering")
}

/// Reads the files that a tool applies as they are. `is_applied` gets the path and the text of each.
fn read_manifests(repo: &TestRepo, folder: &str, is_applied: fn(&str, &str) -> bool) -> Vec<Value> {
    let mut objects = Vec::new();
    for (path, bytes) in files_below(&repo.path().join(folder)) {
        let (file, text) = (path.to_str().unwrap(), String::from_utf8(bytes).unwrap());
        if !is_applied(file, &text) {
            continue;
        }

        let object: Value = serde_yaml::from_str(&text).unwrap();
        assert!(
            object["metadata"]["name"].is_string(),
            "`{folder}/{file}` cannot be applied"
        );
        objects.push(object);
    }
    objects
}
