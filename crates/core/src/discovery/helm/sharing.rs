//! Counts the releases that read each layer of values. An edit of a shared layer would change them all.

use std::collections::BTreeMap;

use super::installation::Slot;
use super::release::Release;
use crate::model::path::RepoPath;

/// Identifies a layer across releases: its file, and the object or field in that file.
type LayerId = (RepoPath, String);

pub(super) struct LayerReaders(BTreeMap<LayerId, usize>);

impl LayerReaders {
    pub(super) fn count(releases: &[Release]) -> Self {
        let mut readers = BTreeMap::new();
        for release in releases {
            let slots = (release.layers.iter()).filter_map(|layer| layer.slot.as_ref());
            let mut ids: Vec<_> = slots.map(|slot| layer_id(release, slot)).collect();
            ids.sort();
            ids.dedup();

            for id in ids {
                *readers.entry(id).or_default() += 1;
            }
        }
        Self(readers)
    }

    /// Returns whether another release reads this layer of `release` too.
    pub(super) fn is_shared(&self, release: &Release, slot: &Slot) -> bool {
        self.0[&layer_id(release, slot)] > 1
    }

    /// Explains that the highest layer with the value at `pointer` is shared, if it is.
    pub(super) fn describe_sharing(&self, release: &Release, pointer: &str) -> Option<String> {
        let mut layers = release.layers.iter().rev();
        let highest = layers.find(|layer| layer.values.pointer(pointer).is_some())?;
        if !self.is_shared(release, highest.slot.as_ref()?) {
            return None;
        }

        let reason = if release.installation.name.is_some() {
            "other releases read the same values"
        } else {
            "other values files inherit these settings: if one release has them, name its file under \
             `helmValues` in leeward.yaml"
        };
        Some(reason.to_owned())
    }
}

fn layer_id(release: &Release, slot: &Slot) -> LayerId {
    let field = match (slot, &release.installation.object) {
        (Slot::File { pointer, .. }, _) => pointer.clone(),
        (Slot::Object { pointer, .. }, object) => {
            let name = object.as_ref().map(|object| object.id.name.as_str());
            format!("{name:?}{pointer}")
        }
    };
    (release.file_of(slot).clone(), field)
}
