//! Recognizes leeward's commits by the trailers of their messages.

use leeward_core::model::incident::Stage;

/// The trailer that marks a commit as leeward's; its value is the incident.
pub(super) const INCIDENT_TRAILER: &str = "Leeward-Incident";

/// The trailer that records the base commit for which a change was planned.
pub(super) const BASE_TRAILER: &str = "Leeward-Base";

/// The trailer that names the stage that a commit proposes.
const STAGE_TRAILER: &str = "Leeward-Stage";

/// Returns the incidents that the trailers of a commit message name.
pub(super) fn incident_trailers(message: &str) -> Vec<String> {
    let Ok(trailers) = git2::message_trailers_strs(message) else {
        return Vec::new();
    };
    trailers
        .iter()
        .filter(|(key, _)| *key == INCIDENT_TRAILER)
        .map(|(_, value)| value.trim().to_owned())
        .collect()
}

pub(super) fn has_incident_trailer(message: &str, incident: &str) -> bool {
    incident_trailers(message).iter().any(|id| id == incident)
}

/// Returns whether a commit carries the trailer of an incident.
pub(super) fn belongs_to_incident(commit: &git2::Commit<'_>, incident: &str) -> bool {
    has_incident_trailer(&String::from_utf8_lossy(commit.message_bytes()), incident)
}

/// Returns whether a commit proposes one of the stages that can end incidents.
pub(super) fn has_final_stage_trailer(commit: &git2::Commit<'_>) -> bool {
    let final_stages = [Stage::Failback, Stage::Cleanup].map(Stage::as_str);
    let trailers = git2::message_trailers_strs(&String::from_utf8_lossy(commit.message_bytes()));
    trailers.is_ok_and(|trailers| {
        trailers
            .iter()
            .any(|(key, value)| key == STAGE_TRAILER && final_stages.contains(&value.trim()))
    })
}

/// Returns whether a commit is exactly as leeward created it.
///
/// Amending or rebasing keeps the trailer and the author date, but changes the committer date.
pub(super) fn is_unmodified_leeward_commit(commit: &git2::Commit<'_>, incident: &str) -> bool {
    belongs_to_incident(commit, incident)
        && commit.author().when().seconds() == commit.committer().when().seconds()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_only_a_real_trailer_of_the_same_incident() {
        let message = "recovery: move the backups\n\nWhy.\n\nLeeward-Incident: minio-a\nLeeward-Stage: protect\n";
        assert!(
            has_incident_trailer(message, "minio-a") && !has_incident_trailer(message, "minio-b")
        );
        assert!(!has_incident_trailer(
            "Revert \"recovery\"\n\nThis was Leeward-Incident: minio-a of yesterday\n",
            "minio-a"
        ));
    }
}
