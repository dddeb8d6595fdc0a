//! `leeward check`: reports whether each cluster can be restored, and could fail over.

use jiff::Timestamp;
use leeward_adapters::net::pushgateway::Metrics;
use leeward_core::failure::usage;
use leeward_core::readiness::WaivedReads;
use leeward_core::report::ReadinessReport;
use leeward_core::suggestion::{Hint, placeholder};

use super::CommandOutput;
use super::monitoring::{Job, Monitoring};
use crate::cli::{CheckArgs, Format, is_dry_run_requested};
use crate::state::RepositoryOptions;
use crate::state::config::ConfigFile;
use crate::workflow::check::{self, CheckRequest, TestWrites};

pub(super) fn run(
    args: &CheckArgs,
    format: Format,
    now: Timestamp,
    monitoring: Option<Monitoring<'_>>,
) -> anyhow::Result<CommandOutput> {
    let request = to_request(args)?;
    let result = check::run(&request, now);

    if let Some(monitoring) = monitoring {
        let metrics = match &result {
            Ok(report) => Metrics::Complete(report.metrics()),
            Err(_) => Metrics::Partial(ReadinessReport::metrics_of_failed_run(now)),
        };
        let job = Job {
            name: "leeward-check",
            repository: &request.repository,
            remote: None,
            context: request
                .access
                .as_ref()
                .and_then(|access| access.context.as_deref()),
            clusters: &request.clusters,
        };
        monitoring.push(&job, &metrics);
    }

    let report = result?;
    let output = match format {
        Format::Html => CommandOutput::success(report.html()?),
        Format::Prometheus => CommandOutput::success(report.metrics()),
        _ => CommandOutput::from_report(&report, format),
    };

    Ok(CommandOutput {
        exit_code: report.readiness.state.exit_code(),
        ..output
    })
}

fn to_request(args: &CheckArgs) -> anyhow::Result<CheckRequest> {
    let CheckArgs {
        repository, live, ..
    } = args;
    let build = repository.builder.to_options();
    let config = repository
        .config
        .as_deref()
        .map(ConfigFile::read)
        .transpose()?;
    let has_contexts = args.has_contexts
        || config
            .as_ref()
            .is_some_and(|file| file.config.has_own_contexts());
    let access = args.api_server.to_kube_options(build.timeout);
    let has_site = has_contexts || args.api_server.is_explicit() || access.is_available();
    let uses_sites = has_site && !live.git_only;

    if live.write_probe && !uses_sites {
        let message = "`--write-probe` needs the cluster that has the target's Secret";
        return Err(usage(message)
            .hint(Hint::flag("--context", placeholder("NAME")))
            .into());
    }
    if live.write_probe && !live.read_secrets {
        let message = "`--write-probe` needs the key in the target's Secret";
        return Err(usage(message).hint(Hint::switch("--read-secrets")).into());
    }

    Ok(CheckRequest {
        repository: RepositoryOptions {
            path: repository.repo.clone(),
            base: repository.base.clone(),
        },
        config,
        build,
        restrictor: repository.load_restrictor.map(Into::into),
        create_kustomization: repository.create_kustomization,
        clusters: args.cluster.clone(),
        exclude: args.exclude.clone(),
        target: args.to.clone(),
        access: uses_sites.then_some(access),
        reads_secrets: live.read_secrets,
        writes: if is_dry_run_requested() {
            TestWrites::Nothing
        } else if live.write_probe {
            TestWrites::Everything
        } else {
            TestWrites::Objects
        },
        waived: WaivedReads {
            sites: live.git_only,
            keys: args.has_declined_secrets,
        },
    })
}
