//! Detects the kustomize version that deploys a repository, from the Flux or Argo CD image in its
//! manifests.

use std::sync::LazyLock;

use leeward_kustomize::encoding::lossy_text;
use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::{ReadError, Version};
use regex::Regex;

use super::built::BuildTask;

/// Returns `None` if the repository has no controller image, or several with different kustomize
/// versions.
pub(super) fn detect(task: &BuildTask) -> Result<Option<Version>, ReadError> {
    // A local build sees the whole file system, so search only the enclosing Git work tree.
    let mut top = task.root.as_str();
    while !top.is_empty() && task.files.entry(&format!("{top}/.git"))?.is_none() {
        top = top.rsplit_once('/').map_or("", |(parent, _)| parent);
    }
    // No `.git` was found. In a Git tree that is normal, but locally it would mean searching `/`.
    if top.is_empty() && task.is_local {
        Ok(None)
    } else {
        detect_in_folder(task.files, top)
    }
}

fn detect_in_folder(files: &dyn Files, top: &str) -> Result<Option<Version>, ReadError> {
    let mut versions = Vec::new();
    let mut folders = vec![top.to_owned()];
    while let Some(folder) = folders.pop() {
        for (name, entry) in files.list(&folder)? {
            let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
            let path = if folder.is_empty() {
                name.clone()
            } else {
                format!("{folder}/{name}")
            };

            match entry {
                // Skip `.git` and bare repositories such as `name.git`.
                Entry::Folder if extension != "git" => folders.push(path),
                Entry::File { .. } if matches!(extension, "yaml" | "yml") => {
                    versions.extend(versions_in(&lossy_text(&files.read(&path)?)));
                }
                _ => {}
            }
        }
    }

    // Exactly one version remains if all are equal.
    versions.dedup();
    Ok(if let [version] = versions[..] {
        Some(version)
    } else {
        None
    })
}

/// Returns the kustomize version of each controller image in `text`.
fn versions_in(text: &str) -> Vec<Version> {
    static IMAGE: LazyLock<Regex> = LazyLock::new(|| {
        let controller = "(?<controller>fluxcd/kustomize-controller|argoproj/argocd)";
        Regex::new(&format!(
            r"{controller}:v(?<major>[0-9]+)\.(?<minor>[0-9]+)"
        ))
        .expect("the pattern is constant")
    });
    let version = |image: regex::Captures<'_>| {
        let major = image["major"].parse().ok()?;
        let minor = image["minor"].parse().ok()?;
        if image["controller"].starts_with("fluxcd") {
            Some(version_in_flux(major, minor))
        } else {
            Some(version_in_argo_cd(major, minor))
        }
    };

    IMAGE.captures_iter(text).filter_map(version).collect()
}

/// Returns the kustomize version in a release of Flux's kustomize-controller.
fn version_in_flux(major: u32, minor: u32) -> Version {
    match (major, minor) {
        release if release >= (1, 8) => Version::V5_8_1,
        (1, 7) => Version::V5_7,
        _ => Version::V5_6,
    }
}

/// Returns the kustomize version in a release of Argo CD.
fn version_in_argo_cd(major: u32, minor: u32) -> Version {
    match (major, minor) {
        release if release >= (3, 6) => Version::V5_8_3,
        (3, 3..=5) => Version::V5_8_1,
        (3, 2) => Version::V5_7,
        _ => Version::V5_6,
    }
}

#[cfg(test)]
mod tests {
    use leeward_kustomize::Memory;

    use super::*;

    #[test]
    fn detects_the_version_if_all_controller_images_agree() {
        let detect_in =
            |files: [(&str, &str); 2]| detect_in_folder(&Memory::from(files), "").unwrap();
        let flux = (
            "clusters/a/gotk.yaml",
            "image: ghcr.io/fluxcd/kustomize-controller:v1.7.3",
        );

        // Only YAML files count.
        assert_eq!(
            detect_in([flux, ("notes.txt", "quay.io/argoproj/argocd:v3.6.4")]),
            Some(Version::V5_7)
        );
        // Both controllers contain kustomize 5.7.
        assert_eq!(
            detect_in([
                flux,
                ("argocd.yml", "image: quay.io/argoproj/argocd:v3.2.1")
            ]),
            Some(Version::V5_7)
        );
        // The controllers disagree.
        assert_eq!(
            detect_in([
                flux,
                ("argocd.yml", "image: quay.io/argoproj/argocd:v3.6.4")
            ]),
            None
        );
        assert_eq!(
            detect_in([("a.yaml", ""), ("b.yaml", "image: argoproj/argocd:v2.14.0")]),
            Some(Version::V5_6)
        );
    }
}
