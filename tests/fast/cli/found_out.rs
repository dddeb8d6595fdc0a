//! What a run finds out by itself, what it asks a person, and what `leeward` says without a verb.

use std::process::Command;

use serde_json::Value;

use crate::support::repo::{Run, World};

/// The program.
const PROGRAM: &str = env!("CARGO_BIN_EXE_leeward");
/// A second S3 target.
const MINIO_C: &str =
    "  minio-c: {type: s3, endpoint: 'https://minio.c.example', bucket: dr, credentialsSecret: minio-c-credentials}\n";

/// Returns the JSON answer of a run, which has to work.
#[track_caller]
fn answer(world: &World, words: &[&str]) -> Value {
    let run = world.leeward(&[words, &["--format", "json"]].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    serde_json::from_str(&run.stdout).unwrap()
}

/// Returns storage, target and clusters of a plan, and the files that it changes.
fn moved(plan: &Value) -> (&Value, &Value, Vec<&Value>, &Value) {
    let clusters = plan["clusters"].as_array().unwrap().iter().map(|cluster| &cluster["cluster"]).collect();
    (&plan["storage"], &plan["target"], clusters, &plan["files"])
}

#[test]
fn a_plan_needs_no_flag_if_git_has_one_answer() {
    let world = World::gitops();
    let typed = answer(&world, &["plan", "--all", "--storage", "minio-a", "--to", "minio-b"]);
    let short = answer(&world, &["plan", "--storage", "minio-a"]);
    assert_eq!(moved(&short), moved(&typed));
    assert_eq!(short["next"], "leeward propose --storage minio-a");
    std::fs::write(world.top().join("diagnosis.json"), include_str!("../../fixtures/released/diagnosis.json")).unwrap();
    assert_eq!(moved(&answer(&world, &["plan", "--diagnosis", "../diagnosis.json"])), moved(&typed));
    // Without the monthly backups on `archive`, the clusters use one endpoint.
    world.replace("base/pxc/cluster.yaml", "storageName: archive", "storageName: minio-a");
    world.commit("one storage");
    let alone = answer(&world, &["plan"]);
    assert_eq!(moved(&alone).0, "minio-a");
    assert_eq!(alone["next"], "leeward propose");
    assert_eq!(moved(&answer(&world, &["propose"])), moved(&alone));
}

#[test]
fn one_error_names_everything_that_is_missing() {
    let world = World::gitops();
    world.write("leeward.yaml", &(world.read("leeward.yaml") + MINIO_C));
    world.commit("a second target");
    let text = "error: `--storage` is missing: backups go to `minio-a`, `archive`; `--to` is missing: `leeward.yaml` has the \
                targets `minio-b`, `minio-c`, `nas`\nhint: leeward plan --reason disk --storage minio-a --to minio-b\n";
    world.refuses(&["plan", "--reason", "disk"], 2, text);
    // An example must not commit anything.
    world.refuses(&["propose", "--reason", "disk"], 2, text);
}

#[test]
fn a_person_at_a_terminal_picks() {
    let world = World::gitops();
    world.write("leeward.yaml", &(world.read("leeward.yaml") + MINIO_C));
    world.commit("a second target");
    let typed = |flags: &str, answers: &str| {
        let line = format!("printf '{answers}' | script -qec '{PROGRAM} plan {flags}' /dev/null");
        Run::of(
            world
                .command("sh")
                .current_dir(world.repo())
                .args(["-c", &line])
                .env("LEEWARD_NOW", crate::support::repo::NOW),
        )
    };
    let run = typed("", "7\\n1\\nminio-c\\n");
    assert!(run.stdout.contains("Which storage failed?") && run.stdout.contains("  1  minio-a  "), "{run:?}");
    assert!(run.stdout.contains("leeward propose --storage minio-a --to minio-c"), "{run:?}");
    let run = typed("--format json", "1\\n1\\n");
    assert!(!run.stdout.contains("Which storage") && run.stdout.contains("\"kind\": \"Failure\""), "{run:?}");
}

#[test]
fn a_plan_uses_a_config_that_is_not_committed() {
    let world = World::gitops();
    let to_c = ["--storage", "minio-a", "--to", "minio-c"];
    world.write("leeward.yaml", &(world.read("leeward.yaml") + MINIO_C));
    let plan = answer(&world, &[&["plan"][..], &to_c].concat());
    assert_eq!(plan["findings"][0]["id"], "config-uncommitted");
    assert_eq!(plan["next"], "leeward propose --config leeward.yaml --storage minio-a --to minio-c");
    assert_eq!(world.leeward(&[&["propose"][..], &to_c].concat()).code, 3);
    assert_eq!(world.leeward(&[&["plan", "--base", "main"][..], &to_c].concat()).code, 3);
    world.commit("a second target");
    let plan = answer(&world, &[&["plan"][..], &to_c].concat());
    assert_eq!(plan["next"], "leeward propose --storage minio-a --to minio-c");
}

#[test]
fn a_buffer_needs_a_size_and_keeps_its_name() {
    let world = World::gitops();
    let buffer = ["plan", "--storage", "minio-a", "--action", "buffer"];
    assert_eq!(answer(&world, &buffer)["target"], "nas");
    let config = world.read("leeward.yaml");
    world.write("leeward.yaml", config.split_once("  nas:").unwrap().0);
    world.commit("no volumes");
    let text = "error: `--size` is missing: the size of one volume, which has to hold one backup\n\
                hint: leeward plan --storage minio-a --action buffer --size 200Gi\n";
    world.refuses(&buffer, 2, text);
    let sized = |size: &'static str| [&buffer[..], &["--size", size]].concat();
    assert_eq!(answer(&world, &sized("1Gi"))["target"], "buffer");
    // Release 0.1.0 called it so.
    let open = ["propose", "--storage", "minio-a", "--size", "1Gi", "--to", "secondary"];
    assert_eq!(answer(&world, &open)["target"], "secondary");
    assert_eq!(answer(&world, &sized("2Gi"))["target"], "secondary");
}

#[test]
fn a_merged_incident_hides_no_other_outage() {
    let world = World::gitops();
    answer(&world, &["propose", "--storage", "minio-a", "--action", "buffer"]);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    let plan = answer(&world, &["plan"]);
    let is_assumed = |finding: &&Value| finding["id"] == "storage-assumed" && finding["hint"] == "--storage nas";
    assert_eq!(plan["findings"].as_array().unwrap().iter().filter(is_assumed).count(), 1, "{plan}");
    // Backups that wait on volumes move on to S3.
    let text = "error: `--storage` is missing: backups go to `nas`, `archive`\n\
                hint: leeward plan --to minio-b --storage nas\n";
    world.refuses(&["plan", "--to", "minio-b"], 2, text);
}

#[test]
fn leeward_alone_says_where_things_stand() {
    let world = World::gitops();
    let run = world.leeward(&[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let text = "No open incident. 2 clusters back up to `minio-a`, `archive`.\nDo backups fail? Find the cause:\n  \
                leeward diagnose --cluster pxc-a/cluster1\n  leeward diagnose FILE\n";
    assert_eq!(run.stdout, text);
    let bare = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: bare}\nspec: {}\n";
    world.write("clusters/prod-a/pxc/bare.yaml", bare);
    world.write(
        "clusters/prod-a/pxc/kustomization.yaml",
        &(world.read("clusters/prod-a/pxc/kustomization.yaml") + "  - bare.yaml\n"),
    );
    world.commit("a cluster without backups");
    assert_eq!(world.leeward(&[]).stdout, text);
    assert_eq!(world.leeward(&["--format", "json"]), world.leeward(&["status", "--format", "json"]));
    assert_eq!(world.leeward(&["propose", "--storage", "minio-a"]).code, 0);
    assert_eq!(world.leeward(&["--details"]), world.leeward(&["status", "--details"]));
    let empty = World::empty().leeward(&[]);
    assert!(empty.code == 0 && empty.stdout.starts_with("not read: "), "{empty:?}");
    let broken = World::gitops();
    broken.write("clusters/prod-b/pxc/kustomization.yaml", "resources: [../../../base/pxc\n");
    broken.commit("a typing mistake");
    let run = broken.leeward(&[]);
    assert!(run.stdout.starts_with("No open incident. 1 cluster backs up to"), "{run:?}");
    assert!(run.code == 0 && run.stdout.contains("\nnot read: `clusters/prod-b/pxc` is left out: "), "{run:?}");
    let outside = Run::of(Command::new(PROGRAM).env_clear().current_dir(world.top()));
    assert!(outside.code == 2 && outside.stderr.contains("Usage: leeward"), "{outside:?}");
}
