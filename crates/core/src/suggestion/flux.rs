//! Suggested commands of the `flux` program.

use super::SuggestedCommand;

impl SuggestedCommand {
    /// Returns `flux resume kustomization`, or `None` if a name would be read as a flag.
    pub fn flux_resume_kustomization(name: &str, namespace: &str) -> Option<Self> {
        flux_resume(&["kustomization"], name, namespace)
    }

    /// Returns `flux resume source git`, or `None` if a name would be read as a flag.
    pub fn flux_resume_git_source(name: &str, namespace: &str) -> Option<Self> {
        flux_resume(&["source", "git"], name, namespace)
    }
}

fn flux_resume(subcommands: &[&str], name: &str, namespace: &str) -> Option<SuggestedCommand> {
    if name.starts_with('-') || namespace.starts_with('-') {
        return None;
    }

    let mut command = SuggestedCommand::program("flux").operand("resume");
    for subcommand in subcommands {
        command = command.operand(subcommand);
    }
    Some(command.operand(name).flag("--namespace", namespace))
}
