//! The time for which a condition is normal, and the result that reports it.

use jiff::{RoundMode, Timestamp, TimestampRound, Unit};

use crate::advance::{Progress, Reason};
use crate::model::duration::format_time;
use crate::suggestion::SuggestedCommand;

/// A condition that is normal until a deadline.
#[derive(Clone)]
pub(super) struct GracePeriod {
    pub(super) reason: Reason,
    /// The event that should end it.
    pub(super) event: String,
    pub(super) deadline: Timestamp,
    /// The command for a person who does not want to wait.
    pub(super) hint: Option<SuggestedCommand>,
}

impl GracePeriod {
    pub(super) fn to_progress(&self, message: impl Into<String>) -> Progress {
        // The time is shown without seconds, and must not seem to have passed.
        let next_minute = TimestampRound::new()
            .smallest(Unit::Minute)
            .mode(RoundMode::Ceil);
        let deadline = self.deadline.round(next_minute).unwrap_or(self.deadline);
        let event = format!("{}, until {}", self.event, format_time(deadline));
        Progress::new(self.reason, message)
            .waiting_for(event)
            .hints(self.hint.clone())
    }
}
