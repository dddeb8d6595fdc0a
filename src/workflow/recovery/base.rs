//! The Git base that a recovery starts from: its roots built, its clusters, its incidents, what it deploys.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use anyhow::Context as _;

use super::at_once::at_once;
use super::branches::{self, Branches};
use super::config::config;
use super::left_out::Broken;
use super::misplaced_overlay::describe_misplaced;
use super::plain_folder::{Conversion, build_manifests, check_nested_incidents, convert_root, is_refusal};
use super::readers::Readers;
use super::request::RecoveryRequest;
use crate::builder::{Builder, Built, BuiltObject, Extent};
use crate::discovery::{self, CreatedKustomization, IncidentFile, Inventory, Root, Survey, SurveyedTree};
use crate::failure::{Failure, hint_of, refused};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::files::{Entry, Files, Patched};
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::finding::Finding;
use crate::model::incident::{FoundIncident, Incident};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::substitution::variable_in;
use crate::redact;

/// Changed files: new bytes, or `None` for a file that goes. Collected from root to root; nothing is written.
pub(super) type Changes = BTreeMap<RepoPath, Option<Vec<u8>>>;

/// Returns a file as it is after changes.
pub(super) fn bytes(files: &dyn Files, path: &RepoPath, changes: &Changes) -> anyhow::Result<Vec<u8>> {
    match changes.get(path) {
        Some(new) => new.clone().with_context(|| format!("`{path}` is removed")),
        None => Ok(files.read(path.as_str())?.to_vec()),
    }
}

/// Returns a tree with changes.
pub(super) fn patched<'a>(files: &'a dyn Files, changes: &Changes) -> Patched<'a> {
    let changes = changes.iter().map(|(path, bytes)| (path.as_str().to_owned(), bytes.clone())).collect();
    Patched { base: files, changes }
}

/// A root with what it builds to.
pub(super) struct BuiltRoot {
    pub root: Root,
    pub built: Built,
    /// Where its clusters are among those of the base.
    clusters: Range<usize>,
    /// Why this plain folder cannot get a kustomization. `built` then covers only the files with clusters.
    conversion_refusal: Option<Failure>,
}

/// The base, surveyed and built.
pub(super) struct BaseState<'a> {
    /// What is asked for.
    pub request: &'a RecoveryRequest,
    /// Who builds.
    pub builder: &'a Builder,
    /// The repository.
    pub repository: &'a Repository,
    /// The base.
    pub base: &'a Base,
    /// The files of the base.
    pub files: &'a dyn Files,
    /// Every path of the base.
    pub paths: Vec<(String, Entry)>,
    /// Which kustomizations read a file.
    pub readers: Readers,
    /// `leeward.yaml`.
    pub config: Config,
    /// The roots that were built.
    pub roots: BTreeMap<RepoPath, BuiltRoot>,
    /// Every cluster, as the base has it, root by root.
    pub clusters: Vec<Cluster>,
    /// How many clusters have a short name.
    namesakes: HashMap<String, usize>,
    /// Whether the whole base was read, not only the roots that were named.
    pub is_whole: bool,
    /// The incidents in the base, sorted by folder.
    pub incidents: Vec<FoundIncident>,
    /// What leeward's branches hold.
    pub branches: Branches,
    /// The target's name, as a flag says or as it was found out.
    pub target: Option<String>,
    /// What the survey found.
    pub findings: Vec<Finding>,
    /// Everything that a controller deploys from this repository, as far as its objects are in it, sorted by path.
    pub deployed: Vec<Root>,
    /// The installations of each root, and the clusters outside all roots.
    pub inventory: Inventory,
    /// Roots that Flux does not build, since a variable has no value.
    pub unset: Vec<(RepoPath, Finding)>,
    /// Roots that could not be read and that nobody named.
    pub broken: Vec<Broken>,
    /// The kustomizations that folders of plain manifests lack.
    pub created: Changes,
}

