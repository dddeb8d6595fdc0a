//! Keeps `Healthy` for a live cluster only as far as its objects and its stored data prove it.

use super::suspect::Suspect;
use super::unrestorable::apply_restorability;
use crate::diagnose::objects::observed::{BACKUPS_LABEL, Observed};
use crate::model::cause::{Cause, Confidence};
use crate::model::evidence::{Conclusion, Evidence, Trust};

/// Weakens or replaces `leading` if it is `Healthy`. Returns a note about the evidence that it lacks.
pub(in crate::diagnose) fn review_health(
    leading: &mut Suspect,
    observed: &Observed,
) -> Option<String> {
    if leading.cause != Cause::Healthy {
        return None;
    }

    let conclusion: Conclusion = list_evidence(observed).into_iter().collect();
    if let Conclusion::Unknown(reason) = conclusion {
        leading.cause = Cause::CannotTell;
        leading.confidence = Confidence::Possible;
        leading.advice = leading.cause.into();
        return Some(format!("no error was found, but {reason}"));
    }

    // Without a schedule, earlier successes do not show that another backup will run.
    let spec = observed.backup_spec.as_ref();
    if spec.is_some_and(|spec| spec.schedules.is_empty()) {
        leading.confidence = Confidence::Possible;
    }
    apply_restorability(leading, observed);
    if leading.cause != Cause::Healthy || conclusion == Conclusion::Proven {
        return None;
    }
    leading.confidence = leading.confidence.min(Confidence::Likely);
    Some("the newest backup was not read in its storage, so it may be gone".to_owned())
}

fn list_evidence(observed: &Observed) -> [Evidence; 3] {
    let cluster = match &observed.cluster {
        Some(cluster) if cluster.is_paused => Evidence::Missing("the cluster is paused".to_owned()),
        cluster => Evidence::from_read("the cluster", cluster.is_some()),
    };
    let backups = Evidence::from_read("the Backups", !observed.failed_to_read(BACKUPS_LABEL));

    // A diagnosis answers whether backups run, so unread data only lowers its confidence.
    let mut checked = observed.checked_backups.iter();
    let data = if checked
        .next()
        .is_some_and(|(_, newest)| newest.is_complete())
    {
        Evidence::Read
    } else {
        Evidence::Trusted(Trust::NoKeys)
    };
    [cluster, backups, data]
}
