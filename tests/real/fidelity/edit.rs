//! Performs the `live` edits of a scenario with `kubectl`, under the field manager that each edit
//! names.
//!
//! An edit in `scenarios.yaml` has the form `{do: merge, on: OBJECT, as: MANAGER, body: PATCH}`.

use serde_json::{Value, json};

use super::ControllerMode;
use super::scenario::FidelityScenario;
use crate::testbed::Testbed;

pub(crate) fn apply_edits(
    testbed: &Testbed,
    controller: ControllerMode,
    scenario: &FidelityScenario,
) {
    for edit in &scenario.live_edits {
        apply_edit(testbed, scenario, edit)
            .map_err(|error| format!("{} ({}): {error}", scenario.name, controller.name()))
            .unwrap();
    }
}

/// Performs one edit: `do` is the operation, `on` the object, and `as` the field manager.
fn apply_edit(testbed: &Testbed, scenario: &FidelityScenario, edit: &Value) -> Result<(), String> {
    let kubernetes = testbed.kubernetes();
    let text = |key: &str| edit[key].as_str().unwrap_or_default();
    let target = scenario.before.get(text("on"));
    // `KIND/NAME` for kubectl. `create` has no existing target, and does not use it.
    let resource = target.map_or_else(String::new, |object| {
        format!(
            "{}/{}",
            qualified_kind(object),
            object["metadata"]["name"].as_str().unwrap()
        )
    });
    let manager_flag = format!("--field-manager={}", text("as"));
    let namespace_args = ["-n", scenario.namespace.as_str()];
    match text("do") {
        "merge" | "json" | "strategic" => {
            let body = edit["body"].to_string();
            let patch_type = format!("--type={}", text("do"));
            let mut args = vec!["patch", &resource, &patch_type, &manager_flag, "-p", &body];
            let subresource = format!("--subresource={}", text("subresource"));
            if edit.get("subresource").is_some() {
                args.push(&subresource);
            }
            kubernetes
                .kubectl(&[&args[..], &namespace_args].concat())
                .map(drop)
        }
        "apply" => {
            let mut body = edit["body"].clone();
            let target = target.expect("an apply is on an object");
            body["apiVersion"] = target["apiVersion"].clone();
            body["kind"] = target["kind"].clone();
            body["metadata"]["name"] = target["metadata"]["name"].clone();
            body["metadata"]["namespace"] = json!(scenario.namespace);

            kubernetes
                .kubectl_with_input(
                    &[
                        "apply",
                        "--server-side",
                        "--force-conflicts",
                        &manager_flag,
                        "-f",
                        "-",
                    ],
                    &body.to_string(),
                )
                .map(drop)
        }
        "create" => {
            let mut body = edit["body"].clone();
            body["metadata"]["namespace"] = json!(scenario.namespace);
            kubernetes
                .kubectl_with_input(&["create", &manager_flag, "-f", "-"], &body.to_string())
                .map(drop)
        }
        "delete" => kubernetes
            .kubectl(&[&["delete", &resource][..], &namespace_args].concat())
            .map(drop),
        "own" => set_owner(testbed, scenario, &resource, &manager_flag, text("owner")),
        other => Err(format!("unknown operation `{other}`")),
    }
}

/// Gives `resource` an owner reference to the scenario's object `owner_key`.
fn set_owner(
    testbed: &Testbed,
    scenario: &FidelityScenario,
    resource: &str,
    manager_flag: &str,
    owner_key: &str,
) -> Result<(), String> {
    let kubernetes = testbed.kubernetes();
    let owner = &scenario.before[owner_key];
    let owner_name = owner["metadata"]["name"].as_str().unwrap();
    let live = kubernetes.get(&[
        &qualified_kind(owner),
        owner_name,
        "-n",
        &scenario.namespace,
    ])?;

    let reference = json!({
        "apiVersion": owner["apiVersion"],
        "kind": owner["kind"],
        "name": owner_name,
        "uid": live["metadata"]["uid"],
    });
    let body = json!({"metadata": {"ownerReferences": [reference]}}).to_string();
    kubernetes
        .kubectl(&[
            "patch",
            resource,
            "--type=merge",
            manager_flag,
            "-p",
            &body,
            "-n",
            &scenario.namespace,
        ])
        .map(drop)
}

/// Returns `KIND.VERSION.GROUP`, as `kubectl` accepts it.
fn qualified_kind(object: &Value) -> String {
    let version = object["apiVersion"].as_str().unwrap();
    let kind = object["kind"].as_str().unwrap();
    match version.split_once('/') {
        Some((group, version)) => format!("{kind}.{version}.{group}"),
        None => kind.to_owned(),
    }
}
