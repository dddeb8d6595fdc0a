//! Running `propose` again for an open incident, also after users changed its branch or the base;
//! and signed commits.
//!
//! `FAILOVER` proposes to move the backups of `pxc-a/cluster1` from the storage `minio-a` to the
//! target `minio-b`. The base is `main`. A branch is named `leeward/INCIDENT/STAGE`, and the
//! incident id ends with the month and day.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

/// The branch that [`FAILOVER`] creates.
const BRANCH: &str = "leeward/minio-a-1122/protect";

/// Returns the example repository with [`FAILOVER`] proposed but not merged.
fn repo_with_proposal() -> TestRepo {
    let repo = TestRepo::gitops();
    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    repo
}

/// Runs leeward two days later, when a new incident would get another id. The details name the
/// continued incident.
fn run_later(repo: &TestRepo, args: &[&str]) -> Run {
    repo.leeward_with_env(
        args,
        &[
            ("LEEWARD_NOW", "2026-11-24T10:00:00Z"),
            ("LEEWARD_DETAILS", "1"),
        ],
    )
}

/// Asserts that a run continued the existing incident instead of opening a new one.
#[track_caller]
fn assert_continued(run: &Run) {
    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("incident-continued: incident `minio-a-1122`, opened 2026-11-22T10:00:00Z"),
        "{run:?}"
    );
}

#[test]
fn repeating_a_proposal_adds_no_commit() {
    let repo = TestRepo::gitops();

    let first = repo.leeward(&FAILOVER);
    first.assert_clean_exit();
    let tip = repo.rev_parse(BRANCH);
    assert!(
        first
            .stdout
            .contains(&format!("committed {} on {BRANCH}\n", &tip[..7]))
    );

    let second = run_later(&repo, &FAILOVER);
    assert!(
        second
            .stdout
            .contains(&format!("already proposed: {} on {BRANCH}\n", &tip[..7]))
    );
    assert_eq!(repo.rev_parse(BRANCH), tip);
}

#[test]
fn continues_a_merged_incident() {
    let repo = repo_with_proposal();
    repo.fast_forward(BRANCH);
    repo.git(&["branch", "-q", "-D", BRANCH]);

    let run = run_later(&repo, &FAILOVER);
    assert_continued(&run);
    assert!(run.stdout.contains("in the base already: "), "{run:?}");

    let resume = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--stage",
        "resume",
        "--confirmed-backup",
        "manual-1",
    ];

    let run = run_later(&repo, &resume);
    assert_continued(&run);
    let branch = "leeward/minio-a-1122/resume";
    let incident = repo.show(
        branch,
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
    );

    assert!(
        incident.contains("stage: \"resume\"")
            && incident.contains("confirmed_backup: \"manual-1\""),
        "{incident}"
    );
    assert!(
        incident.contains("opened_at: \"2026-11-22T10:00:00Z\""),
        "{incident}"
    );
}

#[test]
fn continues_an_incident_of_a_remote_branch() {
    let repo = repo_with_proposal();
    let clone = TestRepo::empty();
    clone.git(&["remote", "add", "origin", repo.path().to_str().unwrap()]);
    clone.git(&["fetch", "-q", "origin"]);
    clone.git(&["checkout", "-q", "main"]);

    let run = run_later(&clone, &FAILOVER);
    assert_continued(&run);
    let tip = repo.rev_parse(BRANCH);
    assert!(
        run.stdout.starts_with(&format!(
            "already proposed: {} on origin/{BRANCH}\n",
            &tip[..7]
        )),
        "{run:?}"
    );

    // A changed proposal becomes a commit on top of the remote branch.
    let run = run_later(&clone, &failover_with(&["--retention", "3"]));
    assert_continued(&run);
    assert_eq!(clone.rev_parse(&format!("{BRANCH}^")), tip);
}

#[test]
fn numbers_an_incident_whose_id_is_taken() {
    let repo = repo_with_proposal();
    let run = repo.leeward(&[
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "nas",
    ]);

    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("warning   incident-open: incident `minio-a-1122` (failover) is open"),
        "{run:?}"
    );
    assert!(
        run.stdout.contains(" on leeward/minio-a-1122-2/protect\n"),
        "{run:?}"
    );
}

