//! The overview that `leeward` prints without a subcommand: the open incidents, or else a summary
//! of the repository. It reads only Git and never fails. Read errors become part of the output.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_adapters::errors::error_messages;
use leeward_core::discovery::Inventory;
use leeward_core::failure::hint_of;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Level, ids};
use leeward_core::plan::selection::storages_in_use;
use leeward_core::redact;
use leeward_core::report::{Overview, OverviewError, StatusReport};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

use super::{StatusOutcome, StatusRequest, read_status};
use crate::state::{Deployment, Workspace};

/// The ids of the findings that are shown even if no incident is open.
const URGENT_FINDINGS: [&str; 2] = [ids::KEY_EXPIRES, ids::KUSTOMIZATION_INCOMPLETE];

pub(crate) enum OverviewOutcome {
    Incidents {
        report: StatusReport,
        notes: Vec<String>,
    },
    Summary(Overview),
}

pub(crate) fn read_overview(
    workspace: &Workspace,
    mut request: StatusRequest,
    now: Timestamp,
) -> OverviewOutcome {
    // Environment variables can enable these lookups, but the overview must not wait for the
    // network.
    request.access = None;
    request.pull_requests.is_enabled = false;

    try_read_overview(workspace, &request, now).unwrap_or_else(|error| {
        OverviewOutcome::Summary(Overview {
            are_incidents_known: false,
            cluster_count: 0,
            storages: Vec::new(),
            unmanaged: Vec::new(),
            expiring_keys: Vec::new(),
            read_errors: vec![to_read_error(&error)],
            next: suggest_diagnosis(&[], false, &request),
        })
    })
}

fn try_read_overview(
    workspace: &Workspace,
    request: &StatusRequest,
    now: Timestamp,
) -> anyhow::Result<OverviewOutcome> {
    let StatusOutcome {
        report,
        failure,
        mut notes,
    } = read_status(workspace, request, now)?;
    // With contexts, `diagnose` covers all clusters without flags.
    let has_contexts = workspace.has_configured_contexts();
    if !report.incidents.is_empty() {
        if let Some(failure) = failure {
            notes.insert(0, failure.message);
        }
        return Ok(OverviewOutcome::Incidents { report, notes });
    }

    let base = workspace.base()?;
    let (mut clusters, mut errors) = collect_clusters(base)?;
    errors.extend(failure.map(|failure| OverviewError {
        message: failure.message,
        hint: failure.hint,
    }));

    // Clusters without backups count only if there are no others.
    let has_backups = |cluster: &Cluster| !cluster.backup.storages.is_empty();
    if clusters.iter().any(has_backups) {
        clusters.retain(has_backups);
    }

    // Two sites can use one name for different endpoints.
    let mut storages = storages_in_use(&Vec::from_iter(&clusters));
    let mut seen = BTreeSet::new();
    storages.retain(|name| seen.insert(name.clone()));

    let urgent_findings = report
        .findings
        .iter()
        .filter(|finding| URGENT_FINDINGS.iter().any(|id| finding.id == *id));
    Ok(OverviewOutcome::Summary(Overview {
        are_incidents_known: true,
        cluster_count: clusters.len(),
        storages,
        unmanaged: describe_unmanaged(base.inventory()?),
        expiring_keys: urgent_findings
            .map(|finding| finding.message.clone())
            .collect(),
        read_errors: errors,
        next: suggest_diagnosis(&clusters, has_contexts, request),
    }))
}

/// Suggests diagnosing all clusters or else the first one, and a log file.
fn suggest_diagnosis(
    clusters: &[Cluster],
    has_contexts: bool,
    request: &StatusRequest,
) -> Vec<Hint> {
    let diagnose = SuggestedCommand::leeward(Subcommand::Diagnose);
    let mut hints = Vec::new();

    if has_contexts {
        hints.push(request.repository.apply_to(diagnose.clone()).into());
    } else if let Some((first, others)) = clusters.split_first() {
        let is_unique = others
            .iter()
            .all(|other| other.id.namespaced_name() != first.id.namespaced_name());
        let name = if is_unique {
            first.id.namespaced_name()
        } else {
            first.id.to_string()
        };
        let command = request
            .repository
            .apply_to(diagnose.clone().flag(Flag::CLUSTER, name));

        hints.push(Hint::from(command).redacted(redact::redact_url_credentials));
    }

    hints.push(diagnose.operand(placeholder("FILE")).into());
    hints
}

/// Describes the clusters that leeward cannot change.
fn describe_unmanaged(inventory: &Inventory) -> Vec<String> {
    let mut descriptions: Vec<String> = inventory
        .unmanaged
        .iter()
        .map(|cluster| redact::redact_url_credentials(&cluster.to_string()))
        .collect();
    descriptions.dedup();
    descriptions
}

/// Returns the clusters of the base, and the problems that may hide others.
fn collect_clusters(base: &Deployment) -> anyhow::Result<(Vec<Cluster>, Vec<OverviewError>)> {
    let findings = &base.inventory()?.discovery.findings;
    let mut errors: Vec<_> = findings
        .iter()
        .filter(|finding| finding.level != Level::Note)
        .map(|finding| OverviewError {
            message: finding.message.clone(),
            hint: finding.hint.clone(),
        })
        .collect();

    let mut clusters = Vec::new();
    for (root, result) in base.clusters_by_root()? {
        match result {
            Ok(found) => clusters.extend(found),
            Err(error) => {
                let error =
                    error.context(format!("failed to read the clusters of `{}`", root.path));
                errors.push(to_read_error(&error));
            }
        }
    }
    Ok((clusters, errors))
}

fn to_read_error(error: &anyhow::Error) -> OverviewError {
    let hint = hint_of(error).map(|hint| match hint {
        // A hint of bare flags makes no sense without a subcommand, so attach them to `status`.
        Hint::Flags(flags) => SuggestedCommand::leeward(Subcommand::Status)
            .replace_flags(flags)
            .into(),
        other => other.clone(),
    });

    OverviewError {
        message: error_messages(error).join(": "),
        hint,
    }
}
