//! Lists the files that Flux or Argo CD applies from a "plain" folder: one without a kustomization.
//!
//! leeward needs the exact list to create a kustomization that deploys the same objects. If the
//! list may be wrong, it is marked as *ambiguous*, and no kustomization is created.
//!
//! There are three cases, depending on the controller that deploys the folder:
//!
//! - Flux applies YAML files recursively, and builds subfolders that have a kustomization.
//! - Argo CD applies YAML, JSON and Jsonnet files, and enters subfolders only if configured to.
//! - If the repository does not show the controller, the list has every file that either may apply.
//!
//! The rules are those of `scanManifests` in fluxcd/pkg and of `findManifests` in Argo CD.

use std::collections::BTreeSet;

use leeward_kustomize::files::Entry;

use super::chart_inputs::is_chart;
use super::folder_sync::{FolderSync, ManifestScope};
use super::graph::IncludeGraph;
use super::kustomization::{DEFAULT_FILE_NAME, KUSTOMIZATION_FILE_NAMES};
use super::manifest_file::{Content, ManifestFile, extension};
use super::scan::TreeScan;
use super::source_ignore::{Patterns, SourceIgnore, is_ignored_by_default};
use super::{Controller, Root};
use crate::model::argo::argo_sources;
use crate::model::config;
use crate::model::path::RepoPath;

/// Returns whether the controller reads the folder as plain manifests.
pub(super) fn is_plain(sync: &FolderSync, scan: &TreeScan<'_>, graph: &IncludeGraph) -> bool {
    let is_rendered =
        sync.spec.owner.controller == Controller::ArgoCd && is_chart(scan, &sync.folder);
    !sync.builds_own_kustomization(graph) && !is_rendered
}

/// Returns whether the controller applies `file` without a kustomization.
pub(super) fn applies_plain_file(
    sync: &FolderSync,
    file: &RepoPath,
    scan: &TreeScan<'_>,
    graph: &IncludeGraph,
) -> bool {
    is_plain(sync, scan, graph) && applies_file(sync, file, graph)
}

/// Returns whether `sync`, a Flux or Argo CD object with its plain folder, applies a file directly.
pub(super) fn applies_file(sync: &FolderSync, file: &RepoPath, graph: &IncludeGraph) -> bool {
    let folder = &sync.folder;
    let is_reached = match sync.spec.scope {
        ManifestScope::FolderOnly => file.parent() == *folder,
        ManifestScope::Recursive => file.is_in(folder),
        ManifestScope::FluxGenerated => {
            file.is_in(folder)
                && graph
                    .outermost_kustomization(&file.parent(), folder)
                    .is_none()
        }
    };
    is_reached
        && has_manifest_name(file, FolderReader::Known(sync.spec.scope))
        && (file.relative_to(folder)).is_some_and(|path| sync.spec.file_filter.selects(path))
}

/// Returns whether a controller reads a file with this name as a manifest. leeward's own
/// configuration and kustomization files never count.
fn has_manifest_name(file: &RepoPath, reader: FolderReader) -> bool {
    if config::CONFIG_FILE_NAMES.contains(&file.as_str())
        || KUSTOMIZATION_FILE_NAMES.contains(&file.name())
    {
        return false;
    }

    let is_flux = reader == FolderReader::Known(ManifestScope::FluxGenerated);
    match extension(file.as_str()) {
        "yaml" | "yml" if is_flux => !is_ignored_by_default(file),
        "yaml" | "yml" => true,
        "json" | "jsonnet" => !is_flux,
        _ => false,
    }
}

/// Lists plain folders of one tree.
pub(super) struct FolderLister<'a> {
    pub(super) scan: &'a TreeScan<'a>,
    pub(super) graph: &'a IncludeGraph,
    pub(super) ignore: &'a SourceIgnore,
    /// The files that contain a cluster.
    pub(super) cluster_files: &'a BTreeSet<RepoPath>,
}

