//! `leeward withdraw`: closes the pull request of a proposal and deletes its branch.

use std::time::Duration;

use leeward_core::model::name::IncidentId;
use leeward_core::next_step::by_hand;
use leeward_core::suggestion::{Hint, Subcommand, SuggestedCommand};

use super::CommandOutput;
use super::session::Session;
use crate::cli::{Format, WithdrawArgs};
use crate::state::RepositoryOptions;
use crate::workflow::withdraw::{WithdrawOutcome, WithdrawRequest, withdraw};

pub(super) fn run(
    args: &WithdrawArgs,
    session: &Session<'_>,
    format: Format,
) -> anyhow::Result<CommandOutput> {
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
        mut report,
        failure,
        notes,
    } = withdraw(&request)?;
    if let Some(next) = &mut report.next {
        if let Hint::Command(command) = next
            && command.is_leeward(Subcommand::Plan)
            && !session.has_targets()
        {
            **command = command.clone().append(&by_hand::new_bucket_flags());
        }
        session.complete_hint(next);
    }
    Ok(CommandOutput::from_outcome(&report, format, failure, notes))
}
