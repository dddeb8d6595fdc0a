//! Finds the database clusters that leeward cannot change, such as those created by Jsonnet or
//! Terraform, so that it can report them. They are not part of any root (a deployed kustomization
//! or folder of manifests).

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::helm_markers::PXC_CHART;
use super::rendering::{ResourceIndex, UNAPPLIED_PATCHES, parse_objects, read_text};
use super::scan::ClusterFile;
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use super::{IndexedTree, Root, helm};
use crate::kustomize::Cache;
use crate::kustomize::files::Entry;
use crate::model::object::{Object, PXC_KIND};
use crate::model::path::RepoPath;

/// The extensions or names of files, other than YAML and JSON, that can create a cluster.
const TEMPLATE_TYPES: &str = "gotmpl tpl tmpl template j2 jinja jinja2 erb in envsubst tf tftpl hcl jsonnet libsonnet cue nix sh bash Makefile";

/// Matches the `kind` field of a cluster in YAML, JSON, HCL and similar languages.
static KIND_FIELD: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(&format!(
        r#"(?m)^[^#\n]*kind["']? *[:=] *["']?{PXC_KIND}(?-u:\b)"#
    ))
    .expect("the pattern is constant")
});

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
        let mut clusters = self.component_clusters()?;
        let mut possible_templates = self.non_yaml_sources();
        possible_templates.extend(self.scan.ansible_tasks.iter().cloned());

        for ClusterFile { path: file, error } in &self.scan.clusters {
            if files_in_roots.contains(file)
                || self.graph.is_included(file)
                || self.graph.is_patch(file)
            {
                continue;
            }

            // YAML that does not parse probably contains template syntax.
            if error.is_some() || helm::chart_of_template(&self.scan, file).is_some() {
                possible_templates.push(file.clone());
                continue;
            }

            let objects = parse_objects(&read_text(self.scan.files, file)?)
                .into_iter()
                .filter(Object::is_cluster);
            clusters.extend(objects.map(|object| {
                UnmanagedCluster::from_object(&object, ClusterOrigin::Manifest, file)
            }));
        }

        clusters.extend(self.template_clusters(possible_templates, roots)?);
        Ok(clusters)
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
            let text = read_text(self.scan.files, &file)?;
            if !defines_cluster(&text) {
                // A script or Terraform code may install Percona's chart instead.
                if text.contains(PXC_CHART) {
                    scripts.push(file);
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
            } else {
                clusters.push(UnmanagedCluster::new(
                    ClusterOrigin::Template(file.clone()),
                    &file,
                ));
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

    /// Returns the files with one of the [`TEMPLATE_TYPES`].
    fn non_yaml_sources(&self) -> Vec<RepoPath> {
        let types: BTreeSet<&str> = TEMPLATE_TYPES.split(' ').collect();
        let files = self
            .scan
            .entries
            .iter()
            .filter(|(_, entry)| matches!(entry, Entry::File { .. }));

        files
            .filter(|(path, _)| {
                path.rsplit(['.', '/'])
                    .next()
                    .is_some_and(|suffix| types.contains(suffix))
            })
            .filter_map(|(path, _)| RepoPath::parse(path).ok())
            .collect()
    }

    /// Returns the clusters in components that a controller adds to its build.
    fn component_clusters(&self) -> anyhow::Result<Vec<UnmanagedCluster>> {
        let mut clusters = Vec::new();
        if self.owners.components.is_empty() {
            return Ok(clusters);
        }

        let index = ResourceIndex::new(
            &self.graph,
            self.scan.clusters.iter().map(|file| &file.path),
        );
        let cache = Cache::default();
        for sync in self.owners.all_syncs() {
            let owner = &sync.spec.owner;
            let mut components = sync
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

/// Returns whether a template defines a cluster, and not just the CRD.
fn defines_cluster(text: &str) -> bool {
    text.contains(PXC_KIND)
        && text
            .split("\n---")
            .any(|part| KIND_FIELD.is_match(part) && !part.contains("CustomResourceDefinition"))
}
