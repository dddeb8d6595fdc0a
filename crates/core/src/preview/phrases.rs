//! Fixed phrases of preview messages that are exempt from redaction.
//!
//! Every finished message is searched for known secrets. If a password is a common word such as
//! "change", redacting it in "will not change" would garble the warning and give the password away.
//! Matches that lie entirely inside one of these phrases are therefore kept. A phrase must not
//! contain any name or value from the user's objects.
//!
//! Each message is written out where it is reported, and its fixed parts are repeated here. If you
//! reword one, update both places. A test checks that they agree.

/// Defines `ALL` from phrases that are grouped by the file that reports them.
macro_rules! exempt_phrases {
    ($($file:literal => [$($phrase:literal,)*],)*) => {
        pub(crate) const ALL: &[&str] = &[$($($phrase,)*)*];

        #[test]
        fn every_phrase_occurs_in_its_file() {
            $(assert_code_contains($file, include_str!($file), &[$($phrase),*]);)*
        }
    };
}

exempt_phrases! {
    "api_server/dry_run.rs" => [
        "the API server's answer differs from the prediction in ",
        ": its answer counts",
    ],
    "controller/prune.rs" => [
        "automated pruning is off: it stays until somebody syncs with prune",
        " of the Kustomization is off",
        " is deleted: ",
        "the database cluster is deleted; its finalizers decide whether its volumes and Secrets are deleted too",
        "its data is deleted unless the volume's reclaim policy keeps it",
        "everything that references it breaks, including restores",
        "everything in it is deleted",
    ],
    "controller/source_check.rs" => [
        " is suspended: merging changes nothing until it is resumed",
        ": merging into ",
        " changes nothing there until it follows that",
    ],
    "controller/unmodelled.rs" => [
        " changes objects after the build, which leeward does not evaluate",
    ],
    "diff/crosscheck.rs" => [
        " will not change: ",
        "another field manager owns it",
        "merging this also reverts a manual change: ",
        "merging this also changes live fields that are not part of it: ",
        "the live object lacks labels or annotations of its controller, which the apply adds: ",
    ],
    "object/create.rs" => [
        "missing from the cluster; will be recreated",
    ],
    "object/mod.rs" => [
        "removed from Git, but stays in the cluster: ",
        " was not read: Secrets are read only with --secrets",
        "only the metadata was read",
        "the values were not read",
        " may change this object after the build, which leeward does not evaluate",
    ],
    "object/moved.rs" => [
        "moves to the root ",
        "comes from the root ",
        " may delete it before ",
        " takes it over, or after: which comes first is not known",
        " comes first and takes it over",
        "it is deleted there before it is created here",
        "it is deleted there. Argo CD creates it again only if it syncs later, since self-heal is off",
        " applies both, so it stays",
    ],
    "object/update.rs" => [
        " already exists: Git takes it over",
        "the field is removed, and the API server may fill in a default that its schema does not name",
        "the field is removed and gets its default: Argo CD 3.6 and newer may do that only when something else changes",
    ],
    "root.rs" => [
        "merging this deletes ",
        "; resume it only after the merge",
        " is suspended: merging changes nothing until it is resumed",
        ": merging changes nothing until somebody syncs ",
        "nothing is left in Git, and `spec.syncPolicy.automated.allowEmpty` is off",
    ],
}

/// Asserts that each phrase occurs in `source`, outside of its comments and tests.
#[cfg(test)]
fn assert_code_contains(file: &str, source: &str, phrases: &[&str]) {
    let lines: Vec<&str> = source
        .lines()
        .map(str::trim_start)
        .take_while(|line| *line != "#[cfg(test)]")
        .filter(|line| !line.starts_with("//"))
        .collect();
    // Rejoin string literals that a backslash continues on the next line.
    let code = lines.join("\n").replace("\\\n", "");

    for phrase in phrases {
        assert!(
            code.contains(*phrase),
            "{file} no longer contains {phrase:?}"
        );
    }
}
