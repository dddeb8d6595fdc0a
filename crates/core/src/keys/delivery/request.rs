//! A Secret that needs the new key, and the parts of commands that read the key and reach its site.

use super::quoting::{quote_flags, quote_name};
use crate::discovery::{Sealing, SecretSource};
use crate::model::path::RepoPath;
use crate::suggestion::quoted;

/// The fields of a Secret that the operator reads (docs/internals/operator.md 8).
pub const KEY_FIELDS: [&str; 3] = ["AWS_ACCESS_KEY_ID", SECRET_KEY, SESSION_TOKEN];
pub(super) const SECRET_KEY: &str = "AWS_SECRET_ACCESS_KEY";
pub(super) const SESSION_TOKEN: &str = "AWS_SESSION_TOKEN";

pub(super) const UNKNOWN_CONTEXT: &str =
    "the cluster's context is not known: set its `context` in leeward.yaml";

/// The kubeconfig context that reaches a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KubeContext<'a> {
    Named(&'a str),
    /// No context is named, but there seems to be only one site, so the current context will do.
    Current,
    /// The cluster may run on any of several sites.
    Unknown,
}

/// A Secret that needs the new key.
pub(crate) struct DeliveryRequest<'a> {
    pub(crate) root: &'a RepoPath,
    pub(crate) namespace: Option<&'a str>,
    pub(crate) secret: &'a str,
    /// The key file. It has exactly one line `NAME=VALUE` for each field, and no value needs
    /// escaping.
    pub(crate) key_file: &'a str,
    /// Whether the key has a session token.
    pub(crate) has_token: bool,
    pub(crate) context: KubeContext<'a>,
    pub(crate) kubeconfig: Option<&'a str>,
    /// The Sealed Secrets certificate and controller that Git shows for the site.
    pub(crate) sealing: &'a Sealing,
    /// The source of another Secret of the cluster: a new Secret is encrypted in the same way.
    pub(crate) model_source: Option<&'a SecretSource>,
    /// Returns whether the repository has a file.
    pub(crate) file_exists: &'a dyn Fn(&RepoPath) -> bool,
}

impl DeliveryRequest<'_> {
    /// Returns the fields of the new key: all of them, or all but the session token, which is last.
    pub(super) fn fields(&self) -> &'static [&'static str] {
        if self.has_token {
            &KEY_FIELDS
        } else {
            &KEY_FIELDS[..2]
        }
    }

    pub(super) fn require_namespace(&self) -> Result<&str, String> {
        self.namespace
            .ok_or_else(|| "Git does not show the cluster's namespace".to_owned())
    }

    /// Returns the flags with which `kubectl` and `kubeseal` reach the cluster, each after a space.
    pub(super) fn connection_flags(&self) -> Result<String, String> {
        Ok(quote_flags(&self.connection_arguments()?))
    }

    pub(super) fn connection_arguments(&self) -> Result<Vec<String>, String> {
        let mut arguments = match self.context {
            KubeContext::Named(name) => vec!["--context", name],
            KubeContext::Current => Vec::new(),
            KubeContext::Unknown => return Err(UNKNOWN_CONTEXT.to_owned()),
        };
        if let Some(file) = self.kubeconfig {
            arguments.extend(["--kubeconfig", file]);
        }
        Ok(arguments.into_iter().map(str::to_owned).collect())
    }

    /// Returns the pipeline that prints a Secret with the key. `flags` are passed to `kubectl`.
    pub(super) fn print_manifest(
        &self,
        name: &str,
        namespace: Option<&str>,
        flags: &str,
    ) -> Result<String, String> {
        let namespace = namespace.map_or_default(|name| format!(" -n {}", quoted(name)));
        Ok(format!(
            "{} && grep -E '^({})=' {} | kubectl{flags} create secret generic {}{namespace} --from-env-file=/dev/stdin --dry-run=client -o yaml",
            self.check_key_file(),
            self.fields().join("|"),
            quoted(self.key_file),
            quote_name(name)?,
        ))
    }

    /// Returns the pipeline that prints one field of the key, without a line break.
    pub(super) fn print_value(&self, field: &str) -> String {
        format!(
            "{} && sed -n 's/^{field}=//p' {} | tr -d '\\n'",
            self.check_key_file(),
            quoted(self.key_file)
        )
    }

    /// Returns the command that fails if the key file is gone or empty. Without this check, the
    /// shell pipeline would continue and store an empty key.
    pub(super) fn check_key_file(&self) -> String {
        format!("grep -q {SECRET_KEY} {}", quoted(self.key_file))
    }
}
