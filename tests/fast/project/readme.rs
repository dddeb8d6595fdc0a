//! Keeps the README and `docs/` accurate.
//!
//! Each `$` line in a `console` block is run, and must print the output that the page shows. Links
//! between pages and section numbers cited in the code must exist.
//! `LEEWARD_UPDATE=1 cargo test --test fast project::readme` regenerates the output in the pages.

use std::path::{Path, PathBuf};

use regex::Regex;

use crate::support::repo::{TestRepo, env_var, files_below};

fn project_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Returns the paths of all documentation pages.
fn pages() -> Vec<PathBuf> {
    let in_docs = files_below(&project_path("docs"))
        .into_keys()
        .filter(|page| page.extension().is_some_and(|extension| extension == "md"))
        .map(|page| project_path("docs").join(page));
    ["README.md", "CONTRIBUTING.md", "CHANGELOG.md"]
        .into_iter()
        .map(project_path)
        .chain(in_docs)
        .collect()
}

fn read(page: &Path) -> String {
    std::fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()))
}

/// Runs a command line in a shell, and returns stdout and stderr as a terminal would show them.
fn run_shell(repo: &TestRepo, line: &str) -> String {
    let mut shell = repo.shell_command(&format!("{{ {line}; }} 2>&1"));
    String::from_utf8(shell.output().unwrap().stdout).unwrap()
}

/// Returns `page` with fresh output in each `console` block. All its commands run in one new
/// repository.
fn replay_sessions(page: &str) -> String {
    let repo = TestRepo::gitops();
    // The commands read two files next to the repository: a dump of the live objects and a backup
    // log.
    for (from, to) in [
        ("overlays/live/prod-a.yaml", "live-prod-a.yaml"),
        (
            "tests/fixtures/logs/seen/EndpointUnreachable/aws-refused-1.19.txt",
            "backup.log",
        ),
    ] {
        std::fs::copy(project_path(from), repo.temp_dir().join(to)).unwrap();
    }

    let mut parts = page.split("```console\n");
    let mut out = parts.next().unwrap().to_owned();
    for part in parts {
        let (session, rest) = part.split_once("```").unwrap();
        out += "```console\n";
        for line in session.lines().filter_map(|line| line.strip_prefix("$ ")) {
            out.extend(["$ ", line, "\n", &run_shell(&repo, line)]);
        }
        out.extend(["```", rest]);
    }

    out
}

#[test]
fn console_blocks_show_the_real_output() {
    let with_sessions: Vec<_> = pages()
        .into_iter()
        .filter(|page| read(page).contains("```console\n"))
        .collect();
    assert!(with_sessions.len() > 1, "{with_sessions:?}");

    for page in with_sessions {
        let replayed = replay_sessions(&read(&page));
        // Other tests read the pages concurrently, so do not rewrite an unchanged one.
        if env_var("LEEWARD_UPDATE").is_some() && replayed != read(&page) {
            std::fs::write(&page, &replayed).unwrap();
        }

        let documented = read(&page);
        let path = page.display();
        let first_difference = documented
            .lines()
            .zip(replayed.lines())
            .find(|(documented, actual)| documented != actual);

        assert_eq!(
            first_difference, None,
            "{path} (documented, actual): update it with LEEWARD_UPDATE=1"
        );
        assert_eq!(
            documented.lines().count(),
            replayed.lines().count(),
            "{path}: write the sessions with LEEWARD_UPDATE=1"
        );
    }
}

/// Returns the headings of a Markdown page, without the `#` signs.
fn headings(page: &str) -> Vec<String> {
    let mut is_code = false;
    let mut headings = Vec::new();
    for line in page.lines() {
        is_code ^= line.starts_with("```");
        if !is_code && line.starts_with('#') {
            headings.push(line.trim_start_matches('#').trim().to_owned());
        }
    }
    headings
}

/// Returns the anchor that GitHub generates for a heading.
fn anchor(heading: &str) -> String {
    let slug = heading.to_lowercase().replace(' ', "-");
    slug.chars()
        .filter(|c| c.is_alphanumeric() || "-_".contains(*c))
        .collect()
}

#[test]
fn every_link_has_a_target() {
    // Matches `](PATH)` and `](PATH#FRAGMENT)`. A URL does not match, because it has a colon.
    let link = Regex::new(r"\]\(([^)#:]*)(?:#([^)]*))?\)").unwrap();
    let mut link_count = 0;
    for page in pages() {
        let text = read(&page);
        for captures in link.captures_iter(&text) {
            link_count += 1;
            let path = &captures[1];
            let target = if path.is_empty() {
                page.clone()
            } else {
                page.with_file_name(path)
            };

            assert!(target.exists(), "{}: `{path}` is not there", page.display());
            if let Some(fragment) = captures.get(2) {
                let anchors: Vec<_> = headings(&read(&target))
                    .iter()
                    .map(|heading| anchor(heading))
                    .collect();
                assert!(
                    anchors.iter().any(|anchor| anchor == fragment.as_str()),
                    "{}: {}",
                    page.display(),
                    &captures[0]
                );
            }
        }
    }

    // Guard against a pattern that no longer matches anything.
    assert!(link_count > 50, "{link_count} links");
}

#[test]
fn the_readme_lists_every_page_and_stays_short() {
    let readme = read(&project_path("README.md"));
    let files = files_below(&project_path("docs")).into_keys();
    for page in files.filter(|file| !file.starts_with("images")) {
        assert!(
            readme.contains(&format!("(docs/{})", page.display())),
            "{}",
            page.display()
        );
    }
    assert!(readme.lines().count() <= 150);
}

#[test]
fn every_section_that_the_code_cites_exists() {
    // Matches `docs/operator.md 7` and `docs/operator.md 9, 12.10`.
    let citation = Regex::new(
        r"(docs/)?([a-z-]+\.md) (?:section )?(\d[\d.]*\d|\d)((?:(?:, | and )\d[\d.]*)*)",
    )
    .unwrap();
    let number = Regex::new(r"\d+(?:\.\d+)*").unwrap();
    let mut citation_count = 0;

    for folder in ["src", "crates/core/src", "tests"] {
        for (file, bytes) in files_below(&project_path(folder))
            .into_iter()
            .filter(|(file, _)| file.extension().is_some_and(|extension| extension == "rs"))
        {
            let text = String::from_utf8(bytes).unwrap();
            for captures in citation.captures_iter(&text) {
                let page = project_path("docs").join(&captures[2]);
                // Without `docs/`, the name may refer to a file that is not one of the pages.
                if captures.get(1).is_none() && !page.exists() {
                    continue;
                }

                let headings = headings(&read(&page));
                for section in number.find_iter(&format!("{}{}", &captures[3], &captures[4])) {
                    citation_count += 1;
                    let is_section = |heading: &String| {
                        heading.split(' ').next().unwrap().trim_end_matches('.') == section.as_str()
                    };
                    assert!(
                        headings.iter().any(is_section),
                        "{folder}/{}: `{}`",
                        file.display(),
                        &captures[0]
                    );
                }
            }
        }
    }

    // Guard against a pattern that no longer matches anything.
    assert!(citation_count > 50, "{citation_count} citations");
}
