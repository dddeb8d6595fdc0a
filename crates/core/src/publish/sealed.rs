//! Generates the `kubeseal` commands that store an S3 key in a `SealedSecret`.
//!
//! Each site (Kubernetes cluster) has its own sealing certificate. Sealing with the wrong one gives
//! no error, so the commands never rely on the current kubeconfig context.

use super::{
    DeliveryRequest, DeliverySteps, KEY_FIELDS, KubeContext, SESSION_TOKEN, UNKNOWN_CONTEXT,
    quote_path,
};
use crate::discovery::SecretSource;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::suggestion::quoted;

/// Seals the key into an existing `SealedSecret`. `written` is that object as its file holds it.
pub(super) fn update(
    request: &DeliveryRequest<'_>,
    source: &SecretSource,
    written: &Object,
    file_has_other_objects: bool,
) -> Result<DeliverySteps, String> {
    let deployed = &source.object;
    let spec = &deployed.value["spec"];
    if !request.has_token && spec["encryptedData"].get(SESSION_TOKEN).is_some() {
        return Err(format!(
            "seal the key yourself, and remove the old `{SESSION_TOKEN}`"
        ));
    }

    if KEY_FIELDS
        .iter()
        .any(|field| spec["template"]["data"].get(field).is_some())
    {
        return Err("a template computes the key: seal its inputs yourself".to_owned());
    }

    let annotations = &deployed.value["metadata"]["annotations"];
    let has_scope =
        |scope: &&str| annotations[format!("sealedsecrets.bitnami.com/{scope}")] == "true";
    let scope = ["cluster-wide", "namespace-wide"]
        .into_iter()
        .find(has_scope);
    let scope_flag = scope
        .map(|scope| format!(" --scope {scope}"))
        .unwrap_or_default();

    // `--merge-into` drops the file's other objects. It also binds the value to the name and
    // namespace in the file, so it may not decrypt if the build changes them, unless the scope is
    // cluster-wide. In these cases, print the sealed values for the user to copy.
    let is_renamed_by_build = written.id.name != deployed.id.name
        || written
            .id
            .namespace
            .as_deref()
            .is_some_and(|namespace| Some(namespace) != request.namespace);

    if file_has_other_objects || (is_renamed_by_build && scope != Some("cluster-wide")) {
        let steps = seal(request, &deployed.id.name, &scope_flag)?;
        return Ok(
            steps.with_note("copy the values of `encryptedData` that this prints into the file")
        );
    }

    seal(
        request,
        &deployed.id.name,
        &format!("{scope_flag} --merge-into {}", quote_path(&source.file)),
    )
}

pub(super) fn create(
    request: &DeliveryRequest<'_>,
    file: &RepoPath,
) -> Result<DeliverySteps, String> {
    seal(
        request,
        request.secret,
        &format!(" --sealed-secret-file {}", quote_path(file)),
    )
}

fn seal(
    request: &DeliveryRequest<'_>,
    name: &str,
    output_flags: &str,
) -> Result<DeliverySteps, String> {
    let has_context = matches!(request.context, KubeContext::Named(_));
    let connection = if has_context {
        request.connection_flags()?
    } else {
        String::new()
    };
    let manifest = request.print_manifest(name, Some(request.require_namespace()?), &connection)?;
    let command = |flags: &str| {
        DeliverySteps::single(format!(
            "{manifest} | kubeseal{connection} --format yaml{flags}{output_flags}"
        ))
    };

    // A certificate in the repository's top folder may belong to any site, so prefer asking the
    // site's controller.
    let is_in_top_folder = |file: &RepoPath| !file.as_str().contains('/');
    let certificate = match &request.sealing.certificate {
        Some(file) if has_context && is_in_top_folder(file) => None,
        certificate => certificate.as_ref(),
    };
    match (certificate, &request.sealing.controller) {
        (Some(file), _) => Ok(command(&format!(" --cert {}", quote_path(file)))),
        (None, _) if !has_context => Err(format!("Git has no certificate for this site, and {UNKNOWN_CONTEXT}")),
        (None, Some(controller)) => Ok(command(&format!(
            " --controller-namespace {} --controller-name {}",
            quoted(&controller.namespace),
            quoted(&controller.name)
        ))),
        (None, None) => Ok(command("").with_note(
            "unless the controller is kube-system/sealed-secrets-controller, add --controller-namespace and \
             --controller-name (the Helm chart names it sealed-secrets)",
        )),
    }
}
