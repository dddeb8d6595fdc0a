//! Reads the output of `kubectl get` and `kubectl describe`.
//!
//! Such text shows which object has failed, but rarely why. So a failed object becomes one line of
//! evidence, which knows the command that shows more.

mod backups;
mod description;
mod pods;
mod restores;
mod table;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use restores::restore_status;
pub(super) use table::{find_namespace_option, is_header};

use super::classify::signature::{LineMeaning, Signature};
use super::text::log_metadata::strip_time_prefix;
use crate::model::job::Job;
use crate::model::name::is_dns_label;
use table::TableKind;

const MAX_LISTED_NAMESPACES: usize = 5;

/// The meaning of one line of a table or a description.
pub(super) enum Reading {
    /// The line is about an object that works, or that has nothing to do with backups.
    Irrelevant,
    Status(ObjectStatus),
}

/// An object that has failed or is stuck.
pub(super) struct ObjectStatus {
    pub(super) signature: &'static Signature,
    pub(super) job: Option<Job>,
    /// The line to cite.
    pub(super) text: String,
    pub(super) detail: StatusDetail,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct StatusDetail {
    /// A summary of the related rows, such as the last good backup.
    pub(super) summary: Option<String>,
    pub(super) inspection: Option<Inspection>,
}

/// A `kubectl` command whose output has the missing evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspection {
    pub(crate) namespace: Option<String>,
    pub(crate) target: InspectionTarget,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum InspectionTarget {
    /// The log of a `pod` or `job` with this name.
    Log(&'static str, String),
    /// The description of the objects of a kind whose names start with this text.
    Description(&'static str, String),
    OperatorLog,
}

impl Inspection {
    /// Returns `None` if the name is not that of a Kubernetes object, as after a damaged paste.
    pub(super) fn new(namespace: Option<&str>, target: InspectionTarget) -> Option<Self> {
        let is_valid = match &target {
            InspectionTarget::Log(_, name) | InspectionTarget::Description(_, name) => {
                is_object_name(name)
            }
            InspectionTarget::OperatorLog => true,
        };
        is_valid.then(|| Self {
            namespace: namespace
                .filter(|name| is_dns_label(name))
                .map(str::to_owned),
            target,
        })
    }
}

/// Returns the readings by the index of their line.
pub(super) fn read(text: &str) -> BTreeMap<usize, Reading> {
    let lines: Vec<&str> = text.lines().map(strip_time_prefix).collect();
    let mut readings = description::read(&lines);
    for table in table::find_all(&lines) {
        readings.extend(
            table
                .rows
                .iter()
                .map(|row| (row.index, Reading::Irrelevant)),
        );
        let statuses = match table.kind {
            TableKind::Backups => backups::read(&table.rows),
            TableKind::Restores => restores::read(&table.rows),
            TableKind::Pods => pods::read(&table.rows),
            TableKind::Jobs => pods::read_jobs(&table.rows),
        };
        readings.extend(
            statuses
                .into_iter()
                .map(|(index, status)| (index, Reading::Status(status))),
        );
    }
    mention_other_failures(&mut readings);
    readings
}

/// A diagnosis follows one object, so its summary has to say if others also need attention.
fn mention_other_failures(readings: &mut BTreeMap<usize, Reading>) {
    let failures: Vec<&mut StatusDetail> = readings
        .values_mut()
        .filter_map(|reading| match reading {
            Reading::Status(status) if status.signature.meaning != LineMeaning::FalseAlarm => {
                Some(&mut status.detail)
            }
            _ => None,
        })
        .collect();
    if failures.len() < 2 {
        return;
    }

    let namespaces: BTreeSet<&str> = failures
        .iter()
        .filter_map(|detail| detail.inspection.as_ref()?.namespace.as_deref())
        .collect();
    let location = match namespaces.len() {
        0 | 1 => String::new(),
        2..=MAX_LISTED_NAMESPACES => format!(
            " in the namespaces `{}`",
            Vec::from_iter(namespaces).join("`, `")
        ),
        count => format!(" in {count} namespaces"),
    };
    let note = format!(
        "this is one of at least {} failed or unfinished objects{location}",
        failures.len()
    );

    for detail in failures {
        detail.summary = Some(match &detail.summary {
            Some(summary) => format!("{summary}; {note}"),
            None => note.clone(),
        });
    }
}

fn is_object_name(text: &str) -> bool {
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.starts_with(is_alphanumeric)
        && text.chars().all(|c| is_alphanumeric(c) || "-.".contains(c))
}
