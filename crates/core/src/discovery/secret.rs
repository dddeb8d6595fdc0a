//! Finds the file in Git that defines a database cluster's Secret.
//!
//! Namespace and name are not enough: one repository can deploy different Secrets with the same
//! name to several sites (Kubernetes clusters). If Git does not show which one applies, the result
//! is ambiguous.

mod manifests;
mod origin;
mod same_site;
mod sealing;
mod source;
mod tree;

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Entry;

use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use manifests::{CandidateObject, Manifests, SecretPurpose};
use same_site::{SiteMap, SiteRelation, ancestors};
pub(crate) use sealing::Sealing;
pub(crate) use source::{SecretForm, SecretSource};
pub use tree::SecretTree;

/// The result of looking for a Secret in Git.
#[derive(Debug, Clone, PartialEq)]
pub enum SecretLookup {
    /// Git does not define the Secret for this site.
    Absent,
    /// These files or folders define a Secret of that name, and Git does not show which one
    /// applies.
    Ambiguous(Vec<RepoPath>),
    Found(Box<SecretSource>),
}

/// A Secret name, as used by the clusters below one folder.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SecretUse {
    folder: RepoPath,
    secret_name: String,
}

/// The Secrets, secret stores and sealing certificates of a tree.
pub struct SecretSources {
    manifests: Manifests,
    sites: SiteMap,
    /// The clusters that read their storage credentials from each Secret.
    readers: BTreeMap<SecretUse, BTreeSet<ClusterId>>,
    /// The files that may be Sealed Secrets certificates, by folder.
    certificates: BTreeMap<RepoPath, Vec<RepoPath>>,
}

impl SecretSources {
    /// Reads a tree, and builds the roots that define Secrets or stores.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn read(tree: &SecretTree<'_>) -> anyhow::Result<Self> {
        let inputs: Vec<_> = tree
            .roots
            .iter()
            .map(|root| manifests::list_inputs(tree.files, root))
            .collect::<anyhow::Result<_>>()?;

        let mut readers: BTreeMap<_, BTreeSet<ClusterId>> = BTreeMap::new();
        for cluster in tree.clusters {
            for name in cluster
                .backup
                .storages
                .values()
                .filter_map(Storage::credentials_secret)
            {
                for folder in ancestors(&cluster.id.root) {
                    readers
                        .entry(SecretUse {
                            folder,
                            secret_name: name.to_owned(),
                        })
                        .or_default()
                        .insert(cluster.id.clone());
                }
            }
        }

