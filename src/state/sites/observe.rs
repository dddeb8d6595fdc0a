//! Reads clusters and their Backups, each from its own API server. A cluster that was not read is
//! unknown, not empty.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{KubeOptions, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::failure::{Failure, external, hint_of, refused};
use leeward_core::fleet::{Fleet, context_hint};
use leeward_core::model::cluster::{Cluster, ClusterId, NAMESPACE_HINT};
use leeward_core::model::config::Config;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::observed::{
    BackupObject, ClusterState, NamespaceBackups, UnprotectedRecords,
};
use leeward_core::model::placement::Placement;
use leeward_core::model::server_id::SiteId;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::cluster_lookup::read_with_backups;
use super::{Connection, access_for, check_identity, cluster_request};
use crate::state::Sites;

/// The live state of several clusters.
#[derive(Default)]
pub(crate) struct Observations {
    /// A description of each API server that was asked.
    pub(crate) servers: Vec<String>,
    /// One entry for each requested cluster.
    pub(crate) clusters: BTreeMap<ClusterId, Observation>,
}

/// [`Observations`], and the records of earlier runs of `advance` on the Backups of each cluster.
#[derive(Default)]
pub(crate) struct RecordedObservations {
    pub(crate) observations: Observations,
    pub(crate) records: BTreeMap<ClusterId, UnprotectedRecords>,
}

/// The live state of one cluster.
pub(crate) struct Observation {
    /// The cluster object, if it was found and identified.
    pub(crate) state: Result<ClusterState, Unobserved>,
    /// The Backups of this cluster. The list is known to be complete only if `state` is `Ok`.
    pub(crate) backups: Result<Vec<BackupObject>, Unobserved>,
}

/// The reason why a part of a cluster is unknown.
#[derive(Debug, Clone)]
pub(crate) struct Unobserved {
    pub(crate) failure: Failure,
    /// Whether the command should fail. That is so only if a request failed on the API server that
    /// `--context` or `--kubeconfig` selects.
    pub(crate) is_fatal: bool,
    /// Whether the API server runs another cluster with the same name.
    pub(crate) is_other_site: bool,
    /// Whether the API server has no cluster with this name.
    pub(crate) is_absent: bool,
}

impl Unobserved {
    /// Returns whether `flags` select one site, and a cluster without a configured context is not
    /// there. Without `--context`, every cluster has to be found.
    pub(crate) fn is_outside_selected_site(
        &self,
        config: &Config,
        id: &ClusterId,
        flags: &KubeOptions,
    ) -> bool {
        flags.context.is_some()
            && config.own_context(id).is_none()
            && (self.is_other_site || self.is_absent)
    }
}

impl From<Failure> for Unobserved {
    fn from(failure: Failure) -> Self {
        Self {
            failure,
            is_fatal: false,
            is_other_site: false,
            is_absent: false,
        }
    }
}

impl Observation {
    /// Returns where `cluster` runs, as far as this observation of it shows.
    pub(crate) fn place(
        &self,
        cluster: &Cluster,
        config: &Config,
        flags: &KubeOptions,
    ) -> Placement {
        let id = &cluster.id;
        match &self.state {
            Ok(state) => Placement::from_live(
                config.resolve_context(id, flags.context.as_deref()),
                cluster,
                state,
            ),
            Err(reason) if reason.is_outside_selected_site(config, id, flags) => {
                Placement::new(SiteId::Root(id.root.clone()))
            }
            Err(_) => cluster.placement().clone(),
        }
    }

    fn unknown(reason: impl Into<Unobserved>) -> Self {
        let reason = reason.into();
        Self {
            state: Err(reason.clone()),
            backups: Err(reason),
        }
    }
}

impl Sites {
    /// Reads the given clusters. The contexts are read in parallel, each with one connection.
    ///
    /// # Errors
    /// Refuses a kubeconfig or context that the flags name and that cannot be used.
    pub(crate) fn observe(
        &self,
        fleet: &Fleet,
        ids: &BTreeSet<ClusterId>,
        flags: &KubeOptions,
    ) -> anyhow::Result<Observations> {
        Ok(self.observe_with_records(fleet, ids, flags)?.observations)
    }

    /// Like [`Self::observe`], and also returns what `advance` has recorded.
    pub(crate) fn observe_with_records(
        &self,
        fleet: &Fleet,
        ids: &BTreeSet<ClusterId>,
        flags: &KubeOptions,
    ) -> anyhow::Result<RecordedObservations> {
        let mut by_context: BTreeMap<Option<String>, Vec<&ClusterId>> = BTreeMap::new();
        for id in ids {
            by_context
                .entry(access_for(fleet.config(), id, flags).context)
                .or_default()
                .push(id);
        }

        // Connect with the flags even if no cluster needs them, so that a mistake in them is reported.
        // A `--kubeconfig` alone is tested by any connection, so it needs one only if there is none.
        if flags.context.is_some() || (ids.is_empty() && flags.kubeconfig.is_some()) {
            by_context.entry(flags.context.clone()).or_default();
        }

        let sites = Vec::from_iter(by_context);
        let results = parallel::map(&sites, |(context, ids)| {
            self.observe_site(fleet, context.as_deref(), ids, flags)
        });

        let mut all = RecordedObservations::default();
        for result in results {
            let site = result?;
            all.observations.servers.extend(site.observations.servers);
            all.observations.clusters.extend(site.observations.clusters);
            all.records.extend(site.records);
        }
        Ok(all)
    }

