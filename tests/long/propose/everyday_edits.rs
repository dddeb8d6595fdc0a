//! Users keep editing the repository during and after an incident. Each result is built with the
//! real kustomize. The overlay is the folder `eu/recovery/INCIDENT`, which holds leeward's patch.
//!
//! `TwoSites` has the folders `eu` and `us`. Both include the manifest of the cluster `shop/db`,
//! whose schedule `daily` uses the storage `old`. `propose_and_merge` runs `leeward propose` for
//! `eu`, `edit` commits a text replacement, and `build_spec` returns the built `spec.backup`.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::two_sites::{CLUSTER, MANIFEST, TwoSites, flux_kustomization};

const KUSTOMIZATION: &str = "eu/kustomization.yaml";
const FAILOVER: &str = "--storage old --to second-site --incident outage";
const RESUME: &str = "--stage resume --confirmed-backup full-1";
const FAILBACK: &str = "--stage failback --confirmed-backup full-2";

/// A storage on a second endpoint, which the failover does not affect.
const TAPE_STORAGE: &str = "      tape:
        type: s3
        s3: {bucket: tape, region: eu-1, endpointUrl: 'https://tape.example', credentialsSecret: keys}
";

/// Creates the two sites with a monthly backup to `tape`, two more targets, and Flux variables for
/// `eu`.
fn create_sites() -> TwoSites {
    let sites = TwoSites::new("clusters: {'eu:shop/db': {context: prod-a}}\n");
    sites.move_namespace_to_sites();
    sites.repo.replace(MANIFEST, "1.20.0", "1.19.0");
    sites.repo.replace(
        MANIFEST,
        "    pitr:\n",
        &format!("{TAPE_STORAGE}    pitr:\n"),
    );
    sites.repo.append(
        MANIFEST,
        "    - name: monthly\n      schedule: 0 4 1 * *\n      storageName: tape\n",
    );

    // The controller of `us` is configured in another repository.
    let mut flux = flux_kustomization("eu", "./eu");
    flux["spec"]["postBuild"]["substitute"] =
        json!({"KEEP": "5", "PITR": "true", "LOGS": "old-binlogs", "POOL": "backup"});
    sites
        .repo
        .write("flux/eu.yaml", &serde_yaml::to_string(&flux).unwrap());

    sites.add_targets(&["second-site", "third-site"]);
    sites
}

fn insert_first_schedule(sites: &TwoSites) {
    sites.edit(
        MANIFEST,
        "    schedule:\n",
        "    schedule:\n    - {name: yearly, schedule: 0 9 1 1 *, storageName: tape}\n",
    );
}

/// Rewrites every file of `eu`, including leeward's, each in a separate commit.
fn reformat(sites: &TwoSites, format: fn(&Value) -> String) {
    for file in sites.repo.git(&["ls-files", "eu"]).lines() {
        sites.repo.write(
            file,
            &format(&serde_yaml::from_str(&sites.repo.read(file)).unwrap()),
        );
        sites.repo.commit("format");
    }
}

/// Starts an API server without Backups and returns the flags of a cleanup that reads it.
fn serve_cluster_for_cleanup(sites: &TwoSites) -> String {
    // The API server accepts only a boolean here, so substitute the variable as Flux would.
    let manifest = sites
        .repo
        .leeward(&["build", "eu"])
        .stdout
        .replace("${PITR}", "true");
    let built: Value = serde_yaml::from_str(&manifest).unwrap_or_default();
    let mut cluster: Value = serde_yaml::from_str(CLUSTER).unwrap();
    cluster["spec"] = built["spec"].clone();

    let responses = [
        (
            pxc_path("shop", "perconaxtradbclusterbackups", ""),
            backup_list(&[]),
        ),
        (pxc_path("shop", "perconaxtradbclusters", "db"), cluster),
    ];

    format!(
        "--stage cleanup --context prod-a --kubeconfig {}",
        serve_json(&sites.repo, responses).display()
    )
}

