//! Lists the files that a controller applies from a folder without a kustomization.
//!
//! The rules are those of `scanManifests` in fluxcd/pkg and of `findManifests` in Argo CD. If the repository does not name
//! the controller, the list has every file that one of them could apply.

use std::collections::BTreeSet;

use super::deployment::{Deployment, ManifestScope};
use super::graph::IncludeGraph;
use super::kustomization::NAMES;
use super::manifest_file::{Content, ManifestFile};
use super::scan::TreeScan;
use super::source_ignore::{Patterns, SourceIgnore, is_ignored_by_default};
use super::{Root, argo};
use crate::kustomize::files::Entry;
use crate::model::config;
use crate::model::path::RepoPath;

/// Returns whether a deployment of a plain folder applies a file directly.
pub(super) fn applies(deployment: &Deployment, file: &RepoPath, graph: &IncludeGraph) -> bool {
    let folder = &deployment.folder;
    let is_reached = match deployment.claim.scope {
        ManifestScope::FolderOnly => file.parent() == *folder,
        ManifestScope::Recursive => file.is_in(folder),
        ManifestScope::FluxGenerated => {
            file.is_in(folder) && outermost_kustomization(&file.parent(), folder, graph).is_none()
        }
    };
    is_reached && has_manifest_name(file, Some(deployment.claim.scope))
}

/// Returns the outermost folder with a kustomization on the path from `top` (exclusive) to `folder` (inclusive).
pub(super) fn outermost_kustomization(
    folder: &RepoPath,
    top: &RepoPath,
    graph: &IncludeGraph,
) -> Option<RepoPath> {
    let mut folder = folder.clone();
    let mut found = None;
    while folder != *top && !folder.as_str().is_empty() {
        if graph.nodes.contains_key(&folder) {
            found = Some(folder.clone());
        }
        folder = folder.parent();
    }
    found
}

/// Returns whether a controller reads a file with this name. `scope` is `None` for an unknown controller.
fn has_manifest_name(file: &RepoPath, scope: Option<ManifestScope>) -> bool {
    if config::CONFIG_FILE_NAMES.contains(&file.as_str()) || NAMES.contains(&file.name()) {
        return false;
    }

    let is_flux = scope == Some(ManifestScope::FluxGenerated);
    match extension(file.as_str()) {
        "yaml" | "yml" => !(is_flux && is_ignored_by_default(file)),
        "json" | "jsonnet" => !is_flux,
        _ => false,
    }
}

pub(super) fn extension(path: &str) -> &str {
    path.rsplit_once('.').map_or("", |(_, extension)| extension)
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
    manifests: BTreeSet<RepoPath>,
    possible_manifests: BTreeSet<RepoPath>,
    ambiguity: Option<String>,
}

impl Listing {
    /// Records why the list may be wrong. The first reason is kept.
    fn mark_ambiguous(&mut self, reason: String) {
        self.ambiguity.get_or_insert(reason);
    }

    /// Adds the view of another controller on the same folder.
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

/// A folder, and how its controller reads it.
struct FolderRules<'a> {
    folder: &'a RepoPath,
    /// `None` if the controller is unknown.
    scope: Option<ManifestScope>,
    source_rules: Vec<&'a Patterns>,
}

impl FolderRules<'_> {
    fn is_argo(&self) -> bool {
        matches!(
            self.scope,
            Some(ManifestScope::FolderOnly | ManifestScope::Recursive)
        )
    }

    fn is_flux(&self) -> bool {
        self.scope == Some(ManifestScope::FluxGenerated)
    }
}

