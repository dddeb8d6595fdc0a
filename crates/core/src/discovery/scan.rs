//! Classifies the YAML and JSON files of a Git tree in one pass: database cluster manifests,
//! kustomizations, and Flux or Argo CD objects. A file can be in several groups.
//!
//! Files are selected by substring search. Unrelated files are never parsed, so their syntax errors
//! do not matter.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use leeward_kustomize::encoding;
use leeward_kustomize::files::{Entry, Files};
use memchr::memmem;

use super::classify::{self, EVEREST_GROUP, EmbeddedCluster, Tool, helm_markers};
use super::documents::{self, ParsedDocuments};
use super::kustomization::KUSTOMIZATION_FILE_NAMES as KUSTOMIZATION_NAMES;
use super::read_error::{decode, is_template};
use super::resolve::{PathKind, resolve};
use super::script::{MAX_SOURCE_BYTES, Scripts};
use crate::failure::Failure;
use crate::model::object::{Object, PXC_KIND};
use crate::model::path::RepoPath;

/// Strings that occur in files with Flux or Argo CD objects or settings.
const CONTROLLER_MARKERS: [&[u8]; 5] = [
    b"kustomize.toolkit.fluxcd.io/",
    b"source.toolkit.fluxcd.io/",
    b"source.extensions.fluxcd.io/",
    b"argoproj.io/",
    b"kustomize.buildOptions",
];

/// A file with its decoded content.
pub(super) struct TextFile {
    pub(super) path: RepoPath,
    /// The content. A best guess if there is an encoding error.
    pub(super) text: String,
    /// Why kustomize could not decode the file.
    pub(super) encoding_error: Option<Failure>,
}

impl TextFile {
    fn decode(path: RepoPath, bytes: &[u8]) -> Self {
        match decode(bytes) {
            Ok(text) => Self {
                path,
                text: text.into_owned(),
                encoding_error: None,
            },
            Err(failure) => Self {
                path,
                text: encoding::lossy_text(bytes).into_owned(),
                encoding_error: Some(failure),
            },
        }
    }

    /// Returns `None` unless the file has an object of the cluster's kind, or may have one.
    fn into_cluster_file(self) -> Option<ClusterFile> {
        let parsed = documents::parse_matching(&self.text, |document| document.contains(PXC_KIND));
        let objects = parsed.values.into_iter().map(Object::new);
        let clusters: Vec<Object> = objects.filter(Object::is_cluster).collect();

        // If no cluster was found, there may be one in a document that did not parse.
        if clusters.is_empty() {
            return Some(ClusterFile {
                error: Some(parsed.error?),
                is_partial: is_template(&self.text)
                    && !classify::defines_cluster(&self.text, &Tool::Template),
                path: self.path,
            });
        }
        Some(ClusterFile {
            is_partial: parsed.error.is_none()
                && clusters
                    .iter()
                    .all(|cluster| classify::is_fragment(&cluster.value)),
            error: self.encoding_error,
            path: self.path,
        })
    }
}

/// A file that defines a database cluster, or that mentions the kind but cannot be read.
pub(super) struct ClusterFile {
    pub(super) path: RepoPath,
    /// Why the file cannot be decoded or parsed.
    pub(super) error: Option<Failure>,
    /// Whether it has only parts of a cluster, or is a template that only refers to the kind.
    pub(super) is_partial: bool,
}

/// The files of a tree that matter to discovery.
pub(super) struct TreeScan<'a> {
    pub(super) files: &'a dyn Files,
    /// All entries of the tree, by path.
    pub(super) entries: BTreeMap<&'a str, &'a Entry>,
    pub(super) clusters: Vec<ClusterFile>,
    /// The clusters that other tools create from YAML files.
    pub(super) embedded: BTreeMap<RepoPath, Vec<EmbeddedCluster>>,
    /// The scripts, templates and programs. Only the scripts have been read.
    pub(super) tool_files: BTreeMap<RepoPath, Tool>,
    pub(super) scripts: Scripts,
    /// Kustomization files. A symbolic link has its own path and the content of its target.
    pub(super) kustomizations: Vec<TextFile>,
    /// Kustomization files that are invalid symbolic links, each with its error.
    pub(super) invalid_links: Vec<(RepoPath, Failure)>,
    /// Files that may contain a Flux or Argo CD object.
    pub(super) controller_candidates: Vec<TextFile>,
    /// Files that may have a `ConfigMap` or a Secret.
    pub(super) config_candidates: Vec<RepoPath>,
    /// The documents that may register a Kubernetes cluster with Argo CD. Parsed on first use.
    pub(super) cluster_secrets: OnceCell<ParsedDocuments>,
    /// Files that may have a Helm release or backup values.
    pub(super) helm_candidates: Vec<RepoPath>,
    /// Whether a file suggests that Helm creates a cluster.
    pub(super) mentions_helm_cluster: bool,
    /// Whether the tree contains any symbolic link.
    has_links: bool,
}

