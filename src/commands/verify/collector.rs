//! The collector of binlogs: its Deployment, and the newest of its pods, which is judged by what runs now. Must never take a
//! pod that is on its way out, or the end of a run that is long over, for the collector.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::Run;
use super::live::Reader;
use super::memory::{Look, Memory, Seen};
use super::pods;
use crate::kubernetes::Run as LogRun;
use crate::model::backup::Storage;
use crate::model::incident::{Action, Stage};
use crate::model::live::{Reading, Reason, Trouble};
use crate::model::observed::{BackupObject, BackupState, ContainerState, Meta, PodState};
use crate::model::version::Quirk;
use crate::s3::Stored;
use crate::verify::{self, Check, CheckName, Collector, FailingPod, Ill, Newest, Outcome, STAYS, Wanted};

/// The container that collects.
const CONTAINER: &str = "pitr";

impl Run<'_> {
    /// Adds what the collector of binlogs says; returns since when it is there.
    pub(super) fn collector(
        &self,
        reader: &mut Reader<'_>,
        grace: Option<Timestamp>,
        memory: &mut Memory,
        look: &mut Look,
    ) -> Option<Timestamp> {
        let backup = &self.site.cluster.backup;
        let wanted = match backup.pitr_on().map(|name| backup.storages.get(name)) {
            None => Wanted::Gone,
            Some(Some(storage)) => Wanted::Runs(storage),
            // A storage that is missing is what the operator says.
            Some(None) => return None,
        };
        let name = format!("{}-pitr", self.site.cluster.id.name);
        let id = self.id(("apps", "v1", "Deployment"), &name);
        let seen = match (reader.one(&id), wanted) {
            (Reading::Found(found), Wanted::Runs(_)) => {
                Collector::There(found, self.newest(found, grace, memory, look))
            }
            (Reading::Found(found), Wanted::Gone) => Collector::There(found, Newest::None),
            (Reading::Absent(_), _) => Collector::Absent,
            (Reading::Unread(trouble), _) => Collector::Unread(trouble),
        };
        let check = verify::collector(&name, wanted, &seen);
        look.verdict.add(match wanted {
            Wanted::Runs(storage) if check.outcome == Outcome::Passed => self.reaching(check, storage, memory),
            _ => check,
        });
        look.watch(&id, &reader.live);
        reader.one(&id).found().and_then(|found| Meta::read(found).created)
    }

    /// Adds whether the binlogs of a planned move begin before a backup at the new place: a restore skips what is missing
    /// between the two without an error (docs/operator.md 12.4).
    fn reaching(&self, check: Check, storage: &Storage, memory: &Memory) -> Check {
        if self.proposal.standing.incident.action != Action::Move || self.proposal.stage != Stage::Resume {
            return check;
        }
        let (_, prefix) = storage.bucket_and_prefix();
        let start = format!("{prefix}{}binlog_", if prefix.is_empty() { "" } else { "/" });
        let open = |why: &str| {
            let fact = format!("{}; not checked: whether its binlogs reach back to a backup: {why}", check.fact);
            Check { fact, ..check.clone() }
        };
        let objects = match self.listed_objects(storage, &start) {
            Ok(objects) => objects,
            Err(trouble) => return Check { hint: trouble.hint, ..open(&trouble.fact) },
        };
        // `binlog_<seconds of the first event>_<number>_<digest>`
        let begins = |object: &Stored| object.key.strip_prefix(&start)?.split('_').next()?.parse::<i64>().ok();
        let Some(first) = objects.iter().filter_map(begins).min() else { return open("none is there yet") };
        let proof = self.proof();
        let is_reached = |backup: &BackupObject| {
            let is_good = backup.state == BackupState::Succeeded && backup.meta.deleted.is_none();
            is_good && proof.is_there(backup) && backup.meta.created.is_some_and(|at| at.as_second() >= first)
        };
        if memory.backups.iter().flatten().any(is_reached) {
            return check;
        }
        let since = Timestamp::from_second(first).unwrap_or(self.now);
        let fact = format!(
            "binlogs on `{}` begin at {since}, after every backup there: no restore can use them",
            storage.name
        );
        Check::failed(CheckName::Collector, fact).hint("leeward verify --test-backup")
    }

    /// Returns the newest pod of a Deployment; while it starts, nothing that is wrong with it is sure.
    fn newest(&self, deployment: &Value, grace: Option<Timestamp>, memory: &mut Memory, look: &mut Look) -> Newest {
        let pods = match pods::listed(&self.cluster, &self.site.namespace, &self.selector(deployment)) {
            Ok(pods) => pods,
            Err(trouble) => {
                look.broke(&trouble);
                return Newest::Unread(trouble);
            }
        };
        let Some(pod) = pods.iter().find(|pod| pod.meta.deleted.is_none()) else { return Newest::None };
        let is_over = grace.is_none_or(|grace| self.now >= grace);
        let ill =
            |ill: FailingPod| Ill { fact: format!("pod {}: {}", ill.pod, ill.fact), is_sure: ill.is_sure && is_over };
        let running = pod.containers.iter().find(|state| state.name == CONTAINER && state.is_running);
        let Some(running) = running.filter(|_| pod.phase == "Running") else {
            return Newest::Down(pods::ill(&self.cluster, pod, CONTAINER).map(ill));
        };
        let age = self.age(pod, running, memory);
        let has_died = running.ended.as_ref().is_some_and(|(code, _)| *code != 0);
        let before = (has_died && age < STAYS).then(|| ill(pods::before(&self.cluster, pod, CONTAINER)));
        let answered = if age < STAYS { Ok(false) } else { self.has_answer(pod, look) };
        Newest::Up { age, before, answered }
    }

    /// Returns whether the storage of a collector answered it.
    fn has_answer(&self, pod: &PodState, look: &mut Look) -> Result<bool, Trouble> {
        if self.site.rules.has(Quirk::CollectsBlindly) {
            let fact = "up to crVersion 1.13, it does not say whether its storage answers";
            return Err(Trouble::new(Reason::NotModelled, fact));
        }
        let log = pods::log(&self.cluster, pod, CONTAINER, LogRun::Current);
        log.map(|log| verify::has_answer(&log)).inspect_err(|trouble| look.broke(trouble))
    }

    /// Returns how long a container runs: as its node says, or since this run saw it, where that is longer. The clock of the
    /// node may be ahead.
    fn age(&self, pod: &PodState, state: &ContainerState, memory: &mut Memory) -> SignedDuration {
        let run = (pod.meta.name.clone(), state.restarts);
        let known = memory.collector.take().filter(|seen| seen.run == run);
        let seen = memory.collector.insert(known.unwrap_or(Seen { run, at: self.now }));
        let said = state.started_at.or(state.ended_at).map(|at| self.now.duration_since(at)).unwrap_or_default();
        said.max(self.now.duration_since(seen.at))
    }

    /// Returns the labels of the pods of a Deployment: as it says, else as the operator sets them.
    fn selector(&self, deployment: &Value) -> String {
        let labels = deployment.pointer("/spec/selector/matchLabels").and_then(Value::as_object);
        let pairs =
            labels.into_iter().flatten().filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)));
        let pairs: Vec<String> = pairs.collect();
        if pairs.is_empty() {
            let name = &self.site.cluster.id.name;
            return format!("app.kubernetes.io/component=pitr,app.kubernetes.io/instance={name}");
        }
        pairs.join(",")
    }
}