        Ok(Self {
            manifests: Manifests::read(tree, &inputs)?,
            sites: SiteMap::new(tree, &inputs),
            readers,
            certificates: find_certificates(tree)?,
        })
    }

    /// Finds the source of a Secret in a cluster's namespace, on that cluster's site.
    pub fn find(&self, cluster: &ClusterId, name: &str) -> SecretLookup {
        let purpose = SecretPurpose::Secret(name.to_owned());
        let mut candidates = self.find_on_site(cluster, &purpose);
        let is_on_site = !candidates.is_empty();

        // No Secret is known to be deployed to this site, so fall back to the folder layout.
        if !is_on_site {
            candidates = self.manifests.find(&purpose, cluster);
            candidates.retain(|candidate| {
                self.sites.relate(cluster, candidate.unit) != SiteRelation::Different
            });

            let is_assigned = |candidate: &CandidateObject<'_>| {
                self.is_assigned_by_folder(cluster, candidate, name)
            };
            let assigned: Vec<_> = candidates.iter().copied().filter(is_assigned).collect();
            if assigned.is_empty() && !candidates.is_empty() {
                return self.ambiguous(&candidates);
            }
            candidates = assigned;
        }

        if candidates.is_empty() {
            return SecretLookup::Absent;
        }
        let Some(candidate) = unique_candidate(&candidates) else {
            return self.ambiguous(&candidates);
        };
        let Some(mut source) = origin::trace_source(&self.manifests, candidate) else {
            return self.ambiguous(&candidates);
        };

        if candidate.object.id.kind == "ExternalSecret" {
            source.form = SecretForm::External(if is_on_site {
                self.find_store(cluster, &candidates)
            } else {
                Err("Git does not show that this file is deployed to the cluster's site".to_owned())
            });
        }
        SecretLookup::Found(Box::new(source))
    }

    /// Returns whether two clusters can run on one API server.
    pub(crate) fn may_share_site(&self, cluster: &ClusterId, other: &ClusterId) -> bool {
        self.sites.relate_clusters(cluster, other) != SiteRelation::Different
    }

    /// Returns the objects with `purpose` on the cluster's site. Prefers the cluster's own root,
    /// then other roots, then files that no build reads.
    fn find_on_site(
        &self,
        cluster: &ClusterId,
        purpose: &SecretPurpose,
    ) -> Vec<CandidateObject<'_>> {
        let in_root = self.manifests.find_in_root(purpose, cluster);
        if !in_root.is_empty() {
            return in_root;
        }

        let all = self.manifests.find(purpose, cluster).into_iter();
        let (built, unbuilt): (Vec<_>, Vec<_>) = all
            .filter(|candidate| self.sites.relate(cluster, candidate.unit) == SiteRelation::Same)
            .partition(|candidate| candidate.unit.is_built);
        if built.is_empty() { unbuilt } else { built }
    }

    /// Returns whether the folder layout assigns a candidate to this cluster and to no cluster of
    /// another site.
    ///
    /// Walks up from the candidate's folder. The walk must reach a folder that contains `cluster`
    /// without meeting a cluster that reads the Secret and may be on a different site.
    fn is_assigned_by_folder(
        &self,
        cluster: &ClusterId,
        candidate: &CandidateObject<'_>,
        name: &str,
    ) -> bool {
        if self.sites.relate(cluster, candidate.unit) == SiteRelation::DeployedSeparately {
            return false;
        }

        for folder in ancestors(&candidate.unit.path) {
            let contains_cluster = cluster.root.is_in(&folder);
            let readers = self
                .readers
                .get(&SecretUse {
                    folder,
                    secret_name: name.to_owned(),
                })
                .into_iter()
                .flatten();
            let has_reader_elsewhere = readers
                .filter(|reader| candidate.is_visible_to(reader))
                .any(|reader| self.sites.relate_clusters(cluster, reader) != SiteRelation::Same);

            if has_reader_elsewhere {
                return false;
            }
            if contains_cluster {
                return true;
            }
        }

        false
    }

    /// Finds the store of an `ExternalSecret`. `copies` holds that same object once for each root
    /// or file that deploys it, and is not empty.
    fn find_store(
        &self,
        cluster: &ClusterId,
        copies: &[CandidateObject<'_>],
    ) -> Result<Object, String> {
        let external = copies[0].object;
        let name = external
            .string_at("/spec/secretStoreRef/name")
            .ok_or("it has no `secretStoreRef`")?;
        let kind = external
            .string_at("/spec/secretStoreRef/kind")
            .unwrap_or("SecretStore");

        let stores = self.find_on_site(
            cluster,
            &SecretPurpose::Store {
                kind: kind.to_owned(),
                name: name.to_owned(),
            },
        );
        let store = unique_candidate(&stores)
            .ok_or_else(|| format!("Git does not show which {kind} `{name}` this site has"))?;

        match copies
            .iter()
            .chain(&stores)
            .find_map(CandidateObject::patching_owner)
        {
            Some(owner) => Err(format!(
                "`{}` may change the address after the build",
                owner.display_name
            )),
            None => Ok(store.object.clone()),
        }
    }

    fn ambiguous(&self, candidates: &[CandidateObject<'_>]) -> SecretLookup {
        let locate = |candidate: &CandidateObject<'_>| {
            origin::trace_source(&self.manifests, *candidate)
                .map_or_else(|| candidate.unit.path.clone(), |source| source.file)
        };
        let paths: BTreeSet<RepoPath> = candidates.iter().map(locate).collect();
        SecretLookup::Ambiguous(paths.into_iter().collect())
    }
}

/// Returns the first candidate if all of them are the same object.
fn unique_candidate<'a>(candidates: &[CandidateObject<'a>]) -> Option<CandidateObject<'a>> {
    let first = *candidates.first()?;
    candidates
        .iter()
        .all(|other| other.object == first.object)
        .then_some(first)
}

/// Returns the files that may be sealing certificates, by folder.
fn find_certificates(tree: &SecretTree<'_>) -> anyhow::Result<BTreeMap<RepoPath, Vec<RepoPath>>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (path, entry) in tree.paths {
        let has_extension = matches!(path.rsplit('.').next(), Some("pem" | "crt" | "cert"));
        let is_candidate =
            has_extension && path.contains("seal") && matches!(entry, Entry::File { .. });

        if is_candidate
            && tree
                .files
                .read(path)?
                .starts_with(b"-----BEGIN CERTIFICATE")
        {
            let file = RepoPath::parse(path)?;
            found.entry(file.parent()).or_default().push(file);
        }
    }

    Ok(found)
}
