//! The tables embedded in the program, held against what they were made from: the operator's custom resource definitions
//! and Kubernetes' own OpenAPI documents. `LEEWARD_UPDATE=1` writes them again.

mod write;

use std::path::{Path, PathBuf};

use leeward::model::object::ObjectId;
use leeward::preview::schema::Schema;
use serde_json::{Map, Value, json};

use crate::support::schema_diff::differing;
use crate::support::skip::skip;
use crate::versions::data::{SAMPLES, operator_files};

/// The Go module whose documents describe the kinds of Kubernetes.
const KUBERNETES: &str = "k8s.io/kubernetes@v1.34.4";
/// The documents by group and version, and the kinds taken from each.
const BUILT_IN: [(&str, &str, &[&str]); 7] = [
    ("", "api__v1", &["ConfigMap", "Namespace", "PersistentVolumeClaim", "Pod", "Secret", "Service", "ServiceAccount"]),
    ("apps", "apis__apps__v1", &["DaemonSet", "Deployment", "StatefulSet"]),
    ("batch", "apis__batch__v1", &["CronJob", "Job"]),
    ("networking.k8s.io", "apis__networking.k8s.io__v1", &["Ingress", "NetworkPolicy"]),
    ("policy", "apis__policy__v1", &["PodDisruptionBudget"]),
    (
        "rbac.authorization.k8s.io",
        "apis__rbac.authorization.k8s.io__v1",
        &["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"],
    ),
    ("storage.k8s.io", "apis__storage.k8s.io__v1", &["StorageClass"]),
];

/// Returns an identity of a kind.
fn id(group: &str, version: &str, kind: &str) -> ObjectId {
    let [group, version, kind] = [group, version, kind].map(str::to_owned);
    ObjectId { group, version, kind, namespace: None, name: "any".to_owned() }
}

/// Returns the custom resource definitions of a file.
pub(crate) fn definitions(file: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(file).unwrap();
    let documents = text.split("\n---\n").map(|document| serde_yaml::from_str::<Value>(document).unwrap());
    documents.filter(|document| document["kind"] == "CustomResourceDefinition").collect()
}

/// Returns every served version in a file, each with its definition.
fn served(file: &Path) -> Vec<(ObjectId, Value)> {
    let mut found = Vec::new();
    for crd in definitions(file) {
        let text = |pointer: &str| crd.pointer(pointer).unwrap().as_str().unwrap();
        let served = crd["spec"]["versions"].as_array().unwrap().iter().filter(|version| version["served"] == true);
        for version in served.map(|version| version["name"].as_str().unwrap()) {
            found.push((id(text("/spec/group"), version, text("/spec/names/kind")), crd.clone()));
        }
    }
    found
}

/// Returns the definitions of every served version.
fn of_operator(served: &[(ObjectId, Value)]) -> Map<String, Value> {
    let root = |(id, crd): &(ObjectId, Value)| {
        let versions = crd["spec"]["versions"].as_array().unwrap();
        let version = versions.iter().find(|version| version["name"] == id.version.as_str()).unwrap();
        let mut root = write::bare(&version["schema"]["openAPIV3Schema"]);
        let kind = json!({"group": id.group, "version": id.version, "kind": id.kind});
        root["x-kubernetes-group-version-kind"] = json!([kind]);
        (format!("{}.{}", id.kind, id.version), root)
    };
    let roots: Vec<(String, Value)> = served.iter().map(root).collect();
    let mut definitions = write::Definitions::default();
    for (_, root) in &roots {
        definitions.count(root);
    }
    for (name, root) in &roots {
        definitions.add(name, root);
    }
    definitions.written
}