impl<'a> TreeScan<'a> {
    /// Reads every YAML file, JSON file and script of the tree.
    pub(super) fn read(files: &'a dyn Files, paths: &'a [(String, Entry)]) -> anyhow::Result<Self> {
        let mut scan = Self {
            files,
            entries: paths
                .iter()
                .map(|(path, entry)| (path.as_str(), entry))
                .collect(),
            clusters: Vec::new(),
            embedded: BTreeMap::new(),
            tool_files: BTreeMap::new(),
            scripts: Scripts::default(),
            kustomizations: Vec::new(),
            invalid_links: Vec::new(),
            controller_candidates: Vec::new(),
            config_candidates: Vec::new(),
            cluster_secrets: OnceCell::new(),
            helm_candidates: Vec::new(),
            mentions_helm_cluster: false,
            has_links: paths
                .iter()
                .any(|(_, entry)| matches!(entry, Entry::Link { .. })),
        };

        let kind_finder = memmem::Finder::new(PXC_KIND);
        for (raw_path, entry) in paths {
            if !matches!(entry, Entry::File { .. }) {
                continue;
            }

            // A kustomization cannot refer to a file with an invalid path.
            let Ok(path) = RepoPath::parse(raw_path) else {
                continue;
            };

            if !has_yaml_or_json_name(raw_path) {
                scan.add_tool_file(path)?;
                continue;
            }

            let bytes = files.read(raw_path)?;
            let content = encoding::lossy_text(&bytes);
            if KUSTOMIZATION_NAMES.contains(&path.name()) {
                scan.kustomizations
                    .push(TextFile::decode(path.clone(), &bytes));
            } else if mentions_cluster_kind(&kind_finder, content.as_bytes())
                || content.contains(EVEREST_GROUP)
            {
                let manifest = mentions_cluster_kind(&kind_finder, content.as_bytes())
                    .then(|| TextFile::decode(path.clone(), &bytes))
                    .and_then(TextFile::into_cluster_file);
                if manifest.is_none() || content.contains(EVEREST_GROUP) {
                    scan.embedded
                        .insert(path.clone(), classify::find_embedded(&content));
                }
                scan.clusters.extend(manifest);
            }
            scan.scripts.read_pipeline(&scan.entries, &path, &content);

            if mentions_config_kind(&content) {
                scan.config_candidates.push(path.clone());
            }
            if helm_markers::is_candidate(&content) {
                // A cluster manifest has backup settings too, but they are not Helm values.
                let is_manifest = (scan.clusters.last()).is_some_and(|file| file.path == path)
                    && !content.contains(helm_markers::PXC_CHART);
                scan.mentions_helm_cluster |=
                    !is_manifest && helm_markers::suggests_cluster(&content);
                scan.helm_candidates.push(path.clone());
            }

            if mentions_controller(content.as_bytes()) {
                scan.controller_candidates
                    .push(TextFile::decode(path, &bytes));
            }
        }

        scan.embedded.retain(|_, clusters| !clusters.is_empty());
        scan.add_linked_kustomizations(paths)?;
        Ok(scan)
    }

