//! The command that installs an operator for the drills without disturbing production's.

use crate::suggestion::{ArgumentValue, SuggestedCommand, placeholder};

const CHART_REPOSITORY: &str = "https://percona.github.io/percona-helm-charts/";

/// Returns the command that installs an operator with rights only in `namespace`. The user fills in
/// the version of production's operator.
///
/// It must set neither `watchNamespace` nor `watchAllNamespaces`. With either, the chart grants a
/// `ClusterRole`, and the new operator replaces the CA of the webhook that all operators of the site
/// share. The API server then rejects every change to production's clusters.
pub fn install_operator_command(namespace: &str, context: Option<&str>) -> SuggestedCommand {
    SuggestedCommand::program("helm")
        .operand("install")
        .operand("drill-operator")
        .operand("pxc-operator")
        .flag("--repo", CHART_REPOSITORY)
        .flag("--version", placeholder("VERSION"))
        // Production uses the same CRDs.
        .switch("--skip-crds")
        .flag("--namespace", namespace)
        .flag(
            "--kube-context",
            ArgumentValue::known_or(context, "CONTEXT"),
        )
}
