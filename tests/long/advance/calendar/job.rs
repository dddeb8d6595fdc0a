//! Runs the program once, as a scheduled job does.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::Value;

use super::estate::{AccessFault, Estate};
use crate::advance::judge::run::Alarm;
use crate::support::forge::fake::responses::error_response;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::git_http;
use crate::support::kube_api::object_path;
use crate::support::repo::{LEEWARD, Run, env_var};

/// The parts of a run's output that people act on.
pub(super) struct Output {
    pub(super) code: i32,
    /// Each printed command or instruction, with its cluster.
    pub(super) hints: Vec<(String, String)>,
    /// The error of a run that has ended without a report.
    error: String,
    /// The advice for a forge that cannot be read, which a report gives once for all clusters.
    forge_hint: String,
    /// The report in short, for the log only.
    pub(super) summary: String,
    /// The deletion script that each hint of a failed run prints, with its cluster.
    scripts: Vec<(String, String)>,
    entries: Vec<Value>,
}

impl Output {
    fn parse(run: Run) -> Self {
        let document: Value = serde_json::from_str(&run.stdout).unwrap_or_default();
        let report = document.get("report").unwrap_or(&document);
        let entries = report["clusters"].as_array().cloned().unwrap_or_default();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();

        let mut hints = Vec::new();
        let mut lines = Vec::new();
        for entry in &entries {
            for hint in entry["hints"].as_array().unwrap() {
                hints.push((text(&entry["cluster"]), text(hint)));
            }
            let fields =
                ["cluster", "reason", "message", "waiting_for"].map(|field| text(&entry[field]));
            lines.push(format!("    {} {}", fields.join(" | "), entry["hints"]));
        }
        if entries.is_empty() {
            lines.push(format!("    {}", run.stderr.trim_end()));
        }

        let mut findings = report["findings"].as_array().into_iter().flatten();
        let forge_finding = findings.find(|finding| finding["id"] == "forge-not-read");
        Self {
            forge_hint: forge_finding.map_or_else(String::new, |finding| text(&finding["hint"])),
            code: run.code,
            hints,
            error: run.stderr,
            summary: lines.join("\n"),
            scripts: Vec::new(),
            entries,
        }
    }

    /// Returns the message and the advice for each cluster that makes the run fail.
    pub(super) fn alarms<'a>(
        &self,
        clusters: impl Iterator<Item = &'a String>,
    ) -> BTreeMap<String, Alarm> {
        let mut alarms: BTreeMap<String, Alarm> = BTreeMap::new();
        if !self.error.is_empty() && self.code != 0 {
            for cluster in clusters {
                alarms
                    .entry(cluster.clone())
                    .or_default()
                    .advice
                    .clone_from(&self.error);
            }
        }

        let text = |value: &Value| value.as_str().unwrap().to_owned();
        for entry in &self.entries {
            if entry["state"] == "needs-person" || entry["state"] == "cannot-tell" {
                let alarm = alarms.entry(text(&entry["cluster"])).or_default();
                alarm.message.push_str(&text(&entry["message"]));
                alarm
                    .advice
                    .extend(entry["hints"].as_array().unwrap().iter().map(text));
                if entry["reason"] == "request-failed" {
                    alarm.advice.push_str(&self.forge_hint);
                }
            }
        }
        alarms
    }

    /// Returns whether every cluster that names a pull request waits for its approval.
    pub(super) fn requests_merge(&self, number: u64) -> bool {
        let request = format!("approval of https://forge/{number}");
        let mut own = self
            .entries
            .iter()
            .filter(|entry| entry["pull_request"]["number"] == number)
            .peekable();
        own.peek().is_some() && own.all(|entry| entry["waiting_for"] == request)
    }

    /// Returns whether only commands with `--read-secrets` print deletions.
    pub(super) fn has_keys_for_deletions(&self) -> bool {
        let mut hints = self.hints.iter().map(|(_, hint)| hint);
        !hints.any(|hint| {
            (hint.contains("--delete-script") && !hint.contains("--read-secrets"))
                || hint.contains("kubectl delete ")
        })
    }

    /// Returns each word of the steps that delete Backups, with its cluster. Earlier builds print them
    /// as hints.
    pub(super) fn deletions(&self) -> Vec<(String, String)> {
        let is_deletion =
            |step: &&str| step.contains("kubectl delete ") || step.starts_with("delete_backup");

        let mut deletions = Vec::new();
        for (cluster, text) in self.hints.iter().chain(&self.scripts) {
            let steps = text.split(['\n', ';', '&']).filter(is_deletion);
            let words = steps.flat_map(|step| step.split(' '));
            deletions.extend(words.map(|word| (cluster.clone(), word.to_owned())));
        }
        deletions
    }
}

