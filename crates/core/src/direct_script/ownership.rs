//! Patches a cluster that Helm or another tool may later update by server-side apply.
//!
//! Helm 4 refuses to change a field that another manager owns, and does not remove it. So the script
//! gives up the fields right after the patch, and the next upgrade takes them over.
//!
//! Helm is the only tool with which this is tested.

use super::kubectl::Kubectl;
use crate::failure::Failure;
use crate::model::object::ObjectId;

const FIELD_MANAGER: &str = "leeward-direct";

/// Returns the commands that apply a JSON patch, and leave the changed fields without an owner.
pub fn patch_without_ownership(
    kubectl: Kubectl<'_>,
    cluster: &ObjectId,
    patch: &str,
) -> Result<[String; 2], Failure> {
    let manager = format!("--field-manager={FIELD_MANAGER}");
    let change = kubectl.command("patch", cluster, &[&manager, "--type", "json", "-p", patch])?;

    // To give up the fields, remove this manager's entry from `managedFields`. The entry's index is
    // known only when the script runs, so `kubectl get` prints that patch from a Go template.
    let entry = "/metadata/managedFields/{{$index}}";
    let operations = format!(
        r#"{{"op":"test","path":"{entry}/manager","value":"{FIELD_MANAGER}"}},{{"op":"remove","path":"{entry}"}}"#
    );
    let template = [
        "go-template=[{{range $index, $entry := .metadata.managedFields}}",
        &format!(r#"{{{{if eq $entry.manager "{FIELD_MANAGER}"}}}}"#),
        &operations,
        "{{end}}{{end}}]",
    ];
    let print = kubectl.command("get", cluster, &["-o", &template.concat()])?;
    let remove = kubectl.command("patch", cluster, &["--type", "json", "-p"])?;

    // Retry the removal. The entries are sorted by time, so the index can change between `get` and
    // `patch` when the operator reacts to the change.
    let retry =
        format!(r#"for attempt in 1 2 3 4 5; do sleep 1; {remove} "$({print})" && break; done"#);
    Ok([change, retry])
}
