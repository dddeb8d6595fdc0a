//! Findings of `diagnose`.

findings! {
    section DIAGNOSE = "`diagnose`";

    BACKUP_ENDLESS = "backup-endless" {
        meaning: "A backup runs much longer than usual.",
        action: "Look at its log with the printed command.",
    }

    BACKUP_WAITING = "backup-waiting" {
        meaning: "A Backup [waits](steps.md#diagnose) for the cluster, a restore, the lock, its \
            Job or the operator.",
        action: "Resolve what the message says it waits for.",
    }

    COLLECTOR_DOWN = "collector-down" {
        meaning: "The binlog collector is down or has just restarted. That can stop all backups.",
        action: "If it stays down, turn point-in-time recovery off until the storage works.",
    }

    COLLECTOR_GONE = "collector-gone" {
        meaning: "The binlog collector has no pod.",
        action: "Test its storage with `diagnose --probe`, and read the operator's log.",
    }

    DEADLINE_EXCEEDED = "deadline-exceeded" {
        meaning: "A deadline ended the last failed Backup.",
        action: "Remove the delay, or raise the deadline that the message names.",
    }

    DELETION_STUCK = "deletion-stuck" {
        meaning: "The deletion of a Backup waits for a finalizer.",
        action: "Make its storage and Secret work again, or remove the finalizer to keep the \
            data.",
    }

    DONORS_HELD = "donors-held" {
        meaning: "`Cannot find node for backup` may be a result of a storage outage, because \
            uploads that hang block the database nodes.",
        action: "Test the storage with `diagnose --probe`.",
    }

    LEASE_HELD = "lease-held" {
        meaning: "A backup holds the lock, so no other one starts.",
        action: "Wait, or end its Job with the printed command.",
    }

    LEASE_LEAKED = "lease-leaked" {
        meaning: "A deleted backup still holds the lock, so no backup starts.",
        action: "Release the lock with the printed command.",
    }

    MESSAGES_STALE = "messages-stale" {
        meaning: "The messages in the cluster's status may be about an earlier problem.",
        action: "Nothing.",
    }

    NO_SCHEDULE = "no-schedule" {
        meaning: "The cluster has no backup schedule.",
        action: "Add a schedule.",
    }

    NOT_READY = "not-ready" {
        meaning: "The cluster is not ready, so no scheduled backup runs.",
        action: "Find the pod that is not ready, and read its events and log.",
    }

    PAUSED = "paused" {
        meaning: "The cluster is paused, so no backup runs.",
        action: "Set `spec.pause: false`.",
    }

    PODS_GONE = "pods-gone" {
        meaning: "The pods of a failed backup and their logs no longer exist.",
        action: "Use the log of a newer backup.",
    }

    RESTORE_INCOMPLETE = "restore-incomplete" {
        meaning: "A Restore has failed after it had stopped the cluster, and no person has dealt with that. \
            The data may be incomplete, and the cluster may have been left with one node and no proxy.",
        action: "Restore the cluster again. Or check its data and its size, and then take a backup or delete the Restore.",
    }

    RESTORE_RUNNING = "restore-running" {
        meaning: "A restore has stopped the cluster, so no backup runs.",
        action: "Wait; the operator resumes the cluster.",
    }

    SERVER_IMAGE_GONE = "server-image-gone" {
        meaning: "The storage runs in this cluster and cannot pull the image of MinIO.",
        action: "Serve the same release from your own registry, then [move the backups](../guides/leave-storage.md).",
    }
}
