//! Decides whether a Flux or Argo CD object deploys from this repository or from another one, by
//! comparing the URL of its source with the Git remotes.

use serde_json::Value;

use crate::model::flux::SOURCE_GROUP;
use crate::model::git_address::GitAddress;
use crate::model::json_fields::text_field;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::url::without_user;

/// The name of the `GitRepository` that `flux bootstrap` creates for the repository that it writes
/// to.
const BOOTSTRAP_SOURCE: &str = "flux-system";

/// A Flux `sourceRef` or an Argo CD `repoURL`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct DeploySource {
    reference: SourceReference,
    /// The Git URLs found for the source.
    repositories: Vec<GitAddress>,
}

/// The source as the manifest names it. A field is `None` if the manifest leaves it out.
#[derive(Debug, Clone, PartialEq, Eq)]
enum SourceReference {
    Flux {
        kind: Option<String>,
        namespace: Option<String>,
        name: Option<String>,
    },
    ArgoCd {
        url: Option<String>,
    },
}

/// How sure it is that a source is this repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SourceMatch {
    Certain,
    /// The source may be this repository. Holds the reason for the doubt.
    Assumed(&'static str),
}

impl DeploySource {
    /// Reads `spec.sourceRef` of a Flux Kustomization in `namespace`.
    pub(super) fn from_flux(reference: &Value, namespace: Option<&str>) -> Self {
        Self {
            reference: SourceReference::Flux {
                kind: text_field(reference, "kind"),
                namespace: text_field(reference, "namespace")
                    .or_else(|| namespace.map(str::to_owned)),
                name: text_field(reference, "name"),
            },
            repositories: Vec::new(),
        }
    }

    /// Reads one source of an Argo CD Application.
    pub(super) fn from_argo(source: &Value) -> Self {
        let url = text_field(source, "repoURL");
        let address = url.as_deref().and_then(GitAddress::parse);
        Self {
            reference: SourceReference::ArgoCd { url },
            repositories: address.into_iter().collect(),
        }
    }

    /// Returns whether `object` is a Flux `GitRepository`. The URLs of other source kinds cannot be
    /// compared, because an OCI artifact or a bucket can be filled from any repository.
    pub(super) fn is_git_repository(object: &Object) -> bool {
        object.id.group == SOURCE_GROUP && object.id.kind == "GitRepository"
    }

    /// Returns whether the source is a Flux object other than a `GitRepository`.
    pub(super) fn is_artifact(&self) -> bool {
        matches!(
            &self.reference,
            SourceReference::Flux { kind: Some(kind), .. } if kind != "GitRepository"
        )
    }

    /// Records the URL of `object` if this source refers to it.
    pub(super) fn add_url_from(&mut self, object: &Object) {
        if self.refers_to(object) {
            self.repositories
                .extend(object.string_at("/spec/url").and_then(GitAddress::parse));
        }
    }

    /// Returns whether this source is a reference to `object`.
    pub(super) fn refers_to(&self, object: &Object) -> bool {
        let SourceReference::Flux {
            kind,
            namespace,
            name,
        } = &self.reference
        else {
            return false;
        };

        let id = &object.id;
        let namespace_matches =
            namespace.is_none() || id.namespace.is_none() || *namespace == id.namespace;
        namespace_matches
            && kind.as_deref().unwrap_or_default() == id.kind
            && name.as_deref().unwrap_or_default() == id.name
    }

    /// Returns whether both sources are the same repository, even under different names.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self == other || self.is_one_of(&other.repositories)
    }

    fn is_one_of(&self, repositories: &[GitAddress]) -> bool {
        self.repositories.iter().any(|address| {
            repositories
                .iter()
                .any(|other| address.is_same_repository(other))
        })
    }

    /// Returns whether `flux bootstrap` created this source.
    fn is_bootstrap(&self) -> bool {
        match &self.reference {
            SourceReference::Flux { kind, name, .. } => {
                kind.as_deref() == Some("GitRepository")
                    && name.as_deref() == Some(BOOTSTRAP_SOURCE)
            }
            SourceReference::ArgoCd { .. } => false,
        }
    }

    /// Returns the name of the Flux source object, or Argo CD's URL.
    fn name_or_url(&self) -> Option<&str> {
        match &self.reference {
            SourceReference::Flux { name, .. } => name.as_deref(),
            SourceReference::ArgoCd { url } => url.as_deref(),
        }
    }

    /// Returns the name for messages, without any credentials in the URL.
    pub(super) fn display_name(&self) -> String {
        let name = self.name_or_url().unwrap_or_default();
        let SourceReference::Flux {
            kind: Some(kind),
            namespace,
            ..
        } = &self.reference
        else {
            return without_user(name).into_owned();
        };

        match namespace {
            Some(namespace) => format!("{kind} {namespace}/{name}"),
            None => format!("{kind} {name}"),
        }
    }
}

