//! To read 16 or more objects of one kind, the client tries a single list request first.
//!
//! The list is only a shortcut for finding objects. The client reads every object that the list
//! lacks by its name, so only the response for that object can report it as absent or unreadable.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::{ReadDetail, ReadRequest};
use leeward_core::model::live::{Absence, ErrorReason, ReadResult};
use leeward_core::model::object::ObjectId;
use serde_json::{Value, json};

use super::fixtures::{
    NAMESPACE_PATH, PXC_PATH, config_map, healthy_api, healthy_api_with, namespace_not_found,
    object_id, pxc_id, read_request, truncated_body, truncated_headers, typed_response,
};
use crate::support::http::Response;
use crate::support::kube_api::Route;
use crate::support::kube_api::responses::{failure, failure_with_details, plain_text};

const CONFIG_MAPS_PATH: &str = "/api/v1/namespaces/pxc/configmaps";
const FIRST_PAGE: &str = "/api/v1/namespaces/pxc/configmaps?limit=500";
/// The URL for the continue token `t+k`.
const SECOND_PAGE: &str = "/api/v1/namespaces/pxc/configmaps?limit=500&continue=t%2Bk";

fn numbered_names(count: usize) -> Vec<String> {
    (0..count).map(|index| format!("m{index:02}")).collect()
}

/// Returns one page of a list. As in Kubernetes, the items have no `apiVersion` and no `kind`.
fn list_page(names: &[String], metadata: &Value) -> Response {
    let mut items: Vec<Value> = names.iter().map(|name| config_map(name)).collect();
    for item in &mut items {
        item.as_object_mut()
            .unwrap()
            .retain(|field, _| field != "apiVersion" && field != "kind");
    }
    Response::json(
        200,
        &json!({"kind": "ConfigMapList", "apiVersion": "v1", "metadata": metadata, "items": items}),
    )
}

/// Returns the routes that serve each config map by its name.
fn object_routes(names: &[String]) -> Vec<Route> {
    names
        .iter()
        .map(|name| {
            (
                format!("{CONFIG_MAPS_PATH}/{name}"),
                Response::json(200, &config_map(name)),
            )
        })
        .collect()
}

/// Returns the result for each name, and the number of requests that read a single config map.
fn read_config_maps(routes: Vec<Route>, names: &[String]) -> (BTreeMap<String, ReadResult>, usize) {
    let api = healthy_api_with(routes);
    let requests: Vec<ReadRequest> = names
        .iter()
        .map(|name| read_request(&object_id("", "ConfigMap", name), ReadDetail::Whole))
        .collect();

    let results = api
        .client()
        .read(&requests)
        .into_iter()
        .map(|(id, result)| (id.name, result))
        .collect();
    let reads_by_name = api
        .sorted_requests()
        .iter()
        .filter(|line| line.contains("/configmaps/"))
        .count();

    (results, reads_by_name)
}

fn all_found(names: &[String]) -> BTreeMap<String, ReadResult> {
    names
        .iter()
        .map(|name| (name.clone(), ReadResult::Found(config_map(name))))
        .collect()
}

fn route(url: &str, response: Response) -> Route {
    (url.to_owned(), response)
}

#[test]
fn sixteen_or_more_objects_are_read_with_one_list() {
    for (count, reads_by_name) in [(15, 15), (16, 0), (60, 0)] {
        let names = numbered_names(count);
        let routes = object_routes(&names)
            .into_iter()
            .chain([route(FIRST_PAGE, list_page(&names, &json!({})))])
            .collect();
        assert_eq!(
            read_config_maps(routes, &names),
            (all_found(&names), reads_by_name),
            "{count}"
        );
    }
}

