//! Builds one kustomization, from the file system or from a Git revision.
//!
//! The builder knows only paths that are relative to the top of a repository. For a local folder,
//! `/` serves as that top: `/tmp/app` is built as `tmp/app`, and messages get the slash back.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::builder::{Builder, Extent, LocalFiles};
use leeward_adapters::errors::with_hint;
use leeward_core::failure::{Failure, hint_of, kind_of, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};
use leeward_kustomize::files::Files;
use leeward_kustomize::restrict::Restrictor;

use crate::state::deployment::may_be_restricted;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};

pub(crate) struct BuildRequest<'a> {
    /// The folder to build: a path in the repository if `repository.base` is set, and otherwise on
    /// the file system.
    pub(crate) folder: &'a Path,
    pub(crate) repository: RepositoryOptions,
    pub(crate) restrictor: Restrictor,
    pub(crate) build: BuildOptions,
}

pub(crate) struct BuildReport {
    /// The objects as `kustomize build` prints them.
    pub(crate) yaml: String,
    /// Notes about the kustomize implementation that was used.
    pub(crate) notes: Vec<String>,
}

pub(crate) fn run(request: &BuildRequest<'_>) -> anyhow::Result<BuildReport> {
    let workspace = Workspace::new(&request.repository, request.build);
    if request.repository.base.is_some() {
        build_revision(&workspace, request)
    } else {
        build_local_folder(&workspace, request)
    }
}

fn build_revision(
    workspace: &Workspace,
    request: &BuildRequest<'_>,
) -> anyhow::Result<BuildReport> {
    let tree = workspace.base()?.tree()?;
    let root =
        RepoPath::parse(to_utf8(request.folder)?).with_context(|| error_context(request.folder))?;

    let builder = workspace.builder().with_optional_charts(false);
    let built = (builder.build(&tree, &root, request.restrictor, Extent::Whole))
        .map_err(|error| suggest_restrictor(error, &tree, &root, request, &builder))?;
    Ok(BuildReport {
        yaml: built.text,
        notes: builder.notes(),
    })
}

/// Suggests `--load-restrictor none` if `root` builds with it.
fn suggest_restrictor(
    error: anyhow::Error,
    files: &dyn Files,
    root: &RepoPath,
    request: &BuildRequest<'_>,
    builder: &Builder,
) -> anyhow::Error {
    let needs_outside_files = may_be_restricted(request.restrictor, &error)
        && builder
            .build(files, root, Restrictor::None, Extent::Whole)
            .is_ok();
    if !needs_outside_files {
        return error;
    }
    with_hint(&error, Hint::flag(Flag::LOAD_RESTRICTOR, "none"))
}

fn build_local_folder(
    workspace: &Workspace,
    request: &BuildRequest<'_>,
) -> anyhow::Result<BuildReport> {
    let root = resolve_folder(request.folder).with_context(|| error_context(request.folder))?;

    let builder = workspace
        .local_builder()
        .with_local_folder(format!("/{root}"));
    let built = builder
        .build(&LocalFiles, &root, request.restrictor, Extent::Whole)
        .map_err(|error| with_absolute_paths(&error, &root))
        .map_err(|error| suggest_restrictor(error, &LocalFiles, &root, request, &builder))?;
    let notes = builder
        .notes()
        .iter()
        .map(|note| restore_leading_slashes(note, &root))
        .collect();

    Ok(BuildReport {
        yaml: built.text,
        notes,
    })
}

fn error_context(dir: &Path) -> String {
    format!("failed to build `{}`", dir.display())
}

/// Returns the canonical path of `dir` relative to `/`, which the builder treats as the top of a
/// repository.
fn resolve_folder(dir: &Path) -> anyhow::Result<RepoPath> {
    let list_parent = || SuggestedCommand::program("ls").operand(existing_parent(dir).display());
    let canonical = dir.canonicalize().map_err(|error| match error.kind() {
        ErrorKind::NotFound => refused("no such folder").hint(list_parent()),
        ErrorKind::NotADirectory => refused("a file is not a folder").hint(list_parent()),
        kind => refused(kind.to_string()),
    })?;
    if !canonical.is_dir() {
        let build_parent =
            SuggestedCommand::leeward(Subcommand::Build).operand(existing_parent(dir).display());
        return Err(refused("it is not a folder").hint(build_parent).into());
    }

    Ok(RepoPath::parse(
        to_utf8(&canonical)?.trim_start_matches('/'),
    )?)
}

fn existing_parent(path: &Path) -> &Path {
    path.ancestors()
        .skip(1)
        .find(|parent| parent.is_dir())
        .unwrap_or(Path::new("."))
}

fn to_utf8(path: &Path) -> anyhow::Result<&str> {
    let not_utf8 = || {
        refused(format!(
            "path `{}` is not UTF-8",
            path.as_os_str().as_encoded_bytes().escape_ascii()
        ))
    };
    Ok(path.to_str().ok_or_else(not_utf8)?)
}

/// Applies [`restore_leading_slashes`] to each message in an error chain.
fn with_absolute_paths(error: &anyhow::Error, root: &RepoPath) -> anyhow::Error {
    let mut causes: Vec<String> = error
        .chain()
        .map(|cause| restore_leading_slashes(&cause.to_string(), root))
        .collect();

    // Rebuild the chain from the innermost cause outwards.
    let message = causes.pop().unwrap_or_default();
    let failure = Failure {
        kind: kind_of(error),
        message,
        hint: hint_of(error).cloned(),
    };

    causes
        .into_iter()
        .rev()
        .fold(failure.into(), anyhow::Error::context)
}

/// Makes the paths in a builder's message absolute. A word counts as a path if it starts with the
/// same folders as `root`.
fn restore_leading_slashes(text: &str, root: &RepoPath) -> String {
    let segments: Vec<&str> = root.as_str().split('/').collect();
    // Compare at most two leading folders, and stop above the root where possible, so that the
    // root's siblings match too: `tmp/base` for the root `tmp/app`.
    let prefix = match segments.as_slice() {
        [first, second, _, ..] => format!("{first}/{second}/"),
        [first, _] => format!("{first}/"),
        _ => root.to_string(),
    };
    let mut result = String::with_capacity(text.len());

    for (index, c) in text.char_indices() {
        let is_inside_path = result.ends_with(|c: char| c.is_alphanumeric() || "/._-".contains(c));
        if !is_inside_path && !root.as_str().is_empty() && text[index..].starts_with(&prefix) {
            result.push('/');
        }
        result.push(c);
    }

    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_near_the_root_get_a_leading_slash() {
        for (root, text, expected) in [
            (
                "tmp/x",
                "failed to build `tmp/x`",
                "failed to build `/tmp/x`",
            ),
            (
                "tmp/x",
                "`tmp/base/a.yaml` is 'tmp/x/b'",
                "`/tmp/base/a.yaml` is '/tmp/x/b'",
            ),
            (
                "home/u/r",
                "lstat home/u/s: home/v, ../home/u/s, /home/u/r",
                "lstat /home/u/s: home/v, ../home/u/s, /home/u/r",
            ),
            ("x", "failed to build `x`", "failed to build `/x`"),
            ("", "failed to build ``", "failed to build ``"),
        ] {
            assert_eq!(
                restore_leading_slashes(text, &RepoPath::parse(root).unwrap()),
                expected
            );
        }
    }
}
