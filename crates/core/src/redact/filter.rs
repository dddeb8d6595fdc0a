//! Learns which settings of the live clusters come from Secrets.
//!
//! leeward needs some of them, such as the endpoint that it probes, and they return in Backups, logs
//! and error messages. The filter compares each live cluster with Git, in whichever order they are read.
//! Until it has the evidence that a setting is public, it hides it. So a command that formats a value
//! before it has read Git prints `***`, and never the value.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::Redactor;
use super::observation::Observation;
use super::origin::{Comparison, DeclaredCluster, LiveEvidence, Origin, to_settings};
use super::source::Source;
use super::spellings::{Spellings, SpellingsBuilder};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::substitution::Substitution;
use crate::model::target::Target;

/// Collects the values from Secrets, and redacts them.
#[derive(Default)]
pub struct SecretFilter {
    /// By the name of the cluster, because Git may not have its namespace.
    declarations: BTreeMap<String, Vec<DeclaredCluster>>,
    /// The targets of `leeward.yaml` and of flags.
    targets: Vec<Storage>,
    /// The settings that Git has for clusters outside all roots.
    other_settings: Vec<Value>,
    /// The tokens with which leeward itself logs in. A gateway may repeat one in an error.
    tokens: BTreeSet<String>,
    token_redactor: Redactor,
    /// The contexts of port forwards.
    contexts: BTreeSet<String>,
    /// By the name and then the namespace of the cluster.
    observations: BTreeMap<String, BTreeMap<String, BTreeSet<Observation>>>,
    /// The source of each cluster, as found by following its live owners.
    traced_sources: BTreeMap<Observation, Source>,
    /// Whether all roots were visited, so that a cluster without a declaration is not in Git.
    has_all_roots: bool,
    /// Whether a part of the repository could not be read.
    has_unread_root: bool,
    /// Created when it is first needed, and again if an origin that it has used turns out wrong.
    builder: Option<SpellingsBuilder>,
    /// The observations that `builder` does not have yet. A fleet is often read one cluster at a time,
    /// so they are added without building the others again.
    pending: BTreeSet<Observation>,
    /// The source of each cluster that `builder` has, by its namespace and name.
    cluster_sources: BTreeMap<(String, String), Source>,
}

impl SecretFilter {
    /// Adds a cluster from Git. `substitution` is that of its Flux Kustomization.
    pub fn declare(&mut self, cluster: &Cluster, substitution: Option<&Substitution>) {
        self.add_declared(cluster, DeclaredCluster::new(cluster, None, substitution));
    }

    /// Like [`Self::declare`], for a cluster whose Kustomization or Application is in Git too.
    pub fn declare_owned(
        &mut self,
        cluster: &Cluster,
        owner: &Value,
        substitution: Option<&Substitution>,
    ) {
        self.add_declared(
            cluster,
            DeclaredCluster::new(cluster, Some(owner), substitution),
        );
    }

    fn add_declared(&mut self, cluster: &Cluster, declared: DeclaredCluster) {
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
            let new = declared.compare(&live, self.evidence(observation), self.has_unread_root);
            others.next().is_none() || new.distance() < best.distance()
        };

