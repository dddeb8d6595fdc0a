//! Runs `sops` or `kubeseal` to put a key into a copy of an encrypted file. The key goes to stdin.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_adapters::s3::S3Credentials;
use leeward_adapters::system::atomic_file::{self, WriteMode};
use leeward_adapters::system::process::{self, ExitReason};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::keys::delivery::{Encryption, KEY_FIELDS, SopsValue};
use leeward_core::model::path::RepoPath;
use leeward_core::redact::Redactor;
use leeward_kustomize::files::Files;
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};

use crate::workflow::recovery::EncryptedFile;

const MAX_OUTPUT_BYTES: u64 = 4 * 1024 * 1024;
const MAX_MESSAGE_CHARS: usize = 400;
const PGP_HINT: &str = "import the public key of each PGP recipient with `gpg --import`";
/// With these variables, sops would encrypt for more recipients than the file has.
const RECIPIENT_VARIABLES: [&str; 7] = [
    "SOPS_AGE_RECIPIENTS",
    "SOPS_PGP_FP",
    "SOPS_KMS_ARN",
    "SOPS_GCP_KMS_IDS",
    "SOPS_AZURE_KEYVAULT_URLS",
    "SOPS_VAULT_URIS",
    "SOPS_HUAWEICLOUD_KMS_IDS",
];

pub(super) struct Encryptor<'a> {
    /// The files of the base.
    pub(super) files: &'a dyn Files,
    pub(super) key: &'a S3Credentials,
    /// The time limit for each run of a program.
    pub(super) timeout: Duration,
}

impl Encryptor<'_> {
    /// # Errors
    /// Fails if the program is missing or fails, or if the key is readable in its result.
    pub(super) fn update(
        &self,
        path: &RepoPath,
        encryption: &Encryption,
    ) -> anyhow::Result<EncryptedFile> {
        let original = self.files.read(path.as_str())?.to_vec();
        let folder = tempfile::tempdir().context("failed to make a temporary folder")?;
        let copy = folder.path().join("secret");
        atomic_file::write(&copy, &original, WriteMode::Scratch)?;

        let updated = match encryption {
            Encryption::SopsEncrypt {
                metadata,
                flags,
                fallback,
            } => {
                let mut sops = sops_command("encrypt");
                sops.args(flags).arg("/dev/stdin");
                match self.run(sops, self.manifest(metadata)) {
                    Ok(updated) => updated,
                    Err(mut failure) => {
                        if flags.iter().any(|flag| flag == "--pgp") {
                            failure.hint.get_or_insert_with(|| PGP_HINT.into());
                        }
                        let retried = fallback.as_ref().map(|other| self.update(path, other));
                        return retried.and_then(Result::ok).ok_or_else(|| failure.into());
                    }
                }
            }
            Encryption::SopsSet { format, values } => {
                self.set_values(&copy, format, values)?;
                std::fs::read_to_string(&copy)?
            }
            Encryption::Seal {
                name,
                namespace,
                certificate,
                flags,
            } => {
                let is_json = Path::new(path.name()).extension() == Some("json".as_ref());
                let mut kubeseal = Command::new("kubeseal");
                kubeseal.args(["--format", if is_json { "json" } else { "yaml" }]);
                kubeseal.args(flags).arg("--merge-into").arg(&copy);
                // Remove the variables that would apply one site's certificate or scope to every
                // file.
                kubeseal
                    .env_remove("SEALED_SECRETS_CERT")
                    .env_remove("SEALED_SECRETS_SCOPE");
                if let Some(certificate) = certificate {
                    let file = folder.path().join("certificate");
                    atomic_file::write(
                        &file,
                        self.files.read(certificate.as_str())?,
                        WriteMode::Scratch,
                    )?;
                    kubeseal.arg("--cert").arg(file);
                }
                let metadata = json!({"name": name, "namespace": namespace});
                self.run(kubeseal, self.manifest(&metadata))?;
                std::fs::read_to_string(&copy)?
            }
        };

        self.check_result(&String::from_utf8_lossy(&original), &updated)?;
        Ok(EncryptedFile {
            original,
            updated: updated.into_bytes(),
        })
    }

    fn set_values(&self, file: &Path, format: &str, values: &[SopsValue]) -> Result<(), Failure> {
        for (field, text) in self.fields() {
            for value in values.iter().filter(|value| value.field == field) {
                let input = if value.is_base64 {
                    json!(STANDARD.encode(text))
                } else {
                    json!(text)
                };
                let mut sops = sops_command("set");
                sops.args(["--input-type", format, "--output-type", format]);
                sops.arg("--value-stdin").arg(file).arg(&value.index);
                self.run(sops, input.to_string()).map_err(|failure| {
                    failure.hint(
                        "this file needs sops 3.11 or later, and a private key that decrypts it",
                    )
                })?;
            }
        }
        Ok(())
    }

    /// Returns the names and values of the Secret's entries.
    fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let parts = [&self.key.access_key, &self.key.secret_key]
            .into_iter()
            .chain(&self.key.token);
        KEY_FIELDS
            .into_iter()
            .zip(parts.map(secrecy::SecretString::expose_secret))
    }

    /// Returns JSON, in which no program can mistake a label for a date or a number.
    fn manifest(&self, metadata: &Value) -> String {
        let mut secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata});
        for (field, text) in self.fields() {
            secret["data"][field] = json!(STANDARD.encode(text));
        }
        secret.to_string()
    }

    /// Returns the program's stdout.
    fn run(&self, command: Command, input: String) -> Result<String, Failure> {
        let program = command.get_program().to_string_lossy().into_owned();
        let output = process::run_with_input(command, input, self.timeout, MAX_OUTPUT_BYTES)
            .map_err(|error| {
                refused(format!("failed to run `{program}`: {error:#}"))
                    .hint(format!("install `{program}`, and put it into PATH"))
            })?;

        match output.exit {
            ExitReason::Success => Ok(output.stdout),
            ExitReason::TimedOut => Err(external(format!("`{program}` did not end in time"))),
            ExitReason::Failure | ExitReason::Signal | ExitReason::OutputTooLarge => {
                let redactor = Redactor::new(self.fields().map(|(_, text)| text));
                let reason = redactor.redact_external_message(&output.stderr, MAX_MESSAGE_CHARS);
                Err(external(format!("`{program}` failed: {reason}")))
            }
        }
    }

    fn check_result(&self, original: &str, updated: &str) -> Result<(), Failure> {
        for (field, text) in self.fields() {
            if updated == original || !updated.contains(field) {
                return Err(external(format!("the encrypted file has no new `{field}`")));
            }
            // Look only for new occurrences of the plain value. An access key can be a word that
            // the file already has, such as the name of the Secret.
            let is_added =
                |form: &str| updated.matches(form).count() > original.matches(form).count();
            if is_added(text) || is_added(&STANDARD.encode(text)) {
                return Err(
                    refused(format!("`{field}` would be committed unencrypted")).hint(
                        "encrypt the file with a rule that covers all of `data` and `stringData`",
                    ),
                );
            }
        }
        Ok(())
    }
}

/// Returns a command that takes its recipients and rules only from its arguments and the file.
fn sops_command(operation: &str) -> Command {
    let mut sops = Command::new("sops");
    sops.args(["--config", "/dev/null", operation]);
    for variable in RECIPIENT_VARIABLES {
        sops.env_remove(variable);
    }
    sops
}
