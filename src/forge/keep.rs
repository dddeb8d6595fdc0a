//! One pull request for a stage of an incident, however often and by however many it is asked for: found, opened, brought
//! up to date, or left alone. Must never write to another's, and never open a second one.

use anyhow::Context as _;

use super::Forge;
use super::body;
use super::fault::{Fault, Reason};
use super::find::missing;
use super::pull::{Did, Draft, Kept, Marker, Past, PullRequest, State};
use crate::failure::{Failure, refused};

/// The longest title that every forge takes, drafts' word included.
const TITLE: usize = 240;
/// How often a pull request is opened again if the answer was lost and none is there.
const ATTEMPTS: u32 = 3;

impl Forge {
    /// Keeps one pull request: opens it if there is none, changes what is no longer so, leaves alone what is another's.
    /// That a label or a reviewer could not be added is a remark.
    pub fn keep(&self, draft: &Draft, marker: &Marker, past: Past) -> anyhow::Result<Kept> {
        let kept = self.try_keep(draft, marker, past).map_err(|fault| self.failure(fault));
        kept.with_context(|| format!("failed to open or update the pull request of `{}`", draft.head))
    }

    fn try_keep(&self, draft: &Draft, marker: &Marker, past: Past) -> Result<Kept, Fault> {
        let api = self.api();
        let draft = &Draft { title: one_line(&draft.title), body: api.sanitize(&draft.body), ..draft.clone() };
        self.refuse_long(&body::first(draft, marker), &draft.head)?;
        match self.chosen(&draft.head, &draft.base, marker)? {
            Some(pull) if pull.state.is_open() => {
                refuse_elsewhere(&pull, &draft.base)?;
                let pull = self.wait_for_labels(pull, draft, marker)?;
                self.refresh(pull, draft, marker, Did::Nothing)
            }
            Some(pull) if !past.goes_on(&pull.state) => Ok(Kept { pull, did: Did::Nothing, remarks: Vec::new() }),
            Some(pull) if pull.state == State::Closed && pull.is_ours => self.reopen(pull, draft, marker),
            // That one was opened by an earlier run: nobody else is about to open the next.
            Some(_) => self.open(draft, marker),
            None => match self.wait_for_other_run(draft, marker)? {
                Some(pull) => self.refresh(pull, draft, marker, Did::Nothing),
                None => self.open(draft, marker),
            },
        }
    }

    /// Reopens a pull request, or opens a new one if the forge rejects that.
    ///
    /// GitHub cannot reopen a pull request whose branch was recreated, as it is after `withdraw`.
    fn reopen(&self, pull: PullRequest, draft: &Draft, marker: &Marker) -> Result<Kept, Fault> {
        match self.api().set_open(&self.repo, pull.number, true) {
            Ok(()) => self.refresh(PullRequest { state: State::Open, ..pull }, draft, marker, Did::Reopened),
            Err(fault) if matches!(fault.reason, Reason::Rejected | Reason::Conflict) => self.open(draft, marker),
            Err(fault) => Err(fault),
        }
    }

    /// Opens a pull request; if another process was faster, takes that one.
    fn open(&self, draft: &Draft, marker: &Marker) -> Result<Kept, Fault> {
        let title = self.titled(&draft.title, draft.is_draft);
        let written = Draft { title, body: body::first(draft, marker), ..draft.clone() };
        let mut attempts = 0;
        let mut pull = loop {
            let fault = match self.api().create(&self.repo, &written) {
                Ok(pull) => break self.oldest(pull, draft, marker)?,
                Err(fault) => fault,
            };
            // Nobody knows what became of the request, or somebody was faster: the forge is asked what is there now.
            let is_taken = fault.reason == Reason::Conflict;
            if !is_taken && !fault.is_uncertain() {
                return Err(fault);
            }
            attempts += 1;
            match self.chosen(&draft.head, &draft.base, marker).map(|found| found.filter(|pull| pull.state.is_open())) {
                Ok(Some(pull)) if is_taken => return self.refresh(pull, draft, marker, Did::Nothing),
                Ok(Some(pull)) => break pull,
                // There is none, so another one is no second one.
                Ok(None) if !is_taken && attempts < ATTEMPTS => {}
                _ => return Err(fault),
            }
        };
        let remarks =
            self.label(&mut pull, draft).into_iter().chain(self.request_reviewers(&mut pull, draft)).collect();
        Ok(Kept { pull, did: Did::Created, remarks })
    }

