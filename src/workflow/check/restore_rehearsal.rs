//! Reads the evidence for the Restore that leeward would print for a live cluster.

use leeward_adapters::kubernetes::{ReadDetail, ReadRequest};
use leeward_core::model::observed::RestoreObject;
use leeward_core::model::version::Version;
use leeward_core::preview::restore::{BucketEvidence, RestoreEvidence};
use leeward_core::readiness::{RestoreRehearsal, check_past_restores};
use leeward_core::suggestion::Subcommand;

use super::checker::Checker;
use super::read_cluster::ReadCluster;
use super::restore::{RestoreOutcome, create_backup_checker};

/// Rehearses the Restore of the best backup in `outcome`, and adds the results to it.
pub(super) fn rehearse_live(
    checker: &Checker<'_>,
    live: &mut ReadCluster,

    operator: Option<Version>,
    outcome: &mut RestoreOutcome,
) {
    let best = outcome
        .best_backup
        .as_ref()
        .map(|(backup, result)| (backup, result));
    let mut rehearsal =
        RestoreRehearsal::from_live(&live.cluster.state.value, &live.cluster.spec, best);
    let mut evidence = RestoreEvidence::from_git(operator);

    live.client.restart_time_limit();
    evidence.restores = live.cluster.list_restores(&live.client);
    let objects = evidence.restores.iter().flatten();
    let restores: Vec<RestoreObject> = objects.map(RestoreObject::from_value).collect();
    let past_problem = check_past_restores(&restores, &live.cluster.state, &live.cluster.backups);

    // Read the Secrets and the bucket only for a backup that is complete and was fully checked. For
    // any other backup, either this run may not read Secrets, or another check has already reported
    // what these reads would find.
    if let Some((backup, restorability)) = best
        && restorability.is_complete()
        && restorability.unchecked().is_none()
    {
        let secrets: Vec<ReadRequest> = rehearsal
            .restore
            .secret_ids(&rehearsal.live)
            .into_iter()
            .filter(|_| checker.request.reads_secrets)
            .map(|id| ReadRequest {
                id,
                detail: ReadDetail::MetadataOnly,
            })
            .collect();
        rehearsal.live.objects.extend(live.client.read(&secrets));

        let storages = rehearsal.restore.storages_to_probe(&rehearsal.live);
        evidence.bucket = Ok(BucketEvidence {
            restorability: restorability.clone(),
            format: create_backup_checker(checker).read_format(live.storages(), backup),
            tls_probes: checker.prober.probe_tls(live.storages(), storages),
        });
    }

    let (results, warnings) = rehearsal.judge(&evidence);
    let diagnose = checker.command(Subcommand::Diagnose, &live.cluster);
    let results = results
        .into_iter()
        .chain(past_problem)
        .map(|result| result.fallback_hint(diagnose.clone()));
    outcome.add((results.collect(), warnings));
}
