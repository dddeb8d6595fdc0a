//! Tests that the parts of a plain folder affect each other, as they do in Flux's one build.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::repo::TestRepo;

const POD: &str =
    "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {serviceAccountName: web}}";
const ACCOUNT: &str = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: web}}";
const COMPONENT: &str = "kind: Component
configMapGenerator: [{name: extra, literals: [a=b]}]
patches: [{patch: '{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {priority: 1}}'}]
";

/// Previews a new plain folder that has an account, and a pod in a nested kustomization or the
/// reverse. Returns the objects.
fn preview_new_folder(settings: &str, [top, nested]: [&str; 2], fields: &str) -> Vec<Value> {
    let repo = TestRepo::with_files([("README.md", "Manifests\n")]);
    repo.git(&["switch", "-q", "-c", "deploy"]);
    let owner = format!(
        "{{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {{name: app}}, \
         spec: {{path: app, sourceRef: {{kind: GitRepository, name: flux-system}}, {settings}}}}}"
    );
    repo.write("flux/app.yaml", &owner);
    repo.write("app/object.yaml", top);
    repo.write("app/nested/object.yaml", nested);
    let kustomization = format!("resources: [object.yaml]\n{fields}");
    repo.write("app/nested/kustomization.yaml", &kustomization);
    repo.write("component/kustomization.yaml", COMPONENT);
    repo.commit("Deploy the folder");

    let run = repo.leeward(&["preview", "--base=main", "--git-only", "--format=json"]);

    assert_eq!(run.code, FOUND, "{run:?}");
    let report = run.json();
    let roots = report["roots"].as_array().unwrap().iter();
    roots
        .flat_map(|root| root["objects"].as_array().unwrap().clone())
        .filter(|object| object["id"]["kind"] != "Kustomization")
        .collect()
}

fn pod_spec(objects: &[Value]) -> &Value {
    let pod = objects.iter().find(|object| object["id"]["kind"] == "Pod");
    &pod.unwrap()["intended"][0]["after"]
}

#[test]
fn the_prefix_of_an_owner_reaches_references_in_other_parts() {
    for parts in [[POD, ACCOUNT], [ACCOUNT, POD]] {
        let objects = preview_new_folder("namePrefix: eu-", parts, "");

        assert_eq!(objects.len(), 2);
        assert_eq!(pod_spec(&objects), &json!({"serviceAccountName": "eu-web"}));
    }
}

#[test]
fn the_prefix_of_a_nested_kustomization_reaches_references_outside_it() {
    let objects = preview_new_folder("prune: true", [POD, ACCOUNT], "namePrefix: own-");

    assert_eq!(pod_spec(&objects)["serviceAccountName"], "own-web");
}

#[test]
fn a_component_patches_one_part_and_adds_its_objects_once() {
    for parts in [[POD, ACCOUNT], [ACCOUNT, POD]] {
        let objects = preview_new_folder("components: [../component]", parts, "");

        assert_eq!(objects.len(), 3);
        assert_eq!(pod_spec(&objects)["priority"], 1);
    }
}
