//! Which repository a controller deploys from. Compares the address of an object's source with those of this repository's
//! remotes. Must never take another repository for this one where the addresses tell them apart.

use serde_json::Value;

use super::flux::text_field;
use super::owners::DeployClaim;
use crate::model::git_address::GitAddress;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::url::without_user;

/// The API group of Flux' sources.
const GROUP: &str = "source.toolkit.fluxcd.io";
/// The source that `flux bootstrap` makes: the repository that it writes to.
const BOOTSTRAP: &str = "flux-system";

/// What a controller's object deploys from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DeploySource {
    /// The kind of the source object; empty for an address in place.
    kind: String,
    /// Its namespace, as far as it is written.
    namespace: Option<String>,
    /// Its name, or the address.
    name: String,
    /// Its addresses that can be compared, as far as this tree tells.
    repositories: Vec<GitAddress>,
}

/// Whether a source is this repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Belonging {
    ThisRepository,
    /// It may be; why that is not known.
    Assumed(&'static str),
}

impl DeploySource {
    /// Returns what `spec.sourceRef` of a Flux Kustomization names.
    pub(super) fn of_flux(reference: &Value, namespace: Option<&str>) -> Self {
        Self {
            kind: text_field(reference, "kind").unwrap_or_default(),
            namespace: text_field(reference, "namespace").or_else(|| namespace.map(str::to_owned)),
            name: text_field(reference, "name").unwrap_or_default(),
            repositories: Vec::new(),
        }
    }

    /// Returns the repository of a source of an Application.
    pub(super) fn of_argo(source: &Value) -> Self {
        let name = text_field(source, "repoURL").unwrap_or_default();
        Self { repositories: GitAddress::parse(&name).into_iter().collect(), name, ..Self::default() }
    }

    /// Returns whether an object says the address of a source. Only git has addresses that can be compared: an artifact or a
    /// bucket can be filled from any repository.
    pub(super) fn is_told_by(object: &Object) -> bool {
        object.id.group == GROUP && object.id.kind == "GitRepository"
    }

    /// Takes the address of such an object when it is the one that is named.
    pub(super) fn learn(&mut self, object: &Object) {
        if self.refers_to(object) {
            self.repositories.extend(object.text("/spec/url").and_then(GitAddress::parse));
        }
    }

    /// Returns whether this is a reference to a source object.
    pub(super) fn refers_to(&self, object: &Object) -> bool {
        let is_here =
            self.namespace.is_none() || object.id.namespace.is_none() || self.namespace == object.id.namespace;
        is_here && self.kind == object.id.kind && self.name == object.id.name
    }

    /// Returns whether both get the same files, whatever they are called.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self == other || self.is_one_of(&other.repositories)
    }

    fn is_one_of(&self, repositories: &[GitAddress]) -> bool {
        self.repositories.iter().any(|one| repositories.iter().any(|other| one.is_same_repository(other)))
    }

    /// Returns whether this is what `flux bootstrap` made.
    fn is_bootstrap(&self) -> bool {
        self.kind == "GitRepository" && self.name == BOOTSTRAP
    }

    /// Returns what people call it.
    pub(super) fn shown(&self) -> String {
        match &self.namespace {
            _ if self.kind.is_empty() => without_user(&self.name).into_owned(),
            Some(namespace) => format!("{} {namespace}/{}", self.kind, self.name),
            None => format!("{} {}", self.kind, self.name),
        }
    }
}

/// The addresses of this repository.
pub(super) struct ThisRepository {
    /// The addresses that can be compared.
    pub(super) addresses: Vec<GitAddress>,
    /// Whether a claim deploys from one of them.
    is_deployed: bool,
}

impl ThisRepository {
    /// Returns the addresses of the remotes; those of `flux bootstrap` too where no claim deploys from a remote: this is then
    /// the clone of a fork or a mirror.
    pub(super) fn of(remotes: &[String], claims: &[DeployClaim]) -> Self {
        let addresses = remotes.iter().filter_map(|address| GitAddress::parse(address)).collect();
        let mut this = Self { addresses, is_deployed: false };
        if !claims.iter().any(|claim| this.is(&claim.source)) {
            let made = claims.iter().filter(|claim| claim.source.is_bootstrap());
            this.addresses.extend(made.flat_map(|claim| claim.source.repositories.clone()));
        }
        this.is_deployed = claims.iter().any(|claim| this.is(&claim.source));
        this
    }

    /// Returns whether a source is this repository for sure.
    fn is(&self, source: &DeploySource) -> bool {
        let is_unsaid = source.name.is_empty();
        let is_made_here = source.is_bootstrap() && source.repositories.is_empty();
        is_unsaid || is_made_here || source.is_one_of(&self.addresses)
    }

    /// Returns whether a claim is about this repository; `None` for another one.
    pub(super) fn belonging(&self, claim: &DeployClaim) -> Option<Belonging> {
        if self.is(&claim.source) {
            return Some(Belonging::ThisRepository);
        }
        let theirs = &claim.source.repositories;
        let fits = |same: fn(&GitAddress, &GitAddress) -> bool| {
            theirs.iter().any(|one| self.addresses.iter().any(|other| same(one, other)))
        };
        let is_whole = RepoPath::parse(claim.path.trim_start_matches('/')).is_ok_and(|path| path.as_str().is_empty());
        let why = if theirs.is_empty() {
            "this repository does not say its address"
        } else if self.addresses.is_empty() {
            "there is no remote to compare it with"
        } else if fits(GitAddress::may_be_same_repository) {
            "a remote has the same path on another host"
        } else if self.is_deployed || is_whole && !fits(|one, other| one.name() == other.name()) {
            return None;
        } else {
            "no remote has its address, but nothing else deploys this repository: it may be a fork or a mirror"
        };
        Some(Belonging::Assumed(why))
    }
}
