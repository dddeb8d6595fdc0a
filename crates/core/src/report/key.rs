//! The report of `leeward key`: whether an access key works, and if not, which S3 call fails in
//! which folder.
//!
//! The report contains no part of the key.

use serde::Serialize;

use super::phrases::{abbreviate_list, group_by_key, pluralize};
use super::writer::{TextWriter, WARNING};
use super::{ProposalReport, Report, StyledText, next_step};
use crate::keys::delivery::Delivery;
use crate::model::permission::Permission;
use crate::suggestion::Hint;

/// The most Secrets that the short output lists.
const MAX_LISTED_SECRETS: usize = 3;
const HEADERS: [&str; 2] = ["CALL", "ANSWER"];

/// The result of creating, testing or revoking a key.
#[derive(Debug, Clone, Serialize)]
pub struct KeyReport {
    pub operation: KeyOperation,
    /// The storage, or the target.
    pub storage: String,
    /// Whether `storage` is a target, so that `next` starts a failover.
    #[serde(skip)]
    pub is_target: bool,
    pub endpoint: String,
    /// The file with the key; empty if only the Secrets get it.
    pub file: String,
    /// The clusters that use the storage.
    pub clusters: Vec<String>,
    /// Whether every call was allowed; null if that is not known.
    pub works: Option<bool>,
    #[serde(rename = "places")]
    pub folders: Vec<KeyFolder>,
    /// The Secrets that were checked for the old key before it was disabled.
    pub secrets: Vec<String>,
    /// How each Secret gets the new key, except for those that `proposal` updates.
    pub deliveries: Vec<Delivery>,
    /// Risks that the test does not rule out, and side effects of disabling the old key.
    pub warnings: Vec<String>,
    /// The commit and the pull request of `--pr`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal: Option<ProposalReport>,
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// What `leeward key` did.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyOperation {
    #[serde(rename = "made")]
    Created,
    Tested,
    Revoked,
    AlreadyRevoked,
}

/// A folder that backups use.
#[derive(Debug, Clone, Serialize)]
pub struct KeyFolder {
    /// `BUCKET/PREFIX`.
    pub path: String,
    pub calls: Vec<KeyCall>,
    /// Whether the key can also list objects outside the backup folders; null if that is not known.
    #[serde(rename = "is_wider")]
    pub can_list_outside: Option<bool>,
    /// The bucket and the key of an object that the test could not remove.
    #[serde(rename = "left")]
    pub leftover_object: Option<String>,
}

/// An S3 call that was tried with the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct KeyCall {
    pub(crate) operation: &'static str,
    #[serde(rename = "answer")]
    result: CallResult,
    /// The code of the refusal, or the reason why the result is unknown.
    #[serde(rename = "why")]
    pub(crate) reason: Option<String>,
}

/// A [`Permission`] without its code or reason, which the report has in a separate field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum CallResult {
    Allowed,
    Refused,
    Unknown,
}

impl KeyCall {
    pub fn new(operation: &'static str, permission: Permission) -> Self {
        let (result, reason) = match permission {
            Permission::Allowed => (CallResult::Allowed, None),
            Permission::Refused { code } => (CallResult::Refused, Some(code)),
            Permission::Unknown { reason } => (CallResult::Unknown, Some(reason)),
        };
        Self {
            operation,
            result,
            reason,
        }
    }

    fn describe(&self) -> String {
        let reason = self.reason.as_deref().unwrap_or_default();
        match self.result {
            CallResult::Allowed => "allowed".to_owned(),
            CallResult::Refused => format!("refused: {reason}"),
            CallResult::Unknown => format!("no clear answer: {reason}"),
        }
    }
}

impl KeyReport {
    /// Returns whether the key works, or `None` if no call was refused but some had no clear
    /// response.
    pub fn verdict(folders: &[KeyFolder]) -> Option<bool> {
        let any_call_is = |result: CallResult| {
            folders
                .iter()
                .flat_map(|folder| &folder.calls)
                .any(|call| call.result == result)
        };

        if any_call_is(CallResult::Refused) {
            Some(false)
        } else if any_call_is(CallResult::Unknown) {
            None
        } else {
            Some(true)
        }
    }

