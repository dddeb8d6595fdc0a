//! Findings about incidents, their stages and their diagnoses.

findings! {
    section INCIDENTS = "Incidents and stages";

    BRANCH_NOT_DELETED = "branch-not-deleted" {
        meaning: "`advance` could not delete a merged branch. The incident continues.",
        action: "Let the job delete the branches `leeward/*`, or delete the branch yourself.",
    }

    BRANCH_UNREADABLE = "branch-unreadable" {
        meaning: "leeward left out a branch that it cannot read.",
        action: "Repair or delete the branch.",
    }

    CLEANUP_EARLY = "cleanup-early" {
        meaning: "The cleanup would make a temporary state permanent, such as a buffer or paused \
            point-in-time recovery.",
        action: "Propose and merge the stage in the hint first.",
    }

    COMMENT_FAILED = "comment-failed" {
        meaning: "`advance` could not post or delete a comment, or request a review.",
        action: "Let the token write comments; until then, tell the approver yourself.",
    }

    DIAGNOSIS_CONTRADICTS = "diagnosis-contradicts" {
        meaning: "The diagnosis calls for another action or setting.",
        action: "Use the flag in the hint.",
    }

    DIAGNOSIS_FOREIGN = "diagnosis-foreign" {
        meaning: "The file of `--diagnosis` does not apply to a selected cluster or storage.",
        action: "Run `diagnose` for the selected cluster, or leave it out with `--exclude`.",
    }

    DIAGNOSIS_OPEN = "diagnosis-open" {
        meaning: "The diagnosis names no cause.",
        action: "Run the command that the diagnosis suggests, or choose `--action` yourself.",
    }

    FAILBACK_BLOCKED = "failback-blocked" {
        meaning: "Git shows that the failback of this failover or buffer would be refused.",
        action: "Correct the setting that the message names before you fail back.",
    }

    FLAG_UNUSED = "flag-unused" {
        meaning: "A flag on the command line has no effect on this action or stage.",
        action: "Leave it out, or choose the action or stage that you meant.",
    }

    FORGE_NOT_READ = "forge-not-read" {
        meaning: "`advance --dry-run` has no access to the forge, so it does not know of open or \
            closed pull requests.",
        action: "Set the token, or `forge` in `leeward.yaml`.",
    }

    INCIDENT_CONTINUED = "incident-continued" {
        meaning: "The change belongs to an open incident.",
        action: "Nothing.",
    }

    INCIDENT_ENDS_TOO = "incident-ends-too" {
        meaning: "This incident builds on earlier ones, so `cleanup` ends them all.",
        action: "If the original storage works again, fail back to it instead.",
    }

    INCIDENT_MOVED = "incident-moved" {
        meaning: "This incident has already moved the backups.",
        action: "To move them again, name their current storage with `--storage`.",
    }

    INCIDENT_OPEN = "incident-open" {
        meaning: "Another incident on the same storage is open.",
        action: "To continue that one, pass its id with `--incident`.",
    }

    INCIDENT_STRANGE = "incident-strange" {
        meaning: "An `incident.yaml` does not match its folder, or its cluster was renamed, so \
            leeward ignores it. If the overlay was copied, two clusters write to the same folders.",
        action: "Delete the copy and its entry in the kustomization, or correct the file.",
    }

    INCIDENT_UNREADABLE = "incident-unreadable" {
        meaning: "`advance` cannot read an `incident.yaml`, or build the root of an incident.",
        action: "Restore the file from its history.",
    }

    NOTHING_TO_CHANGE = "nothing-to-change" {
        meaning: "A rotation needs no change in Git, or a repair sets the values that the storage \
            has.",
        action: "Put the new keys into the Secret, or choose another value.",
    }

    OVERLAY_CHANGED = "overlay-changed" {
        meaning: "The overlay has an effect on the cluster that leeward does not expect, because \
            somebody edited it or the settings that it patches.",
        action: "Revert that edit, or run the command in the hint.",
    }

    OVERLAY_WITHOUT_EFFECT = "overlay-without-effect" {
        meaning: "The build does not show what a merged overlay sets.",
        action: "Propose the merged stage again, merge it, and take a full backup.",
    }

    PULL_REQUEST_STALE = "pull-request-stale" {
        meaning: "`advance` could not refresh an open pull request, or would now refuse its \
            change.",
        action: "Fix the cause in the message before you merge. The description may be out of \
            date, so review the changed files.",
    }

    ROTATION_DONE = "rotation-done" {
        meaning: "This incident has already rotated the keys.",
        action: "Pass a new id with `--incident`.",
    }

    STAGE_ORDER = "stage-order" {
        meaning: "Stage `protect` is not merged yet.",
        action: "Merge it first.",
    }

    STAGE_PASSED = "stage-passed" {
        meaning: "The incident is already at a later stage.",
        action: "Pass the `--stage` in the hint.",
    }

    STAGE_UNKNOWN = "stage-unknown" {
        meaning: "There is nothing to resume, because this incident did not turn point-in-time \
            recovery off.",
        action: "Nothing.",
    }
}
