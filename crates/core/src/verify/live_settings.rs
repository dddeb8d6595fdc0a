//! The evidence in the live cluster object: whether it has the change, and when it was last written.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::Value;

use crate::model::backup::BackupSpec;
use crate::model::live::{LiveData, ReadResult};
use crate::suggestion::{Flag, Hint, placeholder};
use crate::verify::object_status::{time_at, time_suffix};
use crate::verify::{Check, CheckName, DesiredCluster, ExpectedChange, find_missing_change};

/// The field manager of the `helm` program, which helmfile runs too.
const HELM_MANAGER: &str = "helm";

pub(super) struct LiveSettings<'a> {
    desired: &'a DesiredCluster,
    read_result: Option<&'a ReadResult>,
    /// `None` if the cluster was not found.
    spec: Option<BackupSpec>,
    pub(super) has_change: bool,
    pub(super) merged_at: Option<Timestamp>,
}

impl<'a> LiveSettings<'a> {
    pub(super) fn new(change: &ExpectedChange<'a>, live: &'a LiveData) -> Self {
        let read_result = live.objects.get(&change.desired.object_id());
        let object = read_result.and_then(ReadResult::found);
        let spec = object.and_then(|object| BackupSpec::from_value(&object["spec"]["backup"]).ok());

        Self {
            desired: change.desired,
            read_result,
            has_change: (spec.as_ref())
                .is_some_and(|spec| find_missing_change(change.incident, spec).is_none()),
            spec,
            merged_at: change.merged_at,
        }
    }

    /// Returns when the `helm` program last changed the cluster.
    pub(super) fn written_at(&self) -> Option<Timestamp> {
        self.written_by(&[HELM_MANAGER])
    }

    /// Returns when one of these field managers last changed the cluster.
    pub(super) fn written_by(&self, names: &[&str]) -> Option<Timestamp> {
        let object = self.read_result?.found()?;
        let managers = object.pointer("/metadata/managedFields")?.as_array()?;

        let is_named = |entry: &&Value| names.iter().any(|name| entry["manager"] == *name);
        let entries = managers.iter().filter(is_named);
        entries.filter_map(|entry| time_at(entry, "/time")).max()
    }

    /// Fails if `helm` has changed the cluster since the merge and left it without the change.
    pub(super) fn find_rollback(&self) -> Option<Check> {
        let written_at = self.written_at()?;
        if self.has_change || written_at <= self.merged_at? {
            return None;
        }

        let message = format!(
            "`helm` changed the cluster{}, after the merge, but the change is not there: the \
             release was rolled back or got other values, and {}",
            time_suffix(Some(written_at)),
            self.describe_rollback_effect()
        );
        Some(Check::failed(CheckName::Applied, message))
    }

    /// Describes what it means that the cluster has its previous settings.
    pub(super) fn describe_rollback_effect(&self) -> String {
        let in_git = &self.desired.cluster.backup;
        let schedules = self.spec.iter().flat_map(|spec| &spec.schedules);
        let old_storages: BTreeSet<&str> = schedules
            .map(|schedule| schedule.storage.as_str())
            .filter(|name| in_git.schedules_on(name).next().is_none())
            .collect();

        if old_storages.is_empty() {
            return "the previous backup settings apply again".to_owned();
        }
        let names = Vec::from_iter(old_storages).join("`, `");
        format!("backups go to the old storage `{names}` again")
    }

    /// Returns the `applied` check if no controller can be asked. `awaited` is the event that brings
    /// the change.
    pub(super) fn check(&self, awaited: &str) -> Check {
        match self.read_result {
            Some(ReadResult::Found(_)) if self.has_change => {
                let time = time_suffix(self.written_at());
                Check::passed(
                    CheckName::Applied,
                    format!("the cluster got the change{time}"),
                )
            }
            Some(ReadResult::Found(_)) => Check::waiting(
                CheckName::Applied,
                format!("the cluster does not have the change until {awaited}"),
            ),
            Some(ReadResult::Unread(error)) => {
                Check::unread(CheckName::Applied, "the cluster's object", error)
            }
            Some(ReadResult::Absent(_)) | None => {
                let message = format!("`{}` is not on this cluster", self.desired.object_id());
                Check::failed(CheckName::Applied, message)
                    .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
            }
        }
    }
}
