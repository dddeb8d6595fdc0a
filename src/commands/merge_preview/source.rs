//! Where live objects come from: files or an API server.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

use super::given::Given;
use crate::cli::LiveArgs;
use crate::kubernetes::{Cluster, DryRunRequest, How, Wanted};
use crate::kustomize::Gvk;
use crate::model::live::{Reading, Reason, Scope, Trouble};
use crate::model::object::ObjectId;
use crate::workflow::forges::access;

/// Schemas by API version, or why they were not read.
pub(super) type Documents = BTreeMap<String, Result<Value, Trouble>>;

/// Where live objects come from.
pub(super) enum Source {
    Files(Given),
    /// An API server.
    Cluster(Box<Cluster>),
}

impl Source {
    /// Opens the source that flags name; `timeout` is how many seconds everything may take.
    pub(super) fn open(args: &LiveArgs, timeout: u64) -> anyhow::Result<Self> {
        if !args.live.is_empty() {
            return Given::read(&args.live).map(Self::Files);
        }
        Cluster::connect(&access(&args.cluster, Duration::from_secs(timeout))).map(Box::new).map(Self::Cluster)
    }

    /// Returns what the report calls it.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Files(given) => given.name.clone(),
            Self::Cluster(cluster) => cluster.describe(),
        }
    }

    /// Starts the time of the run again: builds have their own time, and took none of this.
    pub(super) fn start_over(&mut self) {
        if let Self::Cluster(cluster) = self {
            cluster.start_over();
        }
    }

    /// Returns how many requests were sent.
    pub(super) fn requests(&self) -> Option<usize> {
        match self {
            Self::Files(_) => None,
            Self::Cluster(cluster) => Some(cluster.requests()),
        }
    }

    /// Returns where the objects of each kind live.
    pub(super) fn scopes(&self, ids: &[ObjectId]) -> BTreeMap<ObjectId, Option<Scope>> {
        match self {
            Self::Cluster(cluster) => cluster.scopes(ids),
            Self::Files(given) => ids.iter().map(|id| (id.clone(), Some(scope_in_files(given, id)))).collect(),
        }
    }

    /// Returns where the objects of each kind live, as far as that was said by now: nobody is asked.
    pub(super) fn scopes_so_far(&self, ids: &[ObjectId]) -> BTreeMap<ObjectId, Option<Scope>> {
        match self {
            Self::Cluster(cluster) => cluster.scopes_so_far(ids),
            Self::Files(_) => self.scopes(ids),
        }
    }

    /// Reads objects and schemas at the same time; files hold no schemas.
    pub(super) fn read(
        &self,
        ids: &BTreeSet<ObjectId>,
        how: impl Fn(&ObjectId) -> How,
        documents: &[String],
    ) -> (BTreeMap<ObjectId, Reading>, Documents) {
        match self {
            Self::Files(given) => (ids.iter().map(|id| (id.clone(), given.reading(id))).collect(), BTreeMap::new()),
            Self::Cluster(cluster) => {
                let want = |id: &ObjectId| Wanted { id: id.clone(), how: how(id) };
                cluster.read_with(&ids.iter().map(want).collect::<Vec<_>>(), documents)
            }
        }
    }

    /// Asks what applies would give.
    pub(super) fn dry_runs(&self, requests: &[DryRunRequest]) -> BTreeMap<ObjectId, Result<Value, Trouble>> {
        match self {
            Self::Cluster(cluster) => cluster.dry_run(requests),
            Self::Files(_) => {
                let why = Trouble::new(Reason::NotAsked, "live objects come from files, not from an API server");
                requests.iter().map(|request| (request.id.clone(), Err(why.clone()))).collect()
            }
        }
    }
}

/// Returns where the objects of a kind live, as far as files and the kinds of Kubernetes tell.
fn scope_in_files(given: &Given, id: &ObjectId) -> Scope {
    let is_beside = Gvk::new(&id.api_version(), &id.kind).is_cluster_scoped()
        || matches!(given.reading(&ObjectId { namespace: None, ..id.clone() }), Reading::Found(_));
    if is_beside { Scope::Cluster } else { Scope::Namespaced }
}