    fn observe_site(
        &self,
        fleet: &Fleet,
        context: Option<&str>,
        ids: &[&ClusterId],
        flags: &KubeOptions,
    ) -> anyhow::Result<RecordedObservations> {
        // `is_explicit` means that `--context` or `--kubeconfig` is set.
        let is_selected_by_flags = flags.is_explicit() && flags.context.as_deref() == context;
        // A `--kubeconfig` without `--context` has to define every context in `leeward.yaml`.
        let has_only_kubeconfig = flags.kubeconfig.is_some() && flags.context.is_none();
        let must_be_valid = is_selected_by_flags || has_only_kubeconfig;

        let mut observations = Observations::default();
        let mut records = BTreeMap::new();
        match self.connect(&KubeOptions {
            context: context.map(str::to_owned),
            ..flags.clone()
        }) {
            Ok(client) => {
                if !ids.is_empty() || is_selected_by_flags {
                    observations.servers.push(client.describe());
                }

                let reader = SiteReader {
                    fleet,
                    client,
                    is_selected_by_flags,
                };
                observations.clusters.extend(reader.read(ids, &mut records));
            }
            Err(error) if must_be_valid => return Err(error),
            Err(error) => {
                // The kubeconfig has contexts, but neither the configured nor a current one.
                let needs_context = matches!(hint_of(&error), Some(Hint::Flags(flags)) if flags.has_flag(Flag::CONTEXT));
                let unknown = ids.iter().map(|&id| {
                    let hint = if needs_context {
                        context_hint(id).into()
                    } else {
                        Hint::flag(Flag::KUBECONFIG, placeholder("FILE"))
                    };
                    let failure = refused(format!("{error:#}")).hint(hint);
                    (id.clone(), Observation::unknown(failure))
                });
                observations.clusters.extend(unknown);
            }
        }

        Ok(RecordedObservations {
            observations,
            records,
        })
    }
}

/// Reads clusters from one API server.
struct SiteReader<'a> {
    fleet: &'a Fleet,
    client: Connection,
    /// Whether `--context` or `--kubeconfig` selects this server, rather than `leeward.yaml`.
    is_selected_by_flags: bool,
}

impl SiteReader<'_> {
    fn read(
        &self,
        ids: &[&ClusterId],
        records: &mut BTreeMap<ClusterId, UnprotectedRecords>,
    ) -> Vec<(ClusterId, Observation)> {
        let names: BTreeSet<(&str, &str)> = ids
            .iter()
            .filter_map(|id| Some((id.namespace.as_deref()?, id.name.as_str())))
            .collect();
        let requests: Vec<ReadRequest> = names
            .iter()
            .map(|(namespace, name)| cluster_request(namespace, name))
            .collect();
        let namespaces = names.iter().map(|(namespace, _)| *namespace);
        let (readings, lists) =
            read_with_backups(&self.client, &requests, namespaces, NamespaceBackups::parse);

        let mut observe_one = |id: &ClusterId| {
            let Some(namespace) = id.namespace.as_deref() else {
                let message = format!("Git does not say which namespace `{}` is in", id.name);
                return Observation::unknown(refused(message).hint(NAMESPACE_HINT));
            };
            if let Ok(backups) = &lists[namespace] {
                records.insert(id.clone(), backups.unprotected_records(&id.name));
            }
            self.interpret(
                id,
                &readings[&cluster_request(namespace, &id.name).id],
                &lists[namespace],
            )
        };

        ids.iter()
            .map(|&id| (id.clone(), observe_one(id)))
            .collect()
    }

    fn interpret(
        &self,
        id: &ClusterId,
        cluster_result: &ReadResult,
        backup_list: &Result<NamespaceBackups, RequestError>,
    ) -> Observation {
        let server = self.client.describe();
        let state = match cluster_result {
            ReadResult::Found(object) => Ok(ClusterState::from_value(object)),
            ReadResult::Unread(error) => Err(self.request_failed("the cluster", error)),
            ReadResult::Absent(_) => {
                let failure = refused(format!("`{}` is not in {server}", id.namespaced_name()))
                    .hint(context_hint(id));
                Err(Unobserved {
                    is_absent: true,
                    ..failure.into()
                })
            }
        };

        if let Ok(live) = &state
            && let Err(mismatch) = check_identity(self.fleet, id, &self.client, live)
        {
            let failure = mismatch.to_failure(id, &server);
            return Observation::unknown(Unobserved {
                is_other_site: mismatch.is_certain(),
                ..failure.into()
            });
        }

        let backups = match (&state, backup_list) {
            // Without an identified cluster object, the Backups could belong to another cluster
            // with the same name.
            (Err(reason), _) if self.fleet.has_name_clash(id) => Err(reason.clone()),
            (_, Err(error)) => Err(self.request_failed("the Backups", error)),
            (_, Ok(in_namespace)) => {
                let version = state
                    .as_ref()
                    .map_or_default(|live| live.cr_version.as_str());
                Ok(in_namespace.of_cluster(&id.name, version))
            }
        };

        Observation { state, backups }
    }

    fn request_failed(&self, subject: &str, error: &RequestError) -> Unobserved {
        // The other errors name the server or the missing permission themselves.
        let message = match error.reason {
            ErrorReason::CannotTell => format!(
                "failed to read {subject} in {}: {}",
                self.client.describe(),
                error.message
            ),
            _ => error.message.clone(),
        };
        let failure = external(message).optional_hint(error.hint.clone());
        Unobserved {
            is_fatal: self.is_selected_by_flags,
            ..failure.into()
        }
    }
}
