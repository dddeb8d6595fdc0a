//! The people who review pull requests and follow the advice of a failing run.

use std::collections::BTreeMap;

use super::estate::Estate;
use super::job::Output;
use super::repository::build;
use super::storage::BUCKET;
use crate::advance::judge::run::{PullRequest, Purpose, Review, Run};
use crate::advance::judge::truth::{BackupState, Creator, Destinations};
use crate::support::forge::fake::state::StoredPull;

/// What people do with the pull requests that a run asks them to merge.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) enum Habit {
    #[default]
    Merge,
    Forget,
    Close,
}

#[derive(Default)]
pub(super) struct Team {
    pub(super) habit: Habit,
    declined: Vec<PullRequest>,
    /// The result of each trial merge, by its two commits.
    trial_merges: BTreeMap<String, BTreeMap<String, Destinations>>,
}

impl Team {
    /// Returns what the team sees after a run.
    pub(super) fn look(&mut self, estate: &Estate, output: &Output) -> Run {
        let mut pulls = self.declined.clone();
        for pull in estate.world.open_pulls() {
            let (incident, stage) = pull.head.rsplit_once('/').unwrap();
            pulls.push(PullRequest {
                number: pull.number,
                incident: incident.to_owned(),
                purpose: match stage {
                    "protect" => Purpose::Failover,
                    "resume" => Purpose::Resume,
                    "failback" => Purpose::Failback,
                    "cleanup" => Purpose::Cleanup,
                    _ => panic!("{} has no known stage", pull.head),
                },
                review: if output.requests_merge(pull.number) {
                    Review::Requested
                } else {
                    Review::Held
                },
                changes: self
                    .trial_merges
                    .entry(
                        estate
                            .world
                            .hosted
                            .origin
                            .git(&["rev-parse", "main", &pull.head]),
                    )
                    .or_insert_with(|| try_merge(estate, &pull))
                    .clone(),
            });
        }

        Run {
            has_failed: output.code != 0,
            alarms: output.alarms(estate.git.keys()),
            pulls,
            deletions: output.deletions(),
            has_keys_for_deletions: output.has_keys_for_deletions(),
        }
    }

    /// Responds to a run. Returns what was done with a pull request, if anything.
    pub(super) fn respond(
        &mut self,
        estate: &mut Estate,
        output: &Output,
        run: &Run,
    ) -> Option<String> {
        if self.habit == Habit::Forget {
            return None;
        }
        if run.has_failed {
            delete_backups(estate, output, run);
            start_backups(estate, output);
            replace_collectors(estate, output);
            delete_gtid_caches(estate, output, run);
        }

        let is_unwanted = |pull: &PullRequest| {
            let command = format!(
                "leeward withdraw {}",
                pull.incident.trim_start_matches("leeward/")
            );
            pull.review == Review::Held && output.hints.iter().any(|(_, hint)| *hint == command)
        };
        let pull = run.open_pulls().find(|pull| {
            is_unwanted(pull) || (pull.review == Review::Requested && !pull.changes.is_empty())
        })?;
        let stored = estate
            .world
            .open_pulls()
            .into_iter()
            .find(|stored| stored.number == pull.number)?;

        if self.habit == Habit::Close || is_unwanted(pull) {
            estate.world.close(&stored);
            if is_unwanted(pull) {
                estate.world.delete_branch(&stored);
            }
            self.declined.push(PullRequest {
                review: Review::Declined,
                ..pull.clone()
            });
            return Some(format!("close {}", stored.head));
        }

        // `World::merge` moves the clock, but the operator must not miss a minute.
        let now = estate.world.now;
        estate.world.merge(&stored);
        estate.world.now = now;
        estate.read_git();
        Some(format!("merge {}", stored.head))
    }

    /// Forgets the decisions about an incident that has ended.
    pub(super) fn end_incident(&mut self) {
        self.declined.clear();
    }
}

/// Returns the clusters that a merge would change. There are none if it conflicts.
fn try_merge(estate: &Estate, pull: &StoredPull) -> BTreeMap<String, Destinations> {
    let clone = &estate.world.person;
    clone.git(&["fetch", "-q"]);
    let merge = clone.try_git(&[
        "merge",
        "--no-ff",
        "--no-commit",
        &format!("origin/{}", pull.head),
    ]);

    let mut changes = BTreeMap::new();
    if merge.status.success() {
        for (name, manifest) in build(clone, &estate.storages) {
            if manifest.object != estate.git[&name].manifest.object {
                changes.insert(name, manifest.destinations);
            }
        }
    }
    clone.git(&["reset", "-q", "--hard"]);
    changes
}

/// Starts the backups that the printed commands ask for on a named storage.
fn start_backups(estate: &mut Estate, output: &Output) {
    for (name, hint) in &output.hints {
        if let Some((_, storage)) = hint.split_once("--test-storage ")
            && let Some(cluster) = estate.live.get_mut(name)
            && cluster.jobs.iter().all(|job| job.backup.ended_at.is_some())
        {
            let job = cluster.new_job(
                &storage.into(),
                Creator::Person,
                &estate.storages,
                estate.world.now,
            );
            cluster.jobs.push(job);
        }
    }
}

/// Turns point-in-time recovery off and on again, if a hint says so.
fn replace_collectors(estate: &mut Estate, output: &Output) {
    for (name, hint) in &output.hints {
        if hint.contains("`pitr.enabled: false`")
            && let Some(cluster) = estate.live.get_mut(name)
        {
            cluster.collector = None;
        }
    }
}

/// Runs the printed deletion of a stale GTID cache. If the message asks for it, people then repeat the
/// run with `--read-secrets`.
fn delete_gtid_caches(estate: &mut Estate, output: &Output, run: &Run) {
    let command = format!("rclone deletefile :s3:{BUCKET}/");
    for (name, hint) in &output.hints {
        let Some(arguments) = hint.strip_prefix(&command) else {
            continue;
        };
        let words: Vec<&str> = arguments.split(' ').collect();
        let mut storages = estate.storages.all.iter();
        let storage = storages.find(|storage| words.contains(&storage.endpoint.as_str()));
        storage
            .expect("the command names a server")
            .delete(words[0]);

        if run.alarms[name].message.contains("`--read-secrets`") {
            let repeated = estate.run_advance_with_secrets();
            println!("people run with --read-secrets\n{}", repeated.summary);
        }
    }
}

/// Runs the printed deletions. If told to inspect the backups, people delete those that are lost or on a
/// target that the cluster has left, once they have found a newer one.
fn delete_backups(estate: &mut Estate, output: &Output, run: &Run) {
    for (name, cluster) in &mut estate.live {
        let server = cluster.manifest.destinations.backups;
        // If no script deletes anything, a person who has seen the list decides alone.
        let has_steps = run.deletions.iter().any(|(subject, _)| subject == name);
        let is_inspected = !has_steps
            && output
                .hints
                .iter()
                .any(|(subject, hint)| subject == name && hint.starts_with("leeward backups "));
        let has_replacement = cluster.jobs.last().is_some_and(|job| {
            job.backup.state == BackupState::Stored && job.backup.server == server
        });

        cluster.delete_backups(&estate.storages, |job| {
            let backup = &job.backup;
            let is_left = backup.server != server && estate.storages.get(backup.server).is_target();
            let is_obsolete = is_left || backup.state == BackupState::Lost;
            (is_inspected && has_replacement && is_obsolete)
                || run.deletions.contains(&(name.clone(), backup.name.clone()))
        });
    }
}
