//! Checks the links between pages, and the pages and sections that the code cites.

use std::path::Path;

use regex::Regex;

use super::{assert_no_problems, pages, project_path, read};
use crate::support::markdown::{code_spans, headings, links};
use crate::support::repo::files_below;

/// The folders whose files may cite a page, in a comment or in a message.
const CODE_FOLDERS: [&str; 8] = [
    ".ci",
    ".github",
    "crates",
    "overlays",
    "packaging",
    "src",
    "templates",
    "tests",
];

/// Returns the anchor that GitHub generates for a heading.
fn anchor(heading: &str) -> String {
    let slug = heading.to_lowercase().replace(' ', "-");
    slug.chars()
        .filter(|c| c.is_alphanumeric() || "-_".contains(*c))
        .collect()
}

fn has_anchor(page: &Path, fragment: &str) -> bool {
    headings(&read(page))
        .iter()
        .any(|heading| anchor(heading) == fragment)
}

fn has_section(page: &Path, number: &str) -> bool {
    let prefixes = [format!("{number} "), format!("{number}. ")];
    let has_number = |heading: &String| prefixes.iter().any(|prefix| heading.starts_with(prefix));
    headings(&read(page)).iter().any(has_number)
}

#[test]
fn every_link_has_a_target() {
    let mut link_count = 0;
    let mut problems = Vec::new();
    for page in pages() {
        for link in links(&read(&page))
            .iter()
            .filter(|link| !link.contains("://"))
        {
            link_count += 1;
            let (path, fragment) = link.split_once('#').unwrap_or((link, ""));
            let target = if path.is_empty() {
                page.clone()
            } else {
                page.with_file_name(path)
            };

            let is_valid =
                target.exists() && (fragment.is_empty() || has_anchor(&target, fragment));
            if !is_valid {
                problems.push(format!("{}: {link}", page.display()));
            }
        }
    }

    assert_no_problems(&problems);
    assert!(link_count > 50, "{link_count} links");
}

#[test]
fn every_source_path_in_a_page_exists() {
    let source_path =
        Regex::new(r"^(\.ci|crates|docs|overlays|packaging|src|templates|tests)/[a-z0-9_./-]+$")
            .unwrap();

    let mut problems = Vec::new();
    for page in pages() {
        for span in code_spans(&read(&page)) {
            if source_path.is_match(&span) && !project_path(&span).exists() {
                problems.push(format!("{}: {span}", page.display()));
            }
        }
    }

    assert_no_problems(&problems);
}

#[test]
fn the_index_lists_every_page() {
    let listed = links(&read(&project_path("docs/README.md")));

    let mut unlisted: Vec<String> = files_below(&project_path("docs"))
        .into_keys()
        .filter(|file| !file.starts_with("images") && !file.ends_with("README.md"))
        .map(|file| file.display().to_string())
        .collect();
    unlisted.retain(|page| !listed.contains(page));

    assert_no_problems(&unlisted);
}

/// Returns the path and the text of each line that may cite a page. Of tests, only comments count,
/// because their strings name files in scratch repositories.
fn citing_lines() -> Vec<(String, String)> {
    let mut lines = Vec::new();
    for folder in CODE_FOLDERS {
        for (file, bytes) in files_below(&project_path(folder)) {
            for line in String::from_utf8_lossy(&bytes).lines() {
                let is_comment = line.trim_start().starts_with(['/', '#']);
                if line.contains(".md") && (is_comment || folder != "tests") {
                    lines.push((format!("{folder}/{}", file.display()), line.to_owned()));
                }
            }
        }
    }
    lines
}

#[test]
fn every_page_and_section_that_the_code_cites_exists() {
    // Matches `docs/reference/jobs.md`, `jobs.md#cronjob`, `operator.md 7` and `operator.md 9, 12.10`.
    let citation = Regex::new(
        r#"(?x)
        (?: \.\./ | [\ ("`] )
        (?<page> (?: docs/ )? (?: (?: guides | reference | internals ) / )? [a-z0-9-]+ \.md ) \b
        (?: \# (?<anchor> [\w-]+ ) )?
        (?: `?\ (?:section\ )? (?<sections> \d[\d.]* (?: (?:,\ |\ and\ ) \d[\d.]* )* ) )?"#,
    )
    .unwrap();
    let section_number = Regex::new(r"\d+(\.\d+)*").unwrap();

    let pages = pages();
    let mut citation_count = 0;
    let mut problems = Vec::new();
    for (path, line) in citing_lines() {
        for captures in citation.captures_iter(&line) {
            citation_count += 1;
            let page = pages.iter().find(|page| page.ends_with(&captures["page"]));
            let group = |name| captures.name(name).map(|found| found.as_str());
            let mut sections = section_number.find_iter(group("sections").unwrap_or_default());

            let is_valid = page.is_some_and(|page| {
                group("anchor").is_none_or(|fragment| has_anchor(page, fragment))
                    && sections.all(|number| has_section(page, number.as_str()))
            });
            if !is_valid {
                problems.push(format!("{path}: {}", &captures[0]));
            }
        }
    }

    assert_no_problems(&problems);
    assert!(citation_count > 50, "{citation_count} citations");
}
