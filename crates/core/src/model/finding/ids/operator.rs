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
        meaning: "The operator ignores a field of the storage or of `pitr`.",
        action: "Leave the field out, or upgrade.",
    }

    NOT_CHECKED = "not-checked" {
        meaning: "leeward did not check the live cluster for running backups and restores.",
        action: "Run the printed commands.",
    }

    OPERATOR_FAULT = "operator-fault" {
        meaning: "This version of the operator, alone or with this `crVersion`, has a [known \
            fault](operator.md#13-operators-110-to-116) that affects the recovery.",
        action: "Do what the message says.",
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

    VERSION_NEWER = "version-newer" {
        meaning: "The operator is newer than leeward knows.",
        action: "Read its release notes on backups.",
    }
}
