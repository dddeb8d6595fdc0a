//! Connects to the site of one cluster, and checks whether the cluster can be restored and whether
//! it could fail over. Both results go into its entry of the report.

use leeward_core::integrity::{RestoreVersions, Unchecked};
use leeward_core::model::live::ErrorReason;
use leeward_core::model::version::VersionRules;
use leeward_core::preview::restore::RestoreEvidence;
use leeward_core::readiness::{
    CheckKind, RestoreRehearsal, check_other_instances, check_paused_binlogs, judge_spelling,
    warn_missing_zone_files,
};
use leeward_core::report::{ClusterIdentity, ClusterReadiness, FindingReport, IncidentSummary};

use super::checker::Checker;
use super::failover::FailoverCheck;
use super::read_cluster::ReadCluster;
use super::restore_rehearsal::rehearse_live;
use super::versions::Operator;
use super::{restore, warnings};
use crate::state::Declared;
use crate::state::sites::access_for;
use crate::workflow::recovery::RehearsedCluster;

impl Checker<'_> {
    pub(super) fn check(&self, rehearsed: &RehearsedCluster) -> ClusterReadiness {
        let cluster = &rehearsed.cluster;
        let config = &self.rehearsal.config;
        let deployment = self.workspace.deployment(&self.rehearsal.base);
        let rules = deployment.operator_rules(None, config, cluster).ok();
        let mut live = self.connect(rehearsed, rules);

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
        restore.add(judge_spelling(cluster, operator.version, &operator.crds));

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
        if rehearsed.has_other_instances
            && let Some(flags) = &self.request.access
        {
            let is_limited_to_site = flags.context.is_some();
            results.push(check_other_instances(&cluster.id.root, is_limited_to_site));
        }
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

    /// `rules` is `None` if the versions in Git contradict each other.
    fn connect(
        &self,
        rehearsed: &RehearsedCluster,
        rules: Option<VersionRules>,
    ) -> Result<ReadCluster, Unchecked> {
        let config = &self.rehearsal.config;
        let Some(flags) = &self.request.access else {
            if self.request.waived.sites {
                let hint = "to read the site, replace `--git-only` with `--context NAME`";
                return Err(Unchecked {
                    hint: (!config.has_contexts()).then(|| hint.into()),
                    ..Unchecked::new(ErrorReason::NotRequested, "only Git was read")
                });
            }
            let hint = "add `--kubeconfig FILE`, or `--git-only` to check only the repository";
            return Err(Unchecked {
                hint: Some(hint.into()),
                ..Unchecked::new(
                    ErrorReason::CannotTell,
                    "there is no kubeconfig, so no site was read",
                )
            });
        };

        let id = &rehearsed.cluster.id;
        let observation = &self.rehearsal.observations.clusters[id];
        let declared = rules.map_or(Declared::Unknown, |rules| {
            Declared::Planned(&rehearsed.cluster, rules)
        });
        let access = access_for(config, id, flags);
        let mut cluster = self
            .workspace
            .observed_cluster(id, declared, access, observation);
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
