//! Lists what the files of `leeward init` need, and the steps that are left to the user.

use std::collections::BTreeSet;

use leeward_adapters::forge::ForgeKind;
use leeward_core::model::config::Config;
use leeward_core::model::drill;
use leeward_core::model::object::ObjectId;
use leeward_core::report::{InitFile, Requirement, RequirementKind, SetupStep};
use leeward_core::setup::{
    Account, CiSystem, ContextChoice, ContextSource, GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE,
    PinnedArchive, Program, Scheduler,
};
use leeward_core::source_proof::{Declaration, Provenance};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, quoted};
use serde_json::Value;

use super::drill_steps;
use super::progress::{FileProgress, SetupProgress};
use super::schedule_steps::{WrittenSchedule, cronjob_command};
use super::settlement::Settlement;
use super::step::step;
use crate::state::RepositoryOptions;

/// The `leeward.yaml` that this run has drafted.
pub(super) struct WrittenDraft {
    /// The most space that its buffers take together.
    pub(super) buffer_gib: u128,
}

pub(super) struct WrittenPipeline {
    pub(super) system: CiSystem,
    pub(super) scheduler: Scheduler,
    pub(super) branch: String,
    pub(super) jobs: Vec<Account>,
    /// The address and checksum of the version that the jobs install.
    pub(super) archive: PinnedArchive,
    /// The running program, if the jobs fetch it from the repository.
    pub(super) program: Option<Program>,
    /// The files that install another archive, or none.
    pub(super) unpinned_files: Vec<String>,
    /// The files that have to be generated again to install this program.
    pub(super) outdated_files: Vec<String>,
    /// Whether the repository has a GitLab pipeline that does not include leeward's jobs.
    pub(super) lacks_include: bool,
    pub(super) gitlab_stage: String,
}

impl WrittenPipeline {
    /// Says where to choose the runners, and which ones new jobs get.
    fn describe_runners(&self) -> String {
        // Without `advance`, the preview reads only Git.
        let runners = if self.jobs.contains(&Account::Advance) {
            "runners that reach your sites and storages"
        } else {
            "a runner"
        };
        match self.scheduler.runner_label() {
            Some(label) => format!("Choose {runners} with `runs-on`; the default is `{label}`."),
            None => format!(
                "Choose {runners} with `tags` under `.leeward`; by default, the jobs need one that takes untagged jobs."
            ),
        }
    }
}

pub(super) struct WrittenCronJob {
    pub(super) file: String,
    /// The sites that have an overlay.
    pub(super) contexts: Vec<String>,
    /// The script that pushes the image, if it belongs into the forge's registry.
    pub(super) upload: Option<Hint>,
    /// The image, if the work tree's `CronJob` has another one.
    pub(super) missing_image: Option<String>,
    /// The pipeline files that still run `advance` or `check`.
    pub(super) retired_pipelines: Vec<String>,
    /// The files in which the removal of a pipeline is not committed.
    pub(super) uncommitted_removals: Vec<String>,
}

/// The repository after the files were written.
pub(super) struct SetupState<'a> {
    pub(super) accepted_risks: &'a [String],
    pub(super) repository: &'a RepositoryOptions,
    /// Whether the user has named the top of the work tree, and not a folder in it.
    pub(super) is_at_top: bool,
    pub(super) forge: Option<ForgeKind>,
    pub(super) account_namespace: &'a str,
    pub(super) config: &'a Config,
    pub(super) draft: Option<WrittenDraft>,
    pub(super) clusters: &'a [ContextChoice],
    pub(super) settlement: &'a Settlement,
    pub(super) files: &'a [InitFile],
    pub(super) has_helm_charts: bool,
    pub(super) schedule: Option<WrittenSchedule>,
    pub(super) pipeline: Option<WrittenPipeline>,
    pub(super) cronjob: Option<WrittenCronJob>,
    /// The sites with drills.
    pub(super) drill_contexts: Vec<&'a str>,
    pub(super) drill_cronjob: Option<WrittenCronJob>,
    /// Whether only pods reach a storage, and no `CronJob` runs `advance`.
    pub(super) needs_cronjob: bool,
    pub(super) progress: SetupProgress<'a>,
}

