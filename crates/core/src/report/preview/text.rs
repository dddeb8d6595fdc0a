//! The output of `leeward preview --details`.
//!
//! Objects are grouped by root, a folder that Argo CD or Flux deploys. Each has three diffs:
//! *intended* (in Git), *drift* (manual changes) and *effective* (what the controller will change).
//! A root or an object is *quiet* if there is nothing to report about it.

use super::{PreviewReport, difference, is_quiet, is_quiet_root, notable_objects};
use crate::model::finding::Finding;
use crate::preview::{ApplyMethod, Basis, FieldChange, ObjectAction, ObjectPreview, RootPreview};
use crate::redact;
use crate::report::finding::FindingReport;
use crate::report::phrases::{abbreviate_list, pluralize};
use crate::report::writer::{INDENT, TextWriter};
use crate::report::{Style, StyledText, revision};

pub(super) fn render(report: &PreviewReport) -> StyledText {
    let mut writer = TextWriter::default();
    let heading = report.heading_with(report.summary());
    writer.sentence(&match describe_controllers(report) {
        Some(controllers) => format!("{heading}; {controllers}"),
        None => heading,
    });
    write_details(&mut writer, report);

    writer.next_commands(&report.next);
    writer.finish().redacted(redact::redact_url_credentials)
}

/// Writes the diffs of each object, then the revisions and the cluster that were compared.
fn write_details(writer: &mut TextWriter, report: &PreviewReport) {
    let has_several_roots = report.roots.len() > 1;
    for root in report.roots.iter().filter(|root| !is_quiet_root(root)) {
        write_root(writer, root, has_several_roots);
    }

    let quiet_roots = report
        .roots
        .iter()
        .filter(|root| is_quiet_root(root))
        .map(|root| root.path.to_string());
    if has_several_roots {
        write_unchanged(writer, &quiet_roots.collect::<Vec<_>>(), "root");
    }

    writer.line("");
    writer.findings(report.findings.iter().map(FindingReport::new));
    let requests = report
        .request_count
        .map(|count| format!(", {}", pluralize(count, "request", "requests")));
    if let [root] = report.roots.as_slice() {
        let owner = root
            .owner
            .as_ref()
            .map_or_default(|owner| format!(", {owner}"));
        writer.rows("root", [format!("{}{owner}", root.path)]);
    }

    writer.rows(
        "live",
        [format!(
            "{}{}",
            report.live_source,
            requests.unwrap_or_default()
        )],
    );
    let base = &report.base;
    let head = &report.head;
    let base_commit = revision::abbreviate_commit(&base.commit);
    let head_commit = revision::abbreviate_commit(&head.commit);
    writer.rows(
        "git",
        [format!(
            "{} {base_commit} → {} {head_commit}",
            base.name, head.name
        )],
    );

    writer.rows(
        "built by",
        Some(&report.builder).filter(|builder| !builder.is_empty()),
    );
}

fn write_root(writer: &mut TextWriter, root: &RootPreview, with_heading: bool) {
    if with_heading {
        let owner = root
            .owner
            .as_ref()
            .map_or_default(|owner| format!(", {owner}"));
        writer.line("");

        writer.sentence(&format!(
            "root {}: {} ({}){owner}",
            root.path,
            method_name(root.method),
            root.detection_reason
        ));
    }

    writer.findings(root.findings.iter().map(FindingReport::new));
    write_root_read_error(writer, root);
    for object in notable_objects(root) {
        write_object(writer, object);
    }

    let quiet_objects = root
        .objects
        .iter()
        .filter(|object| is_quiet(object))
        .map(|object| object.id.to_string());
    write_unchanged(writer, &quiet_objects.collect::<Vec<_>>(), "object");
}

/// Writes the failed read of a root, unless one of its findings already quotes the error.
fn write_root_read_error(writer: &mut TextWriter, root: &RootPreview) {
    let Some(error) = &root.read_error else {
        return;
    };
    let quotes_error = |finding: &Finding| finding.message.contains(&error.message);
    if !root.findings.iter().any(quotes_error) {
        writer.findings([FindingReport::read_error(
            &error.message,
            error.hint.as_ref(),
        )]);
    }
}

pub(super) fn describe_outcome(object: &ObjectPreview) -> &'static str {
    match object.action {
        ObjectAction::Create => "is created",
        ObjectAction::Change => "changes",
        ObjectAction::Delete => "is deleted",
        ObjectAction::Unchanged => "stays as it is",
        ObjectAction::CannotTell => match object.action_in_git() {
            ObjectAction::Create => "is created in Git",
            ObjectAction::Change => "changes in Git",
            ObjectAction::Delete => "is deleted from Git",
            ObjectAction::Unchanged | ObjectAction::CannotTell => "is not known",
        },
    }
}

