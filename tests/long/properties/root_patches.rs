//! Parts of a root's kustomization that can undo leeward's overlay.
//! The root is the deployed folder, and the overlay is the component or patch that leeward adds.
//!
//! kustomize applies `components` first, then `patches`, then `patchesJson6902`, `replacements` and
//! `transformers`. leeward can append its patch after a [`RootPatch`], but cannot add anything
//! after a [`FinalOverride`].

use crate::properties::yaml_style::{Field, lines};

/// A schedule that a root adds to the cluster of the base.
const ROOT_SCHEDULE: &str = "name: late\nschedule: \"10 1 * * *\"\nstorageName: minio-a\nretention: {type: count, count: 3}";

/// An entry of the root's `patches`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RootPatch {
    /// Does not touch the backup settings.
    AddLabel,
    /// Points the first schedule at the failed storage.
    SetStorage,
    /// Inserts a schedule before the others.
    InsertSchedule,
    /// Removes the second schedule.
    RemoveSchedule,
    /// Replaces the whole list of schedules.
    ReplaceSchedules,
    /// Swaps the first two schedules.
    SwapSchedules,
    /// Turns point-in-time recovery on, with the failed storage.
    EnablePitr,
}

/// A field that runs after all `patches` and points the first schedule at the failed storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FinalOverride {
    Replacements,
    Json6902,
    Transformers,
}

impl RootPatch {
    /// The patches that can undo or disturb a component.
    pub(crate) const OVERRIDING: [Self; 5] = [
        Self::SetStorage,
        Self::InsertSchedule,
        Self::ReplaceSchedules,
        Self::SwapSchedules,
        Self::EnablePitr,
    ];

    /// Returns the YAML lines of the entry.
    pub(crate) fn item(self) -> Vec<String> {
        let ops = match self {
            Self::AddLabel => "- op: add\n  path: /metadata/labels\n  value: {tier: gold}".to_owned(),
            Self::SetStorage => {
                "- op: replace\n  path: /spec/backup/schedule/0/storageName\n  value: minio-a".to_owned()
            }
            Self::InsertSchedule => {
                format!("- op: add\n  path: /spec/backup/schedule/0\n  value:\n{}", indent(ROOT_SCHEDULE))
            }
            Self::RemoveSchedule => "- op: remove\n  path: /spec/backup/schedule/1".to_owned(),
            Self::SwapSchedules => {
                "- op: move\n  from: /spec/backup/schedule/0\n  path: /spec/backup/schedule/1".to_owned()
            }
            Self::EnablePitr => {
                "- op: add\n  path: /spec/backup/pitr\n  value: {enabled: true, storageName: minio-a}".to_owned()
            }
            Self::ReplaceSchedules => return replace_schedules_patch(),
        };

        let mut item = lines("target:\n  kind: PerconaXtraDBCluster\npatch: |-");
        item.extend(ops.lines().map(|line| format!("  {line}")));
        item
    }
}

/// Returns a strategic merge patch that replaces the list of schedules.
fn replace_schedules_patch() -> Vec<String> {
    let mut item = lines("target: {kind: PerconaXtraDBCluster}\npatch: |");
    let head = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata:\n  name: any\nspec:\n  backup:\n    schedule:";
    item.extend(head.lines().map(|line| format!("  {line}")));
    let second_schedule = ROOT_SCHEDULE
        .replace("late", "later")
        .replace("10 1", "50 2");

    for schedule in [ROOT_SCHEDULE, &second_schedule] {
        for (index, line) in schedule.lines().enumerate() {
            let prefix = if index == 0 { "- " } else { "  " };
            item.push(format!("      {prefix}{line}"));
        }
    }

    item
}

fn indent(text: &str) -> String {
    text.lines()
        .map(|line| format!("    {line}"))
        .collect::<Vec<_>>()
        .join("\n")
}

impl FinalOverride {
    pub(crate) const ALL: [Self; 3] = [Self::Replacements, Self::Json6902, Self::Transformers];

    pub(crate) fn field_name(self) -> &'static str {
        match self {
            Self::Replacements => "replacements",
            Self::Json6902 => "patchesJson6902",
            Self::Transformers => "transformers",
        }
    }

    /// Returns the field and, if it needs a file next to the kustomization, the name and text of
    /// that file.
    pub(crate) fn field(self) -> (Field, Option<(&'static str, &'static str)>) {
        let set_storage =
            "- {op: replace, path: /spec/backup/schedule/0/storageName, value: minio-a}";
        match self {
            Self::Replacements => {
                let item = "source: {kind: ConfigMap, name: settings, fieldPath: data.storage}\ntargets:\n- select: \
                            {kind: PerconaXtraDBCluster}\n  fieldPaths: [spec.backup.schedule.0.storageName]";
                let settings = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: settings\ndata:\n  storage: minio-a\n";
                (
                    Field::list("replacements", vec![lines(item)]),
                    Some(("settings.yaml", settings)),
                )
            }
            Self::Json6902 => {
                let item = format!(
                    "target: {{group: pxc.percona.com, version: v1, kind: PerconaXtraDBCluster, name: cluster1}}\npatch: |-\n  {set_storage}"
                );
                (Field::list("patchesJson6902", vec![lines(&item)]), None)
            }
            Self::Transformers => {
                let file = "apiVersion: builtin\nkind: PatchTransformer\nmetadata:\n  name: late\ntarget:\n  kind: PerconaXtraDBCluster\n\
                            patch: '[{\"op\": \"replace\", \"path\": \"/spec/backup/schedule/0/storageName\", \"value\": \"minio-a\"}]'\n";
                (
                    Field::list("transformers", vec![vec!["late.yaml".to_owned()]]),
                    Some(("late.yaml", file)),
                )
            }
        }
    }
}
