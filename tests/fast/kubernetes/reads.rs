//! Reading objects by name, and the API discovery that finds their URLs. Each object costs one
//! request and gets its own result.

use std::collections::BTreeMap;
use std::time::Duration;

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail, ReadRequest};
use leeward_core::model::live::{Absence, ErrorReason, ReadResult, ResourceScope};
use leeward_core::model::object::ObjectId;
use serde_json::json;

use super::fixtures::{
    PXC_PATH, THING_DISCOVERY_PATH, THING_PATH, config_map, healthy_api, healthy_api_with,
    object_id, pxc_id, pxc_object, read_request, thing_id, thing_object, truncated_body,
};
use crate::support::http::Response;
use crate::support::kube_api::responses::{
    failure, failure_with_details, page_not_found, plain_text,
};

#[test]
fn a_failed_read_does_not_affect_other_objects() {
    let path = |name: &str| format!("/api/v1/namespaces/pxc/configmaps/{name}");
    let not_found = |name: &str| {
        failure_with_details(
            404,
            "NotFound",
            "x",
            json!({"name": name, "kind": "configmaps"}),
        )
    };

    let mut routes = vec![(
        "/apis/broken.io/v1".to_owned(),
        failure(503, "ServiceUnavailable", "x"),
    )];
    // `Ok(None)` stands for an absent object, and `Err` for one that could not be read.
    let mut expected = BTreeMap::new();
    for index in 0..100 {
        let name = format!("m{index:02}");
        let (response, result) = match index % 4 {
            0 => (truncated_body(), Err(ErrorReason::Unreachable)),
            1 => (not_found(&name), Ok(None)),
            2 => (failure(403, "Forbidden", "no"), Err(ErrorReason::Forbidden)),
            _ => (
                Response::json(200, &config_map(&name)),
                Ok(Some(config_map(&name))),
            ),
        };

        routes.push((path(&name), response));
        expected.insert(object_id("", "ConfigMap", &name), result);
    }

    expected.insert(pxc_id(), Ok(Some(pxc_object())));
    expected.insert(
        object_id("broken.io", "Thing", "t"),
        Err(ErrorReason::CannotTell),
    );

    let api = healthy_api_with(routes);
    let requests: Vec<ReadRequest> = expected
        .keys()
        .map(|id| read_request(id, ReadDetail::Whole))
        .collect();
    let results = api.client().read(&requests);
    let simplify = |(id, result)| match result {
        ReadResult::Found(value) => (id, Ok(Some(value))),
        ReadResult::Absent(Absence::Object) => (id, Ok(None)),
        ReadResult::Absent(other) => panic!("{id}: {other:?}"),
        ReadResult::Unread(error) => (id, Err(error.reason)),
    };

    assert_eq!(
        results
            .into_iter()
            .map(simplify)
            .collect::<BTreeMap<_, _>>(),
        expected
    );
}

#[test]
fn discovery_is_cached_but_objects_are_not() {
    let names = ["a", "b", "c"];
    let routes = names.map(|name| {
        (
            format!("/api/v1/namespaces/pxc/configmaps/{name}"),
            Response::json(200, &config_map(name)),
        )
    });
    let api = healthy_api_with(routes);
    let client = api.client();

    assert_eq!(
        (client.request_count(), api.requests().len()),
        (0, 0),
        "connecting sends no request"
    );

    let map_requests =
        names.map(|name| read_request(&object_id("", "ConfigMap", name), ReadDetail::Whole));
    client.read(&map_requests);
    client.read(&[
        read_request(&pxc_id(), ReadDetail::Whole),
        map_requests[0].clone(),
    ]);
    client.read(&[read_request(&thing_id(), ReadDetail::Whole)]);
    client.read(&[read_request(&thing_id(), ReadDetail::Whole)]);

    // Only `Thing` needs a discovery request. The client knows the other kinds.
    let expected = [
        "GET /api/v1/namespaces/pxc/configmaps/a",
        "GET /api/v1/namespaces/pxc/configmaps/a",
        "GET /api/v1/namespaces/pxc/configmaps/b",
        "GET /api/v1/namespaces/pxc/configmaps/c",
        &format!("GET {PXC_PATH}"),
        &format!("GET {THING_DISCOVERY_PATH}"),
        &format!("GET {THING_PATH}"),
        &format!("GET {THING_PATH}"),
    ];

    assert_eq!(api.sorted_requests(), expected);
    assert_eq!(client.request_count(), expected.len());
}

