//! `check` without access to a cluster.

use serde_json::Value;

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, SUCCESS, USAGE};
use crate::support::readiness::{checks_in_state, problems, site_entry};
use crate::support::two_sites::{
    CLUSTER, CONTEXTS, MANIFEST, NO_CONTEXTS, SITES, TwoSites, flux_kustomization,
};

#[track_caller]
fn check(sites: &TwoSites, flags: &[&str], exit_code: i32) -> Value {
    let run = sites
        .repo
        .leeward(&[&["check", "--git-only", "--format", "json"], flags].concat());
    assert_eq!(run.code, exit_code, "{run:?}");
    run.json()
}

/// Returns sites in which only the manifest of `us` has the edit.
fn with_edit_in_us(from: &str, to: &str) -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.unshare_base("us");
    sites.edit("us/db.yaml", from, to);
    sites
}

#[test]
fn proves_the_plans_lists_the_rest_and_changes_nothing() {
    let sites = TwoSites::new(CONTEXTS);
    let before = sites.repo.snapshot();

    let report = check(&sites, &[], SUCCESS);

    assert_eq!(report["state"], "not-checked");
    for site in SITES {
        let cluster = site_entry(&report, site);
        assert_eq!(checks_in_state(cluster, "ready"), ["target", "plan"]);
        assert_eq!(
            checks_in_state(cluster, "not-checked").join(" "),
            "backup schedule binlogs storage objects access write key-expiry certificate forge source versions"
        );
    }
    assert_eq!(sites.repo.snapshot(), before);
}

#[test]
fn only_git_only_excuses_the_lack_of_a_kubeconfig() {
    let sites = TwoSites::new(NO_CONTEXTS);

    let bare = sites.repo.leeward(&["check"]);
    let chosen = sites.repo.leeward(&["check", "--git-only"]).success();

    assert!(
        bare.code == EXTERNAL && bare.stdout.contains("`--git-only`"),
        "{bare:?}"
    );
    assert!(
        chosen
            .stdout
            .lines()
            .next()
            .unwrap()
            .contains("taken on trust: the sites"),
        "{chosen:?}"
    );
}

#[test]
fn the_headline_points_to_a_warning() {
    let sites = with_edit_in_us("keep: 3", "keep: 3\n      owner: dba");

    let text = sites
        .repo
        .leeward(&["check", "--git-only"])
        .success()
        .stdout;

    assert!(text.starts_with("Read the warnings."), "{text}");
    assert!(text.contains("`spec.backup.schedule[].owner`"), "{text}");
}

#[test]
fn a_problem_of_one_cluster_does_not_affect_the_other() {
    let schedules = &CLUSTER[CLUSTER.find("    schedule:\n").unwrap()..];
    for (from, to, expected) in [
        (
            "1:1', bucket: pxc/binlogs",
            "1:2', bucket: pxc/binlogs",
            "target-missing",
        ),
        (schedules, "", "schedule-missing"),
        ("0 3 * * *", "0 3 30 2 *", "schedule-missing"),
        ("pxc/full, region", "pxc/full, Region", "field-undeclared"),
        (
            "pxc/full, region: us-east-1, credentialsSecret: keys",
            "pxc/full, region: us-east-1",
            "restore-fails",
        ),
        (
            "  backup:\n",
            "  pxc: {volumeSpec: {emptyDir: {}}}\n  backup:\n",
            "restore-fails",
        ),
        ("0 3 * * *", "every night", "cron-hazard"),
        (
            "storageName: old-binlogs",
            "storageName: gone",
            "storage-dangling",
        ),
        ("crVersion: 1.20.0", "crVersion: 1.2.0", "plan-failed"),
    ] {
        let report = check(&with_edit_in_us(from, to), &[], FOUND);

        assert_eq!(report["clusters"][0]["cluster"], "us:shop/db");
        assert_eq!(problems(site_entry(&report, "us")), [expected]);
        assert_eq!(
            checks_in_state(site_entry(&report, "eu"), "ready"),
            ["target", "plan"]
        );
    }
}

#[test]
fn a_failed_proof_keeps_roots_that_include_each_other_together() {
    let sites = TwoSites::new(NO_CONTEXTS);
    for root in ["eu", "us", "staging"] {
        let owner = flux_kustomization(root, root);
        sites
            .repo
            .write(&format!("flux/{root}.yaml"), &owner.to_string());
    }
    sites.repo.write(
        "staging/kustomization.yaml",
        "namespace: test\nresources: [../eu]\n",
    );
    sites.repo.append(
        "us/kustomization.yaml",
        "replacements:\n- source: {kind: PerconaXtraDBCluster, fieldPath: spec.backup.pitr.storageName}\n  \
         targets:\n  - select: {kind: PerconaXtraDBCluster}\n    fieldPaths: [spec.backup.schedule.0.storageName]\n",
    );
    sites.repo.commit("Override the storage of the schedule");

    let report = check(&sites, &[], FOUND);

    let clusters = report["clusters"].as_array().unwrap();
    assert_eq!(problems(site_entry(&report, "us")), ["plan-failed"]);
    assert_eq!(clusters.len(), 3);
    for cluster in &clusters[1..] {
        assert_eq!(
            checks_in_state(cluster, "ready"),
            ["target", "plan", "source"],
            "{cluster:#}"
        );
    }
}

