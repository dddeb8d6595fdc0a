//! Drafts `leeward.yaml`, and writes a pipeline or a `CronJob` if asked.
//!
//! Every file is rendered before the first one is written, so an error changes nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_adapters::forge::ForgeKind;
use leeward_adapters::net::download;
use leeward_core::failure::refused;
use leeward_core::fleet::context_hint;
use leeward_core::model::config::{Config, ForgeName};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::git_address::GitAddress;
use leeward_core::render::rbac::{SiteRoles, render_manifests};
use leeward_core::render::setup::{
    CRONJOB_FILE, CronJob, CronJobSet, NewFile, Pipeline, add_declarations, render_config,
    render_cronjob, render_pipeline,
};
use leeward_core::report::{FileOutcome, FindingReport, InitFile, InitReport, SourceReport};
use leeward_core::setup::{
    Account, AdvanceSchedule, BufferDraft, CiSystem, ContextChoice, ContextSource, DeployedKinds,
    GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE, InstallStatus, Interval, PinnedArchive, Program,
    ReleaseUrl, Scheduler, gitlab_stage, namespace_access, parse_branch, warn_deployed_top_folder,
    warn_ignored_schedule, warn_internal_storages, warn_plain_folders,
};
use leeward_core::source_proof::Declaration;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use sha2::{Digest as _, Sha256};

use super::contexts::{ContextSearch, find_contexts, find_other_sites};
use super::drill::{drill_manifests, named_sites};
use super::jobs::{
    find_advance_pipeline, find_scheduled_pipelines, find_uncommitted_removals, read_cronjob_image,
    read_cronjobs, read_existing,
};
use super::progress::SetupProgress;
use super::questions::Prompt;
use super::rbac::group_by_site;
use super::schedule_steps::{ScheduleState, WrittenSchedule, cronjob_command};
use super::settlement::Settlement;
use super::steps::{SetupState, WrittenCronJob, WrittenDraft, WrittenPipeline};
use super::subject::SetupSubject;
use super::work_tree::write_files;
use crate::state::config::find_work_tree_config;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const MAX_CHECKSUMS_BYTES: usize = 1 << 20;

#[derive(Debug, Clone)]
pub(crate) struct InitRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) build: BuildOptions,
    pub(crate) search: ContextSearch,
    pub(crate) forge: Option<ForgeKind>,
    pub(crate) ci: Option<CiSystem>,
    /// `None` selects the default of the forge or the `CronJob`.
    pub(crate) interval: Option<Interval>,
    /// The release that the pipeline installs. Without one, it installs `program`.
    pub(crate) release: Option<ReleaseUrl>,
    /// The running executable.
    pub(crate) program: PathBuf,
    pub(crate) writes_cronjob: bool,
    /// The values of `--accept-risk`, which the script of `rbac` needs too.
    pub(crate) accepted_risks: Vec<String>,
    /// The image of the `CronJob`. `None` selects one in the forge's registry.
    pub(crate) image: Option<String>,
}

/// Collects the files to write.
struct Initializer<'a> {
    request: &'a InitRequest,
    repository: &'a SetupSubject<'a>,
    /// Whether there is no `leeward.yaml` yet.
    is_draft: bool,
    top: &'a Path,
    forge: Option<ForgeKind>,
    account_namespace: String,
    /// The most space that the drafted buffers take together.
    buffer_gib: u128,
    schedule: Option<WrittenSchedule>,
    files: Vec<NewFile>,
    findings: Vec<Finding>,
}

