//! Learns which settings of the live clusters come from Secrets.
//!
//! leeward needs some of them, such as the endpoint that it probes, and they return in Backups, logs
//! and error messages. The filter compares each live cluster with Git, in whichever order they are read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::origin::{
    self, Comparison, DeclaredCluster, list_fields, storage_settings, to_settings,
};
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
    /// By the name and then the namespace of the cluster.
    observations: BTreeMap<String, BTreeMap<String, BTreeSet<Observation>>>,
    /// Whether a part of the repository could not be read.
    has_unread_root: bool,
    may_have_secrets: bool,
    /// Created when it is first needed, and again if an origin that it has used turns out wrong.
    builder: Option<SpellingsBuilder>,
    /// The observations that `builder` does not have yet. A fleet is often read one cluster at a time,
    /// so they are added without building the others again.
    pending: BTreeSet<Observation>,
}

/// The settings of a live cluster, or those that one of its Backups has recorded.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Observation {
    namespace: String,
    cluster: String,
    is_backup: bool,
    /// As JSON, which can be ordered.
    settings: String,
}

impl Observation {
    fn parse_settings(&self) -> Value {
        serde_json::from_str(&self.settings).unwrap_or_default()
    }

    fn values(&self) -> BTreeSet<String> {
        let fields = list_fields(&self.parse_settings());
        fields.into_iter().map(|(_, value)| value).collect()
    }
}

impl SecretFilter {
    /// Adds a cluster from Git. `substitution` is that of its Flux Kustomization.
    pub fn declare(&mut self, cluster: &Cluster, substitution: Option<&Substitution>) {
        let declared = DeclaredCluster::new(cluster, substitution);
        let name = &cluster.id.name;
        if (self.declarations.get(name)).is_some_and(|namesakes| namesakes.contains(&declared)) {
            return;
        }

        if self.builder.is_some() && self.changes_origins(name, &declared) {
            self.builder = None;
        }
        if let Some(builder) = &mut self.builder {
            builder.add_declared(name, &declared);
        }
        self.may_have_secrets |= declared.may_have_secrets();
        self.declarations
            .entry(name.clone())
            .or_default()
            .push(declared);
    }

    /// Returns whether `declared` is the first declaration of a live object, or explains it better
    /// than the others.
    fn changes_origins(&self, name: &str, declared: &DeclaredCluster) -> bool {
        let is_better = |observation: &Observation| {
            let (live, best) = self.compare(observation);
            let mut others = self.find_declarations(&observation.namespace, name);
            others.next().is_none()
                || declared.compare(&live, self.has_unread_root).distance() < best.distance()
        };

        let by_namespace = self.observations.get(name).into_iter().flatten();
        by_namespace
            .filter(|(namespace, _)| declared.may_be_in(namespace))
            .flat_map(|(_, observations)| observations)
            .any(is_better)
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
                self.builder = None;
            }
        }
    }

    /// Adds a kubeconfig context. A probe's log names it.
    #[doc(hidden)]
    pub fn declare_context(&mut self, name: &str) {
        if self.contexts.insert(name.to_owned()) {
            self.builder = None;
        }
    }

    /// Records that a root could not be read. An address that no other root has may then be secret.
    #[doc(hidden)]
    pub fn declare_unread_root(&mut self) {
        if !self.has_unread_root {
            self.has_unread_root = true;
            self.may_have_secrets = true;
            self.builder = None;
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
        let observation = Observation {
            namespace: to_text(&object["metadata"]["namespace"]),
            cluster: to_text(cluster),
            is_backup: kind == BACKUP_KIND,
            settings: settings.to_string(),
        };
        let by_namespace = self
            .observations
            .entry(observation.cluster.clone())
            .or_default();
        let of_cluster = by_namespace
            .entry(observation.namespace.clone())
            .or_default();
        if !of_cluster.insert(observation.clone()) {
            return;
        }

        if !observation.is_backup && self.confirms_added_backup(&observation) {
            self.builder = None;
        }
        self.pending.insert(observation);
    }

    /// Returns whether `cluster` has a value that the builder knows only from one of its Backups, and
    /// so has taken for an earlier one.
    fn confirms_added_backup(&self, cluster: &Observation) -> bool {
        let Some(builder) = &self.builder else {
            return false;
        };
        let mut new_values = cluster.values();
        new_values.retain(|value| !builder.is_current_value(value));

        self.observations[&cluster.cluster][&cluster.namespace]
            .iter()
            .filter(|other| other.is_backup && !self.pending.contains(other))
            .any(|backup| !backup.values().is_disjoint(&new_values))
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
        let live = observation.parse_settings();
        let declarations = self.find_declarations(&observation.namespace, &observation.cluster);
        let comparison = origin::compare(&live, declarations, self.has_unread_root);
        (live, comparison)
    }

    /// Returns the spellings of all that is known, or `None` if no value can be from a Secret.
    fn spellings(&mut self) -> Option<&mut Spellings> {
        if !self.may_have_secrets {
            return None;
        }

        let mut builder = self.builder.take().unwrap_or_else(|| self.start_builder());
        let (backups, clusters): (Vec<_>, Vec<_>) = std::mem::take(&mut self.pending)
            .into_iter()
            .partition(|observation| observation.is_backup);
        let [clusters, backups] = [clusters, backups].map(|observations| {
            let comparisons = observations
                .iter()
                .map(|observation| self.compare(observation));
            comparisons.collect::<Vec<_>>()
        });
        builder.add_comparisons(&clusters, backups);
        Some(self.builder.insert(builder).spellings())
    }

    /// Returns a builder that knows Git, and makes all observations pending.
    fn start_builder(&mut self) -> SpellingsBuilder {
        let by_namespace = self.observations.values().flat_map(BTreeMap::values);
        self.pending = by_namespace.flatten().cloned().collect();

        let mut builder = SpellingsBuilder::new(&self.targets, &self.contexts);
        for (name, namesakes) in &self.declarations {
            for declared in namesakes {
                builder.add_declared(name, declared);
            }
        }
        builder
    }
}

#[cfg(test)]
mod tests;
