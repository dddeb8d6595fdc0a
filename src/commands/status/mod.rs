//! `status`: every open incident of the repository. Reads Git, and with flags also the cluster and the forge. Writes
//! nothing. If one incident cannot be read, the answer still has the others, and the run fails.

mod asked;
mod drift;
mod keys;
mod kustomizations;
mod landed;
mod live;
mod next;
mod overview;
mod pulls;
mod row;
mod rows;
mod search;
mod sites;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::Answer;
use crate::cli::{ClockArgs, Format, StatusArgs};
use crate::diagnose::clock::{self, BucketRules, ClockFacts, Replaced};
use crate::failure::Failure;
use crate::git::{Base, Repository};
use crate::lifecycle::has_resume_stage;
use crate::model::backup::{Backup, Schedule};
use crate::model::binlog::BinlogExpiry;
use crate::model::cluster::ClusterId;
use crate::model::finding::Finding;
use crate::model::incident::{Action, ClusterName, Incident, Stage};
use crate::redact;
use crate::report::{ClockReport, FindingLine, IncidentLine, ProposedLine, Standing, StatusReport};
use crate::workflow::recovery::bounds;
use live::Looked;
pub(super) use overview::overview;
use pulls::Pulls;
use row::{Proposed, Row};
use rows::Gathered;
use sites::Sites;

/// Runs the verb.
pub(super) fn run(args: &StatusArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    let (report, failure, notes) = read(args, now)?;
    let code = failure.as_ref().map_or(0, |failure| failure.kind.exit_code());
    Ok(Answer { code, failure, notes, ..Answer::of(&report, format) })
}

/// Reads every open incident. Returns what could not be read beside the report, and remarks on who built.
fn read(args: &StatusArgs, now: Timestamp) -> anyhow::Result<(StatusReport, Option<Failure>, Vec<String>)> {
    let repository = Repository::open(&args.which.repo)?;
    let base = repository.base(args.which.base.as_deref())?;
    let gathered = rows::gather(&repository, &base, args.which.incident.as_deref(), now)?;
    let gathered = asked::asked(gathered, &repository, &base, args)?;
    let mut failure = gathered.failure(&args.which.repo);
    let Gathered { mut rows, mut findings, several, left_out, standing, .. } = gathered;
    findings.extend(keys::ending(&repository, &base, args, now)?);
    findings.extend(kustomizations::find_incomplete(&repository, &base, &rows)?);
    let roots = rows.iter().filter_map(|row| row.incident.as_ref()).map(|incident| incident.cluster.root.clone());
    let sites = Sites::build(&repository, &base, roots.collect(), args);
    let unbuilt = sites.unbuilt(&base, args);
    findings.extend(unbuilt.iter().map(|failure| Finding::warn("root-unbuildable", failure.fact.clone())));
    sites.judge(&mut rows);
    findings.extend(drift::check_additions(&rows, &standing, &sites, args));
    // A later incident goes when backups come home.
    let home: BTreeSet<ClusterId> = rows.iter().filter(|row| row.is_in_base()).filter_map(Row::came_home).collect();
    let is_home = |name: &ClusterName| ClusterName::matching_ids(&name.id()).iter().any(|id| home.contains(id));
    let is_left = |row: &Row| row.incident.as_ref().is_none_or(|incident| !is_home(&incident.cluster));
    rows.retain(|row| row.standing != Standing::TakenOut || is_left(row));
    findings.extend(sites.reverted(&mut rows));
    // What went without breaking anything is over too.
    let is_over = |row: &Row| {
        row.standing == Standing::TakenOut
            && row.reverted.is_none()
            && row.incident.as_ref().and_then(|one| sites.cluster(one)).is_some()
    };
    rows.retain(|row| args.which.incident.is_some() || !is_over(row));
    let pulls = Pulls::asked(&repository, &base, &rows, args);
    pulls.abandon(&mut rows);
    let looked = live::look(&repository.tree(&base.commit)?, &rows, &sites, args)?;
    findings.extend(looked.config_warning.clone());
    for missed in unbuilt.into_iter().take(1).chain(pulls.failure.clone()).chain(looked.failure()) {
        let is_worse = failure.as_ref().is_none_or(|known: &Failure| known.kind.exit_code() < missed.kind.exit_code());
        failure = if is_worse { Some(missed) } else { failure };
    }
    let status = Status { repository, base, args, now, several, standing, sites, pulls, looked };
    let incidents = rows.iter().map(|row| status.line(row)).collect::<anyhow::Result<Vec<_>>>()?;
    let Status { base, sites, looked, .. } = status;
    let report = StatusReport {
        base: base.name,
        commit: base.commit.id,
        live: looked.described,
        at: now.to_string(),
        incidents,
        left_out,
        findings: findings.iter().map(FindingLine::of).collect(),
    };
    Ok((report, failure, sites.notes))
}

