//! Connects to the site of one cluster, and combines both answers into its entry of the report.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::failover::FailoverCheck;
use super::new_keys::KeyResults;
use super::restore_rehearsal::rehearse_live;
use super::versions::{Operator, SiteVersions};
use super::{CheckRequest, restore, warnings};
use crate::errors::to_external_failure;
use crate::integrity::{RestoreVersions, Unchecked};
use crate::kubernetes::{KubeOptions, is_in_pod};
use crate::memo::Memo;
use crate::model::live::ErrorReason;
use crate::model::server_id::SiteId;
use crate::preview::restore::RestoreEvidence;
use crate::readiness::{
    CheckKind, CheckResult, RestoreRehearsal, check_paused_binlogs, check_site_token,
    judge_spelling_with_crds, warn_missing_zone_files,
};
use crate::report::{ClusterIdentity, ClusterReadiness, FindingReport, IncidentSummary};
use crate::state::sites::{ClusterStorages, Connection, LiveCluster, access_for};
use crate::state::{Sites, Workspace};
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};
use crate::workflow::recovery::{Rehearsal, RehearsedCluster};
use crate::workflow::shared::integrity::StorageKeys;
use crate::workflow::shared::probes::{Prober, RunClock};

/// The state that the checks of all clusters share.
pub(super) struct Checker<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) request: &'a CheckRequest,
    pub(super) rehearsal: &'a Rehearsal,
    pub(super) clock: RunClock,
    pub(super) keys: StorageKeys,
    pub(super) prober: Prober,
    /// `None` if only Git is read.
    pub(super) forge: Option<Vec<CheckResult>>,
    pub(super) new_keys: KeyResults,
    pub(super) may_reach_other_site: bool,

    /// By context.
    pub(super) site_tokens: Memo<Option<String>, Option<CheckResult>>,
    pub(super) site_versions: SiteVersions,
}

/// A cluster that was read, with a connection to its site.
pub(super) struct ReadCluster {
    pub(super) cluster: LiveCluster,
    pub(super) client: Connection,
}

impl ReadCluster {
    /// # Errors
    /// Fails if the cluster or its Backups were not read.
    pub(super) fn connect(sites: &Sites, mut cluster: LiveCluster) -> Result<Self, Unchecked> {
        if cluster.unchecked.is_empty() {
            match sites.connect(&cluster.access) {
                Ok(client) => return Ok(Self { cluster, client }),
                Err(error) => cluster.record(to_external_failure(&error)),
            }
        }

        let mut obstacle = cluster.unchecked.swap_remove(0);
        obstacle.hint.get_or_insert_with(|| {
            SuggestedCommand::kubectl("get")
                .operand("pxc,pxc-backup")
                .flag("--namespace", &cluster.namespace)
                .append(&cluster.access.to_flags())
                .into()
        });
        Err(obstacle)
    }

    /// Restarts the time limit of the client, which a slow storage may have used up.
    pub(super) fn storages(&mut self) -> ClusterStorages<'_> {
        self.client.restart_time_limit();
        self.cluster.storages(&self.client)
    }
}

/// Returns whether a Service name may lead this machine to another site than the checked one.
fn may_reach_other_site(rehearsal: &Rehearsal) -> bool {
    let mut sites: BTreeSet<SiteId> = rehearsal
        .clusters
        .iter()
        .map(|rehearsed| rehearsed.cluster.placement().site.clone())
        .collect();

    // A pod that checks one site is taken to run there.
    if !is_in_pod() {
        let config = &rehearsal.config;
        let own = config
            .clusters
            .values()
            .filter_map(|entry| entry.context.clone());
        sites.extend(
            own.chain(config.context.clone())
                .map(|context| SiteId::Context(Some(context))),
        );
    }
    sites.len() > 1
}

impl<'a> Checker<'a> {
    pub(super) fn new(
        workspace: &'a Workspace,
        request: &'a CheckRequest,
        rehearsal: &'a Rehearsal,
        forge: Option<Vec<CheckResult>>,
        clock: RunClock,
    ) -> Self {
        let probes = workspace.probes();
        let keys = StorageKeys::new(request.reads_secrets, request.build.timeout)
            .with_stalled_servers(probes.stalled.clone());
        Self {
            workspace,
            request,
            rehearsal,
            clock,
            prober: Prober::new(keys.clone(), clock, probes),
            forge,
            new_keys: KeyResults::new(),
            may_reach_other_site: may_reach_other_site(rehearsal),
            keys,

            site_tokens: Memo::default(),
            site_versions: SiteVersions::default(),
        }
    }

