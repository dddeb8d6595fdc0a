//! Tests sequences of proposals in one repository: later stages, a second failover on top of the
//! first, a base branch that changes meanwhile, and the removal of overlays. The real kustomize
//! builds each result.
//!
//! An overlay is the folder `recovery/INCIDENT` that leeward adds. Stage `protect` moves and
//! renames the schedules and pauses binlog collection, and `resume` turns collection on again. At
//! first, `daily` and `weekly` write to `minio-a`, and `monthly` writes to `archive`.
//!
//! An incident is named after the failed storage and the date, unless `--incident` names it. The
//! test clock is fixed at November 22, so a failure of `minio-a` becomes `minio-a-1122`.

use leeward_core::render::yaml_edit::remove_item;
use serde_json::{Value, json};

use crate::reference_build::build_root;
use crate::support::exit_code::REFUSED;
use crate::support::repo::{Run, TestRepo};

const ROOT: &str = "clusters/prod-a/pxc";
const KUSTOMIZATION: &str = "clusters/prod-a/pxc/kustomization.yaml";
/// The branch that [`FAILOVER`] creates.
const PROTECT_BRANCH: &str = "leeward/minio-a-1122/protect";
const FAILOVER: [&str; 7] = [
    "propose",
    "--cluster",
    "pxc-a/cluster1",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];
/// Moves on to `minio-c`, because the target of [`FAILOVER`] has failed too.
const SECOND_FAILOVER: [&str; 9] = [
    "propose",
    "--cluster",
    "pxc-a/cluster1",
    "--storage",
    "minio-b-daily",
    "--to",
    "minio-c",
    "--incident",
    "b-1125",
];
const RESUME: [&str; 7] = [
    "propose",
    "--cluster",
    "pxc-a/cluster1",
    "--stage",
    "resume",
    "--confirmed-backup",
    "cron-full-1",
];

/// Returns the example repository with the additional target `minio-c`.
fn repo_with_third_target() -> TestRepo {
    let repo = TestRepo::gitops();
    let third = "\n  minio-c:\n    type: s3\n    endpoint: https://minio.c.example:9000\n    bucket: third\n    credentialsSecret: minio-c-keys\n";
    repo.replace("leeward.yaml", "\n  nas:", &format!("{third}  nas:"));
    repo.commit("Add a third target");
    repo
}

fn propose_and_merge(repo: &TestRepo, args: &[&str], branch: &str) {
    assert_success(&repo.leeward(args));
    repo.git(&["merge", "-q", "--no-ff", "--no-edit", branch]);
}

fn assert_success(run: &Run) {
    assert_eq!(run.code, 0, "{}\n{}", run.stdout, run.stderr);
}

/// Builds a revision and returns `spec.backup` of the cluster.
fn backup_spec(repo: &TestRepo, revision: &str) -> Value {
    let objects = build_root(repo, revision, ROOT);
    objects["PerconaXtraDBCluster pxc-a/cluster1"]["spec"]["backup"].clone()
}

/// Returns the name and storage of each schedule.
fn schedules(backup_spec: &Value) -> Vec<(String, String)> {
    let text = |schedule: &Value, field: &str| schedule[field].as_str().unwrap().to_owned();
    let all = backup_spec["schedule"].as_array().unwrap().iter();
    all.map(|schedule| (text(schedule, "name"), text(schedule, "storageName")))
        .collect()
}

