//! What Git knows of clusters: their backup blocks and the targets of `leeward.yaml`, so that a probe, the risk clock and
//! the next command need no cluster. Read at most once a run, and only where something is to be looked up.

use std::cell::OnceCell;
use std::path::Path;

use anyhow::Context as _;

use crate::builder::Choice;
use crate::cli::BuilderArgs;
use crate::discovery;
use crate::failure::{Failure, usage};
use crate::git::Repository;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::incident::Incident;
use crate::model::path::RepoPath;
use crate::model::shell::quoted;
use crate::model::target_entry::TargetEntry;
use crate::workflow::recovery::{config_in, one_cluster};
use crate::workflow::roots::{builder, clusters_of};

/// The repository, read when it is first asked for.
pub(crate) struct Git<'a> {
    /// Where it is.
    repo: &'a Path,
    /// The revision that is read.
    base: Option<&'a str>,
    /// What it knows.
    known: OnceCell<Known>,
}

/// What a repository knows.
pub(crate) struct Known {
    /// Its clusters.
    pub(crate) clusters: Vec<Cluster>,
    /// `leeward.yaml`.
    config: Config,
    /// The incidents that are open.
    pub(crate) incidents: Vec<Incident>,
    /// The roots that cannot be read, and why.
    pub(crate) unread: Vec<(RepoPath, anyhow::Error)>,
}

impl<'a> Git<'a> {
    /// Returns the repository that flags name.
    pub(crate) fn of(repo: &'a Path, base: Option<&'a str>) -> Self {
        Self { repo, base, known: OnceCell::new() }
    }

    /// Returns what it knows.
    ///
    /// # Errors
    /// Fails where there is no repository, or a root of its base cannot be built.
    pub(crate) fn known(&self) -> anyhow::Result<&Known> {
        if let Some(known) = self.known.get() {
            return Ok(known);
        }
        let mut known = Known::read(self.repo, self.base)?;
        if !known.unread.is_empty() {
            return Err(known.unread.swap_remove(0).1);
        }
        Ok(self.known.get_or_init(|| known))
    }
}

impl Known {
    /// Reads a repository, as far as it can be built.
    ///
    /// # Errors
    /// Fails where there is none.
    pub(crate) fn read(repo: &Path, base: Option<&str>) -> anyhow::Result<Self> {
        let repository = Repository::open(repo)?;
        let base = repository.base(base)?;
        let tree = repository.tree(&base.commit)?;
        let builder = builder(&BuilderArgs { builder: Choice::Auto, timeout: 60 });
        let survey = discovery::survey(&tree, &tree.walk()?, &tree.remote_addresses()?)?;
        let mut clusters = Vec::new();
        let mut unread = Vec::new();
        for root in &survey.roots {
            let read = clusters_of(&tree, root, &builder);
            match read.with_context(|| format!("failed to read the clusters of {}", base.name)) {
                Ok(found) => clusters.extend(found),
                Err(error) => unread.push((root.path.clone(), error)),
            }
        }
        let incidents = survey.incidents.iter().filter_map(|file| file.read().ok()).collect();
        Ok(Self { clusters, config: config_in(&tree)?.unwrap_or_default(), incidents, unread })
    }

    /// Returns the cluster that flags name; the only one where none is named.
    ///
    /// # Errors
    /// Refuses what names none, or several.
    pub(crate) fn one(&self, asked: &[String]) -> Result<&Cluster, Failure> {
        match asked {
            [] | [_] => one_cluster(&self.clusters, asked.first().map(String::as_str)),
            [first, ..] => {
                Err(usage("only one cluster can be probed at a time").hint(format!("--cluster {}", quoted(first))))
            }
        }
    }

    /// Returns the clusters that flags name, as far as Git knows them; all of them where none is named.
    pub(crate) fn meant(&self, asked: &[String]) -> Vec<&Cluster> {
        let is_meant = |cluster: &&Cluster| asked.is_empty() || asked.iter().any(|text| cluster.id.is_named(text));
        self.clusters.iter().filter(is_meant).collect()
    }

    /// Returns how a cluster is called: short while that is unique.
    pub(crate) fn shown(&self, id: &ClusterId) -> String {
        let is_unique = self.clusters.iter().filter(|other| other.id.short() == id.short()).count() == 1;
        if is_unique { id.short() } else { id.to_string() }
    }

    /// Returns the targets of a cluster: its own of `leeward.yaml` first, then those of all.
    pub(crate) fn targets(&self, cluster: &Cluster) -> Vec<(&str, &TargetEntry)> {
        let own = self.config.cluster(&cluster.id).into_iter().flat_map(|entry| &entry.targets);
        let own: Vec<(&str, &TargetEntry)> = own.map(|(name, entry)| (name.as_str(), entry)).collect();
        let is_new = |name: &str| !own.iter().any(|(known, _)| *known == name);
        let all = self.config.targets.iter().map(|(name, entry)| (name.as_str(), entry));
        own.iter().copied().chain(all.filter(|(name, _)| is_new(name))).collect()
    }
}
