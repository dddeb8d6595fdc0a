//! `leeward plan`: shows the changes, risks and files of a recovery.

use jiff::Timestamp;

use super::CommandOutput;
use super::recovery::{open_workspace, to_output, to_recovery_request, update_selection};
use crate::cli::{Format, PlanArgs};
use crate::suggestion::{Arguments, Flag};
use crate::workflow::plan::{self, PlanRequest};

pub(super) fn run(
    args: &PlanArgs,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let workspace = open_workspace(&args.recovery)?;

    let mut recovery = to_recovery_request(&args.recovery)?;
    update_selection(&workspace, &mut recovery.selection);
    if args.direct {
        // Suggested `plan` commands repeat these flags. `propose` does not accept them.
        recovery.flags.plan_only = Arguments::new()
            .switch(Flag::DIRECT)
            .optional_flag("--controller-context", args.controller_context.as_ref());
    }

    let plan_only = std::mem::take(&mut recovery.flags.plan_only);
    recovery.flags.plan_only = plan_only.switch_if("--manual", args.manual);

    let request = PlanRequest {
        is_manual: args.manual,
        recovery,
        output_folder: args.out.clone(),
        direct_script: args.direct,
        controller_context: args.controller_context.clone(),
    };
    Ok(to_output(plan::execute(&workspace, request, now)?, format))
}
