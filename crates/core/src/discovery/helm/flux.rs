//! Reads Flux `HelmRelease` objects, and traces their values back to files.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_kustomize::encoding;
use leeward_kustomize::files::Entry;
use serde_json::Value;

use super::inputs::CandidateFiles;
use super::installation::{Installation, Slot, overriding_field, patches_backup};
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::config_objects::{ConfigObjects, ConfigReference};
use crate::discovery::rendering::parse_objects;
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::failure::refused;
use crate::model::finding::{Finding, ids};
use crate::model::flux::{FluxObject, SOURCE_GROUP};
use crate::model::helm::Installer;
use crate::model::json_fields::{items, strings};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The build that contains a release.
#[derive(Default)]
pub(super) struct ReleaseBuild<'a> {
    /// Its `ConfigMap` objects, by name.
    pub(super) config_maps: BTreeMap<&'a str, Vec<&'a Object>>,
    /// Every file that it reads.
    pub(super) files: BTreeSet<RepoPath>,
    /// The files that patch backup values, with their text.
    pub(super) patches: Vec<(&'a RepoPath, &'a str)>,
    /// The top-level file or kustomization through which it is applied.
    pub(super) entry_point: RepoPath,
}

pub(super) struct HelmReleaseReader<'a> {
    scan: &'a TreeScan<'a>,
    candidates: &'a CandidateFiles,
    config: ConfigObjects<'a>,
    /// The sources that `chartRef` can name, by `KIND/NAME`.
    chart_sources: BTreeMap<String, Object>,
    /// Maps the text of Helm values to the files that contain it, either as their whole content or
    /// in a `ConfigMap`.
    files_by_text: BTreeMap<String, Vec<&'a RepoPath>>,
}

impl<'a> HelmReleaseReader<'a> {
    /// Indexes `candidates`, the files that may have a release or values.
    pub(super) fn new(scan: &'a TreeScan<'a>, candidates: &'a CandidateFiles) -> Self {
        let mut chart_sources = BTreeMap::new();
        let mut files_by_text: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (file, text) in candidates {
            files_by_text.entry(text.clone()).or_default().push(file);
            if !text.contains("ConfigMap") && !text.contains("source.toolkit.fluxcd.io/") {
                continue;
            }

            for object in parse_objects(text) {
                let data = object.value["data"].as_object().into_iter().flatten();
                for values_text in data.filter_map(|(_, value)| value.as_str()) {
                    files_by_text
                        .entry(values_text.to_owned())
                        .or_default()
                        .push(file);
                }

                if object.id.group == SOURCE_GROUP {
                    chart_sources.insert(format!("{}/{}", object.id.kind, object.id.name), object);
                }
            }
        }

        Self {
            scan,
            candidates,
            config: ConfigObjects::new(scan),
            chart_sources,
            files_by_text,
        }
    }

    /// Reads the `HelmRelease` `object`, which is defined in `file`, with its values in order of
    /// precedence.
    pub(super) fn read(
        &mut self,
        object: &Object,
        file: &RepoPath,
        build: &ReleaseBuild<'_>,
    ) -> anyhow::Result<Release> {
        let spec = &object.value["spec"];
        let namespace = object.id.namespace.as_deref();
        let mut release = Release::new(file, self.find_chart(object));
        release.name = Some(qualified_name(
            FluxObject(&object.value).target_namespace().or(namespace),
            &object.id.name,
        ));

        release.installation = self.read_installation(object, file);

        for path in strings(&spec["chart"]["spec"]["valuesFiles"]) {
            release
                .layers
                .push(ValuesLayer::read(self.scan, &RepoPath::default(), path)?);
        }

        for entry in items(&spec["valuesFrom"]) {
            let kind = entry["kind"].as_str().unwrap_or_default();
            let name = entry["name"].as_str().unwrap_or_default();
            let reference = ConfigReference {
                kind,
                name,
                namespace,
                file,
                entry_point: &build.entry_point,
            };

            // With `targetPath`, the entry sets only the value at that path.
            let may_set_backup = entry["targetPath"]
                .as_str()
                .is_none_or(|path| path.contains("backup"));
            if may_set_backup {
                release
                    .layers
                    .push(self.read_values_from(entry, &reference, build)?);
            }
        }

        // Find the patches that may have changed the inline values. A merge patch names the
        // release. A JSON patch does not, so any with a `/values` path counts.
        let patches = build
            .patches
            .iter()
            .filter(|(_, text)| text.contains(&object.id.name) || text.contains("/values"));
        let files = [file]
            .into_iter()
            .chain(patches.map(|(file, _)| *file))
            .cloned()
            .collect();
        release.layers.push(ValuesLayer {
            is_chart_default: false,
            files,
            values: spec["values"].clone(),
            unread_source: None,
            error: None,
            slot: Some(Slot::Object {
                pointer: "/spec/values".to_owned(),
                is_text: false,
            }),
        });
        release.add_post_renderers(&spec["postRenderers"]);

        Ok(release)
    }

