//! Posts a report as one or more pull request comments, and updates them in later runs.
//!
//! leeward recognizes its comments by their author and a hidden marker at the start. Comments of
//! other users, and comments that only quote a marker, are never changed.
//!
//! A report has a *kind*, such as `preview`, and is split into *parts* of one comment each. Its
//! *scope* identifies what it is about, such as one cluster. Reports of different scopes never share
//! a comment, so concurrent jobs cannot overwrite each other's results.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused};
use reqwest::Method;
use serde_json::{Value, json};

use super::Forge;
use super::api::parse_comment;
use super::body::digest;
use super::error::{ApiError, ApiErrorKind};
use super::find::TokenUser;
use super::types::{Comment, CommentCounts};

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

/// Identifies a comment among those of one kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PartId<'a> {
    /// Earlier releases wrote no scope.
    scope: Option<&'a str>,
    number: usize,
}

/// Returns the name in the markers of a report. `scope` can be any text.
pub fn comment_name(kind: &str, scope: &str) -> String {
    format!("{kind}/{}", digest(scope))
}

impl Forge {
    /// Creates, updates and deletes the comments of `kind` on a pull request until they match
    /// `parts`.
    ///
    /// Each part must start with its marker, `<!-- leeward:NAME part=N of=M -->`, where `NAME` is
    /// from [`comment_name`]. Comments of other scopes stay. Comments without a scope are replaced.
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

    /// Deletes leeward's comments with `name`, which is from [`comment_name`].
    pub fn delete_comments(&self, pull_number: u64, name: &str) -> anyhow::Result<()> {
        let delete = || {
            for comment in self.list_comments(pull_number)? {
                if part_id(&comment.body, name).is_some()
                    && self.token_user()?.is_author(&comment.author)
                {
                    let operation = CommentOperation::Delete(comment.id);
                    self.apply_operation(pull_number, &operation, &mut CommentCounts::default())?;
                }
            }
            Ok(())
        };
        (delete().map_err(|error| self.to_failure(error)))
            .with_context(|| format!("failed to delete a comment on pull request {pull_number}"))
    }

    /// Returns whether leeward has a comment with `name`, which is from [`comment_name`].
    pub fn has_comment(&self, pull_number: u64, name: &str) -> anyhow::Result<bool> {
        let find = || {
            for comment in self.list_comments(pull_number)? {
                if part_id(&comment.body, name).is_some()
                    && self.token_user()?.is_author(&comment.author)
                {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        (find().map_err(|error| self.to_failure(error)))
            .with_context(|| format!("failed to read the comments on pull request {pull_number}"))
    }

    fn list_comments(&self, pull_number: u64) -> Result<Vec<Comment>, ApiError> {
        let items = (self.client).list(&self.api().comments_path(pull_number), &[])?;
        (items.iter())
            .filter_map(|item| parse_comment(item).transpose())
            .collect()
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
            let comments = self.list_comments(pull_number)?;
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

        let mut counts = BTreeMap::new();
        let is_numbered = parts.iter().all(|part| {
            part_id(part, kind).is_some_and(|id| {
                let count = counts.entry(id.scope).or_insert(0);
                *count += 1;
                id.number == *count
            })
        });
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
    let parts: Vec<(PartId<'_>, &String)> = parts
        .iter()
        .filter_map(|part| Some((part_id(part, kind)?, part)))
        .collect();
    // A comment without a scope is deleted instead of edited, because two jobs could edit it at once.
    let scopes: BTreeSet<_> = parts.iter().map(|(id, _)| id.scope).chain([None]).collect();

    let mut own_comments: Vec<(PartId<'_>, &Comment)> = comments
        .iter()
        .filter(|comment| token_user.is_author(&comment.author))
        .filter_map(|comment| Some((part_id(&comment.body, kind)?, comment)))
        .filter(|(id, _)| scopes.contains(&id.scope))
        .collect();
    own_comments.sort_by_key(|(_, comment)| comment.id);
    let mut oldest = BTreeMap::new();
    for (id, comment) in &own_comments {
        oldest.entry(*id).or_insert(*comment);
    }

    let mut operations = Vec::new();
    let mut kept = BTreeSet::new();
    for (id, part) in parts {
        let Some(comment) = oldest.get(&id) else {
            operations.push(CommentOperation::Create(part.clone()));
            continue;
        };
        kept.insert(comment.id);
        if !is_same_text(&comment.body, part) {
            operations.push(CommentOperation::Update {
                id: comment.id,
                text: part.clone(),
            });
        }
    }

    // The remaining comments are surplus parts, newer duplicates, or from an earlier release.
    operations.extend(
        own_comments
            .iter()
            .filter(|(_, comment)| !kept.contains(&comment.id))
            .map(|(_, comment)| CommentOperation::Delete(comment.id)),
    );
    operations
}

/// Parses the marker at the start of `text`, if it is of `kind`.
fn part_id<'a>(text: &'a str, kind: &str) -> Option<PartId<'a>> {
    let (name, rest) = text
        .trim_start()
        .strip_prefix("<!-- leeward:")?
        .split_once(' ')?;
    let scope = match name.strip_prefix(kind)? {
        "" => None,
        suffix => Some(suffix.strip_prefix('/')?),
    };
    let digits = rest
        .strip_prefix("part=")?
        .split(|c: char| !c.is_ascii_digit())
        .next()?;

    Some(PartId {
        scope,
        number: digits.parse().ok()?,
    })
}

/// Compares two texts, ignoring the style of line endings and surrounding whitespace.
fn is_same_text(first: &str, second: &str) -> bool {
    let normalize = |text: &str| text.replace("\r\n", "\n").trim().to_owned();
    normalize(first) == normalize(second)
}

#[cfg(test)]
mod tests;
