//! `leeward build`: prints a kustomization as `kustomize build` does.

use super::CommandOutput;
use crate::cli::BuildArgs;
use crate::state::RepositoryOptions;
use crate::workflow::build::{self, BuildRequest};

pub(super) fn run(args: &BuildArgs) -> anyhow::Result<CommandOutput> {
    let report = build::run(&BuildRequest {
        folder: &args.dir,
        repository: RepositoryOptions {
            path: args.repo.clone(),
            base: args.base.clone(),
        },
        restrictor: args.load_restrictor.into(),
        build: args.builder.to_options(),
    })?;

    Ok(CommandOutput {
        notes: report.notes,
        ..CommandOutput::success(report.yaml)
    })
}
