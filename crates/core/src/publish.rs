//! The commands that store a new key in a Secret. They read the key file, so that no key is an argument. If the destination
//! is not certain, a delivery has a note and no command.

mod external;
mod sealed;
mod sops;
mod store;

use serde::Serialize;

use crate::discovery::{Sealing, SecretForm, SecretLookup, SecretSource};
use crate::model::path::RepoPath;
use crate::model::shell::{operand, quoted};

/// The fields of a Secret that the operator reads (docs/operator.md 8).
pub const FIELDS: [&str; 3] = ["AWS_ACCESS_KEY_ID", SECRET_KEY, SESSION_TOKEN];
const SECRET_KEY: &str = "AWS_SECRET_ACCESS_KEY";
const SESSION_TOKEN: &str = "AWS_SESSION_TOKEN";

const PLAIN_TEXT: &str =
    "everybody who reads the repository knows its keys: encrypt it with SOPS before you write new ones";
const UNKNOWN_CONTEXT: &str = "the cluster's context is not known: set its `context` in leeward.yaml";

/// How a team keeps a Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeptBy {
    /// In the cluster alone.
    Cluster,
    /// Encrypted in Git.
    Sops,
    /// Encrypted in Git for one cluster.
    SealedSecrets,
    /// Elsewhere: an operator fetches it.
    ExternalSecrets,
    /// In Git as everybody can read it.
    PlainText,
    /// By an operator that is not known here.
    Other,
    /// By a `secretGenerator` whose input leeward cannot edit.
    Generator,
    /// Git does not show which file defines it.
    Unknown,
}

words!(KeptBy: Cluster "not in Git", Sops "SOPS", SealedSecrets "Sealed Secrets", ExternalSecrets "External Secrets", PlainText "plain text in Git", Other "another operator", Generator "secretGenerator", Unknown "source unknown");

/// How a Secret gets new keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Delivery {
    /// Its namespace, if known.
    pub namespace: Option<String>,
    /// Its name.
    pub secret: String,
    /// The root of the cluster that reads it.
    pub root: RepoPath,
    /// The kubeconfig context of that cluster, if known.
    pub context: Option<String>,
    pub kept_by: KeptBy,
    /// The file in Git that it comes from, or will.
    pub file: Option<String>,
    /// What a person types, in the top folder of the repository.
    pub commands: Vec<String>,
    /// What no command can do.
    pub note: Option<String>,
}

impl Delivery {
    /// Returns which Secret it is, who keeps it, and where.
    pub fn shown(&self) -> String {
        let namespace = self.namespace.as_ref().map(|name| format!("{name}/")).unwrap_or_default();
        let site = match &self.context {
            Some(context) => format!(" in context {context}"),
            None if self.commands.is_empty() => format!(" of {}", self.root),
            None => String::new(),
        };
        let file = self.file.as_ref().map(|file| format!(", {file}")).unwrap_or_default();
        let note = self.note.as_ref().map(|note| format!(": {note}")).unwrap_or_default();

        format!("{namespace}{}{site} ({}{file}){note}", self.secret, self.kept_by.word())
    }

    /// Replaces the commands with the reason why they are not safe.
    pub fn withhold(&mut self, reason: String) {
        self.commands.clear();
        self.note = Some(reason);
    }
}

/// The kubeconfig context that reaches a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KubeContext<'a> {
    Named(&'a str),
    /// No context is named, and nothing points to a second site.
    Current,
    /// The cluster may run on any of several sites.
    Unknown,
}

/// A Secret that needs the new key.
pub struct Request<'a> {
    pub root: &'a RepoPath,
    pub namespace: Option<&'a str>,
    pub secret: &'a str,
    /// The key file. It has exactly one line `NAME=VALUE` for each field, and no value needs escaping.
    pub keys: &'a str,
    pub has_token: bool,
    pub context: KubeContext<'a>,
    pub kubeconfig: Option<&'a str>,
    pub sealing: &'a Sealing,
    /// The source of another Secret of the cluster: a new Secret is encrypted in the same way.
    pub like: Option<&'a SecretSource>,
    /// Returns whether the repository has a file.
    pub exists: &'a dyn Fn(&RepoPath) -> bool,
}

