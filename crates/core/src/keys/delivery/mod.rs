//! Generates the shell commands that store a new S3 key in a Secret, for the tool that manages that
//! Secret: SOPS, Sealed Secrets, External Secrets or plain `kubectl`. The result for one Secret is
//! called a delivery.
//!
//! The commands read the key from its file, so it never appears in arguments. If the destination is
//! uncertain, a delivery has only a note. `Err(String)` carries that note throughout this module.
//!
//! A *site* is a Kubernetes cluster that the repository is deployed to.

mod encryption;
mod external;
mod sealed;
mod sops;
mod store;

use serde::Serialize;

use crate::discovery::{Sealing, SecretForm, SecretLookup, SecretSource};
use crate::model::location_template::has_variable;
use crate::model::path::RepoPath;
use crate::model::shell::quoted_operand;
use crate::suggestion::quoted;
pub use encryption::{Encryption, SopsValue};

/// The fields of a Secret that the operator reads (docs/internals/operator.md 8).
pub const KEY_FIELDS: [&str; 3] = ["AWS_ACCESS_KEY_ID", SECRET_KEY, SESSION_TOKEN];
const SECRET_KEY: &str = "AWS_SECRET_ACCESS_KEY";
const SESSION_TOKEN: &str = "AWS_SESSION_TOKEN";
/// The most files that a note lists as possible sources of a Secret.
const MAX_LISTED_PATHS: usize = 5;

const PLAIN_TEXT_ADVICE: &str = "everybody who reads the repository knows its keys: encrypt it with SOPS before you write new ones";
const UNKNOWN_CONTEXT: &str =
    "the cluster's context is not known: set its `context` in leeward.yaml";

/// The way in which a Secret is managed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SecretManagement {
    /// It exists only in the cluster.
    Cluster,
    /// Encrypted in Git.
    Sops,
    /// Encrypted in Git for one cluster.
    SealedSecrets,
    /// External Secrets Operator fetches it from a secret store.
    ExternalSecrets,
    /// Unencrypted in Git.
    PlainText,
    /// An operator that leeward does not support creates it.
    Other,
    /// A `secretGenerator` creates it from input that leeward cannot edit.
    Generator,
    /// Git does not show which file defines it.
    Unknown,
}

impl_as_str! { SecretManagement:
    Cluster "not in Git", Sops "SOPS", SealedSecrets "Sealed Secrets", ExternalSecrets "External Secrets",
    PlainText "plain text in Git", Other "another operator", Generator "secretGenerator", Unknown "source unknown"
}

/// The instructions for storing the new key in one Secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Delivery {
    /// Its namespace, if known.
    pub namespace: Option<String>,
    /// Its name.
    pub secret: String,
    /// The folder of the kustomization that deploys the database cluster which reads the Secret.
    pub root: RepoPath,
    /// The kubeconfig context of that cluster, if known.
    pub context: Option<String>,
    #[serde(rename = "kept_by")]
    pub managed_by: SecretManagement,
    /// The file in Git that defines the Secret, or that the commands create.
    pub file: Option<String>,
    /// Shell commands to run in the top folder of the repository.
    pub commands: Vec<String>,
    /// A manual step, or the reason why there are no commands.
    pub note: Option<String>,
    /// Set if leeward can do the work of the commands itself.
    #[doc(hidden)]
    #[serde(skip)]
    pub encryption: Option<Encryption>,
}

impl Delivery {
    /// Describes the Secret, its source and the note in one line.
    pub fn summary(&self) -> String {
        let namespace = self
            .namespace
            .as_ref()
            .map_or_default(|name| format!("{name}/"));
        let site = match &self.context {
            Some(context) => format!(" in context {context}"),
            None if self.commands.is_empty() => format!(" of {}", self.root),
            None => String::new(),
        };
        let file = self
            .file
            .as_ref()
            .map_or_default(|file| format!(", {file}"));
        let note = self
            .note
            .as_ref()
            .map_or_default(|note| format!(": {note}"));

        format!(
            "{namespace}{}{site} ({}{file}){note}",
            self.secret,
            self.managed_by.as_str()
        )
    }

    /// Replaces the commands with the reason why they are not safe.
    pub fn withhold(&mut self, reason: String) {
        self.commands.clear();
        self.encryption = None;
        self.note = Some(reason);
    }
}

/// The kubeconfig context that reaches a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KubeContext<'a> {
    Named(&'a str),
    /// No context is named, but there seems to be only one site, so the current context will do.
    Current,
    /// The cluster may run on any of several sites.
    Unknown,
}

