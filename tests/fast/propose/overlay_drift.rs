//! Edits that take the effect from an overlay, or add something beside it. kustomize judges each result.

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::kubernetes::static_api::{backups, path, server};
use crate::support::repo::{World, build, has_program};

const MANIFEST: &str = "base/cluster.yaml";
const KUSTOMIZATION: &str = "eu/kustomization.yaml";
const PROPOSE: &str = "leeward propose --cluster eu:db/orders";
const RESUME: &str = "--stage resume --confirmed-backup full-1";

const CLUSTER: &str = "\
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: orders
  namespace: db
spec:
  crVersion: 1.19.0
  backup:
    storages:
      home:
        type: s3
        s3: {bucket: full, region: eu-1, endpointUrl: 'https://home.example', credentialsSecret: home-keys}
      logs:
        type: s3
        s3: {bucket: logs, region: eu-1, endpointUrl: 'https://home.example', credentialsSecret: home-keys}
    pitr: {enabled: true, storageName: logs}
    schedule:
    - {name: nightly, schedule: 0 1 * * *, keep: 5, storageName: home}
";

/// Returns two sites on one base, with a resumed failover of `eu`. Reports the skip if kustomize is not installed.
fn resume_failover(activation: &str) -> Option<World> {
    if !has_program("overlay_drift") {
        return None;
    }

    let world = World::empty();
    world.write(MANIFEST, CLUSTER);
    world.write("base/kustomization.yaml", "resources:\n- cluster.yaml\n");
    for site in ["eu", "us"] {
        world.write(&format!("{site}/kustomization.yaml"), "resources:\n- ../base\n");
    }

    let mut config = json!({"version": 1});
    for name in ["b", "c", "d"] {
        config["targets"][name] = json!({
            "type": "s3", "endpoint": format!("https://{name}.example"), "bucket": "backups", "region": "eu-1",
            "credentialsSecret": name,
        });
    }
    world.write("leeward.yaml", &serde_yaml::to_string(&config).unwrap());
    world.commit("first");

    merge(&world, &format!("{PROPOSE} --storage home --to b --incident outage --activation {activation}"));
    merge(&world, &format!("{PROPOSE} {RESUME} --activation {activation}"));
    Some(world)
}

/// Runs a command, merges its branch, and returns its output.
#[track_caller]
fn merge(world: &World, command: &str) -> String {
    let run = world.leeward(&command.split(' ').skip(1).collect::<Vec<_>>());
    assert_eq!(run.code, 0, "{command}: {run:?}");

    for branch in world.git(&["for-each-ref", "--format=%(refname:short)", "refs/heads/leeward"]).lines() {
        world.git(&["merge", "-q", "--ff-only", branch]);
        world.git(&["branch", "-q", "-d", branch]);
    }
    run.stdout
}

fn build_spec(world: &World, namespace: &str) -> Value {
    let text = build(&world.repo().join("eu"));
    let mut objects = serde_yaml::Deserializer::from_str(&text).map(|document| Value::deserialize(document).unwrap());
    objects.find(|object| object["metadata"]["namespace"] == namespace).unwrap()["spec"]["backup"].take()
}

fn read_status(world: &World) -> Value {
    serde_json::from_str(&world.leeward(&["status", "--format", "json"]).stdout).unwrap()
}

fn move_namespace_to_site(world: &World) {
    world.replace(MANIFEST, "  namespace: db\n", "");
    world.replace(KUSTOMIZATION, "resources:", "namespace: db\nresources:");
}

fn add_namesake(world: &World, namespace: &str) {
    world.write("eu/other.yaml", &CLUSTER.replace("namespace: db", &format!("namespace: {namespace}")));
    world.replace(KUSTOMIZATION, "- ../base\n", "- ../base\n- other.yaml\n");
}

fn add_weekly_schedule(world: &World) {
    world.write(MANIFEST, &format!("{CLUSTER}    - {{name: weekly, schedule: 0 1 * * 0, storageName: home}}\n"));
    world.commit("add a schedule");
}

