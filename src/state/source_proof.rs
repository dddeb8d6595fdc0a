//! Reads the objects that show who deploys a cluster. [`leeward_core::source_proof`] has the rules.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail, ReadRequest};
use leeward_core::discovery::Inventory;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::ClusterState;
use leeward_core::source_proof::{FoundObjects, LiveView, Provenance, RepositoryFacts, Source};
use leeward_kustomize::files::Files;

use super::sites::{Observations, access_for, cluster_lookup};
use super::{Deployment, Sites};

pub(crate) type Provenances = BTreeMap<ClusterId, Provenance>;

/// The objects of one site, besides the observed clusters.
#[derive(Default)]
struct SiteObjects {
    controllers: BTreeMap<ObjectId, ReadResult>,
    /// `None` if the list was not needed.
    all_clusters: Option<Result<Vec<ClusterState>, String>>,
}

impl Deployment {
    pub(crate) fn repository_facts<'a>(
        &self,
        files: &'a dyn Files,
        inventory: &'a Inventory,
        config: &'a Config,
    ) -> anyhow::Result<RepositoryFacts<'a>> {
        let base = self.repository()?.base_branch(&self.revision)?;
        let mut facts =
            RepositoryFacts::new(files, inventory, config, &self.tree()?.remote_addresses()?);
        facts.branch = base.branch;
        facts.is_default_branch = base.is_default;
        Ok(facts)
    }
}

impl Sites {
    /// Decides for each source whether its files really deploy the cluster. A cluster that has no
    /// observation is judged from Git alone.
    pub(crate) fn find_provenances(
        &self,
        sources: &[Source<'_>],
        observations: &Observations,
        flags: &KubeOptions,
    ) -> anyhow::Result<Provenances> {
        let mut provenances = Provenances::new();
        let mut by_context: BTreeMap<Option<String>, Vec<&Source>> = BTreeMap::new();
        for source in sources {
            let id = &source.cluster.id;
            if observations.clusters.contains_key(id) {
                let context = access_for(source.repository.config, id, flags).context;
                by_context.entry(context).or_default().push(source);
            } else {
                provenances.insert(id.clone(), source.decide(LiveView::NotRead)?);
            }
        }

        let mut sites = Vec::new();
        for (context, sources) in by_context {
            let site = match self.connect(&KubeOptions {
                context,
                ..flags.clone()
            }) {
                Ok(client) => SiteObjects::read(&client, &sources, observations)?,
                // Ignore the error, because the observations already report it.
                Err(_) => SiteObjects::default(),
            };
            sites.push((site, sources));
        }

        let mut views = Vec::new();
        for (site, sources) in &sites {
            views.extend(
                sources
                    .iter()
                    .map(|source| (source, site.view(source, observations))),
            );
        }

        // If some clusters were found, an absent one without a context may run on another site.
        let is_any_found = views
            .iter()
            .any(|(_, view)| matches!(view, LiveView::Found(_) | LiveView::Candidates(_)));
        for (source, view) in views {
            let has_context = source
                .repository
                .config
                .own_context(&source.cluster.id)
                .is_some();
            let view = match view {
                LiveView::Absent(reason) if is_any_found && !has_context => {
                    LiveView::Inconclusive(reason)
                }
                other => other,
            };
            provenances.insert(source.cluster.id.clone(), source.decide(view)?);
        }
        Ok(provenances)
    }
}

impl SiteObjects {
    fn read(
        client: &KubeClient,
        sources: &[&Source<'_>],
        observations: &Observations,
    ) -> anyhow::Result<Self> {
        let mut site = Self::default();
        if sources.iter().any(|source| source.cluster.is_unnamed()) {
            site.all_clusters = Some(match cluster_lookup::list_objects(client) {
                Ok(objects) => Ok(objects.iter().map(ClusterState::from_value).collect()),
                Err(error) => Err(format!(
                    "the live clusters were not listed: {}",
                    error.message
                )),
            });
        }

        // Each round reads the next link of every chain: the installer, its owner, and the owner's source.
        loop {
            let mut wanted = BTreeSet::new();
            for source in sources {
                if let Ok(state) = &observations.clusters[&source.cluster.id].state {
                    wanted.extend(source.next_read(site.with_cluster(state))?);
                }
            }
            if wanted.is_empty() {
                return Ok(site);
            }

            let requests: Vec<ReadRequest> = wanted
                .into_iter()
                .map(|id| ReadRequest {
                    id,
                    detail: ReadDetail::Whole,
                })
                .collect();
            site.controllers.extend(client.read(&requests));
        }
    }

    fn view<'a>(&'a self, source: &Source<'_>, observations: &'a Observations) -> LiveView<'a> {
        match (
            &observations.clusters[&source.cluster.id].state,
            &self.all_clusters,
        ) {
            (_, Some(Err(reason))) if source.cluster.is_unnamed() => LiveView::Inconclusive(reason),
            (_, Some(Ok(clusters))) if source.cluster.is_unnamed() => source.search(clusters),
            (Ok(state), _) => LiveView::Found(self.with_cluster(state)),
            (Err(reason), _) if reason.is_absent || reason.is_other_site => {
                LiveView::Absent(&reason.failure.message)
            }
            (Err(_), _) => LiveView::NotRead,
        }
    }

    fn with_cluster<'a>(&'a self, state: &'a ClusterState) -> FoundObjects<'a> {
        FoundObjects {
            state,
            objects: &self.controllers,
        }
    }
}
