//! Keeps the clusters of an incident in one pull request, unless that would delay them for too long.

use jiff::{SignedDuration, Timestamp};

use super::Reason;
use crate::model::incident::Stage;

/// Point-in-time recovery is off until stage resume, so a slow cluster may not hold it up for long.
const MAX_RESUME_DELAY: SignedDuration = SignedDuration::from_hours(1);
/// Later stages are not urgent. This is long enough for one run of a daily schedule.
const MAX_LATER_DELAY: SignedDuration = SignedDuration::from_hours(25);

/// Returns whether the clusters that have been ready for `stage` since `ready_at` should wait for the
/// other clusters of their incident. They never wait for one that is unreachable or failing.
pub(crate) fn should_wait_for_others(
    stage: Stage,
    ready_at: Option<Timestamp>,
    others: impl IntoIterator<Item = Reason>,
    now: Timestamp,
) -> bool {
    let max_delay = match stage {
        Stage::Protect => return false,
        Stage::Resume => MAX_RESUME_DELAY,
        Stage::Failback | Stage::Cleanup => MAX_LATER_DELAY,
    };
    let has_time = ready_at.is_some_and(|ready_at| now.duration_since(ready_at) < max_delay);
    has_time && others.into_iter().any(Reason::is_on_track)
}
