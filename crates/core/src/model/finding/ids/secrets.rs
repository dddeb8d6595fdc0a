//! Findings about the Secrets and keys of storages.

findings! {
    section SECRETS = "Secrets and keys";

    KEY_EXPIRES = "key-expires" {
        meaning: "The key of a storage expires within 30 days, or has expired. `check` also reports leeward's own tokens.",
        action: "[Make a new key](../guides/key.md), or [renew the token](jobs.md#let-tokens-expire).",
    }

    KEY_UNUSED = "key-unused" {
        meaning: "`advance` could not show that its [leftover keys](keys.md#keys-without-a-file) \
            are unused, and keeps them. This is a note if it has deleted some.",
        action: "Let the job read what the message names, or delete the keys yourself.",
    }

    OLD_SECRET = "old-secret" {
        meaning: "Existing backups still need the old Secret.",
        action: "Keep it, with working keys.",
    }

    SECRET_ABSENT = "secret-absent" {
        meaning: "The storage has no Secret, so there are no keys to rotate. Its keys come from \
            the role of the nodes.",
        action: "Change the role of the nodes.",
    }

    SECRET_CONTENT = "secret-content" {
        meaning: "The Secret has to contain working keys before the merge.",
        action: "Write them there first.",
    }

    SECRET_DECLARED = "secret-declared" {
        meaning: "leeward did not check that the Secret exists.",
        action: "Add `--context`, or check it before the merge.",
    }

    SECRET_ELSEWHERE = "secret-elsewhere" {
        meaning: "The Secret is in another namespace than the cluster.",
        action: "Move it to the cluster's namespace.",
    }

    SECRET_FOUND = "secret-found" {
        meaning: "The storage's Secret exists in the cluster.",
        action: "Nothing.",
    }

    SECRET_IN_GIT = "secret-in-git" {
        meaning: "`containerOptions` may contain a secret.",
        action: "Use a `secretKeyRef`.",
    }

    SECRET_INCOMPLETE = "secret-incomplete" {
        meaning: "The storage's Secret lacks one of the two keys.",
        action: "Add the key before the merge.",
    }

    SECRET_MISSING = "secret-missing" {
        meaning: "The storage's Secret is neither in the cluster nor in Git.",
        action: "Create it with the printed command before the merge.",
    }

    SECRET_NOT_APPLIED = "secret-not-applied" {
        meaning: "The storage's Secret is in Git, but not in the cluster.",
        action: "Check that the controller applies the folder.",
    }

    SECRET_RENAMED = "secret-renamed" {
        meaning: "The build renames the Secret, so the cluster does not find it.",
        action: "Use the name in the hint.",
    }

    SECRET_UNKNOWN = "secret-unknown" {
        meaning: "The Secret is neither in Git nor in `leeward.yaml`.",
        action: "Add the storage as a target to `leeward.yaml`.",
    }

    SECRET_UNUSED = "secret-unused" {
        meaning: "No storage of the cluster names this Secret now.",
        action: "Keep it if a target names it, or if you may restore from that storage.",
    }
}
