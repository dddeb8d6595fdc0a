//! The new key of a storage for people: whether it works, and if not, which call fails where. With details, every call.
//! Must never hold a part of a key.

use serde::Serialize;

use super::text::{Page, counted, few, grouped};
use super::{Report, next_step};
use crate::publish::Delivery;
use crate::suggestion::Hint;

/// How many Secrets the short text names.
const SHOWN: usize = 3;
/// The heads of the table.
const HEADS: [&str; 2] = ["CALL", "ANSWER"];

/// What was said to a call: the inner error is the code of a refusal, the outer one why nobody knows.
type Answer = Result<Result<(), String>, String>;

/// What became of a key.
#[derive(Debug, Clone, Serialize)]
pub struct KeyReport {
    /// What was done: `made`, `tested`, `revoked`, or `already-revoked`.
    pub operation: &'static str,
    /// The storage, or the target.
    pub storage: String,
    pub endpoint: String,
    /// The file with the key.
    pub file: String,
    /// The clusters that use the storage.
    pub clusters: Vec<String>,
    /// Whether every call was allowed; null where that is not known.
    pub works: Option<bool>,
    pub places: Vec<KeyPlace>,
    /// The Secrets that were read before the old key was disabled: none has it.
    pub secrets: Vec<String>,
    /// How each Secret gets the new key.
    pub deliveries: Vec<Delivery>,
    /// Risks that the test does not rule out, and side effects of disabling the old key.
    pub warnings: Vec<String>,
    /// What to type next.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// A folder that backups use.
#[derive(Debug, Clone, Serialize)]
pub struct KeyPlace {
    /// `BUCKET/PREFIX`.
    pub path: String,
    pub calls: Vec<KeyCall>,
    /// Whether the key can also list names outside the folders; null where that is not known.
    pub is_wider: Option<bool>,
    /// The bucket and the key of an object that the test could not remove.
    pub left: Option<String>,
}

/// A call that was tried.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct KeyCall {
    /// Its operation of S3.
    pub operation: &'static str,
    /// `allowed`, `refused` or `unknown`.
    pub answer: &'static str,
    /// The code of the refusal, or why nobody knows.
    pub why: Option<String>,
}

impl KeyCall {
    /// Returns a call with its answer.
    pub fn new(operation: &'static str, answer: Answer) -> Self {
        let (answer, why) = match answer {
            Ok(Ok(())) => ("allowed", None),
            Ok(Err(code)) => ("refused", Some(code)),
            Err(why) => ("unknown", Some(why)),
        };
        Self { operation, answer, why }
    }

    fn said(&self) -> String {
        match &self.why {
            Some(why) if self.answer == "refused" => format!("refused: {why}"),
            Some(why) => format!("no clear answer: {why}"),
            None => self.answer.to_owned(),
        }
    }
}

impl KeyReport {
    /// Returns whether a key works: one refusal is enough to say that it does not.
    pub fn verdict(places: &[KeyPlace]) -> Option<bool> {
        let has = |answer: &str| places.iter().flat_map(|place| &place.calls).any(|call| call.answer == answer);
        if has("refused") { Some(false) } else { (!has("unknown")).then_some(true) }
    }

    /// Says whether the key works, and if not, which call fails where.
    fn verdict_said(&self) -> String {
        let Self { storage, file, places, .. } = self;
        let calls = places.iter().flat_map(|place| place.calls.iter().map(|call| (call, place.path.as_str())));
        let decides = if self.works.is_none() { "unknown" } else { "refused" };
        let grouped = grouped(calls);
        let Some((call, folders)) = grouped.iter().find(|(call, _)| call.answer == decides) else {
            let folders = counted(places.len(), "folder", "folders");
            return match self.operation {
                "made" => format!("Made a key and wrote it to {file}. It works on {storage}, in {folders}"),
                _ => format!("The key in {file} works on {storage}, in {folders}"),
            };
        };
        let folders = if folders.len() == places.len() && places.len() > 1 { "every folder" } else { &few(folders) };
        let operation = call.operation;
        let why = call.why.as_deref().unwrap_or_default();
        match self.works {
            None => {
                format!("Cannot tell if the key in {file} works on {storage}: {operation} in {folders} failed: {why}")
            }
            _ => format!("The key in {file} does not work on {storage}: {operation} is refused in {folders} ({why})"),
        }
    }

    /// Says that the old key is disabled.
    fn end(&self, with_details: bool) -> String {
        let mut page = Page::default();
        let done =
            if self.operation == "revoked" { "Disabled the old key" } else { "The old key was disabled already" };
        let clusters = counted(self.clusters.len(), "cluster", "clusters");
        page.sentence(&format!("{done}: {}. No Secret of {clusters} has it", self.storage));
        page.rows("warning", &self.warnings);
        if with_details {
            page.rows("read", [self.secrets.join(", ")]);
        }
        page.text
    }
}

