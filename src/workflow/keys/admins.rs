//! Chooses the credentials that manage the keys of a MinIO server.
//!
//! An unattended run takes the server's address from Git. So it uses only credentials that name
//! their server, and no commit can direct them to another one.

use std::path::Path;

use super::scope::KeyScope;
use crate::failure::{Failure, refused};
use crate::files;
use crate::model::location::Endpoint;
use crate::s3::{S3Credentials, TlsTrust};

/// Holds `SCHEME://USER:PASSWORD@HOST[:PORT]` for each server, separated by whitespace.
const VARIABLE: &str = "LEEWARD_MINIO_ADMINS";

/// Returns the credentials from `file`, or else from the environment.
pub(super) fn find(file: Option<&Path>, scope: &KeyScope) -> anyhow::Result<Option<S3Credentials>> {
    if let Some(file) = file {
        return files::read_keys(file).map(Some);
    }
    let listed = find_in_environment(&scope.server().endpoint)?;
    Ok(listed.or_else(files::minio_root_keys_from_environment))
}

/// Returns the credentials for an unattended run.
///
/// # Errors
/// Refuses a server that has no credentials, or cannot be authenticated.
pub(super) fn find_listed(scope: &KeyScope) -> Result<S3Credentials, Failure> {
    let server = scope.server();
    let url = server.endpoint.url();
    let listed = find_in_environment(&server.endpoint)?
        .ok_or_else(|| refused(format!("`{VARIABLE}` has no entry for `{url}`")))?;
    if server.uses_tls() && server.trust == TlsTrust::Any {
        return Err(refused(format!(
            "with `verifyTLS: false`, any server could answer for `{url}`"
        )));
    }
    Ok(listed)
}

fn find_in_environment(server: &Endpoint) -> Result<Option<S3Credentials>, Failure> {
    #[expect(
        clippy::disallowed_methods,
        reason = "credentials have no flag, which would show them"
    )]
    let list = std::env::var_os(VARIABLE).unwrap_or_default();
    find_in_list(&list.to_string_lossy(), server)
}

/// Returns the credentials whose scheme, host and port are those of `server`.
fn find_in_list(list: &str, server: &Endpoint) -> Result<Option<S3Credentials>, Failure> {
    let uses_tls = |endpoint: &Endpoint| endpoint.url().starts_with("https:");
    for (index, entry) in list.split_whitespace().enumerate() {
        let (endpoint, credentials) = parse_entry(entry).ok_or_else(|| {
            refused(format!("entry {} of `{VARIABLE}` is malformed", index + 1)).hint(
                "write the server's URL, with USER:PASSWORD@ before the host and without a path",
            )
        })?;
        if endpoint.authority() == server.authority() && uses_tls(&endpoint) == uses_tls(server) {
            return Ok(Some(credentials));
        }
    }
    Ok(None)
}

fn parse_entry(entry: &str) -> Option<(Endpoint, S3Credentials)> {
    let (scheme, rest) = entry.split_once("://")?;
    // Two entries without whitespace between them would send the first user to the second host.
    if rest.contains("://") {
        return None;
    }
    let (account, host) = rest.rsplit_once('@')?;
    let (user, password) = account.split_once(':')?;
    let lookup = |name: &str| match name {
        "AWS_ACCESS_KEY_ID" => Some(user.to_owned()),
        "AWS_SECRET_ACCESS_KEY" => Some(password.to_owned()),
        _ => None,
    };
    let credentials = S3Credentials::from_variables(lookup, format!("of `{VARIABLE}`"))?;
    Some((
        Endpoint::parse(&format!("{scheme}://{host}")).ok()?,
        credentials,
    ))
}
