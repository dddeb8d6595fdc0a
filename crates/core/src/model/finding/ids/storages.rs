//! Findings about storages, targets and their settings.

findings! {
    section STORAGES = "Storages and targets";

    BUCKET_EMPTY = "bucket-empty" {
        meaning: "A storage has no bucket, container or volume claim, so its backups are lost.",
        action: "Set the field that the hint names.",
    }

    BUCKET_LIFECYCLE = "bucket-lifecycle" {
        meaning: "A [lifecycle rule](restorability.md#lifecycle-rules) deletes backups or binlogs too \
            early. In a plan, it can also mean that the rules were not read.",
        action: "Lengthen the rule. To see the rules, run `check` with a key that may read them.",
    }

    BUFFER_CAPACITY = "buffer-capacity" {
        meaning: "The message says how much space the buffer needs, or that this exceeds the \
            quota.",
        action: "If it is too much, lower `--retention` or the target's `retention`, or raise the quota.",
    }

    BUFFER_RESUME = "buffer-resume" {
        meaning: "Point-in-time recovery cannot resume on a buffer, because volumes cannot hold \
            binlogs.",
        action: "Move the backups to S3 first.",
    }

    BUFFER_UNBOUNDED = "buffer-unbounded" {
        meaning: "A schedule on volumes never deletes a backup.",
        action: "Set `--retention`.",
    }

    CA_DROPPED = "ca-dropped" {
        meaning: "The operator ignores the CA of the storage.",
        action: "Upgrade the operator, or set `verifyTLS: false` until then.",
    }

    CLUSTERS_UNREAD = "clusters-unread" {
        meaning: "leeward did not check whether other clusters write to the same storage.",
        action: "Repeat the command without `ROOT:` in `--cluster`.",
    }

    CONTAINER_OPTIONS_COPIED = "container-options-copied" {
        meaning: "The new storage has the `containerOptions` of the old one.",
        action: "Check that they suit the new storage.",
    }

    ENCRYPTION_DROPPED = "encryption-dropped" {
        meaning: "leeward cannot give the new storage the encryption options of the old one. `check` and `advance` do not use such a target.",
        action: "Write the options into Git, as the hint says. To store the backups unencrypted, [accept the risk](steps.md#when-leeward-stops).",
    }

    ENDPOINT_UNUSABLE = "endpoint-unusable" {
        meaning: "The operator cannot use the endpoint as it is written, or SOPS hides it from leeward.",
        action: "Write it as `https://HOST[:PORT]`.",
    }

    OLD_SETTINGS = "old-settings" {
        meaning: "A failback restores the settings from before a repair.",
        action: "Test them with `diagnose --probe` before you merge.",
    }

    PLACE_SHARED = "place-shared" {
        meaning: "Two writers use the same location and can overwrite each other's data. For each \
            cluster, leeward names ten of the others.",
        action: "Give each writer its own folder in `bucket`. A target from `leeward.yaml` does so \
            by itself.",
    }

    PREFIX_DROPPED = "prefix-dropped" {
        meaning: "The operator ignores the prefix of the storage.",
        action: "Put it into `bucket`.",
    }

    PREFIX_SLASH = "prefix-slash" {
        meaning: "The prefix starts with a slash, so restores do not find the backup.",
        action: "Remove the slash.",
    }

    PROBE_THROUGH_PROXY = "probe-through-proxy" {
        meaning: "`advance` probed a storage [through a proxy](restorability.md#proxies), which the \
            pods may not use. This is a warning if the storage was not reached.",
        action: "If this machine can reach the storage directly, add its host to `NO_PROXY`.",
    }

    REGION_CONFLICT = "region-conflict" {
        meaning: "The region and the endpoint of Amazon S3 do not belong together.",
        action: "Add the flag in the hint.",
    }

    REGION_MISSING = "region-missing" {
        meaning: "The region of a storage is not known.",
        action: "Find it with `diagnose --as-target`, then set the region of the target.",
    }

    REPAIR_IS_MOVE = "repair-is-move" {
        meaning: "A repair would send backups to another server or bucket.",
        action: "Use `--action failover` or `--action move`.",
    }

    REPAIR_UNPROVEN = "repair-unproven" {
        meaning: "No Backup has succeeded with the settings that a cleanup makes permanent.",
        action: "Run `verify --test-backup` first.",
    }

    SAME_SERVER = "same-server" {
        meaning: "The new endpoint of a repair has the existing backups.",
        action: "Nothing.",
    }

    SAME_SERVER_NOT_CHECKED = "same-server-not-checked" {
        meaning: "The new endpoint of a repair may be another server, or a target may be [the \
            failed one](repositories.md#which-storages-share-a-server).",
        action: "Add `--context` and `--read-secrets`. For a repair, you can also \
            [confirm a backup there](steps.md#repairs).",
    }

    SETTING_INAPPLICABLE = "setting-inapplicable" {
        meaning: "The storage is not S3, or the binlog collector does not write to it.",
        action: "Select another storage.",
    }

    SETTING_INEFFECTIVE = "setting-ineffective" {
        meaning: "Some or all clients ignore the repaired setting.",
        action: "If the failing client is one of them, change the server or [another \
            setting](steps.md#repairs).",
    }

    SITES_SHARE_LOCATION = "sites-share-location" {
        meaning: "Several sites would write to one location, or the new location loses a variable \
            whose value is not in Git.",
        action: "[Give each site its own folder](repositories.md#one-folder-on-several-sites), or \
            [keep the variable](repositories.md#variables-in-a-location).",
    }

    STORAGE_ASSUMED = "storage-assumed" {
        meaning: "leeward inferred the storage from a recovery that is already merged.",
        action: "If another storage failed, name it with `--storage`.",
    }

    STORAGE_CHANGED = "storage-changed" {
        meaning: "The old storage was removed or moved, but backups still need it.",
        action: "Restore it in Git.",
    }

    STORAGE_DANGLING = "storage-dangling" {
        meaning: "A schedule or point-in-time recovery names no storage, or one that does not exist.",
        action: "Correct its name.",
    }

    STORAGE_GONE = "storage-gone" {
        meaning: "Somebody removed the new storage from Git.",
        action: "Propose stage `protect` again.",
    }

    STORAGE_MISSING = "storage-missing" {
        meaning: "The cluster has no storage of that name.",
        action: "Use one of the listed names.",
    }

    STORAGE_NAME = "storage-name" {
        meaning: "The operator cannot use the name of the storage in labels and in the names of \
            backups.",
        action: "Rename the storage or the target.",
    }

    STORAGE_REFERENCED = "storage-referenced" {
        meaning: "A build step still needs an old storage, so `cleanup` keeps it.",
        action: "Edit the named file, then run the printed command.",
    }

    STORAGE_TAKEN = "storage-taken" {
        meaning: "The cluster has another storage of the same name.",
        action: "Rename the target.",
    }

    STORAGE_UNUSED = "storage-unused" {
        meaning: "Nothing writes to this storage, so there is nothing to move.",
        action: "Use one of the listed names.",
    }

    STORAGE_USED = "storage-used" {
        meaning: "Backups still go to the storage that you want to remove.",
        action: "[Move the backups](../guides/leave-storage.md) first.",
    }

    TARGET_CHECKED = "target-checked" {
        meaning: "The destination has passed [its test](steps.md#the-test-of-the-destination).",
        action: "Nothing.",
    }

    TARGET_ENDPOINT_FAILED_BEFORE = "target-endpoint-failed-before" {
        meaning: "Another bucket on this endpoint failed before.",
        action: "Check the target with `diagnose --probe`.",
    }

    TARGET_FAILED_BEFORE = "target-failed-before" {
        meaning: "The target failed in an open incident, and no backup is known to have succeeded \
            there since.",
        action: "Create a Backup there, then name it with `--confirmed-backup`.",
    }

    TARGET_IS_FAILED_PLACE = "target-is-failed-place" {
        meaning: "The target is on the failed endpoint. `check` warns if that leaves only volumes.",
        action: "Choose another target.",
    }

    TARGET_MISSING = "target-missing" {
        meaning: "Neither the base's `leeward.yaml` nor the cluster has this target.",
        action: "Correct `--to`, add the target to `leeward.yaml`, or pass `--config \
            leeward.yaml`.",
    }

    TARGET_NOT_CHECKED = "target-not-checked" {
        meaning: "The [test of the destination](steps.md#the-test-of-the-destination) was \
            inconclusive. This is a note if the test or a part of it did not run.",
        action: "Before you merge, run `diagnose --probe` from the site's network.",
    }

    TARGET_RETURN_NOT_CHECKED = "target-return-not-checked" {
        meaning: "leeward assumes that the Backup you named succeeded on a storage that failed \
            before.",
        action: "Add `--context` to check it.",
    }

    TARGET_RETURNED = "target-returned" {
        meaning: "A storage that failed before works again.",
        action: "Nothing.",
    }

    TARGET_SKIPPED = "target-skipped" {
        meaning: "`advance` passed over a target that comes earlier in `targetOrder`.",
        action: "Repair that target. The pull request does not depend on it.",
    }

    TARGET_UNUSABLE = "target-unusable" {
        meaning: "The destination is down, refuses the key, or lacks its bucket or StorageClass.",
        action: "Repair the target before the merge.",
    }

    TLS_UNVERIFIED = "tls-unverified" {
        meaning: "The storage uses plain HTTP, or its certificate is not verified.",
        action: "Use HTTPS. For a private CA, set the target's `ca` or pass `--ca-secret`.",
    }

    VOLUME_UNUSABLE = "volume-unusable" {
        meaning: "The operator cannot use the volume of a storage.",
        action: "Correct the field that the hint names.",
    }
}
