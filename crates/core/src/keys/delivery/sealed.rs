//! Generates the `kubeseal` commands that store an S3 key in a `SealedSecret`.
//!
//! Each site (Kubernetes cluster) has its own sealing certificate. Sealing with the wrong one gives
//! no error, so the commands never rely on the current kubeconfig context.

use super::quoting::{quote_flags, quote_path};
use super::request::{SESSION_TOKEN, UNKNOWN_CONTEXT};
use super::steps::DeliverySteps;
use super::{DeliveryRequest, Encryption, KEY_FIELDS, KubeContext};
use crate::discovery::SecretSource;
use crate::model::object::Object;
use crate::model::path::RepoPath;

const DEFAULT_CONTROLLER_NOTE: &str = "unless the controller is kube-system/sealed-secrets-controller, add \
    --controller-namespace and --controller-name (the Helm chart names it sealed-secrets)";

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
        let steps = seal(request, &deployed.id.name, scope, Output::Print)?;
        return Ok(
            steps.with_note("copy the values of `encryptedData` that this prints into the file")
        );
    }

    seal(
        request,
        &deployed.id.name,
        scope,
        Output::MergeInto(&source.file),
    )
}

pub(super) fn create(
    request: &DeliveryRequest<'_>,
    file: &RepoPath,
) -> Result<DeliverySteps, String> {
    seal(request, request.secret, None, Output::NewFile(file))
}

/// Where `kubeseal` puts the sealed values.
#[derive(Clone, Copy)]
enum Output<'a> {
    Print,
    MergeInto(&'a RepoPath),
    NewFile(&'a RepoPath),
}

fn seal(
    request: &DeliveryRequest<'_>,
    name: &str,
    scope: Option<&str>,
    output: Output<'_>,
) -> Result<DeliverySteps, String> {
    let has_context = matches!(request.context, KubeContext::Named(_));
    let connection = if has_context {
        request.connection_flags()?
    } else {
        String::new()
    };
    let namespace = request.require_namespace()?;
    super::require_literal_name(name)?;
    let manifest = request.print_manifest(name, Some(namespace), &connection)?;

    // A certificate in the repository's top folder may belong to any site, so prefer asking the
    // site's controller.
    let is_in_top_folder = |file: &RepoPath| !file.as_str().contains('/');
    let certificate = match &request.sealing.certificate {
        Some(file) if has_context && is_in_top_folder(file) => None,
        certificate => certificate.as_ref(),
    };
    let mut flags = Vec::new();
    let mut note = None;
    match (certificate, &request.sealing.controller) {
        (Some(_), _) => {}
        (None, _) if !has_context => {
            return Err(format!(
                "Git has no certificate for this site, and {UNKNOWN_CONTEXT}"
            ));
        }
        (None, Some(controller)) => {
            flags.extend([
                "--controller-namespace".to_owned(),
                controller.namespace.clone(),
            ]);
            flags.extend(["--controller-name".to_owned(), controller.name.clone()]);
        }
        (None, None) => note = Some(DEFAULT_CONTROLLER_NOTE.to_owned()),
    }
    if let Some(scope) = scope {
        flags.extend(["--scope", scope].map(str::to_owned));
    }

    let certificate_flag =
        certificate.map_or_default(|file| format!(" --cert {}", quote_path(file)));
    let output_flag = match output {
        Output::Print => String::new(),
        Output::MergeInto(file) => format!(" --merge-into {}", quote_path(file)),
        Output::NewFile(file) => format!(" --sealed-secret-file {}", quote_path(file)),
    };
    let command = format!(
        "{manifest} | kubeseal{connection} --format yaml{certificate_flag}{}{output_flag}",
        quote_flags(&flags)
    );

    if has_context {
        flags.extend(request.connection_arguments()?);
    }
    let encryption = matches!(output, Output::MergeInto(_)).then(|| Encryption::Seal {
        name: name.to_owned(),
        namespace: namespace.to_owned(),
        certificate: certificate.cloned(),
        flags,
    });
    Ok(DeliverySteps {
        commands: vec![command],
        note,
        encryption,
    })
}
