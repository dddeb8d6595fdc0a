//! The counts of a preview, the exit code that follows, and the answer in a phrase.
//! Must never count an unknown object as unchanged.

use serde::Serialize;

use super::PreviewReport;
use crate::model::finding::{Finding, Level};
use crate::model::live::Reason;
use crate::preview::{Action, ApplyMethod, Basis, ObjectPreview, RootPreview};
use crate::report::text::counted;

/// How many objects change, and whether the approver has to look.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Summary {
    /// Objects that are created.
    pub create: usize,
    /// Objects that change.
    pub change: usize,
    /// Objects that are deleted.
    pub delete: usize,
    /// Objects that do not change.
    pub unchanged: usize,
    /// Objects of which it is not known.
    pub cannot_tell: usize,
    /// Whether merging changes the cluster, or may change an object that could not be read.
    pub differs: bool,
    /// Whether a read that was needed failed.
    pub failed: bool,
}

impl Summary {
    /// Returns the summary of roots.
    pub fn of(roots: &[RootPreview]) -> Self {
        let mut summary = Self::default();
        for object in roots.iter().flat_map(|root| &root.objects) {
            *match object.action {
                Action::Create => &mut summary.create,
                Action::Change => &mut summary.change,
                Action::Delete => &mut summary.delete,
                Action::Unchanged => &mut summary.unchanged,
                Action::CannotTell => &mut summary.cannot_tell,
            } += 1;
            // A refused apply changes nothing, but it is not "no difference".
            summary.differs |= has_warning(&object.findings);
            summary.differs |= match object.action {
                Action::Unchanged => !object.effective.is_empty(),
                // An unread Secret does not count if the change does not touch it and nobody asked to read it.
                Action::CannotTell => !(is_unasked_secret(object) && object.intended.is_empty()),
                _ => true,
            };
        }
        summary.differs |= roots.iter().any(|root| has_warning(&root.findings));
        summary.failed |= roots.iter().any(RootPreview::has_failure);
        summary
    }

    /// Returns the exit code: 4 if a needed read failed, else 1 if something differs, else 0.
    pub fn exit_code(&self) -> u8 {
        match (self.failed, self.differs) {
            (true, _) => 4,
            (false, true) => 1,
            (false, false) => 0,
        }
    }

    /// Returns the answer in one phrase.
    pub(super) fn headline(&self) -> String {
        let Self { create, change, delete, unchanged, cannot_tell, .. } = *self;
        if create + change + delete + unchanged + cannot_tell == 0 {
            return "Nothing was compared".to_owned();
        }
        let others = match (unchanged, cannot_tell) {
            (0, 0) => String::new(),
            (_, 0) => format!(", {unchanged} unchanged"),
            _ => format!(", {unchanged} unchanged, {cannot_tell} not known"),
        };
        if !self.differs && !self.failed {
            return format!("Merging changes nothing{others}");
        }
        let done = [(change, "changes"), (create, "creates"), (delete, "deletes")].into_iter().filter(|(n, _)| *n > 0);
        let done: Vec<String> = done.map(|(n, verb)| format!("{verb} {}", counted(n, "object", "objects"))).collect();
        // Something differs or was not read: that is never "nothing".
        let done =
            if done.is_empty() { "No change is known".to_owned() } else { format!("Merging {}", done.join(", ")) };
        format!("{done}{others}")
    }
}

/// Returns whether the approver has to look, whatever changes.
pub(super) fn has_warning(findings: &[Finding]) -> bool {
    findings.iter().any(|finding| finding.level == Level::Warn)
}

/// Returns whether an object is a Secret that was not asked for.
fn is_unasked_secret(object: &ObjectPreview) -> bool {
    let is_unasked = object.trouble.as_ref().is_some_and(|trouble| trouble.reason == Reason::NotAsked);
    object.id.is_secret() && is_unasked
}

/// Returns who applies and what the answer rests on: `controller flux (…), predicted read-only`.
pub(super) fn controllers(report: &PreviewReport) -> String {
    let count =
        |basis| report.roots.iter().flat_map(|root| &root.objects).filter(|object| object.basis == basis).count();
    let rests = match (count(Basis::Predicted), count(Basis::ServerVerified)) {
        (0, 0) => "",
        (_, 0) => ", predicted without a dry run",
        (0, _) => ", checked by a dry run on the server",
        _ => ", partly checked by a dry run on the server",
    };
    match report.roots.as_slice() {
        [] => "no deployed folder changes".to_owned(),
        [root] => format!("controller {} ({}){rests}", method(root.method), root.why),
        roots => {
            let mut methods: Vec<&str> = roots.iter().map(|root| method(root.method)).collect();
            methods.sort_unstable();
            methods.dedup();
            format!("{} roots, applied by {}{rests}", roots.len(), methods.join(", "))
        }
    }
}

/// Returns the word of a controller.
pub(super) fn method(method: ApplyMethod) -> &'static str {
    match method {
        ApplyMethod::ArgoCd => "argocd",
        ApplyMethod::ArgoCdSsa => "argocd-ssa",
        ApplyMethod::Flux => "flux",
    }
}
