//! `leeward key`: creates and tests an S3 access key, or revokes the old one.

use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::git::Signing;
use leeward_core::failure::{Failure, FailureKind, usage};
use leeward_core::model::target::DEFAULT_REGION;
use leeward_core::suggestion::{Flag, Hint, Subcommand, placeholder};

use super::CommandOutput;
use super::context::require_configured_context;
use crate::cli::{Format, KeyArgs, repeat_flags};
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::keys::{
    self, KeyAction, KeyOutcome, KeyRequest, KeySettings, KeyStorage, RotationOptions,
};

/// The exit code if the storage denied a request with the key.
const KEY_DOES_NOT_WORK: u8 = 1;

pub(super) fn run(args: &KeyArgs, format: Format, now: Timestamp) -> anyhow::Result<CommandOutput> {
    check_key_file(args)?;
    let mut request = to_request(args);
    let workspace = Workspace::with_timeout(&request.settings.repository, request.settings.timeout);
    workspace.update_live_selectors(&mut request.clusters);

    // `--revoke` and `--read-secrets` must not rely on the current kubeconfig context.
    require_configured_context(args.flag_without_context.as_deref(), &workspace)?;

    let KeyOutcome {
        report,
        notes,
        rotation,
    } = keys::run(&workspace, &request, now)?;

    let exit_code = match report.works {
        Some(true) => 0,
        Some(false) => KEY_DOES_NOT_WORK,
        // The test could not tell whether the key works.
        None => FailureKind::External.exit_code(),
    };
    let failure = rotation.and_then(|rotation| rotation.failure);
    Ok(CommandOutput {
        exit_code: failure
            .as_ref()
            .map_or(exit_code, |failure| failure.kind.exit_code()),
        failure,
        notes,
        ..CommandOutput::from_report(&report, format)
    })
}

fn check_key_file(args: &KeyArgs) -> Result<(), Failure> {
    let message = if !args.credentials.as_os_str().is_empty() {
        return Ok(());
    } else if args.expires.is_some() {
        "a key that expires needs a key file, which records the date"
    } else if args.pr || args.revoke {
        return Ok(());
    } else {
        "no key file is named"
    };
    Err(usage(message).hint(Hint::flag(Flag::CREDENTIALS, placeholder("FILE"))))
}

fn to_request(args: &KeyArgs) -> KeyRequest {
    // The report suggests a `leeward propose` command. Pass the repository and the target on to it.
    let propose_flags = repeat_flags(Subcommand::Propose, args).without(&[
        "--storage",
        "--context",
        "--kubeconfig",
        "--timeout",
        "--cluster",
    ]);

    let mut provide_flags = repeat_flags(Subcommand::Key, args).without(&["--revoke"]);
    if args.credentials.as_os_str().is_empty() && !args.pr {
        provide_flags = provide_flags.flag(Flag::CREDENTIALS, placeholder("FILE"));
    }

    KeyRequest {
        settings: KeySettings {
            action: if args.revoke {
                KeyAction::Revoke
            } else {
                KeyAction::Provide
            },
            is_unattended: false,
            timeout: Duration::from_secs(args.timeout),
            contexts: args.context.clone(),
            kubeconfig: args.kubeconfig.clone(),
            reads_current_keys: args.read_secrets,
            repository: RepositoryOptions {
                path: args.repo.clone(),
                base: args.base.clone(),
            },
        },
        storage: select_storage(args),
        clusters: args.cluster.clone(),
        key_file: args.credentials.clone(),
        admin_key_file: args.admin_credentials.clone(),
        rotation: args.pr.then(|| RotationOptions {
            remote: args.remote.clone(),
            forge: args.forge,
            reviewers: Vec::new(),
            signing: Signing::AsConfigured,
            build: BuildOptions {
                timeout: Duration::from_secs(args.timeout),
                ..BuildOptions::default()
            },
            incident: None,
            diagnosis: None,
        }),
        lifetime_days: args.expires,
        local_endpoint: args.local_endpoint.clone(),
        ca_file: args.ca_file.clone(),
        provide_flags,
        propose_flags,
    }
}

fn select_storage(args: &KeyArgs) -> KeyStorage {
    let Some(name) = args.to.clone() else {
        return KeyStorage::Existing(args.storage.clone());
    };
    let (Some(endpoint), Some(bucket)) = (&args.endpoint, &args.bucket) else {
        return KeyStorage::ConfiguredTarget(name);
    };

    let endpoint = endpoint.trim_end_matches('/');
    let url = match &args.prefix {
        Some(prefix) => format!("{endpoint}/{bucket}/{prefix}"),
        None => format!("{endpoint}/{bucket}"),
    };
    KeyStorage::NewTarget {
        name,
        url,
        region: args.region.as_deref().unwrap_or(DEFAULT_REGION).to_owned(),
    }
}