impl<'a> BaseState<'a> {
    /// Surveys and builds the base.
    pub(super) fn read(
        repository: &'a Repository,
        (base, tree): (&'a Base, &'a Tree<'_>),
        (request, builder): (&'a RecoveryRequest, &'a Builder),
    ) -> anyhow::Result<Self> {
        let paths = tree.walk()?;
        let remotes = tree.remote_addresses()?;
        let (config, note) = config(repository, tree, request)?;
        let surveyed = SurveyedTree::read(tree, &paths, &remotes)?;
        let deployed = surveyed.deployed()?;
        let named = named_roots(request);
        let Survey { roots, mut findings, incidents } = match &named {
            Some(named) => named_survey(&surveyed, (tree, &paths), &deployed, named)?,
            None => surveyed.survey()?,
        };
        for root in &roots {
            if let Some(created) = CreatedKustomization::read(tree, &root.path)? {
                findings.extend(created.check_complete(&surveyed)?);
            }
        }
        let inventory = surveyed.inventory(&roots)?;
        // It holds the text of every kustomization.
        drop(surveyed);
        let (incidents, strange) = found(&incidents, &roots)?;
        let mut state = Self {
            request,
            builder,
            repository,
            base,
            files: tree,
            readers: Readers::of(tree, &paths)?,
            paths,
            config,
            roots: BTreeMap::new(),
            clusters: Vec::new(),
            namesakes: HashMap::new(),
            is_whole: named.is_none(),
            incidents,
            branches: branches::read(repository, base, request.incident.incident.as_deref())?,
            target: request.target.to.clone(),
            findings: findings.into_iter().chain(note).chain(strange).collect(),
            deployed,
            inventory,
            unset: Vec::new(),
            broken: Vec::new(),
            created: Changes::new(),
        };
        state.build_roots(roots)?;
        state.findings.extend(state.find_unused_contexts());
        Ok(state)
    }

    /// Builds the roots and adds their clusters.
    fn build_roots(&mut self, mut roots: Vec<Root>) -> anyhow::Result<()> {
        let Self { request, repository, base, builder, .. } = *self;
        let creates = request.repository.create_kustomization;
        let own: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();
        for root in &mut roots {
            root.restrictor = request.restrictor.unwrap_or(root.restrictor);
            // A root inside a folder of plain manifests is part of it only if the folder gets a kustomization.
            root.manifests.retain(|path| creates || !own.contains(path));
        }
        let read = at_once((repository, base, builder), &roots, |tree, builder, roots| {
            roots.iter().map(|root| ReadRoot::of(tree, builder, root.clone())).collect()
        });
        let mut included: BTreeSet<RepoPath> = BTreeSet::new();
        for (root, read) in roots.into_iter().zip(read?) {
            // A kustomization that is created for the folder around it includes this one.
            if creates && self.is_whole && included.contains(&root.path) {
                continue;
            }
            match read.or_else(|error| self.without_overlays(&root).ok_or(error)) {
                Ok(read) => {
                    if read.conversion_refusal.is_none() {
                        included.extend(root.manifests);
                    }
                    self.add(read);
                }
                Err(error) => self.broken.push(Broken { root, error }),
            }
        }
        // What was named has to be read; anything else is left out while there is a cluster to recover.
        if !self.broken.is_empty() && (!self.is_whole || self.clusters.is_empty()) {
            let error = self.broken.swap_remove(0).error;
            return Err(error.context(format!("failed to read the clusters of {}", base.name)));
        }
        Ok(())
    }

    /// Takes in a root with its clusters.
    fn add(&mut self, read: ReadRoot) {
        let ReadRoot { root, built, clusters, created, conversion_refusal, unset } = read;
        self.unset.extend(unset);
        for cluster in &clusters {
            *self.namesakes.entry(cluster.id.short()).or_default() += 1;
        }
        let first = self.clusters.len();
        self.clusters.extend(clusters);
        self.created.extend(created);
        let clusters = first..self.clusters.len();
        self.roots.insert(root.path.clone(), BuiltRoot { root, built, clusters, conversion_refusal });
    }

    /// Returns a root that was built.
    pub(super) fn root(&self, path: &RepoPath) -> anyhow::Result<&BuiltRoot> {
        self.roots.get(path).with_context(|| format!("`{path}` is not a root of the base"))
    }

    /// Returns the clusters of a root.
    pub(super) fn clusters_of(&self, root: &RepoPath) -> &[Cluster] {
        self.roots.get(root).map(|root| &self.clusters[root.clusters.clone()]).unwrap_or_default()
    }

    /// Returns a cluster.
    pub(super) fn cluster(&self, id: &ClusterId) -> Option<&Cluster> {
        self.clusters_of(&id.root).iter().find(|cluster| cluster.id == *id)
    }

    /// Returns the incidents that the base has for a cluster.
    pub(super) fn incidents_of(&self, cluster: &ClusterId) -> Vec<&FoundIncident> {
        let folder = format!("{}/recovery/", cluster.root.as_str()).trim_start_matches('/').to_owned();
        let first = self.incidents.partition_point(|found| *found.folder.as_str() < *folder);
        let near = self.incidents[first..].iter().take_while(|found| found.folder.as_str().starts_with(&folder));
        near.filter(|found| found.incident.cluster.names(cluster)).collect()
    }

    /// Returns why a cluster cannot change as the base is: its folder has no kustomization, and gets none.
    pub(super) fn lacks_kustomization(&self, root: &RepoPath) -> Option<Failure> {
        let BuiltRoot { root, conversion_refusal, .. } = self.roots.get(root)?;
        if conversion_refusal.is_some() {
            return conversion_refusal.clone();
        }

        let is_created = root.kustomization.as_ref().is_some_and(|file| self.created.contains_key(file));
        let is_lacking = is_created && !self.request.repository.create_kustomization;
        is_lacking.then(|| Root { kustomization: None, ..root.clone() }.refusal())?
    }

    /// Returns the kustomization file of a root.
    pub(super) fn kustomization(&self, root: &RepoPath) -> anyhow::Result<RepoPath> {
        let known = self.roots.get(root).and_then(|built| built.root.kustomization.clone());
        let known =
            known.map_or_else(|| discovery::kustomization::in_folder(self.files, root), |known| Ok(Some(known)))?;
        let known = known.with_context(|| format!("`{root}` has no kustomization"))?;
        // A link's own path cannot be edited; the build reads what it leads to.
        Ok(discovery::resolve(self.files, &known)?.map_or(known, |resolved| resolved.real))
    }

    /// Drops what is as it was in the base, and returns the bytes before of what is left.
    pub(super) fn differing(&self, changes: &mut Changes) -> anyhow::Result<BTreeMap<RepoPath, Vec<u8>>> {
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

    /// Returns every cluster but some.
    pub(super) fn clusters_except(&self, chosen: &BTreeSet<ClusterId>) -> Vec<Cluster> {
        self.clusters.iter().filter(|cluster| !chosen.contains(&cluster.id)).cloned().collect()
    }

    /// Returns how a cluster is called: short while that is unique.
    pub(super) fn shown(&self, id: &ClusterId) -> String {
        let short = id.short();
        if self.namesakes.get(&short).is_some_and(|count| *count > 1) { id.to_string() } else { short }
    }
}

/// A root that was built and read.
pub(super) struct ReadRoot {
    pub root: Root,
    pub built: Built,
    pub clusters: Vec<Cluster>,
    /// The kustomization that a folder of plain manifests lacks.
    created: Changes,
    conversion_refusal: Option<Failure>,
    /// A variable without a value.
    unset: Option<(RepoPath, Finding)>,
}

impl ReadRoot {
    /// Builds a root and reads its clusters; a folder of plain manifests gets the kustomization that it lacks.
    pub(super) fn of(files: &dyn Files, builder: &Builder, mut root: Root) -> anyhow::Result<Self> {
        if root.kustomization.is_some() {
            let built = builder.build(files, &root.path, root.restrictor, Extent::Whole);
            let built = built.map_err(|error| loosened(error, files, &root, builder))?;
            return Self::from_build(root, built);
        }

        match check_nested_incidents(files, &root).and_then(|()| convert_root(files, &root, builder)) {
            Ok(Conversion { changes, built }) => {
                root.kustomization = changes.keys().next().cloned();
                Ok(Self { created: changes, ..Self::from_build(root, built)? })
            }
            // The clusters are still read, so that the report can name those that stay on the failed storage.
            Err(error) if is_refusal(&error) => {
                let fact = redact::text(&format!("{error:#}"));
                let refusal = Failure { hint: hint_of(&error).cloned(), ..refused(fact) };
                let built = build_manifests(files, &root, &root.cluster_manifests, builder).map_err(|_| error)?;
                Ok(Self { conversion_refusal: Some(refusal), ..Self::from_build(root, built)? })
            }
            Err(error) => Err(error),
        }
    }

    fn from_build(root: Root, built: Built) -> anyhow::Result<Self> {
        let unset = unset(&root, &built);
        let built = built.applied(&root);
        let clusters = clusters(&root, &built)?;
        Ok(Self { root, built, clusters, created: Changes::new(), conversion_refusal: None, unset })
    }
}

/// Returns the named roots, if every cluster is named with its root.
fn named_roots(request: &RecoveryRequest) -> Option<Vec<&str>> {
    let named: Option<Vec<&str>> =
        request.selection.cluster.iter().map(|text| text.split_once(':').map(|(root, _)| root)).collect();
    named.filter(|named| !named.is_empty())
}

/// Surveys the roots that are named alone.
fn named_survey(
    surveyed: &SurveyedTree<'_>,
    (tree, paths): (&Tree<'_>, &[(String, Entry)]),
    deployed: &[Root],
    named: &[&str],
) -> anyhow::Result<Survey> {
    let mut roots: Vec<Root> = Vec::new();
    for path in named {
        let path = RepoPath::parse(path)?;
        if !roots.iter().any(|root| root.path == path) {
            let known = deployed.iter().find(|root| root.path == path).cloned();
            roots.push(known.map_or_else(|| surveyed.named_root(&path), Ok)?);
        }
    }
    Ok(Survey { roots, findings: Vec::new(), incidents: discovery::incidents(tree, paths)? })
}

/// Returns why a root does not build. If it only needs files outside its folder, the hint is the flag that allows it.
fn loosened(error: anyhow::Error, files: &dyn Files, root: &Root, builder: &Builder) -> anyhow::Error {
    let is_loose = || builder.build(files, &root.path, Restrictor::None, Extent::Whole).is_ok();
    if root.restrictor == Restrictor::None || !is_loose() {
        return error;
    }
    let failure = refused(error.root_cause().to_string()).hint("--load-restrictor none");
    anyhow::Error::from(failure).context(format!("failed to build `{}`", root.path))
}

/// Warns about a variable that Flux cannot fill in.
fn unset(root: &Root, built: &Built) -> Option<(RepoPath, Finding)> {
    let by = root.owners().find_map(|owner| owner.substitutes.as_ref())?;
    built.objects.iter().filter(|built| built.text.contains("${")).find_map(|built| {
        let unfilled = by.fill(&mut built.object.value.clone());
        let why = unfilled.into_iter().find(|one| one.is_unset)?.why;
        let fact = format!("`{}` in `{}`: {why}", built.object.id, root.path);
        Some((root.path.clone(), Finding::warn("variable-unset", fact).hint("spec.postBuild.substitute")))
    })
}

/// Reads the clusters of a build, as the controller applies it.
pub fn clusters(root: &Root, built: &Built) -> anyhow::Result<Vec<Cluster>> {
    let namespace = root.owners().find_map(|owner| owner.namespace.as_deref());
    let read = |built: &BuiltObject| {
        let cluster = Cluster::read(&root.path, &built.object, namespace);
        cluster.map_err(|failure| variable(&built.object).unwrap_or(failure))
    };
    let read = built.objects.iter().map(read);
    let clusters: Result<Vec<Option<Cluster>>, _> = read.collect();
    Ok(clusters
        .with_context(|| format!("failed to read the objects of `{}`", root.path))?
        .into_iter()
        .flatten()
        .collect())
}

/// Returns the refusal of a cluster with a value that the controller fills in after the build and Git does not have.
fn variable(object: &Object) -> Option<Failure> {
    let parts = ["/metadata/name", "/metadata/namespace", "/spec/backup"];
    let name = parts.into_iter().find_map(|part| variable_in(object.value.pointer(part)?))?;
    let fact = format!("the controller fills in `{name}` after the build, and Git does not have its value");
    Some(refused(fact).hint(format!("replace `{name}` with its value")))
}

/// Returns the incidents in leeward's folders, and findings about files that only look like incidents.
fn found(files: &[IncidentFile], roots: &[Root]) -> anyhow::Result<(Vec<FoundIncident>, Vec<Finding>)> {
    let mut found = Vec::new();
    let mut strange = Vec::new();
    let roots: BTreeSet<&RepoPath> = roots.iter().map(|root| &root.path).collect();
    for file in files {
        let is_near = roots.contains(&file.root);
        match file.read().with_context(|| format!("failed to read `{}`", file.path)) {
            Ok(incident) if placed(&file.path.parent(), &incident) => {
                found.push(FoundIncident { folder: file.path.parent(), incident });
            }
            Ok(incident) => strange.push(describe_misplaced(file, &incident)),
            Err(error) if is_near => return Err(error),
            Err(error) => strange.push(left_out(&file.path, &error.root_cause().to_string())),
        }
    }
    Ok((found, strange))
}

/// Says that a file that looks like an incident is not taken for one.
fn left_out(path: &RepoPath, why: &str) -> Finding {
    Finding::warn("incident-strange", format!("`{path}` is ignored: {why}"))
}

/// Returns whether an incident's file is in leeward's folder: `<root>/recovery/<id>/` or one level below.
pub fn placed(folder: &RepoPath, incident: &Incident) -> bool {
    let root = RepoPath::parse(&incident.cluster.root).ok();
    let place = root.filter(|root| root.as_str() == incident.cluster.root).map(|root| root.join("recovery"));
    let place = place.and_then(Result::ok).and_then(|place| place.join(&incident.id).ok());
    place.is_some_and(|place| *folder == place || folder.parent() == place)
}
