//! Groups the edits of many objects, so that a change which they share is shown once.

use std::collections::{BTreeMap, BTreeSet};

use super::edits::{self, Edit};
use crate::preview::{Basis, ObjectAction, ObjectPreview};

/// Edits that apply to each of some objects.
pub(super) struct Section<'a> {
    pub(super) key: SectionKey<'a>,
    pub(super) names: Vec<&'a str>,
    /// Whether `names` has every object of this kind and action.
    pub(super) has_all: bool,
    /// Whether an earlier section has the edits that these objects share with the others.
    pub(super) is_addition: bool,
    pub(super) edits: Vec<Edit>,
}

/// What the objects of a section have in common. The order of the fields is that of the sections.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SectionKey<'a> {
    /// Whether `action` is the one in Git, because the live effect is not known.
    pub(super) is_in_git_only: bool,
    rank: u8,
    pub(super) kind: &'a str,
    pub(super) action: ObjectAction,
    /// Whether the edits come from leeward's model of a Helm chart.
    pub(super) is_from_chart: bool,
}

/// Groups the objects by kind and action. Each group starts with a section for the edits that all
/// its objects share, if there are any. Sections for the remaining edits follow, and objects whose
/// remaining edits are equal share one.
pub(super) fn group<'a>(
    objects: impl Iterator<Item = (&'a str, &'a ObjectPreview)>,
) -> Vec<Section<'a>> {
    let mut by_kind: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (name, object) in objects {
        let is_in_git_only = object.action == ObjectAction::CannotTell;
        let action = if is_in_git_only {
            object.action_in_git()
        } else {
            object.action
        };
        let rank = match action {
            ObjectAction::Delete => 0,
            ObjectAction::Change => 1,
            ObjectAction::Create => 2,
            ObjectAction::Unchanged | ObjectAction::CannotTell => continue,
        };
        let key = SectionKey {
            is_in_git_only,
            rank,
            kind: &object.id.kind,
            action,
            is_from_chart: object.basis == Basis::ChartModel,
        };
        by_kind
            .entry(key)
            .or_default()
            .push((name, edits::from_object(object)));
    }

    by_kind
        .into_iter()
        .flat_map(|(key, objects)| group_kind(key, objects))
        .collect()
}

fn group_kind<'a>(key: SectionKey<'a>, objects: Vec<(&'a str, Vec<Edit>)>) -> Vec<Section<'a>> {
    let total = objects.len();
    let mut shared = objects[0].1.clone();
    for (_, edits) in &objects[1..] {
        let edits: BTreeSet<&Edit> = edits.iter().collect();
        shared.retain(|edit| edits.contains(edit));
    }
    let section = |names: Vec<&'a str>, edits, is_addition| Section {
        key,
        has_all: names.len() == total,
        is_addition,
        names,
        edits,
    };

    let has_shared = !shared.is_empty();
    let mut sections = Vec::new();
    if has_shared {
        let names = objects.iter().map(|(name, _)| *name).collect();
        sections.push(section(names, shared.clone(), false));
    }

    let shared: BTreeSet<Edit> = shared.into_iter().collect();
    let mut by_edits: BTreeMap<Vec<Edit>, Vec<&str>> = BTreeMap::new();
    for (name, mut edits) in objects {
        edits.retain(|edit| !shared.contains(edit));
        if !edits.is_empty() || !has_shared {
            by_edits.entry(edits).or_default().push(name);
        }
    }

    let mut remaining: Vec<_> = by_edits.into_iter().collect();
    remaining.sort_by_key(|(_, names)| names[0]);
    sections.extend(
        remaining
            .into_iter()
            .map(|(edits, names)| section(names, edits, has_shared)),
    );
    sections
}
