//! Reads the JSON report of `leeward check`.

use serde_json::Value;

/// Returns the entry of the cluster `shop/db` in the root `site`.
#[track_caller]
pub(crate) fn site_entry<'a>(report: &'a Value, site: &str) -> &'a Value {
    let mut clusters = report["clusters"].as_array().unwrap().iter();
    clusters
        .find(|cluster| cluster["cluster"] == format!("{site}:shop/db"))
        .unwrap_or_else(|| panic!("no `{site}` in {report:#}"))
}

/// Returns the ids of a cluster's problems, and asserts that each has a fix.
#[track_caller]
pub(crate) fn problems(cluster: &Value) -> Vec<&str> {
    let mut ids = Vec::new();
    for result in cluster["checks"].as_array().unwrap() {
        if result["state"] == "not-ready" || result["state"] == "cannot-tell" {
            assert!(result["hint"].is_string(), "{result:#}");
        }
        ids.extend(result["problem"].as_str());
    }
    ids.dedup();
    ids
}

/// Returns the names of a cluster's checks that have this state.
pub(crate) fn checks_in_state<'a>(cluster: &'a Value, state: &str) -> Vec<&'a str> {
    let results = cluster["checks"].as_array().unwrap().iter();
    let mut names: Vec<&str> = results
        .filter(|result| result["state"] == state)
        .map(|result| result["check"].as_str().unwrap())
        .collect();
    names.dedup();
    names
}

/// Returns a cluster's only result whose message contains `text`.
#[track_caller]
pub(crate) fn result_about<'a>(report: &'a Value, site: &str, text: &str) -> &'a Value {
    let results = site_entry(report, site)["checks"].as_array().unwrap();
    let found: Vec<&Value> = results
        .iter()
        .filter(|result| result["fact"].as_str().unwrap().contains(text))
        .collect();
    assert_eq!(found.len(), 1, "`{text}` in {report:#}");
    found[0]
}