    /// Describes whether the key works, and if not, which call fails in which folders.
    pub fn describe_verdict(&self) -> String {
        let Self {
            storage,
            file,
            folders,
            ..
        } = self;
        let key = if file.is_empty() {
            "new key".to_owned()
        } else {
            format!("key in {file}")
        };
        let calls = folders
            .iter()
            .flat_map(|folder| folder.calls.iter().map(|call| (call, folder.path.as_str())));
        // Report the first call that explains the verdict. If there is none, the key works.
        let deciding_result = if self.works.is_none() {
            CallResult::Unknown
        } else {
            CallResult::Refused
        };
        let folders_by_call = group_by_key(calls);

        let Some((call, failing_folders)) = folders_by_call
            .iter()
            .find(|(call, _)| call.result == deciding_result)
        else {
            let folder_count = pluralize(folders.len(), "folder", "folders");
            return match self.operation {
                KeyOperation::Created if !file.is_empty() => format!(
                    "Made a key and wrote it to {file}. It works on {storage}, in {folder_count}"
                ),
                // Only the encrypted Secrets have the key, so it cannot be tested again.
                KeyOperation::Tested if folders.is_empty() => format!(
                    "The proposed key is still active on {storage}. It was tested when it was created"
                ),
                _ => format!("The {key} works on {storage}, in {folder_count}"),
            };
        };

        let folder_names = if failing_folders.len() == folders.len() && folders.len() > 1 {
            "every folder"
        } else {
            &abbreviate_list(failing_folders)
        };
        let operation = call.operation;
        let reason = call.reason.as_deref().unwrap_or_default();

        match self.works {
            None => {
                format!(
                    "Cannot tell if the {key} works on {storage}: {operation} in {folder_names} failed: {reason}"
                )
            }
            _ => format!(
                "The {key} does not work on {storage}: {operation} is refused in {folder_names} ({reason})"
            ),
        }
    }

    fn describe_revocation(&self, with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        let outcome = if self.operation == KeyOperation::Revoked {
            "Disabled the old key"
        } else {
            "The key that the current one replaced was disabled already"
        };
        let clusters = pluralize(self.clusters.len(), "cluster", "clusters");
        writer.sentence(&format!(
            "{outcome}: {}, the storage of {clusters}",
            self.storage
        ));
        writer.rows(WARNING, &self.warnings);
        if with_details {
            writer.rows("read", [self.secrets.join(", ")]);
        }

        writer.finish()
    }

    /// Writes the result of every call. Folders with the same results share a table.
    fn write_call_tables(&self, writer: &mut TextWriter) {
        let paths_by_result = group_by_key(self.folders.iter().map(|folder| {
            let result = (&folder.calls, folder.can_list_outside);
            (result, folder.path.as_str())
        }));

        for ((calls, can_list_outside), paths) in paths_by_result {
            let mut rows: Vec<Vec<String>> = calls
                .iter()
                .map(|call| vec![call.operation.to_owned(), call.describe()])
                .collect();
            if can_list_outside == Some(false) {
                rows.push(vec![
                    "ListObjectsV2 elsewhere".to_owned(),
                    "refused, as it should be".to_owned(),
                ]);
            }
            writer.rows("folders", [paths.join(", ")]);
            writer.table(&HEADERS, rows);
        }
    }

    /// Writes how each Secret gets the key.
    fn write_deliveries(&self, writer: &mut TextWriter, with_details: bool) {
        if self.deliveries.is_empty() {
            return;
        }

        let is_in_git = self
            .deliveries
            .iter()
            .any(|delivery| delivery.file.is_some());
        let git_instruction = if is_in_git {
            ", in the top folder of the repository, and commit the files"
        } else {
            ""
        };
        let instruction = if self.next.is_some() {
            "First put"
        } else {
            "Put"
        };
        writer.sentence(&format!(
            "{instruction} it into its Secrets{git_instruction}:"
        ));
        let (listed, omitted) = self.deliveries.split_at(if with_details {
            self.deliveries.len()
        } else {
            MAX_LISTED_SECRETS.min(self.deliveries.len())
        });

        for delivery in listed {
            writer.sentence(&format!("  {}", delivery.summary()));
            delivery
                .commands
                .iter()
                .for_each(|command| writer.line(&format!("    {command}")));
        }

        writer.omitted_lines(omitted.len());
    }
}

