//! Runs the transformers of one kustomization, in kustomize's fixed order.

use super::accumulate::{Accumulator, BuildTarget};
use super::affix::{Affix, add_affix};
use super::budget::string_cost;
use super::collection::ObjectCollection;
use super::configuration::TransformerConfiguration;
use super::error::Result;
use super::image::set_images;
use super::json;
use super::kustomization::KustomizationFile;
use super::label::add_entries;
use super::namespace::set_namespace;
use super::options::Extent;
use super::parse::DuplicateKeys;
use super::patch::LoadedPatch;
use super::replacement::{self, Replacement};
use super::replica::set_replicas;

impl Accumulator<'_> {
    /// Transforms `collection`. `configuration` lists the fields that each transformer writes.
    ///
    /// `target.extent` can stop this early: `Accumulated` runs nothing, and `Patched` runs only
    /// `patchesStrategicMerge` and `patches`.
    pub(super) fn transform(
        &self,
        target: &BuildTarget,
        collection: &mut ObjectCollection,
        configuration: &TransformerConfiguration,
    ) -> Result<()> {
        let BuildTarget {
            kustomization,
            extent,
            ..
        } = target;
        if *extent == Extent::Accumulated {
            return Ok(());
        }

        // All patches are read before the first one runs.
        let mut patches = vec![self.load_merge_patches(target)?];
        for patch in &kustomization.patches {
            patches.push(self.load_patch(target, patch)?);
        }

        // `patchesJson6902` runs later, after names and labels have changed.
        let mut json_patches = Vec::new();
        if *extent == Extent::Whole {
            for patch in &kustomization.patches_json6902 {
                json_patches.push(self.load_json_patch(target, patch)?);
            }
        }

        apply_patches(&patches, collection)?;
        if *extent != Extent::Whole {
            return Ok(());
        }

        // Count the new nodes against the memory limit before they are created.
        self.budget
            .take(count_added_nodes(kustomization).saturating_mul(collection.objects().len()))?;
        set_namespace(
            collection,
            &kustomization.namespace,
            &configuration.namespace,
        )?;
        add_affix(
            collection,
            Affix::Prefix,
            &kustomization.name_prefix,
            &configuration.name_prefix,
        )?;
        add_affix(
            collection,
            Affix::Suffix,
            &kustomization.name_suffix,
            &configuration.name_suffix,
        )?;

        for label in &kustomization.labels {
            let specs = label.specs(configuration, collection, self.versions)?;
            add_entries(collection, &label.pairs, &specs, &self.shared_ids)?;
        }

        add_entries(
            collection,
            &kustomization.common_labels,
            &configuration.common_labels,
            &self.shared_ids,
        )?;
        add_entries(
            collection,
            &kustomization.common_annotations,
            &configuration.common_annotations,
            &self.shared_ids,
        )?;

        apply_patches(&json_patches, collection)?;
        for replica in &kustomization.replicas {
            set_replicas(collection, replica, &configuration.replicas)?;
        }
        for image in kustomization.images.iter().chain(&kustomization.image_tags) {
            set_images(collection, image, &configuration.images, self.versions)?;
        }

        self.apply_replacements(target, collection)
    }

    /// Runs the replacements; all files are read before the first one runs.
    fn apply_replacements(
        &self,
        target: &BuildTarget,
        collection: &mut ObjectCollection,
    ) -> Result<()> {
        let mut replacements: Vec<Replacement> = Vec::new();
        for entry in &target.kustomization.replacements {
            if entry.path.is_empty() {
                replacements.push(entry.clone());
                continue;
            }
            let loaded = self.loader.load(&target.root, &entry.path)?;
            let data = json::read(&loaded.bytes, DuplicateKeys::Allow, &self.budget);
            replacements.extend(
                data.and_then(|data| replacement::read_file(&data))
                    .map_err(|error| error.in_file(&loaded.path))?,
            );
        }

        replacements.iter().try_for_each(|replacement| {
            replacement.apply(collection, &self.budget, self.versions)
        })?;
        collection.drop_empty();
        Ok(())
    }
}

/// Runs patches, and drops the objects that they empty.
fn apply_patches(patches: &[LoadedPatch<'_>], collection: &mut ObjectCollection) -> Result<()> {
    for patch in patches {
        patch(collection)?;
        collection.drop_empty();
    }
    Ok(())
}

/// Returns a lower bound of the nodes that a kustomization's labels, annotations and names add to
/// each object.
fn count_added_nodes(kustomization: &KustomizationFile) -> usize {
    let names = [
        &kustomization.namespace,
        &kustomization.name_prefix,
        &kustomization.name_suffix,
    ];
    let labels = kustomization.labels.iter().flat_map(|label| &label.pairs);
    let pairs = labels
        .chain(&kustomization.common_labels)
        .chain(&kustomization.common_annotations);
    // A pair is two nodes, key and value. Long strings cost extra.
    let pair_costs = pairs.map(|(key, value)| 2 + string_cost(key) + string_cost(value));
    let name_costs = names.map(|name| string_cost(name));

    pair_costs.chain(name_costs).sum()
}
