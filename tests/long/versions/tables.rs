//! Checks that the schema tables embedded in leeward match their sources: the operator's CRDs and
//! the OpenAPI documents of Kubernetes. Run with `LEEWARD_UPDATE=1` to regenerate the tables.

mod write;

use std::path::{Path, PathBuf};
use std::process::Command;

use leeward_core::model::object::ObjectId;
use leeward_core::preview::schema::KindSchema;
use serde_json::{Map, Value, json};

use crate::support::data::operator_files;
use crate::support::repo::{Run, env_var};
use crate::support::schema_diff::first_schema_difference;
use crate::versions::samples::{VERSIONS, upstream_crd_path, upstream_crds};

/// The Go module that contains the OpenAPI documents.
const KUBERNETES_MODULE: &str = "k8s.io/kubernetes@v1.34.4";
/// Each API group, the name of its OpenAPI document, and the kinds that leeward embeds.
const BUILT_IN: [(&str, &str, &[&str]); 7] = [
    (
        "",
        "api__v1",
        &[
            "ConfigMap",
            "Namespace",
            "PersistentVolumeClaim",
            "Pod",
            "Secret",
            "Service",
            "ServiceAccount",
        ],
    ),
    (
        "apps",
        "apis__apps__v1",
        &["DaemonSet", "Deployment", "StatefulSet"],
    ),
    ("batch", "apis__batch__v1", &["CronJob", "Job"]),
    (
        "networking.k8s.io",
        "apis__networking.k8s.io__v1",
        &["Ingress", "NetworkPolicy"],
    ),
    ("policy", "apis__policy__v1", &["PodDisruptionBudget"]),
    (
        "rbac.authorization.k8s.io",
        "apis__rbac.authorization.k8s.io__v1",
        &["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"],
    ),
    (
        "storage.k8s.io",
        "apis__storage.k8s.io__v1",
        &["StorageClass"],
    ),
];

fn kind_id(group: &str, version: &str, kind: &str) -> ObjectId {
    let [group, version, kind] = [group, version, kind].map(str::to_owned);
    ObjectId {
        group,
        version,
        kind,
        namespace: None,
        name: "any".to_owned(),
    }
}

/// Returns each kind and served API version of an operator version, together with its CRD.
fn read_served_kinds(operator: &str) -> Vec<(ObjectId, &'static Value)> {
    let mut served_kinds = Vec::new();
    for crd in upstream_crds(operator) {
        let text = |pointer: &str| crd.pointer(pointer).unwrap().as_str().unwrap();
        let served = crd["spec"]["versions"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|version| version["served"] == true);

        for version in served.map(|version| version["name"].as_str().unwrap()) {
            served_kinds.push((
                kind_id(text("/spec/group"), version, text("/spec/names/kind")),
                crd,
            ));
        }
    }

    served_kinds
}

/// Returns the definitions for the table of one operator version.
fn operator_definitions(served: &[(ObjectId, &Value)]) -> Map<String, Value> {
    // Returns the definition name, `KIND.VERSION`, and the top-level schema of one served kind.
    let root = |(id, crd): &(ObjectId, &Value)| {
        let versions = crd["spec"]["versions"].as_array().unwrap();
        let version = versions
            .iter()
            .find(|version| version["name"] == id.version.as_str())
            .unwrap();
        let mut root = write::strip_unused(&version["schema"]["openAPIV3Schema"]);
        let kind = json!({"group": id.group, "version": id.version, "kind": id.kind});
        root["x-kubernetes-group-version-kind"] = json!([kind]);
        (format!("{}.{}", id.kind, id.version), root)
    };

    let roots: Vec<(String, Value)> = served.iter().map(root).collect();
    let mut deduplicator = write::Deduplicator::default();
    for (_, root) in &roots {
        deduplicator.count(root);
    }
    for (name, root) in &roots {
        deduplicator.add(name, root);
    }

    deduplicator.written
}

