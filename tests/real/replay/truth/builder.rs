//! Builds a deployment with `flux build` or kustomize, in a folder that has only its inputs.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::Path;
use std::process::Command;
use std::rc::Rc;

use regex::Regex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::cache::{Cache, hash};
use super::deployment::{Deployment, Recipe};
use super::repository::Repository;
use crate::replay::object::{
    UNKNOWN_VALUE, entries, is_object, items, parse_documents, text, unquoted,
};
use crate::replay::timed::run_timed;
use crate::testbed::{Testbed, program};

#[derive(Serialize, Deserialize)]
pub(super) struct Build {
    /// The objects, or why there are none.
    pub(super) objects: Result<Vec<Value>, String>,
    pub(super) cpu_seconds: f64,
}

impl Build {
    fn without_program(objects: Result<Vec<Value>, String>) -> Self {
        Self {
            objects,
            cpu_seconds: 0.0,
        }
    }
}

pub(super) struct Builder<'a> {
    testbed: &'a Testbed,
    cache: Cache,
    loaded: RefCell<HashMap<String, Rc<Build>>>,
}

impl<'a> Builder<'a> {
    pub(super) fn new(testbed: &'a Testbed, cache_folder: &Path) -> Self {
        let programs = format!("{:?}", ["flux", "kustomize"].map(program::path));
        let version = [include_str!("builder.rs"), &programs];
        Self {
            testbed,
            cache: Cache::open(cache_folder, "builds", &version),
            loaded: RefCell::default(),
        }
    }

    /// Returns the same [`Rc`] for deployments with the same recipe and inputs.
    pub(super) fn build(&self, repository: &Repository, deployment: &Deployment) -> Rc<Build> {
        let settings = json!([
            deployment.recipe,
            deployment.build_folder,
            deployment.inputs.missing
        ]);
        let files = deployment.inputs.tree.files.iter();
        let files = files.map(|(path, file)| format!("{path} {}", file.blob));
        let key = hash(files.chain([settings.to_string()]));

        let mut loaded = self.loaded.borrow_mut();
        let build = loaded.entry(key).or_insert_with_key(|key| {
            let compute = || self.run(repository, deployment);
            Rc::new(self.cache.get_or_compute(key, compute))
        });
        Rc::clone(build)
    }

    fn run(&self, repository: &Repository, deployment: &Deployment) -> Build {
        let inputs = &deployment.inputs;
        if let Some(missing) = inputs.missing {
            return Build::without_program(Err(format!("needs {missing}")));
        }

        let scratch = tempfile::tempdir_in(self.testbed.folder("replay")).unwrap();
        let top = scratch.path().join("source");
        for (path, file) in &inputs.tree.files {
            let path = top.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, repository.bytes(file)).unwrap();
        }
        let folder = top.join(&deployment.build_folder);

        match &deployment.recipe {
            Recipe::Generated(applications) => Build::without_program(Ok(applications.clone())),
            _ if inputs.tree.files.is_empty() => Build::without_program(Ok(Vec::new())),
            Recipe::Values => {
                let files = inputs.tree.files.values();
                let documents = files.flat_map(|file| repository.documents(file).to_vec());
                Build::without_program(Ok(documents.collect()))
            }
            Recipe::Flux {
                kustomization,
                has_unknown_variables,
            } => {
                let mut kustomization = kustomization.clone();
                if *has_unknown_variables {
                    add_unknown_variables(repository, deployment, &mut kustomization);
                }
                self.flux_build(scratch.path(), &folder, &kustomization)
            }
            Recipe::Kustomize(settings) => match self.edit_like_argo_cd(&folder, settings) {
                Ok(()) => self.kustomize_build(&folder),
                Err(error) => Build::without_program(Err(error)),
            },
            Recipe::Manifests => {
                // kustomize reads YAML 1.1 like the controllers, in which `0644` is a number.
                let files = inputs.tree.files.iter();
                let resources: Vec<String> = files
                    .filter(|(_, file)| repository.documents(file).iter().any(is_object))
                    .map(|(path, _)| format!("source/{path}"))
                    .collect();
                let kustomization = json!({"resources": resources}).to_string();
                std::fs::write(scratch.path().join("kustomization.yaml"), kustomization).unwrap();
                self.kustomize_build(scratch.path())
            }
        }
    }

    fn command(&self, name: &str, folder: &Path) -> Command {
        let path = program::path(name).unwrap();
        let mut command = self.testbed.command(path.to_str().unwrap());
        command.current_dir(folder);
        command
    }

    fn flux_build(&self, scratch: &Path, folder: &Path, kustomization: &Value) -> Build {
        let file = scratch.join("owner.yaml");
        std::fs::write(&file, serde_yaml::to_string(kustomization).unwrap()).unwrap();

        let mut flux = self.command("flux", scratch);
        flux.args(["build", "kustomization", "--dry-run"])
            .arg(text(kustomization, "/metadata/name"))
            .args(["--namespace", text(kustomization, "/metadata/namespace")])
            .arg("--kustomization-file")
            .arg(file)
            .arg("--path")
            .arg(folder);

        let mut build = collect_objects(&mut flux);
        for object in build.objects.iter_mut().flatten() {
            remove_owner_labels(object);
        }
        build
    }

    fn kustomize_build(&self, folder: &Path) -> Build {
        if !folder.is_dir() {
            return Build::without_program(Err("has no folder".to_owned()));
        }
        let mut kustomize = self.command("kustomize", folder);
        collect_objects(kustomize.args(["build", "--load-restrictor=LoadRestrictionsNone"]))
    }

    /// Writes `source.kustomize` into the kustomization, with the commands of Argo CD's repo-server.
    fn edit_like_argo_cd(&self, folder: &Path, settings: &Value) -> Result<(), String> {
        for arguments in edit_arguments(settings) {
            let output = run_timed(
                self.command("kustomize", folder)
                    .arg("edit")
                    .args(arguments),
            );
            if output.code != Some(0) {
                return Err(failure(&output.stderr));
            }
        }
        Ok(())
    }
}

