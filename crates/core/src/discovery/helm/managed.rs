//! Decides which releases leeward can change, and in which layer of their values.
//!
//! An object that a kustomization can patch gets an overlay. Otherwise, leeward edits in place the
//! highest layer with backup settings, or the next one above it that no other release reads.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::encoding;
use serde_json::Value;

use super::caveats::{describe_assumptions, describe_missing_values, describe_renaming};
use super::chart::LocalCharts;
use super::inputs::HelmInputs;
use super::installation::Slot;
use super::layer::ValuesLayer;
use super::local_chart::LocalChart;
use super::release::{ChartUse, Release, ReleaseKey, find_obstacle, split_umbrella};
use super::sharing::LayerReaders;
use crate::discovery::Controller;
use crate::discovery::classify::helm_markers::PXC_CHART;
use crate::discovery::plain::applies_plain_file;
use crate::discovery::read_error::{UnreadableFile, decode, is_template};
use crate::failure::Failure;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::{Finding, ids};
use crate::model::helm::values::merge_layers;
use crate::model::helm::version::ChartVersion;
use crate::model::helm::{self, FileDocument, Installer, OtherLayers, ValuesLocation};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::{json_pointer, yaml};

/// A release that leeward can change.
pub(in crate::discovery) struct ManagedRelease {
    pub(in crate::discovery) release: helm::Release,
    /// The id of its cluster, as far as discovery knows it.
    pub(in crate::discovery) cluster: ClusterId,
    pub(in crate::discovery) key: ReleaseKey,
}

/// The inputs of releases that could not be read.
#[derive(Default)]
pub(in crate::discovery) struct HelmErrors {
    pub(in crate::discovery) files: Vec<UnreadableFile>,
    /// The roots with a release of a cluster that the built-in builder cannot build.
    pub(in crate::discovery) unbuilt_roots: BTreeSet<RepoPath>,
    /// The reason why a release gives no valid cluster.
    pub(super) rejected: BTreeMap<ReleaseKey, UnreadableFile>,
}

/// A use of the chart whose values leeward understands.
struct Candidate<'a> {
    release: &'a Release,
    chart: ChartUse,
    key: ReleaseKey,
}

/// The layer to write to.
struct WritableLayer {
    /// Its position among the layers of the release.
    position: usize,
    location: ValuesLocation,
    root: RepoPath,
    document: Object,
}

pub(super) fn find_managed(
    tree: &HelmInputs<'_>,
    releases: &[Release],
    charts: &LocalCharts,
    errors: &mut HelmErrors,
) -> anyhow::Result<Vec<ManagedRelease>> {
    let mut patchable: BTreeMap<ClusterId, Vec<(Candidate, ManagedRelease)>> = BTreeMap::new();
    let mut unpatchable = Vec::new();
    for release in releases {
        for candidate in find_candidates(release, charts.find(release)) {
            let layer = candidate.patchable_layer();
            match layer.and_then(|layer| candidate.to_managed(layer, errors)) {
                Some(managed) => (patchable.entry(managed.cluster.clone()).or_default())
                    .push((candidate, managed)),
                None => unpatchable.push(candidate),
            }
        }
    }

    // Two objects in one root can deploy clusters with the same id to different sites. Overlays in
    // that root could not tell them apart, so edit their values files instead. Each of those files
    // is a root of its own.
    let mut managed = Vec::new();
    for group in patchable.into_values() {
        let object = group[0].1.release.location.object.clone();
        let is_one_object =
            (group.iter()).all(|(_, other)| other.release.location.object == object);
        if is_one_object {
            managed.extend(group.into_iter().map(|(_, release)| release));
        } else {
            unpatchable.extend(group.into_iter().map(|(candidate, _)| candidate));
        }
    }

    let readers = LayerReaders::count(releases);
    let mut by_root: BTreeMap<RepoPath, Vec<ManagedRelease>> = BTreeMap::new();
    for candidate in unpatchable {
        let layer = candidate.editable_layer(tree, &readers, errors)?;
        if let Some(mut release) = layer.and_then(|layer| candidate.to_managed(layer, errors))
            && check_overlay_folder(tree, &mut release)
        {
            (by_root.entry(release.cluster.root.clone()).or_default()).push(release);
        }
    }
    for mut group in by_root.into_values() {
        group.sort_by(|left, right| left.cluster.cmp(&right.cluster));
        if (group.windows(2)).all(|pair| pair[0].cluster != pair[1].cluster) {
            managed.extend(group);
        }
    }

    Ok(managed)
}

