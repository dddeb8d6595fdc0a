//! Reads the JSON report of `leeward preview`.

use serde_json::Value;

use crate::support::repo::Run;

/// Returns the warnings about the whole change, then those of each root and its objects.
#[track_caller]
pub(crate) fn warnings(run: &Run) -> Vec<Value> {
    let report = run.json();
    let mut parts = vec![&report];
    for root in report["roots"].as_array().unwrap() {
        parts.push(root);
        parts.extend(root["objects"].as_array().unwrap());
    }

    (parts.into_iter())
        .flat_map(|part| part["findings"].as_array().unwrap())
        .filter(|finding| finding["level"] == "warn")
        .cloned()
        .collect()
}

#[track_caller]
pub(crate) fn warning_ids(run: &Run) -> Vec<String> {
    (warnings(run).iter())
        .map(|warning| warning["id"].as_str().unwrap().to_owned())
        .collect()
}