    /// Returns the chart of `spec.chart`, or else of the source that `spec.chartRef` names. If that
    /// source is not in the repository, its name stands in for the chart.
    fn find_chart<'s>(&'s self, object: &'s Object) -> &'s str {
        let referenced = (self.find_chart_source(object)).and_then(|source| {
            source
                .string_at("/spec/chart")
                .or(source.string_at("/spec/url"))
        });

        (object.string_at("/spec/chart/spec/chart"))
            .or(referenced)
            .or(object.string_at("/spec/chartRef/name"))
            .unwrap_or_default()
    }

    fn find_chart_source(&self, object: &Object) -> Option<&Object> {
        let kind = object.string_at("/spec/chartRef/kind")?;
        let name = object.string_at("/spec/chartRef/name")?;
        self.chart_sources.get(&format!("{kind}/{name}"))
    }

    fn read_installation(&self, object: &Object, file: &RepoPath) -> Installation {
        let flux = FluxObject(&object.value);

        let referenced_version = self.find_chart_source(object).and_then(|source| {
            let pointers = ["/spec/version", "/spec/ref/semver", "/spec/ref/tag"];
            pointers
                .iter()
                .find_map(|pointer| source.string_at(pointer))
        });
        let version = object
            .string_at("/spec/chart/spec/version")
            .or(referenced_version);

        Installation {
            name: Some(flux.release_name()),
            namespace: flux.target_namespace().map(str::to_owned),
            version: version.map(str::to_owned),
            installer: Some(Installer::Flux(object.id.clone())),
            object: Some(object.clone()),
            findings: check_settings(object, file),
            ..Installation::default()
        }
    }

