//! Findings about binlogs and point-in-time recovery.

findings! {
    section BINLOGS = "Binlogs and point-in-time recovery";

    BINLOG_CACHE_NOT_CHECKED = "binlog-cache-not-checked" {
        meaning: "The collector's GTID cache in the next binlog folder may be stale.",
        action: "Remove it with the printed command before you merge.",
    }

    BINLOG_CACHE_STALE = "binlog-cache-stale" {
        meaning: "The collector's GTID cache in the next binlog folder is stale, so restores would \
            skip transactions.",
        action: "Remove it with the printed command, then [propose the stage \
            again](steps.md#when-binlogs-cannot-return-yet).",
    }

    BINLOG_FOLDER_EMPTY = "binlog-folder-empty" {
        meaning: "leeward listed the new binlog folder, and it is empty.",
        action: "Nothing.",
    }

    BINLOG_FOLDER_NOT_EMPTY = "binlog-folder-not-empty" {
        meaning: "The new binlog folder has objects: binlogs of another cluster would be mistaken \
            for this cluster's, and those of an earlier incident can cause a gap.",
        action: "Move them elsewhere. At stage `protect`, leeward chooses an unused folder by itself.",
    }

    BINLOG_GAP = "binlog-gap" {
        meaning: "The binlogs that are being collected do not continue a backup.",
        action: "Take a new full backup with the printed command.",
    }

    BINLOG_LOCATION_UNFIT = "binlog-location-unfit" {
        meaning: "The bucket or the Secret for the binlogs is missing, or its keys are refused.",
        action: "Repair it, then [propose the stage \
            again](steps.md#when-binlogs-cannot-return-yet).",
    }

    BINLOGS_ASSUMED = "binlogs-assumed" {
        meaning: "leeward cannot see which binlogs the database nodes still have.",
        action: "Merge soon, then run `verify`.",
    }

    BINLOGS_AWAY = "binlogs-away" {
        meaning: "A failback has moved the schedules back to the original storage, but not the \
            binlogs.",
        action: "Keep the storage that has the binlogs until [a second \
            failback](steps.md#when-binlogs-cannot-return-yet).",
    }

    BINLOGS_EXPIRED = "binlogs-expired" {
        meaning: "The nodes may have purged binlogs that the next binlog location needs.",
        action: "Take a full backup right after the merge.",
    }

    BINLOGS_EXPIRING = "binlogs-expiring" {
        meaning: "The nodes will soon purge binlogs that the next binlog location needs.",
        action: "Merge before the printed time.",
    }

    BINLOGS_LEFT = "binlogs-left" {
        meaning: "A cleanup removes the target's binlog storage, but not the binlogs in its bucket.",
        action: "If there is a command, run the script that it prints before the merge. Otherwise, [keep the \
            binlogs](steps.md#data-on-the-target).",
    }

    BINLOGS_NEEDED = "binlogs-needed" {
        meaning: "Cleanup would remove the storage whose binlogs continue the newest backup.",
        action: "Take a new full backup, then clean up.",
    }

    BINLOGS_NOT_DECLARED_EMPTY = "binlogs-not-declared-empty" {
        meaning: "The new binlog folder may already contain unrelated binlogs.",
        action: "Add `--read-secrets`, so that leeward lists the folder; or check that it is \
            empty, then set `binlogsEmpty: true` in `leeward.yaml`.",
    }

    BINLOGS_UNLIKE_BACKUPS = "binlogs-unlike-backups" {
        meaning: "The storage for binlogs has other connection settings than the one where a \
            backup succeeded.",
        action: "Give it the settings of the storage where the backup succeeded.",
    }

    BINLOGS_UNPROVEN = "binlogs-unproven" {
        meaning: "No backup has tested the new storage for binlogs: no schedule writes to it, or \
            the backup used another bucket, another Secret or a volume.",
        action: "Make a Backup there by hand, or probe it with the printed command.",
    }

    BINLOGS_UNUSABLE = "binlogs-unusable" {
        meaning: "[The cluster's versions](restorability.md#versions) cannot replay the binlogs, \
            so a restore ends with its backup.",
        action: "Raise `spec.crVersion` as the message says.",
    }

    COLLECTOR_NOT_CHECKED = "collector-not-checked" {
        meaning: "leeward did not check whether the cluster is ready, which decides whether a \
            repair has to pause point-in-time recovery.",
        action: "Add `--context`.",
    }

    COLLECTOR_PAUSED = "collector-paused" {
        meaning: "The cluster is not ready, so a repair pauses point-in-time recovery.",
        action: "Propose stage `resume` after a backup.",
    }

    COLLECTOR_STOPPED = "collector-stopped" {
        meaning: "At `cleanup`, [the binlog collector has \
            stopped](restorability.md#is-the-collector-still-writing), so the latest transactions \
            cannot be restored.",
        action: "Read its log before you close the incident.",
    }

    COLLECTOR_UPDATED = "collector-updated" {
        meaning: "The cluster is ready, so a repair does not have to pause point-in-time \
            recovery.",
        action: "Nothing.",
    }

    FILESYSTEM_BESIDE_PITR = "filesystem-beside-pitr" {
        meaning: "A schedule writes to a filesystem while point-in-time recovery is on.",
        action: "Move the schedule to S3.",
    }

    PITR_ELSEWHERE = "pitr-elsewhere" {
        meaning: "Point-in-time recovery uses another storage than this incident left it on.",
        action: "Continue the incident that the hint names.",
    }

    PITR_FILESYSTEM = "pitr-filesystem" {
        meaning: "Point-in-time recovery would use a filesystem, which stops all backups.",
        action: "Choose a target on S3.",
    }

    PITR_GAP = "pitr-gap" {
        meaning: "Point-in-time recovery is paused or turned off, or its binlogs move to another folder.",
        action: "Finish the recovery soon; run the printed statement on each node if they purge \
            binlogs early. After your own change, take a full backup.",
    }

    PITR_LEFT_BEHIND = "pitr-left-behind" {
        meaning: "Point-in-time recovery would stay on the failed storage and stop all backups.",
        action: "Leave out `--only-storage`.",
    }

    PITR_PREFIX_IGNORED = "pitr-prefix-ignored" {
        meaning: "The operator writes binlogs to the top of the bucket.",
        action: "Put the prefix into `bucket`.",
    }

    PITR_RESOURCES = "pitr-resources" {
        meaning: "`pitr.resources` sets no memory, which crashes the operator.",
        action: "Set `resources.requests.memory`.",
    }

    PITR_STAYS = "pitr-stays" {
        meaning: "Point-in-time recovery stays on a storage that may have failed too.",
        action: "Test it with `diagnose --probe`. If it fails, follow the hint.",
    }

    PITR_TIMEOUT = "pitr-timeout" {
        meaning: "The first upload of binlogs may never finish.",
        action: "Raise `pitr.timeoutSeconds`.",
    }

    PITR_WITHOUT_SECRET = "pitr-without-secret" {
        meaning: "The binlog collector has no keys for the storage.",
        action: "Set `credentialsSecret`.",
    }

    UPLOAD_INTERVAL = "upload-interval" {
        meaning: "A repair changes how long transactions wait for their upload.",
        action: "Nothing.",
    }
}
