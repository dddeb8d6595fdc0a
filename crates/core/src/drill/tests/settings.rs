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
    ] {
        let failure = Config::parse(&format!("version: 1\ndrill: {{{fields}}}")).unwrap_err();
        assert!(
            failure.hint.is_some() && !failure.message.contains("sesame"),
            "{failure:?}"
        );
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
