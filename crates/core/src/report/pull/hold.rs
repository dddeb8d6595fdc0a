//! The comment that warns the approver of a failback not to merge it.

use super::inline::code;
use super::name_clusters;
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
