//! The files of a commit or of an artifact, and operations on their paths.
//!
//! A path has no leading or trailing slash. The top folder is the empty string.

use std::collections::BTreeMap;

use git2::Oid;
use regex::Regex;

const KUSTOMIZATION_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

#[derive(Clone)]
pub(super) struct File {
    /// The path in the repository. It differs from the path in an artifact, and from that of a
    /// symbolic link.
    pub(super) origin: String,
    pub(super) blob: Oid,
}

#[derive(Clone, Default)]
pub(super) struct Tree {
    pub(super) files: BTreeMap<String, File>,
}

impl Tree {
    /// Returns the files in a folder and its subfolders.
    pub(super) fn below(&self, folder: &str) -> impl Iterator<Item = (&String, &File)> {
        let prefix = if folder.is_empty() {
            String::new()
        } else {
            format!("{folder}/")
        };
        self.files
            .range(prefix.clone()..)
            .take_while(move |(path, _)| path.starts_with(&prefix))
    }

    pub(super) fn has_folder(&self, folder: &str) -> bool {
        self.below(folder).next().is_some()
    }

    /// Returns the path of a folder's kustomization.
    pub(super) fn kustomization(&self, folder: &str) -> Option<String> {
        KUSTOMIZATION_NAMES
            .into_iter()
            .map(|name| join(folder, name))
            .find(|path| self.files.contains_key(path))
    }

    /// Returns a tree that has `folder` as its top folder.
    pub(super) fn subtree(&self, folder: &str) -> Self {
        let files = self
            .below(folder)
            .map(|(path, file)| (relative(path, folder).to_owned(), file.clone()))
            .collect();
        Self { files }
    }
}

/// Appends a path to a folder, and resolves `.` and `..`.
pub(super) fn join(folder: &str, path: &str) -> String {
    let mut segments = Vec::new();
    for segment in folder.split('/').chain(path.split('/')) {
        match segment {
            "" | "." => {}
            ".." => drop(segments.pop()),
            _ => segments.push(segment),
        }
    }
    segments.join("/")
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

pub(super) fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Returns the folders that contain a path, from the nearest to the top folder.
pub(super) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(parent(path)), |folder| {
        (!folder.is_empty()).then(|| parent(folder))
    })
}

/// Returns the rest of a path that is below `folder`.
pub(super) fn relative<'a>(path: &'a str, folder: &str) -> &'a str {
    path[folder.len()..].trim_start_matches('/')
}

pub(super) fn has_extension(path: &str, extensions: &[&str]) -> bool {
    path.rsplit_once('.')
        .is_some_and(|(_, extension)| extensions.contains(&extension))
}

/// Returns the folder that contains every match of a pattern or template.
pub(super) fn fixed_folder(pattern: &str) -> String {
    let end = pattern.find(['*', '?', '[', '{']).unwrap_or(pattern.len());
    join("", parent(&pattern[..end]))
}

/// Compiles a pattern in which `**` matches across folders, and `*` does not.
pub(super) fn glob(pattern: &str) -> Regex {
    let expression = regex::escape(pattern)
        .replace(r"\*\*/", "(?:.*/)?")
        .replace(r"\*\*", ".*")
        .replace(r"\*", "[^/]*")
        .replace(r"\?", "[^/]")
        .replace(r"\{", "(?:")
        .replace(r"\}", ")")
        .replace(',', "|");
    Regex::new(&format!("^(?:{expression})$")).unwrap()
}
