//! The flow is the architecture: reads which rooms each file names, and fails when an arrow points the wrong way.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The rooms that each room may name, beside itself.
const ARROWS: [(&str, &[&str]); 28] = [
    ("kustomize", &[]),
    ("suggestion", &[]),
    ("failure", &[]),
    ("lifecycle", &["model"]),
    ("process", &[]),
    ("http_client", &[]),
    ("model", &["failure"]),
    ("redact", &["model"]),
    ("discovery", &["failure", "kustomize", "model"]),
    ("diagnose", &["failure", "model", "redact"]),
    ("plan", &["failure", "model", "redact", "discovery"]),
    ("render", &["failure", "kustomize", "model", "plan"]),
    ("preview", &["failure", "model", "redact", "discovery"]),
    ("fleet", &["failure", "model", "preview", "discovery"]),
    ("verify", &["diagnose", "discovery", "failure", "model", "preview", "render"]),
    ("backups", &["failure", "model"]),
    ("publish", &["model", "discovery"]),
    (
        "report",
        &["backups", "diagnose", "failure", "kustomize", "model", "plan", "preview", "publish", "redact", "verify"],
    ),
    ("git", &["failure", "kustomize", "model", "process", "redact"]),
    ("kubernetes", &["failure", "http_client", "model", "redact"]),
    ("forge", &["failure", "http_client", "model", "redact"]),
    ("s3", &["failure", "http_client", "model", "redact"]),
    ("builder", &["failure", "kustomize", "model", "process", "discovery"]),
    (
        "workflow",
        &[
            "builder",
            "cli",
            "kubernetes",
            "diagnose",
            "failure",
            "fleet",
            "git",
            "kustomize",
            "model",
            "plan",
            "render",
            "redact",
            "report",
            "discovery",
            "verify",
        ],
    ),
    ("cli", &["builder", "forge", "model", "preview"]),
    ("console", &["cli"]),
    ("verbose", &[]),
    (
        "commands",
        &[
            "backups",
            "builder",
            "cli",
            "kubernetes",
            "diagnose",
            "failure",
            "fleet",
            "forge",
            "git",
            "kustomize",
            "model",
            "plan",
            "preview",
            "publish",
            "redact",
            "workflow",
            "render",
            "report",
            "s3",
            "discovery",
            "verify",
        ],
    ),
];
/// What the packages that only decide must not name. Their `Cargo.toml` keeps the rest out.
const OUTSIDE: [&str; 6] = ["std::env", "std::fs", "std::io", "std::net", "std::process", "Timestamp::now"];

/// Returns the code of every file by room, tests left out.
pub(crate) fn rooms() -> BTreeMap<String, Vec<(PathBuf, String)>> {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut rooms: BTreeMap<String, Vec<(PathBuf, String)>> = BTreeMap::new();
    let mut folders = ["src", "crates/core/src", "crates/kustomize/src"].map(|folder| package.join(folder)).to_vec();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let inner = path.strip_prefix(package).unwrap().to_owned();
            let of_package =
                inner.strip_prefix("crates/core").or_else(|_| inner.strip_prefix("crates")).unwrap_or(&inner);
            let room = of_package.strip_prefix("src").unwrap_or(of_package).iter().next().unwrap();
            let room = room.to_str().unwrap().trim_end_matches(".rs").to_owned();
            let is_test = inner.iter().any(|part| part == "tests" || part == "tests.rs" || part == "laws.rs");
            if path.extension().is_some_and(|end| end == "rs") && !is_test {
                let text = std::fs::read_to_string(&path).unwrap();
                rooms.entry(room).or_default().push((inner, without_tests(&text)));
            }
        }
    }
    rooms
}

/// Returns a text without its modules of tests: `#[cfg(test)]` with the `mod name;` or the `mod name { … }` that follows.
fn without_tests(text: &str) -> String {
    let mut lines = text.lines();
    let mut kept = Vec::new();
    while let Some(line) = lines.next() {
        kept.push(line);
        if line.trim() != "#[cfg(test)]" {
            continue;
        }
        let mut item = lines.clone();
        let first = item.by_ref().find(|line| !line.trim_start().starts_with("#["));
        let Some(first) = first.filter(|line| line.trim_start().starts_with("mod ")) else { continue };
        kept.pop();
        lines = item;
        if !first.ends_with(';') {
            let indent = first.len() - first.trim_start().len();
            let end = format!("{}}}", &first[..indent]);
            assert!(lines.any(|line| line == end), "`{first}` has no end");
        }
    }
    kept.join("\n")
}

/// Returns the lines of code without comments, then every path that a `use` names, written out.
fn code(text: &str) -> Vec<String> {
    let mut lines: Vec<String> =
        text.lines().filter(|line| !line.trim_start().starts_with("//")).map(str::to_owned).collect();
    let mut paths = Vec::new();
    for at in 0..lines.len() {
        let words = lines[at].trim_start();
        let words = words.strip_prefix("pub ").or_else(|| Some(words.strip_prefix("pub(")?.split_once(") ")?.1));
        if words.unwrap_or(lines[at].trim_start()).starts_with("use ") {
            let whole = lines[at..].join(" ");
            let tree = whole.split(';').next().unwrap().split_once("use ").unwrap().1;
            expand("", &tree.split_whitespace().collect::<String>(), &mut paths);
        }
    }
    lines.append(&mut paths);
    lines
}

/// Writes out the paths of a `use`, whose groups may hold groups.
fn expand(prefix: &str, tree: &str, paths: &mut Vec<String>) {
    let mut depth = 0;
    let at_top = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ',' && depth == 0
    };
    for part in tree.split(at_top).filter(|part| !part.is_empty()) {
        match part.split_once('{') {
            Some((start, rest)) => expand(&format!("{prefix}{start}"), rest.strip_suffix('}').unwrap(), paths),
            None => paths.push(format!("{prefix}{part}")),
        }
    }
}

