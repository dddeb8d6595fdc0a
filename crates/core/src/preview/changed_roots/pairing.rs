//! Matches the owners of a root in the base with those in the head.
//!
//! Several sites often have an owner of the same name, so a name alone identifies none.

use crate::discovery::SiteOwner;

/// One owner of a root before and after a change. A side is `None` if the owner does not deploy the
/// root there.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OwnerPair<'a> {
    pub before: Option<&'a SiteOwner>,
    pub after: Option<&'a SiteOwner>,
}

type Likeness = fn(&SiteOwner, &SiteOwner) -> bool;

/// The signs that two entries are one owner, from the strongest to the weakest.
const LIKENESSES: [Likeness; 4] = [
    |old, new| old == new,
    |old, new| has_same_name(old, new) && old.site == new.site,
    // The entry point of the site has moved, or the owner has another destination.
    |old, new| has_same_name(old, new) && old.owner.file == new.owner.file,
    has_same_name,
];

fn has_same_name(old: &SiteOwner, new: &SiteOwner) -> bool {
    // `is_same` compares display names. Applications that leeward cannot fully resolve from Git
    // share the display name of their `ApplicationSet`, so compare `metadata.name` too.
    let name = |entry: &SiteOwner| entry.owner.manifest["metadata"]["name"].clone();
    old.owner.is_same(&new.owner) && name(old) == name(new)
}

/// Pairs the owners of one root. A root without any owner has one empty pair.
pub fn pair_owners<'a>(base: &[&'a SiteOwner], head: &[&'a SiteOwner]) -> Vec<OwnerPair<'a>> {
    let mut pairs: Vec<OwnerPair<'a>> = head
        .iter()
        .map(|new| OwnerPair {
            before: None,
            after: Some(new),
        })
        .collect();

    let mut unpaired = base.to_vec();
    for is_alike in LIKENESSES {
        for pair in pairs.iter_mut().filter(|pair| pair.before.is_none()) {
            let position =
                (unpaired.iter()).position(|old| pair.after.is_some_and(|new| is_alike(old, new)));
            pair.before = position.map(|index| unpaired.remove(index));
        }
    }

    // If the only owner is replaced, the new one takes over the objects of the old one.
    if let ([pair], [old]) = (pairs.as_mut_slice(), unpaired.as_slice())
        && pair.before.is_none()
    {
        pair.before = Some(old);
        return pairs;
    }

    pairs.extend(unpaired.into_iter().map(|old| OwnerPair {
        before: Some(old),
        after: None,
    }));
    if pairs.is_empty() {
        pairs.push(OwnerPair::default());
    }
    pairs
}
