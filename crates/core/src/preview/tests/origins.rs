//! Tests that the origin of a value decides whether a preview shows it.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::model::finding::ids;
use crate::preview::controller::find_controller;
use crate::preview::fixtures::{
    METHODS, applied, changed_root, default_options, fields_v1, kustomization, live_state, owner,
    preview,
};
use crate::preview::{ApplyMethod, ObjectPreview};
use crate::redact::known_fields::{is_known_field, visit_scalars};

const CIPHERTEXT: &str = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";
const ENDPOINT: &str = "/spec/backup/storages/a/s3/endpointUrl";

fn cluster() -> Value {
    let storage = json!({
        "type": "s3",
        "s3": {"endpointUrl": "https://a.example", "bucket": "dumps"},
        "annotations": {"note": "text"},
        "nodeSelector": {"disk": "ssd"},
        "containerOptions": {"args": {"xbcloud": ["--verbose"]}},
    });
    let sidecar = json!({"name": "tool", "image": "tool:1", "command": ["run"],
        "env": [{"name": "OPTION", "value": "text"}]});
    json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "pxc", "annotations": {"note": "text"}},
        "spec": {"pxc": {"size": 3, "configuration": "[mysqld]\n", "sidecars": [sidecar]},
            "backup": {"storages": {"a": storage}}}})
}

/// Returns the pointers of the strings in [`cluster`], apart from its identity.
fn text_fields() -> Vec<String> {
    let mut pointers = Vec::new();
    visit_scalars(&mut cluster(), "", &mut |pointer, scalar| {
        let is_content = pointer.starts_with("/spec") || pointer.contains("/annotations/");
        if scalar.is_string() && is_content {
            pointers.push(pointer.to_owned());
        }
    });
    pointers
}

fn with_value(field: &str, value: impl Into<Value>) -> Value {
    let (mut object, value) = (cluster(), value.into());
    visit_scalars(&mut object, "", &mut |pointer, scalar| {
        if pointer == field {
            scalar.clone_from(&value);
        }
    });
    object
}

fn flux_with_secrets() -> Value {
    let mut owner = kustomization();
    owner["spec"]["postBuild"] = json!({"substituteFrom": [{"kind": "Secret", "name": "vars"}]});
    owner
}

fn edited_by_hand(mut live: Value, fields: &Value) -> Value {
    let entry = json!({"manager": "kubectl-edit", "operation": "Update",
        "time": "2026-11-20T08:00:00Z", "fieldsV1": fields_v1(fields)});
    let managers = live["metadata"]["managedFields"].as_array_mut().unwrap();
    managers.push(entry);
    live
}

fn run(before: &[&Value], after: &[&Value], live: Value, owners: [Value; 2]) -> ObjectPreview {
    let [in_git, live_owner] = owners;
    let root = changed_root(before, after);
    let live = live_state(&[live], live_owner);
    let controller = find_controller(&[in_git], &live, &root, None);
    (preview(&root, &controller, &live, &default_options()).objects).remove(0)
}

/// Returns the JSON of the previews in which Git keeps, changes, adopts and removes the object.
fn preview_all_changes(declared: &Value, live: &Value, owner: &Value) -> String {
    let plain = cluster();
    let changes: [(&[&Value], &[&Value]); 4] = [
        (&[declared], &[declared]),
        (&[declared], &[&plain]),
        (&[], &[declared]),
        (&[declared], &[]),
    ];
    let owners = [owner.clone(), owner.clone()];
    json!(changes.map(|(before, after)| run(before, after, live.clone(), owners.clone())))
        .to_string()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn text_that_only_the_cluster_has_is_shown_only_in_known_fields(
        field in prop::sample::select(text_fields()),
        method in prop::sample::select(METHODS.to_vec()),
        secret in "[a-z]{6}[A-Z][0-9]{6}",
        has_managers: bool,
    ) {
        let mut live = with_value(&field, secret.as_str());
        if has_managers {
            live = applied(&live, method);
        }

        let output = preview_all_changes(&cluster(), &live, &owner(method));

        prop_assert_eq!(output.contains(&secret), is_known_field(&field), "{}", output);
    }

    #[test]
    fn a_value_from_a_secret_is_neither_shown_nor_a_manual_change(
        field in prop::sample::select(text_fields()),
        reference in prop::sample::select(vec!["${VALUE}", "${VALUE:=x}", CIPHERTEXT]),
        prefix in "[a-z]{0,3}",
        secret in "[a-z]{6}[A-Z][0-9]{6}",
        has_managers: bool,
    ) {
        let declared = with_value(&field, format!("{prefix}{reference}"));
        let mut live = with_value(&field, format!("{prefix}{secret}"));
        if has_managers {
            live = applied(&live, ApplyMethod::Flux);
        }

        let output = preview_all_changes(&declared, &live, &flux_with_secrets());

        prop_assert!(!output.contains(&secret), "{}", output);
        prop_assert!(!output.contains(ids::EFFECTIVE_BEYOND_INTENDED) || !output.contains("manual change:"), "{}", output);
    }
}

