//! Builds the `rclone` command that deletes one object, such as the collector's cache. It
//! takes its keys from the `AWS_*` variables, and a private CA from `RCLONE_CA_CERT`.

use super::variable_check::{check_variables, storage_fields};
use crate::model::backup::Storage;
use crate::model::port_forward::ServicePort;
use crate::suggestion::{Arguments, SuggestedCommand};

const ENV_AUTH_FLAG: &str = "--s3-env-auth";

/// A shell script that prints its process id, and then runs its arguments until the reader of the
/// pipe signals that process. It always succeeds, because a shell with `pipefail` would take that
/// signal for a failure.
const START_FORWARD: &str = r#"echo $$; "$@" & trap "kill $!" HUP INT TERM; wait; true"#;
/// Precedes [`START_FORWARD`] if the host may be an ordinary DNS name. It prints an empty address only
/// if the API server says that there is no such Service.
const SKIP_FORWARD: &str = r#"found=$(name=$3; shift 4; kubectl get "$name" --ignore-not-found -o name "$@") || exit; [ "$found" ] || { echo $$; echo; exit; }"#;
/// Reads that id, and the local address that `kubectl port-forward` has chosen. A fixed port could
/// belong to a forward to another site.
const READ_FORWARD: &str = r#"read pid; trap "kill $pid 2>/dev/null" EXIT; read _ _ address _"#;

/// The place of a cluster, from which a Service is reached.
#[derive(Clone, Copy)]
pub(crate) struct ClusterSite<'a> {
    /// The name of the cluster.
    pub(crate) cluster: &'a str,
    pub(crate) namespace: Option<&'a str>,
    /// The flags that select the cluster's API server.
    pub(crate) access_flags: &'a Arguments,
}

/// Returns a command that applies `operation` to `BUCKET/KEY` on the server of an S3 storage. More
/// flags of rclone can be appended.
fn rclone_command(
    operation: &str,
    storage: &Storage,
    path: &str,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let (url, _) = storage.url_and_bucket();
    let argument = |value: &str| storage.resolved(value).to_argument();
    // Use no port forward if the endpoint is secret, because the command would show the name of the
    // Service.
    let service = ServicePort::parse(&storage.endpoint(), site.namespace)
        .filter(|_| !storage.resolved_endpoint().is_secret());

    let program = match &service {
        Some(service) => rclone_behind_forward(service, storage, site),
        None => SuggestedCommand::program("rclone"),
    };
    program
        .operand(operation)
        .operand(argument(path).with_prefix(":s3:"))
        .flag("--s3-provider", if url.is_some() { "Other" } else { "AWS" })
        .switch(ENV_AUTH_FLAG)
        .optional_flag("--s3-endpoint", url.map(argument))
        .optional_flag("--s3-region", storage.string_field("region").map(argument))
        .switch_if("--no-check-certificate", !storage.verifies_tls())
}

/// Returns a pipeline that runs rclone for as long as `kubectl port-forward` leads to the Service.
fn rclone_behind_forward(
    service: &ServicePort,
    storage: &Storage,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let shell = |script: &str| {
        SuggestedCommand::program("sh")
            .flag("-c", script)
            .operand("sh")
    };
    let start = if service.is_certain {
        START_FORWARD.to_owned()
    } else {
        format!("{SKIP_FORWARD}; {START_FORWARD}")
    };
    let forward = shell(&start)
        .operand("kubectl")
        .operand("port-forward")
        .operand(service.kubectl_target())
        .operand(format!(":{}", service.port))
        .flag("-n", &service.namespace)
        .append(&site.access_flags.or_any_context());

    // Skip the certificate check, because no certificate names the local address. The API server
    // has chosen the pod, which identifies the server instead.
    let local_flags = if storage.uses_plain_http() {
        r#"--s3-endpoint "http://$address""#
    } else {
        r#"--s3-endpoint "https://$address" --no-check-certificate"#
    };
    // rclone does not run if the forward fails, and does not retry a port whose forward has ended.
    let local_flags = format!("{local_flags} --retries 1 --low-level-retries 1");
    let script = if service.is_certain {
        format!(r#"{READ_FORWARD} && "$@" {local_flags}"#)
    } else {
        format!(r#"{READ_FORWARD} && "$@" ${{address:+{local_flags}}}"#)
    };
    shell(&script).operand("rclone").piped_from(forward)
}

/// Returns the command that deletes the object at `BUCKET/KEY`.
pub(crate) fn delete_file_command(
    storage: &Storage,
    path: &str,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let command = rclone_command("deletefile", storage, path, site);
    check_variables(command, storage_fields(storage, site), site)
}