impl SetupState<'_> {
    pub(super) fn requirements(&self) -> Vec<Requirement> {
        let secret = |name: &str, description: String| Requirement {
            kind: RequirementKind::Secret,
            name: name.to_owned(),
            description,
        };
        let cronjob = self.cronjob.as_ref().or(self.drill_cronjob.as_ref());
        let pulls_image = cronjob.is_some_and(|cronjob| cronjob.upload.is_some());
        let permissions = if pulls_image {
            self.forge.map(ForgeKind::token_permissions_with_pull)
        } else {
            self.forge.map(ForgeKind::token_permissions)
        };
        let token = format!("a token of the forge ({})", permissions.unwrap_or_default());

        let namespace = self.account_namespace;
        let mut accounts = Vec::new();
        let mut secrets = Vec::new();
        if let Some(pipeline) = self.pipeline.as_ref().filter(|_| self.cronjob.is_none()) {
            for &account in &pipeline.jobs {
                let description = format!("the kubeconfig of leeward-{}", account.as_str());
                secrets.push(secret(account.secret_name(), description));
                accounts.push(account);
            }
            if pipeline.system.requires_token(&pipeline.jobs) {
                secrets.push(secret("LEEWARD_TOKEN", token.clone()));
            } else {
                let description = format!(
                    "{token}. Asking a team for a review also needs the organization's permission \"Members: read\". Without this secret, allow Actions to create pull requests; their checks then start only after an approval"
                );
                secrets.push(secret("LEEWARD_TOKEN", description));
            }
        }
        if cronjob.is_some() {
            let description = format!("on each site, with {token}");
            secrets.push(secret(&format!("{namespace}/leeward-forge"), description));
        }
        if pulls_image {
            secrets.push(secret(
                &format!("{namespace}/leeward-registry"),
                "on each site, with the same token, to pull the image".to_owned(),
            ));
        }
        if self.cronjob.is_some() {
            accounts.push(Account::Advance);
        }

        let accounts = accounts.into_iter().map(|account| Requirement {
            kind: RequirementKind::ServiceAccount,
            name: format!("{namespace}/leeward-{}", account.as_str()),
            description: account.describe_rights().to_owned(),
        });
        let mut requirements: Vec<Requirement> = accounts.chain(secrets).collect();
        if let Some(settings) = self.config.drill() {
            requirements.extend(drill_steps::requirements(settings, namespace));
        }
        requirements
    }

    pub(super) fn steps(&self) -> Vec<SetupStep> {
        let mut steps = Vec::from_iter(self.config_step());
        steps.extend(self.read_secrets_step());
        steps.extend(self.contradiction_step());
        steps.extend(self.source_step());
        // If old pipelines have to be deleted, stop here. The later steps depend on which files are
        // left, so the user has to run `init` again for them.
        if let Some(retire) = self.retire_pipeline_steps() {
            steps.extend(retire);
            return steps;
        }
        steps.extend(self.switch_to_cronjob_step());
        steps.extend(self.regenerate_step());
        steps.extend(self.helm_charts_step());

        let deployed = self.read_deployed_objects();
        let has_accounts = deployed.is_some();
        if let Some(settings) = self.config.drill() {
            steps.extend(drill_steps::upgrade_step(
                settings,
                &self.progress.repository.clusters,
            ));
        }
        if let Some(pipeline) = &self.pipeline {
            steps.extend(self.pipeline_steps(pipeline));
        }
        if let Some(cronjob) = &self.cronjob {
            steps.extend(self.cronjob_steps(cronjob, deployed.as_deref()));
        }
        let mut lacks_drills = false;
        if let Some(cronjob) = &self.drill_cronjob {
            let id = ObjectId::namespaced(
                "batch",
                "v1",
                "CronJob",
                self.account_namespace,
                drill::NAME,
            );
            let contexts = self.drill_contexts.iter().copied().collect();
            let deployed = self.progress.read_from_sites(&id, contexts);
            lacks_drills = deployed.is_none();

            // All `CronJob`s share one image, so skip the steps that are already listed.
            let mut more = self.cronjob_steps(cronjob, deployed.as_deref());
            more.retain(|step| !steps.contains(step));
            steps.extend(more);
        }
        if !has_accounts || lacks_drills {
            steps.extend(self.script_step());
            steps.extend(self.create_keys_step());
        }
        if let Some(settings) = self.config.drill() {
            steps.extend(self.manual_drill_step());
            steps.extend(drill_steps::steps(settings, &self.drill_contexts));
        }

        let files = self.progress.files();
        steps.extend(self.commit_step(files));
        if let Some(pipeline) = &self.pipeline
            && !(has_accounts && files == FileProgress::Merged)
        {
            steps.extend(self.gitlab_steps(pipeline));
        }
        steps.extend(self.final_step());
        steps
    }

    /// Checks whether the script of `leeward rbac` has run, by reading from each site an object
    /// that only the script creates. Returns those objects. Returns `None` if the script still has
    /// to run, or if the user has yet to add contexts to `leeward.yaml`, which will outdate the
    /// roles.
    fn read_deployed_objects(&self) -> Option<Vec<Value>> {
        let read = |group: &str, kind: &str, name: &str| {
            let id = ObjectId::namespaced(group, "v1", kind, self.account_namespace, name);
            let configured = self.config.clusters.values().map(|entry| &entry.context);
            let contexts = configured.chain([&self.config.context]).flatten();
            self.progress
                .read_from_sites(&id, contexts.map(String::as_str).collect())
        };
        match (&self.cronjob, &self.pipeline) {
            _ if self.lacks_context() => None,
            (Some(_), _) => {
                // Check the account too, because the user may have deleted it to revoke the token
                // of a pipeline.
                read("", "ServiceAccount", "leeward-advance")?;
                read("batch", "CronJob", "leeward-advance")
            }
            (None, Some(_)) => read("", "ServiceAccount", "leeward-preview"),
            (None, None) => None,
        }
    }

    fn lacks_context(&self) -> bool {
        let mut sources = self.clusters.iter().map(|choice| choice.source);
        sources.any(|source| source == ContextSource::Unknown)
            || (self.clusters.is_empty() && !self.config.has_contexts())
    }

    fn config_step(&self) -> Option<SetupStep> {
        let has_source = |source| self.clusters.iter().any(|choice| choice.source == source);
        let needs_target = !self.config.has_s3_target();
        let edits = [
            (needs_target, "fill in the target"),
            (self.lacks_context(), "add the missing contexts"),
            (
                has_source(ContextSource::Name),
                "check the guessed contexts",
            ),
            (self.forge.is_none(), "set `forge`"),
        ];

        let edits: Vec<&str> = (edits.into_iter())
            .filter_map(|(is_needed, edit)| is_needed.then_some(edit))
            .collect();
        let mut sentences = vec![format!("In leeward.yaml, {}.", join_with_and(&edits))];
        if self.lacks_context() {
            sentences.push(
                "`init` finds a context only when it drafts the file, and only if the cluster already runs there.".to_owned(),
            );
        }
        if needs_target {
            sentences.push("The target's bucket and Secret have to exist; on MinIO, `leeward key --to TARGET --endpoint URL --bucket NAME --credentials FILE --admin-credentials FILE` creates the bucket and a key.".to_owned());
        }
        if let Some(draft) = &self.draft
            && draft.buffer_gib > 0
        {
            sentences.push(format!(
                "Keep the buffers if you can spare up to {} GiB during an outage.",
                draft.buffer_gib
            ));
        }
        (!edits.is_empty()).then(|| step(sentences.join(" "), []))
    }

    /// Returns the step that names the risk of the draft's `readSecrets`, before any account has that right.
    fn read_secrets_step(&self) -> Option<SetupStep> {
        let text = "Decide whether to keep `readSecrets: true`. It lets leeward and its jobs read the keys of your storages, and these keys can download and delete every backup. With `false`, failovers still work, but leeward checks no backup, key or bucket, and so misses a lost backup. The set-up guide lists what else is lost.";
        self.draft.is_some().then(|| step(text, []))
    }

    fn source_step(&self) -> Option<SetupStep> {
        let unwritten = self.settlement.unwritten();
        if !unwritten.is_empty() {
            let lines = Declaration::to_lines(unwritten)
                .into_iter()
                .map(Hint::Advice);
            return Some(step("Add to leeward.yaml:", lines));
        }

        let mut unsettled = self.unsettled_provenances();
        let text = "Confirm which of the assumed files are deployed. Repeat this command in a terminal to be asked, or edit leeward.yaml: list deployed folders under `deployedRoots`, deployed values files under `helmValues`, and the others under `notClusters`.";
        unsettled
            .any(|provenance| matches!(provenance, Provenance::Assumed(_)))
            .then(|| step(text, []))
    }

    /// Returns the step with the remedy for each source in which a commit would have no effect.
    fn contradiction_step(&self) -> Option<SetupStep> {
        let mut hints = Vec::new();
        for provenance in self.unsettled_provenances() {
            if let Provenance::Contradicted(contradiction) = provenance
                && let Some(hint) = &contradiction.refusal.hint
                && !hints.contains(hint)
            {
                hints.push(hint.clone());
            }
        }
        let text = "Solve each problem above, and repeat this command:";
        (!hints.is_empty()).then(|| step(text, hints))
    }

    fn unsettled_provenances(&self) -> impl Iterator<Item = &Provenance> {
        let sources = self.settlement.sources.iter();
        sources
            .filter(|source| source.is_unsettled())
            .filter_map(|source| source.provenance())
    }

    fn switch_to_cronjob_step(&self) -> Option<SetupStep> {
        let (text, command) = match (&self.pipeline, &self.schedule) {
            (Some(pipeline), Some(schedule)) => (
                format!(
                    "Unless your runners are pods of the site, use the CronJob: delete {}, and follow the steps of this command instead.",
                    schedule.files.join(" and ")
                ),
                cronjob_command(pipeline.system),
            ),
            _ => (
                "Use the CronJob, which runs inside the site, and follow the steps of this command instead.".to_owned(),
                SuggestedCommand::leeward(Subcommand::Init).switch(Flag::CRONJOB),
            ),
        };
        self.needs_cronjob
            .then(|| step(text, [self.repository.apply_to(command).into()]))
    }

    /// Returns the step that replaces outdated jobs, for an outdated schedule or an outdated
    /// version of leeward. Either step ends with another run of `init`, so only the first is
    /// returned.
    fn regenerate_step(&self) -> Option<SetupStep> {
        self.schedule
            .as_ref()
            .and_then(WrittenSchedule::outdated_step)
            .or_else(|| self.outdated_pipeline_step())
    }

    /// Returns the steps that remove the pipelines which `CronJob`s replace, if there are any.
    fn retire_pipeline_steps(&self) -> Option<[SetupStep; 3]> {
        let files = &self.cronjob.as_ref()?.retired_pipelines;
        if files.is_empty() {
            return None;
        }

        let has_gitlab = files.iter().any(|file| file == GITLAB_JOBS_FILE);
        let mut delete = vec![format!(
            "Delete {}, which the CronJobs replace.",
            files.join(" and ")
        )];
        if has_gitlab {
            delete.push("Delete its pipeline schedules too.".to_owned());
        }
        if self.pipeline.is_some() {
            delete.push("The new preview job shows only the difference in Git.".to_owned());
        } else if has_gitlab {
            delete.push(format!("Remove its `include` from {GITLAB_ENTRY_FILE}, or delete that file if nothing else is in it."));
        }
        let revoke = format!(
            "Delete the CI secrets LEEWARD_*_KUBECONFIG. To revoke their tokens, delete the ServiceAccounts `leeward-advance` and `leeward-preview` in the namespace `{}` of each site.",
            self.account_namespace
        );
        Some([
            step(delete.join(" "), []),
            step(revoke, []),
            step("Run this command again for the remaining steps.", []),
        ])
    }

    fn outdated_pipeline_step(&self) -> Option<SetupStep> {
        let files = &self.pipeline.as_ref()?.outdated_files;
        let text = format!(
            "The existing jobs may not install this version of leeward. To get jobs that do, delete {}, and run this command again.",
            files.join(" and ")
        );
        (!files.is_empty()).then(|| step(text, []))
    }

    fn helm_charts_step(&self) -> Option<SetupStep> {
        let mut sentences = Vec::new();
        if self.pipeline.is_some() {
            sentences.push("For `helmCharts`, the preview job and `leeward rbac` need `helm`, and `kustomize` or `kubectl`. If the runner lacks them, list them in the job's LEEWARD_PROGRAMS.");
        }
        sentences.push("If a cluster comes from `helmCharts`, or its kustomization does not build without them, `advance` and `check` only watch it, and open no pull request.");
        self.has_helm_charts.then(|| step(sentences.join(" "), []))
    }

    fn create_keys_step(&self) -> Option<SetupStep> {
        let text = if self.cronjob.is_none() {
            "For `createKeys`, store the secret LEEWARD_MINIO_ADMINS with the same protection as LEEWARD_ADVANCE_KUBECONFIG. List `sops` or `kubeseal` in LEEWARD_PROGRAMS of the jobs `advance` and `check`."
        } else {
            "For `createKeys`, add the key `minio-admins` to the Secret `leeward-forge`, with the value of LEEWARD_MINIO_ADMINS. Add `sops` or `kubeseal` to the image."
        };
        (self.config.create_keys && self.schedule.is_some()).then(|| step(text, []))
    }

    /// Returns the steps in the settings of a GitLab project.
    fn gitlab_steps(&self, pipeline: &WrittenPipeline) -> Vec<SetupStep> {
        if pipeline.system != CiSystem::GitLab {
            return Vec::new();
        }

        let mut steps = Vec::new();
        if let Some(schedule) = &self.schedule
            && pipeline.jobs.contains(&Account::Advance)
        {
            steps.push(schedule.gitlab_step(&pipeline.branch));
        }
        let text = "Through GitLab's API, turn off the project's `ci_allow_fork_pipelines_to_run_in_parent_project`. Otherwise, a fork gets LEEWARD_TOKEN when a member runs its pipeline.";
        steps.push(step(text, []));
        steps
    }

    fn pipeline_steps(&self, pipeline: &WrittenPipeline) -> Vec<SetupStep> {
        let mut steps = Vec::new();
        if let Some(program) = &pipeline.program
            && !self.progress.is_uploaded(program)
        {
            let remote = self.progress.repository.git.remote_name(None);
            let script = program.upload_script(remote.as_deref().unwrap_or("origin"));
            let limit = match pipeline.system {
                CiSystem::GitLab => "The image of the jobs has 2.41.",
                CiSystem::GitHub | CiSystem::Gitea => {
                    "For older runners, build it on their system."
                }
            };
            let text = format!(
                "Upload this program to the repository, from where the jobs fetch it. It goes into no branch. The jobs need a glibc as new as that of the system that built it. {limit}"
            );
            steps.push(step(text, [self.repository.apply_to_hint(script)]));
        }

        let paths = pipeline.unpinned_files.join(" and ");
        match &pipeline.archive {
            _ if paths.is_empty() => {}
            PinnedArchive { sha256, .. } if sha256.is_empty() => {
                let text = format!(
                    "In {paths}, set LEEWARD_ARCHIVE_URL and LEEWARD_ARCHIVE_SHA256 to a .tar.gz package that the runners can download. With `--release-url`, this command prints both."
                );
                steps.push(step(text, []));
            }
            PinnedArchive { url, sha256 } => {
                let lines = [
                    format!("LEEWARD_ARCHIVE_URL: \"{url}\""),
                    format!("LEEWARD_ARCHIVE_SHA256: \"{sha256}\""),
                ];
                let text = format!("To install this release, set in {paths}:");
                steps.push(step(text, lines.map(Hint::Advice)));
            }
        }
        if pipeline.lacks_include {
            let text = format!(
                "In {GITLAB_ENTRY_FILE}, add `- local: {GITLAB_JOBS_FILE}` to `include`. Its jobs use the stage `{}`, which has to be your last, so that no deployment waits for them.",
                pipeline.gitlab_stage
            );
            steps.push(step(text, []));
        }
        steps
    }

    fn cronjob_steps(
        &self,
        cronjob: &WrittenCronJob,
        deployed: Option<&[Value]>,
    ) -> Vec<SetupStep> {
        // Only a Job that has succeeded shows that the sites can pull the image.
        let has_succeeded = |job: &Value| job["status"]["lastSuccessfulTime"].is_string();
        let has_run = deployed.is_some_and(|jobs| jobs.iter().all(has_succeeded));

        let mut steps = Vec::new();
        if self.lacks_context() {
            let text = "Run this command again, so that each site gets its folder.";
            steps.push(step(text, []));
        }
        if let Some(upload) = &cronjob.upload
            && (!has_run || cronjob.missing_image.is_some())
        {
            let mut sentences = vec![
                "Push the image to your forge, unless it is there. PACKAGES is the folder with leeward's packages.",
            ];
            sentences.extend(self.forge.and_then(ForgeKind::describe_image_access));
            steps.push(step(sentences.join(" "), [upload.clone()]));
        }
        if let Some(image) = &cronjob.missing_image {
            steps.push(step(
                format!(
                    "To run `{image}`, set it in {} and deploy that.",
                    cronjob.file
                ),
                [],
            ));
        }
        steps
    }

    fn script_step(&self) -> Option<SetupStep> {
        let (task, login) = match (
            &self.cronjob,
            self.pipeline.as_ref().map(|pipeline| pipeline.system),
        ) {
            (Some(_), _) => ("Deploy the CronJobs with their account and Secrets.", ""),
            (None, Some(system)) => (
                "Create the accounts and store the secrets.",
                match system {
                    CiSystem::GitHub => " and `gh` logged in as an administrator",
                    CiSystem::GitLab => " and the token of a Maintainer in GITLAB_TOKEN",
                    CiSystem::Gitea => " and the token of an owner in GITEA_TOKEN",
                },
            ),
            (None, None) if self.drill_cronjob.is_some() => (
                "Update the accounts.",
                " and, for a pipeline, the right to manage its secrets",
            ),
            (None, None) => return None,
        };
        let drills = match self.drill_cronjob {
            Some(_) => " This also deploys the drills, which run in a CronJob.",
            None => "",
        };
        let text = format!(
            "{task}{drills} Export LEEWARD_TOKEN first, and LEEWARD_PUSHGATEWAY for alerts: without those, nothing tells you that the jobs have stopped. The script needs `kubectl`{login}. Without the pipe, it is only printed."
        );
        let script = SuggestedCommand::leeward(Subcommand::Rbac)
            .switch(Flag::SCRIPT)
            .append(&Flag::ACCEPT_RISK.with_each(self.accepted_risks));
        let run = SuggestedCommand::program("sh").piped_from(self.repository.apply_to(script));
        Some(step(text, [run.into()]))
    }

    /// Returns the step that prepares the sites if no job runs the drills.
    fn manual_drill_step(&self) -> Option<SetupStep> {
        let commands = self.drill_contexts.iter().map(|&context| {
            let rbac = SuggestedCommand::leeward(Subcommand::Rbac).flag(Flag::CONTEXT, context);
            let rbac = self.repository.apply_to(rbac);
            let context = quoted(context);
            Hint::Advice(format!(
                "{rbac} | kubectl apply --context {context} --filename -"
            ))
        });
        let text = "To run `leeward drill` by hand, apply the output of `leeward rbac`. Make sure first that nothing else uses the namespace of the drills.";
        self.drill_cronjob.is_none().then(|| step(text, commands))
    }

    fn commit_step(&self, progress: FileProgress) -> Option<SetupStep> {
        let removals = match &self.cronjob {
            Some(cronjob) => cronjob.uncommitted_removals.as_slice(),
            None => &[],
        };
        match progress {
            FileProgress::Merged if removals.is_empty() => return None,
            FileProgress::Unmerged if removals.is_empty() => {
                return Some(step("Merge the files, and fetch.", []));
            }
            _ => {}
        }

        // Add the kept files too, because they may come from an earlier run, or the user may edit
        // them in an earlier step. The files of the CronJob are added as one folder.
        let mut paths: BTreeSet<&str> = (self.files.iter())
            .map(|file| match file.path.split_once('/') {
                Some((folder @ ".leeward", _)) => folder,
                _ => &file.path,
            })
            .collect();

        // For Git, `:/` stands for the top of the work tree.
        let prefix = if self.is_at_top { "" } else { ":/" };
        let with_paths = |command: SuggestedCommand, paths: &BTreeSet<&str>| {
            (paths.iter()).fold(command, |command, path| {
                command.operand(format!("{prefix}{path}"))
            })
        };
        let add = with_paths(SuggestedCommand::git("add"), &paths);
        if self.pipeline.is_none() && self.cronjob.is_none() {
            let add = self.repository.apply_to(add);
            return Some(step(
                "Add the files, then commit and push them.",
                [add.into()],
            ));
        }

        // Pass the removed files only to `git commit`, because `git add` fails for a staged
        // deletion.
        paths.extend(removals.iter().map(String::as_str));
        // With paths, the commit leaves out other changes that the user has staged.
        let commit = with_paths(
            SuggestedCommand::git("commit").flag("--message", "Set up leeward"),
            &paths,
        );
        // The branch of the first setup may still exist when drills are added.
        let branch = match self.drill_cronjob {
            Some(_) => "set-up-drills",
            None => "set-up-leeward",
        };
        let script =
            format!("git switch -c {branch} && {add} && {commit} && git push -u origin HEAD");
        let runners = self
            .pipeline
            .as_ref()
            .map(WrittenPipeline::describe_runners);
        let mut sentences = Vec::from_iter(runners);
        sentences.push("Push the files, then open and merge their pull request.".to_owned());
        sentences.extend(self.schedule.as_ref().and_then(WrittenSchedule::describe));
        let script = self
            .repository
            .apply_to_hint(Hint::RepositoryScript(script));
        Some(step(sentences.join(" "), [script]))
    }

    /// Returns the step that shows whether the setup works.
    fn final_step(&self) -> Option<SetupStep> {
        if let Some(cronjob) = &self.cronjob {
            let contexts: Vec<_> = cronjob
                .contexts
                .iter()
                .map(|context| quoted(context))
                .collect();
            let create = format!(
                "kubectl create job leeward-check-$(date +%s) --from cronjob/leeward-check --namespace {} --context",
                self.account_namespace
            );
            let script = match contexts.as_slice() {
                [] => return None,
                [context] => format!("{create} {context}"),
                _ => format!(
                    "for site in {}; do {create} \"$site\"; done",
                    contexts.join(" ")
                ),
            };
            let text = "Start a check inside the site. The log of its Job says whether each cluster is ready.";
            return Some(step(text, [Hint::Advice(script)]));
        }

        if self.pipeline.is_some() {
            let fetch = self.repository.apply_to(SuggestedCommand::git("fetch"));
            let check = self
                .repository
                .apply_to(SuggestedCommand::leeward(Subcommand::Check));
            let text =
                "Check that each cluster is ready, and that the first job has reached every site.";
            return Some(step(text, [Hint::Advice(format!("{fetch} && {check}"))]));
        }

        let advance = SuggestedCommand::leeward(Subcommand::Advance).switch(Flag::DRY_RUN);
        let init = self
            .forge
            .filter(|_| !self.needs_cronjob)
            .map(|forge| SuggestedCommand::leeward(Subcommand::Init).flag(Flag::CI, forge.name()));
        let commands = [advance].into_iter().chain(init);
        Some(step(
            "Try a run. With `--ci` or `--cronjob`, `init` adds jobs that run it for you.",
            commands.map(|command| self.repository.apply_to(command).into()),
        ))
    }
}

fn join_with_and(items: &[&str]) -> String {
    match items {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => items.concat(),
    }
}
