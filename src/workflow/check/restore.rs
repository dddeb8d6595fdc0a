//! Answers whether a cluster can be restored now.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::integrity::{Completeness, Restorability, RestoreVersions, Unchecked};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::observed::BackupObject;
use leeward_core::model::version::VersionRules;
use leeward_core::readiness::{
    CheckKind, CheckResult, ExpirationFacts, Readiness, RestoreFacts, check_backup_age,
    check_schedules, warn_damaged_backups,
};
use leeward_core::report::{BackupHistory, BackupSummary, VerifiedBackup};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};

use super::checker::Checker;
use super::read_cluster::ReadCluster;
use crate::workflow::backups::verify::{suggest_full_backup, verify_connected};
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions};
use crate::workflow::shared::probes::report_unsent_probe;

pub(super) const CHECKS: [CheckKind; 4] = [
    CheckKind::Backup,
    CheckKind::Schedule,
    CheckKind::Binlogs,
    CheckKind::Storage,
];

/// The time for all backups of one cluster.
const VERIFICATION_LIMIT: Duration = Duration::from_mins(30);

pub(super) struct RestoreOutcome {
    pub(super) results: Vec<CheckResult>,
    pub(super) warnings: Vec<Finding>,
    pub(super) history: Option<BackupHistory>,
    /// The backup that leeward recommends for a restore.
    pub(super) best_backup: Option<(BackupObject, Restorability)>,
}

impl RestoreOutcome {
    pub(super) fn add(&mut self, (results, warnings): (Vec<CheckResult>, Vec<Finding>)) {
        self.results.extend(results);
        self.warnings.extend(warnings);
    }
}

/// Checks the settings in Git of a cluster that was not read.
pub(super) fn check_declared(
    spec: &BackupSpec,
    rules: Option<VersionRules>,
    obstacle: &Unchecked,
    now: Timestamp,
) -> RestoreOutcome {
    let mut results = check_schedules(spec, rules, now);
    if spec.pitr.enabled
        && let Some(state) =
            rules.and_then(|rules| RestoreVersions::from_rules(rules).replay_restriction())
        && let Some(upgrade) = state.required_upgrade()
    {
        let message = format!("the binlogs {state}");
        results.push(
            CheckKind::Binlogs
                .not_ready(ids::BINLOGS_UNUSABLE, message)
                .hint(upgrade),
        );
    }
    for check in CHECKS {
        if !results.iter().any(|result| result.check == check) {
            results.push(check.prevented_by(obstacle));
        }
    }

    RestoreOutcome {
        results,
        warnings: Vec::new(),
        history: None,
        best_backup: None,
    }
}

pub(super) fn check_live(
    checker: &Checker<'_>,
    live: &mut ReadCluster,
    rules: Option<VersionRules>,
) -> RestoreOutcome {
    let mut backup_checker = create_backup_checker(checker);
    let verification =
        verify_connected(&live.cluster, false, &mut live.client, &mut backup_checker);
    let mut finished: Vec<&VerifiedBackup> = verification.backups.iter().collect();
    finished.retain(|backup| backup.restorability.data != Completeness::Uploading);
    finished.sort_by_key(|backup| backup.restorability.finished_at);
    let backups = finished
        .iter()
        .copied()
        .filter_map(BackupSummary::from_verified)
        .collect();
    let newest = finished.pop();

    let (expiries, mut warnings) = check_expirations(checker, live, &mut backup_checker);
    let mut results = check_newest(checker, live, newest);
    results.extend(expiries);
    results.extend(check_scheduled_storages(checker, live));
    let cluster = &live.cluster;
    let now = checker.clock.started_at;
    let schedule_problems = check_schedules(&cluster.spec, rules, now);
    if schedule_problems.is_empty() {
        results.push(check_backup_age(
            &cluster.spec,
            &cluster.backups,
            cluster.state.is_paused,
            now,
        ));
    }
    results.extend(schedule_problems);

    let diagnose = checker.command(Subcommand::Diagnose, cluster);
    let verify_all = checker
        .command(Subcommand::Backups, cluster)
        .switch(Flag::VERIFY);
    warnings.extend(warn_damaged(&finished, verify_all));
    RestoreOutcome {
        results: results
            .into_iter()
            .map(|result| result.fallback_hint(diagnose.clone()))
            .collect(),
        warnings,
        best_backup: verification.best().and_then(|best| {
            let backup = cluster
                .backups
                .iter()
                .find(|backup| backup.meta.name == best.name)?;
            Some((backup.clone(), best.restorability.clone()))
        }),
        history: Some(BackupHistory {
            restorable_until: verification.restorable_until,
            backups,
            timeline: verification.timeline,
        }),
    }
}

