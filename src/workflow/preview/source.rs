//! One interface for reading live objects from an API server or from saved `kubectl` output.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{DryRunRequest, ReadDetail, ReadRequest};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError, ResourceScope};
use leeward_core::model::object::ObjectId;
use leeward_kustomize::Gvk;
use serde_json::Value;

use super::LiveOptions;
use super::live_files::LiveFiles;
use crate::state::Sites;
use crate::state::sites::Connection;

/// The OpenAPI document of each API version, or the error from reading it.
pub(super) type SchemaDocuments = BTreeMap<String, Result<Value, RequestError>>;

pub(super) enum LiveSource {
    Files(LiveFiles),
    Cluster(Box<Connection>),
    /// No object is read.
    Nothing,
}

impl LiveSource {
    pub(super) fn open(options: &LiveOptions) -> anyhow::Result<Self> {
        if options.is_git_only {
            Ok(Self::Nothing)
        } else if options.files.is_empty() {
            // The report counts the requests of this connection, so nothing else may use it.
            Ok(Self::Cluster(Box::new(
                Sites::default().connect(&options.access)?,
            )))
        } else {
            Ok(Self::Files(LiveFiles::read(&options.files)?))
        }
    }

    /// Returns the name of the source for the report.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Files(files) => files.name.clone(),
            Self::Cluster(client) => client.describe(),
            Self::Nothing => "not read".to_owned(),
        }
    }

    /// Restarts the timeout, so that the time spent on builds does not count against it.
    pub(super) fn restart_timeout(&mut self) {
        if let Self::Cluster(client) = self {
            client.restart_time_limit();
        }
    }

    /// Returns how many requests were sent, or `None` if the source is not an API server.
    pub(super) fn request_count(&self) -> Option<usize> {
        match self {
            Self::Files(_) | Self::Nothing => None,
            Self::Cluster(client) => Some(client.request_count()),
        }
    }

    /// Returns whether each object is namespaced or cluster-scoped, or `None` where that is
    /// unknown.
    pub(super) fn scopes(&self, ids: &[ObjectId]) -> BTreeMap<ObjectId, Option<ResourceScope>> {
        match self {
            Self::Cluster(client) => client.scopes(ids),
            Self::Files(files) => ids
                .iter()
                .map(|id| (id.clone(), Some(scope_in_files(files, id))))
                .collect(),
            Self::Nothing => ids
                .iter()
                .map(|id| (id.clone(), Some(assumed_scope(id))))
                .collect(),
        }
    }

    /// Like [`Self::scopes`], but uses only earlier responses and sends no request.
    pub(super) fn cached_scopes(
        &self,
        ids: &[ObjectId],
    ) -> BTreeMap<ObjectId, Option<ResourceScope>> {
        match self {
            Self::Cluster(client) => client.cached_scopes(ids),
            Self::Files(_) | Self::Nothing => self.scopes(ids),
        }
    }

    /// Reads objects and the schemas of `api_versions` concurrently. Files contain no schemas.
    pub(super) fn read(
        &self,
        ids: &BTreeSet<ObjectId>,
        read_detail: impl Fn(&ObjectId) -> ReadDetail,
        api_versions: &[String],
    ) -> (BTreeMap<ObjectId, ReadResult>, SchemaDocuments) {
        match self {
            Self::Files(files) => (
                ids.iter().map(|id| (id.clone(), files.get(id))).collect(),
                BTreeMap::new(),
            ),
            Self::Nothing => {
                let error =
                    RequestError::new(ErrorReason::NotRequested, "the cluster was not read");
                let unread = |id: &ObjectId| (id.clone(), ReadResult::Unread(error.clone()));
                (ids.iter().map(unread).collect(), BTreeMap::new())
            }
            Self::Cluster(client) => {
                let to_request = |id: &ObjectId| ReadRequest {
                    id: id.clone(),
                    detail: read_detail(id),
                };
                client.read_with_schemas(
                    &ids.iter().map(to_request).collect::<Vec<_>>(),
                    api_versions,
                )
            }
        }
    }

    /// Sends server-side applies as dry runs, and returns the resulting objects.
    pub(super) fn dry_runs(
        &self,
        requests: &[DryRunRequest],
    ) -> BTreeMap<ObjectId, Result<Value, RequestError>> {
        match self {
            Self::Cluster(client) => client.dry_run(requests),
            Self::Nothing => BTreeMap::new(),
            Self::Files(_) => {
                let error = RequestError::new(
                    ErrorReason::NotRequested,
                    "live objects come from files, not from an API server",
                );
                requests
                    .iter()
                    .map(|request| (request.id.clone(), Err(error.clone())))
                    .collect()
            }
        }
    }
}

/// An object is cluster-scoped if its kind is known to be, or if the files have it without a
/// namespace.
fn scope_in_files(files: &LiveFiles, id: &ObjectId) -> ResourceScope {
    let without_namespace = ObjectId {
        namespace: None,
        ..id.clone()
    };
    match files.get(&without_namespace) {
        ReadResult::Found(_) => ResourceScope::Cluster,
        ReadResult::Absent(_) | ReadResult::Unread(_) => assumed_scope(id),
    }
}

/// A kind is namespaced unless it is known to be cluster-scoped.
pub(super) fn assumed_scope(id: &ObjectId) -> ResourceScope {
    if Gvk::new(&id.api_version(), &id.kind).is_cluster_scoped() {
        ResourceScope::Cluster
    } else {
        ResourceScope::Namespaced
    }
}