        let by_namespace = self.observations.get(name).into_iter().flatten();
        by_namespace
            .filter(|(namespace, _)| declared.may_be_in(namespace))
            .flat_map(|(_, observations)| observations)
            .any(is_better)
    }

    /// Adds the targets of `leeward.yaml`, whose settings are public.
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
            if entry.bucket.is_some() {
                self.add_target(name, &s3);
            }
        }
    }

    /// Adds a target that the user has described with flags.
    pub fn declare_target(&mut self, target: &Target) {
        if let Target::S3(target) = target {
            let s3 = json!({
                "endpointUrl": target.endpoint.url(),
                "bucket": target.bucket,
                "prefix": target.prefix,
                "region": target.region,
                "credentialsSecret": target.credentials_secret,
            });
            self.add_target(&target.name, &s3);
        }
    }

    fn add_target(&mut self, name: &str, s3: &Value) {
        let target = Storage {
            name: name.to_owned(),
            value: json!({"type": "s3", "s3": s3}),
        };
        if !self.targets.contains(&target) {
            self.targets.push(target);
            self.builder = None;
        }
    }

    /// Adds the settings that Git has for a cluster that no root builds.
    pub fn declare_settings(&mut self, backup: &BackupSpec) {
        let settings = to_settings(&backup.value, &Value::Null);
        if !self.other_settings.contains(&settings) {
            self.other_settings.push(settings);
            self.builder = None;
        }
    }

    /// Adds a token that leeward sends to an API server.
    pub fn declare_token(&mut self, token: &str) {
        if self.tokens.insert(token.to_owned()) {
            self.token_redactor = Redactor::new(&self.tokens);
        }
    }

    /// Adds a kubeconfig context. A probe's log names it.
    pub fn declare_context(&mut self, name: &str) {
        if self.contexts.insert(name.to_owned()) {
            self.builder = None;
        }
    }

    /// Records that every root was visited, or that there is no repository. Until then, any cluster
    /// may still turn out to have a reference in Git.
    pub fn declare_all_roots(&mut self) {
        if !self.has_all_roots {
            self.has_all_roots = true;
            self.builder = None;
        }
    }

    /// Records that a root could not be read. An address that no other root has may then be secret.
    pub fn declare_unread_root(&mut self) {
        if !self.has_unread_root {
            self.has_unread_root = true;
            self.builder = None;
        }
    }

    /// Adds a live object of this `kind`. Backups, Restores and binlog collectors count too, because
    /// they can have a location that the cluster does not.
    pub fn observe(&mut self, kind: &str, object: &Value) {
        for observation in Observation::list(kind, object) {
            self.add_observation(observation);
        }
    }

    fn add_observation(&mut self, observation: Observation) {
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

        if !observation.is_backup() && self.changes_added_backups(&observation) {
            self.builder = None;
        }
        self.pending.insert(observation);
    }

    /// Returns whether the builder has to start again because of the newly observed `cluster`. That
    /// is so if the builder took one of the cluster's values for an outdated value of a Backup, or
    /// has added a Backup of this cluster while assuming another source.
    fn changes_added_backups(&self, cluster: &Observation) -> bool {
        let Some(builder) = &self.builder else {
            return false;
        };
        let has_added_backup = self.observations[&cluster.cluster][&cluster.namespace]
            .iter()
            .any(|other| other.is_backup() && !self.pending.contains(other));
        let has_other_source = || {
            self.cluster_sources.get(&cluster.cluster_key())
                != Some(&self.compare(cluster).1.source)
        };

        (cluster.values().iter()).any(|value| builder.is_earlier_value(value))
            || (has_added_backup && has_other_source())
    }

    /// Returns the source of the values of a live cluster that Git does not show.
    pub(crate) fn source_of(&self, cluster: &Value) -> Source {
        self.compare(&Observation::of_cluster(cluster)).1.source
    }

    /// Returns whether the live owners of `cluster` could show that a hidden setting is public.
    pub(super) fn needs_owners(&self, cluster: &Value) -> bool {
        let observation = Observation::of_cluster(cluster);
        self.has_all_roots
            && !self.has_unread_root
            && !self.traced_sources.contains_key(&observation)
            && self.compare(&observation).1.source == Source::Unknown
    }

    /// Records the `source` that was found by following the live owners of `cluster`.
    pub(super) fn add_traced_source(&mut self, cluster: &Value, source: Source) {
        self.traced_sources
            .insert(Observation::of_cluster(cluster), source);
        if source != Source::Unknown {
            self.builder = None;
        }
    }

    /// Returns `NAMESPACE/NAME` of each cluster with a hidden setting that Git does not explain.
    pub fn list_unknown_sources(&mut self) -> BTreeSet<String> {
        let mut candidates = Vec::new();
        let by_namespace = self.observations.values().flat_map(BTreeMap::values);
        for cluster in by_namespace.flatten().filter(|known| !known.is_backup()) {
            let (_, comparison) = self.compare(cluster);
            if comparison.source == Source::Unknown || self.traced_sources.contains_key(cluster) {
                let name = format!("{}/{}", cluster.namespace, cluster.cluster);
                candidates.push((name, comparison.settings));
            }
        }

        candidates.retain(|(_, settings)| {
            settings.iter().any(|setting| {
                setting.origin == Origin::Unknown
                    && self.find_template(None, &setting.value).is_some()
            })
        });
        candidates.into_iter().map(|(name, _)| name).collect()
    }

    /// Redacts the text of another program, such as a log or a status message.
    pub(crate) fn redact(&mut self, text: &str) -> String {
        let text = self.token_redactor.replace_known(text, &[]);
        match self.spellings() {
            Some(spellings) => spellings.redact_quoted(&text),
            None => text,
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

    /// Returns what the API server has shown about the source of `observation`.
    fn evidence<'a>(&self, observation: &'a Observation) -> LiveEvidence<'a> {
        let applier = observation.applier.as_ref();
        let source = match applier {
            Some(applier) => {
                (self.traced_sources.get(observation).copied()).unwrap_or(applier.source())
            }
            None => (self
                .cluster_sources
                .get(&observation.cluster_key())
                .copied())
            .unwrap_or(Source::Unknown),
        };
        LiveEvidence { applier, source }
    }

    /// Returns the settings of `observation`, and their origins. Several sites can declare a cluster
    /// of one name, so this takes the declaration that explains them best.
    fn compare(&self, observation: &Observation) -> (Value, Comparison) {
        let live = observation.parse_settings();
        let evidence = self.evidence(observation);
        let best = self
            .find_declarations(&observation.namespace, &observation.cluster)
            .map(|declared| declared.compare(&live, evidence, self.has_unread_root))
            .min_by_key(Comparison::distance);

        let comparison = best.unwrap_or_else(|| {
            if self.has_all_roots && !self.has_unread_root {
                return Comparison::without_git(&live, evidence.source);
            }
            let mut comparison = Comparison::without_git(&live, Source::Unknown);
            comparison.has_unread_references = true;
            comparison
        });
        (live, comparison)
    }

    /// Returns the spellings of all that is known, or `None` if there is no live value.
    fn spellings(&mut self) -> Option<&mut Spellings> {
        if self.observations.is_empty() {
            return None;
        }

        let mut builder = self.builder.take().unwrap_or_else(|| self.start_builder());
        let (backups, clusters): (Vec<_>, Vec<_>) = std::mem::take(&mut self.pending)
            .into_iter()
            .partition(Observation::is_backup);

        let mut compared_clusters = Vec::new();
        for cluster in &clusters {
            let (live, comparison) = self.compare(cluster);
            let known = self.cluster_sources.entry(cluster.cluster_key());
            let source = known.or_insert(comparison.source);
            *source = comparison.source.max(*source);
            compared_clusters.push((live, comparison));
        }
        let backups = backups.iter().map(|backup| self.compare(backup));
        builder.add_comparisons(&compared_clusters, backups.collect());
        Some(self.builder.insert(builder).spellings())
    }

    /// Returns a builder that knows Git, and makes all observations pending.
    fn start_builder(&mut self) -> SpellingsBuilder {
        let by_namespace = self.observations.values().flat_map(BTreeMap::values);
        self.pending = by_namespace.flatten().cloned().collect();
        self.cluster_sources.clear();

        let mut builder = SpellingsBuilder::new(&self.targets, &self.contexts);
        for settings in &self.other_settings {
            builder.add_public(settings);
        }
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
