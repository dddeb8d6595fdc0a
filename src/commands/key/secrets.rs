//! Finds out which key the live clusters use. A Secret that could not be read may hold any key. No value is ever shown.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;

use super::Run;
use super::file::OLD;
use super::git_state::GitState;
use super::live::{LiveCluster, LiveState};
use crate::commands::next::Command;
use crate::discovery::SecretLookup;
use crate::failure::{Failure, outside, refused};
use crate::kubernetes::Listing;
use crate::model::live::Trouble;
use crate::model::observed::PodState;
use crate::model::shell::quoted;
use crate::s3::Keys;

/// The container that collects binlogs.
const COLLECTOR: &str = "pitr";

/// The access keys in the Secrets that get the new key.
#[derive(Default)]
pub(super) struct CurrentKeys {
    pub(super) keys: Vec<SecretString>,
    /// A message for each cluster whose key is unknown.
    pub(super) notes: Vec<String>,
}

impl CurrentKeys {
    pub(super) fn collect(live: &LiveState) -> Self {
        let mut current = Self::default();
        for (id, reason) in &live.unread {
            current.notes.push(format!("the old key of {id} is not known: {}", reason.fact));
        }

        for (id, clusters) in &live.found {
            for secret in clusters.iter().flat_map(|one| one.rotated.iter().filter_map(|name| one.secrets.get(name))) {
                match secret.as_ref().map(|secret| Keys::of_secret(secret, "")) {
                    Ok(Ok(keys)) => current.add(keys.access.expose_secret().trim()),
                    Ok(Err(_)) => {}
                    Err(error) => current.notes.push(format!("the old key of {id} is not known: {}", error.fact)),
                }
            }
        }

        if current.keys.is_empty() && current.notes.is_empty() {
            current.notes.push("the old key is not known: its Secret does not exist, or has no key".to_owned());
        }
        current
    }

    fn add(&mut self, access_key: &str) {
        // The value becomes a line of the key file.
        if access_key.is_empty() || access_key.contains(char::is_whitespace) {
            self.notes.push("an old key is not known: its Secret holds no valid access key".to_owned());
        } else if !self.keys.iter().any(|known| known.expose_secret() == access_key) {
            self.keys.push(access_key.into());
        }
    }
}

