//! Collects the versions of a cluster's parts: from its site if that was read, else from Git.

use leeward_adapters::errors::to_failure;
use leeward_adapters::threads::memo::Memo;
use leeward_core::integrity::{RestoreVersions, operator_image_version};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::finding::Finding;
use leeward_core::model::live::RequestError;
use leeward_core::model::object::PXC_GROUP;
use leeward_core::model::server::ServerSettings;
use leeward_core::model::version::Version;
use leeward_core::readiness::{CheckResult, judge_versions, require_known_operator};
use leeward_core::version_check::{Crds, DeclaredOperator, Setup};

use super::checker::Checker;
use super::read_cluster::ReadCluster;
use crate::workflow::shared::integrity::list_operator_pods;

/// The reads that the clusters of a site share.
#[derive(Default)]
pub(super) struct SiteVersions {
    /// By context.
    crds: Memo<Option<String>, Result<Crds, RequestError>>,
    /// By context and namespace.
    operators: Memo<(Option<String>, String), Result<Option<Version>, RequestError>>,
}

/// The operator that runs a cluster, as far as it is known.
#[derive(Default)]
pub(super) struct Operator {
    pub(super) version: Option<Version>,
    pub(super) crds: Crds,
    /// Whether the operator may also run a cluster with the same name in another namespace.
    has_namesake: bool,
    read_errors: Vec<String>,
}

impl Operator {
    /// Describes the operator by the CRDs that Git deploys, and by the `version` that Git declares.
    pub(super) fn from_git(
        checker: &Checker<'_>,
        id: &ClusterId,
        version: Option<Version>,
    ) -> Self {
        let mut read_errors = Vec::new();
        let deployment = checker.workspace.deployment(&checker.rehearsal.base);
        let declared = deployment
            .declared_operator(&id.root)
            .unwrap_or_else(|error| {
                read_errors.push(format!(
                    "the operator in Git was not read: {}",
                    to_failure(&error).message
                ));
                DeclaredOperator::default()
            });

        let context = |id| checker.rehearsal.config.resolve_context(id, None);
        let mut others = checker
            .rehearsal
            .clusters
            .iter()
            .map(|other| &other.cluster.id);
        Self {
            version,
            crds: declared.crds,
            has_namesake: others.any(|other| {
                other.name == id.name
                    && other.namespace != id.namespace
                    && context(other) == context(id)
            }),
            read_errors,
        }
    }

    /// For a cluster that no root declares.
    pub(super) fn from_config(config: &Config, id: &ClusterId) -> Self {
        let configured = config
            .cluster(id)
            .and_then(|entry| entry.operator_version.as_deref());
        Self {
            version: RestoreVersions::parse(configured, "").operator,
            ..Self::default()
        }
    }

    pub(super) fn check_declared(&self, cluster: &Cluster) -> (Vec<CheckResult>, Vec<Finding>) {
        let (server, versions) = cluster.declared_versions(self.version);
        let setup = Setup {
            name: &cluster.id.name,
            server: &server,
            backup: &cluster.backup,
            versions,
            crds: &self.crds,
            has_namesake: self.has_namesake,
        };
        judge_versions(&setup, &self.read_errors)
    }

    pub(super) fn check_live(
        &mut self,
        checker: &Checker<'_>,
        live: &mut ReadCluster,
    ) -> (Vec<CheckResult>, Vec<Finding>) {
        live.client.restart_time_limit();
        self.read_site(&checker.site_versions, live);
        let setup = Setup {
            name: &live.cluster.name,
            server: &ServerSettings::from_cluster(&live.cluster.state.value),
            backup: &live.cluster.spec,
            versions: RestoreVersions {
                operator: self.version,
                ..live.cluster.versions
            },
            crds: &self.crds,
            has_namesake: self.has_namesake,
        };
        let (mut results, warnings) = judge_versions(&setup, &self.read_errors);
        results.extend(require_known_operator(setup.versions));
        (results, warnings)
    }

    fn read_site(&mut self, site: &SiteVersions, live: &ReadCluster) {
        let context = &live.cluster.access.context;
        let namespace = &live.cluster.namespace;

        let version = site
            .operators
            .get_or_init((context.clone(), namespace.clone()), || {
                list_operator_pods(&live.client, namespace)
                    .map(|pods| operator_image_version(&pods))
            });
        match &*version {
            Ok(version) => self.version = version.or(self.version),
            Err(error) => self.read_errors.push(format!(
                "the operator's pods were not read: {}",
                error.message
            )),
        }

        let crds = site.crds.get_or_init(context.clone(), || {
            match live
                .client
                .openapi_documents(&[format!("{PXC_GROUP}/v1")])
                .pop_first()
            {
                Some((_, document)) => Ok(Crds::from_openapi(&document?)),
                None => Ok(Crds::default()),
            }
        });
        match &*crds {
            Ok(crds) => self.crds = crds.clone(),
            Err(error) => self
                .read_errors
                .push(format!("the CRDs were not read: {}", error.message)),
        }
    }
}
