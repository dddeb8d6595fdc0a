//! Findings of `preview` about folders, sites and controllers.

findings! {
    section PREVIEW_ROOTS = "`preview`: folders and controllers";

    BASE_MOVED = "base-moved" {
        meaning: "The base has newer commits in the same files, and the merge could not be written to \
            the clone, so only the branch is previewed.",
        action: "Propose again, or merge the base; then preview again.",
    }

    CONFIG_INVALID = "config-invalid" {
        meaning: "`leeward.yaml` is invalid after the change.",
        action: "Correct it before the merge.",
    }

    CONTROLLER_UNKNOWN = "controller-unknown" {
        meaning: "leeward does not know whether Flux or Argo CD applies the folder.",
        action: "Pass `--controller`.",
    }

    FILES_UNDEPLOYED = "files-undeployed" {
        meaning: "Changed files that nothing deploys are not previewed.",
        action: "Nothing, or deploy them.",
    }

    IGNORED_NOT_READ = "ignored-not-read" {
        meaning: "Argo CD may ignore more differences than shown.",
        action: "Grant `get` on `argocd-cm`.",
    }

    INVENTORY_NOT_SHOWN = "inventory-not-shown" {
        meaning: "Flux may delete objects that are not shown.",
        action: "Check the inventory of the Kustomization.",
    }

    MERGE_CONFLICT = "merge-conflict" {
        meaning: "The change conflicts with the base, so nothing is previewed.",
        action: "Propose again, or merge the base and resolve the conflict.",
    }

    NOT_AUTOMATED = "not-automated" {
        meaning: "Nothing changes until somebody syncs the Application, or merges the branch that \
            Argo CD writes the manifests to.",
        action: "Do that after the merge.",
    }

    OWNER_ABSENT = "owner-absent" {
        meaning: "The Flux or Argo CD object is not in the cluster.",
        action: "Pass the `--context` of the site where the controller runs.",
    }

    OWNER_CHANGES = "owner-changes" {
        meaning: "The change also edits how the folder is applied.",
        action: "Preview again after the merge.",
    }

    OWNER_FOLLOWS_OTHER = "owner-follows-other" {
        meaning: "Flux or Argo CD follows another branch.",
        action: "Merge into that branch.",
    }

    OWNER_LEAVES = "owner-leaves" {
        meaning: "An owner is deleted or no longer applies its folder, so its objects may be deleted.",
        action: "To keep them, first turn off Flux's pruning, or remove the Application's \
            finalizer.",
    }

    OWNER_MOVES = "owner-moves" {
        meaning: "Flux or Argo CD will apply another folder instead.",
        action: "Check the objects that only the old folder has.",
    }

    OWNER_NOT_READ = "owner-not-read" {
        meaning: "leeward could not read the settings of Flux or Argo CD.",
        action: "Grant `get` on these objects.",
    }

    OWNER_OF_OTHER_REPOSITORY = "owner-of-other-repository" {
        meaning: "Flux or Argo CD applies another repository.",
        action: "Add its address as a remote if it is the same.",
    }

    PATHS_ODD = "paths-odd" {
        meaning: "leeward does not follow changed files with unusual names.",
        action: "Review them with `git diff`.",
    }

    ROOT_ELSEWHERE = "root-elsewhere" {
        meaning: "The folder belongs to another cluster.",
        action: "Use the `--context` of that cluster.",
    }

    ROOT_UNBUILT = "root-unbuilt" {
        meaning: "The folder cannot be built, so it is not previewed.",
        action: "Correct the error in the message, and preview again.",
    }

    ROOT_UNSURE = "root-unsure" {
        meaning: "The change may have an effect that leeward cannot show, or may not be deployed.",
        action: "Compare the output of `kustomize build` for both revisions.",
    }

    ROOTS_BESIDE = "roots-beside" {
        meaning: "Other folders are previewed too, because objects move between them.",
        action: "Nothing.",
    }

    ROOTS_NOT_CHOSEN = "roots-not-chosen" {
        meaning: "Other folders change too and are not previewed.",
        action: "Leave out `--cluster`.",
    }

    SIGNATURE_REQUIRED = "signature-required" {
        meaning: "Argo CD syncs only signed commits of this project.",
        action: "Propose with `--sign`, and sign the merge too.",
    }

    SITE_AMBIGUOUS = "site-ambiguous" {
        meaning: "The API server may run another cluster with the same name.",
        action: "[Configure the contexts](repositories.md#sites).",
    }

    SITE_UNKNOWN = "site-unknown" {
        meaning: "Nothing shows which of several sites deploys a folder, so only its difference in \
            Git is shown.",
        action: "Pass `--context`.",
    }

    SITE_UNREAD = "site-unread" {
        meaning: "One of several configured contexts cannot be used, so its folders are not \
            previewed.",
        action: "Fix the kubeconfig, or preview one site with `--context`.",
    }

    SOURCE_ABSENT = "source-absent" {
        meaning: "The Git source of Flux is not in the cluster.",
        action: "Create it.",
    }

    SOURCE_NOT_GIT = "source-not-git" {
        meaning: "Flux applies an artifact that something else builds from Git.",
        action: "Wait for that build after the merge.",
    }

    SOURCE_NOT_READ = "source-not-read" {
        meaning: "leeward does not know which branch Flux follows.",
        action: "Grant `get` on the source.",
    }

    STAGE_REVERTED = "stage-reverted" {
        meaning: "The change removes a merged stage by hand, and the message says what breaks. \
            After the merge, `status` reports it too.",
        action: "Run the printed command before you merge.",
    }

    SUSPENDED = "suspended" {
        meaning: "Nothing changes until Flux is resumed.",
        action: "Run the printed command after the merge.",
    }

    SYNC_WINDOWS = "sync-windows" {
        meaning: "Argo CD syncs only at certain times.",
        action: "Wait for the window.",
    }

    TRACKING_ASSUMED = "tracking-assumed" {
        meaning: "leeward assumes how Argo CD marks its objects.",
        action: "Grant `get` on `argocd-cm`.",
    }

    VARIABLE_INVALID = "variable-invalid" {
        meaning: "A variable has a name that Flux rejects, so Flux does not apply the folder.",
        action: "Use letters, digits and `_`, and no digit first.",
    }

    VARIABLE_UNKNOWN = "variable-unknown" {
        meaning: "A changed field has a variable that leeward cannot evaluate, and Flux may refuse \
            the build.",
        action: "Check its syntax, and that an object of `substituteFrom` sets it.",
    }

    WINDOWS_NOT_READ = "windows-not-read" {
        meaning: "A sync window of Argo CD may delay the change.",
        action: "Grant `get` on the AppProject.",
    }
}
