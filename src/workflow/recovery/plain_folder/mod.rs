//! Builds plain roots: deployed folders that have manifests but no kustomization.
//!
//! A recovery needs a kustomization to include its patch. This module creates one ("converts" the
//! root), provided that this changes none of the deployed objects.

pub(super) mod cleanup;
mod objects;

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_core::discovery::kustomization::find_in_folder;
use leeward_core::discovery::{BuildSettings, IndexedTree, Root, find_incident_files, resolve};
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::object::RESTORE_KIND;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::restrict::Restrictor;

use super::base::PlanContext;
use crate::state::changes::{FileChanges, with_changes};
use crate::state::deployment::render_kustomization;
use objects::PlainObjects;

/// Builds roots from the files of a proposal's branch, where a cleanup may have removed their
/// kustomizations.
pub(crate) fn build_branch_roots<'a>(
    files: &dyn Files,
    roots: impl Iterator<Item = &'a Root> + Clone,
    remotes: &[String],
    builder: &Builder,
) -> anyhow::Result<Vec<BuildOutput>> {
    let is_plain = |root: &Root| {
        !root.is_values_file() && matches!(find_in_folder(files, &root.path), Ok(None))
    };
    // Indexing the whole tree is needed only to list the manifests of plain roots.
    let paths;
    let index = if roots.clone().any(is_plain) {
        paths = list_paths(files, &RepoPath::default())?;
        Some(IndexedTree::read(files, &paths, remotes)?)
    } else {
        None
    };

    let build_root = |root: &Root| match &index {
        Some(index) if is_plain(root) => {
            let plain = Root {
                restrictor: root.restrictor,
                ..index.list_plain_root(&root.path)?
            };
            Ok(convert_root(files, &plain, builder)?.built)
        }
        _ => builder.build_root(files, root, Extent::Whole),
    };

    roots.map(build_root).collect()
}

/// Returns every file, link and submodule below a folder, sorted by path.
pub(crate) fn list_paths(
    files: &dyn Files,
    top: &RepoPath,
) -> anyhow::Result<Vec<(String, Entry)>> {
    let mut paths = Vec::new();
    let mut folders = vec![top.as_str().to_owned()];

    while let Some(folder) = folders.pop() {
        for (name, entry) in files.list(&folder)? {
            let path = if folder.is_empty() {
                name
            } else {
                format!("{folder}/{name}")
            };
            match entry {
                Entry::Folder => folders.push(path),
                entry => paths.push((path, entry)),
            }
        }
    }

    paths.sort_by(|(left, _), (right, _)| left.cmp(right));
    Ok(paths)
}

/// A new kustomization that builds exactly the objects in the manifests of a plain root.
pub(crate) struct Conversion {
    pub(crate) changes: FileChanges,
    pub(crate) built: BuildOutput,
}

