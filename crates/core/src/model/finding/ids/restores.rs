//! Findings of `preview` about a Restore.

findings! {
    section RESTORES = "`preview`: Restores";

    RESTORE_ERASES = "restore-erases" {
        meaning: "The merge starts a Restore, which erases the data of its cluster.",
        action: "Make sure that the cluster and the backup are the right ones.",
    }

    RESTORE_FAILS = "restore-fails" {
        meaning: "The Restore, its cluster or its backup misses [a \
            condition](restorability.md#before-a-restore).",
        action: "Follow the hint before you restore.",
    }

    RESTORE_INTERRUPTED = "restore-interrupted" {
        meaning: "A controller would undo the pause or the sizes that the operator sets during \
            the restore, or roll out an upgrade at the same time.",
        action: "Merge an upgrade separately. Exempt the cluster from the controller until the Restore \
            has ended.",
    }

    RESTORE_REPEATS = "restore-repeats" {
        meaning: "A controller creates the Restore again, which erases the data again. This is a \
            note if it does so only after somebody deletes the object.",
        action: "Remove a Restore from Git when it has ended.",
    }

    RESTORE_TARGET_MISSED = "restore-target-missed" {
        meaning: "The backup and its binlogs do not reach the time or transaction in `pitr`.",
        action: "Choose another target, backup or binlog storage.",
    }
}
