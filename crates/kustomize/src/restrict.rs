//! kustomize's `--load-restrictor`: whether a kustomization may refer to files outside its folder.

use std::fmt;

/// The files that a kustomization may refer to. Folders are never restricted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Restrictor {
    /// Files in its own folder and below. This is the default of kustomize and Argo CD.
    #[default]
    RootOnly,
    /// Files anywhere in the tree, as Flux does.
    None,
}

impl fmt::Display for Restrictor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::RootOnly => "root-only",
            Self::None => "none",
        })
    }
}
