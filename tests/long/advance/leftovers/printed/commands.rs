//! Collects the commands that leeward prints, and the scripts that those print in turn.

use std::collections::BTreeSet;

use serde_json::Value;

use super::super::stored_world::StoredWorld;

/// The reports that an SRE reads during an incident.
const REPORTS: [&str; 5] = [
    "leeward advance --dry-run",
    "leeward status",
    "leeward plan --stage cleanup",
    "leeward backups --cluster eu:shop/db",
    "leeward backups --cluster eu:shop/db --storage new",
];
/// The fields of JSON reports that have commands.
const COMMAND_FIELDS: [&str; 6] = [
    "command",
    "data_commands",
    "hint",
    "hints",
    "next",
    "script_command",
];
/// The starts of the lines that a person would pass to a shell. Other hints are flags or advice.
const PROGRAMS: [&str; 6] = ["kubectl ", "rclone ", "flux ", "sh ", "script=", ": "];

/// Returns the shell lines and scripts for the site `eu`. A printed `leeward backups` only reads, so what
/// it prints takes its place. The other commands of leeward propose changes, which other tests judge.
pub(super) fn collect(stored: &mut StoredWorld) -> BTreeSet<String> {
    let mut commands = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut pending: Vec<String> = REPORTS.map(str::to_owned).into();

    while let Some(line) = pending.pop() {
        if !seen.insert(line.clone()) {
            continue;
        }
        let report = stored.shell(&format!("{line} --format json")).json();
        if let Some(script) = report["script"].as_str() {
            commands.insert(script.to_owned());
        }

        for printed in find_commands(&report, false) {
            if printed.contains("--context us") {
                continue;
            }
            if printed.starts_with("leeward backups ") {
                pending.push(printed);
            } else if PROGRAMS.iter().any(|start| printed.starts_with(start)) {
                commands.insert(printed);
            }
        }
    }
    commands
}

fn find_commands(value: &Value, is_command: bool) -> Vec<String> {
    match value {
        Value::String(text) if is_command => vec![text.clone()],
        Value::Array(items) => items
            .iter()
            .flat_map(|item| find_commands(item, is_command))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(name, value)| find_commands(value, COMMAND_FIELDS.contains(&name.as_str())))
            .collect(),
        _ => Vec::new(),
    }
}