impl Estate {
    /// Runs `advance` as the job does.
    pub(super) fn run_advance(&mut self) -> Output {
        self.run_command("leeward advance --format json")
    }

    /// Runs `advance` as a person does who may read Secrets, even if the job may not.
    pub(super) fn run_advance_with_secrets(&mut self) -> Output {
        self.run_command("leeward advance --read-secrets --format json")
    }

    fn run_command(&mut self, command: &str) -> Output {
        self.prepare_servers();
        let now = self.world.now;

        let template = self.world.command(&[]);
        let clone = template.get_current_dir().unwrap();
        let program = env_var("LEEWARD_CALENDAR_PROGRAM").unwrap_or_else(|| LEEWARD.into());
        let run = |line: &str| {
            let variables = template.get_envs();
            run_without_leak(
                Command::new(&program)
                    .args(line.split(' ').skip(1))
                    .current_dir(clone)
                    .env_clear()
                    .envs(variables.filter_map(|(name, value)| Some((name, value?))))
                    .env("GIT_AUTHOR_DATE", now.to_string())
                    .env("GIT_COMMITTER_DATE", now.to_string()),
            )
        };

        let mut output = Output::parse(run(command));
        for (cluster, hint) in &output.hints {
            if output.code != 0 && hint.contains("--delete-script") {
                output.scripts.push((cluster.clone(), run(hint).stdout));
            }
        }
        std::fs::remove_dir_all(clone).unwrap();

        for site in &self.world.sites {
            for cluster in self
                .live
                .values_mut()
                .filter(|cluster| cluster.manifest.site == site.name)
            {
                cluster.read_backups(site.backups(), &self.storages, now);
            }
        }
        self.world.hosted.forge.edit(|state| {
            for pull in &mut state.pulls {
                pull.created_at.get_or_insert_with(|| now.to_string());
            }
        });
        output
    }

    /// Lets the fake servers show the present state.
    fn prepare_servers(&mut self) {
        let (now, fault) = (self.world.now, self.access_fault);
        for storage in &self.storages.all {
            storage.store.set_clock(now);
            storage.store.s3.server.clear_requests();
        }

        for site in &self.world.sites {
            site.api.server.clear_requests();
            site.api
                .set_down(fault == Some(AccessFault::SiteDown) && site.name == "us");
            for resource in ["perconaxtradbclusterbackups", "deployments", "jobs", "pods"] {
                for object in site.api.objects(resource) {
                    site.api.remove(&object_path(&object));
                }
            }
            for cluster in self
                .live
                .values_mut()
                .filter(|cluster| cluster.manifest.site == site.name)
            {
                cluster.upload_binlogs(&self.storages, now);
                cluster.publish(&site.api, now);
            }
        }

        let forge = &self.world.hosted.forge.server;
        forge.clear_requests();
        forge.intercept(move |request| match fault? {
            AccessFault::ForgeDown => Some(git_http::error(502)),
            AccessFault::TokenExpired if request.header("authorization").is_some() => {
                Some(error_response(401, "the token has expired"))
            }
            _ => None,
        });
    }
}