pub(crate) fn run(request: &InitRequest, prompt: Option<Prompt<'_>>) -> anyhow::Result<InitReport> {
    let mut workspace = Workspace::open(&request.repository, request.build)?;
    if request.search.is_offline {
        workspace = workspace.without_remotes(Flag::OFFLINE);
    }
    let mut repository = SetupSubject::read(&workspace, &request.repository)?;
    let top = repository.git.work_tree().ok_or_else(|| {
        refused("the repository has no work tree").hint(Hint::flag(Flag::REPO, placeholder("DIR")))
    })?;

    let is_draft = repository.config.is_none();
    let mut settlement = Settlement::find(&repository, &request.search, prompt)?;
    if settlement.config.is_some() {
        repository =
            SetupSubject::with_config(&workspace, &request.repository, settlement.config.clone())?;
        settlement.refresh(&repository)?;
    }

    let requested_forge = (request.forge).or(request.ci.map(|ci| ci.forge().into()));
    let detected_forge = || Some(repository.project(None).ok()?.kind);
    let mut initializer = Initializer {
        request,
        repository: &repository,
        is_draft,
        top,
        forge: requested_forge.or_else(detected_forge),
        account_namespace: repository.account_namespace()?,
        buffer_gib: 0,
        schedule: None,
        files: Vec::new(),
        findings: repository.findings.clone(),
    };
    initializer
        .findings
        .extend(warn_deployed_top_folder(&repository.deployed_roots));

    let pipeline = (request.ci.map(|ci| initializer.add_pipeline(ci))).transpose()?;
    let (config, clusters) = initializer.add_config(&settlement.declarations)?;
    // A cluster that leeward cannot change can still be watched.
    if settlement.sources.is_empty() && repository.findings.is_empty() {
        repository.require_cluster(&config, &request.repository)?;
    }
    let cronjob = request
        .writes_cronjob
        .then(|| initializer.add_cronjob(&config))
        .transpose()?;
    let sites = group_by_site(&repository.clusters, &config, None);
    let drill_sites = named_sites(&drill_manifests(&repository, &config, &sites)?);
    let drill_cronjob = initializer.add_drill_cronjob(&drill_sites)?;

    let needs_cronjob = cronjob.is_none() && initializer.check_reach(&config)?;
    initializer.check_plain_folders()?;

    let has_helm_charts = !repository.base.helm_charts()?.is_empty();

    let mut files = write_files(top, &initializer.files, settlement.edited_file.as_ref())?;
    let kept_config = find_work_tree_config(repository.git)
        .filter(|_| !is_draft && settlement.edited_file.is_none());
    files.extend(kept_config.map(|(name, _)| InitFile {
        path: name.to_owned(),
        outcome: FileOutcome::Kept,
    }));
    files.sort_by(|left, right| left.path.cmp(&right.path));

    let state = SetupState {
        accepted_risks: &request.accepted_risks,
        repository: &request.repository,
        is_at_top: request.repository.path.canonicalize().ok() == top.canonicalize().ok(),
        forge: initializer.forge,
        account_namespace: &initializer.account_namespace,
        config: &config,
        draft: is_draft.then_some(WrittenDraft {
            buffer_gib: initializer.buffer_gib,
        }),
        clusters: &clusters,
        files: &files,
        settlement: &settlement,
        has_helm_charts,
        schedule: initializer.schedule,
        pipeline,
        cronjob,
        drill_contexts: drill_sites.iter().map(|(context, _)| *context).collect(),
        drill_cronjob,
        needs_cronjob,
        progress: SetupProgress {
            repository: &repository,
            search: &request.search,
            top,
            files: &files,
        },
    };
    Ok(InitReport {
        forge: initializer.forge.map(ForgeName::from),
        findings: (initializer.findings.iter().map(FindingReport::new)).collect(),
        requirements: state.requirements(),
        steps: state.steps(),
        sources: settlement.sources.iter().map(SourceReport::new).collect(),
        clusters,
        files,
    })
}

