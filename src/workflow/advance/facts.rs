//! Reads the facts that the controller asks for, until it can decide for every cluster.

use leeward_core::advance::Reason;
use leeward_core::advance::controller::{
    Commands as _, Decision, Diagnosed, DiagnosisRef, Fact, PullRequests, Request, Run, decide,
};
use leeward_core::model::backup::Storage;
use leeward_core::suggestion::Subcommand;

use super::failures::report_error;
use super::observer::Observer;
use super::settled_specs::read_settled_specs;
use super::subject::Subject;
use super::{destinations, probes, restores, stored_data, targets, verification, workloads};
use crate::workflow::diagnose::ClusterDiagnosis;
use crate::workflow::shared::probes::{map_by_server, partition_by_server};

/// Adds `subjects` to the run, and returns their decisions and the pull requests of the whole run.
pub(super) fn read_and_decide<'a>(
    observer: &mut Observer<'a>,
    subjects: &'a [Subject<'a>],
) -> (Vec<Decision>, PullRequests) {
    let first = observer.clusters.len();
    observer.subjects.extend(subjects);
    observer
        .clusters
        .extend(subjects.iter().map(Subject::to_observed));
    probes::probe_storages(observer, first);

    let run = Run {
        now: observer.snapshot.now,
        config: observer.snapshot.config(),
        reads_secrets: observer.snapshot.reads_secrets(),
        orphans: &observer.snapshot.list_orphans(),
    };
    loop {
        match decide(&run, &Vec::from_iter(&observer.clusters)) {
            Ok((mut decisions, pulls)) => return (decisions.split_off(first), pulls),
            Err(requests) => observer.read(requests),
        }
    }
}

impl Observer<'_> {
    fn read(&mut self, requests: Vec<Request>) {
        let mut stages = Vec::new();
        let mut diagnoses = Vec::new();
        let mut buckets = Vec::new();
        let mut settings = Vec::new();
        let mut restored = Vec::new();
        let mut jobs = Vec::new();
        let mut collectors = Vec::new();
        let mut queries = Vec::new();
        let mut branches = Vec::new();

        for Request { cluster, fact } in requests {
            let facts = &mut self.clusters[cluster].facts;
            let subject = self.subjects[cluster];
            match fact {
                Fact::Verification(incident) => stages.push((cluster, incident)),
                Fact::Diagnosis(storage) => diagnoses.push(DiagnosisRef { cluster, storage }),
                Fact::StoredData(backup) => buckets.push((cluster, backup)),
                Fact::Restores => restored.push(cluster),
                Fact::BackupJobs => jobs.push(cluster),
                Fact::CollectorEndpoint => collectors.push(cluster),
                Fact::SettledSpec => settings.push(cluster),
                Fact::Targets(query) => queries.push((cluster, query)),
                Fact::Destination(incident) => branches.push((cluster, incident)),
                Fact::ClosedRescues { storage, since } => {
                    let found = self.rejections.list_closed_rescues(&storage, since);
                    let found = found.map_err(|error| {
                        let command = subject.fail_over(&storage, &[&subject.cluster.id]);
                        let progress = report_error(&error, &command);
                        if progress.reason == Reason::RequestFailed {
                            self.forge_error = Some(error);
                        }
                        progress
                    });
                    facts.closed_rescues.insert((storage, since), found);
                }
                Fact::StageRejection { incident, stage } => {
                    let found = self
                        .rejections
                        .find_stage(subject.cluster, &incident, stage);
                    let found = found
                        .map_err(|error| report_error(&error, &subject.propose(&incident, stage)));
                    facts
                        .stage_rejections
                        .insert((incident, stage.as_str()), found);
                }
            }
        }

        verification::verify_stages(self, stages);
        restores::list_restores(self, restored);
        workloads::read_backup_jobs(self, &jobs);
        workloads::read_collector_endpoints(self, &collectors);
        self.diagnose(diagnoses);
        stored_data::read_buckets(self, &buckets);
        self.read_settled_specs(&settings);
        targets::rehearse_and_probe(self, queries);
        destinations::test_branches(self, branches);
    }

    /// Runs the requested diagnoses. If some involve a server that has not been diagnosed yet, runs
    /// only the first one for each server, because its result may also explain the other clusters.
    /// The controller asks again for the diagnoses that it still needs.
    fn diagnose(&mut self, jobs: Vec<DiagnosisRef>) {
        let subjects = &self.subjects;
        let storages = |job: &DiagnosisRef| subjects[job.cluster].cluster.backup.storages.values();
        let (mut first, rest) = partition_by_server(jobs, storages);
        let is_new = |job: &DiagnosisRef| {
            storages(job).any(|storage| !self.diagnosed_servers.contains(&storage.endpoint()))
        };
        if !first.iter().any(is_new) {
            first.extend(rest);
        }

        let snapshot = self.snapshot;
        let diagnoses: Vec<ClusterDiagnosis<'_>> = first
            .iter()
            .map(|job| ClusterDiagnosis {
                cluster: subjects[job.cluster].cluster,
                access: subjects[job.cluster].access.clone(),
                storage: job.storage.clone(),
                reads_secrets: snapshot.reads_secrets(),
                may_write: snapshot.may_write_probe(),
                timeout: snapshot.request.build.timeout,
                repository: &snapshot.fetched,
            })
            .collect();
        let (shared, now) = (&self.shared, snapshot.now);
        let reports = map_by_server(
            &diagnoses,
            |diagnosis| diagnosis.cluster.backup.storages.values(),
            |diagnosis| diagnosis.run(shared, now),
        );

        for (job, report) in first.into_iter().zip(reports) {
            let subject = subjects[job.cluster];
            let endpoints = storages(&job).map(Storage::endpoint);
            self.diagnosed_servers.extend(endpoints);

            let diagnosed = match &report {
                Ok(report) => Ok(Diagnosed::from_report(
                    report,
                    &subject.cluster.backup,
                    snapshot.may_write_probe(),
                )),
                Err(error) => Err(report_error(error, &subject.diagnose())),
            };
            let facts = &mut self.clusters[job.cluster].facts;
            facts.diagnoses.insert(job.storage.clone(), diagnosed);
            self.diagnoses.extend(report.map(|report| (job, report)));
        }
    }

    fn read_settled_specs(&mut self, clusters: &[usize]) {
        if clusters.is_empty() {
            return;
        }
        let declared: Vec<_> = clusters
            .iter()
            .map(|&index| self.subjects[index].cluster)
            .collect();
        let specs = read_settled_specs(self.snapshot, &declared);
        let status = self.snapshot.command(Subcommand::Status);

        for &index in clusters {
            let cluster = &mut self.clusters[index];
            cluster.facts.settled_spec = Some(match &specs {
                Ok(specs) => Ok(specs.get(cluster.id).cloned()),
                Err(error) => Err(report_error(error, &status)),
            });
        }
    }
}
