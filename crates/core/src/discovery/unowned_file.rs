//! Decides whether a file that no known owner builds may be deployed anyway.
//!
//! Such a file is undeployed only if every owner could be followed. Otherwise it may be deployed, and
//! must not be reported as having no effect.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Files;

use super::Deployers;
use super::config_objects::common_depth;
use super::kustomization::{self, Kustomization};
use super::manifest_file::{Content, ManifestFile};
use super::resolve::read_build_input;
use super::scan::has_yaml_or_json_name;
use crate::model::name::and_more;
use crate::model::path::RepoPath;

/// How a file may reach a cluster although no known owner builds it.
///
/// `source` is the folder of the kustomization that shows the file's effect, or the file itself.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnownedFile {
    /// It belongs to the entry point of a site, which something outside Git applies.
    Bootstrap { source: RepoPath },
    /// An owner that could not be followed may deploy it. `source` is `None` if it cannot be built
    /// by itself.
    Unsure {
        source: Option<RepoPath>,
        reason: String,
    },
    /// These Applications pass it to Helm as values.
    Values { owners: BTreeSet<String> },
    /// It is part of a chart that these Applications render.
    Chart { owners: BTreeSet<String> },
}

impl Deployers {
    /// Classifies a file that no root reads. `readers` are the kustomizations whose builds read it.
    /// Returns `None` if nothing deploys the file.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn classify_unowned(
        &self,
        files: &dyn Files,
        file: &RepoPath,
        readers: &BTreeSet<RepoPath>,
    ) -> anyhow::Result<Option<UnownedFile>> {
        if let Some(input) = self.classify_chart_input(file) {
            return Ok(Some(input));
        }
        if let Some(folder) = readers.intersection(&self.entry_points).next() {
            let source = folder.clone();
            return Ok(Some(UnownedFile::Bootstrap { source }));
        }

        let is_in_chart = is_in_chart(files, file)?;
        let is_manifest = readers.is_empty()
            && !is_in_chart
            && has_yaml_or_json_name(file.as_str())
            && ManifestFile::inspect(files, file)?.content == Content::Objects;
        let is_standalone = is_manifest
            && !matches!(
                kustomization::find_in_folder(files, &file.parent()),
                Ok(Some(_))
            );

        // Whatever applies one file of a folder without a kustomization probably applies them all.
        let is_beside_entry_point = self.entry_points.iter().any(|entry_point| {
            has_yaml_or_json_name(entry_point.as_str()) && entry_point.parent() == file.parent()
        });
        if self.entry_points.contains(file) || (is_standalone && is_beside_entry_point) {
            let source = file.clone();
            return Ok(Some(UnownedFile::Bootstrap { source }));
        }

        let Some(reason) = self.describe_unfollowed(file) else {
            return Ok(None);
        };
        let source = if is_standalone {
            Some(file.clone())
        } else if !readers.is_empty() || is_in_chart {
            find_nearest(files, file, readers)
        } else {
            return Ok(None);
        };
        Ok(Some(UnownedFile::Unsure { source, reason }))
    }

    /// Returns how Applications pass `file` to Helm, if any does.
    fn classify_chart_input(&self, file: &RepoPath) -> Option<UnownedFile> {
        let list_owners = |is_values: bool| {
            let inputs = self.chart_inputs.iter();
            let owners: BTreeSet<String> = inputs
                .filter(|input| input.is_values == is_values && input.covers(file))
                .map(|input| input.owner.clone())
                .collect();
            (!owners.is_empty()).then_some(owners)
        };

        list_owners(true)
            .map(|owners| UnownedFile::Values { owners })
            .or_else(|| list_owners(false).map(|owners| UnownedFile::Chart { owners }))
    }

    /// Names the likeliest owner of `file` among those that could not be followed, and counts the others.
    fn describe_unfollowed(&self, file: &RepoPath) -> Option<String> {
        let unfollowed = (self.unfollowed.iter()).map(|(path, reason)| (path, reason.as_str()));
        let dormant = (self.dormant_entry_points.iter())
            .map(|path| (path, "no kustomization of its site includes it"));
        let reasons: BTreeMap<&RepoPath, &str> = unfollowed.chain(dormant).collect();

        let owners = reasons.iter().rev();
        let (owner_file, reason) = owners
            .max_by_key(|(other, _)| (self.may_deploy(other, file), common_depth(other, file)))?;
        let others = and_more(reasons.len() - 1);
        Some(format!(
            "leeward cannot tell what `{owner_file}` deploys ({reason}){others}"
        ))
    }
}

fn is_in_chart(files: &dyn Files, file: &RepoPath) -> anyhow::Result<bool> {
    for folder in file.ancestors() {
        if files.entry(folder.join("Chart.yaml")?.as_str())?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the reader that is nearest to `file` and is not a Component.
fn find_nearest(
    files: &dyn Files,
    file: &RepoPath,
    readers: &BTreeSet<RepoPath>,
) -> Option<RepoPath> {
    let is_component = |folder: &RepoPath| {
        let Ok(Some(file)) = kustomization::find_in_folder(files, folder) else {
            return false;
        };
        read_build_input(files, &file)
            .and_then(|bytes| Kustomization::parse(&file, &bytes))
            .is_ok_and(|parsed| parsed.is_component())
    };

    let candidates = readers.iter().rev().filter(|folder| !is_component(folder));
    let nearest = candidates.max_by_key(|folder| (common_depth(folder, file), file.is_in(folder)));
    nearest.cloned()
}