impl FolderLister<'_> {
    /// Returns a folder as a plain root without owners. A kustomization in the folder itself is disregarded.
    pub(super) fn list_root(
        &self,
        folder: &RepoPath,
        deployments: &[&Deployment],
    ) -> anyhow::Result<Root> {
        let mut listing = self.list_folder(folder, deployments.first().copied())?;
        for deployment in deployments.iter().skip(1) {
            listing.merge(self.list_folder(folder, Some(deployment))?);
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
            forced_plain_by: deployments
                .iter()
                .find_map(|deployment| deployment.claim.forced_plain_by.clone()),
            ..Root::new(folder.clone(), None)
        })
    }

    fn list_folder(
        &self,
        folder: &RepoPath,
        deployment: Option<&Deployment>,
    ) -> anyhow::Result<Listing> {
        let kustomization = folder.join(NAMES[0])?;
        let claim = deployment.map(|deployment| &deployment.claim);
        let source_rules =
            claim.map(|claim| self.ignore.find_source_rules(&claim.owner, &kustomization));
        let rules = FolderRules {
            folder,
            scope: claim.map(|claim| claim.scope),
            source_rules: source_rules.unwrap_or_default(),
        };

        let ambiguity = deployment
            .and_then(check_settings)
            .or_else(|| self.check_chart(&rules));
        let mut listing = Listing {
            ambiguity,
            ..Listing::default()
        };
        if self.is_ignored(&kustomization, &rules) {
            listing.mark_ambiguous(describe_ignored(&kustomization));
        }

        let prefix = if folder.as_str().is_empty() {
            String::new()
        } else {
            format!("{folder}/")
        };
        for (path, entry) in self.scan.entries.range::<&str, _>(prefix.as_str()..) {
            let Some(relative) = path.strip_prefix(&prefix) else {
                break;
            };
            let is_nested = relative.contains('/') || **entry == Entry::Submodule;
            if **entry == Entry::Folder
                || (is_nested && rules.scope == Some(ManifestScope::FolderOnly))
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

    /// Adds one file, link or submodule to `listing`, or records why it makes the listing ambiguous.
    fn add_entry(
        &self,
        path: RepoPath,
        entry: &Entry,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) -> anyhow::Result<()> {
        // Flux builds a subfolder that has a kustomization instead of listing its files.
        if !rules.is_argo()
            && let Some(subfolder) =
                outermost_kustomization(&path.parent(), rules.folder, self.graph)
        {
            if path.parent() == subfolder
                && NAMES.contains(&path.name())
                && !is_ignored_by_default(&path)
            {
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
        if !has_manifest_name(&path, rules.scope) {
            return Ok(());
        }

        if matches!(entry, Entry::Link { .. }) && !rules.is_argo() {
            listing.mark_ambiguous(format!(
                "`{path}` is a symbolic link, which Argo CD follows and Flux leaves out"
            ));
            if !rules.is_flux() {
                listing.possible_manifests.insert(path);
            }
        } else if extension(path.as_str()) == "jsonnet" {
            listing.mark_ambiguous(format!(
                "`{path}` is Jsonnet, which Argo CD evaluates and kustomize does not"
            ));
        } else if path.name().starts_with(".argocd-source") && !rules.is_flux() {
            listing.mark_ambiguous(format!("`{path}` overrides how Argo CD reads the folder"));
        } else if self.check_content(&path, rules, listing)? {
            self.add_manifest(&path, path.clone(), rules, listing);
        }

        Ok(())
    }

    /// Returns whether the content of a file lets the controller apply it, and records an ambiguous content.
    fn check_content(
        &self,
        path: &RepoPath,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) -> anyhow::Result<bool> {
        // Flux lists every YAML file, and fails on one that is not a manifest.
        let is_ignored = self.is_ignored(path, rules);
        if rules.is_flux() && !is_ignored {
            return Ok(true);
        }

        let file = ManifestFile::inspect(self.scan.files, path)?;
        if rules.is_argo() {
            // Argo CD skips unrelated YAML, and fails on unrelated JSON.
            let is_unrelated = file.content == Content::Other && extension(path.as_str()) != "json";
            return Ok(!file.is_skipped_by_argo && !is_unrelated);
        }

        let is_direct = path.parent() == *rules.folder && !is_ignored;
        match file.content {
            Content::Objects if file.is_skipped_by_argo => {
                listing.mark_ambiguous(format!(
                    "`{path}` has a comment that makes Argo CD skip it, but not Flux"
                ));
                Ok(true)
            }
            Content::Objects => Ok(true),
            Content::Empty => Ok(is_direct),
            Content::Other => {
                if is_direct {
                    listing.mark_ambiguous(format!("`{path}` is not a Kubernetes manifest"));
                }
                Ok(false)
            }
        }
    }

    /// Adds `resource`, which is either `file` or, if `file` is a kustomization, its folder.
    fn add_manifest(
        &self,
        file: &RepoPath,
        resource: RepoPath,
        rules: &FolderRules<'_>,
        listing: &mut Listing,
    ) {
        if self.is_ignored(file, rules) {
            listing.mark_ambiguous(describe_ignored(file));
        }

        if rules.scope.is_none() && file.parent() != *rules.folder {
            listing.mark_ambiguous(format!(
                "`{file}` is in a subfolder, which Flux applies and Argo CD by default does not"
            ));
            listing.possible_manifests.insert(resource);
        } else {
            listing.manifests.insert(resource);
        }
    }

    fn is_ignored(&self, file: &RepoPath, rules: &FolderRules<'_>) -> bool {
        !rules.is_argo()
            && (is_ignored_by_default(file) || self.ignore.excludes(file, &rules.source_rules))
    }

    /// Returns a reason for ambiguity if the folder is a Helm chart or holds its templates.
    fn check_chart(&self, rules: &FolderRules<'_>) -> Option<String> {
        let folder = rules.folder;
        let enclosing = folder.ancestors().chain([folder.clone()]);
        let templates =
            enclosing.filter(|folder| rules.scope.is_none() && folder.name() == "templates");
        let chart_folders = templates
            .map(|folder| folder.parent())
            .chain([folder.clone()]);

        let mut charts = chart_folders.filter_map(|folder| folder.join("Chart.yaml").ok());
        let chart = charts.find(|chart| self.scan.entries.contains_key(chart.as_str()))?;
        Some(format!("`{chart}` makes the folder part of a Helm chart"))
    }
}

/// Returns a reason for ambiguity if a file filter or plugin in the Application decides which files are applied.
fn check_settings(deployment: &Deployment) -> Option<String> {
    let claim = &deployment.claim;
    let plugin = argo::sources(&claim.owner.manifest["spec"])
        .into_iter()
        .find(|(_, source)| source["path"] == claim.path.as_str() && source["plugin"].is_object());

    let field = claim
        .narrowed_by
        .clone()
        .or_else(|| plugin.map(|(field, _)| format!("{field}.plugin")))?;
    Some(format!(
        "`{field}` in `{}` decides which files are applied",
        claim.owner.file
    ))
}

fn describe_ignored(file: &RepoPath) -> String {
    format!("`{file}` matches an ignore rule of Flux (`.sourceignore`, `spec.ignore` or a default)")
}
