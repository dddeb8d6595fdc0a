//! Findings of `init`.

findings! {
    section INIT = "`init`";

    CLUSTER_NOT_WATCHED = "cluster-not-watched" {
        meaning: "leeward [cannot change a cluster](repositories.md#other-tools), and has not \
            found it on a site or may not list its Backups.",
        action: "Name its context under `clusters` and apply the output of `leeward rbac`, or \
            [leave it out](repositories.md#leave-out-a-cluster).",
    }

    CONTEXT_UNREAD = "context-unread" {
        meaning: "leeward could not read a context, which may run a cluster whose context is \
            uncertain.",
        action: "Check the contexts in `leeward.yaml`.",
    }

    FILES_DEPLOYED = "files-deployed" {
        meaning: "A controller applies the top of the repository as a plain folder, and may fail \
            on leeward's files.",
        action: "Exclude them before you commit.",
    }

    SCHEDULE_IGNORED = "schedule-ignored" {
        meaning: "GitHub and Gitea read schedules only from the default branch, and the base is \
            another one.",
        action: "Make the base the default branch, or use the [CronJob](jobs.md#cronjob).",
    }

    STORAGE_INSIDE_SITE = "storage-inside-site" {
        meaning: "The address of a storage or target is a Service, which only the pods of its site \
            resolve.",
        action: "Use the [CronJob](jobs.md#cronjob), unless your runners are pods of that site.",
    }
}
