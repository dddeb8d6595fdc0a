//! The transformers of one kustomization, in kustomize's fixed order.

use super::accumulate::{Accumulator, Target};
use super::affix::add_affix;
use super::budget::weight;
use super::collection::Collection;
use super::configuration::Configuration;
use super::error::Result;
use super::image::set_images;
use super::json;
use super::kustomization::Kustomization;
use super::label::add_entries;
use super::namespace::set_namespace;
use super::options::Extent;
use super::patch::Step;
use super::replacement::{Replacement, read_file};
use super::replica::set_replicas;

impl Accumulator<'_> {
    /// Runs the transformers of a kustomization.
    pub(super) fn transform(&self, target: &Target, collection: &mut Collection, fields: &Configuration) -> Result<()> {
        let Target { kustomization, extent, .. } = target;
        if *extent == Extent::Accumulated {
            return Ok(());
        }
        // All patches are read before the first one runs.
        let patches = kustomization.patches.iter().map(|patch| self.patch(target, patch));
        let patches: Vec<_> = std::iter::once(self.merges(target)).chain(patches).collect::<Result<_, _>>()?;
        let json = kustomization.patches_json6902.iter().filter(|_| *extent == Extent::Whole);
        let json: Vec<_> = json.map(|patch| self.json_patch(target, patch)).collect::<Result<_, _>>()?;
        run(&patches, collection)?;
        if *extent != Extent::Whole {
            return Ok(());
        }
        self.budget.take(additions(kustomization).saturating_mul(collection.objects.len()))?;
        set_namespace(collection, &kustomization.namespace, &fields.namespace)?;
        add_affix(collection, true, &kustomization.name_prefix, &fields.name_prefix)?;
        add_affix(collection, false, &kustomization.name_suffix, &fields.name_suffix)?;
        let has_claims = collection.objects.iter().any(|object| {
            object.kind() == "StatefulSet"
                && object.node.get("spec").and_then(|spec| spec.get("volumeClaimTemplates")).is_some()
        });
        for label in &kustomization.labels {
            add_entries(collection, &label.pairs, &label.specs(fields, has_claims, self.versions)?, &self.shares)?;
        }
        add_entries(collection, &kustomization.common_labels, &fields.common_labels, &self.shares)?;
        add_entries(collection, &kustomization.common_annotations, &fields.common_annotations, &self.shares)?;
        run(&json, collection)?;
        for replica in &kustomization.replicas {
            set_replicas(collection, replica, &fields.replicas)?;
        }
        for image in kustomization.images.iter().chain(&kustomization.image_tags) {
            set_images(collection, image, &fields.images, self.versions)?;
        }
        self.replace(target, collection)
    }

    /// Runs the replacements; all files are read before the first one runs.
    fn replace(&self, target: &Target, collection: &mut Collection) -> Result<()> {
        let mut all: Vec<Replacement> = Vec::new();
        for entry in &target.kustomization.replacements {
            if entry.path.is_empty() {
                all.push(entry.clone());
                continue;
            }
            let loaded = self.loader.load(&target.root, &entry.path)?;
            let data = json::read(&loaded.bytes, false, &self.budget);
            all.extend(data.and_then(|data| read_file(&data)).map_err(|error| error.at(&loaded.path))?);
        }
        all.iter().try_for_each(|replacement| replacement.apply(collection, &self.budget, self.versions))?;
        collection.drop_empty();
        Ok(())
    }
}

/// Runs patches, and drops the objects that they empty.
fn run(patches: &[Step<'_>], collection: &mut Collection) -> Result<()> {
    patches.iter().try_for_each(|patch| patch(collection).map(|()| collection.drop_empty()))
}

/// Returns how many nodes the labels, annotations and names of a kustomization add to an object at least.
fn additions(kustomization: &Kustomization) -> usize {
    let names = [&kustomization.namespace, &kustomization.name_prefix, &kustomization.name_suffix];
    let labels = kustomization.labels.iter().flat_map(|label| &label.pairs);
    let pairs = labels.chain(&kustomization.common_labels).chain(&kustomization.common_annotations);
    let pairs = pairs.map(|(key, value)| 2 + weight(key) + weight(value));
    pairs.chain(names.map(|name| weight(name))).sum()
}
