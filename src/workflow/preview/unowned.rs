//! Previews the changed files that no known owner builds, but that may reach a cluster.
//!
//! Only their difference in Git is shown, because it is not known where they are applied.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use leeward_adapters::errors::error_messages;
use leeward_core::discovery::{Root, UnownedFile};
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::model::helm::FileDocument;
use leeward_core::model::name::abbreviate_list;
use leeward_core::model::object::Object;
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml;
use leeward_core::preview::RootChange;
use leeward_core::preview::changed_roots::ChangedRoot;
use leeward_kustomize::encoding::lossy_text;
use serde_json::json;

use super::side::Side;
use super::units::{Certainty, Unit};

/// The effect of the changed files that are outside the builds of all known owners.
#[derive(Default)]
pub(super) struct UnownedChanges {
    /// The kustomizations and manifests to build.
    pub(super) units: Vec<Unit>,
    /// The differences in files of Helm values.
    pub(super) values: Vec<ChangedRoot>,
    pub(super) findings: Vec<Finding>,
    /// Whether one of the files may be deployed by an owner for which leeward cannot tell what it
    /// deploys.
    pub(super) has_unsure_file: bool,
    /// The files that the fields above account for.
    pub(super) explained: BTreeSet<RepoPath>,
}

impl UnownedChanges {
    /// `files` are the changed files that no root reads.
    pub(super) fn find(files: &[&RepoPath], base: &Side, head: &Side) -> anyhow::Result<Self> {
        let mut groups: BTreeMap<UnownedFile, Vec<&RepoPath>> = BTreeMap::new();
        for &file in files {
            let class = match head.classify_unowned(file)? {
                Some(class) => Some(class),
                None => base.classify_unowned(file)?,
            };
            if let Some(class) = class {
                groups.entry(class).or_default().push(file);
            }
        }

        let mut changes = Self::default();
        let mut sources = BTreeSet::new();
        for (class, files) in groups {
            changes.explained.extend(files.iter().copied().cloned());
            let names = quote_list(&files);
            match class {
                UnownedFile::Bootstrap { source } => {
                    let message = format!(
                        "nothing in this repository applies `{source}`, where a site starts, so it is not compared with a cluster"
                    );
                    let note = Finding::note(ids::ROOT_UNOWNED, message);
                    changes.findings.push(note);
                    sources.insert(source);
                }
                UnownedFile::Unsure { source, reason } => {
                    let message = format!("{names} may be deployed: {reason}");
                    // A note is enough if all files are inside `source`, whose difference the
                    // preview shows. A file outside it, such as a Component, can change other
                    // folders too, so it gets a warning.
                    let is_shown = |source: &RepoPath| files.iter().all(|file| file.is_in(source));
                    let level = if source.as_ref().is_some_and(is_shown) {
                        Level::Note
                    } else {
                        Level::Warn
                    };
                    changes
                        .findings
                        .push(Finding::new(ids::ROOT_UNSURE, level, message));
                    changes.has_unsure_file = true;
                    sources.extend(source);
                }
                UnownedFile::Chart { owners } => {
                    let message = format!(
                        "the effect of {names} is not known: leeward does not render the chart of {}",
                        quote_list(&owners)
                    );
                    let warning = Finding::warn(ids::ROOT_UNSURE, message);
                    changes.findings.push(warning);
                }
                UnownedFile::Values { owners } => {
                    for file in files {
                        changes.add_values(file, &owners, base, head)?;
                    }
                }
            }
        }

        for source in sources {
            match build_unit(&source, base, head) {
                Ok(unit) => changes.add_unit(unit),
                Err(error) => changes
                    .findings
                    .push(unknown_effect_warning(&source, &error)),
            }
        }
        Ok(changes)
    }

