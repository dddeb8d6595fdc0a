//! Parts of the sentences of the preview, in which a secret that happens to be such a word is none. They must hold nothing
//! but leeward's own words: no name, no value.

/// Defines parts of sentences, and the list of all.
macro_rules! sentences {
    ($($name:ident = $text:literal;)*) => {
        $(pub(super) const $name: &str = $text;)*
        pub(super) const ALL: &[&str] = &[$($text),*];
    };
}

sentences! {
    WILL_NOT_CHANGE = " will not change: ";
    OWNED_BY_ANOTHER = "another field manager owns it";
    REVERTS = "merging this also reverts a manual change: ";
    CHANGES_MORE = "merging this also changes live fields that are not part of it: ";
    LACKS_MARKS = "the live object lacks labels or annotations of its controller, which the apply adds: ";
    ANSWER_DIFFERS = "the API server's answer differs from the prediction in ";
    ANSWER_COUNTS = ": its answer counts";
    TAKEN_OVER = " already exists: Git takes it over";
    RECREATED = "missing from the cluster; will be recreated";
    MAY_BE_FILLED = "the field is removed, and the API server may fill in a default that its schema does not name";
    MAY_BE_LATE = "the field is removed and gets its default: Argo CD 3.6 and newer may do that only when something else changes";
    STAYS = "removed from Git, but stays in the cluster: ";
    NOT_PRUNED = "automated pruning is off: it stays until somebody syncs with prune";
    PRUNE_OFF = " of the Kustomization is off";
    DELETED = " is deleted: ";
    CLUSTER_GOES = "the database cluster is deleted; its finalizers decide whether its volumes and Secrets are deleted too";
    DATA_GOES = "its data is deleted unless the volume's reclaim policy keeps it";
    REFERENCES_BREAK = "everything that references it breaks, including restores";
    ALL_GOES = "everything in it is deleted";
    DELETES = "merging this deletes ";
    SUSPENDED = " is suspended: merging changes nothing until it is resumed";
    NOT_AUTOMATED = ": merging changes nothing until somebody syncs ";
    KEEPS_LAST = "nothing is left in Git, and `spec.syncPolicy.automated.allowEmpty` is off";
    NOT_ASKED_FOR = " was not read: Secrets are read only with --secrets";
    ONLY_METADATA = "only the metadata was read";
    NO_VALUES = "the values were not read";
    MOVES_TO = "moves to the root ";
    COMES_FROM = "comes from the root ";
    MAY_DELETE = " may delete it before ";
    ORDER_UNDEFINED = " takes it over, or after: which comes first is not known";
    TAKES_OVER = " comes first and takes it over";
    DELETED_FIRST = "it is deleted there before it is created here";
    NOT_HEALED = "it is deleted there. Argo CD creates it again only if it syncs later, since self-heal is off";
    APPLIES_BOTH = " applies both, so it stays";
    MERGING_INTO = ": merging into ";
    UNTIL_FOLLOWED = " changes nothing there until it follows that";
    CHANGES_AFTER_BUILD = " changes objects after the build, which leeward does not evaluate";
    MAY_CHANGE_AFTER_BUILD = " may change this object after the build, which leeward does not evaluate";
}