pub(super) fn create_backup_checker(checker: &Checker<'_>) -> BackupChecker {
    let options = CheckOptions::quick(checker.clock.now());
    BackupChecker::new(checker.keys.clone(), options).until(Instant::now() + VERIFICATION_LIMIT)
}

fn check_expirations(
    checker: &Checker<'_>,
    live: &mut ReadCluster,
    backup_checker: &mut BackupChecker,
) -> (Vec<CheckResult>, Vec<Finding>) {
    live.client.restart_time_limit();
    let cluster = &live.cluster;
    let expirations = backup_checker.read_expirations(
        cluster.storages(&live.client),
        &cluster.backups,
        cluster.spec.active_pitr_storage(),
    );
    let facts = ExpirationFacts {
        spec: &cluster.spec,
        backups: &cluster.backups,
        expirations: &expirations,
        now: checker.clock.started_at,
    };
    facts.judge()
}

fn check_newest(
    checker: &Checker<'_>,
    live: &mut ReadCluster,
    newest: Option<&VerifiedBackup>,
) -> Vec<CheckResult> {
    let cluster = &live.cluster;
    let spec = &cluster.spec;
    let facts = RestoreFacts {
        spec,
        newest: newest.map(|backup| (backup.name.as_str(), &backup.restorability)),
        is_in_error: cluster.state.is_in_error(),
        take_backup: suggest_full_backup(cluster).into(),
        now: checker.clock.started_at,
    };
    let backup_result = facts.check_backup();
    let binlog_result = facts.check_binlogs();

    let backup_storage = newest
        .and_then(|newest| {
            cluster
                .backups
                .iter()
                .find(|backup| backup.meta.name == newest.name)
        })
        .map(|backup| backup.recorded_storage(spec));
    let binlog_storage = spec
        .active_pitr_storage()
        .and_then(|name| spec.storages.get(name))
        .cloned();
    vec![
        probe_if_unread(checker, live, backup_result, backup_storage.as_ref()),
        probe_if_unread(checker, live, binlog_result, binlog_storage.as_ref()),
    ]
}

/// Probes the storages of the next backups. A Backup records its own settings, so it can stay
/// readable after those of the cluster have changed.
fn check_scheduled_storages(checker: &Checker<'_>, live: &mut ReadCluster) -> Vec<CheckResult> {
    let spec = &live.cluster.spec;
    let is_scheduled = |storage: &&Storage| {
        storage.kind() == "s3" && spec.schedules_on(&storage.name).next().is_some()
    };
    let storages: Vec<Storage> = spec
        .storages
        .values()
        .filter(is_scheduled)
        .cloned()
        .collect();

    storages
        .iter()
        .map(|storage| probe(checker, live, CheckKind::Storage, storage))
        .collect()
}

fn probe(
    checker: &Checker<'_>,
    live: &mut ReadCluster,
    check: CheckKind,
    storage: &Storage,
) -> CheckResult {
    match checker.prober.probe(live.storages(), storage, false) {
        Ok(probed) => probed.check_access(check, &storage.name, storage),
        Err(error) => report_unsent_probe(check, &storage.name, error),
    }
}

/// Probes a storage that was not read. If it is down or refuses the key, a restore fails too.
fn probe_if_unread(
    checker: &Checker<'_>,
    live: &mut ReadCluster,
    result: CheckResult,
    storage: Option<&Storage>,
) -> CheckResult {
    let is_unread = matches!(result.state, Readiness::CannotTell | Readiness::NotChecked);
    let Some(storage) = storage.filter(|_| is_unread) else {
        return result;
    };

    let access = probe(checker, live, result.check, storage);
    match (result.state, access.state) {
        (_, Readiness::NotReady) | (Readiness::CannotTell, Readiness::CannotTell) => access,
        _ => result,
    }
}

/// Warns about damage to the backups that the newest one has superseded.
fn warn_damaged(older: &[&VerifiedBackup], verify_all: SuggestedCommand) -> Option<Finding> {
    let results = older
        .iter()
        .map(|backup| (backup.name.as_str(), &backup.restorability));
    warn_damaged_backups(results).map(|warning| warning.hint(verify_all))
}
