//! Collects the proof that stage resume needs: a saved verdict, a look at the cluster, or a person's word. `backup_proof`
//! decides what it proves. A list that could not be read is not an empty list.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::backup_proof::{Claim, refuted};
use super::base::BaseState;
use super::bounds::bounds;
use super::incident::Found;
use super::live::{LiveBackups, Lookup};
use crate::lifecycle::has_resume_stage;
use crate::model::cluster::ClusterId;
use crate::model::incident::Stage;
use crate::plan::{Proof, Subject};

/// Returns the subjects, for stage resume with the proof of their new storages.
///
/// # Errors
/// Refuses files that are not verdicts; fails if git or the cluster cannot be read.
pub(super) fn proved(
    subjects: Vec<Subject>,
    state: &BaseState,
    live: &LiveBackups,
    found: &Found,
    now: Timestamp,
) -> anyhow::Result<Vec<Subject>> {
    if ![Stage::Resume, Stage::Failback].contains(&found.stage) {
        return Ok(subjects);
    }
    let verdicts = &state.request.verdicts;
    let claims = subjects.iter().filter_map(|subject| claim(state, &subject.bare.id, found, now).transpose());
    let claims = claims.collect::<anyhow::Result<Vec<Claim<'_>>>>()?;
    let name = state.request.incident.confirmed_backup.as_deref();
    let proof = |claim: &Claim<'_>| {
        if !verdicts.is_empty() {
            return claim.by_verdict(verdicts, name);
        }

        Ok(match live.find(&claim.cluster.id)? {
            Lookup::Found(backups) => claim.by_backups(backups, name),
            Lookup::NotRequested => by_word(&claims, name),
            Lookup::Unknown(reason) => {
                let advice = reason.hint.as_ref().map(|hint| format!(" ({hint})")).unwrap_or_default();
                refuted(format!("the cluster's Backups were not read: {}{advice}", reason.fact))
            }
        })
    };
    let proofs = claims.iter().map(|claim| Ok((claim.cluster.id.clone(), proof(claim)?)));
    let mut proofs = proofs.collect::<anyhow::Result<BTreeMap<ClusterId, Proof>>>()?;
    let with = |subject: Subject| Subject { proof: proofs.remove(&subject.bare.id).unwrap_or(Proof::Word), ..subject };
    Ok(subjects.into_iter().map(with).collect())
}

/// Returns what has to be proved for a cluster; `None` if the base does not have its incident.
fn claim<'a>(
    state: &'a BaseState<'a>,
    id: &ClusterId,
    found: &Found,
    now: Timestamp,
) -> anyhow::Result<Option<Claim<'a>>> {
    let Some((standing, cluster)) = state.standing(&found.id, id).zip(state.cluster(id)) else { return Ok(None) };
    let bounds = bounds(state.repository, &state.base.commit, (&standing.folder, &standing.incident))?;
    Ok(Some(Claim {
        stage: found.stage,
        repository: state.repository,
        base: state.base,
        standing,
        cluster,
        bounds,
        now,
    }))
}

/// Returns what a person's word proves: a Backup is of one cluster, so one name says nothing of several.
fn by_word(claims: &[Claim<'_>], named: Option<&str>) -> Proof {
    let resumed = claims.iter().filter(|claim| has_resume_stage(&claim.standing.incident)).count();
    match named {
        Some(name) if resumed > 1 => refuted(format!(
            "Backup `{name}` belongs to one cluster, but {resumed} clusters resume: name one with `--cluster`, or give a verdict for each"
        )),
        _ => Proof::Word,
    }
}