#[test]
fn a_patch_survives_a_moved_namespace_and_spares_a_later_namesake() {
    for (activation, cleans_up) in [("component", false), ("append", false), ("component", true)] {
        let Some(world) = resume_failover(activation) else { return };
        let before = build_spec(&world, "db");
        if cleans_up {
            merge(&world, &format!("{PROPOSE} --stage cleanup"));
        }

        add_namesake(&world, "staging");
        assert_eq!(build_spec(&world, "staging")["pitr"]["storageName"], "logs");
        world.git(&["checkout", "-q", "."]);

        move_namespace_to_site(&world);
        world.commit("move the namespace");
        assert_eq!(build_spec(&world, "db"), before);
        let status = read_status(&world);
        assert_eq!(status["incidents"][0]["standing"].as_str(), (!cleans_up).then_some("in-base"), "{status}");
    }
}

#[test]
fn status_warns_about_a_namesake_that_the_patch_selects() {
    let Some(world) = resume_failover("component") else { return };
    add_namesake(&world, "default");
    world.commit("add a cluster");

    assert_eq!(build_spec(&world, "default"), build_spec(&world, "db"));
    assert_eq!(read_status(&world)["findings"][0]["id"], "place-shared");
}

#[test]
fn entries_with_a_plain_namespace_are_kept_and_extended() {
    let Some(world) = resume_failover("append") else { return };
    let use_plain_namespace = || {
        world.replace(KUSTOMIZATION, "(db|default)", "db");
        world.commit("use the target of an earlier release");
        world.read(KUSTOMIZATION)
    };

    let kustomization = use_plain_namespace();
    merge(&world, &format!("{PROPOSE} {RESUME} --activation append"));
    assert_eq!(world.read(KUSTOMIZATION), kustomization);

    merge(&world, &format!("{PROPOSE} --stage cleanup"));
    let kustomization = use_plain_namespace();
    for flags in ["--storage b --to c --incident second", RESUME, "--stage cleanup"] {
        merge(&world, &format!("{PROPOSE} {flags}"));
    }
    assert_eq!(world.read(KUSTOMIZATION), kustomization);
    assert_eq!(build_spec(&world, "db")["pitr"]["storageName"], "c-binlogs");
}

#[test]
fn the_next_command_repairs_an_overlay_without_effect() {
    let edits: [fn(&World); 3] = [
        |world| {
            world.replace("eu/recovery/outage/kustomization.yaml", "(db|default)", "db");
            move_namespace_to_site(world);
        },
        |world| world.write(KUSTOMIZATION, "resources:\n- ../base\n"),
        |world| {
            world.write("eu/override.yaml", CLUSTER);
            world.replace(KUSTOMIZATION, "resources:", "patches:\n- path: override.yaml\nresources:");
        },
    ];
    for edit in edits {
        let Some(world) = resume_failover("component") else { return };
        let before = build_spec(&world, "db");
        edit(&world);
        world.commit("edit");

        let status = read_status(&world);
        let next = status["incidents"][0]["next"].as_str().unwrap();
        let cleanup = world.leeward(&["plan", "--stage", "cleanup"]);
        assert!(cleanup.code == 3 && cleanup.stderr.contains(next), "{cleanup:?}");

        assert!(merge(&world, next).contains("overlay-without-effect"));
        assert_eq!(build_spec(&world, "db"), before);
        assert_eq!(read_status(&world)["incidents"][0]["standing"], "in-base");
    }
}

#[test]
fn the_repair_of_one_site_does_not_replace_that_of_another() {
    let Some(world) = resume_failover("component") else { return };
    for flags in ["--storage home --to b", RESUME] {
        merge(&world, &format!("leeward propose --cluster us:db/orders --incident outage {flags}"));
    }
    for site in ["eu", "us"] {
        world.write(&format!("{site}/kustomization.yaml"), "resources:\n- ../base\n");
    }
    world.commit("drop the entries");

    let repair = |cluster| {
        world.leeward(&["propose", "--cluster", cluster, "--stage", "resume", "--confirmed-backup", "full-1"])
    };
    assert_eq!(repair("eu:db/orders").code, 0);
    let refusal = repair("us:db/orders");
    assert!(refusal.code == 3 && refusal.stderr.contains("merge it first"), "{refusal:?}");

    world.git(&["merge", "-q", "--ff-only", "leeward/outage/resume"]);
    assert_eq!(repair("us:db/orders").code, 0);
}

