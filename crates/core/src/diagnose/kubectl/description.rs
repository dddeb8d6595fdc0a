//! Reads single objects, as `kubectl describe` and `kubectl get -o yaml` print them.
//!
//! Only the name and the state are read here. Messages and events are matched like log lines.

use std::collections::BTreeMap;

use super::backups::backup_status;
use super::restores::restore_status;
use super::{ObjectStatus, Reading, StatusDetail};
use crate::diagnose::classify::status;
use crate::diagnose::parse::detect_job;
use crate::model::object::{BACKUP_KIND, RESTORE_KIND};

/// The keys that are read, in lower case and without spaces.
const KEYS: [&str; 7] = [
    "name",
    "namespace",
    "kind",
    "pxccluster",
    "state",
    "comments",
    "error",
];

/// The first value of each key in one object, with the index of its line.
type Fields<'a> = BTreeMap<&'static str, (usize, &'a str)>;

pub(super) fn read(lines: &[&str]) -> BTreeMap<usize, Reading> {
    let mut objects: Vec<Fields<'_>> = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if ["Name:", "apiVersion:", "- apiVersion:"]
            .iter()
            .any(|start| line.starts_with(start))
        {
            objects.push(Fields::new());
        }
        if let Some(fields) = objects.last_mut()
            && let Some((key, value)) = line.split_once(": ")
            && let Some(key) = KEYS
                .into_iter()
                .find(|known| key.replace(' ', "").eq_ignore_ascii_case(known))
        {
            fields.entry(key).or_insert((index, value.trim()));
        }
    }

    objects
        .iter()
        .filter_map(|fields| read_object(fields, lines))
        .flatten()
        .map(|(index, status)| (index, Reading::Status(status)))
        .collect()
}

fn read_object(fields: &Fields<'_>, lines: &[&str]) -> Option<Vec<(usize, ObjectStatus)>> {
    let value = |key: &str| fields.get(key).map(|(_, value)| *value);
    let (name_index, name) = *fields.get("name")?;
    let namespace = value("namespace");
    let (state_index, state) = fields.get("state").copied().unwrap_or((name_index, ""));
    let text = lines[state_index].trim().to_owned();

    // A missing state means that the object waits only in the output of `kubectl describe`, which
    // starts with `Name:`. YAML without a state may be a manifest that was never applied.
    let has_status = !state.is_empty() || lines[name_index].starts_with("Name:");
    let status = match value("kind") {
        // A Backup that missed its starting deadline has no Job whose log could be read. So treat
        // it like a Backup without a state.
        Some(BACKUP_KIND)
            if value("error").is_some_and(|error| error.contains("starting deadline")) =>
        {
            Some(backup_status(namespace, name, "", text))
        }
        Some(BACKUP_KIND) if has_status => Some(backup_status(namespace, name, state, text)),
        Some(RESTORE_KIND) if has_status => {
            let comments = value("comments").unwrap_or_default();
            let status =
                restore_status(namespace, name, value("pxccluster")?, state, Some(comments));
            Some(ObjectStatus { text, ..status })
        }
        _ => None,
    };

    // Record the line with the name as a job marker, so that the messages and events below it are
    // attributed to the same job.
    let start = ObjectStatus {
        signature: &status::JOB_MARKER,
        job: status
            .as_ref()
            .map_or_else(|| detect_job(name), |status| status.job),
        text: lines[name_index].to_owned(),
        detail: StatusDetail::default(),
    };
    let state = status.map(|status| (state_index, status));
    Some([(name_index, start)].into_iter().chain(state).collect())
}
