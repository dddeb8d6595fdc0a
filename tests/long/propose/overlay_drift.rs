//! Edits that disable a merged overlay, or add clusters and schedules beside it. Each result is
//! built with the real kustomize.
//!
//! `TwoSites` has the folders `eu` and `us`. Both include the manifest of the cluster `shop/db`,
//! whose schedule `daily` uses the storage `old`. The overlay `eu/recovery/outage` patches that
//! cluster. Its target namespace is the pattern `(shop|default)`, which also matches a manifest
//! that has no namespace yet.

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::repo::kustomize_build;
use crate::support::two_sites::{CLUSTER, MANIFEST, NO_CONTEXTS, TwoSites};

const KUSTOMIZATION: &str = "eu/kustomization.yaml";
const RESUME: &str = "--stage resume --confirmed-backup full-1";

/// Creates the two sites and merges a failover of `eu` to the target `b`, including the resume
/// stage.
fn resume_failover(activation: &str) -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.add_targets(&["b", "c", "d"]);
    sites.propose_and_merge(&format!(
        "--storage old --to b --incident outage --activation {activation}"
    ));
    sites.propose_and_merge(&format!("{RESUME} --activation {activation}"));
    sites
}

/// Builds `eu` and returns `spec.backup` of the cluster in a namespace.
fn build_spec_in(sites: &TwoSites, namespace: &str) -> Value {
    let text = kustomize_build(&sites.repo.path().join("eu"));
    let mut objects = serde_yaml::Deserializer::from_str(&text)
        .map(|document| Value::deserialize(document).unwrap());
    objects
        .find(|object| object["metadata"]["namespace"] == namespace)
        .unwrap()["spec"]["backup"]
        .take()
}

fn add_cluster_with_same_name(sites: &TwoSites, namespace: &str) {
    sites.repo.write(
        "eu/other.yaml",
        &CLUSTER.replace("namespace: shop", &format!("namespace: {namespace}")),
    );
    sites.repo.replace(
        KUSTOMIZATION,
        "  - ../base\n",
        "  - ../base\n  - other.yaml\n",
    );
}

