//! Findings about backups, their schedules and their retention.

findings! {
    section BACKUPS = "Backups and schedules";

    BACKUP_BLOCK = "backup-block" {
        meaning: "leeward cannot read `spec.backup` of the cluster.",
        action: "Correct the field that the message names.",
    }

    BACKUP_DAMAGED = "backup-damaged" {
        meaning: "Objects of a backup are missing or changed, so it cannot be restored.",
        action: "Take a new full backup with the printed command.",
    }

    BACKUP_ENDING = "backup-ending" {
        meaning: "A Backup on the failed storage is being deleted, so its data is deleted too once \
            the storage works again.",
        action: "Run the printed command if you want to keep its data.",
    }

    BACKUP_LEASE = "backup-lease" {
        meaning: "An unfinished backup blocks all later ones.",
        action: "End its Job with the printed command.",
    }

    BACKUP_NAME_SHARED = "backup-name-shared" {
        meaning: "Two schedules give their backups the same name, so one backup is lost.",
        action: "Give the target another name, or one schedule another minute.",
    }

    BACKUP_NOT_CHECKED = "backup-not-checked" {
        meaning: "leeward has not seen a successful backup on the storage that this stage switches \
            to.",
        action: "Add `--context` to check the Backup that you named. If the cluster cannot start \
            one, test the storage with `diagnose --probe`.",
    }

    BACKUP_RUNNING = "backup-running" {
        meaning: "A repair changes the endpoint, which must not happen while a backup runs.",
        action: "Wait for the backup, or stop its Job.",
    }

    BACKUP_UNFINISHED = "backup-unfinished" {
        meaning: "A Backup on an affected storage has not finished.",
        action: "Nothing, unless `backup-lease` says that it blocks later ones.",
    }

    BACKUP_VERIFIED = "backup-verified" {
        meaning: "A backup succeeded on the new storage.",
        action: "Nothing.",
    }

    BACKUPS_HELD = "backups-held" {
        meaning: "Backup objects still need an old storage, or its binlogs.",
        action: "[Copy or delete them](../guides/leave-storage.md#delete-the-backups); the command of a refusal \
            prints [the script](steps.md#data-on-the-target) for that.",
    }

    BACKUPS_KEEP_SETTINGS = "backups-keep-settings" {
        meaning: "Existing Backups are restored and deleted with the settings from before the \
            repair.",
        action: "Once a backup has succeeded with the new settings, run the printed command for \
            each older Backup.",
    }

    BACKUPS_NOT_READ = "backups-not-read" {
        meaning: "leeward could not list the cluster's Backups, so it cannot remove a storage that \
            they may need.",
        action: "Add `--context NAME`, or [configure its context](repositories.md#sites).",
    }

    BACKUPS_STRANDED = "backups-stranded" {
        meaning: "The new endpoint of a repair lacks the bucket or the newest backup.",
        action: "Correct the address, or fail over.",
    }

    CRON_HAZARD = "cron-hazard" {
        meaning: "A schedule crashes the operator or never runs.",
        action: "Change its cron expression.",
    }

    INTEGRITY_NOT_CHECKED = "integrity-not-checked" {
        meaning: "leeward could not check the backup, the binlogs or another item that the message \
            names.",
        action: "Add `--context NAME --read-secrets`, or `--credentials FILE`.",
    }

    RESTORE_POINTS_KEPT = "restore-points-kept" {
        meaning: "Backups on an unused storage have to stay, for example for your retention or for a \
            Restore, so the cleanup waits.",
        action: "Wait, or [give them up](steps.md#data-on-the-target).",
    }

    RETENTION_CONTINUES = "retention-continues" {
        meaning: "Retention counts the old backups too: each new backup deletes the oldest one, on \
            any storage.",
        action: "[Copy the backups](../guides/leave-storage.md#copy-the-backups) that you want to \
            keep before you merge. In your own change, you can rename the schedule instead.",
    }

    RETENTION_FROZEN = "retention-frozen" {
        meaning: "Backups on the old storage are not pruned unless the schedule returns there.",
        action: "None. If you stay on the target, stage `cleanup` deals with them.",
    }

    RETENTION_MEANING = "retention-meaning" {
        meaning: "The message explains how this operator treats `keep`, `retention` or \
            `deleteFromStorage`.",
        action: "If it would delete backups that you need, change that field before you merge.",
    }

    RETENTION_SHRINKS = "retention-shrinks" {
        meaning: "A change makes a schedule keep fewer backups or days, or delete data that it kept.",
        action: "To keep the existing backups, rename the schedule in the same change.",
    }

    SCHEDULE_CHANGED = "schedule-changed" {
        meaning: "Somebody changed a schedule that stage `protect` moved.",
        action: "Propose stage `protect` again.",
    }

    SCHEDULE_LEFT_BEHIND = "schedule-left-behind" {
        meaning: "A schedule was added on the storage that an incident left.",
        action: "Run the command in the hint.",
    }

    SCHEDULE_MISSING = "schedule-missing" {
        meaning: "The cluster has no schedule that is ever due.",
        action: "Add a schedule.",
    }

    SCHEDULE_NAME_LONG = "schedule-name-long" {
        meaning: "The operator does not run a schedule with such a long name.",
        action: "Shorten the name of the schedule.",
    }

    SCHEDULE_NAME_TAKEN = "schedule-name-taken" {
        meaning: "A schedule of that name exists, and the operator prunes by name.",
        action: "Choose another `--incident`.",
    }

    SCHEDULE_TYPE_UNKNOWN = "schedule-type-unknown" {
        meaning: "A schedule has a `type` other than `full`. Its backups may depend on the others of \
            its storage, and may work only on S3.",
        action: "Move all schedules of that storage to a target on S3.",
    }

    SCHEDULES_OVERRIDDEN = "schedules-overridden" {
        meaning: "A patch or a higher layer of Helm values replaces all schedules, so edits of the \
            original list have no effect.",
        action: "Edit the schedules where the message says, or propose stage `protect` again.",
    }

    UNCONFIRMED = "unconfirmed" {
        meaning: "No full backup is known on the new storage.",
        action: "Run `verify --test-backup` first.",
    }
}