fn find_candidates<'a>(release: &'a Release, chart: Option<&LocalChart>) -> Vec<Candidate<'a>> {
    if release.installation.is_read_only {
        return Vec::new();
    }

    let values = release.merged_values();
    let uses = release.chart_uses(&values, chart);
    let has_several_clusters = uses.len() > 1;

    let is_understood =
        |chart: &ChartUse| find_obstacle(&values, &format!("{}/backup", chart.key)).is_none();
    // Skip a release with several clusters whose inline values are one string. A patch replaces the
    // whole string, so the patches for two clusters would depend on each other.
    let has_text = (release.layers.iter())
        .any(|layer| matches!(layer.slot, Some(Slot::Object { is_text: true, .. })));

    uses.into_iter()
        .filter(|chart| is_understood(chart) && !(has_text && has_several_clusters))
        .map(|chart| Candidate {
            key: release.key(&format!("{}/backup", chart.key)),
            release,
            chart,
        })
        .collect()
}

/// Returns whether the overlay folder of an in-place edit is usable. A controller that applies every
/// YAML file below a folder would also apply `incident.yaml`.
fn check_overlay_folder(tree: &HelmInputs<'_>, managed: &mut ManagedRelease) -> bool {
    let root = &managed.cluster.root;
    let Ok(record) = root.join("recovery/incident/incident.yaml") else {
        return false;
    };
    if tree.graph.kustomizations.contains_key(root) {
        return false;
    }

    for sync in tree.owners.syncs_reaching(&record, &BTreeSet::new()) {
        if sync.folder == *root {
            return false;
        }
        if !applies_plain_file(sync, &record, tree.scan, tree.graph) {
            continue;
        }
        if sync.spec.owner.controller == Controller::Flux {
            return false;
        }

        let message = format!(
            "`{}` applies all YAML files below `{}`: Argo CD skips leeward's `incident.yaml` only if it knows \
             the comment `+argocd:skip-file-rendering`",
            sync.spec.owner.display_name, sync.folder
        );
        let hint = "with an older Argo CD, set `directory.exclude: '*/recovery/*'` there first";
        (managed.release.findings)
            .push(Finding::warn(ids::HELM_RECORD_APPLIED, message).hint(hint));
    }
    true
}