/// The addresses of this repository.
pub(super) struct ThisRepository {
    pub(super) addresses: Vec<GitAddress>,
    /// Whether any Flux or Argo CD object certainly deploys from this repository.
    is_certainly_deployed: bool,
}

impl ThisRepository {
    /// Collects the URLs of the remotes. If nothing is deployed from them, this is a fork or a
    /// mirror, and the URL of the `flux bootstrap` source counts too.
    pub(super) fn new(remotes: &[String], sources: &[&DeploySource]) -> Self {
        let addresses = remotes
            .iter()
            .filter_map(|address| GitAddress::parse(address))
            .collect();
        let mut repository = Self {
            addresses,
            is_certainly_deployed: false,
        };

        if !sources
            .iter()
            .any(|source| repository.is_certain_match(source))
        {
            let bootstrap_sources = sources.iter().filter(|source| source.is_bootstrap());
            repository
                .addresses
                .extend(bootstrap_sources.flat_map(|source| source.repositories.clone()));
        }

        // Check again, because the bootstrap URL may have been added.
        repository.is_certainly_deployed = sources
            .iter()
            .any(|source| repository.is_certain_match(source));
        repository
    }

    fn is_certain_match(&self, source: &DeploySource) -> bool {
        // An object that names no source cannot mean another repository.
        let is_unspecified = source.name_or_url().is_none();
        // `flux bootstrap` points its source at the repository that holds the Flux objects.
        let is_bootstrap_without_url = source.is_bootstrap() && source.repositories.is_empty();
        is_unspecified || is_bootstrap_without_url || source.is_one_of(&self.addresses)
    }

    /// Returns whether an Argo CD `repoURL` may be this repository.
    pub(super) fn may_have_url(&self, url: &str) -> bool {
        let source = DeploySource::from_argo(&serde_json::json!({"repoURL": url}));
        // `folder` is a placeholder. With any path other than the top folder, `source_match` can
        // accept an unknown URL as the upstream of a fork.
        self.source_match(&source, "folder").is_some()
    }

    /// Matches a source, from which `path` is deployed, against this repository. Returns `None` if
    /// it is another repository.
    pub(super) fn source_match(&self, source: &DeploySource, path: &str) -> Option<SourceMatch> {
        if self.is_certain_match(source) {
            return Some(SourceMatch::Certain);
        }

        let source_addresses = &source.repositories;
        let any_pair_matches = |compare: fn(&GitAddress, &GitAddress) -> bool| {
            source_addresses
                .iter()
                .any(|address| self.addresses.iter().any(|other| compare(address, other)))
        };
        let deploys_top_folder =
            RepoPath::parse_deployed(path).is_ok_and(|path| path.as_str().is_empty());
        let has_same_name = any_pair_matches(|address, other| address.name() == other.name());

        // A different address may be the upstream of a fork, unless other objects already use this
        // repository's own address. The name or the path must fit too, and the top folder is no
        // evidence, because every repository has one.
        let may_be_fork = !self.is_certainly_deployed && (has_same_name || !deploys_top_folder);

        let reason = if source_addresses.is_empty() {
            "this repository does not say its address"
        } else if self.addresses.is_empty() {
            "there is no remote to compare it with"
        } else if any_pair_matches(GitAddress::may_be_same_repository) {
            "a remote has the same path on another host"
        } else if may_be_fork {
            "no remote has its address, but nothing else deploys this repository: it may be a fork or a mirror"
        } else {
            return None;
        };

        Some(SourceMatch::Assumed(reason))
    }
}
