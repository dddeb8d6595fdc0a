//! The base: the Git revision that a recovery starts from, with its roots built and its clusters
//! and incidents read.
//!
//! A root is a folder or a file of Helm values that Flux or Argo CD deploys. A folder is "plain" if
//! it has no kustomization.

pub(super) mod broken_roots;
mod closed_incidents;
pub(super) mod incidents;
pub(super) mod instances;
mod live;
mod load;
mod observe;
mod prerequisites;
pub(super) mod root;
mod servers;
mod stale_overlay;
pub(super) mod without_incident;

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use anyhow::Context as _;
use leeward_adapters::builder::{BuildOutput, Builder};
use leeward_adapters::git::{Base, Repository};
use leeward_core::discovery::{self, Inventory, Root};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Flag, Hint};
use leeward_kustomize::files::{Entry, Files};

use super::overlay::removal::OverlayHost;
use super::request::RecoveryRequest;
use super::selection::requested_incident::RequestedIncident;
use crate::state::changes::FileChanges;
use crate::state::deployment::{BrokenRoot, ReaderIndex};
use crate::state::incidents::IncidentBranches;
use crate::state::sites::Observations;
use crate::state::unread::UnreadSource;
use crate::state::{Deployment, ProbeCache, Workspace};
pub(super) use load::named_roots;

/// A root and its build output.
pub(crate) struct BuiltRoot {
    pub(crate) root: Root,
    pub(crate) built: Arc<BuildOutput>,
    /// The positions of its clusters in [`PlanContext::clusters`].
    cluster_range: Range<usize>,
    /// Why this plain folder cannot get a kustomization. `built` then covers only the files with
    /// clusters.
    conversion_refusal: Option<Failure>,
}

/// The part of the base that one request selects, as its plan sees it.
pub(crate) struct PlanContext<'a> {
    pub(crate) request: &'a RecoveryRequest,
    pub(crate) builder: &'a Builder,
    pub(crate) deployment: &'a Arc<Deployment>,
    pub(crate) workspace: &'a Workspace,
    pub(crate) probes: Arc<ProbeCache>,
    pub(crate) repository: &'a Repository,
    pub(crate) base: &'a Base,
    /// The files of the base.
    pub(crate) files: &'a dyn Files,
    /// Every path of the base.
    pub(crate) paths: &'a [(String, Entry)],
    /// Which kustomizations read each file.
    pub(crate) readers: &'a ReaderIndex,
    /// `leeward.yaml`.
    pub(crate) config: Config,
    /// The roots that were built.
    pub(crate) roots: BTreeMap<RepoPath, BuiltRoot>,
    /// All clusters, grouped by root.
    pub(crate) clusters: Vec<Cluster>,
    /// The live state of the clusters that were read from their sites, to find out which storage
    /// servers their endpoints lead to.
    pub(crate) observations: Arc<Observations>,
    /// The number of clusters with each `namespace/name`.
    short_name_counts: HashMap<String, usize>,
    /// False if only the roots named by `--cluster ROOT:NAME` were read.
    pub(crate) has_all_roots: bool,
    /// The incidents in the base, sorted by folder.
    pub(crate) incidents: Vec<FoundIncident>,
    /// The incidents that have ended. They are read from the Git history on first use.
    closed_incidents: OnceCell<closed_incidents::ClosedIncidents>,
    /// The proposals on leeward's branches.
    pub(crate) branches: IncidentBranches,
    /// The incident that the request names.
    pub(crate) requested: RequestedIncident,
    /// The name of the target (the new destination of backups), as requested or inferred.
    pub(crate) target: Option<String>,
    /// The findings of discovery.
    pub(crate) findings: Vec<Finding>,
    /// Every root that a Flux or Argo CD object deploys or that has a cluster, sorted by path.
    pub(crate) deployed_roots: &'a [Root],
    /// The Flux and Argo CD objects that deploy each root, and the clusters outside all roots.
    pub(crate) inventory: Cow<'a, Inventory>,
    /// A warning for each root that uses a Flux variable without a value.
    pub(crate) unset_variable_warnings: Vec<(RepoPath, Finding)>,
    /// The roots that are skipped because they cannot be read.
    pub(crate) broken_roots: Vec<BrokenRoot>,
    /// Everything in the base whose clusters were not read.
    pub(crate) unread: Vec<UnreadSource>,
    /// The generated kustomizations for folders of plain manifests.
    pub(crate) created_kustomizations: FileChanges,
}

