//! Finds the folders and files that the patterns of a Git generator select.
//!
//! A search visits only the part of the tree that its pattern can match, because a repository can
//! have hundreds of generators.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use globset::{GlobBuilder, GlobMatcher};
use leeward_kustomize::files::Entry;
use serde_json::Value;

use crate::model::json_fields::items;

/// The characters that make a pattern more than a literal path.
const WILDCARDS: [char; 4] = ['*', '?', '[', '\\'];

/// The entries of a tree, by path.
type Entries<'a> = BTreeMap<&'a str, &'a Entry>;

/// The result of a search.
#[derive(Default)]
pub(super) struct Matches<'a> {
    pub(super) paths: BTreeSet<&'a str>,
    /// A submodule in which there may be more matches.
    pub(super) submodule: Option<&'a str>,
}

/// Applies the `directories` of a generator.
pub(super) fn select_folders<'a>(patterns: &Value, entries: &Entries<'a>) -> Matches<'a> {
    select(patterns, |pattern| match_folders(pattern, entries))
}

/// Applies the `files` of a generator.
pub(super) fn select_files<'a>(patterns: &Value, entries: &Entries<'a>) -> Matches<'a> {
    select(patterns, |pattern| match_files(pattern, entries))
}

/// Returns the paths that match a pattern, except those that match one with `exclude: true`. The
/// order of the patterns does not matter.
fn select<'a>(patterns: &Value, search: impl Fn(&str) -> Matches<'a>) -> Matches<'a> {
    let mut selected = Matches::default();
    let mut excluded = BTreeSet::new();
    for pattern in items(patterns) {
        let matches = search(pattern["path"].as_str().unwrap_or_default());
        if pattern["exclude"] == true {
            excluded.extend(matches.paths);
        } else {
            selected.paths.extend(matches.paths);
            selected.submodule = selected.submodule.or(matches.submodule);
        }
    }

    selected.paths.retain(|path| !excluded.contains(path));
    selected
}

/// Follows Go's `path.Match`, in which no wildcard crosses a `/`. Argo CD skips hidden folders even
/// if the pattern names them.
fn match_folders<'a>(pattern: &str, entries: &Entries<'a>) -> Matches<'a> {
    let mut matches = Matches {
        paths: BTreeSet::from([""]),
        submodule: None,
    };

    for segment in pattern.split('/') {
        let literal = literal_prefix(segment);
        let glob = Pattern::new(segment);
        for parent in std::mem::take(&mut matches.paths) {
            if entries.get(parent) == Some(&&Entry::Submodule) {
                matches.submodule = Some(parent);
            }

            for folder in list_subfolders(parent, literal, entries) {
                let name = folder.rsplit('/').next().unwrap_or(folder);
                if !name.starts_with('.') && glob.matches(name) {
                    matches.paths.insert(folder);
                }
            }
        }
    }
    matches
}

/// Returns the paths of the folders and submodules in `parent` whose names begin with `start`.
fn list_subfolders<'a>(parent: &str, start: &str, entries: &Entries<'a>) -> Vec<&'a str> {
    let prefix = match parent {
        "" => start.to_owned(),
        _ => format!("{parent}/{start}"),
    };

    let mut folders = Vec::new();
    let mut cursor = Bound::Included(prefix.clone());
    while let Some((&path, entry)) = entries
        .range::<str, _>((cursor.as_ref().map(String::as_str), Bound::Unbounded))
        .next()
        && let Some(rest) = path.strip_prefix(&prefix)
    {
        if let Some(length) = rest.find('/') {
            let folder = &path[..prefix.len() + length];
            folders.push(folder);
            // `0` is the character after `/`, so this skips the content of the folder.
            cursor = Bound::Included(format!("{folder}0"));
        } else {
            if **entry == Entry::Submodule {
                folders.push(path);
            }
            cursor = Bound::Excluded(path.to_owned());
        }
    }
    folders
}