/// Returns the arguments of each call of `kustomize edit`.
fn edit_arguments(settings: &Value) -> Vec<Vec<String>> {
    let mut calls = Vec::new();
    let mut edit = |words: &[&str]| calls.push(words.iter().map(|&word| word.to_owned()).collect());

    for field in ["namePrefix", "nameSuffix", "namespace"] {
        if let Some(value) = settings[field].as_str() {
            edit(&["set", &field.to_lowercase(), "--", value]);
        }
    }
    for image in items(settings, "/images") {
        edit(&["set", "image", &unquoted(image)]);
    }
    for replicas in items(settings, "/replicas") {
        let count = unquoted(&replicas["count"]);
        let assignment = format!("{}={count}", text(replicas, "/name"));
        edit(&["set", "replicas", &assignment]);
    }

    let is_set = |field: &str| settings[field] == true;
    for (key, value) in entries(settings, "/commonLabels") {
        edit(&[
            "add",
            "label",
            "--force",
            &format!("--without-selector={}", is_set("labelWithoutSelector")),
            &format!("--include-templates={}", is_set("labelIncludeTemplates")),
            &format!("{key}:{}", unquoted(value)),
        ]);
    }
    for (key, value) in entries(settings, "/commonAnnotations") {
        let annotation = format!("{key}:{}", unquoted(value));
        edit(&["add", "annotation", "--force", &annotation]);
    }

    for patch in items(settings, "/patches") {
        let content = entries(patch, "").filter(|(key, _)| ["patch", "path"].contains(&&***key));
        let flags: Vec<String> = content
            .chain(entries(patch, "/target"))
            .map(|(key, value)| format!("--{}={}", key.replace("Sel", "-sel"), unquoted(value)))
            .collect();
        let mut words = vec!["add", "patch"];
        words.extend(flags.iter().map(String::as_str));
        edit(&words);
    }
    for component in items(settings, "/components") {
        edit(&["add", "component", &unquoted(component)]);
    }

    calls
}

/// Gives each variable without a value a recognizable one. Flux would make it empty.
fn add_unknown_variables(
    repository: &Repository,
    deployment: &Deployment,
    kustomization: &mut Value,
) {
    let reference = Regex::new(r"\$\{([_a-zA-Z][_a-zA-Z0-9]*)").unwrap();
    let files = deployment.inputs.tree.files.values();
    let mut contents: Vec<String> = files.map(|file| repository.text(file)).collect();
    contents.push(kustomization.to_string());

    let variables = &mut kustomization["spec"]["postBuild"]["substitute"];
    for content in &contents {
        for captures in reference.captures_iter(content) {
            let name = &captures[1];
            if variables.get(name).is_none() {
                let label = name.to_lowercase().replace('_', "-");
                variables[name] = json!(format!("{UNKNOWN_VALUE}{label}"));
            }
        }
    }
}

fn collect_objects(command: &mut Command) -> Build {
    let output = run_timed(command);
    assert!(output.code.is_some(), "a signal ended {command:?}");

    let objects = if output.code == Some(0) {
        Ok(parse_documents(&output.stdout))
    } else {
        Err(failure(&output.stderr))
    };
    Build {
        objects,
        cpu_seconds: output.cpu_seconds,
    }
}

fn failure(stderr: &str) -> String {
    let message = stderr.lines().filter(|line| !line.starts_with('#'));
    format!("does not build: {}", message.collect::<Vec<_>>().join(" "))
}

/// Removes the labels with which Flux marks every object. They are not a change in Git.
fn remove_owner_labels(object: &mut Value) {
    let Some(Value::Object(labels)) = object.pointer_mut("/metadata/labels") else {
        return;
    };
    labels.remove("kustomize.toolkit.fluxcd.io/name");
    labels.remove("kustomize.toolkit.fluxcd.io/namespace");

    if labels.is_empty() {
        object["metadata"].as_object_mut().unwrap().remove("labels");
    }
}
