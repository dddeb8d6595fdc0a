//! Findings of `preview` about individual objects.

findings! {
    section PREVIEW_OBJECTS = "`preview`: objects";

    ADDRESS_EDITED = "address-edited" {
        meaning: "A storage keeps its name but gets another endpoint, bucket or folder. Existing \
            Backups keep the old address.",
        action: "[Move the backups](../guides/leave-storage.md). If it is the same server under \
            another name, [propose a repair](steps.md#repairs).",
    }

    ADOPTS_OBJECT = "adopts-object" {
        meaning: "The object already exists and will be managed by Git.",
        action: "Make sure that no other tool still manages it.",
    }

    APPLY_REFUSED = "apply-refused" {
        meaning: "The API server rejects one object, so others are not applied either.",
        action: "Correct that object first.",
    }

    BACKUPS_RARER = "backups-rarer" {
        meaning: "After the change, the schedules take less than half as many backups.",
        action: "Check that the change replaces no schedule by accident.",
    }

    BEING_DELETED = "being-deleted" {
        meaning: "The object is being deleted, so changes to it are lost.",
        action: "Wait until it is gone.",
    }

    CHANGE_PROPOSED = "change-proposed" {
        meaning: "leeward has proposed this change, so its intended effects on backups get no warning.",
        action: "Read them in the description of the pull request.",
    }

    CHART_PREDICTED = "chart-predicted" {
        meaning: "The cluster object comes from a Helm release, and is predicted from leeward's \
            model of the chart.",
        action: "Nothing.",
    }

    CLUSTER_RENAMED = "cluster-renamed" {
        meaning: "A database cluster gets another name, namespace or site, and starts empty.",
        action: "Keep the old cluster until you have [restored](../guides/restore.md) its data into \
            the new one.",
    }

    DELETES_DATA = "deletes-data" {
        meaning: "Merging deletes a database, a volume, a namespace, a Secret, or a Backup with its data.",
        action: "Keep the object, or save the data first.",
    }

    DELETES_OBJECTS = "deletes-objects" {
        meaning: "Merging deletes objects; the message says how many.",
        action: "Put those that you still need back into Git.",
    }

    DRY_RUN_REFUSED = "dry-run-refused" {
        meaning: "The API server rejected the object in a dry run.",
        action: "Correct the field that the message names.",
    }

    EFFECTIVE_BEYOND_INTENDED = "effective-beyond-intended" {
        meaning: "Merging also changes or reverts something else, often a manual change.",
        action: "Commit the manual change first if you need it.",
    }

    FIELD_UNDECLARED = "field-undeclared" {
        meaning: "A field is not in the schema, so it may be rejected or dropped.",
        action: "Correct the field.",
    }

    GONE_FROM_CLUSTER = "gone-from-cluster" {
        meaning: "Somebody deleted the object from the cluster, and merging recreates it.",
        action: "If it should stay deleted, remove it from Git.",
    }

    IMMUTABLE_FIELD = "immutable-field" {
        meaning: "The field of an existing object cannot change.",
        action: "Recreate the object, or leave the field.",
    }

    INTENDED_VANISHES = "intended-vanishes" {
        meaning: "A change in Git will not take effect, because the controller skips the field or \
            another field manager owns it.",
        action: "Remove the rule that skips the field, or change the field with the tool that owns \
            it.",
    }

    KIND_MISSING = "kind-missing" {
        meaning: "The cluster does not know this kind yet.",
        action: "Apply its CustomResourceDefinition first.",
    }

    LEFT_ALONE = "left-alone" {
        meaning: "Flux or Argo CD does not apply this object or field.",
        action: "Nothing.",
    }

    MADE_IN_ORDER = "made-in-order" {
        meaning: "The namespace or kind is created first, by the same change.",
        action: "Nothing.",
    }

    MARKS_MISSING = "marks-missing" {
        meaning: "The live object lacks labels or annotations of its controller.",
        action: "Nothing; the next apply adds them.",
    }

    MOVES_ROOT = "moves-root" {
        meaning: "Another folder takes over the object, which may be deleted on the way.",
        action: "Keep the object with the printed command.",
    }

    NAMESPACE_MISSING = "namespace-missing" {
        meaning: "The namespace does not exist.",
        action: "Create it.",
    }

    NOT_MODELLED = "not-modelled" {
        meaning: "leeward does not evaluate a setting, so the result may differ.",
        action: "Check this object after the merge.",
    }

    NOT_PRUNED = "not-pruned" {
        meaning: "The object leaves Git but stays in the cluster.",
        action: "Delete it by hand.",
    }

    NULL_REFUSED = "null-refused" {
        meaning: "An empty field in Git becomes null, which the API server rejects.",
        action: "Remove the field.",
    }

    PREDICTION_DIFFERS = "prediction-differs" {
        meaning: "The result of the dry run differs from leeward's prediction.",
        action: "Rely on the dry run, which the preview shows.",
    }

    RECREATES_OBJECT = "recreates-object" {
        meaning: "The object is deleted and recreated.",
        action: "Save any data that it holds before you merge.",
    }

    RELEASE_DRIFT = "release-drift" {
        meaning: "The live cluster differs from what the values in Git give.",
        action: "Find the manual change or the values that leeward cannot read.",
    }

    REPLACES_OBJECT = "replaces-object" {
        meaning: "The whole object is replaced, and changes by others are lost.",
        action: "Commit what you need first.",
    }

    SCHEMA_UNREAD = "schema-unread" {
        meaning: "leeward used its own schema instead of the cluster's.",
        action: "Grant access to `/openapi/v3`.",
    }

    STAGE_REFUSED = "stage-refused" {
        meaning: "The object is not applied, because the API server rejects another one.",
        action: "Correct that one first.",
    }

    STORAGE_REMOVED = "storage-removed" {
        meaning: "A storage leaves the cluster although Backups or binlogs may still be there.",
        action: "Keep the entry until you have [copied or deleted \
            them](../guides/leave-storage.md#delete-the-backups).",
    }

    VALUES_UNMODELLED = "values-unmodelled" {
        meaning: "A setting of a Helm release changes, and leeward cannot predict its full \
            effect.",
        action: "Compare the output of `helm template` for both revisions.",
    }
}
