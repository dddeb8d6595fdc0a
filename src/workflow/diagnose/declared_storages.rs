//! Reads the failing storage's settings and their history from Git, for the decision between a
//! repair and a failover.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::diagnose::{
    DeclaredStorage, Diagnosis, Evidence, SettingsEvidence, StorageSettings, Suspect,
    is_same_server, live_storage_name, needs_git_history,
};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::setting::Setting;
use leeward_core::redact::redact_quoted;

use super::DiagnosisSubject;
use super::defaults::find_failing_storage;
use super::git_history::HistorySearch;
use super::shared_reads::SharedReads;
use crate::state::deployment::ClusterSet;

/// The time limit for the searches in Git's history together.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// The most clusters whose history is searched.
const MAX_CLUSTERS: usize = 8;

/// Returns what Git declares. Returns `None` if the advice does not depend on it, or if there is no
/// repository with the storage.
pub(super) fn read(
    shared: &SharedReads<'_>,
    subject: &DiagnosisSubject,
    diagnosis: &Diagnosis,
    evidence: &Evidence,
    now: Timestamp,
) -> Option<SettingsEvidence> {
    let leading = &diagnosis.leading_suspect;
    let needs_history = needs_git_history(diagnosis, evidence);
    if !needs_history && leading.advice.repair.is_none() {
        return None;
    }

    // The address in a log file identifies the storage, even if other roots do not build.
    let base = shared.workspace.base().ok()?;
    let declared = if evidence.observed.is_none() && leading.endpoint.is_some() {
        base.clusters().ok()?
    } else {
        shared.workspace.load_clusters(&subject.clusters).ok()?
    };

    let mut clusters = declared.select(&subject.clusters);
    let name = match &evidence.observed {
        Some(_) => live_storage_name(diagnosis, evidence)?,
        None => subject
            .storage
            .clone()
            .or_else(|| collector_storage(&clusters, diagnosis))
            .or_else(|| find_failing_storage(&clusters, diagnosis))?,
    };
    clusters.retain(|cluster| cluster.backup.storages.contains_key(&name));

    let mut settings = SettingsEvidence {
        read_at: now,
        ..SettingsEvidence::default()
    };
    let clusters = select_affected(clusters, &name, leading, evidence).unwrap_or_else(|reason| {
        settings.unchecked = Some(format!("Git's history: {reason}"));
        Vec::new()
    });

    let deadline = Instant::now() + SEARCH_TIMEOUT;
    for cluster in clusters {
        let Some(mut storage) = describe(declared, cluster, &name) else {
            continue;
        };
        if needs_history {
            let search = || {
                let search = HistorySearch {
                    repository: base.repository()?,
                    builder: &shared.workspace.builder(),
                    cache: &shared.history,
                    cluster: &cluster.id,
                    storage: &name,
                    current: &storage.settings,
                    cause: leading.cause,
                    now,
                    deadline,
                };
                search.run(&base.revision.commit)
            };
            match search() {
                Ok(history) => storage.history = Some(history),
                Err(error) => {
                    settings.unchecked = Some(format!("Git's history: {}", error.root_cause()));
                }
            }
        }
        settings.declared.push(storage);
    }
    Some(settings)
}

/// Returns the clusters whose storage `name` the evidence may be about, or the reason why none is
/// searched.
fn select_affected<'a>(
    mut clusters: Vec<&'a Cluster>,
    name: &str,
    leading: &Suspect,
    evidence: &Evidence,
) -> Result<Vec<&'a Cluster>, String> {
    if let Some(live) = &evidence.observed {
        clusters.retain(|cluster| {
            cluster.id.name == live.name && cluster.id.may_be_in(&live.namespace)
        });
    } else if let Some(logged) = &leading.endpoint
        && !clusters.is_empty()
    {
        clusters.retain(|cluster| {
            let address = cluster.backup.storages[name].endpoint();
            may_be_at(logged, &address) || is_second_host(leading, logged, &address)
        });
        if clusters.is_empty() {
            return Err(format!(
                "Git has storage `{name}` at another address than `{logged}`"
            ));
        }
    }

    match clusters.len() {
        ..=MAX_CLUSTERS => Ok(clusters),
        count => Err(format!(
            "{count} clusters have storage `{name}`; select one with `--cluster`"
        )),
    }
}

fn describe(declared: &ClusterSet, cluster: &Cluster, name: &str) -> Option<DeclaredStorage> {
    let schedules = cluster.backup.schedules_on(name);
    Some(DeclaredStorage {
        cluster: declared.selector(&cluster.id),
        name: name.to_owned(),
        settings: StorageSettings::from_spec(&cluster.backup, name)?,
        crons: schedules.map(|schedule| schedule.cron.clone()).collect(),
        operator_version: declared.operator_version(cluster).map(str::to_owned),
        cr_version: cluster.cr_version.clone(),
        history: None,
    })
}

/// Returns the storage of the binlog collector, if the repair concerns the collector and all
/// clusters use the same name.
fn collector_storage(clusters: &[&Cluster], diagnosis: &Diagnosis) -> Option<String> {
    let field = diagnosis.leading_suspect.advice.repair.as_ref()?.field;
    let mut names = (clusters.iter()).filter_map(|cluster| cluster.backup.active_pitr_storage());
    let first = names.next()?;
    let is_for_collector = matches!(field, Setting::CollectorTimeout | Setting::UploadInterval);
    (is_for_collector && names.all(|name| name == first)).then(|| first.to_owned())
}

/// Returns whether the `host:port` of a log line may be `address`. An IP address can be that of any
/// host name.
fn may_be_at(logged: &str, address: &str) -> bool {
    let is_ip = |host: &str| host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    let may_resolve_to_logged = (logged.rsplit_once(':').zip(address.rsplit_once(':')))
        .is_some_and(|((logged_host, logged_port), (host, port))| {
            is_ip(logged_host) && !is_ip(host) && logged_port == port
        });
    is_same_server(logged, address) || may_resolve_to_logged
}

/// Returns whether the cited lines are also about `address`, on another host than `logged`.
fn is_second_host(suspect: &Suspect, logged: &str, address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    !logged.contains(host)
        && (suspect.citations.iter()).any(|line| line.text.contains(&redact_quoted(host)))
}