impl KeyReport {
    /// Writes how each Secret gets the key.
    fn deliver(&self, page: &mut Page, with_details: bool) {
        if self.deliveries.is_empty() {
            return;
        }
        let is_in_git = self.deliveries.iter().any(|delivery| delivery.file.is_some());
        let commit = if is_in_git { ", in the top folder of the repository, and commit the files" } else { "" };
        let first = if self.next.is_some() { "First put" } else { "Put" };
        page.sentence(&format!("{first} it into its Secrets{commit}:"));
        let (shown, more) = self.deliveries.split_at(if with_details {
            self.deliveries.len()
        } else {
            SHOWN.min(self.deliveries.len())
        });
        for delivery in shown {
            page.sentence(&format!("  {}", delivery.shown()));
            delivery.commands.iter().for_each(|command| page.line(&format!("    {command}")));
        }
        if !more.is_empty() {
            page.line(&format!("  … and {} more: --details", more.len()));
        }
    }
}

impl Report for KeyReport {
    const KIND: &'static str = "Key";

    fn heading(&self) -> String {
        format!("Key of {}", self.storage)
    }

    fn text(&self, with_details: bool) -> String {
        if self.operation.ends_with("revoked") {
            return self.end(with_details);
        }
        let mut page = Page::default();
        page.sentence(&self.verdict_said());
        if self.operation == "made" && self.works == Some(false) {
            let fact = "a key can do no more than the admin credentials that made it: use others, and another file";
            page.rows("note", [fact]);
        }
        if self.places.iter().any(|place| place.is_wider == Some(true)) {
            page.rows("note", ["the key can also list names outside these folders"]);
        }
        let left: Vec<&str> = self.places.iter().filter_map(|place| place.left.as_deref()).collect();
        if !left.is_empty() {
            page.rows("warning", [format!("the test could not remove what it wrote, delete it: {}", left.join(", "))]);
        }
        if with_details {
            page.rows("clusters", [self.clusters.join(", ")].iter().filter(|names| !names.is_empty()));
            // Folders where every answer is the same share a table.
            for ((calls, is_wider), folders) in
                grouped(self.places.iter().map(|place| ((&place.calls, place.is_wider), place.path.as_str())))
            {
                page.rows("folders", [folders.join(", ")]);
                let beside =
                    (is_wider == Some(false)).then_some(["ListObjectsV2 elsewhere", "refused, as it should be"]);
                let rows = calls.iter().map(|call| vec![call.operation.to_owned(), call.said()]);
                page.table(&HEADS, rows.chain(beside.map(|row| row.map(str::to_owned).into())));
            }
        }
        page.rows("warning", &self.warnings);
        self.deliver(&mut page, with_details);
        page.next(&self.next);
        page.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first lines for folders with these answers to two calls.
    fn said(answers: &[[Answer; 2]]) -> String {
        let place = |(number, [list, put]): (usize, &[Answer; 2])| KeyPlace {
            path: format!("b/c{number}"),
            calls: vec![KeyCall::new("ListObjects", list.clone()), KeyCall::new("PutObject", put.clone())],
            is_wider: None,
            left: None,
        };
        let places: Vec<KeyPlace> = answers.iter().enumerate().map(place).collect();
        let report = KeyReport {
            operation: "tested",
            storage: "minio-a".to_owned(),
            endpoint: String::new(),
            file: "new.env".to_owned(),
            clusters: Vec::new(),
            works: KeyReport::verdict(&places),
            places,
            secrets: Vec::new(),
            deliveries: Vec::new(),
            warnings: Vec::new(),
            next: None,
        };
        report.text(false).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_refusal_outweighs_silence_and_silence_is_no_success() {
        let allowed = Ok(Ok(()));
        let refused = Ok(Err("AccessDenied".to_owned()));
        let silent = Err("late".to_owned());
        let good = [allowed.clone(), allowed.clone()];
        assert_eq!(said(&[good.clone(), good.clone()]), "The key in new.env works on minio-a, in 2 folders");
        assert_eq!(
            said(&[good.clone(), [silent.clone(), refused.clone()]]),
            "The key in new.env does not work on minio-a: PutObject is refused in b/c1 (AccessDenied)"
        );
        assert_eq!(
            said(&[[allowed.clone(), refused.clone()], [allowed.clone(), refused]]),
            "The key in new.env does not work on minio-a: PutObject is refused in every folder (AccessDenied)"
        );
        assert_eq!(
            said(&[good, [silent, allowed]]),
            "Cannot tell if the key in new.env works on minio-a: ListObjects in b/c1 failed: late"
        );
    }
}
