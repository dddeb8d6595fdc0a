//! Fixed phrases of preview messages that are exempt from redaction.
//!
//! Every finished message is searched for known secrets. If a password is a common word such as
//! "change", redacting it in "will not change" would garble the warning and give the password away.
//! Matches that lie entirely inside one of these phrases are therefore kept. A phrase must not
//! contain any name or value from the user's objects.

/// Defines a constant for each phrase, and `ALL`, which lists them.
macro_rules! phrases {
    ($($name:ident = $text:literal;)*) => {
        $(pub(crate) const $name: &str = $text;)*
        pub(crate) const ALL: &[&str] = &[$($text),*];
    };
}

phrases! {
    WILL_NOT_CHANGE = " will not change: ";
    OWNED_BY_ANOTHER = "another field manager owns it";
    REVERTS = "merging this also reverts a manual change: ";
    CHANGES_MORE = "merging this also changes live fields that are not part of it: ";
    LACKS_TRACKING = "the live object lacks labels or annotations of its controller, which the apply adds: ";
    RESPONSE_DIFFERS = "the API server's answer differs from the prediction in ";
    RESPONSE_WINS = ": its answer counts";
    TAKEN_OVER = " already exists: Git takes it over";
    RECREATED = "missing from the cluster; will be recreated";
    MAY_GET_DEFAULT = "the field is removed, and the API server may fill in a default that its schema does not name";
    DEFAULT_MAY_BE_DELAYED = "the field is removed and gets its default: Argo CD 3.6 and newer may do that only when something else changes";
    STAYS = "removed from Git, but stays in the cluster: ";
    NOT_PRUNED = "automated pruning is off: it stays until somebody syncs with prune";
    PRUNE_OFF = " of the Kustomization is off";
    DELETED = " is deleted: ";
    CLUSTER_DELETED = "the database cluster is deleted; its finalizers decide whether its volumes and Secrets are deleted too";
    DATA_DELETED = "its data is deleted unless the volume's reclaim policy keeps it";
    REFERENCES_BREAK = "everything that references it breaks, including restores";
    CONTENTS_DELETED = "everything in it is deleted";
    DELETES = "merging this deletes ";
    SUSPENDED = " is suspended: merging changes nothing until it is resumed";
    NOT_AUTOMATED = ": merging changes nothing until somebody syncs ";
    EMPTY_NOT_ALLOWED = "nothing is left in Git, and `spec.syncPolicy.automated.allowEmpty` is off";
    SECRET_NOT_READ = " was not read: Secrets are read only with --secrets";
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