#[test]
fn objects_that_the_list_does_not_return_are_read_by_name() {
    let names = numbered_names(20);
    let first_half = |metadata: Value| list_page(&names[..10], &metadata);
    let second_half = || list_page(&names[10..], &json!({}));
    let continues = json!({"continue": "t+k", "remainingItemCount": 10});
    let secret_list = json!({
        "kind": "SecretList",
        "apiVersion": "v1",
        "metadata": {},
        "items": [config_map("m00")],
    });
    let expired = || failure(410, "Expired", "the token is too old");

    // The last value of each case is how many of the 20 objects need a request of their own.
    for (case, first_page, second_page, reads_by_name) in [
        (
            "whole in two pages",
            first_half(continues.clone()),
            second_half(),
            0,
        ),
        (
            "the second page is gone",
            first_half(continues.clone()),
            expired(),
            10,
        ),
        (
            "the second page is cut",
            first_half(continues.clone()),
            truncated_body(),
            10,
        ),
        (
            "too many others follow",
            first_half(json!({"continue": "t+k", "remainingItemCount": 4000})),
            second_half(),
            10,
        ),
        (
            "some are not in it",
            first_half(json!({})),
            second_half(),
            10,
        ),
        (
            "forbidden",
            failure(403, "Forbidden", "no"),
            second_half(),
            20,
        ),
        ("gone", expired(), second_half(), 20),
        ("unknown", failure(404, "NotFound", "x"), second_half(), 20),
        (
            "busy",
            typed_response(429, "application/json", "{}"),
            second_half(),
            20,
        ),
        (
            "failed",
            typed_response(500, "text/html", "<html>"),
            second_half(),
            20,
        ),
        (
            "a page",
            typed_response(200, "text/html", "<html>"),
            second_half(),
            20,
        ),
        (
            "another list",
            Response::json(200, &secret_list),
            second_half(),
            20,
        ),
        (
            "no list",
            Response::json(200, &config_map("m00")),
            second_half(),
            20,
        ),
        ("cut in headers", truncated_headers(), second_half(), 20),
        ("cut in body", truncated_body(), second_half(), 20),
    ] {
        let lists = [
            route(FIRST_PAGE, first_page),
            route(SECOND_PAGE, second_page),
        ];
        let routes = object_routes(&names).into_iter().chain(lists).collect();
        assert_eq!(
            read_config_maps(routes, &names),
            (all_found(&names), reads_by_name),
            "{case}"
        );
    }
}

#[test]
fn a_list_item_with_another_identity_is_ignored() {
    let names = numbered_names(16);
    let list_with_edited_item = |pointer: &str, value: Value| {
        let mut items: Vec<Value> = names.iter().map(|name| config_map(name)).collect();
        *items[3].pointer_mut(pointer).unwrap() = value;
        Response::json(
            200,
            &json!({"kind": "ConfigMapList", "apiVersion": "v1", "metadata": {}, "items": items}),
        )
    };

    for response in [
        list_with_edited_item("/metadata/namespace", json!("other")),
        list_with_edited_item("/metadata/name", json!("other")),
        list_with_edited_item("/kind", json!("Secret")),
        list_with_edited_item("/apiVersion", json!("v2")),
        list_with_edited_item("", json!("text")),
    ] {
        let routes = object_routes(&names)
            .into_iter()
            .chain([route(FIRST_PAGE, response)])
            .collect();
        assert_eq!(read_config_maps(routes, &names), (all_found(&names), 1));
    }
}

#[test]
fn after_a_failed_list_each_object_gets_its_own_result() {
    let names = numbered_names(20);
    for first_page in [
        truncated_body(),
        failure(403, "Forbidden", "no"),
        list_page(&[], &json!({})),
        plain_text(503, ""),
    ] {
        let mut routes = vec![route(FIRST_PAGE, first_page)];
        // Whether each object exists, or why it could not be read.
        let mut expected = BTreeMap::new();
        for (index, name) in names.iter().enumerate() {
            let not_found = failure_with_details(
                404,
                "NotFound",
                "x",
                json!({"name": name, "kind": "configmaps"}),
            );
            let (response, exists) = match index % 4 {
                0 => (truncated_body(), Err(ErrorReason::Unreachable)),
                1 => (not_found, Ok(false)),
                2 => (failure(403, "Forbidden", "no"), Err(ErrorReason::Forbidden)),
                _ => (Response::json(200, &config_map(name)), Ok(true)),
            };

            routes.push((format!("{CONFIG_MAPS_PATH}/{name}"), response));
            expected.insert(name.clone(), exists);
        }

        let exists = |result: ReadResult| match result {
            ReadResult::Found(_) => Ok(true),
            ReadResult::Absent(Absence::Object) => Ok(false),
            ReadResult::Absent(other) => panic!("{other:?}"),
            ReadResult::Unread(error) => Err(error.reason),
        };
        let (results, _) = read_config_maps(routes, &names);
        let actual: BTreeMap<_, _> = results
            .into_iter()
            .map(|(name, result)| (name, exists(result)))
            .collect();

        assert_eq!(actual, expected);
    }
}

