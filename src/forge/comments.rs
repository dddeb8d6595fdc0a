//! One set of comments of a kind on a pull request, each part known by its hidden mark and its author: written where it is
//! missing, written over where it differs, removed where it is not needed.
//! Must never touch a comment of a person, nor one that only quotes a mark.

use anyhow::Context as _;
use reqwest::Method;
use serde_json::{Value, json};

use super::Forge;
use super::api::comment;
use super::fault::{Fault, Reason};
use super::find::Me;
use super::pull::{Comment, Commented};
use crate::failure::{Failure, refused};

/// How often the list is read again after something was written, before the rest is left to the next run.
const ROUNDS: usize = 5;

/// What is done to one comment.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    Write(String),
    Rewrite(u64, String),
    Remove(u64),
}

impl Forge {
    /// Keeps the comments of one kind on a pull request: as many as there are parts, each as the part says. A part starts
    /// with its mark, `<!-- leeward:KIND part=N of=M -->`.
    pub fn comment(&self, number: u64, kind: &str, parts: &[String]) -> anyhow::Result<Commented> {
        let parts: Vec<String> = parts.iter().map(|part| self.api().sanitize(part)).collect();
        self.refuse_unfit(&parts, kind)?;
        let kept = self.keep_comments(number, kind, &parts).map_err(|fault| self.failure(fault));
        kept.with_context(|| format!("failed to update the comments on pull request {number}"))
    }

    fn keep_comments(&self, number: u64, kind: &str, parts: &[String]) -> Result<Commented, Fault> {
        let mut total = Commented::default();
        let mut uncertain = None;
        for _ in 0..ROUNDS {
            let found = self.repo.list(&self.api().comments(number), &[])?;
            let comments: Vec<Comment> =
                found.iter().filter_map(|item| comment(item).transpose()).collect::<Result<_, _>>()?;
            let steps = steps(&comments, self.me()?, kind, parts);
            uncertain = None;
            for step in &steps {
                uncertain = uncertain.or(self.take(number, step, &mut total)?);
            }
            // What was written again may be there twice, when two runs did it at once.
            if !steps.iter().any(|step| matches!(step, Step::Write(_))) {
                break;
            }
        }
        uncertain.map_or(Ok(total), Err)
    }

    /// Does one step; returns why nobody knows whether it was done.
    fn take(&self, number: u64, step: &Step, total: &mut Commented) -> Result<Option<Fault>, Fault> {
        let api = self.api();
        let repo = &self.repo;
        let done = match step {
            Step::Write(text) => repo.create(&api.comments(number), &json!({"body": text})).map(drop),
            Step::Rewrite(id, text) => {
                let (method, path) = api.comment(number, *id);
                repo.send(method, &path, &json!({"body": text}))
            }
            Step::Remove(id) => repo.send(Method::DELETE, &api.comment(number, *id).1, &Value::Null),
        };
        match (done, step) {
            // Whether it was written shows when the list is read again.
            (Err(fault), Step::Write(_)) if fault.is_uncertain() => return Ok(Some(fault)),
            // Another run was faster to remove it.
            (Err(fault), Step::Remove(_)) if fault.reason == Reason::Missing => {}
            (Err(fault), _) => return Err(fault),
            (Ok(()), Step::Write(_)) => total.created += 1,
            (Ok(()), Step::Rewrite(..)) => total.updated += 1,
            (Ok(()), Step::Remove(_)) => total.removed += 1,
        }
        Ok(None)
    }

    /// Refuses parts that the forge would cut, or that could not be found again.
    fn refuse_unfit(&self, parts: &[String], kind: &str) -> Result<(), Failure> {
        let traits = self.project.kind.traits();
        if let Some(part) = parts.iter().find(|part| part.len() > traits.text_limit) {
            let length = part.len();
            let most = traits.text_limit;
            let name = traits.name;
            return Err(refused(format!("a comment would have {length} bytes, but {name} allows {most}")));
        }
        let is_numbered = parts.iter().enumerate().all(|(at, part)| part_of(part, kind) == Some(at + 1));
        if is_numbered { Ok(()) } else { Err(refused(format!("a part of `{kind}` is without its mark"))) }
    }
}

fn steps(comments: &[Comment], me: &Me, kind: &str, parts: &[String]) -> Vec<Step> {
    let mut ours: Vec<(usize, &Comment)> = comments
        .iter()
        .filter(|comment| me.wrote(&comment.author))
        .filter_map(|comment| Some((part_of(&comment.body, kind)?, comment)))
        .collect();
    ours.sort_by_key(|(_, comment)| comment.id);
    let mut steps = Vec::new();
    for (at, part) in parts.iter().enumerate() {
        match ours.iter().position(|(number, _)| *number == at + 1) {
            Some(first) => {
                let (_, comment) = ours.remove(first);
                if !is_same(&comment.body, part) {
                    steps.push(Step::Rewrite(comment.id, part.clone()));
                }
            }
            None => steps.push(Step::Write(part.clone())),
        }
    }
    // What is left is a part too many or a younger double.
    steps.extend(ours.iter().map(|(_, comment)| Step::Remove(comment.id)));
    steps
}

/// Returns which part of a kind a text is: its mark is the first thing in it.
fn part_of(text: &str, kind: &str) -> Option<usize> {
    let rest = text.trim_start().strip_prefix("<!-- leeward:")?.strip_prefix(kind)?.strip_prefix(" part=")?;
    rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// Returns whether two texts are the same but for line breaks and the white space at their ends.
fn is_same(one: &str, other: &str) -> bool {
    let plain = |text: &str| text.replace("\r\n", "\n").trim().to_owned();
    plain(one) == plain(other)
}

#[cfg(test)]
mod tests;