    /// Records a file that another tool reads, and the commands of a script.
    fn add_tool_file(&mut self, path: RepoPath) -> anyhow::Result<()> {
        let mut tool = Tool::from_path(path.as_str());
        let may_be_script = match &tool {
            Some(tool) => matches!(tool, Tool::Script | Tool::Make),
            None => !path.name().contains('.'),
        };
        if may_be_script
            && let Some(text) = self.read_source(&path)?
            && (tool.is_some() || text.starts_with("#!"))
        {
            self.scripts.read_script(&self.entries, &path, &text);
            tool.get_or_insert(Tool::Script);
        }

        self.tool_files.extend(tool.map(|tool| (path, tool)));
        Ok(())
    }

    /// Reads a script, template or program. Returns `None` if it exceeds [`MAX_SOURCE_BYTES`].
    pub(super) fn read_source(&self, path: &RepoPath) -> anyhow::Result<Option<String>> {
        let size = self.files.size(path.as_str())?;
        if size.is_some_and(|size| size > MAX_SOURCE_BYTES as u64) {
            return Ok(None);
        }
        let bytes = self.files.read(path.as_str())?;
        Ok((bytes.len() <= MAX_SOURCE_BYTES).then(|| encoding::lossy_text(&bytes).into_owned()))
    }

    /// Adds the kustomization files that are symbolic links.
    fn add_linked_kustomizations(&mut self, paths: &[(String, Entry)]) -> anyhow::Result<()> {
        for (raw_path, _) in paths
            .iter()
            .filter(|(_, entry)| matches!(entry, Entry::Link { .. }))
        {
            let Ok(path) = RepoPath::parse(raw_path) else {
                continue;
            };
            if !KUSTOMIZATION_NAMES.contains(&path.name()) {
                continue;
            }

            match resolve(self.files, &path) {
                Ok(Some(resolved)) if resolved.kind == PathKind::File => {
                    self.kustomizations.push(TextFile::decode(
                        path,
                        &self.files.read(resolved.real.as_str())?,
                    ));
                }
                Ok(_) => {}
                // A `Failure` describes the invalid link. Any other error is a failed read.
                Err(error) => self
                    .invalid_links
                    .push((path, error.downcast::<Failure>()?)),
            }
        }

        Ok(())
    }

    /// Resolves the symbolic links in `path`. Returns it unchanged if the target is missing or
    /// invalid.
    pub(super) fn resolve_links(&self, path: RepoPath) -> anyhow::Result<RepoPath> {
        if !self.has_links || matches!(self.entries.get(path.as_str()), Some(Entry::File { .. })) {
            return Ok(path);
        }
        match resolve(self.files, &path) {
            Ok(resolved) => Ok(resolved.map_or(path, |resolved| resolved.real)),
            // A `Failure` means an invalid link, not a failed read.
            Err(error) if error.is::<Failure>() => Ok(path),
            Err(error) => Err(error),
        }
    }
}

/// Returns whether a file has a cluster, and not only a patch for one.
pub(super) fn defines_whole_cluster(path: &RepoPath, bytes: &[u8]) -> bool {
    TextFile::decode(path.clone(), bytes)
        .into_cluster_file()
        .is_some_and(|file| file.error.is_none() && !file.is_partial)
}

/// Returns whether the name is that of a YAML, JSON or kustomization file.
pub fn has_yaml_or_json_name(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    KUSTOMIZATION_NAMES.contains(&name)
        || matches!(name.rsplit_once('.'), Some((_, "yaml" | "yml" | "json")))
}

/// Returns whether the cluster kind occurs other than as a prefix, as in
/// `PerconaXtraDBClusterBackup`.
fn mentions_cluster_kind(kind_finder: &memmem::Finder<'_>, bytes: &[u8]) -> bool {
    kind_finder.find_iter(bytes).any(|offset| {
        bytes
            .get(offset + PXC_KIND.len())
            .is_none_or(|next| !next.is_ascii_alphanumeric())
    })
}

/// Returns whether the text may contain a Flux or Argo CD object.
pub(super) fn mentions_controller(bytes: &[u8]) -> bool {
    static FINDERS: LazyLock<[memmem::Finder<'static>; CONTROLLER_MARKERS.len()]> =
        LazyLock::new(|| CONTROLLER_MARKERS.map(memmem::Finder::new));
    FINDERS.iter().any(|finder| finder.find(bytes).is_some())
}

pub(super) fn mentions_config_kind(text: &str) -> bool {
    text.contains("ConfigMap") || text.contains("Secret")
}