/// Returns the rooms that a text names.
fn named(text: &str) -> BTreeSet<String> {
    let word = |rest: &str| rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect::<String>();
    let of_line = |line: &String| line.split("crate::").skip(1).map(word).collect::<Vec<_>>();
    code(text).iter().flat_map(of_line).filter(|room| !room.is_empty()).collect()
}

/// Returns the lines that name what is outside.
fn outside(text: &str) -> Vec<String> {
    let names = |line: &String| OUTSIDE.iter().any(|word| line.contains(word));
    code(text).into_iter().filter(names).collect()
}

#[test]
fn every_arrow_points_down_the_flow() {
    let arrows: BTreeMap<&str, &[&str]> = ARROWS.into_iter().collect();
    for (room, files) in rooms().iter().filter(|(room, _)| !["lib", "main"].contains(&room.as_str())) {
        let allowed = arrows.get(room.as_str()).unwrap_or_else(|| panic!("room `{room}` has no arrows: say which"));
        for (path, text) in files {
            for other in named(text)
                .iter()
                .filter(|other| *other != room && !["suggestion", "lifecycle"].contains(&other.as_str()))
            {
                assert!(allowed.contains(&other.as_str()), "{} names `crate::{other}`", path.display());
            }
        }
    }
}

/// The verbs, each a file or folder of `commands`; what several of them need is in files of its own.
const VERBS: [&str; 10] =
    ["build", "demo", "diagnose", "key", "plan", "preview", "propose", "status", "verify", "withdraw"];

#[test]
fn commands_do_not_import_each_other() {
    let rooms = rooms();
    for (path, text) in &rooms["commands"] {
        let own = path.iter().nth(2).unwrap().to_str().unwrap().trim_end_matches(".rs");
        let is_top = path.iter().count() == 3;
        for verb in VERBS.into_iter().filter(|verb| *verb != own && own != "mod") {
            let starts = if is_top { ["crate::commands::", "super::"] } else { ["crate::commands::"; 2] };
            let is_verb = |rest: &str| rest.split(|c: char| !c.is_alphanumeric() && c != '_').next() == Some(verb);
            let names = |line: &String| starts.iter().any(|start| line.split(start).skip(1).any(is_verb));
            assert!(!code(text).iter().any(names), "{} names `{verb}`", path.display());
        }
    }
}

#[test]
fn what_decides_knows_nothing_of_the_outside() {
    let rooms = rooms();
    let deciding: Vec<_> = rooms.values().flatten().filter(|(path, _)| !path.starts_with("src")).collect();
    assert!(deciding.len() > 200, "{}", deciding.len());
    for (path, text) in deciding {
        assert_eq!(outside(text), [""; 0], "{}", path.display());
    }
}

/// Returns the lines of a text that hold one of the words.
fn lines_with(text: &str, words: &[&str]) -> Vec<String> {
    code(text).into_iter().filter(|line| words.iter().any(|word| line.contains(word))).collect()
}

#[test]
fn only_the_cluster_room_knows_kube_and_only_the_forge_and_s3_rooms_http() {
    for (own, words) in [(["kubernetes"].as_slice(), "kube::"), (&["forge", "http_client", "s3"], "reqwest")] {
        for (room, files) in rooms().iter().filter(|(room, _)| !own.contains(&room.as_str())) {
            for (path, text) in files {
                assert_eq!(lines_with(text, &[words]), [""; 0], "{} of room `{room}`", path.display());
            }
        }
    }
}

#[test]
fn only_these_three_rooms_wait_on_futures() {
    for (room, files) in rooms().iter().filter(|(room, _)| !["kubernetes", "forge", "s3"].contains(&room.as_str())) {
        for (path, text) in files {
            assert_eq!(
                lines_with(text, &["tokio", "async ", "block_on"]),
                [""; 0],
                "{} of room `{room}`",
                path.display()
            );
        }
    }
}

#[test]
fn every_file_says_what_it_is_for() {
    for (path, text) in rooms().values().flatten() {
        assert!(text.starts_with("//! "), "{}", path.display());
    }
}

#[test]
fn a_planted_violation_is_seen_wherever_it_stands() {
    for planted in [
        "use std::fs;",
        "use std::{fmt, fs};",
        "pub(crate) use std::{\n    collections::{BTreeMap, BTreeSet},\n    env as e,\n};",
        "use std::io::{self, Write};",
        "fn f() {\n    use std::{fmt, process};\n}",
        "fn f() { std::net::lookup() }",
        "#[cfg(test)]\nuse std::fs;",
    ] {
        for before in ["", "#[cfg(test)]\nmod tests;\n", "#[cfg(test)]\nmod tests {\n    fn f() {\n    }\n}\n"] {
            let text = format!("//! A room.\n\n{before}{planted}\n");
            assert!(!outside(&without_tests(&text)).is_empty(), "{text}");
        }
    }
    let above =
        "#[cfg(test)]\nmod tests;\nuse crate::{git::{Outcome, Repository}, model};\nfn f() { crate::build::x() }\n";
    assert_eq!(named(&without_tests(above)), ["build", "git", "model"].map(str::to_owned).into());
}

#[test]
fn tests_comments_and_likely_names_are_no_violation() {
    let text = "// use std::fs;\nuse std::{fmt, iter};\n#[cfg(test)]\n#[expect(dead_code)]\nmod tests {\n    use std::{env, fs};\n}\n";
    assert_eq!(outside(&without_tests(text)), [""; 0]);
}
