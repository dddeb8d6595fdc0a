//! Proposes a tested key: one pull request with the encrypted Secrets and the rotation's overlay.

use std::collections::BTreeMap;

use anyhow::Context as _;
use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::s3::S3Credentials;
use leeward_core::failure::{Failure, refused};
use leeward_core::keys::delivery::{Delivery, Encryption};
use leeward_core::keys::warn_approver;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::ids;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::new_key::{NewKey, fingerprint};
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{self, StorageScope};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::report::{DiagnosisFilter, KeyOperation, abbreviate_list};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};
use secrecy::ExposeSecret as _;

use super::context::KeyContext;
use super::encrypt::Encryptor;
use super::owned_keys::creator_digest;
use super::users::KeyUsers;
use super::{KeyOutcome, KeyRequest, RotationOptions};
use crate::state::Workspace;
use crate::state::settings::Settings;
use crate::workflow::propose::{PullRequestOptions, PushOptions, publish_with_key};
use crate::workflow::recovery::{
    ClusterFindings, IncidentOptions, KeyOptions, ProposedKey, RecoveryFlags, RecoveryRequest,
    RepairOptions, SavedDiagnosis, SelectionOptions, TargetOptions, failure_if_refused,
    plan_with_key,
};
use crate::workflow::shared::forges;

/// Fetches the base of a pull request, and checks that the forge is known and has a token. Returns
/// `None` if there is no pull request.
pub(super) fn fetch_base(
    workspace: &Workspace,
    request: &KeyRequest,
) -> anyhow::Result<Option<Workspace>> {
    let Some(options) = &request.rotation else {
        return Ok(None);
    };
    let timeout = request.settings.timeout;
    let repository = workspace.repository()?;
    let remote = repository.open_remote(options.remote.as_deref(), timeout)?;
    let base = remote.fetch_current_base(request.settings.repository.base.as_deref())?;

    let settings = Settings::read(repository, Some(&base), options.remote.as_deref());
    let project = forges::detect_project(&remote, options.forge.or(settings.forge))?;
    forges::connect(project, timeout)?;
    Ok(Some(workspace.with_base(&base)))
}

pub(super) struct Rotation<'a> {
    pub(super) context: &'a KeyContext<'a>,
    /// A workspace whose base is the fetched branch of the remote.
    pub(super) workspace: &'a Workspace,
    pub(super) git: &'a KeyUsers<'a>,
    pub(super) options: &'a RotationOptions,
}

