//! The steps that keep Flux and Argo CD from undoing the pause and the sizes that the operator sets
//! during a restore.

use crate::model::argo::SKIP_RECONCILE;
use crate::model::flux::FLUX_RECONCILE;
use crate::model::object::ObjectId;
use crate::suggestion::{Flag, SuggestedCommand, placeholder};

/// Returns the lines that accompany a printed Restore. If the `controller` that applies the cluster
/// is not known, they cover each kind. Without a `context`, the user has to fill it in.
pub fn restore_steps(
    namespace: &str,
    cluster: &str,
    controller: Option<&ObjectId>,
    context: Option<&str>,
) -> Vec<String> {
    let access = Flag::CONTEXT.with_each(context);
    let may_be = |kind: &str| controller.is_none_or(|id| id.kind == kind);
    let select_controller = |command: SuggestedCommand| {
        let name = controller.map_or_else(|| placeholder("NAME"), |id| id.name.as_str().into());
        let namespace = controller.and_then(|id| id.namespace.as_deref());
        command.operand(name).flag(
            "-n",
            namespace.map_or_else(|| placeholder("NAMESPACE"), Into::into),
        )
    };

    let mut lines = vec![
        "A GitOps controller can restart the database during a restore. Apply the Restore with kubectl, not".to_owned(),
        "through Git. Run `before` first, and `after` once it has succeeded, in the cluster's context.".to_owned(),
    ];
    let mut add_steps = |heading: &str, [before, after]: [SuggestedCommand; 2]| {
        lines.extend([
            format!("{heading}:"),
            format!("  before: {}", before.on_site(&access)),
            format!("  after:  {}", after.on_site(&access)),
        ]);
    };

    if may_be("Kustomization") {
        let command = SuggestedCommand::kubectl("annotate")
            .operand("pxc")
            .operand(cluster)
            .flag("-n", namespace);
        add_steps(
            "With a Flux Kustomization",
            set_and_remove(command, FLUX_RECONCILE, "disabled"),
        );
    }
    if may_be("HelmRelease") {
        let commands = ["suspend", "resume"].map(|verb| {
            select_controller(
                SuggestedCommand::program("flux")
                    .operand(verb)
                    .operand("helmrelease"),
            )
        });
        add_steps("With a Flux HelmRelease", commands);
    }
    if may_be("Application") {
        // Flux removes the fields of kubectl's default manager from an Application that it applies.
        let command = select_controller(
            SuggestedCommand::kubectl("annotate").operand("applications.argoproj.io"),
        )
        .flag("--field-manager", "flux-client-side-apply");
        add_steps(
            "With an Argo CD Application (an ApplicationSet needs the annotation in `preservedFields`)",
            set_and_remove(command, SKIP_RECONCILE, "true"),
        );
    }
    lines
}

fn set_and_remove(annotate: SuggestedCommand, name: &str, value: &str) -> [SuggestedCommand; 2] {
    [
        annotate
            .clone()
            .switch("--overwrite")
            .operand(format!("{name}={value}")),
        annotate.operand(format!("{name}-")),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_controller_gets_only_its_own_commands() {
        let release = ObjectId::namespaced(
            "helm.toolkit.fluxcd.io",
            "v2",
            "HelmRelease",
            "apps",
            "orders",
        );

        assert_eq!(
            restore_steps("shop", "db", Some(&release), Some("eu"))[3..],
            [
                "  before: flux suspend helmrelease orders -n apps --context eu",
                "  after:  flux resume helmrelease orders -n apps --context eu"
            ]
        );
    }
}
