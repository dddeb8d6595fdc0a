//! Writes a short history in which a plain build of the changed folder gives the wrong answer.
//!
//! The Flux sites `east` and `west` deploy `apps/shop` with their own variables. A parent on `east`
//! patches the shop's Kustomization, so that it pins the replicas. An ApplicationSet deploys each
//! folder in `tools`.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::support::git;

const URL: &str = "https://git.example/ops/fleet.git";

/// A commit, and the changes that it causes, as `SITE: OBJECT`.
pub(super) struct Step {
    pub(super) subject: &'static str,
    edit: fn(&Path),
    pub(super) changes: &'static [&'static str],
}

pub(super) const STEPS: [Step; 7] = [
    Step {
        subject: "Update the image on both sites",
        edit: |clone| write(clone, "apps/shop/web.yaml", &[web("shop:2", 2)]),
        changes: &[
            "clusters/east: Deployment shop/web",
            "clusters/west: Deployment shop/web",
        ],
    },
    Step {
        subject: "Scale up where no patch pins the replicas",
        edit: |clone| write(clone, "apps/shop/web.yaml", &[web("shop:2", 3)]),
        changes: &["clusters/west: Deployment shop/web"],
    },
    Step {
        subject: "Change the patch of a parent",
        edit: |clone| write(clone, "clusters/east/apps.yaml", &[apps(Some(7))]),
        changes: &[
            "clusters/east: Deployment shop/web",
            "clusters/east: Kustomization flux-system/apps",
            "clusters/east: Kustomization flux-system/shop",
        ],
    },
    Step {
        subject: "Change a variable of one site",
        edit: |clone| write(clone, "clusters/west/settings.yaml", &[settings("north")]),
        changes: &[
            "clusters/west: ConfigMap flux-system/settings",
            "clusters/west: Deployment shop/web",
        ],
    },
    Step {
        subject: "Edit a folder of the ApplicationSet",
        edit: |clone| write(clone, "tools/wiki/volume.yaml", &[volume("2Gi")]),
        changes: &["argocd: PersistentVolumeClaim wiki/data"],
    },
    Step {
        subject: "Remove a folder of the ApplicationSet",
        edit: |clone| std::fs::remove_dir_all(clone.join("tools/chat")).unwrap(),
        changes: &["argocd: PersistentVolumeClaim chat/data"],
    },
    Step {
        subject: "Edit a file that nothing deploys",
        edit: |clone| write(clone, "examples/volume.yaml", &[volume("9Gi")]),
        changes: &[],
    },
];

/// Creates the repository in an empty folder, with a commit for each of the [`STEPS`].
pub(super) fn create(clone: PathBuf) -> PathBuf {
    git::run(&clone, &["init", "--initial-branch=main"]);
    git::run(&clone, &["remote", "add", "origin", URL]);
    write_first_files(&clone);
    commit(&clone, "Start");

    for step in &STEPS {
        (step.edit)(&clone);
        commit(&clone, step.subject);
    }
    clone
}

fn write_first_files(clone: &Path) {
    for (site, replicas) in [("east", Some(5)), ("west", None)] {
        let folder = format!("clusters/{site}");
        let bootstrap = [source(), kustomization("flux-system", &folder)];
        write(
            clone,
            &format!("{folder}/flux-system/gotk-sync.yaml"),
            &bootstrap,
        );
        write(clone, &format!("{folder}/apps.yaml"), &[apps(replicas)]);
        write(clone, &format!("{folder}/settings.yaml"), &[settings(site)]);
    }

    let mut shop = kustomization("shop", "apps/shop");
    shop["spec"]["targetNamespace"] = json!("shop");
    shop["spec"]["postBuild"] =
        json!({"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]});
    write(clone, "owners/shop.yaml", &[shop]);
    write(clone, "apps/shop/web.yaml", &[web("shop:1", 2)]);
    let resources = json!({"resources": ["web.yaml"]});
    write(clone, "apps/shop/kustomization.yaml", &[resources]);

    write(clone, "argocd/tools.yaml", &[application_set()]);
    for folder in ["tools/chat", "tools/wiki", "examples"] {
        write(clone, &format!("{folder}/volume.yaml"), &[volume("1Gi")]);
    }
}

fn commit(clone: &Path, subject: &str) {
    git::run(clone, &["add", "--all"]);
    git::run(clone, &["commit", "--message", subject]);
}

fn write(clone: &Path, path: &str, documents: &[Value]) {
    let path = clone.join(path);
    let documents: Vec<String> = documents.iter().map(yaml).collect();
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, documents.join("---\n")).unwrap();
}

fn yaml(value: &Value) -> String {
    serde_yaml::to_string(value).unwrap()
}

fn source() -> Value {
    json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "GitRepository",
        "metadata": {"name": "flux-system", "namespace": "flux-system"},
        "spec": {"interval": "1m", "url": URL, "ref": {"branch": "main"}},
    })
}

fn kustomization(name: &str, folder: &str) -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": name, "namespace": "flux-system"},
        "spec": {
            "interval": "10m",
            "path": format!("./{folder}"),
            "prune": true,
            "sourceRef": {"kind": "GitRepository", "name": "flux-system"},
        },
    })
}

/// Returns the parent of the shop's Kustomization.
fn apps(pinned_replicas: Option<u32>) -> Value {
    let add_patch = |kind: &str, path: &str, value: Value| {
        let operations = json!([{"op": "add", "path": path, "value": value}]);
        json!([{"target": {"kind": kind}, "patch": yaml(&operations)}])
    };

    let mut apps = kustomization("apps", "owners");
    if let Some(replicas) = pinned_replicas {
        let of_child = add_patch("Deployment", "/spec/replicas", json!(replicas));
        apps["spec"]["patches"] = add_patch("Kustomization", "/spec/patches", of_child);
    }
    apps
}

fn settings(region: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "settings", "namespace": "flux-system"},
        "data": {"REGION": region},
    })
}

fn web(image: &str, replicas: u32) -> Value {
    let labels = json!({"app": "web"});
    let container = json!({"name": "web", "image": image, "args": ["--region=${REGION}"]});
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        },
    })
}

fn volume(size: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}},
    })
}

fn application_set() -> Value {
    let generator =
        json!({"repoURL": URL, "revision": "main", "directories": [{"path": "tools/*"}]});
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "tools", "namespace": "argocd"},
        "spec": {
            "generators": [{"git": generator}],
            "template": {
                "metadata": {"name": "{{path.basename}}"},
                "spec": {
                    "project": "default",
                    "source": {"repoURL": URL, "targetRevision": "main", "path": "{{path}}"},
                    "destination": {"name": "in-cluster", "namespace": "{{path.basename}}"},
                    "syncPolicy": {"automated": {"prune": true}},
                },
            },
        },
    })
}
