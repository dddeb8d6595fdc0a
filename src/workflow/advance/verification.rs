//! Runs `verify` for merged stages, once and without waiting. The clusters of an incident share one call.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_adapters::git::ChangeStatus;
use leeward_core::advance::controller::{Commands as _, OpenIncident, Verification};
use leeward_core::failure::Failure;
use leeward_core::model::incident::IncidentCluster;
use leeward_core::report::VerdictReport;
use leeward_core::verify::{ProofCriteria, Verdict};
use leeward_kustomize::files::Files as _;

use super::failures::report_error;
use super::observer::Observer;
use super::snapshot::Snapshot;
use super::subject::Subject;
use crate::state::incidents::find_backup_bounds;
use crate::workflow::verify::{BackupSelection, MergedStageCheck};

/// Judges merged stages by the Backups that exist. Each request has the position of a cluster, and the
/// id of its incident.
pub(super) fn verify_stages(observer: &mut Observer<'_>, requests: Vec<(usize, String)>) {
    let snapshot = observer.snapshot;
    let mut by_incident: BTreeMap<String, Vec<(usize, &OpenIncident)>> = BTreeMap::new();
    for (index, id) in requests {
        let mut incidents = observer.clusters[index].incidents.iter();
        let open = incidents.find(|open| open.incident.id == id && open.is_merged());
        let open = open.expect("only a merged stage is verified");
        by_incident.entry(id).or_default().push((index, open));
    }

    for (id, members) in by_incident {
        let incidents: Vec<&OpenIncident> = members.iter().map(|(_, open)| *open).collect();
        let reports = run_verify(
            snapshot,
            &id,
            &incidents,
            BackupSelection::NewestProof,
            None,
        );

        for ((index, open), report) in members.into_iter().zip(reports) {
            let subject = observer.subjects[index];
            let verification = report
                .map_err(anyhow::Error::from)
                .and_then(|report| add_history(snapshot, subject, open, report))
                .map_err(|error| report_error(&error, &subject.verify(&id)));
            let facts = &mut observer.clusters[index].facts;
            facts.verifications.insert(id.clone(), verification);
        }
    }
}

fn add_history(
    snapshot: &Snapshot<'_>,
    subject: &Subject<'_>,
    open: &OpenIncident,
    report: VerdictReport,
) -> anyhow::Result<Verification> {
    let incident = &open.incident;
    let live = subject.expect_live();
    let bounds = find_backup_bounds(
        snapshot.repository,
        &snapshot.base.commit,
        &open.folder,
        incident,
    )?;
    let criteria = ProofCriteria {
        incident: &incident.id,
        cluster: &subject.cluster.id.name,
        storages: &incident.proof_storages(&live.intended),
        merged_at: bounds.merged_at,
        change_digest: &bounds.change_digest,
        spec: &live.intended,
        settings: incident.settings_in_use(),
    };
    let proofs = criteria.proofs(&live.backups);

    Ok(Verification {
        first_proof_at: proofs.filter_map(|backup| backup.completed_at).min(),
        verdict: Verdict {
            checks: report.checks,
        },
        backup: report.backup.map(|backup| backup.name),
        restorability: report.restorability,
        merged_at: find_merge_time(snapshot, open)?,
        left_at: bounds.merged_at,
        change_digest: bounds.change_digest,
    })
}

/// Returns when `incident.yaml` got its current content, which changes with each stage.
fn find_merge_time(
    snapshot: &Snapshot<'_>,
    open: &OpenIncident,
) -> anyhow::Result<Option<Timestamp>> {
    let Snapshot {
        repository, base, ..
    } = snapshot;
    let file = &open.incident_file;
    let current = repository.tree(&base.commit)?.read(file)?.to_vec();
    let is_current = |bytes: &[u8]| bytes == current;
    let status = repository.change_status(&base.commit, file, &open.incident.id, &is_current)?;
    let ChangeStatus::Merged { commit, merge } = status else {
        return Ok(None);
    };

    let commit = merge.or(commit);
    commit
        .map(|commit| repository.commit_time(&commit))
        .transpose()
}

/// Returns one verdict for each of `members`.
pub(super) fn run_verify(
    snapshot: &Snapshot<'_>,
    incident: &str,
    members: &[&OpenIncident],
    backup: BackupSelection,
    storage: Option<&str>,
) -> Vec<Result<VerdictReport, Failure>> {
    let clusters: Vec<IncidentCluster> =
        (members.iter().map(|open| open.incident.cluster.clone())).collect();
    let check = MergedStageCheck {
        incident,
        clusters: &clusters,
        access: &snapshot.request.access,
        reads_secrets: snapshot.reads_secrets(),
        backup,
        storage,
        repository: &snapshot.fetched,
    };
    check.run(snapshot.workspace, snapshot.now)
}