/// Follows `git ls-files`, in which wildcards cross a `/`, and a folder stands for its content.
fn match_files<'a>(pattern: &str, entries: &Entries<'a>) -> Matches<'a> {
    let segments: Vec<&str> = pattern
        .split('/')
        .filter(|segment| !matches!(*segment, "" | "."))
        .collect();
    let pattern = segments.join("/");
    let folder = format!("{pattern}/");
    let prefix = literal_prefix(&pattern);
    let glob = Pattern::new(&pattern);

    let paths = entries
        .range::<str, _>((Bound::Included(prefix), Bound::Unbounded))
        .take_while(|(path, _)| path.starts_with(prefix))
        .filter(|(_, entry)| matches!(entry, Entry::File { .. } | Entry::Link { .. }))
        .map(|(path, _)| *path)
        .filter(|path| pattern.is_empty() || path.starts_with(&folder) || glob.matches(path))
        .collect();
    Matches {
        paths,
        submodule: None,
    }
}

fn literal_prefix(pattern: &str) -> &str {
    pattern.split(WILDCARDS).next().unwrap_or_default()
}

/// A compiled pattern, whose wildcards also match `/`.
enum Pattern<'a> {
    Literal(&'a str),
    Any,
    Glob(GlobMatcher),
    /// Argo CD and Git treat a pattern that is not valid as one that matches nothing.
    Invalid,
}

impl<'a> Pattern<'a> {
    fn new(pattern: &'a str) -> Self {
        if !pattern.contains(WILDCARDS) {
            return Self::Literal(pattern);
        }

        // Neither Go nor Git gives a special meaning to `**` or braces here, but globset does.
        let mut plain = pattern.replace('{', r"\{").replace('}', r"\}");
        while plain.contains("**") {
            plain = plain.replace("**", "*");
        }
        if plain == "*" {
            return Self::Any;
        }

        let glob = GlobBuilder::new(&plain).backslash_escape(true).build();
        match glob {
            Ok(glob) => Self::Glob(glob.compile_matcher()),
            Err(_) => Self::Invalid,
        }
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Self::Literal(literal) => *literal == text,
            Self::Any => true,
            Self::Glob(glob) => glob.is_match(text),
            Self::Invalid => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_tree() -> Entries<'static> {
        let files = [
            "apps/.hidden/app.json",
            "apps/app.json",
            "apps/db-2/app.json",
            "apps/db/app.json",
            "apps/db/eu/app.json",
            "apps/db0/values.yaml",
            "apps2/web/app.json",
        ];
        let mut entries = Entries::from(files.map(|path| (path, &Entry::File { id: None })));
        entries.insert("apps/vendor", &Entry::Submodule);
        entries
    }

    fn join(matches: &Matches<'_>) -> String {
        matches.paths.iter().copied().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn folders_match_as_in_go() {
        for (pattern, expected) in [
            ("*", "apps apps2"),
            ("apps/*", "apps/db apps/db-2 apps/db0 apps/vendor"),
            ("apps/**/eu", "apps/db/eu"),
            ("*/db", "apps/db"),
            ("apps/db[0-9]", "apps/db0"),
            ("apps/db[^0]?", "apps/db-2"),
            ("apps/{db,db0}*", ""),
            ("apps/.hidden", ""),
            ("apps/db/", ""),
            ("./apps/*", ""),
            ("apps/[", ""),
        ] {
            let matches = match_folders(pattern, &sample_tree());
            assert_eq!(join(&matches), expected, "{pattern}");
        }
    }

    #[test]
    fn files_match_as_in_git() {
        for (pattern, expected) in [
            ("apps/db/*.json", "apps/db/app.json apps/db/eu/app.json"),
            ("apps/db/**/app.json", "apps/db/eu/app.json"),
            ("apps/db", "apps/db/app.json apps/db/eu/app.json"),
            ("./apps/app.json", "apps/app.json"),
            ("apps/.*", "apps/.hidden/app.json"),
            ("**/*.yaml", "apps/db0/values.yaml"),
            ("apps/*/eu", ""),
        ] {
            let matches = match_files(pattern, &sample_tree());
            assert_eq!(join(&matches), expected, "{pattern}");
        }
    }
}