impl Initializer<'_> {
    /// Warns and returns `true` if a storage is reachable only from pods, but `advance` does not
    /// run in a `CronJob`.
    fn check_reach(&mut self, config: &Config) -> anyhow::Result<bool> {
        let repository = self.repository;
        let is_namespace = |name: &str| repository.has_namespace(name);
        match warn_internal_storages(&repository.clusters, config, is_namespace) {
            Some(warning) if read_cronjobs(self.top)?.is_none() => {
                self.findings.insert(0, warning);
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    fn check_plain_folders(&mut self) -> anyhow::Result<()> {
        let roots = &self.repository.base.inventory()?.discovery.roots;
        let plain = roots.iter().filter(|root| root.is_plain());
        let warning = warn_plain_folders(plain.map(|root| &root.path));
        self.findings
            .extend(warning.map(|warning| warning.hint("`check` says what to list in it")));
        Ok(())
    }

    /// Drafts `leeward.yaml` unless there is one. Returns the settings and the contexts that apply.
    fn add_config(
        &mut self,
        declarations: &[Declaration],
    ) -> anyhow::Result<(Config, Vec<ContextChoice>)> {
        let repository = self.repository;
        if !self.is_draft {
            let config = repository.base.config()?;
            let choices = repository.fleet.clusters().map(|id| {
                let context = config.context(id);
                ContextChoice {
                    cluster: id.to_string(),
                    context: context.map(str::to_owned),
                    source: context.map_or(ContextSource::Unknown, |_| ContextSource::Configured),
                }
            });
            return Ok((config.clone(), choices.collect()));
        }

        let (mut choices, unread) = find_contexts(repository, &self.request.search)?;
        // A context that was not read matters only if a cluster may be there.
        if (choices.iter()).any(|choice| choice.source != ContextSource::Live) {
            self.findings.extend(unread);
        }

        let (others, warnings) = find_other_sites(repository, &self.request.search, &choices)?;
        if !others.is_empty() {
            self.findings
                .retain(|finding| finding.id != ids::CLUSTER_NOT_WATCHED);
        }
        choices.extend(others);
        self.findings.extend(warnings);

        let forge = self.forge.map(ForgeName::from);
        let buffers: BTreeMap<String, BufferDraft> = repository
            .clusters
            .iter()
            .filter(|cluster| !cluster.is_unnamed())
            .filter_map(|cluster| {
                Some((cluster.id.to_string(), BufferDraft::for_cluster(cluster)?))
            })
            .collect();
        self.buffer_gib = buffers.values().map(|buffer| buffer.total_gib).sum();
        let mut draft = render_config(forge, repository.reads_outside_files, &choices, &buffers)?;
        if !declarations.is_empty() {
            draft.content = add_declarations(&draft.content, declarations)?;
        }
        let config = Config::parse(str::from_utf8(&draft.content)?)
            .context("failed to draft leeward.yaml")?;
        self.files.push(draft);
        Ok((config, choices))
    }

    fn add_pipeline(&mut self, system: CiSystem) -> anyhow::Result<WrittenPipeline> {
        let path = system.jobs_file(|folder| self.top.join(folder).is_dir());
        let branch = self.branch()?;
        let (archive, program) = match &self.request.release {
            Some(release) => (self.pin(release)?, None),
            None => self.pin_own_program(),
        };

        let jobs = if self.request.writes_cronjob {
            vec![Account::Preview]
        } else {
            Account::ALL.to_vec()
        };
        let check_path = system
            .check_file(&path)
            .filter(|_| jobs.contains(&Account::Advance));
        let mut unpinned_files = Vec::new();
        let mut outdated_files = Vec::new();
        let mut installs_program = false;
        for file in std::iter::once(&path).chain(&check_path) {
            match archive.install_status(self.read_existing(file)?.as_deref(), VERSION) {
                InstallStatus::Pinned => installs_program = true,
                InstallStatus::Unpinned => {
                    installs_program = true;
                    unpinned_files.push(file.clone());
                }
                InstallStatus::Outdated => outdated_files.push(file.clone()),
                InstallStatus::SameVersion => {}
            }
        }

        let gitlab_entry = match system {
            CiSystem::GitLab => self.read_existing(GITLAB_ENTRY_FILE)?,
            CiSystem::GitHub | CiSystem::Gitea => None,
        };
        let stage = gitlab_stage(gitlab_entry.as_deref().unwrap_or_default());
        let schedule = AdvanceSchedule::new(self.scheduler(system)?, self.request.interval);
        if jobs.contains(&Account::Advance) {
            self.set_schedule(schedule, &path, check_path.as_deref())?;
            self.check_default_branch(system, &branch)?;
        }
        self.files.extend(render_pipeline(
            &Pipeline {
                system,
                path: &path,
                check_path: check_path.as_deref(),
                branch: &branch,
                archive: &archive,
                jobs: &jobs,
                gitlab_stage: &stage,
            },
            schedule,
        )?);

        Ok(WrittenPipeline {
            system,
            scheduler: schedule.scheduler,
            jobs,
            unpinned_files,
            outdated_files,
            archive,
            program: program.filter(|_| installs_program),
            lacks_include: gitlab_entry.is_some_and(|text| !text.contains(GITLAB_JOBS_FILE)),
            branch,
            gitlab_stage: stage,
        })
    }

    fn scheduler(&self, system: CiSystem) -> anyhow::Result<Scheduler> {
        let url = self.repository.git.remote_url()?;
        let address = url.as_deref().and_then(GitAddress::parse);
        let host = address.as_ref().map(|address| address.host.as_str());
        Ok(Scheduler::for_pipeline(system, host))
    }

    /// Records that the file `path` runs `advance`, and whether that file will have `schedule`. An
    /// existing file is kept, so it may have another schedule.
    fn set_schedule(
        &mut self,
        schedule: AdvanceSchedule,
        path: &str,
        check_path: Option<&str>,
    ) -> anyhow::Result<()> {
        let existing = self.read_existing(path)?;
        let is_requested = self.request.interval.is_some();
        self.schedule = Some(WrittenSchedule {
            schedule,
            state: ScheduleState::of_file(existing.as_deref(), schedule.interval, is_requested),
            files: std::iter::once(path)
                .chain(check_path)
                .map(str::to_owned)
                .collect(),
        });
        Ok(())
    }

    fn check_default_branch(&mut self, system: CiSystem, branch: &str) -> anyhow::Result<()> {
        let git = self.repository.git;
        if git.remote_url()?.is_none() {
            return Ok(());
        }

        let default_branch = match git.base(None) {
            Ok(base) => git.base_branch(&base)?.branch,
            // The clone does not show the default branch, and the warning says so.
            Err(_) => None,
        };
        if let Some(warning) = warn_ignored_schedule(system, branch, default_branch.as_deref()) {
            let command = self.request.repository.apply_to(cronjob_command(system));
            self.findings.push(warning.hint(command));
        }
        Ok(())
    }

    /// Returns the running executable with its checksum, if the runners can start it too.
    fn pin_own_program(&self) -> (PinnedArchive, Option<Program>) {
        let path = &self.request.program;
        let suits_runners = cfg!(all(target_os = "linux", target_arch = "x86_64"));
        let content = (suits_runners && path.is_absolute()).then(|| std::fs::read(path));
        let Some(Ok(content)) = content else {
            return (PinnedArchive::default(), None);
        };

        let program = Program {
            path: path.display().to_string(),
            sha256: hex::encode(Sha256::digest(content)),
        };
        let archive = PinnedArchive {
            url: String::new(),
            sha256: program.sha256.clone(),
        };
        (archive, Some(program))
    }

    fn pin(&self, release: &ReleaseUrl) -> anyhow::Result<PinnedArchive> {
        let url = release.checksums_url();
        let checksums = download::fetch(&url, self.request.build.timeout, MAX_CHECKSUMS_BYTES)
            .map_err(|failure| failure.hint(ReleaseUrl::hint()))
            .with_context(|| format!("failed to download `{url}`"))?;
        Ok(release.pin(VERSION, &String::from_utf8_lossy(&checksums))?)
    }

    fn read_existing(&self, name: &str) -> anyhow::Result<Option<String>> {
        read_existing(self.top, name)
    }

    fn add_cronjob(&mut self, config: &Config) -> anyhow::Result<WrittenCronJob> {
        let repository = self.repository;
        let mut sites = Vec::new();
        for (context, clusters) in group_by_site(&repository.clusters, config, None) {
            let Some(name) = context else { continue };
            let roles = SiteRoles {
                context,
                accounts: &[Account::Advance],
                account_namespace: &self.account_namespace,
                deployed: &DeployedKinds::default(),
                namespaces: &namespace_access(&clusters, config),
            };
            sites.push((name, render_manifests(&roles)?));
        }
        if sites.is_empty() && !self.is_draft {
            let message =
                "a CronJob needs the context of its site, and leeward.yaml gives no cluster one";
            let hint = match repository.fleet.clusters().next() {
                Some(id) => context_hint(id),
                None => "under `clusters`, add `NAMESPACE/NAME: {context: NAME}`".to_owned(),
            };
            return Err(refused(message).hint(hint).into());
        }

        let schedule = AdvanceSchedule::new(Scheduler::Kubernetes, self.request.interval);
        self.set_schedule(schedule, CRONJOB_FILE, None)?;
        Ok(WrittenCronJob {
            retired_pipelines: find_scheduled_pipelines(self.top)?,
            uncommitted_removals: find_uncommitted_removals(repository.git, self.top),
            ..self.add_cronjob_set(CronJobSet::AdvanceAndCheck, schedule, None, &sites)?
        })
    }

    /// Schedules the drills, unless leeward runs only by hand. They never run in a pipeline, whose
    /// token could then read the restored data.
    fn add_drill_cronjob(
        &mut self,
        sites: &[(&str, String)],
    ) -> anyhow::Result<Option<WrittenCronJob>> {
        if sites.is_empty() {
            return Ok(None);
        }
        let image = read_cronjob_image(self.top)?.filter(|_| !self.request.writes_cronjob);
        if self.schedule.is_none() && image.is_none() && find_advance_pipeline(self.top)?.is_none()
        {
            return Ok(None);
        }

        let schedule = AdvanceSchedule::new(Scheduler::Kubernetes, Some(Interval::DRILL));
        self.add_cronjob_set(CronJobSet::Drill, schedule, image, sites)
            .map(Some)
    }

    /// Without `image`, the `CronJob`s get the requested one, or else one in the forge's registry.
    fn add_cronjob_set(
        &mut self,
        set: CronJobSet,
        schedule: AdvanceSchedule,
        image: Option<String>,
        sites: &[(&str, String)],
    ) -> anyhow::Result<WrittenCronJob> {
        let project = self.repository.project(self.forge)?;
        let registry = SetupSubject::registry(&project);
        let image = image
            .or_else(|| self.request.image.clone())
            .unwrap_or_else(|| registry.image(VERSION));
        let is_on_forge = registry.has_image(&image);
        let (files, _) = render_cronjob(
            &CronJob {
                image: &image,
                namespace: &self.account_namespace,
                forge: project.kind.into(),
                token_variable: project.token_variable(),
                repository_url: &project.clone_url(),
                branch: &self.branch()?,
                sites,
            },
            set,
            schedule,
            Some(&project.web_url),
            is_on_forge,
        )?;
        self.files.extend(files);

        let existing = self.read_existing(&set.file())?;
        Ok(WrittenCronJob {
            file: set.file(),
            contexts: sites
                .iter()
                .map(|(context, _)| (*context).to_owned())
                .collect(),
            upload: is_on_forge.then(|| registry.upload_script(&image, VERSION)),
            missing_image: existing
                .filter(|text| !text.contains(&image))
                .map(|_| image),
            retired_pipelines: Vec::new(),
            uncommitted_removals: Vec::new(),
        })
    }

    /// Returns the name of the branch that is deployed.
    fn branch(&self) -> anyhow::Result<String> {
        let base = self
            .repository
            .git
            .base_branch(&self.repository.base.revision)?;
        Ok(parse_branch(base.branch.as_deref())?)
    }
}
