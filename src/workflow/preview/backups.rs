//! Collects the facts for the review of backups: the operator's version, the other clusters of the
//! repository, and the live Backups.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use leeward_adapters::errors::error_messages;
use leeward_adapters::kubernetes::ListRequest;
use leeward_core::backup_review::{BeforeAndAfter, ClusterChange, Neighbours, OperatorInUse};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Incident;
use leeward_core::model::live::RequestError;
use leeward_core::model::object::{BACKUP_KIND, PXC_GROUP};
use leeward_core::model::observed::BackupObject;
use leeward_core::model::version::Version;
use leeward_core::version_check::Crds;

use super::source::LiveSource;
use crate::state::Deployment;

type BackupList = Result<Vec<BackupObject>, RequestError>;

pub(super) struct BackupReader<'a> {
    base: &'a Deployment,
    head: &'a Deployment,
    /// The records of the incidents for which leeward has proposed the change.
    pub(super) incidents: Vec<Incident>,
    /// The other clusters of the repository. Finding them builds every root with a cluster, so that
    /// happens only once a change needs them.
    neighbours: OnceCell<anyhow::Result<BeforeAndAfter<Neighbours>>>,
}

impl<'a> BackupReader<'a> {
    pub(super) fn new(
        base: &'a Deployment,
        head: &'a Deployment,
        incidents: Vec<Incident>,
    ) -> Self {
        Self {
            base,
            head,
            incidents,
            neighbours: OnceCell::new(),
        }
    }

    /// `requested` is the value of `--operator-version`.
    pub(super) fn find_operator(
        &self,
        change: &ClusterChange,
        requested: Option<Version>,
        live_crds: &Crds,
    ) -> BeforeAndAfter<OperatorInUse> {
        let Some(after) = change.after.as_ref().filter(|_| change.changes_settings()) else {
            return BeforeAndAfter::default();
        };

        let declared = |revision: &Deployment, cluster: &Cluster| OperatorInUse {
            version: requested.or_else(|| revision.operator_version(&cluster.id)),
            crds: (revision.declared_operator(&cluster.id.root))
                .unwrap_or_default()
                .crds,
        };
        let mut operator = BeforeAndAfter {
            before: declared(self.base, change.before.as_ref().unwrap_or(after)),
            after: declared(self.head, after),
        };

        // Use the live CRDs, unless the same change upgrades the operator and so replaces them.
        if !live_crds.is_empty() && operator.before == operator.after {
            operator.before.crds = live_crds.clone();
            operator.after.crds = live_crds.clone();
        }
        operator
    }

    pub(super) fn find_neighbours(
        &self,
        change: &ClusterChange,
    ) -> Option<&BeforeAndAfter<Neighbours>> {
        if !change.needs_neighbours(&self.incidents) {
            return None;
        }

        let read = || {
            Ok(BeforeAndAfter {
                before: Neighbours::new(&self.base.clusters()?.clusters),
                after: Neighbours::new(&self.head.clusters()?.clusters),
            })
        };
        self.neighbours.get_or_init(read).as_ref().ok()
    }

    /// Lists the Backups of each of `changes` that needs them, with one request for each namespace.
    pub(super) fn list_backups(
        &self,
        changes: &[ClusterChange],
        source: &LiveSource,
    ) -> Vec<Option<BackupList>> {
        let LiveSource::Cluster(client) = source else {
            return vec![None; changes.len()];
        };
        let namespace_of = |change: &ClusterChange| {
            (change.id.namespace.clone()).filter(|_| change.needs_backups(&self.incidents))
        };

        let requests: BTreeMap<String, ListRequest> = (changes.iter().filter_map(namespace_of))
            .map(|namespace| {
                let request = ListRequest::in_namespace(PXC_GROUP, "v1", BACKUP_KIND, &namespace);
                (namespace, request)
            })
            .collect();
        let (namespaces, requests): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
        let lists: BTreeMap<_, _> = namespaces
            .into_iter()
            .zip(client.list_all(&requests))
            .collect();

        let select = |change: &ClusterChange| {
            let list = lists[&namespace_of(change)?].as_ref();
            Some(list.map_err(Clone::clone).map(|objects| {
                (objects.iter().map(BackupObject::from_value))
                    .filter(|backup| backup.cluster == change.id.name)
                    .collect()
            }))
        };
        changes.iter().map(select).collect()
    }

    /// Warns if a review needed the other clusters of the repository, and could not read them.
    pub(super) fn warn_about_unread_neighbours(&self) -> Option<Finding> {
        let error = self.neighbours.get()?.as_ref().err()?;
        let message = format!(
            "it is not known whether other clusters write to the same folders: {}",
            error_messages(error).join(": ")
        );
        Some(Finding::warn(ids::NOT_CHECKED, message))
    }
}
