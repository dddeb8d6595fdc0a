//! Normalized relative paths that cannot point outside the repository.

use std::fmt;

use serde::Serialize;

use crate::failure::{Failure, refused};

/// A `/`-separated path in a Git tree. The top folder is the empty path, which is displayed as `.`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Default)]
pub struct RepoPath(String);

impl RepoPath {
    /// Parses a relative path; `./` and doubled slashes are dropped, `..` is resolved inside the
    /// tree.
    ///
    /// # Errors
    /// Refuses absolute paths, control characters, backslashes and paths that leave the tree.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        Self::default().join(text)
    }

    /// Parses a path of Flux or Argo CD. Even an absolute one starts at the top of the repository.
    pub(crate) fn parse_deployed(text: &str) -> Result<Self, Failure> {
        Self::parse(text.trim_start_matches('/'))
    }

    /// Resolves a path relative to this folder. Fails in the same cases as [`Self::parse`].
    pub fn join(&self, text: &str) -> Result<Self, Failure> {
        if text.starts_with('/') || text.contains('\\') || text.chars().any(char::is_control) {
            return Err(refused(format!(
                "path `{}` is not a path inside the repository",
                text.escape_debug()
            )));
        }

        let mut path = String::with_capacity(self.0.len() + 1 + text.len());
        path.push_str(&self.0);
        for part in text.split('/') {
            match part {
                "" | "." => {}
                ".." if path.is_empty() => {
                    return Err(refused(format!("path `{text}` leaves the repository")));
                }
                ".." => path.truncate(path.rfind('/').unwrap_or(0)),
                name if path.is_empty() => path.push_str(name),
                name => path.extend(["/", name]),
            }
        }

        Ok(Self(path))
    }

    /// Returns the path, which is empty for the top folder.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the parent folder. The top folder is its own parent.
    #[must_use]
    pub fn parent(&self) -> Self {
        Self(
            self.0
                .rsplit_once('/')
                .map_or_else(String::new, |(parent, _)| parent.to_owned()),
        )
    }

    /// Returns all folders that contain this path, starting with its parent.
    pub fn ancestors(&self) -> impl Iterator<Item = Self> {
        std::iter::successors(Some(self.clone()), |path| {
            (!path.0.is_empty()).then(|| path.parent())
        })
        .skip(1)
    }

    /// Returns the last component, which is empty for the top folder.
    pub fn name(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or_default()
    }

    /// Returns whether this path is `folder` or inside it.
    pub fn is_in(&self, folder: &Self) -> bool {
        folder.0.is_empty() || self.0 == folder.0 || self.relative_to(folder).is_some()
    }

    /// Returns the rest of this path after `folder/`.
    pub fn relative_to(&self, folder: &Self) -> Option<&str> {
        if folder.0.is_empty() {
            Some(&self.0)
        } else {
            self.0.strip_prefix(&folder.0)?.strip_prefix('/')
        }
    }
}

impl fmt::Display for RepoPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "." } else { &self.0 })
    }
}

impl fmt::Debug for RepoPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{self}`")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolves_inside_the_tree_and_refuses_to_leave_it() {
        let folder = RepoPath::parse("clusters//prod/./a").unwrap();
        assert_eq!(folder.as_str(), "clusters/prod/a");
        assert_eq!(folder.join("../../base").unwrap().as_str(), "clusters/base");
        assert_eq!(folder.join("../../..").unwrap().to_string(), ".");
        for bad in ["../../../..", "/etc", "a\\b", "a\nb"] {
            assert!(folder.join(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn relative_paths_respect_component_boundaries() {
        let top = RepoPath::default();
        let folder = RepoPath::parse("a/b").unwrap();
        assert_eq!(
            RepoPath::parse("a/b/c").unwrap().relative_to(&folder),
            Some("c")
        );
        assert_eq!(RepoPath::parse("a/bc").unwrap().relative_to(&folder), None);
        assert!(folder.is_in(&top) && folder.is_in(&folder));
        assert_eq!(RepoPath::parse("c").unwrap().relative_to(&top), Some("c"));
    }
}
