//! `leeward rbac`: prints the service accounts and roles for a pipeline or a `CronJob`.

use leeward_core::setup::Account;

use super::CommandOutput;
use crate::cli::RbacArgs;
use crate::workflow::setup::rbac::{self, RbacRequest};

pub(super) fn run(args: &RbacArgs) -> anyhow::Result<CommandOutput> {
    let output = rbac::run(&RbacRequest {
        repository: args.setup.to_repository_options(),
        build: args.setup.builder.to_options(),
        accounts: (args.account).map_or(Account::ALL.to_vec(), |account| vec![account]),
        context: args.context.clone(),
        is_script: args.script,
        token_days: args.token_days,
        forge: args.setup.forge,
        accepts_shared_secrets: args.setup.accepts_shared_secrets(),
    })?;

    Ok(CommandOutput {
        notes: output.notes,
        ..CommandOutput::success(output.text)
    })
}