impl Rotation<'_> {
    /// Refuses a key that no pull request can deliver.
    pub(super) fn check_scope(&self) -> Result<(), Failure> {
        let context = self.context;
        if let Some(conflict) = context.scope.conflicts.values().next() {
            return Err(refused(conflict.clone()));
        }
        if self.clusters().is_empty() {
            let message = format!(
                "no schedule or binlog collector uses `{}`",
                context.scope.name
            );
            return Err(refused(message).hint(Hint::omit(Flag::PR)));
        }
        Ok(())
    }

    /// `existing_key` is the content of the key file.
    pub(super) fn run_with_file(
        &self,
        request: &KeyRequest,
        existing_key: Option<S3Credentials>,
    ) -> anyhow::Result<KeyOutcome> {
        let context = self.context;
        self.check_scope()?;
        let has_token = existing_key.as_ref().is_some_and(|key| key.token.is_some());
        let deliveries = context.plan_deliveries(self.git, has_token)?;

        let (key, mut outcome) = context.provide_key(request, existing_key, Some(self.git))?;
        if outcome.report.works != Some(true) {
            return Ok(outcome);
        }
        let is_encrypted = |listed: &Delivery| {
            deliveries
                .iter()
                .any(|planned| planned.encryption.is_some() && planned.file == listed.file)
        };
        outcome
            .report
            .deliveries
            .retain(|listed| !is_encrypted(listed));
        let is_new = outcome.report.operation == KeyOperation::Created;
        let proposed = self.prepare(&key, &deliveries, is_new)?;
        self.publish(&proposed, outcome)
    }

    /// Encrypts the key and plans its rotation. Changes nothing. `is_new` says whether this run
    /// creates the key.
    pub(super) fn prepare(
        &self,
        key: &S3Credentials,
        deliveries: &[Delivery],
        is_new: bool,
    ) -> anyhow::Result<ProposedKey> {
        let context = self.context;
        let encryptor = Encryptor {
            files: &self.workspace.base()?.tree()?,
            key,
            timeout: context.settings.timeout,
        };
        let mut files = BTreeMap::new();
        for (path, encryption) in list_encrypted_files(deliveries)? {
            let file = encryptor
                .update(&path, encryption)
                .with_context(|| format!("failed to put the key into `{path}`"))?;
            files.insert(path, file);
        }

        let is_from_file = context.key_file.is_some();
        let fingerprint = fingerprint(key.access_key.expose_secret().as_bytes());
        let admin = context.admin_keys.as_ref().filter(|_| is_new);
        let proposed = ProposedKey {
            creator: admin.map(|admin| creator_digest(&fingerprint, admin)),
            record: NewKey {
                fingerprint,
                files: files.keys().map(RepoPath::to_string).collect(),
                names_old_keys: !is_from_file && !context.current_keys.keys.is_empty(),
            },
            files,
            is_from_file,
        };

        let request = self.to_request(&proposed)?;
        let failure = match plan_with_key(self.workspace, &request, Some(&proposed), context.now) {
            Ok(planned) => failure_if_refused(&planned, &request),
            Err(error) => Some(to_failure(&error)),
        };
        match failure {
            Some(failure) => Err(complete_hint(failure, &request.propose_command()).into()),
            None => Ok(proposed),
        }
    }

    /// Opens or updates the pull request, and adds it to `outcome`.
    pub(super) fn publish(
        &self,
        key: &ProposedKey,
        mut outcome: KeyOutcome,
    ) -> anyhow::Result<KeyOutcome> {
        let Self {
            context,
            workspace,
            options,
            ..
        } = self;
        let base = &workspace.base()?.revision.name;
        let settings = Settings::read(
            workspace.repository()?,
            Some(base),
            options.remote.as_deref(),
        );
        let push = PushOptions {
            remote: options.remote.clone(),
            direct_branch: None,
            timeout: context.settings.timeout,
            pull_request: Some(PullRequestOptions {
                forge: options.forge.or(settings.forge),
                labels: Vec::new(),
                reviewers: if options.reviewers.is_empty() {
                    settings.reviewers
                } else {
                    options.reviewers.clone()
                },
                is_draft: false,
                reopen: !context.settings.is_unattended,
            }),
            live_files: Vec::new(),
        };

        let request = self.to_request(key)?;
        let findings = self.list_findings(&outcome);
        let rotation = publish_with_key(
            workspace,
            request,
            Some(key),
            &push,
            options.signing,
            &findings,
            context.now,
        )?;

        let advance = context
            .settings
            .repository
            .apply_to(SuggestedCommand::leeward(Subcommand::Advance))
            .append(&self.access().to_flags());
        outcome.report.next = rotation.failure.is_none().then(|| advance.into());
        outcome
            .report
            .proposal
            .clone_from(&rotation.report.proposal);
        let warnings = rotation.report.warnings_for_approver().into_iter();
        let unreported = warnings.filter(|warning| warning.id != ids::SECRET_CONTENT);
        outcome
            .report
            .warnings
            .extend(unreported.map(|warning| warning.message));
        outcome.notes.extend_from_slice(&rotation.notes);
        outcome.rotation = Some(rotation);
        Ok(outcome)
    }

    fn list_findings(&self, outcome: &KeyOutcome) -> ClusterFindings {
        let mut caveats: Vec<String> = self.context.describe_missed_folders().collect();
        // Nobody sees the report of an unattended run, so put its warnings into the pull request.
        if self.context.settings.is_unattended {
            caveats.extend_from_slice(&outcome.report.warnings);
        }
        let manual = &outcome.report.deliveries;
        self.clusters()
            .iter()
            .map(|cluster| {
                (
                    cluster.id.clone(),
                    warn_approver(&cluster.id, manual, &caveats),
                )
            })
            .collect()
    }

    /// Returns the clusters that write with the key. The others only get the Secret.
    fn clusters(&self) -> Vec<&Cluster> {
        self.context
            .scope
            .clusters
            .iter()
            .filter(|scoped| {
                scoped
                    .storages
                    .iter()
                    .any(|storage| scoped.cluster.backup.uses(&storage.name))
            })
            .map(|scoped| &scoped.cluster)
            .collect()
    }

    fn access(&self) -> KubeOptions {
        let settings = self.context.settings;
        let only_context = settings
            .contexts
            .first()
            .filter(|_| settings.contexts.len() == 1);
        KubeOptions::new(only_context, settings.kubeconfig.as_ref(), settings.timeout)
    }

    fn select_clusters(&self) -> SelectionOptions {
        let storage = &self.context.scope.name;
        let clusters = self.clusters();
        let mut selection = SelectionOptions {
            clusters: Vec::new(),
            all: false,
            exclude: Vec::new(),
            storage: Some(storage.clone()),
            scope: StorageScope::Endpoint,
        };

        if clusters
            .iter()
            .all(|cluster| cluster.backup.storages.contains_key(storage))
        {
            selection.clusters = clusters
                .iter()
                .map(|cluster| cluster.id.to_string())
                .collect();
        } else {
            // Some clusters use another name for the storage. The planner finds such a storage only
            // in clusters that it selects itself, so select all clusters and exclude the others.
            let others = self
                .git
                .declared
                .clusters
                .iter()
                .filter(|other| clusters.iter().all(|cluster| cluster.id != other.id));
            selection.all = true;
            selection.exclude = others.map(|other| other.id.to_string()).collect();
        }
        selection
    }

    fn to_request(&self, key: &ProposedKey) -> anyhow::Result<RecoveryRequest> {
        let selection = self.select_clusters();
        let reason = match key.record.files.as_slice() {
            [] => "A new key has passed its test".to_owned(),
            files => format!(
                "A new key has passed its test, and is encrypted into {}",
                abbreviate_list(files)
            ),
        };
        let diagnosis = self
            .options
            .diagnosis
            .as_ref()
            .map(|report| SavedDiagnosis::from_reports([report], DiagnosisFilter::default()));

        Ok(RecoveryRequest {
            repository: self.context.settings.repository.clone(),
            delivery: plan::Delivery::Reviewed,
            accepted_risks: None,
            flags: RecoveryFlags {
                settings: Flag::STORAGE
                    .with(&self.context.scope.name)
                    .flag(Flag::ACTION, Action::Rotate.as_str()),
                clusters: Flag::CLUSTER
                    .with_each(&selection.clusters)
                    .append(&Flag::EXCLUDE.with_each(&selection.exclude)),
                ..RecoveryFlags::default()
            },
            selection,
            target: TargetOptions {
                key_expires: self.context.key_expiry(),
                ..TargetOptions::default()
            },
            repair: RepairOptions::default(),
            incident: IncidentOptions {
                id: self.options.incident.clone(),
                action: Some(Action::Rotate),
                stage: Stage::Protect,
                reason: Some(reason),
                confirmed_backup: None,
            },
            config: None,
            build: self.options.build,
            restrictor: None,
            create_kustomization: false,
            methods: &[ActivationMethod::Component, ActivationMethod::Append],
            operator_version: None,
            diagnosis: diagnosis.transpose()?,
            verdicts: Vec::new(),
            access: Some(self.access()).filter(KubeOptions::is_explicit),
            keys: KeyOptions::default(),
        })
    }
}

/// Returns each file that leeward can update, once.
pub(super) fn list_encrypted_files(
    deliveries: &[Delivery],
) -> anyhow::Result<BTreeMap<RepoPath, &Encryption>> {
    let mut files = BTreeMap::new();
    for delivery in deliveries {
        if let (Some(file), Some(encryption)) = (&delivery.file, &delivery.encryption) {
            files.insert(RepoPath::parse(file)?, encryption);
        }
    }
    Ok(files)
}

/// Turns a hint that has only flags into a whole `propose` command, because the planner suggests
/// flags of that command. The exception is `--admin-credentials`, which belongs to `key`.
fn complete_hint(failure: Failure, propose: &SuggestedCommand) -> Failure {
    match failure.hint.clone() {
        Some(Hint::Flags(flags)) if !flags.has_flag(Flag::ADMIN_CREDENTIALS) => {
            failure.hint(propose.clone().replace_flags(&flags))
        }
        _ => failure,
    }
}
