//! Findings of `check`.

findings! {
    section CHECK = "`check`";

    BACKUPS_FAILING = "backups-failing" {
        meaning: "The latest Backup on a storage has failed or is stuck, or the cluster is in \
            state `error`.",
        action: "Run `diagnose`.",
    }

    LIVE_DIFFERS = "live-differs" {
        meaning: "The live cluster has other storages or another `crVersion` than `check` assumed \
            when it rehearsed the recovery.",
        action: "Let Flux or Argo CD apply what is in Git.",
    }

    TARGET_AMBIGUOUS = "target-ambiguous" {
        meaning: "Several targets suit a storage, so `advance` would not fail over by itself.",
        action: "List them in `targetOrder`, or pass `--to`.",
    }
}