/// One controller's view of a plain folder. The fields become those of [`Root`].
#[derive(Default)]
struct Listing {
    /// The applied files, and the subfolders that are built as a kustomization.
    manifests: BTreeSet<RepoPath>,
    /// If the controller is unknown: the paths that only one of Flux and Argo CD would apply.
    possible_manifests: BTreeSet<RepoPath>,
    /// Why `manifests` may be wrong.
    ambiguity: Option<String>,
}

impl Listing {
    /// Records why the list may be wrong. The first reason is kept.
    fn mark_ambiguous(&mut self, reason: String) {
        self.ambiguity.get_or_insert(reason);
    }

    /// Adds the view of another controller on the same folder. Both controllers are known, so
    /// neither listing has `possible_manifests`.
    fn merge(&mut self, other: Self) {
        self.ambiguity = self.ambiguity.take().or(other.ambiguity);
        if let Some(path) = self.manifests.symmetric_difference(&other.manifests).next() {
            let reason = format!(
                "several controllers deploy the folder, and only some of them apply `{path}`"
            );
            self.mark_ambiguous(reason);
        }
        self.manifests.extend(other.manifests);
    }
}

/// The controller that reads a folder.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FolderReader {
    /// The scope also tells the controller: `FluxGenerated` is Flux, and the others are Argo CD.
    Known(ManifestScope),
    /// Nothing in the repository deploys the folder, so it could be Flux or Argo CD.
    Unknown,
}

/// A folder, and how its controller reads it.
struct FolderRules<'a> {
    folder: &'a RepoPath,
    reader: FolderReader,
    /// The `spec.ignore` patterns of the Flux `GitRepository`.
    source_ignore_rules: Vec<&'a Patterns>,
}

impl FolderRules<'_> {
    fn is_argo(&self) -> bool {
        matches!(
            self.reader,
            FolderReader::Known(ManifestScope::FolderOnly | ManifestScope::Recursive)
        )
    }

    fn is_flux(&self) -> bool {
        self.reader == FolderReader::Known(ManifestScope::FluxGenerated)
    }

    fn is_controller_unknown(&self) -> bool {
        self.reader == FolderReader::Unknown
    }

    fn may_be_flux(&self) -> bool {
        self.is_flux() || self.is_controller_unknown()
    }

    fn may_be_argo(&self) -> bool {
        self.is_argo() || self.is_controller_unknown()
    }
}

