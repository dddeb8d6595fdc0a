//! One cluster of a run, with the values and commands that its decision borrows.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::advance::controller::{
    ClusterObjects, Commands, Facts, ObservedCluster, UnreadCluster,
};
use leeward_core::advance::{Progress, Reason};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::BackupObject;
use leeward_core::model::placement::Placement;
use leeward_core::model::server_id::SiteId;
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

use super::failures::complete_hint;
use super::snapshot::{NotRead, Snapshot};
use crate::state::Declared;
use crate::state::sites::LiveCluster;
use crate::workflow::recovery::WatchedCluster;

pub(super) struct Subject<'a> {
    snapshot: &'a Snapshot<'a>,
    pub(super) cluster: &'a Cluster,
    pub(super) name: String,
    pub(super) access: KubeOptions,
    /// `None` if its site was not read.
    pub(super) live: Option<LiveCluster>,
    /// Set if another tool deploys the cluster.
    watched: Option<&'a WatchedCluster>,
}

impl<'a> Subject<'a> {
    pub(super) fn from_git(snapshot: &'a Snapshot<'a>, cluster: &'a Cluster) -> Self {
        let access = snapshot.access(cluster);
        let live = snapshot.observation(cluster).ok().map(|observation| {
            let declared = Declared::Built(cluster);
            let mut live = snapshot.workspace.observed_cluster(
                &cluster.id,
                declared,
                access.clone(),
                observation,
            );
            if !live.unchecked.is_empty() {
                live.assume_settings_of(cluster);
            }
            live
        });

        Self {
            snapshot,
            cluster,
            name: snapshot.display_name(cluster),
            access,
            live,
            watched: None,
        }
    }

    /// `cluster` has the live settings of `watched`.
    pub(super) fn from_site(
        snapshot: &'a Snapshot<'a>,
        watched: &'a WatchedCluster,
        cluster: &'a Cluster,
        backups: &'a [BackupObject],
    ) -> Self {
        Self {
            snapshot,
            cluster,
            name: watched.display_name(),
            access: watched.live.access.clone(),
            live: Some(snapshot.workspace.live_cluster(
                Declared::Unknown,
                watched.live.access.clone(),
                &watched.live.state,
                backups,
            )),
            watched: Some(watched),
        }
    }

    /// Returns the live cluster for a fact, which only a cluster that was read can request.
    pub(super) fn expect_live(&self) -> &LiveCluster {
        self.live.as_ref().expect("only a live cluster needs facts")
    }

    /// Returns the cluster without any probe or costly fact.
    pub(super) fn to_observed(&self) -> ObservedCluster<'_> {
        let id = &self.cluster.id;
        let is_managed = self.watched.is_none();
        let incidents = self.snapshot.incidents.get(id).filter(|_| is_managed);
        let is_complete = is_managed && self.cluster.unread_values().is_empty();

        ObservedCluster {
            id,
            name: &self.name,
            placement: if is_managed {
                self.snapshot.placements[id].clone()
            } else {
                Placement::new(SiteId::Context(self.access.context.clone()))
            },
            is_managed,
            has_other_instances: self.snapshot.inventory.is_deployed_repeatedly(&id.root),
            declared: &self.cluster.backup,
            incidents: incidents.map_or(&[], Vec::as_slice),
            live: self.live.as_ref().map(|live| ClusterObjects {
                state: &live.state,
                backups: &live.backups,
                spec: &live.spec,
                intended: is_complete.then_some(&live.intended),
                records: self.snapshot.records.get(id).filter(|_| is_managed),
            }),
            unread: self.describe_unread(),
            health: BTreeMap::new(),
            facts: Facts::default(),
            commands: self,
        }
    }

    fn describe_unread(&self) -> Option<UnreadCluster> {
        match self.snapshot.observation(self.cluster) {
            Err(NotRead::OtherSite) if self.watched.is_none() => Some(UnreadCluster {
                progress: Progress::new(Reason::OtherSite, "on another site; not read"),
                is_absent: false,
            }),
            Err(NotRead::Failed(reason)) => {
                let failure = &reason.failure;
                let hint = complete_hint(failure.hint.as_ref(), &self.leeward(Subcommand::Advance));
                let deployment_hint = reason.is_absent.then_some("check that Flux or Argo CD applies the cluster's folder; change the context only if this is the wrong site");
                Some(UnreadCluster {
                    progress: Progress::new(Reason::RequestFailed, &failure.message)
                        .hints(deployment_hint)
                        .hint(hint),
                    is_absent: reason.is_absent,
                })
            }
            Ok(_) | Err(NotRead::OtherSite) => None,
        }
    }

    /// Returns a command that reads only this cluster.
    fn select(&self, subcommand: Subcommand) -> SuggestedCommand {
        let selection = match self.watched {
            Some(watched) => watched.to_flags(),
            None => Flag::CLUSTER
                .with(&self.cluster.id)
                .append(&self.site_flags()),
        };
        self.leeward(subcommand)
            .append(&selection)
            .switch_if(Flag::READ_SECRETS, self.snapshot.needs_secrets_flag())
    }
}

impl Commands for Subject<'_> {
    fn leeward(&self, subcommand: Subcommand) -> SuggestedCommand {
        self.snapshot.command(subcommand)
    }

    fn diagnose(&self) -> SuggestedCommand {
        match self.watched {
            Some(_) => self.select(Subcommand::Diagnose),
            None => self.snapshot.diagnose_command(self.cluster),
        }
    }

    fn list_backups(&self) -> SuggestedCommand {
        self.select(Subcommand::Backups)
    }

    fn verify(&self, incident: &str) -> SuggestedCommand {
        self.snapshot.verify_command(self.cluster, incident)
    }

    fn propose(&self, incident: &str, stage: Stage) -> SuggestedCommand {
        self.snapshot.propose_command(incident, stage)
    }

    fn fail_over(&self, storage: &str, clusters: &[&ClusterId]) -> SuggestedCommand {
        self.leeward(Subcommand::Propose)
            .append(&Flag::CLUSTER.with_each(clusters.iter().copied()))
            .append(&self.snapshot.access_flags())
            .flag(Flag::STORAGE, storage)
            .switch(Flag::PR)
            .append(&self.snapshot.forge_flags())
    }

    fn replace_key(&self, storage: &str, excluded: &[&ClusterId]) -> SuggestedCommand {
        self.snapshot
            .new_key_command(self.cluster, storage, excluded)
    }

    fn site_flags(&self) -> Arguments {
        self.access.to_flags()
    }
}
