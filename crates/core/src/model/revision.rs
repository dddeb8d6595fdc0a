//! The Git revision that Flux or Argo CD follows.

use serde_json::Value;

/// The branch that a Flux `GitRepository` follows if it has no `spec.ref`.
const FLUX_DEFAULT: &str = "master";

/// The branch, tag or commit that a controller deploys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Revision {
    /// The branch that is the remote's default.
    Default,
    Branch(String),
    /// An Argo CD revision that may be a branch, a tag or an abbreviated commit.
    Named(String),
    /// A description of a tag, version range or commit, which a merge does not move.
    Fixed(String),
}

/// The repository and revision that a controller follows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FollowedSource {
    /// The URL of the repository.
    pub(crate) address: Option<String>,
    pub(crate) revision: Revision,
}

impl Revision {
    /// Returns whether the controller is known to follow something other than `branch`.
    ///
    /// `is_default` says whether `branch` is the remote's default branch. For both arguments,
    /// `None` means unknown, which does not count as a difference.
    pub(crate) fn differs_from(&self, branch: Option<&str>, is_default: Option<bool>) -> bool {
        match self {
            Self::Fixed(_) => true,
            Self::Default => is_default == Some(false),
            Self::Branch(name) | Self::Named(name) => branch.is_some_and(|branch| name != branch),
        }
    }

    /// Describes the revision for a message.
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::Fixed(description) => description.clone(),
            Self::Default => "the default branch of its repository".to_owned(),
            Self::Branch(name) => format!("the branch `{name}`"),
            Self::Named(name) => format!("`{name}`"),
        }
    }

    /// Parses a full reference name, such as `refs/heads/main`.
    fn from_reference(name: &str) -> Self {
        match name.strip_prefix("refs/heads/") {
            Some(branch) => Self::Branch(branch.to_owned()),
            None => Self::Fixed(format!("the reference `{name}`")),
        }
    }

    /// Parses `targetRevision` of an Argo CD source.
    pub(crate) fn from_argo_target(target: Option<&str>) -> Self {
        let is_commit =
            |text: &str| text.len() == 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        match target {
            None | Some("" | "HEAD") => Self::Default,
            Some(name) if name.starts_with("refs/") => Self::from_reference(name),
            Some(commit) if is_commit(commit) => Self::Fixed(format!("the commit `{commit}`")),
            Some(name) => Self::Named(name.to_owned()),
        }
    }

    /// Parses `spec.ref` of a `GitRepository`, in Flux's order of precedence.
    pub(crate) fn from_flux_ref(reference: &Value) -> Self {
        let text = |name: &str| {
            reference
                .get(name)
                .and_then(Value::as_str)
                .filter(|text| !text.is_empty())
        };
        if let Some(commit) = text("commit") {
            return Self::Fixed(format!("the commit `{commit}`"));
        }
        if let Some(name) = text("name") {
            return Self::from_reference(name);
        }
        if let Some(range) = text("semver") {
            return Self::Fixed(format!("the tags of `{range}`"));
        }
        if let Some(tag) = text("tag") {
            return Self::Fixed(format!("the tag `{tag}`"));
        }

        Self::Branch(text("branch").unwrap_or(FLUX_DEFAULT).to_owned())
    }
}