/// Downloads the Kubernetes module unless Go has cached it, and returns the folder of its OpenAPI
/// documents.
fn download_openapi_documents() -> PathBuf {
    let output = Command::new("go")
        .args(["mod", "download", "-json", KUBERNETES_MODULE])
        .output();
    let module = Run::from_output(output.expect("this test needs `go` in PATH"))
        .success()
        .json();
    Path::new(module["Dir"].as_str().unwrap()).join("api/openapi-spec/v3")
}

/// Returns the parsed schema of each built-in kind, and the definitions for the Kubernetes table.
fn read_built_in_kinds(folder: &Path) -> (Vec<(ObjectId, KindSchema)>, Map<String, Value>) {
    let mut schemas = Vec::new();
    let mut written = Map::new();
    for (group, file, kinds) in &BUILT_IN {
        let text = std::fs::read(folder.join(format!("{file}_openapi.json"))).unwrap();
        let document: Value = serde_json::from_slice(&text).unwrap();
        let definitions = &document["components"]["schemas"];
        for kind in *kinds {
            let id = kind_id(group, "v1", kind);
            let is_kind = |name: &&String| {
                name.starts_with("io.k8s.api.") && name.ends_with(&format!(".{kind}"))
            };
            let name = definitions
                .as_object()
                .unwrap()
                .keys()
                .find(is_kind)
                .unwrap();
            write::add_with_references(definitions, name, &mut written);

            schemas.push((
                id.clone(),
                KindSchema::from_openapi(&document, &id).unwrap(),
            ));
        }
    }

    (schemas, written)
}

pub(crate) fn table_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("crates/core/src/preview/schema/tables")
        .join(name)
}

fn is_update() -> bool {
    env_var("LEEWARD_UPDATE").is_some()
}

/// Compares a table file with `text`. With `LEEWARD_UPDATE`, writes the file first.
fn assert_table_file(name: &str, text: &str) {
    if is_update() {
        std::fs::write(table_path(name), text).unwrap();
    }
    let stored = std::fs::read_to_string(table_path(name)).unwrap();
    assert!(
        stored == text,
        "`{name}` differs from its source: run with LEEWARD_UPDATE=1 and review the diff"
    );
}

/// Compares each embedded schema with the schema parsed from its source. `operator` is the version
/// of the operator, or `None` for built-in kinds.
fn assert_embedded_schemas(schemas: &[(ObjectId, KindSchema)], operator: Option<&str>) {
    // During an update, this binary still contains the old tables.
    if is_update() {
        return;
    }

    for (id, schema) in schemas {
        let embedded = KindSchema::embedded(id, operator)
            .unwrap_or_else(|| panic!("no {id:?} of {operator:?}"));
        let mut node_count = 0;
        assert_eq!(
            first_schema_difference(&id.kind, &embedded.root, &schema.root, &mut node_count),
            None
        );
        eprintln!("{} {}: {node_count} nodes match", embedded.source, id.kind);
    }
}

#[test]
#[ignore = "group versions, needs ../shared/data/pxc-operator"]
fn the_operator_tables_match_the_crds() {
    let folder = operator_files();
    for version in VERSIONS {
        let served = read_served_kinds(version);
        let source = [write::fingerprint(&folder, &upstream_crd_path(version))];
        let text = write::render_table(
            &format!("operator {version}"),
            &source,
            &operator_definitions(&served),
        );

        assert_table_file(&format!("pxc-{version}.json"), &text);
        let schemas = served
            .into_iter()
            .map(|(id, crd)| (id.clone(), KindSchema::from_crd(crd, &id.version).unwrap()));
        assert_embedded_schemas(&schemas.collect::<Vec<_>>(), Some(version));
    }
}

#[test]
#[ignore = "group versions, needs Go"]
fn the_kubernetes_table_matches_the_openapi_documents() {
    let folder = download_openapi_documents();
    let (schemas, definitions) = read_built_in_kinds(&folder);
    let sources =
        BUILT_IN.map(|(_, file, _)| write::fingerprint(&folder, &format!("{file}_openapi.json")));

    assert_table_file(
        "kubernetes-1.34.json",
        &write::render_table("Kubernetes 1.34", &sources, &definitions),
    );
    assert_embedded_schemas(&schemas, None);
}
