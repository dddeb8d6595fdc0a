//! Whether a saved verdict or a Backup proves that a full backup succeeded on the new storage. Point-in-time recovery stays
//! off until then. A verdict counts only for its own incident, cluster, storage and state of the change, and only if
//! `verify` itself found it enough.

use jiff::{SignedDuration, Timestamp};

use super::bounds::{Bounds, change};
use super::incident::one_line;
use crate::git::{Base, Repository};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, FoundIncident, Incident, Stage};
use crate::model::observed::BackupObject;
use crate::plan::Proof;
use crate::report::{BackupLine, VerdictReport, lasting};
use crate::verify::{self, CheckName, MissingCheck, Outcome};

/// How far the clock of whoever made a verdict may be from this one.
const SKEW: SignedDuration = SignedDuration::from_mins(5);

/// What has to be proved for a cluster.
pub(super) struct Claim<'a> {
    /// The stage that needs the proof.
    pub(super) stage: Stage,
    /// The repository.
    pub(super) repository: &'a Repository,
    /// The base.
    pub(super) base: &'a Base,
    /// The incident as the base has it.
    pub(super) standing: &'a FoundIncident,
    /// The cluster as the base has it.
    pub(super) cluster: &'a Cluster,
    /// What tells the backups that prove it.
    pub(super) bounds: Bounds,
    /// Now.
    pub(super) now: Timestamp,
}

impl Claim<'_> {
    /// Returns what verdicts prove.
    ///
    /// # Errors
    /// Fails where git cannot be read.
    pub(super) fn by_verdict(
        &self,
        verdicts: &[(String, VerdictReport)],
        named: Option<&str>,
    ) -> anyhow::Result<Proof> {
        let name = &self.incident().cluster;
        let is_own = |(_, verdict): &&(String, VerdictReport)| {
            let cluster = &verdict.cluster;
            cluster.root == name.root && cluster.name == name.name && cluster.namespace == self.namespace()
        };
        let Some((file, verdict)) = verdicts.iter().find(is_own) else {
            return Ok(refuted(format!("no verdict is for `{}`", name.shown())));
        };
        let says = |what: String| refuted(format!("verdict `{file}` {what}"));
        if let Some(why) = self.of_something_else(verdict).or_else(|| short(verdict)) {
            return Ok(says(why));
        }
        let Some(backup) = verdict.backup.as_ref().filter(|backup| backup.state == "Succeeded") else {
            return Ok(says("names no successful Backup".to_owned()));
        };
        if let Some(other) = named.filter(|name| *name != backup.name) {
            return Ok(says(format!("is for Backup `{}`, not for `{other}`", backup.name)));
        }
        if let Some(why) = self.elsewhere(backup) {
            return Ok(says(format!("is for Backup `{}`, which {why}", backup.name)));
        }
        let ended = backup.completed.as_ref().and_then(|at| at.parse().ok());
        let outlived = self.outlived(ended).map(|why| format!("is for Backup `{}`, which {why}", backup.name));
        Ok(match self.outdated(verdict)?.or(outlived) {
            Some(why) => says(why),
            None => {
                Proof::Verdict { backup: backup.name.clone(), storage: backup.storage.clone(), at: verdict.at.clone() }
            }
        })
    }

    /// Says what else than this incident, stage and time a verdict is of.
    fn of_something_else(&self, verdict: &VerdictReport) -> Option<String> {
        let incident = self.incident();
        if verdict.incident != incident.id || verdict.opened_at != incident.opened_at {
            let id = one_line(&verdict.incident);
            let opened_at = one_line(&verdict.opened_at);
            let own = format!("`{}` ({})", incident.id, incident.opened_at);
            return Some(format!("is for incident `{id}` ({opened_at}), not for {own}"));
        }
        if self.stage == Stage::Resume && verdict.stage != Stage::Protect {
            return Some(format!("is for stage {}, not for protect", verdict.stage.word()));
        }
        let at: Timestamp = verdict.at.parse().ok()?;
        if at > self.now.saturating_add(SKEW).unwrap_or(self.now) {
            return Some(format!("is dated {at}, which is in the future"));
        }
        let opened_at: Timestamp = incident.opened_at.parse().ok()?;
        (at < opened_at.saturating_sub(SKEW).unwrap_or(opened_at))
            .then(|| format!("is dated {at}, before the incident was opened ({opened_at})"))
    }

    /// Says why a verdict is of another state of the change than the base has: backups went elsewhere then, or with other
    /// keys. One that does not name the change is told by its commit.
    fn outdated(&self, verdict: &VerdictReport) -> anyhow::Result<Option<String>> {
        let commit = one_line(&verdict.commit);
        let known = self.repository.commit_by_id(&verdict.commit);
        let short = known.as_ref().map_or(commit.as_str(), |commit| commit.short());
        let change = match (&verdict.change, &known) {
            (Some(change), _) => change.clone(),
            (None, None) => return Ok(Some(format!("is for commit `{short}`, which this repository does not have"))),
            (None, Some(commit)) if !self.repository.is_ancestor(commit, &self.base.commit)? => {
                return Ok(Some(format!("is for commit `{short}`, which is not in `{}`", self.base.name)));
            }
            (None, Some(commit)) => {
                change(&self.repository.tree(commit)?, (&self.standing.folder, self.incident().action))?
            }
        };
        let fact = format!("is for commit `{short}`: the storages or their keys changed since then");
        Ok((change != self.bounds.change).then_some(fact))
    }

    /// Returns what the Backups of the cluster prove: the newest that counts, or the one that a flag names.
    pub(super) fn by_backups(&self, backups: &[BackupObject], named: Option<&str>) -> Proof {
        let homes = self.homes();
        let proof = verify::Proof {
            incident: &self.incident().id,
            cluster: &self.cluster.id.name,
            storages: &homes,
            since: self.bounds.since,
            change: &self.bounds.change,
            home: &self.cluster.backup,
        };
        let seen =
            |backup: &BackupObject| Proof::Seen { backup: backup.meta.name.clone(), storage: backup.storage.clone() };
        if let Some(name) = named {
            return match backups.iter().find(|backup| backup.meta.name == name) {
                None => refuted(format!("the cluster has no Backup `{name}` for `{}`", self.cluster.id.name)),
                Some(backup) => match proof.fault(backup) {
                    Some(why) => refuted(format!("Backup `{name}` does not count: it {why}")),
                    None => match self.outlived(backup.meta.created) {
                        Some(why) => refuted(format!("Backup `{name}` does not count: it {why}")),
                        None => seen(backup),
                    },
                },
            };
        }
        let good = backups.iter().filter(|backup| proof.is_given_by(backup));
        if let Some(backup) = good.max_by(|a, b| (a.meta.created, &a.meta.name).cmp(&(b.meta.created, &b.meta.name))) {
            let outlived = self.outlived(backup.meta.created);
            return outlived.map_or_else(|| seen(backup), |why| refuted(format!("the newest backup there {why}")));
        }
        let since = self.bounds.since.map_or_else(|| self.incident().opened_at.clone(), |since| since.to_string());
        let on = homes.join("`, `");
        refuted(format!("no Backup succeeded on `{on}` since the change was merged at {since}"))
    }

    /// Says why the Backup of a verdict is not at the new place: volumes hold no binlogs and prove no bucket.
    fn elsewhere(&self, backup: &BackupLine) -> Option<String> {
        let BackupLine { storage, destination, .. } = backup;
        let homes = self.homes();
        if !homes.contains(storage) {
            return Some(format!("is on `{}`, not on `{}`", one_line(storage), homes.join("`, `")));
        }
        let known = self.cluster.backup.storages.get(storage).filter(|storage| Storage::kind(storage) == "s3");
        if let Some(known) = known.filter(|_| destination.starts_with("s3://")) {
            return verify::elsewhere(destination, None, known).map(|why| one_line(&why));
        }
        let destination = one_line(destination);
        Some(format!("is at `{destination}`: only a backup on S3 proves a storage for binlogs"))
    }

    /// Says that a backup is too old for a planned move: binlogs of the nodes begin the new place, and a restore skips what is
    /// missing between the two without an error (docs/operator.md 12.4). Half of the expiry is left for the merge.
    fn outlived(&self, at: Option<Timestamp>) -> Option<String> {
        let is_asked = self.incident().action == Action::Move && self.incident().moves_binlogs();
        let kept = self.cluster.binlog_expiry.seconds.filter(|_| is_asked)?;
        let age = self.now.duration_since(at?).as_secs();
        let kept = kept.cast_signed();
        (age > kept / 2)
            .then(|| format!("is {} old, and the nodes purge binlogs after {}", lasting(age), lasting(kept)))
    }

    /// Returns the storages that a backup proves.
    fn homes(&self) -> Vec<String> {
        if self.stage == Stage::Failback {
            return self.incident().old_homes();
        }
        let to = &self.incident().to;
        if to.storages.is_empty() { vec![to.binlogs.clone()] } else { to.storages.clone() }
    }

    /// Returns the incident.
    fn incident(&self) -> &Incident {
        &self.standing.incident
    }

    /// Returns the namespace of the cluster.
    fn namespace(&self) -> &str {
        let own = Some(self.incident().cluster.namespace.as_str()).filter(|namespace| !namespace.is_empty());
        own.or(self.cluster.id.namespace.as_deref()).unwrap_or_default()
    }
}

