//! `leeward init`: drafts `leeward.yaml`, and writes a pipeline or a `CronJob`.

use std::path::Path;
use std::time::Duration;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::failure::usage;
use leeward_core::setup::{CiSystem, Interval, ReleaseUrl, parse_image};

use super::CommandOutput;
use crate::cli::{Format, InitArgs};
use crate::console::{Console, is_interactive};
use crate::workflow::setup::init::{self, InitRequest};
use crate::workflow::setup::{ContextSearch, Prompt};

/// The folder to which the release workflow uploads this build.
const PUBLISHED_AT: Option<&str> = option_env!("LEEWARD_RELEASE_URL");
/// The image that the release workflow pushes for this build.
const PUBLISHED_IMAGE: Option<&str> = option_env!("LEEWARD_RELEASE_IMAGE");

pub(super) fn run(
    args: &InitArgs,
    program: &Path,
    format: Format,
    console: &Console,
) -> anyhow::Result<CommandOutput> {
    let prompt: Prompt = &|question| console.ask(question);
    let can_ask = format != Format::Json && is_interactive();
    let report = init::run(&to_request(args, program)?, can_ask.then_some(prompt))?;
    Ok(CommandOutput::from_report(&report, format))
}

fn to_request(args: &InitArgs, program: &Path) -> anyhow::Result<InitRequest> {
    let build = args.setup.builder.to_options();
    let release = (args.release_url.as_deref().or(PUBLISHED_AT)).filter(|url| !url.is_empty());
    // A kubeconfig often has contexts for clusters that are gone or behind a VPN.
    let access = KubeOptions {
        request_timeout: Duration::from_secs(5).min(build.timeout),
        ..KubeOptions::new(None, args.kubeconfig.as_ref(), build.timeout)
    };

    let interval = args.interval.as_deref().map(Interval::parse).transpose()?;
    if interval.is_some() && args.ci.is_none() && args.cronjob.is_none() {
        let failure = usage("`--interval` needs `--ci` or `--cronjob`");
        return Err(failure
            .hint("add one of them, or leave out the interval")
            .into());
    }

    let exposes_secrets =
        args.ci.is_some_and(CiSystem::shares_secrets) && !args.setup.accepts_shared_secrets();
    // The name of a repository on the forge can have capitals, but that of an image cannot.
    let published_image = PUBLISHED_IMAGE.map(str::to_ascii_lowercase);
    Ok(InitRequest {
        repository: args.setup.to_repository_options(),
        build,
        search: ContextSearch {
            access,
            contexts: args.context.clone(),
            is_offline: args.offline,
        },
        forge: args.setup.forge,
        ci: args.ci,
        interval,
        release: release.map(ReleaseUrl::parse).transpose()?,
        program: program.to_owned(),
        writes_cronjob: args.cronjob.is_some() || exposes_secrets,
        accepted_risks: args.setup.accept_risk.clone(),
        image: args
            .named_image()
            .or(published_image.as_deref())
            .map(parse_image)
            .transpose()?,
    })
}