/// A Secret that needs the new key.
pub struct DeliveryRequest<'a> {
    pub root: &'a RepoPath,
    pub namespace: Option<&'a str>,
    pub secret: &'a str,
    /// The key file. It has exactly one line `NAME=VALUE` for each field, and no value needs
    /// escaping.
    pub key_file: &'a str,
    /// Whether the key has a session token.
    pub has_token: bool,
    pub context: KubeContext<'a>,
    pub kubeconfig: Option<&'a str>,
    /// The Sealed Secrets certificate and controller that Git shows for the site.
    pub sealing: &'a Sealing,
    /// The source of another Secret of the cluster: a new Secret is encrypted in the same way.
    pub model_source: Option<&'a SecretSource>,
    /// Returns whether the repository has a file.
    pub file_exists: &'a dyn Fn(&RepoPath) -> bool,
}

/// Commands, with a remark about them.
#[derive(Default)]
struct DeliverySteps {
    commands: Vec<String>,
    note: Option<String>,
    encryption: Option<Encryption>,
}

impl DeliverySteps {
    fn single(command: String) -> Self {
        Self {
            commands: vec![command],
            ..Self::default()
        }
    }

    fn with_encryption(self, encryption: Encryption) -> Self {
        Self {
            encryption: Some(encryption),
            ..self
        }
    }

    fn with_note(self, note: &str) -> Self {
        let note = self
            .note
            .map_or_else(|| note.to_owned(), |first| format!("{first}; {note}"));
        Self {
            note: Some(note),
            ..self
        }
    }
}