/// Merges the cleanup stage, asserts that the overlay is gone, and returns leeward's output.
#[track_caller]
fn clean_up(sites: &TwoSites) -> String {
    let output = sites.propose_and_merge(&serve_cluster_for_cleanup(sites));
    assert_eq!(sites.repo.git(&["ls-files", "eu/recovery"]), "");
    output
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_continues_after_a_formatter() {
    let formats: [fn(&Value) -> String; 2] = [
        |value| serde_yaml::to_string(value).unwrap(),
        |value| format!("{value:#}\n"),
    ];
    for format in formats {
        for activation in ["component", "append"] {
            let sites = create_sites();
            let before = sites.build_spec("eu");
            let failover = format!("{FAILOVER} --activation {activation}");
            sites.propose_and_merge(&failover);

            reformat(&sites, format);
            assert_eq!(sites.read_status()["incidents"][0]["standing"], "in-base");
            // Repeating the proposal adds no commit.
            let head = sites.repo.rev_parse("HEAD");
            sites.propose_and_merge(&failover);
            assert_eq!(sites.repo.rev_parse("HEAD"), head);

            sites.propose_and_merge(RESUME);
            assert_eq!(
                sites.build_spec("eu")["pitr"],
                json!({"enabled": true, "storageName": "second-site-binlogs"})
            );

            sites.propose_and_merge(FAILBACK);
            reformat(&sites, format);
            clean_up(&sites);
            let kustomization: Value =
                serde_yaml::from_str(&sites.repo.read(KUSTOMIZATION)).unwrap();
            assert_eq!(
                kustomization,
                json!({"namespace": "shop", "resources": ["../base"]})
            );
            assert_eq!(sites.build_spec("eu"), before);
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_continues_after_its_cluster_gets_a_namespace() {
    for (file, from, to) in [
        (KUSTOMIZATION, "resources:", "namespace: shop\nresources:"),
        (MANIFEST, "metadata:", "metadata:\n  namespace: shop"),
        ("flux/eu.yaml", "spec:", "spec:\n  targetNamespace: shop"),
    ] {
        let sites = create_sites();
        let before = sites.build_spec("eu");
        sites.edit(KUSTOMIZATION, "namespace: shop\n", "");
        sites.propose_and_merge(&format!("{FAILOVER} --activation append"));

        sites.edit(file, from, to);
        let incident = &sites.read_status()["incidents"][0];
        assert_eq!(incident["standing"], "in-base");
        assert_eq!(incident["cluster"], "shop/db");

        sites.propose_and_merge(RESUME);
        sites.propose_and_merge(FAILBACK);
        clean_up(&sites);
        assert_eq!(sites.build_spec("eu"), before);
        assert_eq!(sites.read_status()["incidents"], json!([]));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_changed_namespace_has_to_be_confirmed_in_the_incident() {
    let sites = create_sites();
    sites.propose_and_merge(FAILOVER);
    sites.edit(KUSTOMIZATION, "namespace: shop", "namespace: other");

    let run = sites.repo.leeward(&["plan", "--stage", "failback"]);
    let file = "eu/recovery/outage/incident.yaml";
    assert!(run.code == REFUSED && run.stderr.contains(file), "{run:?}");

    sites.edit(file, "\"shop\"", "other");
    sites.propose_and_merge(FAILBACK);
    assert_eq!(sites.build_spec("eu")["schedule"][0]["storageName"], "old");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn later_stages_adapt_the_overlay_to_edited_schedules() {
    for (stage, storage) in [
        (RESUME, "second-site"),
        ("--stage cleanup", "second-site"),
        (FAILBACK, "old"),
    ] {
        let sites = create_sites();
        sites.propose_and_merge(FAILOVER);
        sites.propose_and_merge(RESUME);
        insert_first_schedule(&sites);
        sites.edit(MANIFEST, "keep: 3", "keep: 30");

        sites.propose_and_merge(stage);

        let spec = sites.build_spec("eu");
        assert_eq!(spec["schedule"][0]["name"], "yearly");
        assert_eq!(spec["schedule"][1]["storageName"], storage);
        assert_eq!(spec["schedule"][1]["keep"], 30);
        assert!(spec["storages"]["second-site"].is_object());
    }
}

#[test]
fn no_later_stage_returns_a_renamed_schedule_to_the_failed_storage() {
    let sites = create_sites();
    sites.propose_and_merge(FAILOVER);
    sites.propose_and_merge(RESUME);
    sites.edit(MANIFEST, "daily", "nightly");

    sites.repo.write(
        "flux/us.yaml",
        &sites.repo.read("flux/eu.yaml").replace("eu", "us"),
    );
    sites.repo.commit("deploy the other site");

    for stage in ["resume", "failback", "cleanup"] {
        let run = sites.repo.leeward(&["plan", "--stage", stage]);
        assert!(
            run.code == REFUSED && run.stderr.contains("/spec/backup/schedule/0/name"),
            "{run:?}"
        );
    }
}

/// Cleanup replaces the overlay with the permanent patch `eu/backup-second-site.yaml`.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_permanent_patch_survives_edits_of_the_base() {
    // A strategic merge would drop the empty field, so that cluster gets a JSON patch.
    for extra_field in ["", "  pmm:\n"] {
        let sites = create_sites();
        sites.edit(MANIFEST, "spec:\n", &format!("spec:\n{extra_field}"));
        let other_site = sites.build_spec("us");
        sites.propose_and_merge(FAILOVER);
        sites.propose_and_merge(RESUME);

        let output = clean_up(&sites);
        assert!(
            output.contains("schedules-overridden: `eu/backup-second-site.yaml`"),
            "{output}"
        );
        assert_eq!(sites.build_spec("us"), other_site);
        let mut expected = sites.build_spec("eu");
        assert_eq!(expected["storages"].get("old"), None);

        insert_first_schedule(&sites);
        sites.edit(MANIFEST, "daily", "nightly");
        sites.edit(
            MANIFEST,
            "credentialsSecret: keys",
            "credentialsSecret: rotated",
        );
        expected["storages"]["tape"]["s3"]["credentialsSecret"] = json!("rotated");
        assert_eq!(sites.build_spec("eu"), expected);

        // Delete the old storages from the shared manifest.
        let text = sites.repo.read(MANIFEST);
        sites.edit(
            MANIFEST,
            &text[text.find("      old:").unwrap()..text.find("      tape:").unwrap()],
            "",
        );
        assert_eq!(sites.build_spec("eu"), expected);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn another_open_incident_can_fail_back_after_a_cleanup() {
    let sites = create_sites();
    sites.propose_and_merge(FAILOVER);
    sites.propose_and_merge(RESUME);
    sites.propose_and_merge("--storage tape --to third-site --incident tape");
    let before = sites.build_spec("eu");

    sites.propose_and_merge("--stage cleanup --incident outage");
    assert_eq!(sites.build_spec("eu"), before);

    sites.propose_and_merge(FAILBACK);
    let schedules = &sites.build_spec("eu")["schedule"];
    assert_eq!(schedules[0]["storageName"], "second-site");
    assert_eq!(schedules[1]["storageName"], "tape");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn flux_variables_are_kept_or_reported_as_replaced() {
    for is_shared in [true, false] {
        for retention in [
            "keep: ${KEEP}",
            "retention: {type: count, count: '${KEEP}'}",
        ] {
            let sites = create_sites();
            if !is_shared {
                // Cleanup can edit the base only if no other site includes it.
                sites.unshare_base("us");
            }

            sites.edit(MANIFEST, "keep: 3", retention);
            sites.edit(MANIFEST, "enabled: true", "enabled: ${PITR}");
            sites.edit(MANIFEST, "storageName: old-binlogs", "storageName: ${LOGS}");
            sites.edit(
                MANIFEST,
                "      old:\n",
                "      old:\n        nodeSelector: {pool: '${POOL}'}\n",
            );

            sites.propose_and_merge(FAILOVER);
            // Change the value of `KEEP` during the incident.
            sites.edit("flux/eu.yaml", "'5'", "'30'");
            sites.propose_and_merge(RESUME);
            let output = clean_up(&sites);

            let spec = sites.build_spec("eu");
            assert_eq!(spec["schedule"][0]["retention"]["count"], "${KEEP}");
            assert_eq!(spec["pitr"]["enabled"], "${PITR}");
            assert_eq!(
                spec["storages"]["second-site"]["nodeSelector"]["pool"],
                "${POOL}"
            );
            assert!(
                output.matches("variable-replaced").count() == 1 && output.contains("`LOGS`"),
                "{output}"
            );
            assert_eq!(
                sites
                    .repo
                    .path()
                    .join("eu/backup-second-site.yaml")
                    .exists(),
                is_shared
            );
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_storage_stays_while_a_late_build_step_names_it() {
    let sites = create_sites();
    let replacement = "source: {name: db, fieldPath: metadata.namespace}\n\
        targets:\n- select: {name: db}\n  fieldPaths: [spec.backup.storages.old.s3.bucket]\n";
    let step = "replacements:\n- path: bucket.yaml\n";
    sites.repo.write("eu/bucket.yaml", replacement);
    sites.edit(KUSTOMIZATION, "resources:", &format!("{step}resources:"));
    sites.propose_and_merge(FAILOVER);
    sites.propose_and_merge(RESUME);
    let before = sites.build_spec("eu");

    let output = clean_up(&sites);
    assert!(
        output.contains("storage-referenced") && output.contains("`eu/bucket.yaml`"),
        "{output}"
    );
    assert!(!output.contains("secret-unused"), "{output}");
    assert_eq!(sites.build_spec("eu"), before);

    sites.edit(KUSTOMIZATION, step, "");
    sites.propose_and_merge(&format!(
        "{} --storage old",
        serve_cluster_for_cleanup(&sites)
    ));
    assert_eq!(sites.build_spec("eu")["storages"].get("old"), None);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn repeated_outages_get_new_names_and_share_one_patch() {
    let sites = create_sites();
    let mut names = Vec::new();
    let mut storage = "old";

    for target in ["second-site", "third-site"].into_iter().cycle().take(6) {
        sites.propose_and_merge(&format!("--storage {storage} --to {target}"));
        sites.propose_and_merge(RESUME);
        clean_up(&sites);

        let schedule = &sites.build_spec("eu")["schedule"][0];
        let name = schedule["name"].as_str().unwrap().to_owned();
        assert_eq!(schedule["storageName"], target);
        // The operator adds a prefix of 6 characters, and the result must fit a label value of 63.
        assert!(
            name.len() <= 57 && !names.contains(&name),
            "{name} after {names:?}"
        );
        names.push(name);
        storage = target;
    }

    assert_eq!(
        sites.repo.git(&["ls-files", "eu/backup-*"]),
        "eu/backup-second-site.yaml"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_rotation_resumes_binlogs_in_their_own_bucket() {
    let sites = create_sites();
    sites.edit(MANIFEST, "pxc/binlogs", "logs");
    sites.propose_and_merge("--storage old --action rotate --credentials-secret fresh");

    let output = sites.propose_and_merge(RESUME);
    assert!(output.contains("binlogs-unproven"), "{output}");
    assert!(!clean_up(&sites).contains("schedules-overridden"));

    let spec = sites.build_spec("eu");
    assert_eq!(
        spec["pitr"],
        json!({"enabled": true, "storageName": "old-binlogs"})
    );
    assert_eq!(spec["storages"]["old-binlogs"]["s3"]["bucket"], "logs");
    assert_eq!(
        spec["storages"]["old-binlogs"]["s3"]["credentialsSecret"],
        "fresh"
    );
}

/// The collector is the pod that uploads binlogs.
#[test]
fn only_a_running_collector_gets_a_timeout_warning() {
    for is_enabled in [true, false] {
        let sites = create_sites();
        sites.edit(MANIFEST, "1.19.0", "1.15.0");
        sites.edit(MANIFEST, "enabled: true", &format!("enabled: {is_enabled}"));
        sites.propose_and_merge(&format!("{FAILOVER} --action move"));

        assert_eq!(
            sites.propose_and_merge(RESUME).contains("pitr-timeout"),
            is_enabled
        );
    }
}