/// Returns the folder of Kubernetes' documents where the module is there; says which test does without otherwise.
#[expect(clippy::disallowed_methods, reason = "tests find their data through the environment")]
fn kubernetes_documents(test: &str) -> Option<PathBuf> {
    let under = |name: &str, inner: &str| std::env::var_os(name).map(|folder| PathBuf::from(folder).join(inner));
    let cache = under("GOMODCACHE", "").or_else(|| under("GOPATH", "pkg/mod")).or_else(|| under("HOME", "go/pkg/mod"));
    let folder = cache.unwrap_or_default().join(KUBERNETES).join("api/openapi-spec/v3");
    if !folder.is_dir() {
        skip(None, test, &format!("no `{}` (the Go module is not in the cache)", folder.display()));
        return None;
    }
    Some(folder)
}

/// Returns the schemas of the kinds of Kubernetes, and the definitions that they need.
fn of_kubernetes(folder: &Path) -> (Vec<(ObjectId, Schema)>, Map<String, Value>) {
    let mut schemas = Vec::new();
    let mut written = Map::new();
    for (group, file, kinds) in &BUILT_IN {
        let text = std::fs::read(folder.join(format!("{file}_openapi.json"))).unwrap();
        let document: Value = serde_json::from_slice(&text).unwrap();
        let definitions = &document["components"]["schemas"];
        for kind in *kinds {
            let id = id(group, "v1", kind);
            let is_it = |name: &&String| name.starts_with("io.k8s.api.") && name.ends_with(&format!(".{kind}"));
            write::reach(definitions, definitions.as_object().unwrap().keys().find(is_it).unwrap(), &mut written);
            schemas.push((id.clone(), Schema::of_document(&document, &id).unwrap()));
        }
    }
    (schemas, written)
}

/// Returns where a table lies.
fn table(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/core/src/preview/schema/tables").join(name)
}

/// Returns whether tables are to be written; the program that runs then still has the old ones inside.
#[expect(clippy::disallowed_methods, reason = "a person says by the environment that tables are to be written")]
fn is_update() -> bool {
    std::env::var_os("LEEWARD_UPDATE").is_some()
}

/// Compares a table with what it should be, or writes it where asked to.
fn hold(name: &str, text: &str) {
    if is_update() {
        std::fs::write(table(name), text).unwrap();
    }
    let there = std::fs::read_to_string(table(name)).unwrap();
    assert!(
        there == text,
        "`{name}` is not what its source gives: run with LEEWARD_UPDATE=1 and look at the difference"
    );
}

/// Holds every embedded schema against the one it was made from.
fn hold_places(schemas: &[(ObjectId, Schema)], operator: Option<&str>) {
    for (id, schema) in schemas.iter().filter(|_| !is_update()) {
        let embedded = Schema::embedded(id, operator).unwrap_or_else(|| panic!("no {id:?} of {operator:?}"));
        let mut places = 0;
        assert_eq!(differing(&id.kind, &embedded.root, &schema.root, &mut places), None);
        eprintln!("{} {}: {places} places as in its source", embedded.source, id.kind);
    }
}

#[test]
fn the_tables_of_the_operator_are_what_its_definitions_say() {
    let Some(files) = operator_files("the_tables_of_the_operator_are_what_its_definitions_say") else { return };
    for (version, file) in SAMPLES {
        let version = version.trim_end_matches("-dev");
        let served = served(&files.join(file));
        let source = [write::fingerprint(&files, file)];
        let text = write::document(&format!("operator {version}"), &source, &of_operator(&served));
        hold(&format!("pxc-{version}.json"), &text);
        let schemas = served.into_iter().map(|(id, crd)| (id.clone(), Schema::of_crd(&crd, &id.version).unwrap()));
        hold_places(&schemas.collect::<Vec<_>>(), Some(version));
    }
}

#[test]
fn the_table_of_kubernetes_is_what_its_documents_say() {
    let Some(folder) = kubernetes_documents("the_table_of_kubernetes_is_what_its_documents_say") else { return };
    let (schemas, definitions) = of_kubernetes(&folder);
    let file = |(_, file, _): &(&str, &str, &[&str])| write::fingerprint(&folder, &format!("{file}_openapi.json"));
    let files: Vec<String> = BUILT_IN.iter().map(file).collect();
    hold("kubernetes-1.34.json", &write::document("Kubernetes 1.34", &files, &definitions));
    hold_places(&schemas, None);
}
