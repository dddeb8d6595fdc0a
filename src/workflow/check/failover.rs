//! Answers whether a cluster could fail over now: judges its rehearsals, and tests their targets.

use jiff::civil::Date;
use leeward_adapters::s3::TlsTrust;
use leeward_core::integrity::Unchecked;
use leeward_core::model::backup::Storage;
use leeward_core::model::evidence::Trust;
use leeward_core::readiness::{
    CheckKind, CheckResult, KeyExpiry, OutageRehearsal, ProvenRecovery, Readiness,
    check_certificate, check_controller, check_key_expiry, check_missing_target, check_source,
    check_storage_class, check_target_choice, check_write, discount_service_probe,
    warn_excluded_from_flux,
};
use leeward_core::suggestion::{Flag, Hint};

use super::checker::Checker;
use super::read_cluster::ReadCluster;
use super::request::TestWrites;
use crate::workflow::recovery::RehearsedCluster;
use crate::workflow::shared::probes::{ProbedStorage, SECRET_ACCESS_HINT, report_unsent_probe};

const BUCKET_CHECKS: [CheckKind; 4] = [
    CheckKind::Access,
    CheckKind::Write,
    CheckKind::KeyExpiry,
    CheckKind::Certificate,
];

pub(super) struct FailoverCheck<'a> {
    pub(super) checker: &'a Checker<'a>,
    pub(super) rehearsed: &'a RehearsedCluster,
    pub(super) live: Result<ReadCluster, Unchecked>,
}