#[test]
fn a_second_failure_after_failback_opens_a_new_incident() {
    let repo = repo_with_proposal();
    repo.fast_forward(BRANCH);
    let failback = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "failback",
        "--confirmed-backup",
        "manual-1",
    ];

    repo.leeward(&failback).success();
    repo.fast_forward("leeward/minio-a-1122/failback");

    let run = run_later(&repo, &FAILOVER);
    run.assert_clean_exit();
    assert!(
        run.stdout.contains(" on leeward/minio-a-1124/protect\n"),
        "{run:?}"
    );

    repo.fast_forward("leeward/minio-a-1124/protect");
    let status = run_later(&repo, &["status"]).stdout;
    assert!(
        status.contains("failback, superseded") && !status.contains("--stage failback"),
        "{status}"
    );
}

#[test]
fn the_storage_flag_accepts_the_name_of_a_target() {
    let repo = repo_with_proposal();
    repo.fast_forward(BRANCH);
    let run = run_later(
        &repo,
        &[
            "plan",
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            "minio-b",
            "--to",
            "nas",
        ],
    );

    run.assert_clean_exit();
    assert!(
        run.stdout.starts_with(
            "Divert backups of pxc-a/cluster1 from minio-b-daily to nas (volumes) (stage protect)\n"
        ),
        "{run:?}"
    );
}

#[test]
fn a_second_cluster_can_resume_only_after_the_first_is_merged() {
    let repo = TestRepo::gitops();
    repo.leeward(&["propose", "--storage", "minio-a"]).success();
    repo.fast_forward(BRANCH);
    let resume = |cluster: &str| {
        let flags = [
            "--incident",
            "minio-a-1122",
            "--stage",
            "resume",
            "--confirmed-backup",
            "manual-1",
        ];
        repo.leeward(&[&["propose", "--cluster", cluster], &flags[..]].concat())
    };

    resume("pxc-a/cluster1").success();
    let refused = resume("pxc-b/cluster1");
    assert!(
        refused.code == REFUSED
            && refused
                .stderr
                .ends_with("hint: leeward status --incident minio-a-1122\n"),
        "{refused:?}"
    );

    repo.fast_forward("leeward/minio-a-1122/resume");
    resume("pxc-b/cluster1").success();
}

#[test]
fn an_overlay_that_no_longer_fits_the_manifests_is_rendered_again() {
    let repo = repo_with_proposal();
    repo.fast_forward(BRANCH);
    // The overlay patches schedules by index, so a new first schedule breaks the build.
    let hourly =
        "    schedule:\n    - {name: hourly, schedule: \"0 * * * *\", storageName: archive}\n";
    repo.replace("base/pxc/cluster.yaml", "    schedule:\n", hourly);
    repo.commit("another schedule");
    assert_eq!(
        repo.leeward(&["build", "clusters/prod-a/pxc"]).code,
        REFUSED
    );

    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("root-unbuildable: `clusters/prod-a/pxc` does not build since"),
        "{run:?}"
    );

    repo.fast_forward(BRANCH);
    let built = repo.leeward(&["build", "clusters/prod-a/pxc"]).stdout;
    assert!(
        built.contains("- name: hourly\n") && built.contains("- name: daily-minio-a-1122\n"),
        "{built}"
    );
}

#[test]
fn refuses_an_id_of_another_action() {
    let args = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "nas",
        "--incident",
        "minio-a-1122",
    ];

    repo_with_proposal().assert_refuses(
        &[&args[..], &["--action", "buffer"]].concat(),
        REFUSED,
        "error: incident `minio-a-1122` is a failover, not a buffer\nhint: leave out --incident\n",
    );
}

#[test]
fn keeps_user_commits_on_the_branch_unless_they_edit_the_overlay() {
    let repo = repo_with_proposal();
    repo.git(&["switch", "-q", BRANCH]);
    repo.write("docs/incident.md", "who was called\n");
    let tip = repo.commit("notes");
    repo.git(&["switch", "-q", "main"]);

    let run = run_later(&repo, &FAILOVER);
    assert_continued(&run);
    assert_eq!(repo.rev_parse(BRANCH), tip);

    let run = run_later(&repo, &failover_with(&["--retention", "3"]));
    assert_continued(&run);
    assert_eq!(repo.rev_parse(&format!("{BRANCH}^")), tip);
    assert_eq!(repo.show(BRANCH, "docs/incident.md"), "who was called\n");

    // A manual edit of a file that leeward generates blocks further updates.
    repo.git(&["switch", "-q", BRANCH]);
    let overlay_file = "clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml";
    repo.append(overlay_file, "# by hand\n");
    let manual_commit = repo.commit("by hand");
    repo.git(&["switch", "-q", "main"]);

    let run = run_later(&repo, &FAILOVER);
    assert_eq!(
        (run.code, repo.rev_parse(BRANCH)),
        (REFUSED, manual_commit.clone()),
        "{run:?}"
    );
    assert!(run.stderr.contains(&manual_commit[..7]), "{run:?}");
}

