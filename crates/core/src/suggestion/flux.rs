//! Suggested commands of the `flux` program.

use super::SuggestedCommand;

impl SuggestedCommand {
    /// Returns `flux resume kustomization`, or `None` if a name would be read as a flag.
    pub(crate) fn flux_resume_kustomization(name: &str, namespace: &str) -> Option<Self> {
        flux_resume(&["kustomization"], name, namespace)
    }

    /// Returns `flux resume helmrelease`, or `None` if a name would be read as a flag.
    pub(crate) fn flux_resume_helm_release(name: &str, namespace: &str) -> Option<Self> {
        flux_resume(&["helmrelease"], name, namespace)
    }

    /// Returns the command that resets the failure count of a `HelmRelease` and upgrades it again,
    /// or `None` if a name would be read as a flag.
    pub(crate) fn flux_retry_helm_release(name: &str, namespace: &str) -> Option<Self> {
        Some(flux_command("reconcile", &["helmrelease"], name, namespace)?.switch("--reset"))
    }

    /// Returns `flux resume source`, or `None` for an unknown kind or a name that would be read as
    /// a flag.
    pub(crate) fn flux_resume_source(kind: &str, name: &str, namespace: &str) -> Option<Self> {
        let subcommand = match kind {
            "GitRepository" => "git",
            "OCIRepository" => "oci",
            "Bucket" => "bucket",
            _ => return None,
        };
        flux_resume(&["source", subcommand], name, namespace)
    }
}

fn flux_resume(subcommands: &[&str], name: &str, namespace: &str) -> Option<SuggestedCommand> {
    flux_command("resume", subcommands, name, namespace)
}

fn flux_command(
    verb: &str,
    subcommands: &[&str],
    name: &str,
    namespace: &str,
) -> Option<SuggestedCommand> {
    if name.starts_with('-') || namespace.starts_with('-') {
        return None;
    }

    let mut command = SuggestedCommand::program("flux").operand(verb);
    for subcommand in subcommands {
        command = command.operand(subcommand);
    }
    Some(command.operand(name).flag("--namespace", namespace))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resumes_a_source_with_the_subcommand_of_its_kind() {
        let resume = |kind| SuggestedCommand::flux_resume_source(kind, "fleet", "flux-system");

        assert_eq!(
            resume("OCIRepository").unwrap().to_string(),
            "flux resume source oci fleet --namespace flux-system"
        );
        assert_eq!(resume("ExternalArtifact"), None);
    }
}