/// What the lines are made from.
struct Status<'a> {
    repository: Repository,
    base: Base,
    args: &'a StatusArgs,
    now: Timestamp,
    /// The incidents that have several clusters.
    several: BTreeSet<String>,
    /// The incidents that the base has for each cluster, asked for or not.
    standing: BTreeMap<ClusterId, Vec<Incident>>,
    /// The clusters as the base builds them.
    sites: Sites,
    /// What the forge says.
    pulls: Pulls,
    /// What the clusters show.
    looked: Looked,
}

impl Status<'_> {
    fn line(&self, row: &Row) -> anyhow::Result<IncidentLine> {
        let incident = row.incident.as_ref();
        let context = incident.and_then(|incident| self.looked.context(incident, &self.sites));
        let args = StatusArgs { cluster: self.args.cluster.for_context(context), ..self.args.clone() };
        let opened_at = incident.and_then(|incident| incident.opened_at.parse::<Timestamp>().ok());
        let asked = incident.filter(|_| self.looked.described.is_some());
        let bounds = asked.map(|one| bounds(&self.repository, &self.base.commit, (&row.folder, one))).transpose()?;
        let mut live = incident.and_then(|incident| self.looked.line(incident, &self.sites, bounds.as_ref()));
        if let Some((incident, live)) = incident.zip(live.as_mut()).filter(|(_, live)| !live.old_backups.is_empty()) {
            live.old_backups_shown_by = Some(next::backups(&self.sites.shown(incident), &args));
        }
        let confirmed = live.as_ref().and_then(|live| live.confirmed_backup.as_deref());
        // With one cluster the incident says it all.
        let several = incident.filter(|_| self.several.contains(&row.id)).map(|incident| self.sites.shown(incident));
        let text = |pick: fn(&Incident) -> &str| incident.map(|incident| pick(incident).to_owned()).unwrap_or_default();
        let is_on = incident.and_then(|one| self.sites.cluster(one)).is_none_or(|cluster| cluster.backup.pitr.enabled);
        let state = incident.map(|incident| crate::lifecycle::IncidentState::new(incident, is_on));
        Ok(IncidentLine {
            incident: row.id.clone(),
            cluster: incident.map(|incident| self.sites.shown(incident)),
            action: incident.map(|incident| incident.action),
            standing: row.standing,
            fact: redact::text(&row.fact),
            stage: incident.map(|incident| incident.stage),
            stages: if incident.is_some_and(has_resume_stage) { 2 } else { 1 },
            cause: redact::text(&cause(incident)),
            opened_at: incident.map(|incident| incident.opened_at.clone()),
            age_seconds: opened_at.map(|at| self.now.duration_since(at).as_secs().max(0)),
            from: incident.map(|incident| incident.from.storages.clone()).unwrap_or_default(),
            endpoint: text(|incident| &incident.from.endpoint),
            to: text(|incident| &incident.to.target),
            proposed: row.proposed.as_ref().map(|proposed| self.proposed(proposed)).transpose()?,
            pull_request: self.pulls.of(&row.branch()),
            superseded_by: row.superseded_by.clone(),
            clock: incident.and_then(|incident| self.clock(row, incident)),
            next: next::suggest_command(row, state, &args, several.as_deref(), confirmed).map(Into::into),
            live,
        })
    }

    /// Returns the line of a branch that is not in the base.
    fn proposed(&self, proposed: &Proposed) -> anyhow::Result<ProposedLine> {
        let pull_request = self.pulls.of(&proposed.branch);
        Ok(ProposedLine {
            stage: proposed.stage,
            branch: proposed.branch.clone(),
            is_abandoned: proposed.left.is_some(),
            commit: proposed.tip.id.clone(),
            at: self.repository.made_at(&proposed.tip)?.to_string(),
            compare_url: self.pulls.compare_url(&proposed.branch).filter(|_| pull_request.is_none()),
            pull_request,
        })
    }

    /// Returns the clock of an incident's cluster; none if the base does not have the cluster.
    fn clock(&self, row: &Row, incident: &Incident) -> Option<ClockReport> {
        let cluster = self.sites.cluster(incident)?;
        let live = self.looked.live(cluster, row);
        let state = live.as_ref().map(|(state, _)| *state);
        let backup = state.and_then(|state| state.backup().ok()).unwrap_or_else(|| cluster.backup.clone());
        let told = self.args.clock.binlog_expire_seconds.map(BinlogExpiry::told);
        let expiry = || state.map_or(cluster.binlog_expiry, |state| BinlogExpiry::read(&state.value));
        let ClockArgs { lifecycle_days, lock_days, .. } = self.args.clock;
        let facts = ClockFacts {
            failed: if incident.action == Action::Move || incident.stage == Stage::Failback {
                &[]
            } else {
                &incident.from.storages
            },
            bucket: BucketRules { lifecycle_days, lock_days },
            replaced: replaced(row, incident, &backup, self.standing.get(&incident.cluster.group_key())),
            is_paused: cluster.is_paused,
            live: live.map(|(_, live)| live),
            ..ClockFacts::of_git(self.now, &backup, told.unwrap_or_else(expiry))
        };
        Some(ClockReport::of(&clock::read(&facts), &self.sites.shown(incident)))
    }
}

