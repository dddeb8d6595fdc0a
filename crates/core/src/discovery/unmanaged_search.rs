//! Finds the database clusters that leeward cannot change, such as those created by Jsonnet or
//! Terraform, so that it can report them. They are not part of any root (a deployed kustomization
//! or folder of manifests).

use std::collections::BTreeSet;

use leeward_kustomize::Cache;

use super::classify::helm_markers::{PXC_CHART, installs_chart};
use super::classify::{Tool, defines_cluster, defines_everest_cluster};
use super::rendering::{ResourceIndex, UNAPPLIED_PATCHES, parse_objects, read_text};
use super::scan::ClusterFile;
use super::script::is_literal;
use super::unmanaged::{ClusterOrigin, UnmanagedCluster, qualified_name};
use super::{IndexedTree, Root, helm};
use crate::model::object::Object;
use crate::model::path::RepoPath;

impl IndexedTree<'_> {
    /// Returns the clusters outside `roots`.
    pub(super) fn unmanaged_clusters(
        &self,
        roots: &[&Root],
    ) -> anyhow::Result<Vec<UnmanagedCluster>> {
        let files_in_roots: BTreeSet<&RepoPath> = roots
            .iter()
            .flat_map(|root| root.manifests.iter().chain(&root.cluster_manifests))
            .collect();
        let mut clusters = self.component_clusters(roots)?;
        let mut possible_templates: Vec<RepoPath> = self.scan.tool_files.keys().cloned().collect();
        let usage = self.usage();

        for ClusterFile {
            path: file, error, ..
        } in &self.scan.clusters
        {
            if files_in_roots.contains(file)
                || (self.graph.is_included(file) && usage.unused_component(file).is_none())
                || (self.graph.is_included(file) && usage.is_excluded(file))
                || self.graph.is_patch(file)
            {
                continue;
            }

            // YAML that does not parse probably contains template syntax.
            if error.is_some() || helm::chart_of_template(&self.scan, file).is_some() {
                possible_templates.push(file.clone());
                continue;
            }

            let origin = match usage.applying_script(file) {
                Some(script) => ClusterOrigin::Applied(script.clone()),
                None => ClusterOrigin::Manifest,
            };
            clusters.extend(self.manifest_clusters(file, &origin)?);
        }

        clusters.extend(self.template_clusters(possible_templates, roots)?);
        self.add_embedded_clusters(&mut clusters);
        self.join_specs_with_readers(&mut clusters)?;
        for cluster in &mut clusters {
            cluster.is_deployed = usage.is_deployed(&cluster.file);
            if let Some(folder) = usage.unused_component(&cluster.file) {
                cluster.origin = ClusterOrigin::UnusedComponent(folder);
            }
        }

        // Unused Components and patches are listed only to explain why no root was found.
        if !roots.is_empty() {
            clusters.retain(|cluster| !matches!(cluster.origin, ClusterOrigin::UnusedComponent(_)));
        } else if clusters.is_empty() {
            for file in &self.fragments {
                clusters.extend(self.manifest_clusters(file, &ClusterOrigin::Fragment)?);
            }
        }
        Ok(clusters)
    }

    /// Returns the text of each script or program that installs Percona's chart.
    pub(super) fn read_chart_installers(&self) -> anyhow::Result<Vec<String>> {
        let mut texts = Vec::new();
        for file in self
            .scan
            .tool_files
            .keys()
            .filter(|file| !self.usage().is_excluded(file))
        {
            texts.extend(
                self.scan
                    .read_source(file)?
                    .filter(|text| installs_chart(text)),
            );
        }
        Ok(texts)
    }

    fn manifest_clusters(
        &self,
        file: &RepoPath,
        origin: &ClusterOrigin,
    ) -> anyhow::Result<Vec<UnmanagedCluster>> {
        let is_unlisted = *origin == ClusterOrigin::Manifest
            && self.graph.kustomizations.contains_key(&file.parent())
            && !self.graph.is_included(file);
        let objects = parse_objects(&read_text(self.scan.files, file)?);
        Ok(objects
            .into_iter()
            .filter(Object::is_cluster)
            .map(|object| UnmanagedCluster {
                obstacle: is_unlisted.then(|| "its folder's kustomization omits it".to_owned()),
                ..UnmanagedCluster::from_object(&object, origin.clone(), file)
            })
            .collect())
    }

    /// Adds the clusters inside other YAML documents, except those in the values of a known release.
    fn add_embedded_clusters(&self, clusters: &mut Vec<UnmanagedCluster>) {
        let known: BTreeSet<RepoPath> = clusters
            .iter()
            .flat_map(|cluster| cluster.settings_files.clone())
            .collect();
        for (file, embedded) in &self.scan.embedded {
            if known.contains(file) || self.graph.is_patch(file) || self.is_excluded_manifest(file)
            {
                continue;
            }

            // Several steps of one file may create and update the same object.
            let mut names = BTreeSet::new();
            for cluster in embedded {
                let id = cluster.object.as_ref().map(|object| &object.id);
                let name = id.map(|id| qualified_name(id.namespace.as_deref(), &id.name));
                let name = name.filter(|name| is_literal(name) && !name.ends_with('/'));
                if name.is_none() || names.insert(name.clone()) {
                    clusters.push(UnmanagedCluster {
                        name,
                        ..tool_cluster(file, cluster.tool.clone())
                    });
                }
            }
        }
    }

    /// Makes one cluster of each `spec` in a settings file and the program that names that file.
    fn join_specs_with_readers(&self, clusters: &mut Vec<UnmanagedCluster>) -> anyhow::Result<()> {
        let is_spec = |cluster: &UnmanagedCluster| cluster.origin == ClusterOrigin::Spec(None);
        if !clusters.iter().any(is_spec) {
            return Ok(());
        }

        let mut programs = Vec::new();
        for cluster in clusters.iter() {
            if matches!(cluster.origin, ClusterOrigin::Template(_)) && cluster.tool.is_some() {
                programs.push((cluster.clone(), read_text(self.scan.files, &cluster.file)?));
            }
        }

        let mut readers = BTreeSet::new();
        for spec in clusters.iter_mut().filter(|cluster| is_spec(cluster)) {
            let naming = |name: &str| programs.iter().find(|(_, text)| text.contains(name));
            if let Some((program, _)) =
                naming(spec.file.as_str()).or_else(|| naming(spec.file.name()))
            {
                spec.origin = ClusterOrigin::Spec(Some(program.file.clone()));
                spec.tool.clone_from(&program.tool);
                readers.insert(&program.file);
            }
        }
        clusters.retain(|cluster| !readers.contains(&cluster.file));
        Ok(())
    }

    /// Returns the clusters that the templates among `possible_templates` define, and those of the
    /// Helm releases outside `roots`.
    fn template_clusters(
        &self,
        possible_templates: Vec<RepoPath>,
        roots: &[&Root],
    ) -> anyhow::Result<Vec<UnmanagedCluster>> {
        let mut clusters = Vec::new();
        let mut chart_templates = Vec::new();
        let mut scripts = Vec::new();
        let mut seen_charts = BTreeSet::new();
        for file in possible_templates {
            let Some(text) = self.scan.read_source(&file)? else {
                continue;
            };
            let tool = self.scan.tool_files.get(&file).unwrap_or(&Tool::Template);
            if !defines_cluster(&text, tool) {
                if installs_chart(&text) || (*tool == Tool::Template && text.contains(PXC_CHART)) {
                    scripts.push(file);
                } else if defines_everest_cluster(&text) && !self.usage().is_excluded(&file) {
                    clusters.push(tool_cluster(&file, Tool::Everest));
                }
                continue;
            }

            // A chart's values describe one cluster, which is attributed to its first template.
            // Every other template is reported with unknown settings.
            let is_first_of_chart = match helm::chart_of_template(&self.scan, &file) {
                Some(chart) => seen_charts.insert(chart),
                None => false,
            };
            if is_first_of_chart {
                chart_templates.push(file);
            } else if !self.usage().is_excluded(&file) {
                clusters.push(tool_cluster(&file, tool.clone()));
            }
        }

        let releases = roots
            .iter()
            .filter_map(|root| self.releases.get(&root.path));
        let managed = releases.flatten().map(|release| &release.key).collect();
        clusters.extend(helm::find_unmanaged(
            &self.helm_inputs(),
            &self.helm_errors,
            &chart_templates,
            &scripts,
            &managed,
        )?);
        Ok(clusters)
    }

    /// Returns the clusters in components that an owner adds to a folder, unless one of `roots` is
    /// that owner's build of the folder.
    fn component_clusters(&self, roots: &[&Root]) -> anyhow::Result<Vec<UnmanagedCluster>> {
        let mut clusters = Vec::new();
        if self.owners.components.is_empty() {
            return Ok(clusters);
        }

        let index = ResourceIndex::new(
            &self.graph,
            self.scan.clusters.iter().map(|file| &file.path),
        );
        let cache = Cache::default();
        for sync in &self.owners.syncs {
            let owner = &sync.spec.owner;
            let is_built =
                |root: &&Root| root.path == sync.folder && root.owner.as_ref() == Some(owner);
            if roots.iter().any(is_built) {
                continue;
            }

            let mut components = sync
                .settings
                .components()
                .map(|(field, folder)| (field, index.resource_input(&folder).files));
            let Some((field, files)) = components.find(|(_, files)| !files.is_empty()) else {
                continue;
            };

            let root = sync.folder.clone();
            let origin = ClusterOrigin::Component {
                field: field.to_owned(),
                owner: owner.display_name.clone(),
                root,
            };
            let rendered = index.render(self.scan.files, &index.sync_input(sync), &cache)?;

            for Object { mut value, .. } in rendered.objects.into_iter().filter(Object::is_cluster)
            {
                if let Some(substitution) = &owner.substitution {
                    substitution.apply(&mut value);
                }
                let mut cluster =
                    UnmanagedCluster::from_object(&Object::new(value), origin.clone(), &owner.file);
                cluster.settings_files.extend(files.iter().cloned());
                if !rendered.is_exact {
                    cluster.unread_inputs.push(UNAPPLIED_PATCHES.to_owned());
                }
                clusters.push(cluster);
            }
        }

        Ok(clusters)
    }
}

fn tool_cluster(file: &RepoPath, tool: Tool) -> UnmanagedCluster {
    UnmanagedCluster {
        tool: Some(tool),
        ..UnmanagedCluster::new(ClusterOrigin::Template(file.clone()), file)
    }
}