/// Commands, with a remark about them.
struct Steps {
    commands: Vec<String>,
    note: Option<String>,
}

impl Steps {
    fn single(command: String) -> Self {
        Self { commands: vec![command], note: None }
    }

    fn with_note(self, note: &str) -> Self {
        let note = self.note.map_or_else(|| note.to_owned(), |first| format!("{first}; {note}"));
        Self { commands: self.commands, note: Some(note) }
    }
}

impl Request<'_> {
    /// Returns how the Secret gets the key.
    pub fn delivery(&self, lookup: &SecretLookup) -> Delivery {
        match lookup {
            SecretLookup::Found(source) => self.update_source(source),
            SecretLookup::Absent => {
                self.create_file().unwrap_or_else(|| self.describe(KeptBy::Cluster, None, self.apply()))
            }
            SecretLookup::Ambiguous(paths) => {
                let paths: Vec<String> = paths.iter().take(5).map(|path| format!("`{path}`")).collect();
                let reason = format!("Git does not show where this site's key is stored; look at {}", paths.join(", "));
                self.describe(KeptBy::Unknown, None, Err(reason))
            }
        }
    }

    fn update_source(&self, source: &SecretSource) -> Delivery {
        let id = &source.object.id;
        let (kept_by, steps) = match &source.form {
            SecretForm::Manifest { written, is_shared, .. } if id.kind == "SealedSecret" => {
                (KeptBy::SealedSecrets, sealed::update(self, source, written, *is_shared))
            }
            SecretForm::Manifest { written, is_shared, is_merged } if sops::is_encrypted(written) => {
                let steps = if *is_shared {
                    Ok(sops::edit(&source.file, "the file holds other objects too"))
                } else {
                    sops::update_manifest(self, &source.file, written, *is_merged)
                };
                (KeptBy::Sops, steps)
            }
            SecretForm::EnvFile { is_encrypted: true } => (KeptBy::Sops, Ok(sops::update_env_file(self, source))),
            SecretForm::Manifest { .. } | SecretForm::EnvFile { .. } => (KeptBy::PlainText, Err(PLAIN_TEXT.to_owned())),
            SecretForm::Generator => {
                let advice = "put the key into the generator's input, encrypted, and keep the name of the Secret";
                (KeptBy::Generator, Err(advice.to_owned()))
            }
            SecretForm::External(store) => (KeptBy::ExternalSecrets, external::update(self, &source.object, store)),
            SecretForm::Other => (
                KeptBy::Other,
                Err(format!("`{}` `{}` says where its keys are kept: write them there", id.kind, id.name)),
            ),
        };
        self.describe(kept_by, Some(&source.file), steps)
    }

    /// Returns how to add an encrypted file for the Secret, if the cluster has one for another Secret.
    fn create_file(&self) -> Option<Delivery> {
        let like = self.like?;
        let SecretForm::Manifest { written, .. } = &like.form else { return None };

        // A folder outside the root may be a base of other sites too.
        let folder = if like.file.is_in(self.root) { like.file.parent() } else { self.root.clone() };
        let file = folder.join(&format!("{}.yaml", self.secret)).ok()?;

        let (kept_by, steps) = match written.id.kind.as_str() {
            "SealedSecret" => (KeptBy::SealedSecrets, sealed::create(self, &file)),
            _ if sops::is_encrypted(written) => (KeptBy::Sops, sops::create(self, &file, written)),
            _ => return None,
        };
        if (self.exists)(&file) {
            return Some(self.describe(kept_by, None, Err(format!("`{file}` exists: add the Secret in another file"))));
        }

        let steps = steps.map(|steps| steps.with_note("add the file to the `resources` of its kustomization"));
        Some(self.describe(kept_by, Some(&file), steps))
    }

    fn apply(&self) -> Result<Steps, String> {
        let flags = self.connection_flags()?;
        let manifest = self.print_manifest(self.secret, Some(self.require_namespace()?), &flags)?;
        Ok(Steps::single(format!("{manifest} | kubectl{flags} apply --server-side --force-conflicts -f -")))
    }

    fn describe(&self, kept_by: KeptBy, file: Option<&RepoPath>, steps: Result<Steps, String>) -> Delivery {
        let steps = steps.unwrap_or_else(|reason| Steps { commands: Vec::new(), note: Some(reason) });
        Delivery {
            namespace: self.namespace.map(str::to_owned),
            secret: self.secret.to_owned(),
            root: self.root.clone(),
            context: if let KubeContext::Named(name) = self.context { Some(name.to_owned()) } else { None },
            kept_by,
            file: file.map(RepoPath::to_string),
            commands: steps.commands,
            note: steps.note,
        }
    }

    /// Returns the fields that the tested key has.
    fn fields(&self) -> &'static [&'static str] {
        if self.has_token { &FIELDS } else { &FIELDS[..2] }
    }

    fn require_namespace(&self) -> Result<&str, String> {
        self.namespace.ok_or_else(|| "Git does not show the cluster's namespace".to_owned())
    }

    /// Returns the flags with which `kubectl` and `kubeseal` reach the cluster, each after a space.
    fn connection_flags(&self) -> Result<String, String> {
        let kubeconfig = self.kubeconfig.map(|file| format!(" --kubeconfig {}", quoted(file))).unwrap_or_default();
        match self.context {
            KubeContext::Named(name) => Ok(format!(" --context {}{kubeconfig}", quoted(name))),
            KubeContext::Current => Ok(kubeconfig),
            KubeContext::Unknown => Err(UNKNOWN_CONTEXT.to_owned()),
        }
    }

    /// Returns the pipeline that prints a Secret with the key. `flags` are passed to `kubectl`.
    fn print_manifest(&self, name: &str, namespace: Option<&str>, flags: &str) -> Result<String, String> {
        let namespace = namespace.map(|name| format!(" -n {}", quoted(name))).unwrap_or_default();
        Ok(format!(
            "{} && grep -E '^({})=' {} | kubectl{flags} create secret generic {}{namespace} --from-env-file=/dev/stdin --dry-run=client -o yaml",
            self.check_key_file(),
            self.fields().join("|"),
            quoted(self.keys),
            quote_name(name)?,
        ))
    }

    /// Returns the pipeline that prints one field of the key, without a line break.
    fn print_value(&self, field: &str) -> String {
        format!("{} && sed -n 's/^{field}=//p' {} | tr -d '\\n'", self.check_key_file(), quoted(self.keys))
    }

    /// Returns the command that fails if the key file is gone or empty. A pipeline would go on and store an empty key.
    fn check_key_file(&self) -> String {
        format!("grep -q {SECRET_KEY} {}", quoted(self.keys))
    }
}

/// Identifies where a source stores the secret key. Secrets with the same identifier always get the same key.
pub fn storage_id(source: &SecretSource) -> String {
    match &source.form {
        SecretForm::External(store) => external::storage_id(&source.object, store.as_ref().ok()),
        SecretForm::Manifest { written, .. } => format!("{} {}", source.file, written.id),
        SecretForm::EnvFile { .. } => source.file.to_string(),
        SecretForm::Generator | SecretForm::Other => format!("{} {}", source.file, source.object.id.name),
    }
}

/// Quotes a name for use as an operand.
fn quote_name(name: &str) -> Result<String, String> {
    operand(name).ok_or_else(|| format!("a command would take `{name}` for an option"))
}

/// Quotes a path for use as an operand.
fn quote_path(path: &RepoPath) -> String {
    operand(path.as_str()).unwrap_or_else(|| quoted(&format!("./{path}")))
}
