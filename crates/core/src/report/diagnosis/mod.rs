//! What `leeward diagnose` says, for people, pull requests and programs. Comes after [`crate::diagnose`], whose words it
//! writes out; `plan` and `propose` read the JSON again.

mod keep;
mod text;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::clock::ClockReport;
use super::finding::FindingLine;
use super::{Report, next_step};
use crate::diagnose::{
    Cause, Cite, Confidence, Contradiction, Diagnosis, Evidence, Going, Good, Mismatch, Observed, PlaceSeen, Remedy,
    Side, Since, Site, Suspect,
};
use crate::model::live::Reason;
use crate::suggestion::Hint;

/// What to do if no other S3 storage is known.
const BUFFERED: &str = "move backups to volumes, because no other S3 storage is known; point-in-time recovery stays off until \
                        backups are on S3 again";
/// What to do if the logs blame a storage that works from here.
const DOUBTFUL: &str = "let one backup run and read its log: if it succeeds, the storage works again; if it fails, only the \
                        cluster cannot use the storage";
/// What to do if only a client outside of the cluster saw a problem, which has other explanations.
const TOO_LITTLE: &str = "check scheme, host and port of the endpoint, and any proxy in front of it; no backup logged the \
                          problem, only another client, which is not enough to move backups";
/// What to do if a key was refused that backups may not use.
const OTHER_KEY: &str = "try the key that backups use: the refused one may be another";
/// What to do if a signature was refused and nobody tried the key.
const SIGNED: &str = "try the key from here, without a proxy in front of the storage: if it works, the proxy changes the \
                      requests; if it is refused, give backups the secret key that belongs to the access key";
/// What to know if nothing is wrong and no write was tried.
const UNWRITTEN: &str = "no write was tried, and a full storage can still be read";

/// What `diagnose` says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiagnosisReport {
    /// The cause that leads.
    #[serde(flatten)]
    pub leading: SuspectLine,
    /// On which side it lies.
    pub side: Side,
    /// The clusters and storages in question, as far as they are known.
    #[serde(default)]
    pub subject: SubjectLine,
    /// What has to be done.
    pub calls_for: Remedy,
    /// What that means, in a sentence.
    pub advice: String,
    /// Other possible causes, the likeliest first.
    pub others: Vec<SuspectLine>,
    /// Problems that are over, as far as the evidence shows.
    pub over: Vec<SuspectLine>,
    /// The contradiction between the pods' logs and the probe from here.
    #[serde(default)]
    pub contradiction: Option<ContradictionLine>,
    /// What the probes from here found, which may differ from what the pods see.
    #[serde(default)]
    pub places: Vec<PlaceSeen>,
    /// Whether backups can move to the storage that was probed, if that was asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<TargetLine>,
    /// Notes for reading this.
    pub notes: Vec<String>,
    /// What the cluster's objects show, if the cluster was read.
    #[serde(default)]
    pub site: Option<SiteReport>,
    /// Failures of other storages of the cluster, the most certain first.
    #[serde(default)]
    pub elsewhere: Vec<ElsewhereLine>,
    /// How much time is left, for each cluster that was read.
    #[serde(default)]
    pub clock: Vec<ClockReport>,
    /// The logs that were read.
    pub looked_at: Vec<SourceLine>,
    /// What to type next, if anything has to be done.
    #[serde(flatten, serialize_with = "next_step::serialize", deserialize_with = "next_step::deserialize")]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// Whether backups can move to a storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TargetLine {
    /// Whether everything that backups, retention and the binlog collector do was allowed and worked.
    pub works: bool,
    /// The region to write into the storage.
    pub region: String,
}

/// What a diagnosis is about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SubjectLine {
    /// The clusters: `[ROOT:][NAMESPACE/]NAME`; empty if not known.
    pub clusters: Vec<String>,
    /// The storages on the same endpoint, the failing one first; empty if not known.
    pub storages: Vec<String>,
}

/// A cause that evidence names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SuspectLine {
    /// The cause.
    pub cause: Cause,
    /// How sure.
    pub confidence: Confidence,
    /// The cause in a sentence.
    pub claim: String,
    /// The endpoint that the evidence names: host and port.
    pub endpoint: Option<String>,
    /// The operations of S3 that the evidence names.
    pub operations: Vec<String>,
    /// The lines that say it best.
    pub evidence: Vec<Cite>,
    /// How many lines say it.
    pub lines: u64,
}