#[test]
fn an_additional_copy_on_the_server_of_the_target_needs_no_target() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let copy = "{type: s3, s3: {endpointUrl: 'http://127.0.0.1:2', bucket: copy, credentialsSecret: keys}}";
    sites.repo.append(
        MANIFEST,
        "    - {name: weekly, schedule: 0 5 * * 0, storageName: copy}\n",
    );
    sites.edit(
        MANIFEST,
        "    storages:\n",
        &format!("    storages:\n      copy: {copy}\n"),
    );
    check(&sites, &[], SUCCESS);

    sites.repo.write("leeward.yaml", "version: 1\n");
    sites.repo.commit("Remove the target");
    assert_eq!(
        problems(site_entry(&check(&sites, &[], FOUND), "eu")),
        ["target-missing"]
    );
}

#[test]
fn rehearses_every_target_unless_one_is_named() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.add_targets(&["third"]);
    sites.edit(
        "leeward.yaml",
        "bucket: dr,",
        "bucket: dr, keyExpires: 2026-12-01,",
    );

    assert_eq!(
        problems(site_entry(&check(&sites, &[], FOUND), "eu")),
        ["target-ambiguous", "key-expires"]
    );
    assert_eq!(
        check(&sites, &[], FOUND)["clusters"][0]["findings"][0]["id"],
        "target-ambiguous"
    );
    check(&sites, &["--to", "third"], SUCCESS);
}

#[test]
fn clusters_share_the_quota_of_a_buffer() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let buffer = "targets:\n  nas: {type: filesystem, size: 100Gi, quota: 500Gi}\n";
    sites.edit("leeward.yaml", "targets:\n", buffer);

    let report = check(&sites, &["--to", "nas"], FOUND);

    assert_eq!(problems(site_entry(&report, "us")), ["buffer-capacity"]);
}

#[test]
fn a_root_that_cannot_be_read_never_passes() {
    for (file, from, to) in [
        (
            "us/kustomization.yaml",
            "- db.yaml",
            "- db.yaml\n  - missing.yaml",
        ),
        ("us/kustomization.yaml", "resources:", "resources: ["),
        ("us/db.yaml", "spec:", "spec: ["),
    ] {
        let sites = with_edit_in_us("keep: 3", "keep: 4");
        sites.edit(file, from, to);

        let report = check(&sites, &[], FOUND);

        assert_eq!(problems(&report["clusters"][0]), ["root-unbuildable"]);
        check(
            &sites,
            &[
                "--exclude",
                report["clusters"][0]["cluster"].as_str().unwrap(),
            ],
            SUCCESS,
        );
    }
}

#[test]
fn lists_proposed_and_merged_incidents() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites
        .repo
        .leeward(&["propose", "--all", "--storage", "old"])
        .success();

    let report = check(&sites, &["--cluster", "eu:db"], SUCCESS);
    let incident = &site_entry(&report, "eu")["incidents"][0];
    assert!(
        incident["id"] == "old-1122" && incident["stage"].is_null(),
        "{incident}"
    );

    sites.repo.fast_forward("leeward/old-1122/protect");
    let report = check(&sites, &[], FOUND);
    let cluster = site_entry(&report, "eu");
    assert_eq!(cluster["incidents"][0]["stage"], "protect");
    assert_eq!(problems(cluster), ["binlogs-paused", "target-missing"]);
}

#[test]
fn refuses_a_request_that_would_check_nothing() {
    let sites = TwoSites::new(NO_CONTEXTS);
    for (flags, exit_code) in [
        ("--cluster other", REFUSED),
        ("--exclude other", REFUSED),
        ("--exclude eu:db,us:db", REFUSED),
        ("--to nev", REFUSED),
        ("--write-probe", USAGE),
        ("--git-only --context eu", USAGE),
    ] {
        let failure = check(&sites, &flags.split(' ').collect::<Vec<_>>(), exit_code);
        assert!(failure["hint"].is_string(), "{failure}");
    }
}

#[test]
fn a_cluster_does_not_disappear_with_a_mistyped_base() {
    let patch = "patches: [{target: {kind: PerconaXtraDBCluster}, patch: '[]'}]";
    for (contexts, rest, expected) in [
        (CONTEXTS, "", "cluster-missing"),
        (NO_CONTEXTS, patch, "root-unbuildable"),
    ] {
        let sites = TwoSites::new(contexts);
        for site in SITES {
            sites.repo.write(
                &format!("flux/{site}.yaml"),
                &flux_kustomization(site, site).to_string(),
            );
        }
        sites.edit(
            "us/kustomization.yaml",
            "../base",
            &format!("../bsae\n{rest}"),
        );

        let report = check(&sites, &[], FOUND);

        assert_eq!(problems(&report["clusters"][0]), [expected]);
    }
}

#[test]
fn an_undeployed_folder_and_an_ansible_task_get_a_row() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites
        .repo
        .write("flux.yaml", &flux_kustomization("eu", "eu").to_string());
    sites.repo.write(
        "tasks.yml",
        "- k8s:\n    definition:\n      kind: PerconaXtraDBCluster\n",
    );
    sites.repo.commit("Deploy only one site");

    let report = check(&sites, &[], SUCCESS);

    let clusters = report["clusters"].as_array().unwrap();
    let names: Vec<&Value> = clusters.iter().map(|cluster| &cluster["cluster"]).collect();
    assert_eq!(names, ["eu:shop/db", "us", "tasks.yml"]);
}

#[test]
fn a_helm_release_with_disabled_backups_is_not_ready() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let release = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: db}\n\
                   spec:\n  chart: {spec: {chart: pxc-db}}\n  values:\n    backup: {enabled: false}\n";
    sites.repo.write("helm/release.yaml", release);
    sites.repo.commit("Add a release");

    assert_eq!(
        problems(&check(&sites, &[], FOUND)["clusters"][0]),
        ["schedule-missing"]
    );
}
