//! The README and the pages in `docs/` are true: every `$` line of a `console` block is run, page by page, each in a fresh
//! repository, and has to print what stands there; every link leads somewhere; every section that is cited exists.
//! `LEEWARD_UPDATE=1 cargo test --test fast flow::readme` writes the blocks.

use std::path::{Path, PathBuf};

use regex::Regex;

use crate::support::repo::{NOW, World, files_below, variable};

/// Returns a path below the top of this repository.
fn top(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Returns the README and every other page for people, sorted.
fn pages() -> Vec<PathBuf> {
    let in_docs = files_below(&top("docs")).into_keys().map(|page| top("docs").join(page));
    ["README.md", "CONTRIBUTING.md", "CHANGELOG.md"].into_iter().map(top).chain(in_docs).collect()
}

/// Reads a page.
fn read(page: &Path) -> String {
    std::fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()))
}

/// Runs a line as a person would, with the program on the `PATH`.
fn typed(world: &World, line: &str) -> String {
    let program = Path::new(env!("CARGO_BIN_EXE_leeward")).parent().unwrap();
    let mut shell = world.command("sh");
    let path = format!("{}:{}", program.display(), crate::support::repo::path().to_str().unwrap());
    shell
        .current_dir(world.repo())
        .env("PATH", path)
        .env_remove("LEEWARD_DETAILS")
        .env("LEEWARD_NOW", NOW)
        .args(["-c", &format!("{{ {line}; }} 2>&1")]);
    String::from_utf8(shell.output().unwrap().stdout).unwrap()
}

/// Returns a page with every session run again, in one repository.
fn replayed(page: &str) -> String {
    let world = World::gitops();
    // What sessions read beside the repository: a dump that a person would have made, and an excerpt of the corpus of logs.
    for (from, to) in [
        ("overlays/live/prod-a.yaml", "live-prod-a.yaml"),
        ("tests/fixtures/logs/seen/EndpointUnreachable/aws-refused-1.19.txt", "backup.log"),
    ] {
        std::fs::copy(top(from), world.top().join(to)).unwrap();
    }
    let mut parts = page.split("```console\n");
    let mut out = parts.next().unwrap().to_owned();
    for part in parts {
        let (session, rest) = part.split_once("```").unwrap();
        out += "```console\n";
        for line in session.lines().filter_map(|line| line.strip_prefix("$ ")) {
            out.extend(["$ ", line, "\n", &typed(&world, line)]);
        }
        out.extend(["```", rest]);
    }
    out
}

#[test]
fn the_sessions_are_real() {
    let with_sessions: Vec<_> = pages().into_iter().filter(|page| read(page).contains("```console\n")).collect();
    assert!(with_sessions.len() > 1, "{with_sessions:?}");
    for page in with_sessions {
        let replayed = replayed(&read(&page));
        // Other tests read the pages at the same time: only what differs is written.
        if variable("LEEWARD_UPDATE").is_some() && replayed != read(&page) {
            std::fs::write(&page, &replayed).unwrap();
        }
        let kept = read(&page);
        let shown = page.display();
        let differing = kept.lines().zip(replayed.lines()).find(|(kept, run)| kept != run);
        assert_eq!(differing, None, "{shown} (kept, run now): write them with LEEWARD_UPDATE=1");
        assert_eq!(kept.lines().count(), replayed.lines().count(), "{shown}: write the sessions with LEEWARD_UPDATE=1");
    }
}

/// Returns the headings of a page, without their marks.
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

/// Returns the anchor that forges give a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.to_lowercase().replace(' ', "-");
    kept.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let link = Regex::new(r"\]\(([^)#:]*)(?:#([^)]*))?\)").unwrap();
    let mut links = 0;
    for page in pages() {
        let text = read(&page);
        for found in link.captures_iter(&text) {
            links += 1;
            let path = &found[1];
            let target = if path.is_empty() { page.clone() } else { page.with_file_name(path) };
            assert!(target.exists(), "{}: `{path}` is not there", page.display());
            if let Some(wanted) = found.get(2) {
                let anchors: Vec<_> = headings(&read(&target)).iter().map(|heading| anchor(heading)).collect();
                assert!(anchors.iter().any(|anchor| anchor == wanted.as_str()), "{}: {}", page.display(), &found[0]);
            }
        }
    }
    assert!(links > 50, "{links} links");
}

#[test]
fn the_readme_lists_every_page() {
    let readme = read(&top("README.md"));
    for page in files_below(&top("docs")).into_keys() {
        assert!(readme.contains(&format!("(docs/{})", page.display())), "{}", page.display());
    }
    assert!(readme.lines().count() <= 150);
}

#[test]
fn every_section_that_the_code_cites_exists() {
    // `docs/operator.md 9, 12.10` and `docs/operator.md 7`, as the JSON of a diagnosis says it.
    let citation =
        Regex::new(r"(docs/)?([a-z-]+\.md) (?:section )?(\d[\d.]*\d|\d)((?:(?:, | and )\d[\d.]*)*)").unwrap();
    let number = Regex::new(r"\d+(?:\.\d+)*").unwrap();
    let mut cited = 0;
    for folder in ["src", "crates/core/src", "tests"] {
        for (file, bytes) in
            files_below(&top(folder)).into_iter().filter(|(file, _)| file.extension().is_some_and(|end| end == "rs"))
        {
            let text = String::from_utf8(bytes).unwrap();
            for found in citation.captures_iter(&text) {
                let page = top("docs").join(&found[2]);
                if found.get(1).is_none() && !page.exists() {
                    continue;
                }
                let headings = headings(&read(&page));
                for section in number.find_iter(&format!("{}{}", &found[3], &found[4])) {
                    cited += 1;
                    let is_it =
                        |heading: &String| heading.split(' ').next().unwrap().trim_end_matches('.') == section.as_str();
                    assert!(headings.iter().any(is_it), "{folder}/{}: `{}`", file.display(), &found[0]);
                }
            }
        }
    }
    assert!(cited > 50, "{cited} sections");
}