    /// Reads an entry of `valuesFrom`, preferably from the same build. The content of a Secret is
    /// never read.
    fn read_values_from(
        &mut self,
        entry: &Value,
        reference: &ConfigReference<'_>,
        build: &ReleaseBuild<'_>,
    ) -> anyhow::Result<ValuesLayer> {
        let in_git = self.config.find(reference)?;
        let defining_file = in_git.map(|(file, _)| file);
        let mut built_config_maps = build
            .config_maps
            .get(reference.name)
            .into_iter()
            .flatten()
            .copied();

        let object = built_config_maps
            .find(|object| object.id.namespace.as_deref() == reference.namespace)
            .or(in_git.map(|(_, object)| object));

        // Only a whole values file in an unencrypted ConfigMap is read.
        let is_values_file = reference.kind == "ConfigMap" && entry.get("targetPath").is_none();
        let key = entry["valuesKey"].as_str().unwrap_or("values.yaml");
        let config_map =
            object.filter(|object| is_values_file && object.value.get("sops").is_none());
        let Some(bytes) = config_map.and_then(|object| read_entry(object, key)) else {
            let location = defining_file.map_or_default(|file| format!(" in `{file}`"));
            return Ok(ValuesLayer::unread(format!(
                "{} `{}`{location}",
                reference.kind, reference.name
            )));
        };

        // A generated ConfigMap has no file of its own, so look for the build input with the same
        // text. If there are several, prefer the file that defines the ConfigMap.
        let text = encoding::lossy_text(&bytes);
        let same_text = self
            .files_by_text
            .get(&*text)
            .into_iter()
            .flatten()
            .copied();
        let known_file = same_text
            .filter(|file| build.files.contains(*file))
            .max_by_key(|file| Some(*file) == defining_file);
        let file = known_file.or(defining_file).unwrap_or(reference.file);

        if config_map.is_some_and(|object| object.value["data"][key].is_null()) {
            let cause =
                refused("Flux ignores `binaryData`, where a ConfigMap has text that is not UTF-8");
            return Ok(ValuesLayer::broken(file, cause.hint("save it as UTF-8")));
        }
        if self
            .candidates
            .get(file)
            .is_some_and(|whole| *whole == text)
        {
            return Ok(ValuesLayer::parse(file, &text));
        }

        let layer = ValuesLayer::parse_string(file, &text);
        if layer.error.is_some() && known_file.is_none() {
            // The error has to name the broken file, but `files_by_text` lacks files that show no
            // sign of backup settings. So compare the content with every input of the build.
            for input in &build.files {
                let is_file = matches!(
                    self.scan.entries.get(input.as_str()),
                    Some(Entry::File { .. })
                );
                if is_file && *self.scan.files.read(input.as_str())? == *bytes {
                    return Ok(ValuesLayer::parse(input, &text));
                }
            }
        }
        Ok(layer)
    }
}

/// Returns the content of a key of a `ConfigMap`.
fn read_entry(config_map: &Object, key: &str) -> Option<Vec<u8>> {
    if let Some(text) = config_map.value["data"][key].as_str() {
        return Some(text.into());
    }
    let encoded = config_map.value["binaryData"][key].as_str()?;
    STANDARD.decode(encoded.replace('\n', "")).ok()
}

/// Reports the settings of a `HelmRelease` that make a change unsafe or ineffective.
fn check_settings(object: &Object, file: &RepoPath) -> Vec<Finding> {
    let spec = &object.value["spec"];
    let id = &object.id;
    let mut findings = Vec::new();

    if spec["upgrade"]["remediation"]["strategy"] == "uninstall" {
        let message = format!(
            "if the upgrade fails, `{id}` uninstalls the release, which deletes the database cluster"
        );
        let hint = "set `spec.upgrade.remediation.strategy: rollback` first";
        findings.push(Finding::refuse(ids::HELM_UNINSTALL, message).hint(hint));
    }
    if spec["upgrade"]["preserveValues"] == true {
        let message = format!(
            "`{id}` keeps the values of earlier upgrades, so this change could not be undone"
        );
        let hint = format!("remove `spec.upgrade.preserveValues` from `{file}` first");
        findings.push(Finding::refuse(ids::HELM_PRESERVE_VALUES, message).hint(hint));
    }
    if FluxObject(&object.value).is_suspended() {
        let message =
            format!("`{id}` will not apply a merged change by itself: spec.suspend: true");
        findings.push(Finding::warn(ids::CONTROLLER_SUSPENDED, message));
    }

    let sets_backup = |entry: &Value| {
        let path = entry["targetPath"].as_str().unwrap_or_default();
        path.split(['.', '[']).any(|key| key == "backup")
    };
    if items(&spec["valuesFrom"]).iter().any(sets_backup) {
        findings.push(overriding_field("`targetPath` of `spec.valuesFrom`", file));
    }
    let mut renderers = items(&spec["postRenderers"]).iter();
    let fields = ["patches", "patchesStrategicMerge", "patchesJson6902"];
    if renderers.any(|renderer| {
        fields
            .iter()
            .any(|field| patches_backup(&renderer["kustomize"][field]))
    }) {
        findings.push(overriding_field("`spec.postRenderers`", file));
    }
    findings
}
