//! Plans the failback of a failover or buffer that is not merged yet, so that its obstacles are
//! known before the backups leave.
//!
//! The rehearsal assumes that the original storage works again. It finds only what Git shows.

use super::desired::DesiredState;
use super::request::{PlanSubject, StageRequest};
use super::stage;
use super::stage_checks::check_cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Stage;

/// The schedules return in the first failback, and the binlogs in the second at the latest.
const MAX_FAILBACKS: usize = 2;

/// Reports why the failback would be refused once `protected` is merged.
///
/// The guards of a failback refuse the user's own settings, which can be corrected during the
/// incident. These are warnings, because they must not hold up the rescue. A failback that cannot
/// be computed at all refuses the plan.
pub(super) fn check(
    request: &StageRequest,
    subject: &PlanSubject,
    protected: &DesiredState,
) -> Vec<Finding> {
    if request.stage != Stage::Protect || !request.action.is_outage() {
        return Vec::new();
    }

    match find_refusals(request, subject, protected) {
        Ok(refusals) => refusals
            .into_iter()
            .map(|refusal| {
                let message = format!(
                    "a failback will be refused until this is corrected: {}",
                    refusal.message
                );
                Finding::warn(ids::FAILBACK_BLOCKED, message).optional_hint(refusal.hint)
            })
            .collect(),
        Err(refusal) => {
            let message = format!("leeward could not fail back: {}", refusal.message);
            vec![Finding::refuse(ids::FAILBACK_BLOCKED, message)]
        }
    }
}

/// Returns the refusals of the guards, or as the error the refusal of the stage itself.
fn find_refusals(
    request: &StageRequest,
    subject: &PlanSubject,
    protected: &DesiredState,
) -> Result<Vec<Finding>, Finding> {
    let request = StageRequest {
        stage: Stage::Failback,
        confirmed_backup: Some("rehearsal".to_owned()),
        ..request.clone()
    };
    let original_binlog_storage = subject.without_overlay.backup.active_pitr_storage();
    let mut subject = subject.clone();
    let mut state = protected.clone();

    for _ in 0..MAX_FAILBACKS {
        subject.current.backup = state.backup;
        subject.incident_in_base = Some(state.incident);
        state = stage::desired_state(&request, &subject)?;

        let mut refusals = check_cluster(&request, &subject, &state);
        refusals.retain(|finding| finding.level == Level::Refuse);
        if !refusals.is_empty() || state.backup.active_pitr_storage() == original_binlog_storage {
            return Ok(refusals);
        }
    }
    Ok(Vec::new())
}