fn add_weekly_schedule(sites: &TwoSites) {
    sites.repo.write(
        MANIFEST,
        &format!("{CLUSTER}    - {{name: weekly, schedule: 0 1 * * 0, storageName: old}}\n"),
    );
    sites.repo.commit("add a schedule");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_patch_survives_a_moved_namespace_and_ignores_a_new_cluster_with_the_same_name() {
    for (activation, cleans_up) in [("component", false), ("append", false), ("component", true)] {
        let sites = resume_failover(activation);
        let before = build_spec_in(&sites, "shop");
        if cleans_up {
            sites.propose_and_merge("--stage cleanup");
        }

        add_cluster_with_same_name(&sites, "staging");
        assert_eq!(
            build_spec_in(&sites, "staging")["pitr"]["storageName"],
            "old-binlogs"
        );
        sites.repo.git(&["checkout", "-q", "."]);

        sites.move_namespace_to_sites();
        sites.repo.commit("move the namespace");
        assert_eq!(build_spec_in(&sites, "shop"), before);
        let status = sites.read_status();
        // Cleanup closes the incident, so `status` no longer lists it.
        let expected_state = if cleans_up { None } else { Some("in-base") };
        assert_eq!(
            status["incidents"][0]["standing"].as_str(),
            expected_state,
            "{status}"
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn status_warns_if_the_patch_selects_a_second_cluster() {
    let sites = resume_failover("component");
    add_cluster_with_same_name(&sites, "default");
    sites.repo.commit("add a cluster");

    assert_eq!(
        build_spec_in(&sites, "default"),
        build_spec_in(&sites, "shop")
    );
    assert_eq!(sites.read_status()["findings"][0]["id"], "place-shared");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn entries_with_a_plain_namespace_are_kept_and_extended() {
    let sites = resume_failover("append");
    let use_plain_namespace = || {
        sites.repo.replace(KUSTOMIZATION, "(shop|default)", "shop");
        sites.repo.commit("use the target of an earlier release");
        sites.repo.read(KUSTOMIZATION)
    };

    // Earlier releases wrote `shop` instead of the pattern. Proposing again keeps such an entry.
    let kustomization = use_plain_namespace();
    sites.propose_and_merge(&format!("{RESUME} --activation append"));
    assert_eq!(sites.repo.read(KUSTOMIZATION), kustomization);

    // The cleanup of a second incident extends the patch of the first, and keeps its entry too.
    sites.propose_and_merge("--stage cleanup");
    let kustomization = use_plain_namespace();
    for flags in [
        "--storage b --to c --incident second",
        RESUME,
        "--stage cleanup",
    ] {
        sites.propose_and_merge(flags);
    }

    assert_eq!(sites.repo.read(KUSTOMIZATION), kustomization);
    assert_eq!(
        build_spec_in(&sites, "shop")["pitr"]["storageName"],
        "c-binlogs"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_next_command_repairs_an_overlay_without_effect() {
    let edits: [fn(&TwoSites); 3] = [
        // The patch no longer selects the cluster.
        |sites| {
            sites.repo.replace(
                "eu/recovery/outage/kustomization.yaml",
                "(shop|default)",
                "shop",
            );
            sites.move_namespace_to_sites();
        },
        // The kustomization no longer includes the overlay.
        |sites| sites.repo.write(KUSTOMIZATION, "resources:\n- ../base\n"),
        // A later patch restores the original settings.
        |sites| {
            sites.repo.write("eu/override.yaml", CLUSTER);
            sites.repo.replace(
                KUSTOMIZATION,
                "resources:",
                "patches:\n- path: override.yaml\nresources:",
            );
        },
    ];

    for edit in edits {
        let sites = resume_failover("component");
        let before = build_spec_in(&sites, "shop");
        edit(&sites);
        sites.repo.commit("edit");

        let status = sites.read_status();
        let next = status["incidents"][0]["next"].as_str().unwrap();
        // Cleanup is refused until the overlay is repaired, and suggests the same command.
        let cleanup = sites.repo.leeward(&["plan", "--stage", "cleanup"]);
        assert!(
            cleanup.code == REFUSED && cleanup.stderr.contains(next),
            "{cleanup:?}"
        );

        assert!(sites.run_and_merge(next).contains("overlay-without-effect"));
        assert_eq!(build_spec_in(&sites, "shop"), before);
        assert_eq!(sites.read_status()["incidents"][0]["standing"], "in-base");
    }
}

#[test]
fn the_repair_of_one_site_does_not_replace_that_of_another() {
    let sites = resume_failover("component");
    for flags in ["--storage old --to b", RESUME] {
        sites.run_and_merge(&format!(
            "leeward propose --cluster us:shop/db --incident outage {flags}"
        ));
    }

    for site in ["eu", "us"] {
        sites.repo.write(
            &format!("{site}/kustomization.yaml"),
            "resources:\n- ../base\n",
        );
    }

    sites.repo.commit("drop the entries");

    // Proposing the merged stage again restores the entry. Both sites use the same branch for it.
    let repair = |cluster| {
        sites.repo.leeward(&[
            "propose",
            "--cluster",
            cluster,
            "--stage",
            "resume",
            "--confirmed-backup",
            "full-1",
        ])
    };

    repair("eu:shop/db").success();
    let refusal = repair("us:shop/db");
    assert!(
        refusal.code == REFUSED && refusal.stderr.contains("merge it first"),
        "{refusal:?}"
    );

    sites.repo.fast_forward("leeward/outage/resume");
    repair("us:shop/db").success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_with_an_emptied_patch_starts_again_at_protect() {
    let sites = resume_failover("component");
    let before = build_spec_in(&sites, "shop");
    sites.repo.write(
        "eu/recovery/outage/backup-patch.yaml",
        "- {op: test, path: /metadata/name, value: db}\n",
    );
    sites.repo.commit("empty the patch");

    let refusal = sites.repo.leeward(&["plan", "--stage", "resume"]);
    let (_, suggested_command) = refusal.stderr.split_once("hint: ").unwrap();
    sites.run_and_merge(suggested_command.trim());
    sites.propose_and_merge(RESUME);
    assert_eq!(build_spec_in(&sites, "shop"), before);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_schedule_added_on_the_failed_storage_gets_a_hint_that_moves_it() {
    let sites = resume_failover("component");
    add_weekly_schedule(&sites);
    for args in [
        &["status"][..],
        &["plan", "--stage", "resume"],
        &["plan", "--stage", "cleanup"],
    ] {
        let run = sites.repo.leeward(args);
        assert!(run.stdout.contains("schedule-left-behind"), "{run:?}");
    }

    sites.run_and_merge(sites.read_status()["findings"][0]["hint"].as_str().unwrap());
    let spec = build_spec_in(&sites, "shop");
    let storage = spec["schedule"][1]["storageName"].as_str().unwrap();
    assert_eq!(
        spec["storages"][storage]["s3"]["endpointUrl"],
        "https://b.example"
    );
    assert_eq!(
        spec["pitr"],
        json!({"enabled": true, "storageName": "b-binlogs"})
    );
    assert_eq!(sites.read_status()["findings"], json!([]));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn old_binlogs_stay_for_a_backup_on_a_storage_that_is_still_in_use() {
    let sites = resume_failover("component");
    sites.repo.append(
        "leeward.yaml",
        "clusters:\n  eu:shop/db: {context: prod-a}\n",
    );
    add_weekly_schedule(&sites);
    let backup = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "old", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "storageName": "old"},
        "status": {"state": "Succeeded"},
    });

    let cluster = serde_yaml::from_str(&kustomize_build(&sites.repo.path().join("eu"))).unwrap();
    let responses = [
        (
            pxc_path("shop", "perconaxtradbclusterbackups", ""),
            backup_list(&[backup]),
        ),
        (pxc_path("shop", "perconaxtradbclusters", "db"), cluster),
    ];

    let kubeconfig = serve_json(&sites.repo, responses);

    let output = sites.propose_and_merge(&format!(
        "--stage cleanup --context prod-a --kubeconfig {}",
        kubeconfig.display()
    ));
    assert!(
        output.contains("backups-held") && output.contains("1 Backup still needs"),
        "{output}"
    );
    assert_eq!(
        build_spec_in(&sites, "shop")["storages"]["old-binlogs"]["s3"]["bucket"],
        "pxc/binlogs"
    );
}

#[test]
fn a_copied_overlay_is_reported_with_both_roots() {
    let sites = resume_failover("component");
    for file in sites.repo.git(&["ls-files", "eu"]).lines() {
        sites
            .repo
            .write(&file.replacen("eu", "ap", 1), &sites.repo.read(file));
    }
    sites.repo.commit("copy a site");

    let finding = sites.read_status()["findings"][0].to_string();
    assert!(
        finding.contains("overwrite") && finding.contains("delete `ap/recovery/outage`"),
        "{finding}"
    );

    let plan = sites
        .repo
        .leeward(&["plan", "--stage", "resume", "--format", "json"]);
    assert!(
        plan.stdout
            .contains("binlogs of eu:shop/db and binlogs of ap:shop/db"),
        "{plan:?}"
    );
}

#[test]
fn the_hint_for_resume_skips_a_superseded_incident() {
    let sites = resume_failover("component");
    for (id, flags, year) in [
        ("second", "--storage b --to c", 2090),
        ("third", "--storage c --to d", 2091),
    ] {
        sites.propose_and_merge(&format!("--incident {id} {flags}"));

        // The test clock is fixed, so the order of the incidents has to be set by hand.
        let file = format!("eu/recovery/{id}/incident.yaml");
        let mut incident: Value = serde_yaml::from_str(&sites.repo.read(&file)).unwrap();
        incident["opened_at"] = json!(format!("{year}-01-01T00:00:00Z"));
        sites.repo.write(&file, &format!("{incident:#}\n"));
        sites.repo.commit("date the incident");
    }

    let run = sites.repo.leeward(&["plan", "--stage", "resume"]);
    assert!(run.stderr.contains("--incident third"), "{run:?}");
}