fn write_object(writer: &mut TextWriter, object: &ObjectPreview) {
    let outcome = describe_outcome(object);
    let basis = match object.basis {
        Basis::ServerVerified => " (verified by the server)",
        Basis::ChartModel => " (predicted from the chart)",
        Basis::Predicted | Basis::NoPrediction => "",
    };
    writer.line("");
    writer.sentence(&format!(
        "{} {} {outcome}{basis}",
        object.id.api_version(),
        object.id
    ));
    for change in object.intended_fields() {
        write_change(writer, "intended", change, None);
    }
    for change in &object.drift {
        write_change(writer, "drift", change, None);
    }

    write_effective_changes(writer, object);

    writer.rows(
        "unsure",
        object
            .unsure_fields
            .iter()
            .map(|unsure| format!("{}: {}", unsure.path, unsure.reason)),
    );
    if let Some(error) = &object.error {
        writer.rows("trouble", [&error.message]);
        writer.hint(INDENT, error.hint.as_ref());
    }

    writer.findings(object.findings.iter().map(FindingReport::new));
}

fn write_change(
    writer: &mut TextWriter,
    label: &'static str,
    change: &FieldChange,
    note: Option<&str>,
) {
    for (style, line) in difference::lines(change, note) {
        writer.styled_row(label, style, &line);
    }
}

/// Writes how many of the intended changes take effect, then each other change in full.
fn write_effective_changes(writer: &mut TextWriter, object: &ObjectPreview) {
    if object.effective_changes.is_empty() {
        let phrase = if object.action == ObjectAction::CannotTell {
            "not known"
        } else {
            "nothing changes"
        };
        writer.styled_row("effective", Style::Plain, phrase);
        return;
    }

    let is_intended = |change: &&FieldChange| {
        object
            .intended_changes
            .iter()
            .any(|intended| intended.pointer == change.pointer && intended.after == change.after)
    };
    let (as_intended, others): (Vec<&FieldChange>, Vec<&FieldChange>) =
        object.effective_changes.iter().partition(is_intended);
    let intended_count = object.intended_fields().count();
    if intended_count > 0 {
        let total = pluralize(intended_count, "intended change", "intended changes");
        writer.unwrapped_rows("effective", [format!("{} of {total}", as_intended.len())]);
    }

    for change in others {
        let note = if difference::overlaps_any(change, &object.intended_changes) {
            None
        } else {
            Some("  ← not part of this proposal")
        };
        write_change(writer, "effective", change, note);
    }
}

fn write_unchanged(writer: &mut TextWriter, names: &[String], noun: &str) {
    if !names.is_empty() {
        writer.line("");
        writer.sentence(&format!(
            "{} unchanged: {}",
            pluralize(names.len(), noun, &format!("{noun}s")),
            abbreviate_list(names)
        ));
    }
}

/// Describes the controllers and the basis of the prediction:
/// `controller flux (…), predicted without a dry run`.
fn describe_controllers(report: &PreviewReport) -> Option<String> {
    let count = |basis| {
        report
            .roots
            .iter()
            .flat_map(|root| &root.objects)
            .filter(|object| object.basis == basis)
            .count()
    };

    let basis_note = match (count(Basis::Predicted), count(Basis::ServerVerified)) {
        (0, 0) => "",
        (_, 0) => ", predicted without a dry run",
        (0, _) => ", checked by a dry run on the server",
        _ => ", partly checked by a dry run on the server",
    };

    let description = match report.roots.as_slice() {
        [] => return None,
        [root] if !root.objects.is_empty() && count(Basis::ChartModel) == root.objects.len() => {
            "a file of Helm values, predicted from the chart".to_owned()
        }
        [root] => format!(
            "controller {} ({}){basis_note}",
            method_name(root.method),
            root.detection_reason
        ),
        roots => {
            let mut methods: Vec<&str> =
                roots.iter().map(|root| method_name(root.method)).collect();
            methods.sort_unstable();
            methods.dedup();
            format!(
                "{} roots, applied by {}{basis_note}",
                roots.len(),
                methods.join(", ")
            )
        }
    };
    Some(description)
}

fn method_name(method: ApplyMethod) -> &'static str {
    match method {
        ApplyMethod::ArgoCd => "argocd",
        ApplyMethod::ArgoCdSsa => "argocd-ssa",
        ApplyMethod::Flux => "flux",
    }
}
