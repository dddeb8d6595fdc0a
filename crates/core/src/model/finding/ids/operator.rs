//! Findings about the live cluster and the version of its operator.

findings! {
    section OPERATOR = "The live cluster and the operator";

    CLUSTER_IDLE = "cluster-idle" {
        meaning: "No restore is running, and no backup is running on the affected storages.",
        action: "Nothing.",
    }

    CLUSTER_PAUSED = "cluster-paused" {
        meaning: "The cluster is paused, so no backup runs.",
        action: "Set `spec.pause: false`.",
    }

    FIELD_DROPPED = "field-dropped" {
        meaning: "The operator ignores a field of the storage or of `pitr`, or a new storage does not \
            get a field of the old one.",
        action: "Leave an ignored field out, or upgrade. To keep a field, define the new storage yourself.",
    }

    IMAGE_MISMATCH = "image-mismatch" {
        meaning: "The backup image does not fit the database image or `crVersion`, or a backup is \
            from another series of MySQL.",
        action: "Use the image that the hint names.",
    }

    NOT_CHECKED = "not-checked" {
        meaning: "leeward did not check a condition, such as running backups and restores.",
        action: "Follow the hint, or check it by hand.",
    }

    OPERATOR_FAULT = "operator-fault" {
        meaning: "This version of the operator, alone or with this `crVersion`, has a [known \
            bug](restorability.md#versions-and-known-bugs) that affects the cluster or [the \
            recovery](../internals/operator.md#13-operators-110-to-116).",
        action: "Use the printed workaround, or upgrade.",
    }

    READ_FAILED = "read-failed" {
        meaning: "A check of the live cluster or the target was not possible.",
        action: "Fix the access that the message names, or check by hand.",
    }

    RESTORE_UNFINISHED = "restore-unfinished" {
        meaning: "A Restore of the cluster has not finished.",
        action: "Merge after it has ended.",
    }

    SIDECAR_NOT_CHECKED = "sidecar-not-checked" {
        meaning: "Backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is \
            on.",
        action: "Check the operator's settings.",
    }

    VERSION_ASSUMED = "version-assumed" {
        meaning: "leeward does not know the operator's version for certain.",
        action: "Pass `--operator-version`.",
    }

    VERSION_MISMATCH = "version-mismatch" {
        meaning: "`crVersion` or a CRD does not fit the operator.",
        action: "Upgrade the CRDs, then the operator, then `crVersion`.",
    }

    VERSION_NEWER = "version-newer" {
        meaning: "The operator is newer than leeward knows.",
        action: "Read its release notes on backups.",
    }
}
