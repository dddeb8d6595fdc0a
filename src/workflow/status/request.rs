//! The input of the `status` command.

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::diagnose::clock::BucketRules;
use leeward_core::model::binlog::BinlogExpiry;
use leeward_kustomize::restrict::Restrictor;

use super::pull_requests::PullRequestLookup;
use super::stored_backups::KeyOptions;
use crate::state::RepositoryOptions;

pub(crate) struct StatusRequest {
    pub(crate) repository: RepositoryOptions,
    /// Limits the report to this incident.
    pub(crate) incident: Option<String>,
    /// Limits the report to these clusters, unless it is empty.
    pub(crate) clusters: Vec<String>,

    /// Overrides kustomize's `--load-restrictor` for every build.
    pub(crate) restrictor: Option<Restrictor>,
    /// `None` leaves out the live state of the clusters.
    pub(crate) access: Option<KubeOptions>,
    /// The keys for checking backups in their buckets. They are used only with `access`.
    pub(crate) keys: KeyOptions,
    pub(crate) pull_requests: PullRequestLookup,
    pub(crate) bucket_rules: BucketRules,
    /// Overrides the binlog expiry in the clusters' configuration.
    pub(crate) binlog_expiry: Option<BinlogExpiry>,
}
