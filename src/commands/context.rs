//! Keeps flags that act on a cluster from falling back to the current kubeconfig context.

use leeward_core::failure::usage;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use crate::state::Workspace;

/// Fails if `flag` was used without `--context`, and `leeward.yaml` names no context either.
pub(super) fn require_configured_context(
    flag: Option<&str>,
    workspace: &Workspace,
) -> anyhow::Result<()> {
    let Some(flag) = flag else { return Ok(()) };
    if workspace.config()?.has_contexts() {
        return Ok(());
    }
    let message = format!("`{flag}` needs `--context`, or a `context` in leeward.yaml");
    Err(usage(message)
        .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
        .into())
}