/// Returns the schedules that an incident replaced when it was merged. An earlier one of `all` incidents of the cluster may
/// have renamed them before.
fn replaced(row: &Row, incident: &Incident, backup: &Backup, all: Option<&Vec<Incident>>) -> Vec<Replaced> {
    let is_earlier =
        |other: &&Incident| other.cluster.is_same_cluster(&incident.cluster) && other.opened_at < incident.opened_at;
    let name = |was: &str| {
        let earlier = all.into_iter().flatten().filter(is_earlier).max_by(|a, b| a.opened_at.cmp(&b.opened_at));
        let moved = earlier.and_then(|earlier| earlier.schedules.iter().find(|moved| moved.was == was));
        moved.map_or(was, |moved| moved.now.as_str()).to_owned()
    };
    let moved = incident.schedules.iter().filter(|_| incident.action != Action::Rotate);
    let replaced = moved.filter_map(|moved| {
        let until = row.since?;
        let now = backup.schedule(&moved.now)?;
        let was = name(&moved.was);
        let was = Schedule { name: was, storage: moved.storage_was.clone(), ..now.clone() };
        backup.schedule(&was.name).is_none().then(|| Replaced { was, by: moved.now.clone(), until })
    });
    replaced.collect()
}

/// Returns why an incident was opened.
fn cause(incident: Option<&Incident>) -> String {
    let Some(incident) = incident else { return String::new() };
    let name = incident.cause.name.as_str();
    let reason = incident.cause.reason.as_str();
    let parts = [name, reason].into_iter().skip(usize::from(reason.contains(name)));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
}