impl PlanContext<'_> {
    pub(crate) fn root(&self, path: &RepoPath) -> anyhow::Result<&BuiltRoot> {
        self.roots
            .get(path)
            .with_context(|| format!("`{path}` is not a root of the base"))
    }

    pub(crate) fn clusters_of(&self, root: &RepoPath) -> &[Cluster] {
        self.roots
            .get(root)
            .map_or_default(|root| &self.clusters[root.cluster_range.clone()])
    }

    pub(crate) fn cluster(&self, id: &ClusterId) -> Option<&Cluster> {
        self.clusters_of(&id.root)
            .iter()
            .find(|cluster| cluster.id == *id)
    }

    /// Returns the incidents that the base has for a cluster.
    pub(crate) fn incidents_of(&self, cluster: &ClusterId) -> Vec<&FoundIncident> {
        let folder = format!("{}/recovery/", cluster.root.as_str())
            .trim_start_matches('/')
            .to_owned();
        // The incidents are sorted by folder, so those of one root are adjacent.
        let first_index = self
            .incidents
            .partition_point(|overlay| *overlay.folder.as_str() < *folder);
        let in_root = self.incidents[first_index..]
            .iter()
            .take_while(|overlay| overlay.folder.as_str().starts_with(&folder));

        in_root
            .filter(|overlay| overlay.incident.cluster.matches_id(cluster))
            .collect()
    }

    /// Refuses a plain folder if leeward cannot generate a kustomization for it, or if
    /// `--create-kustomization` is missing. Returns `None` for any other root.
    pub(crate) fn missing_kustomization_error(&self, root: &RepoPath) -> Option<Failure> {
        let BuiltRoot {
            root,
            conversion_refusal,
            ..
        } = self.roots.get(root)?;
        if conversion_refusal.is_some() {
            return conversion_refusal.clone();
        }

        if !self.has_generated_kustomization(root) || self.request.create_kustomization {
            return None;
        }
        if root.owner.is_none() && self.is_declared_root(root) {
            let message = format!("`{}` has no kustomization", root.path);
            return Some(refused(message).hint(Hint::switch(Flag::CREATE_KUSTOMIZATION)));
        }
        let root_as_in_git = Root {
            kustomization: None,
            ..root.clone()
        };
        root_as_in_git.missing_kustomization_error()
    }

    /// Returns whether the root's kustomization exists only in memory. Loading generates one for
    /// every plain folder that can have one, but committing it needs `--create-kustomization`.
    fn has_generated_kustomization(&self, root: &Root) -> bool {
        let file = root.kustomization.as_ref();
        file.is_some_and(|file| self.created_kustomizations.contains_key(file))
    }

    fn is_declared_root(&self, root: &Root) -> bool {
        self.inventory.gaps.deployed_roots.contains(&root.path)
    }

    /// Says what to commit before an outage, if a root lacks only a kustomization.
    pub(crate) fn kustomization_advice(&self, root: &RepoPath) -> Option<String> {
        let root = &self.roots.get(root)?.root;
        if !self.has_generated_kustomization(root) {
            return None;
        }

        let resources = root.to_resource_entries(&root.without_restores(self.files).manifests);
        let advice = format!(
            "commit a kustomization.yaml in `{}` with `resources: {}`",
            root.path,
            serde_json::json!(resources)
        );
        Some(if root.owner.is_some() || self.is_declared_root(root) {
            advice
        } else {
            format!(
                "if Flux, Argo CD or `kubectl apply -k` deploys all of these files, {advice}; \
                 otherwise use `plan --manual` during an outage"
            )
        })
    }

    /// Returns where the overlays of a root are activated: in its kustomization, or in the Helm
    /// values of its clusters if the root is a values file.
    pub(crate) fn overlay_host(&self, root: &RepoPath) -> anyhow::Result<OverlayHost> {
        if self
            .roots
            .get(root)
            .is_some_and(|built| built.root.is_values_file())
        {
            return Ok(OverlayHost::Values(self.clusters_of(root).to_vec()));
        }
        self.kustomization(root).map(OverlayHost::Kustomization)
    }

    /// Returns the kustomization file of a root.
    pub(crate) fn kustomization(&self, root: &RepoPath) -> anyhow::Result<RepoPath> {
        let file = match self
            .roots
            .get(root)
            .and_then(|built| built.root.kustomization.clone())
        {
            Some(file) => file,
            None => discovery::kustomization::find_in_folder(self.files, root)?
                .with_context(|| format!("`{root}` has no kustomization"))?,
        };

        // If the file is a symbolic link, edits have to go to its target.
        Ok(discovery::resolve(self.files, &file)?.map_or(file, |resolved| resolved.real))
    }

    /// Removes the changes that equal the base, and returns the original content of the remaining
    /// files.
    pub(crate) fn drop_unchanged(
        &self,
        changes: &mut FileChanges,
    ) -> anyhow::Result<BTreeMap<RepoPath, Vec<u8>>> {
        let mut before = BTreeMap::new();
        for path in changes.keys() {
            if let Some(Entry::File { .. }) = self.files.entry(path.as_str())? {
                before.insert(path.clone(), self.files.read(path.as_str())?.to_vec());
            }
        }
        changes.retain(|path, bytes| bytes.as_ref() != before.get(path));
        before.retain(|path, _| changes.contains_key(path));
        Ok(before)
    }

    pub(crate) fn count_clusters(&self, predicate: impl Fn(&ClusterId) -> bool) -> usize {
        self.clusters
            .iter()
            .filter(|cluster| predicate(&cluster.id))
            .count()
    }

    pub(crate) fn clusters_except(&self, excluded: &BTreeSet<ClusterId>) -> Vec<Cluster> {
        self.clusters
            .iter()
            .filter(|cluster| !excluded.contains(&cluster.id))
            .cloned()
            .collect()
    }

    /// Returns `namespace/name`, prefixed with the root if that is ambiguous.
    pub(crate) fn display_name(&self, id: &ClusterId) -> String {
        let short = id.namespaced_name();
        if self
            .short_name_counts
            .get(&short)
            .is_some_and(|count| *count > 1)
        {
            id.to_string()
        } else {
            short
        }
    }
}
