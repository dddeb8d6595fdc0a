//! Reads trees and files from a clone, without changing it.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use git2::{FileMode, ObjectType, Oid, TreeWalkMode, TreeWalkResult};
use serde_json::Value;

use super::tree::{File, Tree, join, parent, relative};
use crate::replay::object::parse_documents;

pub(super) struct Repository {
    git: git2::Repository,
    /// The host and path of the remote `origin`.
    pub(super) address: String,
    /// The branch that is checked out, which counts as the deployed one.
    pub(super) branch: String,
    documents: RefCell<HashMap<Oid, Rc<Vec<Value>>>>,
}

impl Repository {
    pub(super) fn open(clone: &Path) -> Self {
        let git = git2::Repository::open(clone).unwrap();
        let url = git
            .config()
            .and_then(|config| config.get_string("remote.origin.url"))
            .expect("the clone has a remote `origin`");
        let head = String::from_utf8_lossy(git.head().unwrap().shorthand_bytes()).into_owned();

        Self {
            git,
            address: address(&url),
            branch: head,
            documents: RefCell::default(),
        }
    }

    pub(super) fn has_url(&self, url: &str) -> bool {
        address(url) == self.address
    }

    /// Returns whether a controller that follows `revision` deploys the commits of the branch.
    pub(super) fn is_followed_by(&self, revision: &str) -> bool {
        let name = revision.trim_start_matches("refs/heads/");
        ["", "HEAD", &self.branch].contains(&name)
    }

    pub(super) fn objects_folder(&self) -> PathBuf {
        self.git.commondir().join("objects")
    }

    /// Lists the files of a commit. A symbolic link appears as a copy of its target.
    pub(super) fn tree(&self, commit: &str) -> Tree {
        let commit = self.git.find_commit(commit.parse().unwrap()).unwrap();
        let mut tree = Tree::default();
        let mut links = Vec::new();

        let visit = |folder: &str, entry: &git2::TreeEntry<'_>| {
            let path = join(folder, &String::from_utf8_lossy(entry.name_bytes()));
            let file = File {
                origin: path.clone(),
                blob: entry.id(),
            };
            if entry.filemode() == i32::from(FileMode::Link) {
                links.push(file);
            } else if entry.kind() == Some(ObjectType::Blob) {
                tree.files.insert(path, file);
            }
            TreeWalkResult::Ok
        };
        let top = commit.tree().unwrap();
        top.walk(TreeWalkMode::PreOrder, visit).unwrap();

        for link in links {
            let target = join(parent(&link.origin), &self.text(&link));
            let copies: Vec<_> = tree
                .below(&target)
                .chain(tree.files.get_key_value(&target))
                .map(|(path, file)| (join(&link.origin, relative(path, &target)), file.clone()))
                .collect();
            tree.files.extend(copies);
        }

        tree
    }

    pub(super) fn bytes(&self, file: &File) -> Vec<u8> {
        self.git.find_blob(file.blob).unwrap().content().to_vec()
    }

    pub(super) fn text(&self, file: &File) -> String {
        String::from_utf8_lossy(&self.bytes(file)).into_owned()
    }

    /// Returns the YAML documents of a file, up to the first that does not parse.
    pub(super) fn documents(&self, file: &File) -> Rc<Vec<Value>> {
        let mut documents = self.documents.borrow_mut();
        let parsed = documents
            .entry(file.blob)
            .or_insert_with(|| Rc::new(parse_documents(&self.text(file))));
        Rc::clone(parsed)
    }
}

/// Reduces the HTTPS and SSH URLs of a repository to one spelling.
fn address(url: &str) -> String {
    let url = url.to_lowercase();
    let url = url.split_once("://").map_or(&*url, |(_, rest)| rest);
    let url = url.split_once('@').map_or(url, |(_, rest)| rest);
    url.trim_end_matches('/')
        .trim_end_matches(".git")
        .replace(":22/", "/")
        .replace(':', "/")
}
