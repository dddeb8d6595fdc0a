//! Converts `kube`'s errors about kubeconfigs, certificates and credential plugins into failures
//! with a hint.
//!
//! Errors that could quote a file or a plugin's output are reworded, because that text may contain
//! credentials.

use std::io::ErrorKind;
use std::path::Path;

use kube::Error;
use kube::client::AuthError;
use kube::config::{KubeconfigError, LoadDataError};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::suggestion::{Flag, SuggestedCommand, placeholder};

pub(super) fn from_kubeconfig_error(error: &KubeconfigError) -> Failure {
    match error {
        KubeconfigError::Parse(error) => {
            let line = error
                .location()
                .map_or_default(|position| format!("line {}: ", position.line()));
            refused(format!("{line}this is not a kubeconfig"))
                .hint(view_config().flag(Flag::KUBECONFIG, placeholder("FILE")))
        }
        KubeconfigError::LoadCertificateAuthority(error) => {
            from_data_error("certificate-authority", error)
        }
        KubeconfigError::LoadClientCertificate(error) => {
            from_data_error("client-certificate", error)
        }
        KubeconfigError::LoadClientKey(error) => from_data_error("client-key", error),
        KubeconfigError::ParseCertificates(_) => {
            refused("`certificate-authority` has no PEM certificates")
                .hint("certificate-authority: FILE")
        }
        KubeconfigError::ParseClusterUrl(error) => {
            refused(format!("`server` is not a URL: {error}")).hint("server: https://HOST:PORT")
        }
        KubeconfigError::ParseProxyUrl(error) => refused(format!(
            "`proxy-url` or `HTTPS_PROXY` is not a URL: {error}"
        ))
        .hint("proxy-url: http://HOST:PORT"),
        KubeconfigError::ParseNoProxy(_) => {
            refused("`NO_PROXY` or `no_proxy` has an empty or invalid entry")
                .hint("separate the hosts with single commas, and remove a comma at either end")
        }
        error => refused(error.to_string()).hint(view_config()),
    }
}

/// Describes a certificate or key that cannot be loaded from `field` or `field-data`.
fn from_data_error(field: &str, error: &LoadDataError) -> Failure {
    let message = match error {
        LoadDataError::DecodeBase64(_) => format!("`{field}-data` is not base64"),
        LoadDataError::ReadFile(error, path) => return unreadable_file(field, path, error),
        LoadDataError::NoBase64DataOrFile => format!("`{field}` is missing"),
    };
    refused(message).hint(format!("{field}: FILE"))
}

pub(super) fn unreadable_file(field: &str, path: &Path, error: &std::io::Error) -> Failure {
    refused(format!(
        "`{field}` `{}`: {}",
        path.display(),
        describe_io_error(error)
    ))
    .hint(view_config())
}

pub(super) fn describe_io_error(error: &std::io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file".to_owned(),
        ErrorKind::PermissionDenied => "no permission to read it".to_owned(),
        ErrorKind::IsADirectory => "it is a folder".to_owned(),
        ErrorKind::InvalidData => "it is not text".to_owned(),
        _ => error.to_string(),
    }
}

pub(super) fn from_client_error(error: &Error, plugin: Option<&str>) -> Failure {
    match error {
        Error::Auth(error) => from_auth_error(error, plugin),
        Error::InferKubeconfig(error) => from_kubeconfig_error(error),
        Error::RustlsTls(_) => refused("the certificates of the kubeconfig cannot be used")
            .hint(view_config().switch("--raw")),
        Error::ProxyProtocolUnsupported { .. } | Error::ProxyProtocolDisabled { .. } => {
            refused("the proxy is neither `http`, `https` nor `socks5`")
                .hint("proxy-url: http://HOST:PORT")
        }
        _ => refused("the settings of the kubeconfig cannot be used").hint(view_config()),
    }
}

pub(super) fn from_auth_error(error: &AuthError, plugin: Option<&str>) -> Failure {
    // If the command is not known, name the kubeconfig field that defines it.
    let plugin = plugin.unwrap_or("exec");
    match error {
        AuthError::AuthExecStart(error) => external(format!(
            "credential plugin `{plugin}` does not start: {}",
            describe_io_error(error)
        ))
        .hint(format!("install `{plugin}`, or pass --kubeconfig FILE")),
        AuthError::AuthExecRun { out, .. } => {
            let exit = out.status.code().map_or_else(
                || "was ended".to_owned(),
                |code| format!("ended with {code}"),
            );
            external(format!("credential plugin `{plugin}` {exit}")).hint(whoami())
        }
        AuthError::AuthExecParse(_)
        | AuthError::ExecPluginFailed
        | AuthError::MalformedTokenExpirationDate(_) => external(format!(
            "credential plugin `{plugin}` printed no `ExecCredential`"
        ))
        .hint(whoami()),
        AuthError::MissingCommand => {
            refused("`exec` of the user names no `command`").hint(view_config())
        }
        AuthError::ReadTokenFile(error, path) => unreadable_file("tokenFile", path, error),
        AuthError::InvalidBearerToken(_) | AuthError::InvalidBasicAuth(_) => invalid_header_value(),
        _ => external("the user of the context gave no credentials").hint(whoami()),
    }
}

pub(super) fn invalid_header_value() -> Failure {
    refused("the token or password has characters that cannot be sent").hint(view_config())
}

fn view_config() -> SuggestedCommand {
    SuggestedCommand::kubectl("config").operand("view")
}

fn whoami() -> SuggestedCommand {
    SuggestedCommand::kubectl("auth").operand("whoami")
}
