//! `leeward plan`: shows the changes, risks and files of a recovery.

use jiff::Timestamp;
use leeward_core::plan::Delivery;
use leeward_core::suggestion::{Arguments, Flag};

use super::CommandOutput;
use super::recovery::{check_typed_flags, open_workspace, to_recovery_request, update_selection};
use super::recovery_output::to_output;
use super::session::Session;
use crate::cli::{Format, PlanArgs};
use crate::workflow::plan::{self, PlanRequest};

pub(super) fn run(
    args: &PlanArgs,
    session: &Session<'_>,
    format: Format,
    now: Timestamp,
) -> anyhow::Result<CommandOutput> {
    let workspace = open_workspace(&args.recovery)?;

    let mut notes = Vec::new();
    let mut recovery = to_recovery_request(&args.recovery, choose_delivery(args), now, &mut notes)?;
    if !args.manual {
        check_typed_flags(&workspace, session, recovery.incident.stage)?;
    }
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
    let mut outcome = plan::execute(&workspace, request, now)?;
    outcome.notes.extend(notes);
    Ok(to_output(outcome, session, format))
}

fn choose_delivery(args: &PlanArgs) -> Delivery {
    if args.direct {
        Delivery::Immediate
    } else if args.out.is_some() {
        Delivery::Reviewed
    } else {
        Delivery::Shown
    }
}
