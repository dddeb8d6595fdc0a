//! Commands that write one value to a secret store, at the address from which External Secrets
//! reads it.

use std::fmt;

use serde_json::Value;

use super::quoting::quote_name;
use crate::model::location::Endpoint;

/// A value in a store, as an `ExternalSecret` refers to it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RemoteRef<'a> {
    /// The name or path of the entry in the store.
    pub(super) key: &'a str,
    /// Empty if the whole entry is the value.
    pub(super) property: &'a str,
}

impl fmt::Display for RemoteRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.property {
            "" => write!(f, "`{}`", self.key),
            property => write!(f, "`{property}` of `{}`", self.key),
        }
    }
}

/// Returns the command that writes its standard input to a store, or the reason why there is none.
pub(super) fn write_command(provider: &Value, reference: &RemoteRef<'_>) -> Result<String, String> {
    // `provider` has a single key, which names the kind of store: `{"vault": {...}}`.
    match provider
        .as_object()
        .and_then(|fields| fields.iter().next())
        .map(|(kind, spec)| (kind.as_str(), spec))
    {
        Some(("vault", vault)) => write_to_vault(vault, reference),
        Some(("aws" | "gcpsm", _)) if !reference.property.is_empty() => {
            Err("a command would replace the other values of the entry".to_owned())
        }
        Some(("aws", aws)) if aws["service"] == "SecretsManager" => {
            write_to_aws(aws, reference.key)
        }
        // Google Secret Manager. There is no command for regional secrets, which have a `location`.
        Some(("gcpsm", google)) if google.get("location").is_none() => Ok(format!(
            "gcloud secrets versions add {} --project {} --data-file=-",
            quote_literal(reference.key)?,
            quote_setting(google, "projectID")?
        )),
        _ => Err("leeward has no command for this kind of store".to_owned()),
    }
}

/// Returns a reminder for stores whose account depends on the user's credentials.
pub(super) fn account_note(provider: &Value) -> Option<String> {
    provider
        .get("aws")
        .map(|_| "use credentials of the store's AWS account".to_owned())
}

fn write_to_vault(vault: &Value, reference: &RemoteRef<'_>) -> Result<String, String> {
    if vault.get("version").is_some_and(|version| version != "v2") {
        return Err("only version 2 of Vault's KV engine can change a single value".to_owned());
    }

    let property = reference.property;
    if property.is_empty()
        || !property
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
    {
        return Err("the value is not a plain property of the entry".to_owned());
    }

    let address = quote_setting(vault, "server")?;
    let server = Endpoint::parse(vault["server"].as_str().unwrap_or_default());
    let is_reachable = server.is_ok_and(|server| !looks_like_service(&server));
    if !is_reachable {
        return Err("Git does not show Vault's address from outside the cluster".to_owned());
    }

    let namespace = match vault.get("namespace") {
        Some(_) => format!(" -namespace={}", quote_setting(vault, "namespace")?),
        None => String::new(),
    };
    let (mount, path) = split_vault_key(vault["path"].as_str(), reference.key)
        .ok_or("the path in Vault is ambiguous")?;

    Ok(format!(
        "vault kv patch -address={address}{namespace} -mount={} {} {}=-",
        quote_literal(mount)?,
        quote_literal(path)?,
        quote_literal(property)?
    ))
}

/// Returns whether an address looks like a Kubernetes Service: `NAME`, `NAME.vault`, `NAME.default`
/// or `NAME.NAMESPACE.svc...`. Such a name resolves only inside a cluster.
fn looks_like_service(server: &Endpoint) -> bool {
    let host = server
        .authority()
        .rsplit_once(':')
        .map_or(server.authority(), |(host, _)| host);
    let labels: Vec<&str> = host.split('.').collect();
    matches!(
        labels[..],
        [_] | [_, "vault" | "default"] | [_, _, "svc", ..]
    )
}

/// Returns the mount and the path below it. External Secrets accepts a key with or without `MOUNT/`
/// and `MOUNT/data/`.
fn split_vault_key<'a>(mount: Option<&'a str>, key: &'a str) -> Option<(&'a str, &'a str)> {
    let (mount, path) = match mount {
        Some(mount) => {
            let below = key
                .strip_prefix(mount)
                .and_then(|rest| rest.strip_prefix('/'));
            (
                mount,
                below.map_or(key, |rest| rest.strip_prefix("data/").unwrap_or(rest)),
            )
        }
        None => key.split_once("/data/").or_else(|| key.split_once('/'))?,
    };

    let path = path.trim_start_matches('/');
    let is_clean = mount
        .split('/')
        .chain(path.split('/'))
        .all(|part| !matches!(part, "" | "." | ".."));
    // A remaining `data` could be either a folder or the segment that the KV API adds.
    let is_ambiguous = path.starts_with("data/") || mount.ends_with("/data");
    (is_clean && !is_ambiguous).then_some((mount, path))
}

fn write_to_aws(aws: &Value, key: &str) -> Result<String, String> {
    let id = format!("{}{key}", aws["prefix"].as_str().unwrap_or_default());
    if aws.get("role").is_some() && !id.starts_with("arn:") {
        return Err(
            "the store assumes a role, which may belong to another AWS account than yours"
                .to_owned(),
        );
    }

    // The aws CLI would treat a name such as `file://…` as the place to read the real name from.
    if id.contains("://") {
        return Err("the name of the entry is a URL".to_owned());
    }

    Ok(format!(
        "aws secretsmanager put-secret-value --region {} --secret-id {} --secret-string file:///dev/stdin",
        quote_setting(aws, "region")?,
        quote_literal(&id)?
    ))
}

fn quote_setting(provider: &Value, field: &str) -> Result<String, String> {
    quote_literal(
        provider[field]
            .as_str()
            .ok_or_else(|| format!("the store has no `{field}`"))?,
    )
}

/// Quotes a part of an address, unless a controller or a template fills it in later.
fn quote_literal(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains(['$', '{', '<', '[']) || text.contains(char::is_control) {
        return Err("a part of the address is not written out in Git".to_owned());
    }
    quote_name(text)
}
