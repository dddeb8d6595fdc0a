//! Generates `docs/reference/findings.md`, and checks that the code takes finding ids from the
//! catalog.

use std::collections::BTreeSet;

use leeward_core::diagnose::Cause;
use leeward_core::model::finding::ids::{CATALOG, Section};
use regex::Regex;

use super::generated_page::{assert_generated, table};
use super::sources::source_files;

const CAUSES_INTRODUCTION: &str = "\
[`diagnose`](steps.md#diagnose) names one of these causes, which is `.cause` in its JSON output. The table has the usual
remedy; the error itself may call for a more specific one. The remedy `fix wiring` means correcting the configuration, such as a
certificate, a host name, a bucket or a Secret.";

fn findings_section(section: &Section) -> String {
    let rows = section.entries.iter().map(|entry| {
        [
            format!("`{}`", entry.id),
            entry.meaning.to_owned(),
            entry.action.to_owned(),
        ]
    });
    let table = table(["Finding", "What it means", "What to do"], rows);
    format!("### {}\n\n{table}", section.title)
}

fn causes_section() -> String {
    let mut causes = Cause::ALL.to_vec();
    causes.sort_by_key(|cause| cause.name());

    let header = ["Cause", "What is wrong", "Calls for", "What to do"];
    let table = table(header, causes.into_iter().map(cause_row));
    format!("## Causes\n\n{CAUSES_INTRODUCTION}\n\n{table}")
}

fn cause_row(cause: Cause) -> [String; 4] {
    let mut advice = vec![to_sentence(cause.advice())];
    advice.extend(additional_advice(cause).map(str::to_owned));

    [
        format!("`{}`", cause.name()),
        to_sentence(&cause.description()),
        cause.remedy().as_str().to_owned(),
        advice.join(" "),
    ]
}

/// Returns the exceptions and links that the manual adds to the advice that `diagnose` prints.
fn additional_advice(cause: Cause) -> Option<&'static str> {
    match cause {
        Cause::AccessDenied => Some("After a 403 without a body, test the key first."),
        Cause::AccessKeyUnknown => Some("See [how to replace a key](../guides/key.md)."),
        Cause::CannotTell => Some("Run the check that the diagnosis names."),
        Cause::ClientTimeout => Some(
            "For the binlog collector, the remedy is `fix wiring`: raise `pitr.timeoutSeconds`.",
        ),
        Cause::ClusterWiring => Some("If it is a bug, upgrade the operator."),
        Cause::SecretKeyWrong => Some(
            "A proxy that changes requests causes the same error, so rotate only once a probe \
             with the key is refused too.",
        ),
        _ => None,
    }
}

fn to_sentence(phrase: &str) -> String {
    let (first, rest) = phrase.split_at(1);
    format!("{}{rest}.", first.to_uppercase())
}

#[test]
fn the_page_of_findings_is_up_to_date() {
    let mut sections: Vec<String> = CATALOG.iter().map(findings_section).collect();
    sections.push(causes_section());

    assert_generated("findings.md", &sections.join("\n"));
}

#[test]
fn the_catalog_has_each_id_once_and_in_order() {
    let mut seen = BTreeSet::new();
    for Section { title, entries } in CATALOG {
        assert!(
            entries.is_sorted_by_key(|entry| entry.id),
            "sort the section {title}"
        );
        for entry in *entries {
            assert!(seen.insert(entry.id), "`{}` is declared twice", entry.id);
        }
    }
}

#[test]
fn every_id_is_used_through_a_constant_of_the_same_name() {
    let constant = Regex::new(r"\bids::([A-Z0-9_]+)\b").unwrap();
    let mut used = BTreeSet::new();
    for file in source_files() {
        for captures in constant.captures_iter(&file.text) {
            used.insert(captures[1].to_lowercase().replace('_', "-"));
        }
    }
    // `ids::CATALOG` is the list of all ids.
    used.remove("catalog");

    let declared: BTreeSet<String> = CATALOG
        .iter()
        .flat_map(|section| section.entries)
        .map(|entry| entry.id.to_owned())
        .collect();
    let mismatches: Vec<_> = declared.symmetric_difference(&used).collect();
    assert!(
        mismatches.is_empty(),
        "unused, misnamed or not in `CATALOG`: {mismatches:?}"
    );
}

#[test]
fn finding_ids_are_not_written_as_strings() {
    let constructor = Regex::new(r"\bFinding::(?:new|refuse|warn|note)\(\s*([^,]+)").unwrap();
    // An id can also reach a constructor through a helper or a variable, or be compared.
    let literal =
        Regex::new(r#"(findings?\(|\badd\(|let id =|finding\.id [!=]=)\s*"[a-z0-9-]+""#).unwrap();

    let mut violations = Vec::new();
    for file in source_files() {
        let path = file.path.display();
        for captures in constructor.captures_iter(&file.text) {
            let argument = &captures[1];
            if argument != "id" && !argument.starts_with("ids::") {
                violations.push(format!("{path}: {argument}"));
            }
        }
        for found in literal.find_iter(&file.text) {
            violations.push(format!("{path}: {}", found.as_str()));
        }
    }

    assert!(
        violations.is_empty(),
        "use a constant of `model::finding::ids`:\n{}",
        violations.join("\n")
    );
}