impl Report for KeyReport {
    const KIND: &'static str = "Key";

    fn heading(&self) -> String {
        format!("Key of {}", self.storage)
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        if matches!(
            self.operation,
            KeyOperation::Revoked | KeyOperation::AlreadyRevoked
        ) {
            return self.describe_revocation(with_details);
        }

        let mut writer = TextWriter::default();
        writer.sentence(&self.describe_verdict());
        if self.operation == KeyOperation::Created && self.works == Some(false) {
            let note = "a key can do no more than the admin credentials that made it: use others, and another file";
            writer.rows("note", [note]);
        }

        if self
            .folders
            .iter()
            .any(|folder| folder.can_list_outside == Some(true))
        {
            writer.rows(
                "note",
                ["the key can also list names outside these folders"],
            );
        }

        let leftovers: Vec<&str> = self
            .folders
            .iter()
            .filter_map(|folder| folder.leftover_object.as_deref())
            .collect();
        if !leftovers.is_empty() {
            writer.rows(
                WARNING,
                [format!(
                    "the test could not remove what it wrote, delete it: {}",
                    leftovers.join(", ")
                )],
            );
        }

        if with_details {
            writer.rows(
                "clusters",
                [self.clusters.join(", ")]
                    .iter()
                    .filter(|names| !names.is_empty()),
            );

            self.write_call_tables(&mut writer);
        }

        writer.rows(WARNING, &self.warnings);
        self.write_deliveries(&mut writer, with_details);
        if let Some(pull) = self
            .proposal
            .as_ref()
            .and_then(|proposal| proposal.pull_request.as_ref())
        {
            writer.sentence(&format!("Merge {} to rotate the key.", pull.url));
        }
        if self.is_target && self.next.is_some() {
            writer.sentence(
                "The next command moves the backups to this target. If you are only preparing for \
                 an outage, run `leeward check` instead, once the target is in the merged leeward.yaml.",
            );
        }
        writer.next_commands(&self.next);
        writer.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the output for folders with these results of `ListObjects` and `PutObject`.
    fn output(results: &[[Permission; 2]]) -> String {
        let folder = |(number, [list, put]): (usize, &[Permission; 2])| KeyFolder {
            path: format!("b/c{number}"),
            calls: vec![
                KeyCall::new("ListObjects", list.clone()),
                KeyCall::new("PutObject", put.clone()),
            ],
            can_list_outside: None,
            leftover_object: None,
        };

        let folders: Vec<KeyFolder> = results.iter().enumerate().map(folder).collect();
        let report = KeyReport {
            operation: KeyOperation::Tested,
            storage: "minio-a".to_owned(),
            is_target: false,
            endpoint: String::new(),
            file: "new.env".to_owned(),
            clusters: Vec::new(),
            works: KeyReport::verdict(&folders),
            folders,
            secrets: Vec::new(),
            deliveries: Vec::new(),
            warnings: Vec::new(),
            proposal: None,
            next: None,
        };

        report
            .text(false)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn a_refusal_fails_the_key_and_a_missing_response_leaves_it_unknown() {
        let allowed = Permission::Allowed;
        let refused = Permission::Refused {
            code: "AccessDenied".to_owned(),
        };
        let timed_out = Permission::Unknown {
            reason: "late".to_owned(),
        };
        let good = [allowed.clone(), allowed.clone()];
        assert_eq!(
            output(&[good.clone(), good.clone()]),
            "The key in new.env works on minio-a, in 2 folders"
        );
        assert_eq!(
            output(&[good.clone(), [timed_out.clone(), refused.clone()]]),
            "The key in new.env does not work on minio-a: PutObject is refused in b/c1 (AccessDenied)"
        );
        assert_eq!(
            output(&[
                [allowed.clone(), refused.clone()],
                [allowed.clone(), refused]
            ]),
            "The key in new.env does not work on minio-a: PutObject is refused in every folder (AccessDenied)"
        );
        assert_eq!(
            output(&[good, [timed_out, allowed]]),
            "Cannot tell if the key in new.env works on minio-a: ListObjects in b/c1 failed: late"
        );
    }
}