impl DeliveryRequest<'_> {
    /// Returns how the Secret gets the key.
    pub fn plan_delivery(&self, lookup: &SecretLookup) -> Delivery {
        match lookup {
            SecretLookup::Found(source) => self.update_source(source),
            SecretLookup::Absent => self.create_file().unwrap_or_else(|| {
                self.to_delivery(SecretManagement::Cluster, None, self.apply_to_cluster())
            }),
            SecretLookup::Ambiguous(paths) => {
                let paths: Vec<String> = paths
                    .iter()
                    .take(MAX_LISTED_PATHS)
                    .map(|path| format!("`{path}`"))
                    .collect();
                let reason = format!(
                    "Git does not show where this site's key is stored; look at {}",
                    paths.join(", ")
                );
                self.to_delivery(SecretManagement::Unknown, None, Err(reason))
            }
        }
    }

    /// Returns how to update a Secret that Git defines. `written` is its manifest as the file holds
    /// it, before the build.
    fn update_source(&self, source: &SecretSource) -> Delivery {
        let id = &source.object.id;
        let (managed_by, steps) = match &source.form {
            SecretForm::Manifest {
                written,
                is_shared: file_has_other_objects,
                ..
            } if id.kind == "SealedSecret" => (
                SecretManagement::SealedSecrets,
                sealed::update(self, source, written, *file_has_other_objects),
            ),
            SecretForm::Manifest {
                written,
                is_shared: file_has_other_objects,
                is_merged: is_merged_in_build,
            } if sops::is_encrypted(written) => {
                let steps = if *file_has_other_objects {
                    Ok(sops::edit(&source.file, "the file holds other objects too"))
                } else {
                    sops::update_manifest(self, &source.file, written, *is_merged_in_build)
                };
                (SecretManagement::Sops, steps)
            }
            SecretForm::EnvFile { is_encrypted: true } => (
                SecretManagement::Sops,
                Ok(sops::update_env_file(self, source)),
            ),
            SecretForm::Manifest { .. } | SecretForm::EnvFile { .. } => (
                SecretManagement::PlainText,
                Err(PLAIN_TEXT_ADVICE.to_owned()),
            ),
            SecretForm::Generator => {
                let advice = "put the key into the generator's input, encrypted, and keep the name of the Secret";
                (SecretManagement::Generator, Err(advice.to_owned()))
            }
            SecretForm::External(store) => (
                SecretManagement::ExternalSecrets,
                external::update(self, &source.object, store),
            ),
            SecretForm::Other => (
                SecretManagement::Other,
                Err(format!(
                    "`{}` `{}` says where its keys are kept: write them there",
                    id.kind, id.name
                )),
            ),
        };

        self.to_delivery(managed_by, Some(&source.file), steps)
    }

    /// Returns how to add an encrypted file for the Secret, if the cluster has one for another
    /// Secret (`model_source`).
    fn create_file(&self) -> Option<Delivery> {
        let other_secret = self.model_source?;
        let SecretForm::Manifest { written, .. } = &other_secret.form else {
            return None;
        };

        // Put the file next to the other Secret, unless that is outside this cluster's folder,
        // where other sites may include it too.
        let folder = if other_secret.file.is_in(self.root) {
            other_secret.file.parent()
        } else {
            self.root.clone()
        };
        let file = folder.join(&format!("{}.yaml", self.secret)).ok()?;

        let (managed_by, steps) = match written.id.kind.as_str() {
            "SealedSecret" => (SecretManagement::SealedSecrets, sealed::create(self, &file)),
            _ if sops::is_encrypted(written) => {
                (SecretManagement::Sops, sops::create(self, &file, written))
            }
            _ => return None,
        };

        if (self.file_exists)(&file) {
            return Some(self.to_delivery(
                managed_by,
                None,
                Err(format!("`{file}` exists: add the Secret in another file")),
            ));
        }

        let steps = steps
            .map(|steps| steps.with_note("add the file to the `resources` of its kustomization"));
        Some(self.to_delivery(managed_by, Some(&file), steps))
    }

    fn apply_to_cluster(&self) -> Result<DeliverySteps, String> {
        require_literal_name(self.secret)?;
        let flags = self.connection_flags()?;
        let manifest = self.print_manifest(self.secret, Some(self.require_namespace()?), &flags)?;
        Ok(DeliverySteps::single(format!(
            "{manifest} | kubectl{flags} apply --server-side --force-conflicts -f -"
        )))
    }

    fn to_delivery(
        &self,
        managed_by: SecretManagement,
        file: Option<&RepoPath>,
        steps: Result<DeliverySteps, String>,
    ) -> Delivery {
        let steps = steps.unwrap_or_else(|reason| DeliverySteps {
            note: Some(reason),
            ..DeliverySteps::default()
        });
        Delivery {
            namespace: self.namespace.map(str::to_owned),
            secret: self.secret.to_owned(),
            root: self.root.clone(),
            context: if let KubeContext::Named(name) = self.context {
                Some(name.to_owned())
            } else {
                None
            },
            managed_by,
            file: file.map(RepoPath::to_string),
            commands: steps.commands,
            note: steps.note,
            encryption: steps.encryption,
        }
    }

    /// Returns the fields of the new key: all of them, or all but the session token, which is last.
    fn fields(&self) -> &'static [&'static str] {
        if self.has_token {
            &KEY_FIELDS
        } else {
            &KEY_FIELDS[..2]
        }
    }

    fn require_namespace(&self) -> Result<&str, String> {
        self.namespace
            .ok_or_else(|| "Git does not show the cluster's namespace".to_owned())
    }

    /// Returns the flags with which `kubectl` and `kubeseal` reach the cluster, each after a space.
    fn connection_flags(&self) -> Result<String, String> {
        Ok(quote_flags(&self.connection_arguments()?))
    }

    fn connection_arguments(&self) -> Result<Vec<String>, String> {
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
    fn print_manifest(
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
    fn print_value(&self, field: &str) -> String {
        format!(
            "{} && sed -n 's/^{field}=//p' {} | tr -d '\\n'",
            self.check_key_file(),
            quoted(self.key_file)
        )
    }

    /// Returns the command that fails if the key file is gone or empty. A pipeline would go on and
    /// store an empty key.
    fn check_key_file(&self) -> String {
        format!("grep -q {SECRET_KEY} {}", quoted(self.key_file))
    }
}

/// Identifies where a source stores the secret key. Secrets with the same identifier always get the
/// same key.
pub fn source_id(source: &SecretSource) -> String {
    match &source.form {
        SecretForm::External(store) => {
            external::store_entry_id(&source.object, store.as_ref().ok())
        }
        SecretForm::Manifest { written, .. } => format!("{} {}", source.file, written.id),
        SecretForm::EnvFile { .. } => source.file.to_string(),
        SecretForm::Generator | SecretForm::Other => {
            format!("{} {}", source.file, source.object.id.name)
        }
    }
}

/// Formats arguments for a shell, each after a space.
fn quote_flags(flags: &[String]) -> String {
    let words: Vec<String> = flags
        .iter()
        .map(|flag| format!(" {}", quoted(flag)))
        .collect();
    words.concat()
}

/// Rejects the name of a Secret that only Flux can complete, for a command that needs the live name.
fn require_literal_name(name: &str) -> Result<(), String> {
    if has_variable(name) {
        return Err(format!(
            "the name `{name}` has a variable, so store the key yourself"
        ));
    }
    Ok(())
}

/// Quotes a name for use as an operand.
fn quote_name(name: &str) -> Result<String, String> {
    quoted_operand(name).ok_or_else(|| format!("a command would take `{name}` for an option"))
}

/// Quotes a path for use as an operand.
fn quote_path(path: &RepoPath) -> String {
    quoted_operand(path.as_str()).unwrap_or_else(|| quoted(&format!("./{path}")))
}
