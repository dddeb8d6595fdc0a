//! The first screen of a preview's comment: the warnings as Markdown, then a collapsible diff for
//! each owner, which is the Flux or Argo CD object that deploys a root.

use super::overview::{self, Notation};
use super::problems::{self, Problem, Rank};
use super::restores::{self, RestoreNote};
use super::sections::{self, Section};
use super::summary::describe_counts;
use super::{PreviewReport, listed_objects};
use crate::preview::{ObjectPreview, RootPreview};
use crate::redact::redact_url_credentials;
use crate::report::finding::WHOLE_RUN;
use crate::report::markdown::fenced;
use crate::report::phrases::{group_by_ordered_key, pluralize};
use crate::report::pull::document::Document;
use crate::report::pull::inline::{code, html_code, prose, sentence, whole_code};
use crate::report::pull::{describe_hint, name_clusters};
use crate::report::writer::TextWriter;
use crate::suggestion::Hint;

/// The most items in the box of warnings, or in the list of what was not checked.
const MAX_ITEMS: usize = 6;
/// The most hints of one warning, which can have a command for each cluster.
const MAX_HINTS: usize = 3;
/// Diffs are expanded as long as their lines together stay below this.
const MAX_EXPANDED_LINES: usize = 40;
/// The room for the markup of one diff, and for the sentence that counts those that do not fit.
const RESERVED_BYTES: usize = 150;

/// Returns Markdown of at most `max_bytes`.
pub(super) fn render(report: &PreviewReport, max_bytes: usize) -> String {
    let problems = problems::list(report);
    let (unchecked, warnings): (Vec<&Problem>, Vec<&Problem>) =
        (problems.iter()).partition(|problem| problem.rank == Rank::Unchecked);
    // If there is only one cluster, the comment's heading names it, so the items need not.
    let implied = match report.clusters().collect::<Vec<_>>().as_slice() {
        [(root, only)] => format!("{} {}", only.id.kind, report.object_name(root, only)),
        _ => WHOLE_RUN.to_owned(),
    };
    let mut warnings = to_items(&warnings, &implied);
    let mut unchecked = to_items(&unchecked, &implied);
    let other_warnings = warnings.split_off(warnings.len().min(MAX_ITEMS));
    let other_unchecked = unchecked.split_off(unchecked.len().min(MAX_ITEMS));

    let mut document = Document::new(max_bytes);
    push_notes(&mut document, &restores::list_erasures(report));
    if !warnings.is_empty() {
        document.push(&format!("> [!WARNING]\n> {}", warnings.join("\n> ")));
    }
    let summary = pluralize(other_warnings.len(), "more warning", "more warnings");
    document.fold(&summary, "", &other_warnings);

    if !unchecked.is_empty() {
        document.push(&format!("**Not checked:**\n{}", unchecked.join("\n")));
    }
    document.fold("More that was not checked", "", &other_unchecked);
    push_notes(&mut document, &restores::list_caveats(report));

    push_diffs(&mut document, report);
    if !report.is_git_only() {
        let sources = redact_url_credentials(&overview::describe_sources(report));
        document.push(&format!("Live objects: {}", prose(&sources)));
    }
    if let Some(next) = report.next.as_ref().and_then(describe_safe_way) {
        document.push(&format!("**Next:** {next}"));
    }
    document.finish()
}

/// Returns a list item for each message, with its hints and with all its subjects except `implied`.
fn to_items(problems: &[&Problem], implied: &str) -> Vec<String> {
    let by_message = (problems.iter())
        .map(|problem| ((&problem.finding.id, &problem.finding.message), *problem));

    let mut items = Vec::new();
    for ((id, message), problems) in group_by_ordered_key(by_message) {
        let subjects = problems.iter().map(|problem| problem.subject.as_str());
        let labels: Vec<String> = subjects
            .filter(|subject| *subject != WHOLE_RUN)
            .map(code)
            .collect();
        let subject = if labels.is_empty() || labels == [code(implied)] {
            String::new()
        } else {
            format!("{}: ", name_clusters(&labels, usize::MAX))
        };
        let id = if id.is_empty() {
            String::new()
        } else {
            format!(" ({})", code(id))
        };

        let message = sentence(&redact_url_credentials(message));
        let mut hints: Vec<String> = (problems.iter())
            .map(|problem| format_hint(problem.finding.hint.as_ref()))
            .collect();
        hints.dedup();
        if hints.len() > MAX_HINTS {
            hints.truncate(MAX_HINTS);
            hints.push("<br>More hints are under \"Details\".".to_owned());
        }
        items.push(format!("- {subject}{message}{id}{}", hints.concat()));
    }
    items
}

