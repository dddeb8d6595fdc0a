//! One pass over the blobs of a tree: which name the kind of a cluster, which are kustomizations, which could make a
//! controller deploy something. Only byte searches: nothing unrelated is parsed, so nothing unrelated can disturb.

use std::collections::BTreeMap;

use memchr::memmem;

use super::kustomization::NAMES;
use super::resolve::{PathKind, resolve};
use super::{config_objects, documents, helm};
use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::kustomize::files::{Entry, Files};
use crate::model::object::{Object, PXC_KIND};
use crate::model::path::RepoPath;

/// What files that hold objects or settings of a controller name.
const OWNER_MARKS: [&[u8]; 4] =
    [b"kustomize.toolkit.fluxcd.io/", b"source.toolkit.fluxcd.io/", b"argoproj.io/", b"kustomize.buildOptions"];

/// A file worth a closer look.
pub(super) struct TextFile {
    pub(super) path: RepoPath,
    /// What it says, as far as that can be told.
    pub(super) text: String,
    /// What keeps kustomize from reading it as text.
    pub(super) fault: Option<Failure>,
}

impl TextFile {
    /// Returns a file with its text.
    fn of(path: RepoPath, bytes: &[u8]) -> Self {
        match encoding::text(bytes) {
            Ok(text) => Self { path, text: text.into_owned(), fault: None },
            Err(why) => Self {
                path,
                text: encoding::likely_text(bytes).into_owned(),
                fault: Some(refused(why).hint("save it as UTF-8")),
            },
        }
    }

    /// Returns whether it holds a cluster; fails if that cannot be read.
    fn holds_cluster(&self) -> Result<bool, Failure> {
        let read = documents::read(&self.text, |part| part.contains(PXC_KIND));
        if read.values.into_iter().any(|value| Object::new(value).is_cluster()) {
            return self.fault.clone().map_or(Ok(true), Err);
        }
        read.error.map_or(Ok(false), Err)
    }
}

/// What one pass over a tree found.
pub(super) struct TreeScan<'a> {
    pub(super) files: &'a dyn Files,
    /// What every path of the tree holds.
    pub(super) entries: BTreeMap<&'a str, &'a Entry>,
    /// Files that hold a cluster, and those that name its kind and cannot be read, with the reason.
    pub(super) clusters: Vec<(RepoPath, Option<Failure>)>,
    /// Kustomization files, those that a link leads to under the link's name.
    pub(super) kustomizations: Vec<TextFile>,
    /// Links named like kustomizations that lead nowhere usable, and why.
    pub(super) lost_links: Vec<(RepoPath, Failure)>,
    /// Files that could hold a controller's object.
    pub(super) owners: Vec<TextFile>,
    /// Files that may have a `ConfigMap` or a Secret.
    pub(super) config_candidates: Vec<RepoPath>,
    /// Files that may have a Helm release or backup values.
    pub(super) helm_candidates: Vec<RepoPath>,
    /// Whether paths may lead through links.
    has_links: bool,
}

impl<'a> TreeScan<'a> {
    /// Reads every YAML and JSON blob of the tree.
    pub(super) fn of(files: &'a dyn Files, paths: &'a [(String, Entry)]) -> anyhow::Result<Self> {
        let mut scan = Self {
            files,
            entries: paths.iter().map(|(path, entry)| (path.as_str(), entry)).collect(),
            clusters: Vec::new(),
            kustomizations: Vec::new(),
            lost_links: Vec::new(),
            owners: Vec::new(),
            config_candidates: Vec::new(),
            helm_candidates: Vec::new(),
            has_links: paths.iter().any(|(_, entry)| matches!(entry, Entry::Link { .. })),
        };
        let kind = memmem::Finder::new(PXC_KIND);
        for (text, entry) in paths {
            if !matches!(entry, Entry::File { .. }) || !is_yaml(text) {
                continue;
            }
            // No kustomization can spell a name that does not parse.
            let Ok(path) = RepoPath::parse(text) else { continue };
            let bytes = files.read(text)?;
            let words = encoding::likely_text(&bytes);
            if NAMES.contains(&path.name()) {
                scan.kustomizations.push(TextFile::of(path.clone(), &bytes));
            } else if names_kind(&kind, words.as_bytes()) {
                let holds = TextFile::of(path.clone(), &bytes).holds_cluster();
                if holds != Ok(false) {
                    scan.clusters.push((path.clone(), holds.err()));
                }
            }
            if config_objects::mentions_config_kind(&words) {
                scan.config_candidates.push(path.clone());
            }
            if helm::is_candidate(&words) {
                scan.helm_candidates.push(path.clone());
            }
            if names_owner(words.as_bytes()) {
                scan.owners.push(TextFile::of(path, &bytes));
            }
        }
        scan.add_links(paths)?;
        Ok(scan)
    }

    /// Adds the kustomizations that links lead to.
    fn add_links(&mut self, paths: &[(String, Entry)]) -> anyhow::Result<()> {
        for (text, _) in paths.iter().filter(|(_, entry)| matches!(entry, Entry::Link { .. })) {
            let Ok(path) = RepoPath::parse(text) else { continue };
            if !NAMES.contains(&path.name()) {
                continue;
            }
            match resolve(self.files, &path) {
                Ok(Some(resolved)) if resolved.kind == PathKind::File => {
                    self.kustomizations.push(TextFile::of(path, &self.files.read(resolved.real.as_str())?));
                }
                Ok(_) => {}
                Err(error) => self.lost_links.push((path, error.downcast::<Failure>()?)),
            }
        }
        Ok(())
    }

    /// Returns a path without links; what leads nowhere stays as it is.
    pub(super) fn real(&self, path: RepoPath) -> anyhow::Result<RepoPath> {
        if !self.has_links || matches!(self.entries.get(path.as_str()), Some(Entry::File { .. })) {
            return Ok(path);
        }
        match resolve(self.files, &path) {
            Ok(resolved) => Ok(resolved.map_or(path, |resolved| resolved.real)),
            Err(error) if error.is::<Failure>() => Ok(path),
            Err(error) => Err(error),
        }
    }
}

/// Returns whether a file could hold YAML, by its name.
pub(super) fn is_yaml(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name == NAMES[2] || matches!(name.rsplit_once('.'), Some((_, "yaml" | "yml" | "json")))
}

/// Returns whether a blob names the kind itself, not only a longer name.
fn names_kind(kind: &memmem::Finder<'_>, bytes: &[u8]) -> bool {
    kind.find_iter(bytes).any(|at| bytes.get(at + PXC_KIND.len()).is_none_or(|next| !next.is_ascii_alphanumeric()))
}

/// Returns whether a blob could hold a controller's object.
pub(super) fn names_owner(bytes: &[u8]) -> bool {
    OWNER_MARKS.iter().any(|mark| memmem::find(bytes, mark).is_some())
}