    /// Adds a unit. If a folder loses one manifest and gains another, both go into one unit, so
    /// that renaming a file changes no object.
    fn add_unit(&mut self, unit: Unit) {
        let is_counterpart = |other: &&mut Unit| {
            let has_one_side = |unit: &Unit| unit.before.is_none() || unit.after.is_none();
            other.path == unit.path
                && has_one_side(other)
                && has_one_side(&unit)
                && other.before.is_some() != unit.before.is_some()
        };
        match self.units.iter_mut().find(is_counterpart) {
            Some(other) => {
                other.before = other.before.take().or(unit.before);
                other.after = other.after.take().or(unit.after);
            }
            None => self.units.push(unit),
        }
    }

    /// Adds the difference in a file of values that `owners` pass to Helm.
    fn add_values(
        &mut self,
        file: &RepoPath,
        owners: &BTreeSet<String>,
        base: &Side,
        head: &Side,
    ) -> anyhow::Result<()> {
        let owners = quote_list(owners);
        let (Some(before), Some(after)) = (read_values(base, file)?, read_values(head, file)?)
        else {
            let message = format!("`{file}` has values for {owners}, but is not valid YAML");
            self.findings.push(Finding::warn(ids::ROOT_UNSURE, message));
            return Ok(());
        };
        if before == after {
            return Ok(());
        }

        let message =
            format!("`{file}` has values for {owners}: leeward does not render the chart");
        self.findings
            .push(Finding::warn(ids::NOT_MODELLED, message));

        let root = Root {
            path: file.clone(),
            ..Root::default()
        };
        let built = RootChange {
            path: file.clone(),
            before,
            after,
            in_base: true,
            in_head: true,
        };
        let change = ChangedRoot::new(Some(root.clone()), Some(root), built, Vec::new());
        self.values.extend(change);
        Ok(())
    }
}

/// Warns about each changed file from which owners read variables that leeward cannot read.
pub(super) fn warn_about_secret_variables(files: &BTreeSet<RepoPath>, head: &Side) -> Vec<Finding> {
    let warn = |file: &RepoPath| {
        let readers = quote_list(head.deployers.secret_readers(file)?);
        let message = format!(
            "the objects of {readers} may change too: leeward does not read the variables in `{file}`"
        );
        Some(Finding::warn(ids::ROOT_UNSURE, message))
    };
    files.iter().filter_map(warn).collect()
}

/// Warns that the folder or manifest at `path`, which no owner builds, cannot be built.
pub(super) fn unknown_effect_warning(path: &RepoPath, error: &anyhow::Error) -> Finding {
    let message = format!(
        "the effect of the change in `{path}` is not known: {}",
        error_messages(error).join(": ")
    );
    Finding::warn(ids::ROOT_UNSURE, message)
}

fn quote_list(names: impl IntoIterator<Item = impl Display>) -> String {
    let quoted: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
    abbreviate_list(&quoted)
}

fn build_unit(source: &RepoPath, base: &Side, head: &Side) -> anyhow::Result<Unit> {
    let before = base.unowned_root(source)?;
    let after = head.unowned_root(source)?;
    let root = after.as_ref().or(before.as_ref());
    Ok(Unit {
        path: root.map_or(source, |root| &root.path).clone(),
        before,
        after,
        certainty: Certainty::Unowned,
    })
}

/// Returns each document of a file of values as an object, or `None` if the file does not parse. A
/// missing file has no documents.
fn read_values(side: &Side, file: &RepoPath) -> anyhow::Result<Option<Vec<Object>>> {
    let bytes = side.read_file(file)?.unwrap_or_default();
    let Ok(documents) = yaml::parse_helm_values(&lossy_text(&bytes)) else {
        return Ok(None);
    };

    let objects = documents.into_iter().enumerate().map(|(index, values)| {
        let path = file.clone();
        Object {
            id: FileDocument { path, index }.object_id(),
            // The key keeps values such as `status` from being taken for fields of an object.
            value: json!({"values": values}),
        }
    });
    Ok(Some(objects.collect()))
}