    pub(super) fn check(&self, rehearsed: &RehearsedCluster) -> ClusterReadiness {
        let cluster = &rehearsed.cluster;
        let config = &self.rehearsal.config;
        let mut live = self.connect(rehearsed);

        let deployment = self.workspace.deployment(&self.rehearsal.base);
        let rules = deployment.operator_rules(None, config, cluster).ok();
        let version = rules.and_then(|rules| RestoreVersions::from_rules(rules).operator);
        let mut operator = Operator::from_git(self, &cluster.id, version);
        let mut restore = match &mut live {
            Ok(live) => restore::check_live(self, live, rules),
            Err(obstacle) => {
                restore::check_declared(&cluster.backup, rules, obstacle, self.clock.started_at)
            }
        };
        let live_spec = live.as_ref().ok().map(|live| &live.cluster.spec);
        if let Some(problem) =
            check_paused_binlogs(&cluster.backup, live_spec, &rehearsed.merged_incidents)
        {
            restore
                .results
                .retain(|result| result.check != CheckKind::Binlogs);
            restore.results.push(problem);
        }

        if let Ok(live) = &mut live {
            restore.add(operator.check_live(self, live));
            rehearse_live(self, live, operator.version, &mut restore);
        } else {
            restore.add(operator.check_declared(cluster));
            let evidence = RestoreEvidence::from_git(operator.version);
            restore.add(RestoreRehearsal::from_git(cluster, None).judge(&evidence));
        }
        restore.add(judge_spelling_with_crds(
            cluster,
            operator.version,
            &operator.crds,
        ));

        let mut warnings = restore.warnings;
        warnings.extend(warnings::collect(
            self,
            rehearsed,
            live.as_ref().ok().map(|live| &live.cluster),
        ));

        let backups = live.as_ref().map_or(&[][..], |live| &live.cluster.backups);
        // Without another source, the operator is taken to have the version of the cluster.
        let version = operator.version.or(rules.map(|rules| rules.operator));
        warnings.extend(warn_missing_zone_files(&cluster.backup, version, backups));

        let mut results = restore.results;
        if let Some((problems, findings)) = self.rehearsal.folder_conflicts.get(&cluster.id) {
            results.extend_from_slice(problems);
            warnings.extend_from_slice(findings);
        }
        results.extend(
            FailoverCheck {
                checker: self,
                rehearsed,
                live,
            }
            .run(),
        );
        if let Some(flags) = &self.request.access {
            results.extend(self.check_token(&access_for(config, &cluster.id, flags)));
        }

        let merged = rehearsed
            .merged_incidents
            .iter()
            .map(IncidentSummary::merged);
        let proposed = rehearsed
            .proposed_incidents
            .iter()
            .map(IncidentSummary::proposed);
        ClusterReadiness {
            findings: warnings.iter().map(FindingReport::new).collect(),
            history: restore.history,
            incidents: merged.chain(proposed).collect(),
            ..ClusterReadiness::new(self.identify(rehearsed), results)
        }
    }

    /// Checks the expiry of the token for a site, if a person has to renew it.
    pub(super) fn check_token(&self, access: &KubeOptions) -> Option<CheckResult> {
        let result = self.site_tokens.get_or_init(access.context.clone(), || {
            let result = check_site_token(access.stored_token_validity()?, self.clock.started_at)?;
            Some(result.fallback_hint(self.apply_accounts_hint()))
        });
        Arc::unwrap_or_clone(result)
    }

    /// Returns the command that applies the manifests of `rbac`, and renews the tokens.
    pub(super) fn apply_accounts_hint(&self) -> Hint {
        let script = SuggestedCommand::leeward(Subcommand::Rbac).switch(Flag::SCRIPT);
        let script = self.request.repository.apply_to(script);
        SuggestedCommand::program("sh").piped_from(script).into()
    }

    /// Starts a leeward command about one live cluster.
    pub(super) fn command(
        &self,
        subcommand: Subcommand,
        cluster: &LiveCluster,
    ) -> SuggestedCommand {
        let command = SuggestedCommand::leeward(subcommand)
            .flag(Flag::CLUSTER, &cluster.selector)
            .append(&cluster.access.to_flags())
            .switch_if(
                Flag::READ_SECRETS,
                self.request.reads_secrets && !self.rehearsal.config.read_secrets,
            );
        self.request.repository.apply_to(command)
    }

    fn connect(&self, rehearsed: &RehearsedCluster) -> Result<ReadCluster, Unchecked> {
        let config = &self.rehearsal.config;
        let Some(flags) = &self.request.access else {
            let hint = "add `--context NAME`, or name the contexts in leeward.yaml";
            return Err(Unchecked {
                hint: (!config.has_contexts()).then(|| hint.into()),
                ..Unchecked::new(ErrorReason::NotRequested, "only Git was read")
            });
        };

        let id = &rehearsed.cluster.id;
        let observation = &self.rehearsal.observations.clusters[id];
        let mut cluster =
            LiveCluster::from_observation(id, observation, access_for(config, id, flags));
        cluster.selector = id.to_string();

        let is_absent = observation
            .state
            .as_ref()
            .is_err_and(|reason| reason.is_absent);
        ReadCluster::connect(self.workspace.sites(), cluster).map_err(|mut obstacle| {
            if is_absent && config.own_context(id).is_some() {
                obstacle.hint =
                    Some("deploy the cluster, or correct its context in leeward.yaml".into());
            }
            obstacle
        })
    }

    fn identify(&self, rehearsed: &RehearsedCluster) -> ClusterIdentity {
        let id = &rehearsed.cluster.id;
        let flag = self
            .request
            .access
            .as_ref()
            .and_then(|access| access.context.as_deref());
        ClusterIdentity {
            cluster: id.to_string(),
            name: rehearsed
                .cluster
                .describe_unnamed()
                .unwrap_or_else(|| rehearsed.display_name.clone()),
            context: self
                .rehearsal
                .config
                .resolve_context(id, flag)
                .map(str::to_owned),
        }
    }
}