/// That the logs and the probe do not fit together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ContradictionLine {
    #[serde(flatten)]
    pub found: Contradiction,
    /// What that means, in a sentence.
    pub says: String,
}

/// What surrounds the cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SiteReport {
    /// The cluster: `namespace/name`.
    pub cluster: String,
    /// When its objects were read.
    pub at: Timestamp,
    /// What was read of them: `3 Backups, 2 Jobs`.
    pub objects: String,
    /// The storages on the same endpoint, the failing one first.
    pub storages: Vec<String>,
    /// The endpoint that they share, if it is known: host and port.
    pub endpoint: Option<String>,
    /// Since when backups fail there.
    pub since: Option<Since>,
    /// The last good backup there.
    pub last_good: Option<Good>,
    /// The Backups there that are being deleted with their data.
    pub being_deleted: Vec<Going>,
    /// The commands that keep that data.
    pub keep_commands: Vec<String>,
    /// What else keeps backups from succeeding, and what has to be known when reading this.
    pub findings: Vec<FindingLine>,
    /// What is not at fault, as far as the objects tell.
    pub not: Vec<String>,
    /// What could not be seen.
    pub unseen: Vec<UnseenLine>,
}

/// Something that could not be seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnseenLine {
    /// What.
    pub what: String,
    /// Why it could not be read.
    pub reason: Reason,
    /// Why.
    pub fact: String,
    /// What solves it.
    pub hint: Option<Hint>,
}

/// What fails at another place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ElsewhereLine {
    /// The storages there.
    pub storages: Vec<String>,
    /// The cause that leads there.
    pub suspect: SuspectLine,
}

/// Something that was looked at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SourceLine {
    /// What it is called.
    pub name: String,
    /// How many lines it has.
    pub lines: u64,
}

impl DiagnosisReport {
    /// Returns the report of a diagnosis.
    pub fn of(diagnosis: &Diagnosis, evidence: &Evidence, next: Option<Hint>) -> Self {
        let leading = &diagnosis.leading;
        let cause = leading.cause;
        let is_doubtful = diagnosis.contradiction.is_some_and(|found| found.kind == Mismatch::OnlyTheLogs);
        let is_unwritten = cause == Cause::Healthy && leading.confidence == Confidence::Possible;
        let (calls_for, advice) = match cause.remedy() {
            _ if is_doubtful => (Remedy::LookFurther, DOUBTFUL),
            Remedy::Failover if leading.is_only_possible_from_here() => (Remedy::LookFurther, TOO_LITTLE),
            Remedy::Rotate if leading.may_be_a_proxy() => (Remedy::LookFurther, SIGNED),
            Remedy::Rotate if leading.is_only_possible_from_here() => (Remedy::LookFurther, OTHER_KEY),
            remedy if is_unwritten => (remedy, UNWRITTEN),
            remedy => (remedy, cause.advice()),
        };
        let lines = |suspects: &[Suspect]| suspects.iter().map(SuspectLine::of).collect();
        let mut line = SuspectLine::of(leading);
        let site = diagnosis.site.as_ref();
        let storage = evidence.storage.as_ref().or(site.and_then(|site| site.storages.first()));
        if let (Some(site), Some(storage), Side::Storage) = (site, storage, cause.side()) {
            let named = format!("storage `{storage}` of {} ", site.cluster);
            line.claim = line.claim.replacen("the storage ", &named, 1);
        }
        Self {
            leading: line,
            side: cause.side(),
            subject: SubjectLine::default(),
            calls_for,
            advice: advice.to_owned(),
            others: lines(&diagnosis.others),
            over: lines(&diagnosis.over),
            contradiction: diagnosis.contradiction.map(|found| ContradictionLine { says: found.says(), found }),
            places: diagnosis.places.clone(),
            target: None,
            notes: diagnosis.notes.clone(),
            site: site.zip(evidence.observed.as_ref()).map(|(site, observed)| SiteReport::of(site, observed)),
            elsewhere: diagnosis
                .elsewhere
                .iter()
                .map(|one| ElsewhereLine { storages: one.storages.clone(), suspect: SuspectLine::of(&one.suspect) })
                .collect(),
            clock: Vec::new(),
            looked_at: evidence
                .logs
                .iter()
                .map(|log| SourceLine { name: log.name.clone(), lines: log.lines })
                .collect(),
            next,
        }
    }