#[test]
fn an_empty_list_alone_does_not_prove_absence() {
    let names = numbered_names(16);
    let routes = || {
        vec![
            route(FIRST_PAGE, list_page(&[], &json!({}))),
            route(NAMESPACE_PATH, namespace_not_found()),
        ]
    };
    // The server has no routes for the objects, so no response says that they are missing.
    let (results, _) = read_config_maps(routes(), &names);
    let is_inconclusive = |result: &ReadResult| matches!(result, ReadResult::Unread(error) if error.reason == ErrorReason::CannotTell);
    assert!(results.values().all(is_inconclusive), "{results:?}");

    // Now each object gets a 404 that names it.
    let not_found = |name: &String| {
        failure_with_details(
            404,
            "NotFound",
            "x",
            json!({"name": name, "kind": "configmaps"}),
        )
    };

    let not_found_routes = names
        .iter()
        .map(|name| (format!("{CONFIG_MAPS_PATH}/{name}"), not_found(name)));
    let (results, reads_by_name) = read_config_maps(
        routes().into_iter().chain(not_found_routes).collect(),
        &names,
    );
    assert!(
        results
            .values()
            .all(|result| *result == ReadResult::Absent(Absence::Namespace)),
        "{results:?}"
    );
    assert_eq!(reads_by_name, 16);
}

#[test]
fn objects_in_many_namespaces_are_read_with_one_list() {
    let names = numbered_names(50);
    let id_in_namespace = |name: &str| ObjectId {
        namespace: Some(name.to_owned()),
        ..object_id("pxc.percona.com", "PerconaXtraDBCluster", "db")
    };
    let object = |name: &String| {
        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "db", "namespace": name},
        })
    };

    let items: Vec<Value> = names.iter().map(object).collect();
    let list = json!({
        "kind": "PerconaXtraDBClusterList",
        "apiVersion": "pxc.percona.com/v1",
        "metadata": {},
        "items": items,
    });
    let api = healthy_api_with([(
        "/apis/pxc.percona.com/v1/perconaxtradbclusters?limit=500",
        Response::json(200, &list),
    )]);
    let requests: Vec<ReadRequest> = names
        .iter()
        .map(|name| read_request(&id_in_namespace(name), ReadDetail::Whole))
        .collect();
    let expected: BTreeMap<ObjectId, ReadResult> = names
        .iter()
        .map(|name| (id_in_namespace(name), ReadResult::Found(object(name))))
        .collect();

    assert_eq!(api.client().read(&requests), expected);
    assert_eq!(
        api.sorted_requests(),
        ["GET /apis/pxc.percona.com/v1/perconaxtradbclusters?limit=500"]
    );
}

#[test]
fn secrets_and_metadata_are_never_listed() {
    let names = numbered_names(60);
    for (kind, plural, detail) in [
        ("Secret", "secrets", ReadDetail::Whole),
        ("Secret", "secrets", ReadDetail::MetadataOnly),
        ("ConfigMap", "configmaps", ReadDetail::MetadataOnly),
    ] {
        let api = healthy_api();
        let requests: Vec<ReadRequest> = names
            .iter()
            .map(|name| read_request(&object_id("", kind, name), detail))
            .collect();
        api.client().read(&requests);

        let is_named =
            |line: &String| line.starts_with(&format!("GET /api/v1/namespaces/pxc/{plural}/"));
        let lines = api.sorted_requests();
        assert_eq!(
            lines.iter().filter(|line| is_named(line)).count(),
            60,
            "{kind} {detail:?}"
        );
        assert!(!lines.iter().any(|line| line.contains('?')), "{lines:?}");
    }
}

#[test]
fn each_kind_is_batched_separately() {
    let names = numbered_names(16);
    let api = healthy_api_with([(FIRST_PAGE, list_page(&names, &json!({})))]);
    let mut requests: Vec<ReadRequest> = names
        .iter()
        .map(|name| read_request(&object_id("", "ConfigMap", name), ReadDetail::Whole))
        .collect();
    requests.push(read_request(&pxc_id(), ReadDetail::Whole));
    let results = api.client().read(&requests);

    assert_eq!(results.len(), 17);
    assert!(
        results
            .values()
            .all(|result| matches!(result, ReadResult::Found(_))),
        "{results:?}"
    );
    assert_eq!(
        api.sorted_requests(),
        [format!("GET {FIRST_PAGE}"), format!("GET {PXC_PATH}")]
    );
}