#[test]
fn a_manual_change_of_a_size_or_an_endpoint_keeps_its_values() {
    let mut edited = with_value(ENDPOINT, "https://b.example");
    edited["spec"]["pxc"]["size"] = 5.into();
    edited["spec"]["pxc"]["configuration"] = "[mysqld]\ninit_connect=x\n".into();
    let storages = json!({"a": {"s3": {"endpointUrl": 1}}});
    let fields =
        json!({"spec": {"pxc": {"size": 1, "configuration": 1}, "backup": {"storages": storages}}});
    let live = edited_by_hand(applied(&edited, ApplyMethod::Flux), &fields);

    let object = run(
        &[&cluster()],
        &[&cluster()],
        live,
        [flux_with_secrets(), flux_with_secrets()],
    );

    let values: Vec<_> = object.drift.iter().map(|change| &change.after).collect();
    assert_eq!(
        json!(values),
        json!(["https://b.example", "[mysqld]\n***\n", 5])
    );
    assert!(
        object
            .drift
            .iter()
            .all(|change| change.changed_by.is_some())
    );
}

#[test]
fn a_manual_change_of_a_substituted_field_is_named_without_its_value() {
    let declared = with_value(ENDPOINT, "${URL}");
    let live = applied(
        &with_value(ENDPOINT, "https://b.example"),
        ApplyMethod::Flux,
    );
    let fields = json!({"spec": {"backup": {"storages": {"a": {"s3": {"endpointUrl": 1}}}}}});

    let live = edited_by_hand(live, &fields);
    let object = run(
        &[&declared],
        &[&declared],
        live,
        [flux_with_secrets(), flux_with_secrets()],
    );

    let change = &object.drift[0];
    assert_eq!(
        (change.pointer.as_str(), &change.after),
        (ENDPOINT, &Some(json!("***")))
    );
    assert_eq!(
        change.changed_by.as_deref(),
        Some("kubectl-edit, 2026-11-20")
    );
}

#[test]
fn a_value_that_flux_wrote_for_an_earlier_commit_is_hidden() {
    let live = applied(
        &with_value(ENDPOINT, "https://sesame.example"),
        ApplyMethod::Flux,
    );

    let output = preview_all_changes(&cluster(), &live, &flux_with_secrets());

    assert!(
        output.contains("endpointUrl") && !output.contains("sesame"),
        "{output}"
    );
}

#[test]
fn a_variable_that_only_the_live_kustomization_has_is_hidden() {
    let with_variable = |value: &str| {
        let mut owner = kustomization();
        owner["spec"]["postBuild"] = json!({"substitute": {"VALUE": value}});
        owner
    };

    for (field, in_git) in [
        (ENDPOINT, "${FROM_PARENT}"),
        ("/metadata/annotations/note", "text"),
    ] {
        let owners = [with_variable(in_git), with_variable("sesame")];
        let live = applied(&cluster(), ApplyMethod::Flux);

        let object = run(
            &[&cluster()],
            &[&with_value(field, "a-${VALUE}")],
            live,
            owners,
        );

        assert!(!json!(object).to_string().contains("sesame"), "{object:#?}");
    }
}

#[test]
fn an_owner_that_was_not_read_may_have_supplied_any_text() {
    let preview_without_owner = |declared: &Value, live: &Value| {
        let root = changed_root(&[declared], &[declared]);
        let live = live_state(&[], applied(live, ApplyMethod::Flux));
        let controller = find_controller(&[], &live, &root, None);
        (preview(&root, &controller, &live, &default_options()).objects).remove(0)
    };
    let mut live = with_value(ENDPOINT, "https://sesame.example");
    live["spec"]["pxc"]["size"] = 5.into();

    for (in_git, drift) in [
        ("${URL}", json!([5])),
        ("${URL:=https://a.example}", json!([5])),
        ("https://a.example", json!(["***", 5])),
    ] {
        let object = preview_without_owner(&with_value(ENDPOINT, in_git), &live);

        let values: Vec<_> = object.drift.iter().map(|change| &change.after).collect();
        assert_eq!(json!(values), drift, "{in_git}");
        assert!(!json!(object).to_string().contains("sesame"), "{object:#?}");
    }
}

#[test]
fn a_variable_that_the_owner_does_not_substitute_hides_its_live_value() {
    for method in METHODS {
        let live = applied(&with_value(ENDPOINT, "https://sesame.example"), method);

        let output = preview_all_changes(&with_value(ENDPOINT, "${URL}"), &live, &owner(method));

        assert!(!output.contains("sesame"), "{output}");
    }
}