    /// Adds the clusters and storages in question: the named storage, then those that the cluster has on the same endpoint.
    pub fn about(&mut self, clusters: &[String], storage: Option<&String>) {
        let mut storages: Vec<String> = storage.into_iter().cloned().collect();
        let of_place = self.site.iter().flat_map(|site| &site.storages);
        storages.extend(of_place.filter(|name| Some(*name) != storage).cloned());
        self.subject = SubjectLine { clusters: clusters.to_vec(), storages };
    }

    /// Says whether backups can move to the storage that was probed. Nothing moves away from one that does not work.
    pub fn judge(&mut self, region: String) {
        if matches!(self.calls_for, Remedy::Failover | Remedy::Buffer) {
            self.calls_for = Remedy::FixWiring;
            "repair this storage, or choose another one".clone_into(&mut self.advice);
        }
        self.target = Some(TargetLine { works: self.leading.cause == Cause::Healthy, region });
    }

    /// Says that backups have left the place that fails: nothing is moved away from there again.
    pub fn leave(&mut self, fact: String, next: String) {
        if self.calls_for.action().is_some() {
            (self.calls_for, self.advice, self.next) = (Remedy::LookFurther, fact, Some(next.into()));
        }
    }

    /// Adapts the remedy to the targets of this repository, and adds what a person has to choose.
    pub fn adapt(&mut self, remedy: Option<Remedy>, notes: Vec<String>) {
        if let Some(remedy) = remedy.filter(|_| self.calls_for == Remedy::Failover) {
            self.calls_for = remedy;
            BUFFERED.clone_into(&mut self.advice);
        }
        self.notes.extend(notes);
    }
}

impl SuspectLine {
    fn of(suspect: &Suspect) -> Self {
        let mut evidence: Vec<Cite> = Vec::new();
        for cite in &suspect.cites {
            // A line that two rows match is one line.
            if !evidence.iter().any(|known| (known.at(), &known.text) == (cite.at(), &cite.text)) {
                evidence.push(cite.clone());
            }
        }
        Self {
            cause: suspect.cause,
            confidence: suspect.confidence,
            claim: suspect.cause.claim().to_owned(),
            endpoint: suspect.endpoint.clone(),
            operations: suspect.operations.clone(),
            lines: suspect.count.saturating_sub((suspect.cites.len() - evidence.len()) as u64),
            evidence,
        }
    }
}

impl SiteReport {
    fn of(site: &Site, observed: &Observed) -> Self {
        let counts = [
            (observed.backups.len(), "Backup"),
            (observed.jobs.len(), "Job"),
            (observed.pods.len() + observed.collectors.len() + observed.operators.len(), "pod"),
            (observed.events.len(), "warning"),
        ];
        let objects = counts.map(|(count, word)| format!("{count} {word}{}", if count == 1 { "" } else { "s" }));
        let unseen = |one: &crate::diagnose::Unseen| UnseenLine {
            what: one.what.clone(),
            reason: one.trouble.reason,
            fact: one.trouble.fact.clone(),
            hint: one.trouble.hint.clone(),
        };
        Self {
            cluster: site.cluster.clone(),
            at: observed.at,
            objects: objects.join(", "),
            storages: site.storages.clone(),
            endpoint: site.endpoint.clone(),
            since: site.since.clone(),
            last_good: site.last_good.clone(),
            being_deleted: site.going.clone(),
            keep_commands: keep::commands(&site.namespace, &site.going),
            findings: site.findings.iter().map(FindingLine::of).collect(),
            not: site.cleared.clone(),
            unseen: site.unseen.iter().map(unseen).collect(),
        }
    }
}

impl Report for DiagnosisReport {
    const KIND: &'static str = "Diagnosis";

    fn heading(&self) -> String {
        self.leading.cause.name().to_owned()
    }

    fn text(&self, with_details: bool) -> String {
        text::diagnosis(self, with_details)
    }
}