impl Run<'_> {
    /// Checks that no cluster uses an old key, and returns the Secrets that were read.
    ///
    /// # Errors
    /// Refuses if a Secret, an unfinished Backup or the binlog collector has the old key, or may have it.
    pub(super) fn check_clusters(&self, old: &[SecretString], new_key: &Keys) -> Result<Vec<String>, Failure> {
        if let Some(reason) = self.subject.unread.first() {
            let failure = refused(format!("a cluster that Git has may still use the old key: {reason}"));
            return Err(failure.hint("check that cluster yourself, and disable the key with mc"));
        }

        let mut checked = Vec::new();
        for ((cluster, _), shown) in self.subject.clusters.iter().zip(&self.subject.shown) {
            if let Some(reason) = self.live.unread.get(&cluster.id) {
                let fact = format!("{shown} may still use the old key: {}", reason.fact);
                return Err(Failure { fact, ..reason.clone() });
            }

            for live in self.live.found.get(&cluster.id).into_iter().flatten() {
                self.check_secrets(live, old, new_key)?;
                self.check_backups(live)?;
                self.check_collector(live)?;
                checked.extend(live.secrets.keys().map(|name| format!("{}/{name}", live.state.meta.namespace)));
            }
        }
        Ok(checked)
    }

    /// Refuses if the controller would put an old key back. Encrypted values cannot be checked.
    pub(super) fn check_git_secrets(&self, git: &GitState, old: &[SecretString]) -> Result<(), Failure> {
        for (cluster, name) in self.subject.secrets() {
            if let SecretLookup::Found(source) = git.sources.find(&cluster.id, name)
                && has(&source.object.value, old)
            {
                let fact = format!("`{}` still has the old key, and the next sync would restore it", source.file);
                return Err(refused(fact).hint(format!("replace Secret `{name}` in Git, and merge that first")));
            }
        }
        Ok(())
    }

    fn check_secrets(&self, cluster: &LiveCluster, old: &[SecretString], new_key: &Keys) -> Result<(), Failure> {
        let namespace = &cluster.state.meta.namespace;
        for (name, secret) in &cluster.secrets {
            let secret = secret.as_ref().map_err(|error| {
                let fact = format!("a Secret in `{namespace}` may still have the old key: {}", error.fact);
                Failure { hint: error.hint.clone(), ..refused(fact) }
            })?;

            let problem = if has(secret, old) {
                "still has the old key"
            } else if cluster.rotated.contains(name) && has_altered_key(secret, new_key) {
                "has the new access key, but not exactly the key that was tested,"
            } else {
                continue;
            };

            let failure = refused(format!("Secret `{namespace}/{name}` {problem} in {}", cluster.client.describe()));
            return Err(if cluster.rotated.contains(name) {
                failure.hint(self.again())
            } else {
                failure.hint("put a new key into that Secret too")
            });
        }
        Ok(())
    }

    fn check_backups(&self, cluster: &LiveCluster) -> Result<(), Failure> {
        let running = cluster.backups.iter().find(|backup| !backup.state.is_over() && backup.meta.deleted.is_none());
        let Some(backup) = running else { return Ok(()) };
        let meta = &cluster.state.meta;

        let mut hint = Command::new("backups");
        hint.flag("--cluster", Some(&format!("{}/{}", meta.namespace, meta.name)));
        hint.flag("--context", cluster.client.context()).path("--kubeconfig", self.args.kubeconfig.as_ref());

        let fact = format!("Backup `{}/{}` is not finished, and may use the old key", meta.namespace, backup.meta.name);
        Err(refused(fact).hint(hint.line()))
    }

    /// Refuses while the binlog collector is older than its Secret, which it reads only at its start.
    fn check_collector(&self, cluster: &LiveCluster) -> Result<(), Failure> {
        let secret_name = cluster.spec.pitr_on().and_then(|name| cluster.spec.storages.get(name)?.credentials_secret());
        let Some(Ok(secret)) = secret_name.and_then(|name| cluster.secrets.get(name)) else { return Ok(()) };
        let namespace = &cluster.state.meta.namespace;
        let name = &cluster.state.meta.name;

        let selector = Some(format!("app.kubernetes.io/component=pitr,app.kubernetes.io/instance={name}"));
        let listing = Listing { selector, ..Listing::within(("", "v1", "Pod"), namespace) };
        let pods = cluster
            .client
            .list(&listing)
            .map_err(|error: Trouble| Failure { hint: error.hint, ..outside(error.fact) })?;

        let changed = changed(secret);
        let mut containers = pods.iter().flat_map(|pod| PodState::read(pod).containers);
        if !containers
            .any(|container| container.name == COLLECTOR && container.is_running && container.started_at < changed)
        {
            return Ok(());
        }

        let context = cluster.client.context().map(|name| format!(" --context {}", quoted(name)));
        let kubeconfig =
            self.args.kubeconfig.as_ref().map(|file| format!(" --kubeconfig {}", quoted(&file.to_string_lossy())));
        let flags: String = context.into_iter().chain(kubeconfig).collect();
        let deployment = quoted(&format!("deployment/{name}-pitr"));

        let fact = format!(
            "the binlog collector of {namespace}/{name} may use the old key: it started before its Secret changed"
        );
        Err(refused(fact).hint(format!("kubectl{flags} rollout restart -n {} {deployment}", quoted(namespace))))
    }
}

/// Returns whether a Secret has the access key of `tested`, but differs from it in any byte.
fn has_altered_key(secret: &Value, tested: &Keys) -> bool {
    fn expose(keys: &Keys) -> [Option<&str>; 3] {
        [Some(&keys.access), Some(&keys.secret), keys.token.as_ref()].map(|part| part.map(SecretString::expose_secret))
    }

    has(secret, std::slice::from_ref(&tested.access))
        && !Keys::of_secret(secret, "").is_ok_and(|stored| expose(&stored) == expose(tested))
}

/// Returns when an object was last written, as far as it says so.
fn changed(object: &Value) -> Option<Timestamp> {
    let meta = &object["metadata"];
    let writes = meta["managedFields"].as_array().into_iter().flatten().map(|entry| &entry["time"]);
    writes.chain([&meta["creationTimestamp"]]).filter_map(|time| time.as_str()?.parse().ok()).max()
}

/// Returns whether a Secret has one of the keys, under whatever name but that of an old one: it may be made of the whole file.
pub(super) fn has(secret: &Value, keys: &[SecretString]) -> bool {
    let texts = |field: &'static str| {
        let entries = secret[field].as_object().into_iter().flatten();
        entries.filter(|(name, _)| *name != OLD).filter_map(|(_, value)| value.as_str())
    };

    let decoded = texts("data").filter_map(|text| STANDARD.decode(text).ok());
    let mut values = decoded.chain(texts("stringData").map(Vec::from));
    values.any(|value| keys.iter().any(|key| value.trim_ascii() == key.expose_secret().as_bytes()))
}

/// Returns whether two access keys are one.
pub(super) fn is_same(one: &SecretString, other: &SecretString) -> bool {
    one.expose_secret() == other.expose_secret()
}
