//! The preview for people: what merging changes, the warnings, what could not be read. Must read the same without colour.

use super::summary::{controllers, method};
use super::{PreviewReport, difference, is_quiet, is_quiet_root, loud};
use crate::preview::{Action, Basis, Change, ObjectPreview, RootPreview};
use crate::report::finding::FindingLine;
use crate::report::text::{Page, counted, few};
use crate::report::{Report as _, revision};

pub(super) fn preview(report: &PreviewReport, with_details: bool) -> String {
    let mut page = Page::default();
    let controllers = if with_details { format!("; {}", controllers(report)) } else { String::new() };
    page.sentence(&format!("{}{controllers}", report.heading()));
    if with_details {
        details(&mut page, report);
    } else {
        short(&mut page, report);
    }
    page.next(&report.next);
    page.text
}

/// Writes which objects change, what else merging does, and what could not be read.
fn short(page: &mut Page, report: &PreviewReport) {
    let objects: Vec<&ObjectPreview> = report.roots.iter().flat_map(loud).collect();
    page.alike(objects.iter().map(|object| (object.id.to_string(), fate(object))));
    let of_roots = report.roots.iter().map(|root| (root.path.to_string(), &root.findings, root.trouble.as_ref()));
    let of_objects = objects.iter().map(|object| (object.id.to_string(), &object.findings, object.trouble.as_ref()));
    let found: Vec<_> = of_objects.chain(of_roots).chain([(String::new(), &report.findings, None)]).collect();
    let lines = found.iter().flat_map(|(of, findings, trouble)| {
        let unread = trouble.iter().map(|trouble| FindingLine::unread(&trouble.fact, trouble.hint.as_ref()));
        findings.iter().map(FindingLine::of).chain(unread).map(move |line| (of.as_str(), line))
    });
    page.urgent(objects.len(), lines);
    page.rows("live", [format!("{}; all differences: --details", report.live)]);
}

/// Returns what happens to an object: the first fields that change, with short values.
fn fate(object: &ObjectPreview) -> String {
    let field = |change: &Change| difference::lines(change, "").swap_remove(0).replace("  ", " ");
    match object.action {
        Action::Create => "is created".to_owned(),
        Action::Delete => "is deleted".to_owned(),
        Action::Change => few(&object.effective.iter().map(field).collect::<Vec<_>>()),
        Action::Unchanged | Action::CannotTell => String::new(),
    }
}

/// Writes what differs in each object, and what was compared.
fn details(page: &mut Page, report: &PreviewReport) {
    for root in report.roots.iter().filter(|root| !is_quiet_root(root)) {
        root_part(page, root, report.roots.len() > 1);
    }
    let quiet = report.roots.iter().filter(|root| is_quiet_root(root)).map(|root| root.path.to_string());
    if report.roots.len() > 1 {
        unchanged(page, &quiet.collect::<Vec<_>>(), "root");
    }
    page.line("");
    page.findings(report.findings.iter().map(FindingLine::of));
    let requests = report.requests.map(|count| format!(", {}", counted(count, "request", "requests")));
    if let [root] = report.roots.as_slice() {
        let owner = root.owner.as_ref().map(|owner| format!(", {owner}")).unwrap_or_default();
        page.rows("root", [format!("{}{owner}", root.path)]);
    }
    page.rows("live", [format!("{}{}", report.live, requests.unwrap_or_default())]);
    let base = &report.base;
    let head = &report.head;
    let from = revision::short(&base.commit);
    let to = revision::short(&head.commit);
    page.rows("git", [format!("{} {from} → {} {to}", base.name, head.name)]);
    page.rows("built by", Some(&report.builder).filter(|builder| !builder.is_empty()));
}

/// Writes one root.
fn root_part(page: &mut Page, root: &RootPreview, is_named: bool) {
    if is_named {
        let owner = root.owner.as_ref().map(|owner| format!(", {owner}")).unwrap_or_default();
        page.line("");
        page.sentence(&format!("root {}: {} ({}){owner}", root.path, method(root.method), root.why));
    }
    page.findings(root.findings.iter().map(FindingLine::of));
    for object in loud(root) {
        object_part(page, object);
    }
    let quiet = root.objects.iter().filter(|object| is_quiet(object)).map(|object| object.id.to_string());
    unchanged(page, &quiet.collect::<Vec<_>>(), "object");
}

/// Writes one object.
fn object_part(page: &mut Page, object: &ObjectPreview) {
    let fate = match object.action {
        Action::Create => "is created",
        Action::Change => "changes",
        Action::Delete => "is deleted",
        Action::Unchanged => "stays as it is",
        Action::CannotTell => "is not known",
    };
    let basis = if object.basis == Basis::ServerVerified { " (verified by the server)" } else { "" };
    page.line("");
    page.sentence(&format!("{} {} {fate}{basis}", object.id.api_version(), object.id));
    let lines =
        |changes: &[Change]| changes.iter().flat_map(|change| difference::lines(change, "")).collect::<Vec<_>>();
    page.exact("intended", lines(&object.intended));
    page.exact("drift", lines(&object.drift));
    page.exact("effective", effective(object));
    page.rows("unsure", object.unsure.iter().map(|unsure| format!("{}: {}", unsure.path, unsure.why)));
    if let Some(trouble) = &object.trouble {
        page.rows("trouble", [&trouble.fact]);
        page.rows("trouble", trouble.hint.iter().map(|hint| format!("hint: {hint}")));
    }
    page.findings(object.findings.iter().map(FindingLine::of));
}

/// Returns how many intended changes happen, and every other change.
fn effective(object: &ObjectPreview) -> Vec<String> {
    if object.effective.is_empty() {
        let phrase = if object.action == Action::CannotTell { "not known" } else { "nothing changes" };
        return vec![phrase.to_owned()];
    }
    let is_intended =
        |done: &&Change| object.intended.iter().any(|asked| asked.pointer == done.pointer && asked.after == done.after);
    let (same, other): (Vec<&Change>, Vec<&Change>) = object.effective.iter().partition(is_intended);
    let n_intended = object.intended.len();
    let share = || format!("{} of {}", same.len(), counted(n_intended, "intended change", "intended changes"));
    let mut lines: Vec<String> = (n_intended > 0).then(share).into_iter().collect();
    for change in other {
        let is_part =
            |asked: &Change| asked.pointer.starts_with(&change.pointer) || change.pointer.starts_with(&asked.pointer);
        let note = if object.intended.iter().any(is_part) { "" } else { "  ← not part of this proposal" };
        lines.extend(difference::lines(change, note));
    }
    lines
}

/// Writes how many do not change, and the first of them.
fn unchanged(page: &mut Page, names: &[String], what: &str) {
    if !names.is_empty() {
        page.line("");
        page.sentence(&format!("{} unchanged: {}", counted(names.len(), what, &format!("{what}s")), few(names)));
    }
}
