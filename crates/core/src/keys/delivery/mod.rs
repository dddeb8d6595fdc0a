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
mod quoting;
mod request;
mod sealed;
mod sops;
mod steps;
mod store;

use serde::Serialize;

use crate::discovery::{SecretForm, SecretLookup, SecretSource};
use crate::model::path::RepoPath;
pub use encryption::{Encryption, SopsValue};
use quoting::require_literal_name;
pub use request::KEY_FIELDS;
pub(crate) use request::{DeliveryRequest, KubeContext};
use steps::DeliverySteps;

/// The most files that a note lists as possible sources of a Secret.
const MAX_LISTED_PATHS: usize = 5;

const PLAIN_TEXT_ADVICE: &str = "everybody who reads the repository knows its keys: encrypt it with SOPS before you write new ones";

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

impl_as_str! { pub SecretManagement:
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

impl DeliveryRequest<'_> {
    /// Returns how the Secret gets the key.
    pub(crate) fn plan_delivery(&self, lookup: &SecretLookup) -> Delivery {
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
}

/// Identifies where a source stores the secret key. Secrets with the same identifier always get the
/// same key.
pub(crate) fn source_id(source: &SecretSource) -> String {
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
