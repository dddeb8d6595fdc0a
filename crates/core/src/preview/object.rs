//! One object: what was read of it, what Git says before and after, and who applies it → its preview.
//! Puts the parts of the room together. Must never answer "no difference" where something was not read (law 6).

use serde_json::Value;

use super::applied::applied;
use super::case::Case;
use super::context::Context;
use super::desired::sent;
use super::difference::{bare, differences, stored};
use super::drift::drift;
use super::field::within;
use super::identity::{Pair, reading};
use super::moved::Root;
use super::prune::{Leaving, leaving, loss};
use super::schema::Schema;
use super::sentences::{COMES_FROM, MAY_CHANGE_AFTER_BUILD, MOVES_TO, NO_VALUES, NOT_ASKED_FOR, ONLY_METADATA, STAYS};
use super::strip::comparable;
use super::{
    Action, Basis, Change, ObjectPreview, SecretReading, Unsure, builtin, create, moved, transform, undeclared,
};
use crate::model::finding::Finding;
use crate::model::live::{Reading, Reason, Trouble};
use crate::model::object::ObjectId;

/// What is known before anything is predicted.
struct Start<'a> {
    /// The object.
    pair: Pair<'a>,
    /// What is known of its kind.
    schema: Schema,
    /// The root that it comes from in the same change.
    giver: Option<Root<'a>>,
    /// Everything around it.
    context: &'a Context<'a>,
}

pub(super) fn object(pair: Pair<'_>, context: &Context<'_>) -> ObjectPreview {
    let (giver, left) = moved::giver(pair, context).unzip();
    let pair = Pair { before: pair.before.or(left), ..pair };
    let start = Start { pair, schema: context.shared.schema(pair.id), giver, context };
    let mut preview = start.undecided();
    preview.intended = start.intended();
    match start.reading() {
        Err(trouble) => preview.trouble = Some(trouble),
        Ok(Reading::Unread(trouble)) => preview.trouble = Some(trouble.clone()),
        Ok(Reading::Absent(absence)) => create::absent(pair, *absence, (&start.schema, context), &mut preview),
        Ok(Reading::Found(live)) => start.found(live, &mut preview),
    }
    if let (Some(fact), true) = (start.unmodelled(), preview.action != Action::Delete) {
        preview.trouble.get_or_insert_with(|| Trouble::new(Reason::NotModelled, fact));
        (preview.action, preview.basis) = (Action::CannotTell, Basis::Nothing);
        preview.effective.clear();
    }
    if let Some(after) = pair.after {
        let live = start.reading().ok().and_then(Reading::found);
        undeclared::doubt(after, live, (&start.schema, context.controller), &mut preview);
    }
    context.shared.mask.object(&mut preview);
    preview
}

