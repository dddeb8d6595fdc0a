//! The first line of a preview: how many objects change, and what that does to backups.

use std::collections::BTreeSet;

use super::summary::{describe_counts, has_warning};
use super::{PreviewReport, PreviewSummary, difference, restores};
use crate::model::finding::{Finding, Level, ids};
use crate::preview::{BackupEffect, FieldChange, ObjectAction, ObjectPreview, pointers_overlap};
use crate::report::phrases::pluralize;

/// The most effects that the line names. The warnings have all of them.
const MAX_EFFECTS: usize = 2;
/// The warnings that mean that a part of the change was not compared. That part may contain a
/// database cluster, so the heading must not call the change harmless.
const BLIND_SPOTS: [&str; 7] = [
    ids::OWNER_LEAVES,
    ids::PATHS_ODD,
    ids::ROOT_ELSEWHERE,
    ids::ROOT_UNBUILT,
    ids::ROOT_UNSURE,
    ids::SITE_UNREAD,
    ids::VALUES_UNMODELLED,
];

impl PreviewReport {
    /// Returns the first line of the preview, with the counts in `summary`.
    pub(super) fn heading_with(&self, summary: PreviewSummary) -> String {
        if let Some(heading) = self.failure_heading().or_else(|| restores::heading(self)) {
            return heading;
        }

        let is_git_only = self.is_git_only();
        let source = if is_git_only {
            "; the cluster was not read"
        } else {
            ""
        };
        if !summary.has_differences && !summary.has_failed_read {
            return match summary.unchanged_count + summary.unknown_count {
                0 => format!("No deployed object changes{source}"),
                _ => format!("Merging changes nothing{}", summary.describe_others()),
            };
        }

        let others = summary.describe_others();
        let changes = match (summary.describe_effects(), self.describe_changes_in_git()) {
            (Some(effects), _) => format!("Merging {effects}{others}"),
            (None, Some(changes)) if is_git_only => format!("Git {changes}"),
            (None, Some(changes)) if summary.unknown_count > 0 => {
                format!("Git {changes}, whose live effect is not known")
            }
            (None, Some(changes)) => format!("Git {changes}, with no live effect{others}"),
            (None, None) if summary.has_failed_read => format!("The preview is incomplete{others}"),
            (None, None) => "The change has warnings".to_owned(),
        };
        format!("{changes}; {}{source}", self.describe_backups())
    }

    /// Returns the effects of the warnings on backups and data, the most severe first.
    pub(super) fn backup_effects(&self) -> BTreeSet<BackupEffect> {
        let of_objects = self.objects().flat_map(|object| {
            (object.findings.iter())
                .filter_map(|finding| BackupEffect::of(finding, Some(&object.id)))
        });
        let of_others =
            (self.findings_beyond_objects()).filter_map(|finding| BackupEffect::of(finding, None));
        of_objects.chain(of_others).collect()
    }

    /// Returns the heading if the merge is not possible, or if its result cannot be built.
    fn failure_heading(&self) -> Option<String> {
        if (self.findings.iter()).any(|finding| finding.id == ids::MERGE_CONFLICT) {
            return Some(format!(
                "Does not merge: the change conflicts with `{}`",
                self.base.name
            ));
        }

        let folders = |count: usize| pluralize(count, "folder", "folders");
        if self.broken_root_count > 0 {
            let folders = folders(self.broken_root_count);
            return Some(format!(
                "Does not build: {folders} would fail after the merge"
            ));
        }

        let refused_count = (self.roots.iter())
            .filter(|root| root.is_build_refused())
            .count();
        (refused_count > 0).then(|| {
            format!(
                "Flux would refuse to build {} after the merge",
                folders(refused_count)
            )
        })
    }

    fn describe_changes_in_git(&self) -> Option<String> {
        describe_counts(|action| {
            let objects = self.objects();
            objects
                .filter(|object| object.action_in_git() == action)
                .count()
        })
    }

    fn describe_backups(&self) -> String {
        let effects = self.backup_effects().into_iter().take(MAX_EFFECTS);
        let effects: Vec<&str> = effects.map(BackupEffect::describe).collect();
        if !effects.is_empty() {
            return effects.join(", and ");
        }

        let is_blind_spot =
            |finding: &Finding| finding.level == Level::Warn && BLIND_SPOTS.contains(&finding.id);
        let is_proposed = |object: &ObjectPreview| {
            (object.findings.iter()).any(|finding| finding.id == ids::CHANGE_PROPOSED)
        };
        let clusters: Vec<&ObjectPreview> = self.clusters().map(|(_, object)| object).collect();

        let of_clusters = clusters.iter().flat_map(|cluster| &cluster.findings);
        let phrase = if self
            .findings_beyond_objects()
            .chain(of_clusters)
            .any(is_blind_spot)
            || clusters.iter().copied().any(reverts_backup_setting)
        {
            "not every effect was reviewed"
        } else if clusters.iter().copied().any(is_proposed) {
            "backups change as the incident intends"
        } else if clusters.iter().copied().any(is_affected) {
            "no harm to backups was found"
        } else {
            "no backup setting changes"
        };
        phrase.to_owned()
    }

    fn objects(&self) -> impl Iterator<Item = &ObjectPreview> {
        self.roots.iter().flat_map(|root| &root.objects)
    }

    fn findings_beyond_objects(&self) -> impl Iterator<Item = &Finding> {
        (self.roots.iter().flat_map(|root| &root.findings)).chain(&self.findings)
    }
}

fn is_affected(cluster: &ObjectPreview) -> bool {
    cluster.action_in_git() != ObjectAction::Unchanged || has_warning(&cluster.findings)
}

/// Returns whether the merge reverts a manual change of the backup settings, which no rule has judged.
fn reverts_backup_setting(cluster: &ObjectPreview) -> bool {
    let is_reverted = |change: &FieldChange| {
        pointers_overlap(&change.pointer, "/spec/backup")
            && difference::overlaps_any(change, &cluster.effective_changes)
    };
    cluster.drift.iter().any(is_reverted)
}