#[test]
fn failed_discovery_is_not_cached() {
    let api = healthy_api();
    api.respond_once(THING_DISCOVERY_PATH, plain_text(500, ""));
    let client = api.client();
    let read_thing = || {
        client
            .read(&[read_request(&thing_id(), ReadDetail::Whole)])
            .remove(&thing_id())
            .unwrap()
    };

    assert!(
        matches!(read_thing(), ReadResult::Unread(error) if error.reason == ErrorReason::CannotTell)
    );
    assert_eq!(read_thing(), ReadResult::Found(thing_object()));
}

#[test]
fn discovery_corrects_a_wrong_built_in_scope() {
    // The client assumes that this kind is namespaced, but this server has it at cluster scope.
    let path = "/apis/pxc.percona.com/v1/perconaxtradbclusters/c1";
    let mut object = pxc_object();
    object["metadata"]
        .as_object_mut()
        .unwrap()
        .remove("namespace");
    let resource = json!({
        "name": "perconaxtradbclusters",
        "kind": "PerconaXtraDBCluster",
        "namespaced": false,
    });
    let kinds = json!({
        "kind": "APIResourceList",
        "groupVersion": "pxc.percona.com/v1",
        "resources": [resource],
    });
    let api = healthy_api_with([
        (PXC_PATH, page_not_found()),
        (path, Response::json(200, &object)),
        ("/apis/pxc.percona.com/v1", Response::json(200, &kinds)),
    ]);
    let client = api.client();
    let scope = |scopes: BTreeMap<ObjectId, Option<ResourceScope>>| scopes[&pxc_id()];

    assert_eq!(
        scope(client.scopes(&[pxc_id()])),
        Some(ResourceScope::Namespaced)
    );
    assert_eq!(
        client.read(&[read_request(&pxc_id(), ReadDetail::Whole)]),
        [(pxc_id(), ReadResult::Found(object))].into()
    );
    assert_eq!(
        scope(client.cached_scopes(&[pxc_id()])),
        Some(ResourceScope::Cluster)
    );

    let expected = [
        format!("GET {PXC_PATH}"),
        "GET /apis/pxc.percona.com/v1".to_owned(),
        format!("GET {path}"),
    ];
    assert_eq!(api.request_lines(), expected);
}

#[test]
fn maximal_timeouts_do_not_overflow() {
    let api = healthy_api();
    let time_limit = Duration::MAX;
    let request_timeout = Duration::MAX;
    let client = KubeClient::connect(&KubeOptions {
        time_limit,
        request_timeout,
        ..api.client_options()
    })
    .unwrap();

    assert_eq!(
        client.read(&[read_request(&pxc_id(), ReadDetail::Whole)]),
        [(pxc_id(), ReadResult::Found(pxc_object()))].into()
    );
}

#[test]
fn reading_no_objects_sends_no_request() {
    let api = healthy_api();
    assert_eq!(api.client().read(&[]), BTreeMap::new());
    assert_eq!(api.sorted_requests(), Vec::<String>::new());
}

#[test]
fn an_incomplete_id_is_not_requested() {
    let api = healthy_api();
    let with_name = |name: &str| ObjectId {
        name: name.to_owned(),
        ..pxc_id()
    };
    let without_namespace = ObjectId {
        namespace: None,
        ..pxc_id()
    };

    for (id, reason) in [
        (with_name(""), ErrorReason::Rejected),
        (with_name(".."), ErrorReason::Rejected),
        (
            ObjectId {
                kind: String::new(),
                ..pxc_id()
            },
            ErrorReason::Rejected,
        ),
        (without_namespace, ErrorReason::CannotTell),
    ] {
        let result = api.read(&id, ReadDetail::Whole);
        assert!(
            matches!(&result, ReadResult::Unread(error) if error.reason == reason),
            "{id}: {result:?}"
        );
    }

    // Only discovery requests were sent.
    let lines = api.sorted_requests();
    assert!(
        lines
            .iter()
            .all(|line| line.starts_with("GET /apis/") && line.ends_with("/v1")),
        "{lines:?}"
    );
}

#[test]
fn a_name_is_percent_encoded_in_the_path() {
    let api = healthy_api();
    api.read(
        &ObjectId {
            name: "../c1?x=y#z".to_owned(),
            ..pxc_id()
        },
        ReadDetail::Whole,
    );

    let expected =
        "GET /apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusters/..%2Fc1%3Fx%3Dy%23z";
    assert!(
        api.sorted_requests().contains(&expected.to_owned()),
        "{:?}",
        api.sorted_requests()
    );
}
