//! Findings about Helm releases and their values.

findings! {
    section HELM = "Helm releases";

    HELM_INLINE_KEYS = "helm-inline-keys" {
        meaning: "The chart creates the Secret from a key in the values, so a rotation could \
            delete it.",
        action: "Replace the key in the values, or add a new storage.",
    }

    HELM_LIVE_DIFFERS = "helm-live-differs" {
        meaning: "The live cluster differs from what the chart makes of the values in Git.",
        action: "Find the values or the edit that Git does not show, or use `plan --manual`.",
    }

    HELM_PRESERVE_VALUES = "helm-preserve-values" {
        meaning: "Helm would keep the change after it is undone in Git.",
        action: "Remove `upgrade.preserveValues`.",
    }

    HELM_RECORD_APPLIED = "helm-record-applied" {
        meaning: "Argo CD applies all files of a folder, and older versions do not skip leeward's \
            `incident.yaml`.",
        action: "Exclude `*/recovery/*` there.",
    }

    HELM_RELEASE_ASSUMED = "helm-release-assumed" {
        meaning: "Git does not show which release reads a values file, or what its cluster is \
            named.",
        action: "Before the first incident, name it under `helmValues` in `leeward.yaml`, or set \
            `fullnameOverride`.",
    }

    HELM_UNINSTALL = "helm-uninstall" {
        meaning: "A failed upgrade would delete the database cluster.",
        action: "Set `upgrade.remediation.strategy: rollback`.",
    }

    HELM_VALUES_CREATED = "helm-values-created" {
        meaning: "The patch creates the values of a release, and fails if they exist.",
        action: "After adding values there, propose stage `protect` again.",
    }

    HELM_VALUES_EDITED = "helm-values-edited" {
        meaning: "A values file is edited in place, and values outside Git may override it.",
        action: "Deploy it after the merge, then run `verify`.",
    }

    HELM_VALUES_MISSING = "helm-values-missing" {
        meaning: "A values file does not exist, although `helmValues` in `leeward.yaml` names it \
            or a helmfile needs it for its backup settings.",
        action: "Commit it, or correct its path.",
    }

    HELM_VALUES_OVERRIDDEN = "helm-values-overridden" {
        meaning: "A parameter, post-renderer or patch sets backup settings after the values.",
        action: "Move these settings into the values.",
    }

    HELM_VALUES_TEXT = "helm-values-text" {
        meaning: "The patch replaces a whole `values` string.",
        action: "Do not edit the string during the incident, or use `valuesObject`.",
    }

    HELM_VALUES_UNREAD = "helm-values-unread" {
        meaning: "A layer of values is a Secret or a template, or is encrypted, invalid or not in \
            Git.",
        action: "Add `--context` to compare with the live cluster.",
    }

    HELM_VERSION_ASSUMED = "helm-version-assumed" {
        meaning: "Git has no exact version of the chart.",
        action: "Pin it, set `chartVersion` under `helmValues`, or add `--context` to compare with \
            the live cluster.",
    }

    VALUES_TEXT_GUARDED = "values-text-guarded" {
        meaning: "The patch tests the whole `helm.values` text, so any edit of it fails the \
            build.",
        action: "Edit the text after `cleanup`.",
    }
}
