//! Findings about the repository and the controllers that deploy it.

findings! {
    section REPOSITORY = "The repository and its controllers";

    BLOCK_INCOMPLETE = "block-incomplete" {
        meaning: "The printed YAML for a manual change leaves out fields with free text, which may hold a secret.",
        action: "Keep them as they are, and copy them into new storages.",
    }

    BUILDER_VERSION = "builder-version" {
        meaning: "The installed kustomize is a version that leeward does not know.",
        action: "Install kustomize 5.8.1.",
    }

    CHARTS_NOT_BUILT = "charts-not-built" {
        meaning: "The change was proven only without the folder's `helmCharts`.",
        action: "Install `helm`, and `kustomize` or `kubectl`, or read the preview of the pull request.",
    }

    CLONE_INCOMPLETE = "clone-incomplete" {
        meaning: "The clone lacks a merge or older history, such as the binlog folders of earlier incidents.",
        action: "Run the `git fetch` in the hint.",
    }

    CLUSTER_LEFT_BEHIND = "cluster-left-behind" {
        meaning: "A cluster outside the plan still backs up to the old endpoint, or may do so.",
        action: "Select it with `--cluster ROOT:NAMESPACE/NAME`, [name its values \
            file](repositories.md#name-a-values-file), or [change it by \
            hand](repositories.md#other-tools).",
    }

    CLUSTER_LEFT_OUT = "cluster-left-out" {
        meaning: "A cluster has no kustomization, so leeward cannot move its backups as it is.",
        action: "Add `--create-kustomization`, or correct what keeps leeward from creating one in \
            the [plain folder](repositories.md#plain-folders).",
    }

    CLUSTER_UNREACHED = "cluster-unreached" {
        meaning: "A file defines a cluster, but nothing in Git deploys that file.",
        action: "Add the file to a kustomization if the cluster should run, or else to \
            `notClusters`.",
    }

    CONFIG_UNCOMMITTED = "config-uncommitted" {
        meaning: "`leeward.yaml` is not committed or not pushed, so it was not read.",
        action: "Commit and push it, or pass `--config leeward.yaml`.",
    }

    CONTEXT_IGNORED = "context-ignored" {
        meaning: "A `context` in `leeward.yaml` has no effect: its key matches no cluster, or the \
            file is invalid.",
        action: "Correct the key or the file.",
    }

    CONTROLLER_ASSUMED = "controller-assumed" {
        meaning: "A folder is plain, or a script applies its files, and leeward assumes that something builds a kustomization there.",
        action: "Check that your controller builds kustomizations.",
    }

    CONTROLLER_SUSPENDED = "controller-suspended" {
        meaning: "Flux or Argo CD will not apply the merged change by itself.",
        action: "Run `flux resume kustomization NAME`, `flux resume helmrelease NAME` or `argocd app sync NAME`, or remove the dependency that Flux waits for.",
    }

    CONTROLLER_TRANSFORM = "controller-transform" {
        meaning: "A setting of Flux or Argo CD undoes the overlay, or may do so.",
        action: "If it affects backup settings, move it into the kustomization.",
    }

    KUSTOMIZATION_CREATED = "kustomization-created" {
        meaning: "A [plain folder](repositories.md#plain-folders) gets a kustomization.",
        action: "Until cleanup, list new manifests in it.",
    }

    KUSTOMIZATION_INCOMPLETE = "kustomization-incomplete" {
        meaning: "A kustomization that leeward created leaves out manifests, so they are not \
            deployed.",
        action: "Add them to `resources`; before the merge, run `propose` again.",
    }

    KUSTOMIZATION_REMOVED = "kustomization-removed" {
        meaning: "Cleanup removes the kustomization that leeward created.",
        action: "Nothing.",
    }

    KUSTOMIZATION_STAYS = "kustomization-stays" {
        meaning: "The folder may deploy other objects without the kustomization that leeward \
            created.",
        action: "Keep listing new manifests in it, or remove the cause before you merge and run \
            `propose` again.",
    }

    KUSTOMIZATION_UNREADABLE = "kustomization-unreadable" {
        meaning: "A kustomization cannot be read, so its clusters are left out.",
        action: "Correct the file.",
    }

    NEIGHBOUR_UNBUILDABLE = "neighbour-unbuildable" {
        meaning: "Another root reads a changed file but cannot be built.",
        action: "Build it and check its clusters.",
    }

    OWNER_GENERATED = "owner-generated" {
        meaning: "Git does not settle what an ApplicationSet, a template or an artifact deploys.",
        action: "Name the root: `--cluster ROOT:NAMESPACE/NAME`. For `preview`, grant the right that it names.",
    }

    OWNER_UNREADABLE = "owner-unreadable" {
        meaning: "leeward cannot read files that may define what Flux or Argo CD deploys.",
        action: "Correct the files.",
    }

    PATCH_UNDONE = "patch-undone" {
        meaning: "The tool that owns the cluster object will undo the patch of `--direct`.",
        action: "Make the same change in the files that this tool reads.",
    }

    ROOT_LEFT_OUT = "root-left-out" {
        meaning: "A folder has a cluster, but nothing in this repository deploys it.",
        action: "Name it with `--cluster` if it is deployed.",
    }

    ROOT_SHARED = "root-shared" {
        meaning: "Several objects deploy the same folder, so the change affects all of them.",
        action: "To change only one, [give it its own \
            folder](repositories.md#one-folder-on-several-sites).",
    }

    ROOT_UNBUILDABLE = "root-unbuildable" {
        meaning: "A folder cannot be built or a file cannot be parsed, so [its clusters are left \
            out](command-line.md#what-could-not-be-read).",
        action: "Correct it, then run the command again.",
    }

    ROOT_UNOWNED = "root-unowned" {
        meaning: "leeward did not find what deploys a folder and assumes that it is deployed.",
        action: "In `leeward.yaml`, list it under `deployedRoots` if it is deployed, or else under \
            `notClusters`.",
    }

    SOURCE_ASSUMED = "source-assumed" {
        meaning: "leeward assumes that a controller's address means this repository, or that a script or helmfile is in use.",
        action: "Add the address as a remote, or the root to `deployedRoots`.",
    }

    SOURCE_CONTRADICTED = "source-contradicted" {
        meaning: "The live cluster [does not come from](repositories.md#who-deploys-a-cluster) the files that leeward would change.",
        action: "Change its real source with `plan --manual`, and add the files to `notClusters`.",
    }

    SUBSTITUTION = "substitution" {
        meaning: "A new value contains text that Flux would replace as a variable.",
        action: "Write the value in place of the variable.",
    }

    VARIABLE_REPLACED = "variable-replaced" {
        meaning: "`cleanup` writes a fixed value in place of a Flux variable.",
        action: "To keep the variable, set it to the new value and put it back into the \
            manifest.",
    }

    VARIABLE_UNSET = "variable-unset" {
        meaning: "A variable has neither a value nor a default, so Flux 2.9 and newer do not apply \
            the folder.",
        action: "Set it in `spec.postBuild.substitute`.",
    }
}