/// Creates the kustomization of a plain root, and compares its build with the manifests themselves.
///
/// # Errors
/// Refuses an ambiguous folder, and one in which a kustomization would add, drop or change an
/// object.
pub(crate) fn convert_root(
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Result<Conversion> {
    let root = &root.without_restores(files);
    if let Some(refusal) = root.conversion_refusal() {
        return Err(refusal.into());
    }
    check_links(files, root)?;

    let before = PlainObjects::read(files, root, builder)?;
    let changes = render_kustomization(root, &root.manifests)?;
    let built = builder.build(
        &with_changes(files, &changes),
        &root.path,
        root.restrictor,
        Extent::Whole,
    )?;

    let mut object_ids = built.objects.iter().map(|built| &built.object.id);
    if let (None, Some(restore)) = (&root.owner, object_ids.find(|id| id.kind == RESTORE_KIND)) {
        let message = format!(
            "a kustomization in `{}` would deploy `{restore}`, which erases the cluster's data",
            root.path
        );
        return Err(refused(message)
            .hint("move the Restore into a file of its own")
            .into());
    }

    if let Some(difference) = before.compare(&built) {
        return Err(difference.to_refusal(&root.path).into());
    }

    // The comparison above left out the owner's build settings, because they apply with or without
    // a kustomization. If there are any, build again with them.
    let converted = with_changes(files, &changes);
    let built = if BuildSettings::of_root(files, root)?.is_empty() {
        built
    } else {
        builder.build_root(&converted, root, Extent::Whole)?
    };
    Ok(Conversion { changes, built })
}

/// Refuses a plain root with an open incident in a subfolder. Once a kustomization includes that
/// subfolder, it is no longer a root, and the incident could not reach its next stage.
pub(crate) fn check_nested_incidents(files: &dyn Files, root: &Root) -> anyhow::Result<()> {
    let is_folder = |path: &RepoPath| {
        files
            .entry(path.as_str())
            .map(|entry| entry == Some(Entry::Folder))
    };

    // Besides files, `manifests` lists the subfolders that have a kustomization.
    for subfolder in &root.manifests {
        let overlays = subfolder.join("recovery")?;
        if is_folder(subfolder)?
            && is_folder(&overlays)?
            && !find_incident_files(files, &list_paths(files, &overlays)?)?.is_empty()
        {
            let folder = &root.path;
            let message = format!(
                "a kustomization in `{folder}` would block the incident that is open in `{subfolder}`"
            );
            let hint = format!(
                "move the cluster's manifest into a new subfolder of `{folder}` with a kustomization.yaml that lists it"
            );
            return Err(refused(message).hint(hint).into());
        }
    }

    Ok(())
}

/// Refuses a link that Argo CD follows in a plain folder and that its kustomize would reject.
fn check_links(files: &dyn Files, root: &Root) -> anyhow::Result<()> {
    if root.restrictor == Restrictor::None {
        return Ok(());
    }

    for path in &root.manifests {
        if matches!(files.entry(path.as_str())?, Some(Entry::Link { .. }))
            && let Some(target) = resolve(files, path)?
            && !target.real.is_in(&root.path)
        {
            let message = format!(
                "`{path}` links to a file outside `{}`, which a kustomization cannot read",
                root.path
            );
            return Err(refused(message)
                .hint(format!("replace `{path}` with a copy of `{}`", target.real))
                .into());
        }
    }

    Ok(())
}

/// Returns whether an error is about the content of a folder, and not a failure to read or build.
pub(crate) fn is_refusal(error: &anyhow::Error) -> bool {
    kind_of(error) == FailureKind::Refused
}

/// Tells the approver how the new kustomizations among `changes` affect the way in which their
/// folders are deployed.
pub(crate) fn describe_conversions(state: &PlanContext, changes: &FileChanges) -> Vec<Finding> {
    let created = state
        .created_kustomizations
        .keys()
        .filter(|file| changes.contains_key(file));
    let roots = created.filter_map(|file| state.roots.get(&file.parent()));
    roots
        .flat_map(|built| describe_conversion(state.files, &built.root))
        .collect()
}

fn describe_conversion(files: &dyn Files, root: &Root) -> Vec<Finding> {
    let folder = &root.path;
    let message = format!(
        "`{folder}` gets a kustomization that lists its manifests: \
         until cleanup, a manifest that is added, renamed or removed there needs the same change in `resources`"
    );
    let mut findings = vec![Finding::warn(ids::KUSTOMIZATION_CREATED, message)];

    for file in root.find_restore_manifests(files) {
        let message = format!(
            "the new kustomization leaves out `{file}`, because applying a Restore erases the cluster's data"
        );
        findings.push(Finding::warn(ids::KUSTOMIZATION_CREATED, message));
    }

    if let (None, Some(file)) = (&root.owner, root.find_json_manifests().next()) {
        let message = format!(
            "JSON manifests such as `{file}` are listed too: if Flux deploys `{folder}`, it skips them today"
        );
        findings.push(Finding::warn(ids::CONTROLLER_ASSUMED, message));
    }

    findings
}