impl Start<'_> {
    /// Returns a preview of which nothing is known yet.
    fn undecided(&self) -> ObjectPreview {
        ObjectPreview {
            id: self.pair.id.clone(),
            action: Action::CannotTell,
            trouble: None,
            basis: Basis::Nothing,
            intended: Vec::new(),
            drift: Vec::new(),
            effective: Vec::new(),
            unsure: Vec::new(),
            findings: Vec::new(),
        }
    }

    /// Returns what was read; a Secret that nobody asked for counts as not read, whatever is there.
    fn reading(&self) -> Result<&Reading, Trouble> {
        let id = self.pair.id;
        if id.is_secret() && self.context.options.secrets == SecretReading::NotRead {
            let trouble = Trouble::new(Reason::NotAsked, format!("`{id}`{NOT_ASKED_FOR}"));
            return Err(trouble.hint("--secrets metadata"));
        }
        let nobody = || Trouble::new(Reason::NotAsked, format!("`{id}` was not read"));
        reading(self.context.live, id).ok_or_else(nobody)
    }

    /// Returns Git before → Git after.
    fn intended(&self) -> Vec<Change> {
        let node = &self.schema.root;
        let before = self.pair.before.map(comparable);
        let after = self.pair.after.map(comparable);
        match (before, after) {
            (Some(before), Some(after)) => stored(self.pair.id, &before, &after, node),
            (None, Some(after)) => differences(&bare(&after), &after, node),
            (Some(before), None) => differences(&before, &bare(&before), node),
            (None, None) => Vec::new(),
        }
    }

    /// Returns why the settings of the controller make what happens unknowable here.
    fn unmodelled(&self) -> Option<String> {
        let value = self.pair.after.or(self.pair.before)?;
        let id = self.pair.id;
        let controller = self.context.controller;
        let fields = transform::touching(id, value, controller);
        let fact = |fields| format!("{fields}{MAY_CHANGE_AFTER_BUILD}");
        fields.map(fact).or_else(|| transform::failing(id, value, controller, &self.schema.root))
    }

    /// Returns the root, and who applies it.
    fn own(&self) -> Root<'_> {
        (self.context.root, self.context.controller)
    }

    fn found(&self, live: &Value, preview: &mut ObjectPreview) {
        let controller = self.context.controller;
        let id = self.pair.id;
        // The API server fills defaults in when it reads; files may hold what it had before.
        let mut defaulted = live.clone();
        builtin::defaulted(id, &self.schema, &mut defaulted);
        let live = &defaulted;
        let of = |value: Option<&Value>, controller| value.map(|value| sent(value, id, controller, Some(live)));
        let was = self.giver.map_or(controller, |giver| giver.1);
        let before = of(self.pair.before, was);
        let after = of(self.pair.after, controller);
        if let Some(before) = &before {
            let found = drift(id, &before.value, live, (&self.schema, was.method));
            (preview.drift, preview.unsure) = (found.changes, found.unsure);
        }
        let handover = self.giver.map(|giver| moved::handover(id, live, (giver, self.own())));
        match (after, &handover) {
            (Some(_), Some(Leaving::Unsure(trouble))) => preview.trouble = Some(trouble.clone()),
            (Some(after), Some(Leaving::Deleted)) if let Some(giver) = self.giver => {
                moved::recreated(after, &self.schema, (giver, self.own()), preview);
            }
            (Some(after), _) => {
                let schema = &self.schema;
                let before = before.as_ref().map(|sent| &sent.value);
                preview.unsure.extend(after.unsure);
                applied(&Case { id, before, sent: &after.value, live, schema, controller }, self.context, preview);
            }
            (None, _) => self.gone(live, preview),
        }
        if let Some((giver, handover)) = self.giver.zip(handover) {
            preview.findings.push(moved::finding(COMES_FROM, &giver.0.path, &handover));
        }
        preview.findings.extend(leaving_already(id, live));
        if id.is_secret() && self.context.options.secrets == SecretReading::Metadata {
            without_values(preview);
        }
    }

    /// Previews an object that leaves Git.
    fn gone(&self, live: &Value, preview: &mut ObjectPreview) {
        preview.basis = Basis::Predicted;
        let taker = moved::taker(self.pair.id, self.context);
        let fate = match taker {
            Some(taker) => {
                let handover = moved::handover(self.pair.id, live, (self.own(), taker));
                preview.findings.push(moved::finding(MOVES_TO, &taker.0.path, &handover));
                handover
            }
            None => leaving(self.pair.id, live, self.context.controller),
        };
        match fate {
            Leaving::Deleted => {
                let live = comparable(live);
                preview.action = Action::Delete;
                preview.effective = differences(&live, &bare(&live), &self.schema.root);
                preview.findings.extend(loss(self.pair.id));
            }
            Leaving::Kept(_) if taker.is_some() => preview.action = Action::Unchanged,
            Leaving::Kept(why) => {
                preview.action = Action::Unchanged;
                preview.findings.push(Finding::warn("not-pruned", format!("{STAYS}{why}")));
            }
            Leaving::Unsure(trouble) => (preview.trouble, preview.basis) = (Some(trouble), Basis::Nothing),
        }
    }
}

/// Says that an object is on its way out, and stays until its finalizers are through.
fn leaving_already(id: &ObjectId, live: &Value) -> Option<Finding> {
    let since = live.pointer("/metadata/deletionTimestamp")?.as_str()?;
    let finalizers = live.pointer("/metadata/finalizers").and_then(Value::as_array).into_iter().flatten();
    let names: Vec<&str> = finalizers.filter_map(Value::as_str).collect();
    let fact = format!(
        "`{id}` is being deleted since {since} and waits for `{}`: changes to it will be lost",
        names.join("`, `")
    );
    Some(Finding::warn("being-deleted", fact))
}

/// Takes out what is said of the values of a Secret of which only the metadata was read.
fn without_values(preview: &mut ObjectPreview) {
    let is_value = |pointer: &str| !within(pointer, "/metadata");
    let had = preview.effective.iter().chain(&preview.intended).any(|change| is_value(&change.pointer));
    preview.drift.retain(|change| !is_value(&change.pointer));
    preview.effective.retain(|change| !is_value(&change.pointer));
    preview.unsure.retain(|unsure| !is_value(&unsure.pointer));
    preview.findings.retain(|finding| !["intended-vanishes", "effective-beyond-intended"].contains(&finding.id));
    if preview.action == Action::Delete || !had {
        return;
    }
    preview.unsure.push(Unsure { pointer: "/data".into(), path: "data".into(), why: ONLY_METADATA.into() });
    if preview.effective.is_empty() {
        (preview.action, preview.basis) = (Action::CannotTell, Basis::Nothing);
        preview.trouble.get_or_insert_with(|| Trouble::new(Reason::NotAsked, NO_VALUES));
    }
}
