//! Learns which settings of the live clusters come from Secrets.
//!
//! leeward needs some of them, such as the endpoint that it probes, and they return in Backups, logs
//! and error messages. The filter compares each live cluster with Git, in whichever order they are read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::origin::{self, Comparison, DeclaredCluster, storage_settings, to_settings};
use super::spellings::{Spellings, SpellingsBuilder};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::object::{BACKUP_KIND, PXC_KIND};
use crate::model::substitution::Substitution;

/// Collects the values from Secrets, and redacts them.
#[derive(Default)]
pub struct SecretFilter {
    /// By the name of the cluster, because Git may not have its namespace.
    declarations: BTreeMap<String, Vec<DeclaredCluster>>,
    /// The targets of `leeward.yaml`.
    targets: Vec<Storage>,
    /// The contexts of port forwards.
    contexts: BTreeSet<String>,
    observations: BTreeSet<Observation>,
    /// Whether a part of the repository could not be read.
    has_unread_root: bool,
    may_have_secrets: bool,
    /// Built when it is first needed after a change.
    spellings: Option<Spellings>,
}

/// The settings of a live cluster, or those that one of its Backups has recorded.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Observation {
    namespace: String,
    cluster: String,
    is_backup: bool,
    /// As JSON, which can be ordered.
    settings: String,
}

impl SecretFilter {
    /// Adds a cluster from Git. `substitution` is that of its Flux Kustomization.
    pub fn declare(&mut self, cluster: &Cluster, substitution: Option<&Substitution>) {
        let declared = DeclaredCluster::new(cluster, substitution);
        let name = &cluster.id.name;
        if (self.declarations.get(name)).is_some_and(|namesakes| namesakes.contains(&declared)) {
            return;
        }

        // Each plan declares its clusters again, which must not rebuild the spellings of all.
        if self.spellings.is_some() && self.changes_origins(name, &declared) {
            self.spellings = None;
        }
        self.may_have_secrets |= declared.may_have_secrets();
        self.declarations
            .entry(name.clone())
            .or_default()
            .push(declared);
    }

    /// Returns whether `declared` is the first declaration of its cluster, or explains a live object
    /// better than the others.
    fn changes_origins(&self, name: &str, declared: &DeclaredCluster) -> bool {
        let namespace = declared.namespace.as_deref().unwrap_or_default();
        let is_better = |observation: &Observation| {
            let (live, best) = self.compare(observation);
            declared.compare(&live, self.has_unread_root).distance() < best.distance()
        };

        let mut observations = self.observations.iter().filter(|observation| {
            observation.cluster == name && declared.may_be_in(&observation.namespace)
        });
        self.find_declarations(namespace, name).next().is_none() || observations.any(is_better)
    }

    /// Adds the targets of `leeward.yaml`, whose settings are public.
    #[doc(hidden)]
    pub fn declare_targets(&mut self, config: &Config) {
        let own_targets = config.clusters.values().flat_map(|entry| &entry.targets);
        for (name, entry) in config.targets.iter().chain(own_targets) {
            let s3 = json!({
                "endpointUrl": entry.endpoint,
                "bucket": entry.bucket,
                "prefix": entry.prefix,
                "region": entry.region,
                "credentialsSecret": entry.credentials_secret,
            });
            let target = Storage {
                name: name.clone(),
                value: json!({"type": "s3", "s3": s3}),
            };
            if entry.bucket.is_some() && !self.targets.contains(&target) {
                self.targets.push(target);
                self.spellings = None;
            }
        }
    }

    /// Adds a kubeconfig context. A probe's log names it.
    #[doc(hidden)]
    pub fn declare_context(&mut self, name: &str) {
        if self.contexts.insert(name.to_owned()) {
            self.spellings = None;
        }
    }

    /// Records that a root could not be read. An address that no other root has may then be secret.
    #[doc(hidden)]
    pub fn declare_unread_root(&mut self) {
        if !self.has_unread_root {
            self.has_unread_root = true;
            self.may_have_secrets = true;
            self.spellings = None;
        }
    }

    /// Adds a live object of this `kind`. A Backup counts too, because it keeps the location that
    /// its storage had.
    pub fn observe(&mut self, kind: &str, object: &Value) {
        let spec = &object["spec"];
        let (cluster, settings) = match kind {
            PXC_KIND => (
                &object["metadata"]["name"],
                to_settings(&spec["backup"], &spec["pxc"]["image"]),
            ),
            BACKUP_KIND => {
                let name = spec["storageName"].as_str().unwrap_or_default();
                let storage = json!({"type": "s3", "s3": object["status"]["s3"]});
                (&spec["pxcCluster"], storage_settings(name, &storage))
            }
            _ => return,
        };

        let to_text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let is_new = self.observations.insert(Observation {
            namespace: to_text(&object["metadata"]["namespace"]),
            cluster: to_text(cluster),
            is_backup: kind == BACKUP_KIND,
            settings: settings.to_string(),
        });
        if is_new {
            self.spellings = None;
        }
    }

    /// Redacts the text of another program, such as a log or a status message.
    pub fn redact(&mut self, text: &str) -> String {
        match self.spellings() {
            Some(spellings) => spellings.redact_quoted(text),
            None => text.to_owned(),
        }
    }

    /// Returns the [template](super::template) for a setting or an address, or `None` if it may be shown.
    pub(super) fn find_template(&mut self, endpoint: Option<&str>, text: &str) -> Option<String> {
        self.spellings()?.find_template(endpoint, text)
    }

    /// Returns the declarations that may be those of a live cluster.
    fn find_declarations(
        &self,
        namespace: &str,
        name: &str,
    ) -> impl Iterator<Item = &DeclaredCluster> {
        let namesakes = self.declarations.get(name).into_iter().flatten();
        namesakes.filter(move |declared| declared.may_be_in(namespace))
    }

    /// Returns the settings of `observation`, and their origins.
    fn compare(&self, observation: &Observation) -> (Value, Comparison) {
        let live: Value = serde_json::from_str(&observation.settings).unwrap_or_default();
        let declarations = self.find_declarations(&observation.namespace, &observation.cluster);
        let comparison = origin::compare(&live, declarations, self.has_unread_root);
        (live, comparison)
    }

    fn spellings(&mut self) -> Option<&Spellings> {
        if self.may_have_secrets && self.spellings.is_none() {
            self.spellings = Some(self.build_spellings());
        }
        self.spellings.as_ref()
    }

    fn build_spellings(&self) -> Spellings {
        let mut builder = SpellingsBuilder::new(&self.targets, &self.contexts);
        for (name, namesakes) in &self.declarations {
            for declared in namesakes {
                builder.add_declared(name, declared);
            }
        }

        let (backups, clusters): (Vec<_>, Vec<_>) = self
            .observations
            .iter()
            .partition(|observation| observation.is_backup);
        let mut comparisons: Vec<_> = clusters
            .into_iter()
            .map(|cluster| self.compare(cluster))
            .collect();
        let settings = comparisons
            .iter()
            .flat_map(|(_, comparison)| &comparison.settings);
        let current_values: BTreeSet<String> =
            settings.map(|setting| setting.value.clone()).collect();

        for backup in backups {
            let (live, mut comparison) = self.compare(backup);
            comparison.mark_earlier_values(&current_values);
            comparisons.push((live, comparison));
        }
        builder.build(&comparisons)
    }
}

#[cfg(test)]
mod tests;