/// Says what a verdict is short of: what `verify` itself calls enough for the next stage, and that it adds up.
fn short(verdict: &VerdictReport) -> Option<String> {
    let checks: Vec<(CheckName, Outcome)> = verdict.checks.iter().map(|check| (check.name, check.outcome)).collect();
    let fact = |name: CheckName| {
        let check = verdict.checks.iter().find(|check| check.name == name && check.outcome != Outcome::Passed);
        check.map(|check| one_line(&check.fact)).unwrap_or_default()
    };
    match verify::missing_for_resume(&checks) {
        Some(MissingCheck::Missing(name)) => Some(format!("does not have check `{}`", name.word())),
        Some(MissingCheck::Says(name, outcome)) => {
            let word = name.word();
            let fact = fact(name);
            Some(match outcome {
                Outcome::Failed => format!("says that check `{word}` failed: {fact}"),
                Outcome::Waiting => format!("says that check `{word}` was still waiting: {fact}"),
                Outcome::CannotTell | Outcome::Passed => format!("could not tell check `{word}`: {fact}"),
            })
        }
        None => {
            let worst = checks.iter().map(|(_, outcome)| *outcome).max()?;
            let said = verdict.verdict;
            let worst = worst;
            (said != worst).then(|| format!("says `{}`, but its checks say `{}`", said.word(), worst.word()))
        }
    }
}

/// Returns that somebody looked, and nothing is proved.
pub(super) fn refuted(fact: String) -> Proof {
    Proof::Refuted { fact }
}