#[test]
fn an_edited_branch_counts_as_proposed_only_if_it_still_matches_the_plan() {
    let repo = repo_with_proposal();
    repo.git(&["switch", "-q", BRANCH]);
    // Users may add objects that the recovery needs.
    let config_map = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: who-to-call}\n";
    repo.write("base/pxc/more.yaml", config_map);
    repo.replace(
        "base/pxc/kustomization.yaml",
        "resources:\n",
        "resources:\n- more.yaml\n",
    );
    let harmless_commit = repo.commit("more");
    repo.git(&["switch", "-q", "main"]);

    let run = repo.leeward(&FAILOVER);
    assert!(
        run.stdout.starts_with(&format!(
            "already proposed: {} on {BRANCH}\n",
            &harmless_commit[..7]
        )),
        "{run:?}"
    );

    // A change to the backup settings no longer matches the plan.
    repo.git(&["switch", "-q", BRANCH]);
    repo.replace(
        "base/pxc/cluster.yaml",
        "schedule: 0 0 * * *\n",
        "schedule: 0 1 * * *\n",
    );
    let tip = repo.commit("another hour");
    repo.git(&["switch", "-q", "main"]);

    let run = repo.leeward(&FAILOVER);
    assert_eq!(
        (run.code, run.stdout.as_str(), repo.rev_parse(BRANCH)),
        (REFUSED, "", tip.clone()),
        "{run:?}"
    );

    let base = repo.rev_parse("main");
    assert!(
        run.stderr
            .contains("differs from the plan at `/spec/backup/schedule/"),
        "{run:?}"
    );
    assert!(
        run.stderr
            .ends_with(&format!("\nhint: git log {}..{}\n", &base[..7], &tip[..7])),
        "{run:?}"
    );
}

#[test]
fn merges_the_base_only_if_it_changed_a_proposed_file() {
    let repo = repo_with_proposal();
    let first_proposal = repo.rev_parse(BRANCH);
    repo.write("docs/README.md", "unrelated\n");
    repo.commit("unrelated");

    let run = repo.leeward(&FAILOVER);
    assert!(run.stdout.contains("already proposed: "), "{run:?}");
    assert_eq!(repo.rev_parse(BRANCH), first_proposal);

    let file = "clusters/prod-a/pxc/kustomization.yaml";
    repo.write(
        file,
        &repo
            .read(file)
            .replace("kind: Kustomization\n", "kind: Kustomization\n# ours\n"),
    );
    let base = repo.commit("related");

    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    // The tip is a merge commit, whose parents are the first proposal and the new base.
    assert_eq!(
        repo.git(&["log", "-1", "--format=%P", BRANCH]),
        format!("{first_proposal} {base}")
    );

    let merged = repo.show(BRANCH, file);
    assert!(
        merged.contains("# ours") && merged.contains("recovery/minio-a-1122"),
        "{merged}"
    );
}

#[test]
fn signs_according_to_the_git_config_unless_a_flag_overrides_it() {
    let repo = TestRepo::gitops();
    let key = repo.temp_dir().join("key");
    let keygen = Run::from_command(
        repo.command("ssh-keygen")
            .args(["-q", "-t", "ed25519", "-N", "", "-f"])
            .arg(&key),
    );

    assert_eq!(keygen.code, 0, "{keygen:?}");
    for (name, value) in [
        ("gpg.format", "ssh"),
        ("user.signingkey", key.to_str().unwrap()),
        ("commit.gpgsign", "true"),
    ] {
        repo.git(&["config", name, value]);
    }

    let signs_with = |incident: &str, flags: &[&str]| {
        repo.leeward(&[&failover_with(&["--incident", incident])[..], flags].concat())
            .assert_clean_exit();
        repo.git(&["cat-file", "commit", &format!("leeward/{incident}/protect")])
            .contains("-----BEGIN SSH SIGNATURE-----")
    };
    // Each call needs its own incident id, so that it creates a new commit.
    assert!(signs_with("configured", &[]));
    assert!(!signs_with("never", &["--no-sign"]));

    repo.git(&["config", "commit.gpgsign", "false"]);
    assert!(!signs_with("unset", &[]));
    assert!(signs_with("always", &["--sign"]));
}

#[test]
fn another_reason_for_a_merged_stage_proposes_nothing() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --all --storage old --reason first");
    let references = sites.repo.git(&["show-ref"]);

    let again = ["propose", "--all", "--storage", "old", "--reason", "second"];
    sites.repo.leeward(&again).success();

    assert_eq!(sites.repo.git(&["show-ref"]), references);
}
