//! Tells Kubernetes manifests from other YAML and JSON files. Most manifests are recognized without
//! being parsed.

use leeward_kustomize::encoding::lossy_text;
use leeward_kustomize::files::Files;
use leeward_kustomize::read_manifest;

use super::resolve::{PathKind, resolve};
use crate::failure::Failure;
use crate::model::path::RepoPath;

/// The comment that makes Argo CD skip a file in a folder without a kustomization.
const ARGO_SKIP: &str = "+argocd:skip-file-rendering";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// Documents with a top-level `kind`, which count as Kubernetes objects even if they are
    /// malformed.
    Objects,
    /// Only comments and empty documents.
    Empty,
    /// Other data, such as most Helm values.
    Other,
}

pub(super) struct ManifestFile {
    pub(super) content: Content,
    pub(super) is_skipped_by_argo: bool,
}

impl ManifestFile {
    /// Inspects a file, following symbolic links. A link that leads to no file of the repository
    /// has no objects.
    pub(super) fn inspect(files: &dyn Files, path: &RepoPath) -> anyhow::Result<Self> {
        let bytes = match resolve(files, path) {
            Ok(Some(target)) if target.kind == PathKind::File => {
                files.read(target.real.as_str())?
            }
            // A `Failure` only means an unusable link. Any other error is a failed read.
            Err(error) if !error.is::<Failure>() => return Err(error),
            _ => {
                return Ok(Self {
                    content: Content::Other,
                    is_skipped_by_argo: false,
                });
            }
        };

        let text = lossy_text(&bytes);
        Ok(Self {
            content: classify_text(path, &text),
            is_skipped_by_argo: text.contains(ARGO_SKIP),
        })
    }
}

/// Prefers `Objects` if in doubt, because a controller prunes the objects of a file that is left
/// out of a kustomization.
fn classify_text(path: &RepoPath, text: &str) -> Content {
    // This recognizes most manifests without parsing them.
    if text.lines().any(|line| line.starts_with("kind:")) {
        return Content::Objects;
    }

    match read_manifest(path.as_str(), text.as_bytes()) {
        Ok(documents) if documents.is_empty() => Content::Empty,
        Ok(documents)
            if documents
                .iter()
                .any(|document| document.get("kind").is_some()) =>
        {
            Content::Objects
        }
        Err(_) if text.contains("kind") => Content::Objects,
        _ => Content::Other,
    }
}

pub(super) fn extension(path: &str) -> &str {
    path.rsplit_once('.').map_or("", |(_, extension)| extension)
}
