//! Generates the folder that an owner deploys.

use std::collections::BTreeMap;

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{FOLDER, to_yaml};
use crate::support::random::Random;

const OBJECTS: &str = include_str!("objects.yaml");

pub(super) struct Folder {
    pub(super) files: BTreeMap<String, String>,
    /// The namespace that the manifests name.
    pub(super) namespace: Option<&'static str>,
}

/// A part of the folder that holds manifests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    /// Empty, or a subfolder with a trailing slash.
    prefix: &'static str,
    has_kustomization: bool,
}

const fn plain(prefix: &'static str) -> Place {
    Place {
        prefix,
        has_kustomization: false,
    }
}

const fn listed(prefix: &'static str) -> Place {
    Place {
        prefix,
        has_kustomization: true,
    }
}

/// The places of each kind of folder.
const LAYOUTS: [&[Place]; 5] = [
    &[listed("")],
    &[listed("")],
    &[plain(""), plain("more/")],
    &[plain(""), listed("front/"), listed("back/end/")],
    &[listed("front/"), listed("back/")],
];

pub(super) fn generate(random: &mut Random) -> Folder {
    let places = random.pick(&LAYOUTS);
    let namespace = random.pick(&[None, Some("shop")]);
    let mut files = BTreeMap::new();
    let mut resources: BTreeMap<Place, Vec<String>> = BTreeMap::new();

    for (number, document) in serde_yaml::Deserializer::from_str(OBJECTS).enumerate() {
        let mut object = Value::deserialize(document).unwrap();
        if let Some(namespace) = namespace.filter(|_| object["kind"] != "ClusterRole") {
            object["metadata"]["namespace"] = json!(namespace);
        }

        let place = random.pick(places);
        let name = format!("object-{number}.{}", random.pick(&["yaml", "yml"]));
        files.insert(format!("{FOLDER}/{}{name}", place.prefix), to_yaml(&object));
        resources.entry(place).or_default().push(name);
    }

    resources.retain(|place, _| place.has_kustomization);
    for (place, names) in resources {
        let path = format!("{FOLDER}/{}kustomization.yaml", place.prefix);
        files.insert(path, to_yaml(&kustomization(random, place, &names)));
    }

    Folder { files, namespace }
}

/// Returns a kustomization that sets some of the fields that an owner sets too.
fn kustomization(random: &mut Random, place: Place, resources: &[String]) -> Value {
    let to_top = "../".repeat(place.prefix.matches('/').count() + 2);
    let patch = "- {op: add, path: /spec/minReadySeconds, value: 1}";
    let generated = format!("generated-{}", place.prefix.len());
    let options = [
        ("namespace", json!("own")),
        ("namePrefix", json!("own-")),
        ("nameSuffix", json!("-own")),
        (
            "commonAnnotations",
            json!({"team": "own", "listed": "here"}),
        ),
        ("labels", json!([{"pairs": {"fleet": "own"}}])),
        (
            "images",
            json!([{"name": "example.test/web", "newName": "own.test/web", "newTag": "own"}]),
        ),
        (
            "patches",
            json!([{"target": {"kind": "Deployment"}, "patch": patch}]),
        ),
        ("components", json!([format!("{to_top}components/labels")])),
        (
            "configMapGenerator",
            json!([{"name": generated, "literals": ["site=${site}"]}]),
        ),
    ];

    let mut fields = json!({"resources": resources});
    for (name, value) in options {
        if random.one_in(4) {
            fields[name] = value;
        }
    }
    fields
}