impl FolderLister<'_> {
    /// Lists `folder` for each of its `syncs`, and combines the results. Without syncs,
    /// the controller is unknown. A kustomization in the folder itself is disregarded.
    pub(super) fn list_root(
        &self,
        folder: &RepoPath,
        syncs: &[&FolderSync],
    ) -> anyhow::Result<Root> {
        let mut listing = self.list_folder(folder, syncs.first().copied())?;
        for sync in syncs.iter().skip(1) {
            listing.merge(self.list_folder(folder, Some(sync))?);
        }

        let cluster_manifests = listing
            .manifests
            .iter()
            .filter(|file| self.cluster_files.contains(file));
        Ok(Root {
            cluster_manifests: cluster_manifests.cloned().collect(),
            manifests: listing.manifests.into_iter().collect(),
            possible_manifests: listing.possible_manifests.into_iter().collect(),
            manifests_ambiguity: listing.ambiguity,
            forced_plain_by: syncs
                .iter()
                .find_map(|sync| sync.spec.forced_plain_by.clone()),
            ..Root::new(folder.clone(), None)
        })
    }

    fn list_folder(&self, folder: &RepoPath, sync: Option<&FolderSync>) -> anyhow::Result<Listing> {
        // The file that leeward would create. It has no effect if Flux ignores it.
        let kustomization = folder.join(DEFAULT_FILE_NAME)?;
        let rules = match sync {
            Some(sync) => FolderRules {
                folder,
                reader: FolderReader::Known(sync.spec.scope),
                source_ignore_rules: self
                    .ignore
                    .find_source_rules(&sync.spec.owner, &kustomization),
            },
            None => FolderRules {
                folder,
                reader: FolderReader::Unknown,
                source_ignore_rules: Vec::new(),
            },
        };

        let ambiguity = sync
            .and_then(settings_ambiguity)
            .or_else(|| self.chart_ambiguity(&rules));
        let mut listing = Listing {
            ambiguity,
            ..Listing::default()
        };
        if self.is_ignored_by_flux(&kustomization, &rules) {
            listing.mark_ambiguous(describe_ignored(&kustomization));
        }

        let prefix = if folder.as_str().is_empty() {
            String::new()
        } else {
            format!("{folder}/")
        };
        // The entries are sorted by path, so those below the folder are adjacent.
        for (path, entry) in self.scan.entries.range::<&str, _>(prefix.as_str()..) {
            let Some(relative) = path.strip_prefix(&prefix) else {
                break;
            };
            let is_nested = relative.contains('/') || **entry == Entry::Submodule;
            let is_selected = sync.is_none_or(|sync| sync.spec.file_filter.selects(relative));
            if **entry == Entry::Folder
                || !is_selected
                || (is_nested && rules.reader == FolderReader::Known(ManifestScope::FolderOnly))
            {
                continue;
            }

            if let Ok(path) = RepoPath::parse(path) {
                self.add_entry(path, entry, &rules, &mut listing)?;
            } else if matches!(extension(path), "yaml" | "yml" | "json" | "jsonnet") {
                listing.mark_ambiguous(format!(
                    "leeward cannot list a file named `{}`",
                    path.escape_debug()
                ));
            }
        }

        Ok(listing)
    }

    /// Adds one file, link or submodule to `listing`, or records why it makes the listing
    /// ambiguous.
    fn add_entry(
        &self,
        path: RepoPath,
        entry: &Entry,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) -> anyhow::Result<()> {
        // Flux builds a subfolder that has a kustomization instead of listing its files.
        if rules.may_be_flux()
            && let Some(subfolder) = self
                .graph
                .outermost_kustomization(&path.parent(), rules.folder)
        {
            // Add the subfolder once, at its kustomization file, and skip everything else in it.
            let is_subfolder_kustomization =
                path.parent() == subfolder && KUSTOMIZATION_FILE_NAMES.contains(&path.name());
            if is_subfolder_kustomization && !is_ignored_by_default(&path) {
                self.add_manifest(&path, subfolder, rules, listing);
            }
            return Ok(());
        }

        if *entry == Entry::Submodule {
            listing.mark_ambiguous(format!(
                "`{path}` is a submodule, whose files are not in this repository"
            ));
            return Ok(());
        }
        if !has_manifest_name(&path, rules.reader) {
            return Ok(());
        }

        if matches!(entry, Entry::Link { .. }) && rules.may_be_flux() {
            listing.mark_ambiguous(format!(
                "`{path}` is a symbolic link, which Argo CD follows and Flux leaves out"
            ));
            if rules.is_controller_unknown() {
                listing.possible_manifests.insert(path);
            }
        } else if extension(path.as_str()) == "jsonnet" {
            listing.mark_ambiguous(format!(
                "`{path}` is Jsonnet, which Argo CD evaluates and kustomize does not"
            ));
        } else if path.name().starts_with(".argocd-source") && rules.may_be_argo() {
            listing.mark_ambiguous(format!("`{path}` overrides how Argo CD reads the folder"));
        } else {
            self.add_file_by_content(&path, rules, listing)?;
        }

        Ok(())
    }

    /// Adds a file with the name of a manifest, unless its content makes the controller skip it.
    ///
    /// A file that makes a known controller fail is added too, because it is not skipped.
    fn add_file_by_content(
        &self,
        path: &RepoPath,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) -> anyhow::Result<()> {
        let is_ignored = self.is_ignored_by_flux(path, rules);
        if rules.is_flux() && !is_ignored {
            // Flux never skips a file because of its content.
            self.add_file(path, rules, listing);
            return Ok(());
        }

        let file = ManifestFile::inspect(self.scan.files, path)?;
        if rules.is_argo() {
            // Argo CD skips unrelated YAML, but fails on unrelated JSON.
            let is_unrelated_yaml =
                file.content == Content::Other && extension(path.as_str()) != "json";
            let is_skipped = file.is_skipped_by_argo || is_unrelated_yaml;
            if !is_skipped {
                self.add_file(path, rules, listing);
            }
            return Ok(());
        }

        // The controller is unknown, or a Flux ignore rule matches, so the file may or may not be
        // applied. A file with objects is added anyway, because leaving it out could prune them.
        // Other files are skipped if they are ignored or in a subfolder.
        let is_unignored_child = path.parent() == *rules.folder && !is_ignored;
        match file.content {
            Content::Objects => {
                if file.is_skipped_by_argo {
                    listing.mark_ambiguous(format!(
                        "`{path}` has a comment that makes Argo CD skip it, but not Flux"
                    ));
                }
                self.add_file(path, rules, listing);
            }
            Content::Empty if is_unignored_child => {
                self.add_file(path, rules, listing);
            }
            Content::Other if is_unignored_child => {
                listing.mark_ambiguous(format!("`{path}` is not a Kubernetes manifest"));
            }
            Content::Empty | Content::Other => {}
        }

        Ok(())
    }

    fn add_file(&self, file: &RepoPath, rules: &FolderRules<'_>, listing: &mut Listing) {
        self.add_manifest(file, file.clone(), rules, listing);
    }

    /// Adds `resource`, which is either `file` or, if `file` is a kustomization, its folder.
    /// A file that Flux may ignore stays in the list as a candidate, but makes the list ambiguous.
    fn add_manifest(
        &self,
        file: &RepoPath,
        resource: RepoPath,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) {
        if self.is_ignored_by_flux(file, rules) {
            listing.mark_ambiguous(describe_ignored(file));
        }

        if rules.is_controller_unknown() && file.parent() != *rules.folder {
            listing.mark_ambiguous(format!(
                "`{file}` is in a subfolder, which Flux applies and Argo CD by default does not"
            ));
            listing.possible_manifests.insert(resource);
        } else {
            listing.manifests.insert(resource);
        }
    }

    fn is_ignored_by_flux(&self, file: &RepoPath, rules: &FolderRules<'_>) -> bool {
        rules.may_be_flux()
            && (is_ignored_by_default(file)
                || self.ignore.excludes(file, &rules.source_ignore_rules))
    }

    /// Returns a reason for ambiguity if the folder is a Helm chart or holds its templates.
    fn chart_ambiguity(&self, rules: &FolderRules<'_>) -> Option<String> {
        let mut chart_folders = Vec::new();
        // If no known controller deploys it, a folder in `<chart>/templates` may be input to Helm.
        if rules.is_controller_unknown() {
            for enclosing in rules.folder.ancestors().chain([rules.folder.clone()]) {
                if enclosing.name() == "templates" {
                    chart_folders.push(enclosing.parent());
                }
            }
        }
        chart_folders.push(rules.folder.clone());

        let mut charts = chart_folders
            .iter()
            .filter_map(|folder| folder.join("Chart.yaml").ok());
        let chart = charts.find(|chart| self.scan.entries.contains_key(chart.as_str()))?;
        Some(format!("`{chart}` makes the folder part of a Helm chart"))
    }
}

/// Returns a reason for ambiguity if a file filter or plugin in the Application decides which files
/// are applied.
fn settings_ambiguity(sync: &FolderSync) -> Option<String> {
    let sync_spec = &sync.spec;
    let plugin = argo_sources(&sync_spec.owner.manifest["spec"])
        .into_iter()
        .find(|(_, source)| {
            source["path"] == sync_spec.path.as_str() && source["plugin"].is_object()
        });

    let field = sync_spec
        .file_selection_field
        .clone()
        .or_else(|| plugin.map(|(field, _)| format!("{field}.plugin")))?;
    Some(format!(
        "`{field}` in `{}` decides which files are applied",
        sync_spec.owner.file
    ))
}

fn describe_ignored(file: &RepoPath) -> String {
    format!("`{file}` matches an ignore rule of Flux (`.sourceignore`, `spec.ignore` or a default)")
}
