//! Reads from `status.conditions` for how long a cluster has been in its state
//! (docs/internals/operator.md 12.26).

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{ClusterState, parse_time};

const STATES: [&str; 5] = ["ready", "error", "initializing", "paused", "stopping"];

/// The operator keeps this many conditions.
const MAX_CONDITIONS: usize = 20;

/// A container in a crash loop runs for a moment after each restart. A recovery that is shorter than
/// this does not end a period.
const MIN_RECOVERY: SignedDuration = SignedDuration::from_mins(2);

impl ClusterState {
    /// Returns since when the cluster has been in one of `states`. Returns `None` if it is in another
    /// state, or if its conditions do not show the beginning.
    pub(crate) fn in_state_since(&self, states: &[&str]) -> Option<Timestamp> {
        let mut transitions = self.transitions().rev();
        let (newest, mut since) = transitions.next()?;
        if newest != self.state || !states.contains(&newest) {
            return None;
        }
        // Go back in time until another state interrupts the period. For a cluster that is not
        // ready, an interruption counts only if it has lasted for at least `MIN_RECOVERY`.
        for (state, time) in transitions {
            if states.contains(&state) {
                since = time;
            } else if self.is_ready() || since.duration_since(time) >= MIN_RECOVERY {
                return Some(since);
            }
        }
        // If the list is full, the operator may have dropped the beginning of the period.
        (self.conditions().len() < MAX_CONDITIONS).then_some(since)
    }

    /// Returns when the last pause ended, including the pause during a restore.
    pub(crate) fn resumed_at(&self) -> Option<Timestamp> {
        let pairs = self.transitions().zip(self.transitions().skip(1));
        let resumptions = pairs.filter(|((state, _), _)| *state == "paused");
        resumptions.last().map(|(_, (_, time))| time)
    }

    /// Returns when the cluster first began to stop at or after `time`.
    pub(super) fn first_stop_since(&self, time: Timestamp) -> Option<Timestamp> {
        let mut transitions = self.transitions();
        let stop = transitions
            .find(|(state, start)| *start >= time && ["stopping", "paused"].contains(state));
        stop.map(|(_, start)| start)
    }

    /// Returns each state with its beginning, oldest first.
    fn transitions(&self) -> impl DoubleEndedIterator<Item = (&str, Timestamp)> {
        self.conditions().iter().filter_map(|condition| {
            let state = condition["type"].as_str()?;
            let time = parse_time(&condition["lastTransitionTime"])?;
            STATES.contains(&state).then_some((state, time))
        })
    }

    fn conditions(&self) -> &[Value] {
        let conditions = self.value["status"]["conditions"].as_array();
        conditions.map_or(&[], Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each transition has a type and a minute. Returns the minute since which `state` has lasted.
    fn find_start(state: &str, transitions: &[(&str, i64)]) -> Option<i64> {
        let to_condition = |(kind, minute): &(&str, i64)| {
            let time = Timestamp::from_second(minute * 60).unwrap();
            json!({"type": kind, "lastTransitionTime": time.to_string()})
        };
        let conditions: Vec<Value> = transitions.iter().map(to_condition).collect();
        let object = json!({"status": {"state": state, "conditions": conditions}});
        let since = ClusterState::from_value(&object).in_state_since(&[state])?;
        Some(since.as_second() / 60)
    }

    #[test]
    fn a_crash_loop_is_one_period() {
        let crash_loop = [
            ("ready", 0),
            ("error", 10),
            ("ready", 15),
            ("error", 16),
            ("tls", 17),
        ];
        assert_eq!(find_start("error", &crash_loop), Some(10));
    }

    #[test]
    fn a_recovery_ends_a_period() {
        let restarts = [("ready", 0), ("error", 10), ("ready", 11), ("error", 30)];
        assert_eq!(find_start("error", &restarts), Some(30));
        assert_eq!(find_start("ready", &restarts[..3]), Some(11));
    }

    #[test]
    fn incomplete_conditions_show_no_beginning() {
        let states = ["ready", "error"].into_iter().cycle();
        let truncated: Vec<_> = states.zip(0..20).collect();
        assert_eq!(find_start("error", &truncated), None);
        assert_eq!(find_start("error", &[("ready", 0)]), None);
        assert_eq!(find_start("error", &[]), None);
    }
}
