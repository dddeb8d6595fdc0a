//! Decides whether a diagnosis justifies a pull request, and which clusters it should cover.

use jiff::Timestamp;

use crate::diagnose::{Confidence, Remedy, TrackRecord};
use crate::model::incident::Action;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::setting::{Setting, SuggestedSetting};
use crate::suggestion::{Arguments, Flag, placeholder};

/// The parts of a diagnosis that decide the rescue.
#[derive(Debug, Clone, Copy)]
pub struct RescueEvidence<'a> {
    pub remedy: Remedy,
    pub confidence: Confidence,
    pub repair: Option<&'a SuggestedSetting>,
    /// `None` if no wrong setting could explain the cause, as with a full storage.
    pub track_record: Option<TrackRecord>,
    /// Whether a Backup has ever succeeded on the failing endpoint.
    pub has_good_backup: bool,
}

/// The response to a diagnosis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rescue {
    NotNeeded,
    /// The fault usually passes by itself.
    Wait,
    Propose(Action),
    AskPerson,
}

impl RescueEvidence<'_> {
    pub fn decide(&self) -> Rescue {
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

/// Where a cluster runs. The meaning of a host name can depend on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SiteLocation<'a> {
    pub context: Option<&'a str>,
    pub namespace: Option<&'a str>,
}

/// A storage server that has failed for one cluster.
#[derive(Debug, Clone, Copy)]
pub struct Outage<'a> {
    /// `host:port`.
    pub endpoint: &'a str,
    pub seen_from: SiteLocation<'a>,
    pub started_at: Option<Timestamp>,
    /// Whether leeward's own probe found the same fault, so that it is not limited to one site.
    pub is_confirmed_by_probe: bool,
}

impl Outage<'_> {
    /// Returns whether another cluster that uses the same endpoint should be rescued too, even if it
    /// has not tried to back up yet. `backups` are its Backups on that endpoint.
    pub fn also_affects<'a>(
        &self,
        location: SiteLocation<'_>,
        backups: impl IntoIterator<Item = &'a BackupObject>,
    ) -> bool {
        let last_success = backups
            .into_iter()
            .filter(|backup| backup.state == BackupState::Succeeded)
            .filter_map(|backup| backup.meta.created_at)
            .max();
        let has_worked_only_before = last_success
            .is_some_and(|success| self.started_at.is_some_and(|start| success <= start));

        has_worked_only_before && self.is_same_server_from(location)
    }

    /// Returns whether the endpoint names the same server at `location`.
    #[doc(hidden)]
    pub fn is_same_server_from(&self, location: SiteLocation<'_>) -> bool {
        let host = self.endpoint.split(':').next().unwrap_or_default();
        let is_same_site = location.context == self.seen_from.context;

        // Kubernetes resolves `minio` within the namespace, and `minio.storage.svc` within the site.
        if !host.contains('.') {
            location == self.seen_from
        } else if host.strip_suffix(".svc").is_some() {
            is_same_site
        } else {
            is_same_site || self.is_confirmed_by_probe
        }
    }
}