fn schedule_names(backup_spec: &Value) -> Vec<String> {
    schedules(backup_spec)
        .into_iter()
        .map(|(name, _)| name)
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn resume_waits_for_the_merge_of_protect_and_then_only_enables_binlogs() {
    let repo = repo_with_third_target();
    assert_success(&repo.leeward(&FAILOVER));

    let resume_before_merge = repo.leeward(
        &[
            &RESUME[..],
            &["--storage", "minio-a", "--incident", "minio-a-1122"],
        ]
        .concat(),
    );

    assert_eq!(resume_before_merge.code, REFUSED);
    assert!(
        resume_before_merge
            .stderr
            .contains("stage protect of incident `minio-a-1122` is not merged yet"),
        "{}",
        resume_before_merge.stderr
    );

    repo.git(&["merge", "-q", "--no-ff", "--no-edit", PROTECT_BRANCH]);
    let before = backup_spec(&repo, "main");
    assert_success(&repo.leeward(&RESUME));
    let after = backup_spec(&repo, "leeward/minio-a-1122/resume");
    assert_eq!(after["pitr"]["enabled"], json!(true));
    assert_eq!(after["pitr"]["storageName"], json!("minio-b-binlogs"));
    assert_eq!(
        (&before["schedule"], &before["storages"]),
        (&after["schedule"], &after["storages"])
    );

    let paths = repo.git(&["diff", "--name-only", "main", "leeward/minio-a-1122/resume"]);
    assert!(
        paths
            .lines()
            .all(|path| path.starts_with("clusters/prod-a/pxc/recovery/minio-a-1122/")),
        "{paths}"
    );

    // Proposing the same stage again changes nothing.
    let rerun = repo.leeward(&RESUME);
    assert!(
        rerun.stdout.contains("already proposed: "),
        "{}",
        rerun.stdout
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_second_failover_renames_from_the_original_schedules_and_can_be_undone() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    propose_and_merge(&repo, &RESUME, "leeward/minio-a-1122/resume");

    let after_first_incident = backup_spec(&repo, "main");
    propose_and_merge(&repo, &SECOND_FAILOVER, "leeward/b-1125/protect");

    let after = backup_spec(&repo, "main");
    let names = schedule_names(&after);
    assert_eq!(names, ["daily-b-1125", "weekly-b-1125", "monthly"]);
    assert!(
        schedules(&after)[..2]
            .iter()
            .all(|(_, storage)| storage.starts_with("minio-c")),
        "{after}"
    );
    assert_eq!(after["pitr"]["enabled"], json!(false));
    assert_eq!(after["pitr"]["storageName"], json!("minio-c-binlogs"));

    let incident_file = repo.show("main", "clusters/prod-a/pxc/recovery/b-1125/incident.yaml");
    assert!(
        incident_file.contains("was: \"daily\"")
            && incident_file.contains("storage_was: \"minio-b-daily\""),
        "{incident_file}"
    );

    assert_success(&repo.leeward(&[&RESUME[..], &["--incident", "b-1125"]].concat()));
    assert_eq!(
        backup_spec(&repo, "leeward/b-1125/resume")["pitr"]["enabled"],
        json!(true)
    );

    // Removing the second overlay restores the state after the first incident.
    remove_overlays(&repo, &["b-1125"]);
    assert_eq!(backup_spec(&repo, "HEAD"), after_first_incident);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failover_before_binlogs_were_resumed_resumes_them_at_its_own_target() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    propose_and_merge(&repo, &SECOND_FAILOVER, "leeward/b-1125/protect");

    let after = backup_spec(&repo, "main");
    assert_eq!(after["pitr"]["enabled"], json!(false));
    assert_eq!(after["pitr"]["storageName"], json!("minio-c-binlogs"));

    assert_success(&repo.leeward(&[&RESUME[..], &["--incident", "b-1125"]].concat()));
    let resumed = backup_spec(&repo, "leeward/b-1125/resume");
    assert_eq!(
        (&resumed["pitr"]["enabled"], &resumed["pitr"]["storageName"]),
        (&json!(true), &json!("minio-c-binlogs"))
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_branch_is_rendered_again_when_the_base_changes_its_input() {
    let repo = repo_with_third_target();
    assert_success(&repo.leeward(&FAILOVER));
    let old_tip = repo.git(&["rev-parse", PROTECT_BRANCH]);

    repo.replace(
        KUSTOMIZATION,
        "resources:\n",
        "# Ours since March.\nresources:\n",
    );
    let hourly = "    schedule:\n    - name: hourly\n      schedule: 7 * * * *\n      storageName: minio-a\n      keep: 3\n";
    repo.replace("base/pxc/cluster.yaml", "    schedule:\n", hourly);
    repo.commit("an hourly schedule");

    assert_success(&repo.leeward(&FAILOVER));
    // The new tip builds on both the old tip and `main`. Otherwise these commands fail.
    repo.git(&["merge-base", "--is-ancestor", &old_tip, PROTECT_BRANCH]);
    repo.git(&["merge-base", "--is-ancestor", "main", PROTECT_BRANCH]);
    assert!(
        repo.show(PROTECT_BRANCH, KUSTOMIZATION)
            .contains("# Ours since March.\n")
    );

    let names = schedule_names(&backup_spec(&repo, PROTECT_BRANCH));
    assert_eq!(
        names,
        [
            "hourly-minio-a-1122",
            "daily-minio-a-1122",
            "weekly-minio-a-1122",
            "monthly"
        ]
    );

    let tip = repo.git(&["rev-parse", PROTECT_BRANCH]);
    assert!(
        repo.leeward(&FAILOVER)
            .stdout
            .contains("already proposed: ")
    );
    assert_eq!(repo.git(&["rev-parse", PROTECT_BRANCH]), tip);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn repairs_an_overlay_that_was_edited_after_the_merge() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    let expected = backup_spec(&repo, "main");
    let patch = "clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml";
    repo.replace(patch, "minio.b.example", "minio.x.example");
    repo.commit("somebody tries something");

    let run = repo.leeward(&FAILOVER);
    assert_success(&run);
    assert!(run.stdout.contains("committed "), "{}", run.stdout);
    assert_eq!(backup_spec(&repo, PROTECT_BRANCH), expected);
    assert_eq!(
        repo.git(&["diff", "--name-only", "main", PROTECT_BRANCH]),
        patch
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_cannot_change_while_another_builds_on_it() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    propose_and_merge(&repo, &SECOND_FAILOVER, "leeward/b-1125/protect");
    let before = repo.git(&["for-each-ref"]);

    let run = repo.leeward(&[&RESUME[..], &["--incident", "minio-a-1122"]].concat());
    assert_eq!(run.code, REFUSED, "{}", run.stdout);
    assert!(
        run.stderr
            .contains("incident `b-1125` builds on incident `minio-a-1122`"),
        "{}",
        run.stderr
    );
    assert!(
        run.stderr.contains("hint: --incident b-1125"),
        "{}",
        run.stderr
    );
    assert_eq!(repo.git(&["for-each-ref"]), before);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn clusters_with_the_same_name_get_separate_overlay_folders() {
    let repo = repo_with_third_target();
    let cluster = repo.read("base/pxc/cluster.yaml");
    for namespace in ["one", "two"] {
        let metadata = format!("  name: cluster1\n  namespace: {namespace}\n");
        repo.write(
            &format!("both/{namespace}.yaml"),
            &cluster.replacen("  name: cluster1\n", &metadata, 1),
        );
    }

    repo.write(
        "both/kustomization.yaml",
        "resources: [one.yaml, two.yaml]\n",
    );
    repo.commit("two of a name");

    let names = [
        "--cluster",
        "both:one/cluster1",
        "--cluster",
        "both:two/cluster1",
    ];
    let run = repo.leeward(
        &[
            &["propose", "--storage", "minio-a", "--to", "nas"][..],
            &names,
        ]
        .concat(),
    );

    assert_success(&run);
    for namespace in ["one", "two"] {
        let incident_file = repo.show(
            PROTECT_BRANCH,
            &format!("both/recovery/minio-a-1122/{namespace}.cluster1/incident.yaml"),
        );
        assert!(
            incident_file.contains(&format!("namespace: \"{namespace}\"")),
            "{incident_file}"
        );
    }
}

/// Merges failovers from two different storages of one cluster. Also returns `spec.backup` from
/// before both.
fn merge_two_incidents() -> (TestRepo, Value) {
    let repo = repo_with_third_target();
    let before = backup_spec(&repo, "main");
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    let second = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "archive",
        "--to",
        "minio-c",
    ];

    propose_and_merge(&repo, &second, "leeward/archive-1122/protect");
    (repo, before)
}

/// Removes the overlay of each incident in a commit of its own, and checks that each commit builds.
fn remove_overlays(repo: &TestRepo, incidents: &[&str]) {
    for incident in incidents {
        let file = repo.path().join(KUSTOMIZATION);
        let bytes = std::fs::read(&file).unwrap();
        std::fs::write(
            &file,
            remove_item(&bytes, &format!("recovery/{incident}"))
                .unwrap()
                .unwrap(),
        )
        .unwrap();

        std::fs::remove_dir_all(repo.path().join(ROOT).join("recovery").join(incident)).unwrap();
        repo.commit("Remove an overlay");
        // This panics if the commit does not build.
        backup_spec(repo, "HEAD");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_overlays_can_be_removed_in_either_order() {
    for order in [
        ["minio-a-1122", "archive-1122"],
        ["archive-1122", "minio-a-1122"],
    ] {
        let (repo, before) = merge_two_incidents();
        let before_both_merges = repo.rev_parse("main~2");
        remove_overlays(&repo, &order);
        assert_eq!(backup_spec(&repo, "HEAD"), before);
        assert_eq!(
            repo.git(&["diff", "--name-only", &before_both_merges, "HEAD"]),
            ""
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn failback_of_one_incident_leaves_the_other_in_effect() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    let archive = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "archive",
        "--to",
        "minio-c",
    ];

    let later = repo.leeward_with_env(&archive, &[("LEEWARD_NOW", "2026-11-22T11:00:00Z")]);
    assert_success(&later);
    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "--no-edit",
        "leeward/archive-1122/protect",
    ]);

    let failback = [
        "--stage",
        "failback",
        "--confirmed-backup",
        "cron-full-1",
        "--incident",
        "minio-a-1122",
    ];

    propose_and_merge(
        &repo,
        &[&["propose"][..], &failback].concat(),
        "leeward/minio-a-1122/failback",
    );

    let names = schedule_names(&backup_spec(&repo, "main"));
    assert_eq!(names, ["daily", "weekly", "monthly-archive-1122"]);
    let status = repo.leeward(&["status", "--details"]).stdout;
    assert!(!status.contains("without effect"), "{status}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn resuming_the_first_of_two_incidents_keeps_the_overlay_order() {
    let (repo, _) = merge_two_incidents();
    let kustomization = repo.show("main", KUSTOMIZATION);
    assert_success(&repo.leeward(&[&RESUME[..], &["--incident", "minio-a-1122"]].concat()));
    assert_eq!(
        repo.show("leeward/minio-a-1122/resume", KUSTOMIZATION),
        kustomization
    );
    assert_eq!(
        backup_spec(&repo, "leeward/minio-a-1122/resume")["pitr"]["enabled"],
        json!(true)
    );
    assert!(
        repo.leeward(&FAILOVER)
            .stdout
            .contains("in the base already: ")
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_storage_that_failed_before_needs_a_confirmed_backup() {
    let repo = repo_with_third_target();
    propose_and_merge(&repo, &FAILOVER, PROTECT_BRANCH);
    let command = [
        "propose",
        "--all",
        "--storage",
        "minio-b-daily",
        "--incident",
        "back",
    ];

    // The endpoint that failed first, under another name.
    let inline_target = [
        "--to",
        "again",
        "--endpoint",
        "https://minio.a.example:9000",
        "--bucket",
        "pxc-a",
        "--credentials-secret",
        "k",
    ];

    for target in [&["--to", "minio-a"][..], &inline_target] {
        let run = repo.leeward(&[&command[..], target].concat());
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.stderr.contains("is refused: target-failed-before: "),
            "{run:?}"
        );
        assert!(
            run.error_text()
                .ends_with("hint: --confirmed-backup NAME\n"),
            "{run:?}"
        );
    }

    let run = repo.leeward(
        &[
            &command[..],
            &[
                "--to",
                "minio-a",
                "--confirmed-backup",
                "on-demand-1",
                "--details",
            ],
        ]
        .concat(),
    );

    assert_success(&run);
    assert!(run.stdout.contains("target-return-not-checked"), "{run:?}");
}