impl Candidate<'_> {
    fn location(&self, object: &Object, pointer: &str, is_text: bool) -> ValuesLocation {
        ValuesLocation {
            object: object.id.clone(),
            file: None,
            pointer: pointer.to_owned(),
            is_text,
            key: self.chart.key.clone(),
        }
    }

    fn patchable_layer(&self) -> Option<WritableLayer> {
        let installation = &self.release.installation;
        let object = installation.object.as_ref()?;

        let mut layers = self.release.layers.iter().enumerate();
        layers.find_map(|(position, layer)| match &layer.slot {
            Some(Slot::Object { pointer, is_text }) => Some(WritableLayer {
                position,
                location: self.location(object, pointer, *is_text),
                root: installation.root.clone()?,
                document: object.clone(),
            }),
            _ => None,
        })
    }

    fn sets_backup(&self, layer: &ValuesLayer) -> bool {
        let backup = layer.values.pointer(&format!("{}/backup", self.chart.key));
        backup.is_some_and(|backup| {
            (["storages", "schedule", "pitr"].iter()).any(|field| backup.get(field).is_some())
        })
    }

    /// Finds the layer to edit in place. The search goes upward from the highest layer with backup
    /// settings, and skips layers that cannot be edited or that another release reads too.
    fn editable_layer(
        &self,
        tree: &HelmInputs<'_>,
        readers: &LayerReaders,
        errors: &mut HelmErrors,
    ) -> anyhow::Result<Option<WritableLayer>> {
        let layers = &self.release.layers;
        let highest = layers.iter().rposition(|layer| self.sets_backup(layer));

        for (position, layer) in layers.iter().enumerate().skip(highest.unwrap_or_default()) {
            let Some(slot) = &layer.slot else { continue };
            // A file without backup settings or a known release may be only a test fixture.
            let is_unrelated =
                self.release.installation.name.is_none() && Some(position) != highest;
            if readers.is_shared(self.release, slot) || is_unrelated {
                continue;
            }

            let path = self.release.file_of(slot).clone();
            let bytes = tree.scan.files.read(path.as_str())?;
            let documents = match decode(&bytes).and_then(|text| yaml::parse_helm_values(&text)) {
                Ok(documents) => documents,
                Err(cause) => {
                    if !is_template(&encoding::lossy_text(&bytes)) {
                        self.reject(UnreadableFile::new(&path, cause), errors);
                    }
                    continue;
                }
            };
            if let Some(found) = self.locate_in_file(position, slot, path, documents) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn locate_in_file(
        &self,
        position: usize,
        slot: &Slot,
        path: RepoPath,
        mut documents: Vec<Value>,
    ) -> Option<WritableLayer> {
        let (index, pointer, is_text) = match slot {
            Slot::File { pointer, .. } => ((documents.len() == 1).then_some(0)?, pointer, false),
            Slot::Object { pointer, is_text } => {
                // Require the values in the file to equal the built ones. If they differ, a patch
                // changes them, and that patch would also override an edit of the file.
                let object = self.release.installation.object.as_ref()?;
                let index = documents.iter().position(|document| {
                    document["kind"] == object.id.kind.as_str()
                        && document["metadata"]["name"] == object.id.name.as_str()
                        && document.pointer(pointer) == object.value.pointer(pointer)
                })?;
                (index, pointer, *is_text)
            }
        };

        let (stem, _extension) = path.as_str().rsplit_once('.')?;
        let root = RepoPath::parse(stem)
            .ok()
            .filter(|root| root.parent() == path.parent())?;
        let file = FileDocument { path, index };
        let document = Object {
            id: file.object_id(),
            value: documents.swap_remove(index),
        };

        Some(WritableLayer {
            position,
            location: ValuesLocation {
                file: Some(file),
                ..self.location(&document, pointer, is_text)
            },
            root,
            document,
        })
    }

    /// Returns the layers of the release, except the one at `position`.
    fn other_layers(&self, position: usize) -> OtherLayers {
        let key = &self.chart.key;
        let (below, rest) = self.release.layers.split_at(position);
        let above = &rest[1..];
        let (umbrella, lower) = split_umbrella(below);
        let chart_part =
            |layer: &ValuesLayer| layer.values.pointer(key).cloned().unwrap_or_default();

        let others = || below.iter().chain(above);
        let mut outside_chart = merge_layers(others().map(|layer| &layer.values));
        if let Some(part) = json_pointer::get_or_create(&mut outside_chart, key) {
            part.take();
        }

        // If leeward writes to the umbrella chart's own values, Helm first merges all higher layers.
        let mut higher: Vec<Value> = above.iter().map(chart_part).collect();
        if rest[0].is_chart_default {
            higher = vec![merge_layers(&higher)];
        }

        let with_backup = below.iter().filter(|layer| self.sets_backup(layer));
        OtherLayers {
            umbrella: umbrella.map_or_default(chart_part),
            lower: merge_layers(lower.iter().filter_map(|layer| layer.values.pointer(key))),
            higher,
            outside_chart,
            files: others().flat_map(|layer| layer.files.clone()).collect(),
            backup_files: with_backup.flat_map(|layer| layer.files.clone()).collect(),
        }
    }

    fn reject(&self, file: UnreadableFile, errors: &mut HelmErrors) {
        errors.files.push(file.clone());
        errors.rejected.insert(self.key.clone(), file);
    }

    /// Returns `None` if the release would not give a valid cluster. If Git has all values of the
    /// release, this also records the cause in `errors`.
    fn to_managed(&self, layer: WritableLayer, errors: &mut HelmErrors) -> Option<ManagedRelease> {
        let release = self.release;
        self.predict(layer).unwrap_or_else(|cause| {
            let inputs = format!("{:?} {}", release.name, release.merged_values());
            let is_fully_known = release.installation.name.is_some()
                && release.unread_sources().is_empty()
                && !inputs.contains("${")
                && !inputs.contains("{{");
            if is_fully_known {
                let highest = release.layers.iter().rfind(|layer| self.sets_backup(layer));
                let file = highest.and_then(|layer| layer.files.first());
                self.reject(
                    UnreadableFile::new(file.unwrap_or(&release.file), cause),
                    errors,
                );
            }
            None
        })
    }

    /// Returns `None` if leeward has no model of the chart's version, or of its variables.
    fn predict(&self, layer: WritableLayer) -> Result<Option<ManagedRelease>, Failure> {
        let installation = &self.release.installation;
        let substitution = installation.substitution.as_ref();
        let substitute = |text: &str| {
            substitution.map_or_else(|| text.to_owned(), |variables| variables.apply_to_str(text))
        };

        let is_in_object = matches!(
            self.release.layers[layer.position].slot,
            Some(Slot::Object { .. })
        );
        let reader = installation.object.as_ref().filter(|_| !is_in_object);
        let object_namespace = (installation.object.as_ref())
            .filter(|_| layer.location.file.is_some())
            .and_then(|object| object.id.namespace.clone());
        let version = self.chart.version.as_deref().map(substitute);
        let Some(chart_version) = ChartVersion::resolve(version.as_deref()) else {
            return Ok(None);
        };

        let mut release = helm::Release {
            name: (installation.name.clone()).unwrap_or_else(|| assume_name(&layer.root)),
            is_name_assumed: installation.name.is_none(),
            namespace: installation.namespace.clone().or(object_namespace),
            file: self.release.file.clone(),
            installer: installation.installer.clone().unwrap_or(Installer::Other),
            reader: reader.map(|object| object.value.clone()),
            chart_version,
            alias: json_pointer::keys(&self.chart.key).last(),
            location: layer.location,
            other_layers: self.other_layers(layer.position),
            unread: self.release.unread_sources(),
            findings: installation.findings.clone(),
        };
        let values = release.merged_values(&layer.document.value)?;
        if self.chart.may_rename_cluster && !values["fullnameOverride"].is_string() {
            release.findings.push(describe_renaming(&release, &values));
        }
        release
            .findings
            .extend(describe_missing_values(&release, &layer.document));
        release.findings.extend(describe_assumptions(&release));

        let mut document = layer.document;
        let mut deployed = release.clone();
        if let Some(substitution) = substitution {
            substitution.apply(&mut document.value);
            document = Object::new(document.value);
            deployed = release.substituted(substitution);
        }
        // Do not manage a values file whose release uses Flux's variables. leeward takes variables
        // from the owner of a root, and the root of a values file has no owner.
        if release.location.file.is_some() && substitution.is_some() {
            return Ok(None);
        }

        let cluster = Cluster::from_release(&layer.root, deployed, &document, None)?;
        Ok(Some(ManagedRelease {
            release,
            cluster: cluster.id,
            key: self.key.clone(),
        }))
    }
}

/// Derives a release name from the root of a values file: `app/values-prod` gives `app-prod`.
fn assume_name(root: &RepoPath) -> String {
    let path = format!("{}-{}", root.parent().name(), root.name()).to_ascii_lowercase();
    let words: Vec<&str> = path
        .split(|character: char| !character.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty() && *word != "values")
        .collect();

    if words.is_empty() {
        PXC_CHART.to_owned()
    } else {
        words.join("-")
    }
}