fn push_notes(document: &mut Document, notes: &[RestoreNote<'_>]) {
    for note in notes {
        let mut label = note.label.to_owned();
        label[..1].make_ascii_uppercase();
        let message = prose(&redact_url_credentials(&note.message));
        document.push(&format!("**{label}:** {message}{}", format_hint(note.hint)));
    }
}

fn format_hint(hint: Option<&Hint>) -> String {
    hint.map_or_else(String::new, |hint| {
        let text = describe_safe_way(hint).unwrap_or_else(|| "see \"Details\"".to_owned());
        format!("<br>**Hint:** {text}")
    })
}

/// Returns `None` for a command that is too long to show whole.
fn describe_safe_way(hint: &Hint) -> Option<String> {
    let hint = hint.clone().redacted(redact_url_credentials);
    match &hint {
        Hint::Flags(_) => {
            whole_code(&hint.to_string()).map(|flags| format!("preview with {flags}"))
        }
        _ => describe_hint(&hint),
    }
}

/// Adds one diff for each owner. Owners with the same edits share it.
fn push_diffs(document: &mut Document, report: &PreviewReport) {
    let roots: Vec<(&RootPreview, Vec<(String, &ObjectPreview)>)> = (report.roots.iter())
        .map(|root| (root, listed_objects(report, root)))
        .collect();
    let by_edits = roots.iter().filter_map(|entry| {
        let sections = group_sections(&entry.1);
        let edits: Vec<_> = (sections.into_iter())
            .map(|section| (section.key, section.edits))
            .collect();
        (!edits.is_empty()).then_some((edits, entry))
    });
    let groups = group_by_ordered_key(by_edits);

    let mut line_count = 0;
    let mut omitted = 0_usize;
    for (_, members) in groups {
        let objects: Vec<(String, &ObjectPreview)> = (members.iter())
            .flat_map(|(_, objects)| objects.clone())
            .collect();
        let sections = group_sections(&objects);
        let diff = write_diff(&sections);
        line_count += diff.lines().count();

        let state = if line_count <= MAX_EXPANDED_LINES {
            " open"
        } else {
            ""
        };
        let owners: Vec<&RootPreview> = members.iter().map(|(root, _)| *root).collect();
        let block = format!(
            "<details{state}><summary>{}</summary>\n\n{}\n</details>",
            describe_owners(&owners, &sections),
            fenced("diff", &diff)
        );
        if block.len() + RESERVED_BYTES <= document.remaining_bytes() {
            document.push(&block);
        } else {
            omitted += owners.len();
        }
    }

    if omitted > 0 {
        let owners = pluralize(omitted, "owner", "owners");
        document.push(&format!(
            "The changes of {owners} did not fit here, and are under \"Details\"."
        ));
    }
}

fn group_sections<'a>(objects: &'a [(String, &'a ObjectPreview)]) -> Vec<Section<'a>> {
    sections::group(
        objects
            .iter()
            .map(|(name, object)| (name.as_str(), *object)),
    )
}

fn write_diff(sections: &[Section<'_>]) -> String {
    let mut writer = TextWriter::default();
    for section in sections {
        writer.line("");
        overview::write_section(&mut writer, section, Notation::Diff);
    }
    let text = writer.finish().redacted(redact_url_credentials);
    text.to_string().trim_start_matches('\n').to_owned()
}

/// Returns HTML that names the owners and counts their changes.
fn describe_owners(roots: &[&RootPreview], sections: &[Section<'_>]) -> String {
    let describe = |root: &&RootPreview| {
        let path = html_code(&root.path.to_string());
        match &root.owner {
            Some(owner) => format!("{} in {path}", html_code(owner)),
            None => path,
        }
    };
    let labels: Vec<String> = roots.iter().map(describe).collect();

    let counts = describe_counts(|action| {
        (sections.iter())
            .filter(|section| section.key.action == action && !section.is_addition)
            .map(|section| section.names.len())
            .sum()
    });
    format!(
        "{}: {}",
        name_clusters(&labels, usize::MAX),
        counts.unwrap_or_default()
    )
}