#[test]
fn an_incident_with_an_emptied_patch_starts_again_at_protect() {
    let Some(world) = resume_failover("component") else { return };
    let before = build_spec(&world, "db");
    world.write("eu/recovery/outage/backup-patch.yaml", "- {op: test, path: /metadata/name, value: orders}\n");
    world.commit("empty the patch");

    let refusal = world.leeward(&["plan", "--stage", "resume"]);
    merge(&world, refusal.stderr.split_once("hint: ").unwrap().1.trim());
    merge(&world, &format!("{PROPOSE} {RESUME}"));
    assert_eq!(build_spec(&world, "db"), before);
}

#[test]
fn a_schedule_added_on_the_failed_storage_gets_a_hint_that_moves_it() {
    let Some(world) = resume_failover("component") else { return };
    add_weekly_schedule(&world);
    for args in [&["status"][..], &["plan", "--stage", "resume"], &["plan", "--stage", "cleanup"]] {
        let run = world.leeward(args);
        assert!(run.stdout.contains("schedule-left-behind"), "{run:?}");
    }

    merge(&world, read_status(&world)["findings"][0]["hint"].as_str().unwrap());
    let spec = build_spec(&world, "db");
    let storage = spec["schedule"][1]["storageName"].as_str().unwrap();
    assert_eq!(spec["storages"][storage]["s3"]["endpointUrl"], "https://b.example");
    assert_eq!(spec["pitr"], json!({"enabled": true, "storageName": "b-binlogs"}));
    assert_eq!(read_status(&world)["findings"], json!([]));
}

#[test]
fn old_binlogs_stay_for_a_backup_on_a_storage_that_is_still_in_use() {
    let Some(world) = resume_failover("component") else { return };
    world.write("leeward.yaml", &(world.read("leeward.yaml") + "clusters:\n  eu:db/orders: {context: prod-a}\n"));
    add_weekly_schedule(&world);
    let backup = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "old", "namespace": "db"},
        "spec": {"pxcCluster": "orders", "storageName": "home"},
        "status": {"state": "Succeeded"},
    });
    let cluster = serde_yaml::from_str(&build(&world.repo().join("eu"))).unwrap();
    let responses = [
        (path("db", "perconaxtradbclusterbackups", ""), backups(&[backup])),
        (path("db", "perconaxtradbclusters", "orders"), cluster),
    ];
    let kubeconfig = server(&world, responses);

    let output =
        merge(&world, &format!("{PROPOSE} --stage cleanup --context prod-a --kubeconfig {}", kubeconfig.display()));
    assert!(output.contains("backups-held") && output.contains("1 now"), "{output}");
    assert_eq!(build_spec(&world, "db")["storages"]["logs"]["s3"]["bucket"], "logs");
}

#[test]
fn a_copied_overlay_is_reported_with_both_roots() {
    let Some(world) = resume_failover("component") else { return };
    for file in world.git(&["ls-files", "eu"]).lines() {
        world.write(&file.replacen("eu", "ap", 1), &world.read(file));
    }
    world.commit("copy a site");

    let finding = read_status(&world)["findings"][0].to_string();
    assert!(finding.contains("overwrite") && finding.contains("delete `ap/recovery/outage`"), "{finding}");
    let plan = world.leeward(&["plan", "--stage", "resume", "--format", "json"]);
    assert!(plan.stdout.contains("binlogs of eu:db/orders and binlogs of ap:db/orders"), "{plan:?}");
}

#[test]
fn the_hint_for_resume_skips_a_superseded_incident() {
    let Some(world) = resume_failover("component") else { return };
    for (id, flags, year) in [("second", "--storage b --to c", 2090), ("third", "--storage c --to d", 2091)] {
        merge(&world, &format!("{PROPOSE} --incident {id} {flags}"));

        // The incidents of a test are opened within one second.
        let file = format!("eu/recovery/{id}/incident.yaml");
        let mut incident: Value = serde_yaml::from_str(&world.read(&file)).unwrap();
        incident["opened_at"] = json!(format!("{year}-01-01T00:00:00Z"));
        world.write(&file, &format!("{incident:#}\n"));
        world.commit("date the incident");
    }

    let run = world.leeward(&["plan", "--stage", "resume"]);
    assert!(run.stderr.contains("--incident third"), "{run:?}");
}