impl FailoverCheck<'_> {
    pub(super) fn run(mut self) -> Vec<CheckResult> {
        let RehearsedCluster {
            cluster,
            outages,
            storages_without_target,
            ..
        } = self.rehearsed;
        let spec = &cluster.backup;
        let namespace = cluster.id.namespace.as_deref();

        let source = check_source(&self.rehearsed.provenance);
        if source.state.is_problem() {
            return vec![source.skip_dependent(CheckKind::Plan), source];
        }

        let mut results: Vec<CheckResult> = storages_without_target
            .iter()
            .map(|name| {
                check_missing_target(namespace, spec, &spec.storages[name], !outages.is_empty())
            })
            .map(|result| self.explain_missing_target(result))
            .collect();
        results.extend(check_target_choice(&self.checker.rehearsal.config, outages));
        for outage in outages {
            for mut result in self.check_outage(outage) {
                result.target = Some(outage.target.clone());
                results.push(result);
            }
        }

        if results.is_empty() {
            results.push(CheckKind::Plan.not_checked("the cluster writes to no storage"));
        } else if let Some(forge) = &self.checker.forge {
            results.extend_from_slice(forge);
        } else if let Err(obstacle) = &self.live {
            results.push(CheckKind::Forge.prevented_by(obstacle));
        }
        let new_keys = self.checker.new_keys.get(&cluster.id);
        results.extend(new_keys.into_iter().flatten().cloned());
        results.extend(check_controller(outages));
        if let Ok(live) = &self.live {
            let exclusion = warn_excluded_from_flux(&live.cluster.state);
            results.extend(exclusion.map(|finding| CheckKind::Source.failed_by(&finding)));
        }
        results.push(source);
        results
    }

    /// Replaces the advice to add a target if the cause is `--to` or an incident.
    fn explain_missing_target(&self, result: CheckResult) -> CheckResult {
        if !result.state.is_problem() {
            return result;
        }
        if self.checker.request.target.is_some() {
            return result.hint("name another target with `--to`");
        }

        let mut incidents = self.rehearsed.merged_incidents.iter();
        match incidents.find(|incident| incident.action.is_outage() && incident.writes_to_target())
        {
            Some(incident) => result.hint(format!(
                "incident `{}` has moved the backups there: fail back, or add another target",
                incident.id
            )),
            None => result,
        }
    }

    fn check_outage(&mut self, outage: &OutageRehearsal) -> Vec<CheckResult> {
        let cluster = &self.rehearsed.cluster;
        let plan_command = self
            .checker
            .request
            .plan_command()
            .flag(Flag::CLUSTER, &cluster.id)
            .flag(Flag::STORAGE, &outage.storage)
            .flag(Flag::TO, &outage.target);
        let spec = self
            .live
            .as_ref()
            .map_or(&cluster.backup, |live| &live.cluster.spec);
        let mut results = outage.check_plan(spec, &plan_command);

        let Ok(recovery) = &outage.outcome else {
            let message = "a target is tested once its plan passes";
            results.push(CheckKind::Objects.not_checked(message));
            results.extend(BUCKET_CHECKS.map(|check| check.not_checked(message)));
            return results;
        };

        let objects = self.check_objects(recovery);
        let lacks_secret = objects
            .iter()
            .any(|result| result.state == Readiness::NotReady);
        results.extend(objects);
        for storage in recovery
            .storages
            .iter()
            .filter(|storage| !storage.is_volume())
        {
            if lacks_secret {
                let message = "a target is tested once its Secrets exist";
                results.extend(BUCKET_CHECKS.map(|check| check.not_checked(message)));
            } else {
                results.extend(self.check_bucket(&outage.target, storage));
                if self.is_same_server(&outage.storage, storage) {
                    results.retain(|result| result.check != CheckKind::Target);
                    results.push(outage.report_same_server());
                }
            }
        }
        results
    }

    /// Returns whether `target` is on the server of the storage `source`, under another host name.
    fn is_same_server(&mut self, source: &str, target: &Storage) -> bool {
        let Ok(live) = &mut self.live else {
            return false;
        };
        let Some(source) = live.cluster.spec.storages.get(source).cloned() else {
            return false;
        };
        self.checker
            .prober
            .is_same_server(live.storages(), &source, target)
    }

    fn check_objects(&mut self, recovery: &ProvenRecovery) -> Vec<CheckResult> {
        let check = CheckKind::Objects;
        let live = match &mut self.live {
            Ok(live) => live,
            Err(obstacle) => return vec![check.prevented_by(obstacle)],
        };

        if let Some(buffer) = recovery.storages.iter().find(|storage| storage.is_volume()) {
            return vec![
                match &*self.checker.prober.storage_classes(live.storages().client) {
                    Ok(classes) => check_storage_class(buffer, classes),
                    Err(error) => check
                        .prevented_by(&error.clone().into())
                        .fallback_hint("grant `list` on StorageClasses"),
                },
            ];
        }

        recovery.check_secrets().unwrap_or_else(|| {
            // Without `readSecrets`, the roles of `leeward rbac` grant no access to any Secret.
            let message = "the Secrets of the target could not be read";
            vec![if self.checker.request.reads_secrets {
                check.cannot_tell(message).hint(SECRET_ACCESS_HINT)
            } else {
                check
                    .trusted(Trust::NoKeys, message)
                    .hint(Hint::switch(Flag::READ_SECRETS))
            }]
        })
    }

    fn check_bucket(&mut self, target: &str, storage: &Storage) -> Vec<CheckResult> {
        let Checker {
            request,
            prober,
            clock,
            ..
        } = self.checker;
        let declared_expiry = self.declared_key_expiry(target, storage);
        let secret = storage.credentials_secret().unwrap_or_default();
        let check_key = |reported| {
            check_key_expiry(target, secret, reported, declared_expiry, clock.started_at)
        };

        let probed = match &mut self.live {
            Ok(live) => prober
                .probe(
                    live.storages(),
                    storage,
                    request.writes != TestWrites::Nothing,
                )
                .map_err(|error| report_unsent_probe(CheckKind::Access, target, error)),
            Err(obstacle) => Err(CheckKind::Access.prevented_by(obstacle)),
        };
        let access = match &probed {
            Ok(probed) => probed.check_access(CheckKind::Access, target, storage),
            Err(result) => result.clone(),
        };

        let access = access.fallback_hint("run the check with `--verbose` to see each request");

        let mut results = Vec::new();
        if let Ok(probed) = &probed {
            results.extend(check_write(target, &probed.log));
            results.extend(self.check_certificates(target, probed));
        }
        match &probed {
            Ok(probed) if access.state == Readiness::Ready => {
                results.push(check_key(prober.key_expiry(probed)));
            }
            _ if declared_expiry.is_some() => results.push(check_key(KeyExpiry::Unknown)),
            _ => {}
        }

        results.push(access.clone());
        for check in BUCKET_CHECKS {
            if !results.iter().any(|result| result.check == check) {
                results.push(access.skip_dependent(check));
            }
        }

        // The name of a Service may have led this machine to another site, so a passed probe proves
        // nothing. A port forward is exempt, because it always leads to the cluster's own site.
        let is_forwarded = probed.is_ok_and(|probed| probed.log.forward.is_some());
        if self.checker.may_reach_other_site && !is_forwarded {
            let namespace = self.rehearsed.cluster.id.namespace.as_deref();
            results = results
                .into_iter()
                .map(|result| discount_service_probe(result, storage, namespace))
                .collect();
        }
        results
    }

    fn check_certificates(&self, target: &str, probed: &ProbedStorage) -> Vec<CheckResult> {
        let check = CheckKind::Certificate;
        let now = self.checker.clock.started_at;
        let location = &probed.location;
        if !location.uses_tls() || location.trust == TlsTrust::Any {
            return vec![check.ready(format!("backups to `{target}` verify no certificate"))];
        }

        let Some(validity) = probed.log.certificate else {
            let message = format!("the certificate of `{target}` was not read");
            // The TLS client has verified it, but does not show it behind an `https://` proxy.
            return vec![match probed.log.proxy() {
                Some(_) => check.trusted(Trust::Unsupported, message),
                None => check.not_checked(message),
            }];
        };
        let mut results = vec![check_certificate(
            &format!("the certificate of `{target}`"),
            validity,
            now,
        )];

        // rustls ignores the dates of a trusted CA, but the clients in the pods do not.
        if let Some(validity) = probed.log.ca_certificate {
            results.push(check_certificate(
                &format!("the CA of `{target}`"),
                validity,
                now,
            ));
        }
        results
    }

    fn declared_key_expiry(&self, target: &str, storage: &Storage) -> Option<Date> {
        let config = &self.checker.rehearsal.config;
        match config.target(&self.rehearsed.cluster.id, target) {
            Some(entry) => entry.key_expires,
            None => storage.key_expiry(),
        }
    }
}
