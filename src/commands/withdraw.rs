//! `leeward withdraw`: closes the pull request of a proposal and deletes its branch.

use std::time::Duration;

use super::CommandOutput;
use crate::cli::{Format, WithdrawArgs};
use crate::model::name::IncidentId;
use crate::state::RepositoryOptions;
use crate::suggestion::{Subcommand, SuggestedCommand};
use crate::workflow::withdraw::{WithdrawOutcome, WithdrawRequest, withdraw};

pub(super) fn run(args: &WithdrawArgs, format: Format) -> anyhow::Result<CommandOutput> {
    let list_incidents = SuggestedCommand::leeward(Subcommand::Status);
    let request = WithdrawRequest {
        repository: RepositoryOptions {
            path: args.repo.clone(),
            base: args.base.clone(),
        },
        incident: IncidentId::parse(&args.incident)
            .map_err(|failure| failure.hint(list_incidents))?,
        stage: args.stage,
        remote: args.remote.clone(),
        forge: args.forge,
        timeout: Duration::from_secs(args.timeout),
    };

    let WithdrawOutcome {
        report,
        failure,
        notes,
    } = withdraw(&request)?;
    Ok(CommandOutput::from_outcome(&report, format, failure, notes))
}
