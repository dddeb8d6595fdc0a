//! The comments that tell the approver what has happened since a pull request was opened.

use super::inline::{code, sentence};
use super::name_clusters;
use crate::redact::redact_lines;
use crate::report::comment::part_marker;

/// Returns the comment for the `clusters` whose original storage has failed again. `name` goes into
/// its marker. The text has no time in it, so that later runs do not edit it.
pub fn hold_comment(name: &str, clusters: &[String]) -> String {
    let labels: Vec<String> = clusters.iter().map(|cluster| code(cluster)).collect();
    format!(
        "{}\n> [!CAUTION]\n> **Do not merge this now.** The original storage of {} has failed since \
         this pull request was opened, and the merge would send backups there.\n\n\
         Leave it open. `leeward advance` deletes this comment once the storage has worked for long enough.\n",
        part_marker(name, 1, 1),
        name_clusters(&labels, usize::MAX)
    )
}

/// Like [`hold_comment`], for the other stages.
pub fn failed_destination_comment(name: &str, clusters: &[String]) -> String {
    let labels: Vec<String> = clusters.iter().map(|cluster| code(cluster)).collect();
    format!(
        "{}\n> [!CAUTION]\n> **Do not merge this now.** The storage that {} would use after the merge \
         fails leeward's probe.\n\n\
         `leeward advance` deletes this comment once that storage works. If another pull request has moved \
         the backups, close this one.\n",
        part_marker(name, 1, 1),
        name_clusters(&labels, usize::MAX)
    )
}

/// Returns the comment for the clusters whose storage has recovered before their failover is merged.
/// Those in `with_backup` have a new backup there. For those in `responding`, only a probe has passed.
pub fn recovery_comment(name: &str, with_backup: &[String], responding: &[String]) -> String {
    let evidence = [
        (
            with_backup,
            "has received a backup since this pull request was opened",
        ),
        (
            responding,
            "responds to leeward's probe, but no new backup confirms that it works",
        ),
    ];
    let mut sentences = Vec::new();
    for (clusters, fact) in evidence {
        if !clusters.is_empty() {
            let labels: Vec<String> = clusters.iter().map(|cluster| code(cluster)).collect();
            sentences.push(format!(
                "The storage of {} {fact}.",
                name_clusters(&labels, usize::MAX)
            ));
        }
    }
    format!(
        "{}\n> [!NOTE]\n> **This change may no longer be needed.** {}\n\n\
         Once each of its clusters has a new backup there, you can close this pull request. `leeward advance` \
         does so if it has opened it and nobody has approved or edited it. It deletes this comment if the storage fails again.\n",
        part_marker(name, 1, 1),
        sentences.join(" ")
    )
}

/// Returns the comment for a pull request whose `clusters` have been without protection for too long.
pub fn reminder_comment(name: &str, clusters: &[String]) -> String {
    let labels: Vec<String> = clusters.iter().map(|cluster| code(cluster)).collect();
    format!(
        "{}\n> [!WARNING]\n> **This pull request still awaits its review.** The backups of {} have been \
         without protection beyond their deadline, and the recovery continues only after the merge.\n\n\
         `leeward advance` posts this reminder once.\n",
        part_marker(name, 1, 1),
        name_clusters(&labels, usize::MAX)
    )
}

/// Returns the comment for a pull request that leeward cannot bring up to date.
pub fn obstacle_comment(name: &str, reason: &str) -> String {
    format!(
        "{}\n> [!WARNING]\n> **This pull request needs attention before the merge.** {}\n\n\
         `leeward advance` prints the details, and deletes this comment once the problem is gone.\n",
        part_marker(name, 1, 1),
        sentence(&redact_lines(reason))
    )
}
