//! Chooses the credentials that manage the keys of a MinIO server.
//!
//! An unattended run takes the server's address from Git. So it uses only credentials that name
//! their server, and no commit can direct them to another one.

use std::collections::BTreeSet;
use std::path::Path;

use leeward_adapters::s3::{S3Credentials, TlsTrust};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::Storage;
use leeward_core::model::location::Endpoint;
use leeward_core::model::raw_url::RawUrl;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::scope::{KeyScope, backup_location};
use super::selection::check_trust;
use crate::state::deployment::ClusterSet;
use crate::state::files;

/// Holds `SCHEME://USER:PASSWORD@HOST[:PORT]` for each server, separated by whitespace. So does each
/// variable that adds `_` and a suffix to this name, because GitLab cannot mask whitespace.
const VARIABLE: &str = "LEEWARD_MINIO_ADMINS";

/// Returns the credentials from `file`, or else from the environment.
pub(super) fn find(file: Option<&Path>, scope: &KeyScope) -> anyhow::Result<Option<S3Credentials>> {
    if let Some(file) = file {
        return files::read_keys(file).map(Some);
    }
    let endpoint = &scope.server().endpoint;
    let mut as_written = endpoint.clone();
    as_written.set_namespace(None);
    let listed = find_in_environment(endpoint)?.or(find_in_environment(&as_written)?);
    Ok(listed.or_else(files::minio_root_keys_from_environment))
}

/// Returns the credentials for an unattended run.
///
/// # Errors
/// Refuses a server that has no credentials, or cannot be authenticated.
pub(super) fn find_listed(scope: &mut KeyScope) -> Result<S3Credentials, Failure> {
    check_authentic(scope)?;

    // If no entry names the Service with its namespace, look it up as written, and stop adding the
    // cluster's namespace to the address. Otherwise the credentials for a short name would go to
    // whichever namespace has a Service of that name.
    if find_in_environment(&scope.server().endpoint)?.is_none() {
        scope.namespace = None;
        for location in &mut scope.locations {
            location.endpoint.set_namespace(None);
        }
    }

    let server = scope.server();
    let url = server.endpoint.resolved_url();
    find_in_environment(&server.endpoint)?
        .ok_or_else(|| refused(format!("`{VARIABLE}` has no entry for `{url}`")))
}

/// Refuses a server that neither Git nor the environment names. Otherwise, editing a live cluster
/// could direct the user's credentials to any address.
pub(super) fn check_confirmed(scope: &KeyScope, in_git: &ClusterSet) -> Result<(), Failure> {
    if scope.is_target {
        return Ok(());
    }
    let address = |storage: &Storage| (storage.endpoint(), storage.uses_plain_http());
    let known: BTreeSet<_> = in_git
        .clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.values())
        .map(address)
        .collect();

    for storage in scope.clusters.iter().flat_map(|scoped| &scoped.storages) {
        let endpoint = backup_location(storage)?.endpoint;
        if !known.contains(&address(storage)) && find_in_environment(&endpoint)?.is_none() {
            let message = format!(
                "only the live cluster says that `{}` is at {}; confirm the address before keys are sent there",
                storage.name,
                endpoint.resolved_url()
            );
            return Err(refused(message).hint(Hint::flag(Flag::LOCAL_ENDPOINT, placeholder("URL"))));
        }
    }
    Ok(())
}

/// Refuses a server that an unattended run cannot authenticate.
pub(super) fn check_authentic(scope: &KeyScope) -> Result<(), Failure> {
    let server = scope.server();
    if server.uses_tls() && server.trust == TlsTrust::Any {
        let url = server.endpoint.resolved_url();
        return Err(refused(format!(
            "with `verifyTLS: false`, any server could answer for `{url}`"
        )));
    }
    check_trust(scope)
}

fn find_in_environment(server: &Endpoint) -> Result<Option<S3Credentials>, Failure> {
    let variables = std::env::vars_os();
    let variables = variables
        .map(|(name, value)| [name, value].map(|text| text.to_string_lossy().into_owned()));
    find_in_variables(variables.collect(), server)
}

/// Searches the variables, each a name and a value, in the order of their names.
fn find_in_variables(
    variables: BTreeSet<[String; 2]>,
    server: &Endpoint,
) -> Result<Option<S3Credentials>, Failure> {
    for [name, list] in variables {
        let suffix = name.strip_prefix(VARIABLE);
        if suffix.is_some_and(|suffix| suffix.is_empty() || suffix.starts_with('_'))
            && let Some(credentials) = find_in_list(&name, &list, server)?
        {
            return Ok(Some(credentials));
        }
    }
    Ok(None)
}

/// Returns the credentials whose scheme, host and port are those of `server`.
fn find_in_list(
    variable: &str,
    list: &str,
    server: &Endpoint,
) -> Result<Option<S3Credentials>, Failure> {
    let uses_tls = |endpoint: &Endpoint| endpoint.url().starts_with("https:");
    for (index, entry) in list.split_whitespace().enumerate() {
        let (endpoint, credentials) = parse_entry(variable, entry).ok_or_else(|| {
            refused(format!("entry {} of `{variable}` is malformed", index + 1)).hint(
                "write the server's URL, with USER:PASSWORD@ before the host and without a path",
            )
        })?;
        if endpoint.authority() == server.server() && uses_tls(&endpoint) == uses_tls(server) {
            return Ok(Some(credentials));
        }
    }
    Ok(None)
}

fn parse_entry(variable: &str, entry: &str) -> Option<(Endpoint, S3Credentials)> {
    let url = RawUrl::new(entry);
    let scheme = url.scheme()?;
    let rest = url.without_scheme();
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
    let credentials = S3Credentials::from_variables(lookup, format!("of `{variable}`"))?;
    Some((
        Endpoint::parse(&format!("{scheme}://{host}")).ok()?,
        credentials,
    ))
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret as _;

    use super::*;

    fn find_user(variables: &[[&str; 2]], url: &str) -> Result<Option<String>, Failure> {
        let variables = variables.iter().map(|pair| pair.map(str::to_owned));
        let found = find_in_variables(variables.collect(), &Endpoint::parse(url).unwrap())?;
        Ok(found.map(|keys| keys.access_key.expose_secret().to_owned()))
    }

    #[test]
    fn each_server_can_have_a_variable_of_its_own() {
        let variables = [
            ["LEEWARD_MINIO_ADMINS_A", "https://later:pw@a"],
            ["LEEWARD_MINIO_ADMINS", "https://one:pw@a https://two:pw@b"],
            ["LEEWARD_MINIO_ADMINS_EU", "https://three:pw@c"],
            ["LEEWARD_MINIO_ADMINSX", "https://other:pw@d"],
        ];
        let users = ["a", "b", "c", "d"]
            .map(|host| find_user(&variables, &format!("https://{host}")).unwrap());

        let expected = [Some("one"), Some("two"), Some("three"), None];
        assert_eq!(users.each_ref().map(Option::as_deref), expected);
    }

    #[test]
    fn an_error_names_the_variable_without_its_value() {
        let variables = [["LEEWARD_MINIO_ADMINS_EU", "user:sesame"]];
        let failure = find_user(&variables, "https://a").unwrap_err();

        assert_eq!(
            failure.message,
            "entry 1 of `LEEWARD_MINIO_ADMINS_EU` is malformed"
        );
    }
}
