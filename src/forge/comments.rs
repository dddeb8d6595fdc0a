//! Posts a report as one or more pull request comments, and updates them in later runs.
//!
//! leeward recognizes its comments by their author and a hidden marker at the start. Comments of
//! other users, and comments that only quote a marker, are never changed.
//!
//! A report has a *kind*, such as `preview`, and is split into *parts* of one comment each.

use anyhow::Context as _;
use reqwest::Method;
use serde_json::{Value, json};

use super::Forge;
use super::api::parse_comment;
use super::error::{ApiError, ApiErrorKind};
use super::find::TokenUser;
use super::types::{Comment, CommentCounts};
use crate::failure::{Failure, refused};

/// The maximum number of passes over the comments. Remaining duplicates are left for the next run.
const MAX_PASSES: usize = 5;

#[derive(Debug, PartialEq, Eq)]
enum CommentOperation {
    Create(String),
    Update { id: u64, text: String },
    Delete(u64),
}

enum OperationOutcome {
    Done,
    /// After this error, it is unknown whether the comment was created.
    Unconfirmed(ApiError),
}

impl Forge {
    /// Creates, updates and deletes the comments of `kind` on a pull request until they match
    /// `parts`.
    ///
    /// Each part must start with its marker, `<!-- leeward:KIND part=N of=M -->`.
    pub fn sync_comments(
        &self,
        pull_number: u64,
        kind: &str,
        parts: &[String],
    ) -> anyhow::Result<CommentCounts> {
        let parts: Vec<String> = parts.iter().map(|part| self.api().sanitize(part)).collect();
        self.validate_parts(&parts, kind)?;
        let result = self
            .reconcile_comments(pull_number, kind, &parts)
            .map_err(|error| self.to_failure(error));
        result
            .with_context(|| format!("failed to update the comments on pull request {pull_number}"))
    }

    fn reconcile_comments(
        &self,
        pull_number: u64,
        kind: &str,
        parts: &[String],
    ) -> Result<CommentCounts, ApiError> {
        let mut counts = CommentCounts::default();
        let mut unconfirmed_creation = None;
        for _ in 0..MAX_PASSES {
            let items = self
                .client
                .list(&self.api().comments_path(pull_number), &[])?;
            let comments: Vec<Comment> = items
                .iter()
                .filter_map(|item| parse_comment(item).transpose())
                .collect::<Result<_, _>>()?;
            let operations = plan_operations(&comments, self.token_user()?, kind, parts);

            // The new listing settles what the previous pass left in doubt.
            unconfirmed_creation = None;
            for operation in &operations {
                let outcome = self.apply_operation(pull_number, operation, &mut counts)?;
                if let OperationOutcome::Unconfirmed(error) = outcome {
                    unconfirmed_creation.get_or_insert(error);
                }
            }

            // A new comment needs another pass, because a concurrent run may have created a
            // duplicate.
            if !operations
                .iter()
                .any(|operation| matches!(operation, CommentOperation::Create(_)))
            {
                break;
            }
        }

        match unconfirmed_creation {
            Some(error) => Err(error),
            None => Ok(counts),
        }
    }

    fn apply_operation(
        &self,
        pull_number: u64,
        operation: &CommentOperation,
        counts: &mut CommentCounts,
    ) -> Result<OperationOutcome, ApiError> {
        let api = self.api();
        let client = &self.client;
        let result = match operation {
            CommentOperation::Create(text) => client
                .create(&api.comments_path(pull_number), &json!({"body": text}))
                .map(drop),
            CommentOperation::Update { id, text } => {
                let (method, path) = api.comment_endpoint(pull_number, *id);
                client.send(method, &path, &json!({"body": text}))
            }
            CommentOperation::Delete(id) => {
                let (_edit_method, path) = api.comment_endpoint(pull_number, *id);
                client.send(Method::DELETE, &path, &Value::Null)
            }
        };

        match (result, operation) {
            // The next pass shows whether the comment exists.
            (Err(error), CommentOperation::Create(_)) if error.is_uncertain() => {
                return Ok(OperationOutcome::Unconfirmed(error));
            }
            // Another run has already deleted it.
            (Err(error), CommentOperation::Delete(_)) if error.kind == ApiErrorKind::NotFound => {}
            (Err(error), _) => return Err(error),
            (Ok(()), CommentOperation::Create(_)) => counts.created += 1,
            (Ok(()), CommentOperation::Update { .. }) => counts.updated += 1,
            (Ok(()), CommentOperation::Delete(_)) => counts.removed += 1,
        }

        Ok(OperationOutcome::Done)
    }

    /// Refuses parts that are too long for the forge or lack the right marker.
    fn validate_parts(&self, parts: &[String], kind: &str) -> Result<(), Failure> {
        let profile = self.project.kind.profile();
        if let Some(part) = parts.iter().find(|part| part.len() > profile.text_limit) {
            let length = part.len();
            let limit = profile.text_limit;
            let name = profile.name;
            return Err(refused(format!(
                "a comment would have {length} bytes, but {name} allows {limit}"
            )));
        }

        let is_numbered = parts
            .iter()
            .enumerate()
            .all(|(index, part)| part_number(part, kind) == Some(index + 1));
        if is_numbered {
            Ok(())
        } else {
            Err(refused(format!("a part of `{kind}` is without its mark")))
        }
    }
}

fn plan_operations(
    comments: &[Comment],
    token_user: &TokenUser,
    kind: &str,
    parts: &[String],
) -> Vec<CommentOperation> {
    // leeward's comments with their part numbers, oldest first.
    let mut own_comments: Vec<(usize, &Comment)> = comments
        .iter()
        .filter(|comment| token_user.is_author(&comment.author))
        .filter_map(|comment| Some((part_number(&comment.body, kind)?, comment)))
        .collect();
    own_comments.sort_by_key(|(_, comment)| comment.id);
    let mut operations = Vec::new();

    for (index, part) in parts.iter().enumerate() {
        match own_comments
            .iter()
            .position(|(number, _)| *number == index + 1)
        {
            Some(position) => {
                let (_, comment) = own_comments.remove(position);
                if !is_same_text(&comment.body, part) {
                    operations.push(CommentOperation::Update {
                        id: comment.id,
                        text: part.clone(),
                    });
                }
            }
            None => operations.push(CommentOperation::Create(part.clone())),
        }
    }

    // The remaining comments are surplus parts or newer duplicates.
    operations.extend(
        own_comments
            .iter()
            .map(|(_, comment)| CommentOperation::Delete(comment.id)),
    );
    operations
}

/// Returns the part number if `text` starts with a marker of `kind`.
fn part_number(text: &str, kind: &str) -> Option<usize> {
    let rest = text
        .trim_start()
        .strip_prefix("<!-- leeward:")?
        .strip_prefix(kind)?
        .strip_prefix(" part=")?;
    rest.split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// Compares two texts, ignoring the style of line endings and surrounding whitespace.
fn is_same_text(first: &str, second: &str) -> bool {
    let normalize = |text: &str| text.replace("\r\n", "\n").trim().to_owned();
    normalize(first) == normalize(second)
}

#[cfg(test)]
mod tests;
