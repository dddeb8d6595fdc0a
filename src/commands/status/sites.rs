//! The clusters that the base builds. They show what is in effect, and give the clock its facts. A root that does not build
//! gets a finding, and its incidents are still shown.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::builder::Builder;
use crate::cli::StatusArgs;
use crate::discovery::{self, Root};
use crate::failure::{Failure, refused};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::files::Entry;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::path::RepoPath;
use crate::model::shell::quoted;
use crate::report::Standing;
use crate::verify::{missing, undone};
use crate::workflow::errors::causes;
use crate::workflow::reverted::{Reverted, findings};
use crate::workflow::roots::{builder, clusters_of, restrictor};

use super::row::Row;

/// The clusters of roots.
#[derive(Default)]
pub(super) struct Sites {
    /// The clusters of each root, or why it could not be built.
    pub(super) by_root: BTreeMap<String, Result<Vec<Cluster>, String>>,
    /// How many roots have a cluster of a namespace and a name.
    namesakes: BTreeMap<(String, String), usize>,
    /// What a person has to know of who built.
    pub(super) notes: Vec<String>,
}

impl Sites {
    /// Builds roots.
    pub(super) fn build(repository: &Repository, base: &Base, roots: BTreeSet<String>, args: &StatusArgs) -> Self {
        if roots.is_empty() {
            return Self::default();
        }
        let builder = builder(&args.builder);
        let surveyed = Surveyed::read(repository, base);
        let built = |root: String| {
            let clusters = surveyed
                .as_ref()
                .map_err(causes)
                .and_then(|surveyed| surveyed.clusters(&root, args, &builder).map_err(|error| causes(&error)));
            (root, clusters.map_err(|causes| causes.join(": ")))
        };
        let by_root: BTreeMap<_, Result<Vec<Cluster>, String>> = roots.into_iter().map(built).collect();
        let mut namesakes = BTreeMap::new();
        for clusters in by_root.values().flatten() {
            for place in clusters.iter().map(|cluster| place(&cluster.id)).collect::<BTreeSet<_>>() {
                *namesakes.entry(place).or_default() += 1;
            }
        }
        Self { by_root, namesakes, notes: builder.notes() }
    }

    /// Returns a failure for each root that does not build, with the command that builds it.
    pub(super) fn unbuilt(&self, base: &Base, args: &StatusArgs) -> Vec<Failure> {
        let repo = &args.which.repo;
        // Another repository is built from its base: the folder is not around here.
        let place = match repo.as_path() {
            here if here == Path::new(".") => String::new(),
            repo => format!("--repo {} --base {} ", quoted(&repo.to_string_lossy()), quoted(&base.name)),
        };
        let failure = |(root, built): (&String, &Result<Vec<Cluster>, String>)| {
            let why = built.as_ref().err()?;
            let fact = format!("`{root}` does not build, so leeward cannot tell what is in effect there: {why}");
            Some(refused(fact).hint(format!("leeward build {place}{}", quoted(root))))
        };
        self.by_root.iter().filter_map(failure).collect()
    }

    /// Returns the cluster of an incident.
    pub(super) fn cluster(&self, incident: &Incident) -> Option<&Cluster> {
        let clusters = self.by_root.get(&incident.cluster.root)?.as_ref().ok()?;
        clusters.iter().find(|cluster| incident.cluster.names(&cluster.id))
    }

    /// Returns how the cluster of an incident is called: short while that is unique among incidents.
    pub(super) fn shown(&self, incident: &Incident) -> String {
        let cluster = self.cluster(incident);
        let id = cluster.map_or_else(|| incident.cluster.id(), |cluster| cluster.id.clone());
        let others = self.namesakes.get(&place(&id)).is_some_and(|count| *count > usize::from(cluster.is_some()));
        if others { id.to_string() } else { id.short() }
    }

    /// Returns a warning for each stage that somebody removed from the base, if that broke something. If it broke nothing, the
    /// row is no longer marked as reverted.
    pub(super) fn reverted(&self, rows: &mut [Row]) -> Vec<Finding> {
        let mut harms = Vec::new();
        for row in rows.iter_mut() {
            let is_left = row.standing != Standing::TakenOut;
            let harm = row.reverted.as_ref().and_then(|was| undone(was, &self.cluster(was)?.backup, is_left));
            row.reverted = row.reverted.take().filter(|_| harm.is_some());
            harms.push(harm);
        }
        let broken = rows.iter().zip(harms).filter_map(|(row, harm)| {
            let incident = row.reverted.as_ref()?;
            let harm = harm?;
            let is_left = row.standing != Standing::TakenOut;
            Some(Reverted { incident, is_left, cluster: self.shown(incident), harm })
        });
        // The next command is that of the incident.
        findings(&broken.collect::<Vec<_>>()).into_iter().map(|finding| Finding { hint: None, ..finding }).collect()
    }

    /// Marks incidents whose cluster is gone, whose overlay has no effect, or for which this is unknown. The files of an
    /// overlay can be in the base although something overrides it, or nothing includes it.
    pub(super) fn judge(&self, rows: &mut [Row]) {
        for row in rows.iter_mut().filter(|row| row.is_in_base()) {
            let Some(incident) = &row.incident else { continue };
            let root = &incident.cluster.root;
            let (standing, why) = match (self.by_root.get(root), self.cluster(incident)) {
                (_, Some(cluster)) => match missing(incident, &cluster.backup) {
                    Some(why) => (Standing::WithoutEffect, format!("but {why}")),
                    None => continue,
                },
                (Some(Ok(_)), None) => (Standing::ClusterGone, format!("`{root}` no longer has this cluster")),
                _ => (Standing::EffectUnknown, format!("cannot tell whether it is in effect: `{root}` does not build")),
            };
            (row.standing, row.fact) = (standing, format!("{}; {why}", row.fact));
        }
    }
}

/// Returns the namespace, empty where it is not known, and the name of a cluster.
fn place(id: &ClusterId) -> (String, String) {
    (id.namespace.clone().unwrap_or_default(), id.name.clone())
}

/// The base, surveyed once for all roots.
struct Surveyed<'a> {
    tree: Tree<'a>,
    paths: Vec<(String, Entry)>,
    remotes: Vec<String>,
    roots: Vec<Root>,
}

impl<'a> Surveyed<'a> {
    fn read(repository: &'a Repository, base: &Base) -> anyhow::Result<Self> {
        let tree = repository.tree(&base.commit)?;
        let paths = tree.walk()?;
        let remotes = tree.remote_addresses()?;
        let roots = discovery::survey(&tree, &paths, &remotes)?.roots;
        Ok(Self { tree, paths, remotes, roots })
    }

    /// Builds one root. It has no clusters if the base no longer has the folder.
    fn clusters(&self, root: &str, args: &StatusArgs, builder: &Builder) -> anyhow::Result<Vec<Cluster>> {
        let tree = &self.tree;
        let path = RepoPath::parse(root)?;
        if discovery::resolve(tree, &path)?.is_none() {
            return Ok(Vec::new());
        }
        let known =
            self.roots.binary_search_by(|root| root.path.cmp(&path)).ok().map(|index| self.roots[index].clone());
        let mut root = known.map_or_else(|| discovery::named_root(tree, &self.paths, &self.remotes, &path), Ok)?;
        root.restrictor = args.which.load_restrictor.map_or(root.restrictor, restrictor);
        clusters_of(tree, &root, builder)
    }
}