    /// Returns the oldest of leeward's open pull requests for a branch, and closes the one just made if it is not that.
    fn oldest(&self, made: PullRequest, draft: &Draft, marker: &Marker) -> Result<PullRequest, Fault> {
        let pulls = self.pulls(&draft.head, &draft.base, marker)?.into_iter();
        let first = pulls.filter(|pull| pull.is_ours && pull.state.is_open()).min_by_key(|pull| pull.number);
        match first {
            Some(first) if first.number < made.number && first.base == made.base => {
                self.api().set_open(&self.repo, made.number, false)?;
                Ok(first)
            }
            _ => Ok(PullRequest { is_ours: true, ..made }),
        }
    }

    /// Brings an open pull request up to date.
    fn refresh(&self, mut pull: PullRequest, draft: &Draft, marker: &Marker, did: Did) -> Result<Kept, Fault> {
        let mut remarks = Vec::new();
        if !pull.is_ours {
            return Ok(Kept { pull, did, remarks });
        }
        let edit = body::edit(&pull.title, &pull.body, draft, marker);
        let mut is_changed = edit.title.is_some() || edit.body.is_some();
        if is_changed {
            self.refuse_long(edit.body.as_deref().unwrap_or_default(), &pull.url)?;
            let title = edit.title.as_ref().map(|title| self.titled(title, pull.state == State::Draft));
            self.api().edit(&self.repo, pull.number, title, edit.body.as_deref())?;
        }
        if !missing(&draft.labels, &pull.labels).is_empty() {
            remarks.extend(self.label(&mut pull, draft));
            is_changed |= remarks.is_empty();
        }
        if edit.asks {
            remarks.extend(self.request_reviewers(&mut pull, draft));
        }
        pull.title = edit.title.unwrap_or(pull.title);
        pull.body = edit.body.unwrap_or(pull.body);
        let did = if did == Did::Nothing && is_changed { Did::Updated } else { did };
        Ok(Kept { pull, did, remarks })
    }

    /// Adds the labels that a pull request does not have; returns why it could not.
    fn label(&self, pull: &mut PullRequest, draft: &Draft) -> Option<Failure> {
        let labels = missing(&draft.labels, &pull.labels);
        let done = if labels.is_empty() { Ok(()) } else { self.api().label(&self.repo, pull.number, &labels) };
        done.map(|()| pull.labels.extend(labels)).err().map(|fault| self.failure(fault))
    }

    /// Asks the reviewers that are not asked yet; returns why it could not.
    fn request_reviewers(&self, pull: &mut PullRequest, draft: &Draft) -> Option<Failure> {
        let mut reviewers = missing(&draft.reviewers, &pull.reviewers);
        reviewers.retain(|name| !pull.author.name.eq_ignore_ascii_case(name));
        let done =
            if reviewers.is_empty() { Ok(()) } else { self.api().request_reviewers(&self.repo, pull, &reviewers) };
        // What is missing here is a reviewer, not a right.
        let reason = |fault: &Fault| if fault.reason == Reason::Missing { Reason::Rejected } else { fault.reason };
        let failure = |fault: Fault| self.failure(Fault { reason: reason(&fault), ..fault });
        done.map(|()| pull.reviewers.extend(reviewers)).err().map(failure)
    }

    /// Returns a title with the word of a draft, if the forge tells drafts by one.
    fn titled(&self, title: &str, is_draft: bool) -> String {
        let word = self.project.kind.traits().draft_words.first().filter(|_| is_draft);
        format!("{}{title}", word.unwrap_or(&""))
    }

    /// Refuses a text that the forge would cut or refuse.
    fn refuse_long(&self, text: &str, of: &str) -> Result<(), Failure> {
        let traits = self.project.kind.traits();
        if text.len() <= traits.text_limit {
            return Ok(());
        }
        let length = text.len();
        let most = traits.text_limit;
        let name = traits.name;
        Err(refused(format!("the text of `{of}` would have {length} bytes, but {name} allows {most}"))
            .hint("shorten the text that people added to it"))
    }
}

/// Refuses to write to an open one of leeward's that goes to another base.
fn refuse_elsewhere(pull: &PullRequest, base: &str) -> Result<(), Failure> {
    if !pull.is_ours || pull.base == base {
        return Ok(());
    }
    let fact =
        format!("pull request {} of this branch is open and goes to `{}`, not to `{base}`", pull.number, pull.base);
    Err(refused(fact).hint("--incident ID"))
}

/// Returns a title as one line that every forge takes.
fn one_line(title: &str) -> String {
    let line = title.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    let line = line.collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(TITLE) {
        Some((at, _)) => format!("{}…", line[..at].trim_end()),
        None => line,
    }
}
