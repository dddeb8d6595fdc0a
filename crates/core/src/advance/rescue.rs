//! Decides whether a diagnosis justifies a pull request.

use crate::diagnose::{Confidence, Remedy, TrackRecord};
use crate::model::incident::Action;
use crate::model::setting::{Setting, SuggestedSetting};
use crate::suggestion::{Arguments, Flag, placeholder};

/// The parts of a diagnosis that decide the rescue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RescueEvidence<'a> {
    pub(crate) remedy: Remedy,
    pub(crate) confidence: Confidence,
    pub(crate) repair: Option<&'a SuggestedSetting>,
    /// `None` if no wrong setting could explain the cause, as with a full storage.
    pub(crate) track_record: Option<TrackRecord>,
    /// Whether a Backup has ever succeeded on the failing endpoint.
    pub(crate) has_good_backup: bool,
}

/// The response to a diagnosis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rescue {
    NotNeeded,
    /// The fault usually passes by itself.
    Wait,
    Propose(Action),
    AskPerson,
}

impl RescueEvidence<'_> {
    pub(crate) fn decide(&self) -> Rescue {
        let has_worked = match self.track_record {
            Some(record) => record == TrackRecord::Worked,
            None => self.has_good_backup,
        };
        // Only a person may decide to stop verifying certificates.
        let has_repair = self
            .repair
            .is_some_and(|repair| repair.value.is_some() && repair.field != Setting::VerifyTls);

        match self.remedy {
            Remedy::Nothing => Rescue::NotNeeded,
            _ if self.confidence == Confidence::Possible => Rescue::AskPerson,
            Remedy::Wait => Rescue::Wait,
            Remedy::Failover if has_worked => Rescue::Propose(Action::Failover),
            Remedy::Buffer if has_worked => Rescue::Propose(Action::Buffer),
            Remedy::FixWiring if has_repair => Rescue::Propose(Action::Repair),
            Remedy::Failover
            | Remedy::Buffer
            | Remedy::FixWiring
            | Remedy::Rotate
            | Remedy::FixPolicy
            | Remedy::FreeSpace
            | Remedy::LookAtDatabase
            | Remedy::TakeBackup
            | Remedy::LookFurther => Rescue::AskPerson,
        }
    }
}

/// Returns the flags for the one rescue that needs no second server.
pub fn buffer_flags() -> Arguments {
    Arguments::new()
        .flag(Flag::ACTION, Action::Buffer.as_str())
        .flag(Flag::SIZE, placeholder("QUANTITY"))
}
