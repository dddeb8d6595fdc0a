//! Parses and validates `incident.yaml`.
//!
//! The file is untrusted, because anyone may push a branch. Its values end up in reports, suggested
//! commands and new commits, so values that leeward would not have written are rejected.

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use super::{Incident, Stage};
use crate::failure::{Failure, refused};
use crate::model::location::canonical_aws_endpoint;
use crate::model::name::{IncidentId, parse_object_name};
use crate::model::path::RepoPath;
use crate::model::yaml;

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct FormatHeader {
    api_version: String,
    kind: String,
}

impl Incident {
    /// Parses the file. Fails on other format versions, unknown fields and invalid values.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        // Check the format first, so that a newer file is not reported as having unknown fields.
        let header: FormatHeader = yaml::parse(text)?;
        if header.api_version != "leeward/v1" || header.kind != "Incident" {
            let found = format!(
                "`{}` `{}`",
                header.api_version.escape_debug(),
                header.kind.escape_debug()
            );
            return Err(refused(format!(
                "{found} is not `leeward/v1` `Incident`: written by a newer leeward?"
            )));
        }

        let mut incident: Self = yaml::parse(text)?;
        // leeward 0.1 recorded AWS endpoints without normalizing them.
        if let Some(endpoint) = canonical_aws_endpoint(&incident.affected.endpoint, None) {
            incident.affected.endpoint = endpoint;
        }

        IncidentId::parse(&incident.id)?;
        incident.validate()?;
        Ok(incident)
    }

    /// Parses a Git blob, or returns `None` if it is not a valid incident file.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        Self::parse(std::str::from_utf8(bytes).ok()?).ok()
    }

    fn validate(&self) -> Result<(), Failure> {
        if self.opened_at.parse::<Timestamp>().is_err() {
            let text = self.opened_at.escape_debug();
            return Err(refused(format!(
                "`opened_at` `{text}` of the incident is not an RFC 3339 time"
            )));
        }

        // Cleanup deletes the file, so leeward never records that stage.
        if self.stage == Stage::Cleanup {
            return Err(refused(
                "an incident has no stage `cleanup`: its file goes then",
            ));
        }

        let fields = serde_json::to_value(self).map_err(|error| refused(error.to_string()))?;
        if let Some((field, text)) = find_control_character(&fields, "") {
            let text = text.escape_debug();
            return Err(refused(format!(
                "`{field}` `{text}` of the incident has a control character"
            )));
        }

        if RepoPath::parse(&self.cluster.root).is_err() {
            let message = format!(
                "`cluster/root` `{}` of the incident is not a path inside the repository",
                self.cluster.root
            );
            return Err(refused(message));
        }

        for setting in &self.settings {
            setting.validate()?;
        }

        if let Some(name) = &self.confirmed_backup {
            parse_object_name("`confirmed_backup`", name)?;
        }

        Ok(())
    }
}

/// Returns the field path and the value of the first string that has a control character.
/// `field` is the path of `value` itself, which is empty at the top level.
fn find_control_character<'a>(value: &'a Value, field: &str) -> Option<(String, &'a str)> {
    match value {
        Value::String(text) => text
            .contains(char::is_control)
            .then(|| (field.to_owned(), text.as_str())),
        Value::Array(items) => items
            .iter()
            .find_map(|item| find_control_character(item, field)),
        Value::Object(fields) => fields.iter().find_map(|(name, value)| {
            let path = if field.is_empty() {
                name.clone()
            } else {
                format!("{field}/{name}")
            };
            find_control_character(value, &path)
        }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID_FILE: &str = r#"
apiVersion: leeward/v1
kind: Incident
id: "minio-a-1122"
stage: "resume"
action: "failover"
cause: {name: "", reason: "disks gone"}
opened_at: "2026-11-22T10:00:00Z"
cluster: {root: "clusters/prod", namespace: "pxc", name: "cluster1", crVersion: "1.19.0"}
from: {storages: ["minio-a"], endpoint: "minio.a.example:9000"}
to: {target: "minio-b", storages: ["minio-b"], binlogs: "minio-b-binlogs"}
schedules: [{was: "daily", now: "daily-minio-a-1122", storage_was: "minio-a", retention_was: null}]
pitr: {was_enabled: true, storage_was: "minio-a"}
confirmed_backup: "manual-1"
"#;

    #[test]
    fn rejects_values_that_leeward_would_not_write() {
        Incident::parse(VALID_FILE).unwrap();

        // An empty root is the top folder of the repository.
        Incident::parse(&VALID_FILE.replace("clusters/prod", "")).unwrap();

        // Each case is (text in the valid file, its replacement, expected message).
        let refusals = [
            (
                "2026-11-22T10:00:00Z",
                "yesterday",
                "`opened_at` `yesterday` of the incident is not an RFC 3339 time",
            ),
            (
                "disks gone",
                r"a\nb",
                r"`cause/reason` `a\nb` of the incident has a control character",
            ),
            (
                r#""minio-b"]"#,
                r#""b\e"]"#,
                r"`to/storages` `b\u{1b}` of the incident has a control character",
            ),
            (
                "daily-minio",
                r"\tdaily",
                r"`schedules/now` `\tdaily-a-1122` of the incident has a control character",
            ),
            (
                "clusters/prod",
                "../up",
                "`cluster/root` `../up` of the incident is not a path inside the repository",
            ),
            (
                "manual-1",
                "Manual 1",
                "`confirmed_backup` `Manual 1` is not a name Kubernetes accepts",
            ),
        ];

        for (valid, invalid, message) in refusals {
            assert_eq!(
                Incident::parse(&VALID_FILE.replace(valid, invalid))
                    .unwrap_err()
                    .message,
                message
            );
        }
    }
}
