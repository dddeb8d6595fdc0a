//! The block `drill` of `leeward.yaml`.

use super::fixture::*;
use crate::model::config::Config;

#[test]
fn invalid_settings_are_refused_with_a_hint() {
    let long_query = format!(
        "namespace: a, sql: [{{name: a, query: {}}}]",
        "x".repeat(4097)
    );
    for fields in [
        "every: 7d",
        "namespace: kube-system",
        "namespace: Drills",
        "namespace: a, every: weekly",
        "namespace: a, every: -7d",
        "namespace: a, timeout: 1m",
        "namespace: a, endpointSecrets: {'https://user:sesame@host': key}",
        "namespace: a, sql: [{name: a, query: x}, {name: a, query: y}]",
        "namespace: a, sql: [{name: 'a,b', query: x}]",
        &long_query,
        "namespace: a, pxc: {resources: {requests: {memroy: 1Gi}}}",
        "namespace: a, pxc: {resources: {limits: {memory: 4GB}}}",
        "namespace: a, pxc: {resources: {limits: {cpu: [1]}}}",
        "namespace: a, pxc: {resources: {requests: {cpu: 2}, limits: {cpu: 1500m}}}",
        "namespace: a, pxc: {nodeSelector: {pool: 'a b'}}",
        "namespace: a, pxc: {tolerations: [{value: batch}]}",
        "namespace: a, pxc: {tolerations: [{key: a, operator: Exists, value: batch}]}",
    ] {
        let failure = Config::parse(&format!("version: 1\ndrill: {{{fields}}}")).unwrap_err();
        assert!(
            failure.hint.is_some() && !failure.message.contains("sesame"),
            "{failure:?}"
        );
    }
}

#[test]
fn no_override_can_connect_the_copy_to_production() {
    for field in [
        "configuration: wsrep_cluster_address=gcomm://db",
        "replicationChannels: []",
        "volumeSpec: {}",
        "serviceAccountName: operator",
        "labels: {}",
        "expose: {}",
        "resources: {claims: []}",
    ] {
        let text = format!("version: 1\ndrill: {{namespace: a, pxc: {{{field}}}}}");
        assert!(Config::parse(&text).is_err(), "{field}");
    }
}

#[test]
fn durations_have_several_spellings() {
    for text in ["14d", "2w", "336h", "14 days", "P14D"] {
        assert_eq!(
            settings(&format!("every: {text}")).interval().as_hours(),
            336
        );
    }
}

#[test]
fn selectors_tell_namesakes_apart_and_must_match() {
    let [eu, us] = ["eu", "us"].map(cluster_id);
    let settings =
        settings("exclude: ['us:db'], sql: [{name: a, query: x, clusters: ['eu:shop/db']}]");

    assert_eq!(
        [&eu, &us].map(|id| (settings.includes(id), settings.checks_for(id).len())),
        [(true, 1), (false, 0)]
    );
    assert!(settings.check_selectors(&[&eu, &us]).is_ok());
    assert!(settings.check_selectors(&[&eu]).is_err());
    assert!(settings.check_selectors(&[&us]).is_err());
}
