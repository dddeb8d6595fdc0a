//! The settings, caches and hints that the checks of all clusters share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leeward_adapters::kubernetes::{KubeOptions, is_in_pod};
use leeward_adapters::threads::memo::Memo;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::server_id::SiteId;
use leeward_core::readiness::{CheckResult, check_site_token};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

use super::CheckRequest;
use super::versions::SiteVersions;
use crate::state::Workspace;
use crate::state::sites::LiveCluster;
use crate::workflow::recovery::Rehearsal;
use crate::workflow::shared::integrity::StorageKeys;
use crate::workflow::shared::probes::{Prober, RunClock};

pub(super) type KeyResults = BTreeMap<ClusterId, Vec<CheckResult>>;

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
    /// Whether the name of a Service may lead this machine to another site than the checked one.
    pub(super) may_reach_other_site: bool,

    /// The result of checking each site's token, by kubeconfig context.
    pub(super) site_tokens: Memo<Option<String>, Option<CheckResult>>,
    pub(super) site_versions: SiteVersions,
}

/// Returns whether a Service name may lead this machine to another site than the checked one.
fn may_reach_other_site(rehearsal: &Rehearsal) -> bool {
    let mut sites: BTreeSet<SiteId> = rehearsal
        .clusters
        .iter()
        .map(|rehearsed| rehearsed.cluster.placement().site.clone())
        .collect();

    // Outside a pod, this machine may belong to any site in `leeward.yaml`, so count those too. A
    // pod that checks only one site is assumed to run on that site.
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
                self.request.reads_secrets && !self.rehearsal.config.reads_secrets(),
            );
        self.request.repository.apply_to(command)
    }
}
