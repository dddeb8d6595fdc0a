//! Tests how a preview collects the facts for its review of backups. The core tests the rules.

use serde_json::{Value, json};

use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::helm_chart;
use crate::support::live_sites::LiveSites;
use crate::support::preview::{warning_ids, warnings};
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{
    MANIFEST, NO_CONTEXTS, TwoSites, flux_kustomization, separate_sites,
};

fn preview(repo: &TestRepo, flags: &[&str]) -> Run {
    repo.leeward(&[&["preview", "--base", "HEAD~", "--format", "json"], flags].concat())
}

fn separate_clusters() -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    separate_sites(&sites.repo);
    sites.repo.commit("Give each site its own folders");
    sites
}

#[test]
fn only_the_flag_makes_a_risk_fail_the_step() {
    let sites = separate_clusters();
    let exit_codes = || {
        [&["--git-only"][..], &["--git-only", "--fail-on-risk"]]
            .map(|flags| preview(&sites.repo, flags).code)
    };

    sites.edit(MANIFEST, "keep: 3", "keep: 9");
    assert_eq!(exit_codes(), [FOUND, FOUND]);

    sites.edit(MANIFEST, "keep: 9", "keep: 2");
    assert_eq!(exit_codes(), [FOUND, REFUSED]);
}

#[test]
fn a_risk_also_fails_a_preview_against_the_live_clusters() {
    let live = LiveSites::start("http://127.0.0.1:1");
    live.sites.edit(MANIFEST, "keep: 3", "keep: 2");
    let exit_code = |flags| preview(&live.sites.repo, flags).code;

    assert_eq!(exit_code(&["--controller=flux"]), FOUND);
    assert_eq!(exit_code(&["--controller=flux", "--fail-on-risk"]), REFUSED);
}

#[test]
fn a_comment_has_the_warnings_above_a_part_for_each_owner() {
    let sites = separate_clusters();
    let repo = &sites.repo;
    for site in ["eu", "us"] {
        repo.write(
            &format!("flux/{site}.yaml"),
            &flux_kustomization(site, site).to_string(),
        );
    }
    repo.commit("Deploy with Flux");
    repo.replace(MANIFEST, "keep: 3", "keep: 2");
    sites.edit("us/db.yaml", "enabled: true", "enabled: false");

    let run = repo.leeward(&[
        "preview",
        "--base",
        "HEAD~",
        "--git-only",
        "--format",
        "markdown",
    ]);

    let (first_screen, _) = run.stdout.split_once("<details><summary>Details").unwrap();
    insta::assert_snapshot!(first_screen);
}

#[test]
fn the_suggested_command_starts_the_same_move_without_a_warning() {
    let sites = separate_clusters();
    let repo = &sites.repo;
    repo.git(&["switch", "-q", "-c", "edit"]);
    sites.edit(
        MANIFEST,
        "127.0.0.1:1', bucket: pxc/full",
        "127.0.0.1:3', bucket: moved/shop",
    );

    let run = repo.leeward(&[
        "preview",
        "--base",
        "main",
        "--git-only",
        "--format",
        "json",
    ]);
    let warning = warnings(&run).remove(0);
    assert_eq!(warning["id"], "address-edited");

    repo.git(&["switch", "-q", "main"]);
    sites.run_and_merge(warning["hint"].as_str().unwrap());

    let storages = &sites.build_spec("eu")["storages"];
    assert_eq!(storages["old-2"]["s3"]["endpointUrl"], "http://127.0.0.1:3");
    assert_eq!(storages["old"]["s3"]["bucket"], "pxc/full");
    let run = preview(repo, &["--git-only", "--fail-on-risk"]);
    assert_eq!(warning_ids(&run), [""; 0]);
    assert_eq!(run.code, FOUND);
}

#[test]
fn a_cluster_that_takes_the_folder_of_an_unchanged_one_is_found() {
    let sites = separate_clusters();
    sites.edit("us/db.yaml", "pxc/us/binlogs", "pxc/binlogs");

    let ids = warning_ids(&preview(&sites.repo, &["--git-only"]));

    assert_eq!(ids, ["place-shared", "pitr-gap"]);
}

#[test]
fn each_site_names_its_own_backups() {
    let live = LiveSites::start("http://127.0.0.1:1");
    for (api, site) in live.apis.iter().zip(["eu", "us"]) {
        for day in 10..=12 {
            api.put(live.backup(&format!("{site}-{day}"), "old", day));
        }
    }
    live.sites.edit(MANIFEST, "keep: 3", "keep: 2");
    let facts = || {
        let mut found = warnings(&preview(&live.sites.repo, &["--controller", "flux"]));
        found.retain(|warning| warning["id"] == "retention-shrinks");
        found
            .iter()
            .map(|warning| warning["fact"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };

    let [eu, us] = facts().try_into().unwrap();
    assert!(eu.ends_with("Backup `eu-10`, of 2026-11-10"), "{eu}");
    assert!(us.ends_with("Backup `us-10`, of 2026-11-10"), "{us}");

    // An account from an earlier release may not list Backups.
    live.apis[0].deny("list", "perconaxtradbclusterbackups");
    let [eu, _] = facts().try_into().unwrap();
    assert!(!eu.contains("eu-10"), "{eu}");
}

#[test]
fn a_backup_that_leaves_git_loses_its_data_only_with_the_finalizer() {
    for (finalizers, expected) in [
        (json!(["percona.com/delete-backup"]), REFUSED),
        (json!([]), FOUND),
    ] {
        let sites = separate_clusters();
        let backup = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": "audit", "namespace": "shop", "finalizers": finalizers},
            "spec": {"pxcCluster": "db", "storageName": "old"},
        });
        sites.repo.write("eu/backup.yaml", &backup.to_string());
        sites.edit(
            "eu/kustomization.yaml",
            "resources:\n",
            "resources:\n  - backup.yaml\n",
        );
        sites.edit("eu/kustomization.yaml", "  - backup.yaml\n", "");

        let run = preview(&sites.repo, &["--git-only", "--fail-on-risk"]);

        assert_eq!(run.code, expected, "{run:?}");
    }
}

#[test]
fn a_database_is_at_risk_if_its_owner_is_replaced_or_gets_another_site() {
    let keeping = flux_kustomization("db", "eu");
    let mut pruning = keeping.clone();
    pruning["spec"]["prune"] = true.into();
    let remote = json!({"secretRef": {"name": "other"}});

    for (owner, section, field, value, is_risk) in [
        (&pruning, "metadata", "name", json!("renamed"), true),
        (&keeping, "metadata", "name", json!("renamed"), false),
        (&pruning, "spec", "kubeConfig", remote, true),
        (&pruning, "spec", "interval", json!("1h"), false),
    ] {
        let repo = separate_clusters().repo;
        repo.write("flux/db.yaml", &owner.to_string());
        repo.commit("Deploy with Flux");
        let mut edited = owner.clone();
        edited[section][field] = value;
        repo.write("flux/db.yaml", &edited.to_string());
        repo.commit("Edit the owner");

        let run = preview(&repo, &["--git-only", "--fail-on-risk"]);

        assert_eq!(run.code == REFUSED, is_risk, "{field}: {run:?}");
    }
}

#[test]
fn a_database_whose_pruning_is_disabled_may_leave_git() {
    let annotated = "metadata:\n  annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}\n";
    for (prune, metadata, expected) in [
        (true, "metadata:\n", REFUSED),
        (true, annotated, FOUND),
        (false, "metadata:\n", FOUND),
    ] {
        let sites = separate_clusters();
        let mut owner = flux_kustomization("db", "eu");
        owner["spec"]["prune"] = prune.into();
        sites.repo.write("flux/db.yaml", &owner.to_string());
        sites.repo.replace(MANIFEST, "metadata:\n", metadata);
        sites.repo.commit("Deploy with Flux");
        sites.edit("eu/kustomization.yaml", "\n  - ../base", " []");

        let run = preview(&sites.repo, &["--git-only", "--fail-on-risk"]);

        assert_eq!(run.code, expected, "{run:?}");
    }
}

/// Returns a HelmRelease of Percona's chart and its source.
fn helm_release(backup: &Value) -> String {
    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "HelmRepository",
        "metadata": {"name": "percona", "namespace": "shop"},
        "spec": {"url": helm_chart::REPOSITORY_URL},
    });
    let chart = json!({
        "chart": "pxc-db", "version": helm_chart::VERSION,
        "sourceRef": {"kind": "HelmRepository", "name": "percona"},
    });
    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {"chart": {"spec": chart}, "values": {"backup": backup}},
    });
    format!("{source}\n---\n{release}\n")
}

fn backup_values() -> Value {
    let s3 = json!({"endpointUrl": "https://a.example", "bucket": "pxc", "region": "eu", "credentialsSecret": "keys"});
    json!({
        "enabled": true,
        "storages": {"a": {"type": "s3", "s3": s3}},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "a", "keep": 7}],
    })
}

fn repo_with_release() -> TestRepo {
    TestRepo::with_files([
        (
            "db/kustomization.yaml",
            "resources: [release.yaml]\n".to_owned(),
        ),
        ("db/release.yaml", helm_release(&backup_values())),
        ("flux/db.yaml", flux_kustomization("db", "db").to_string()),
    ])
}

#[test]
fn helm_values_are_reviewed_like_a_manifest() {
    let cases: [(&str, Value, &[&str]); 4] = [
        ("/schedule/0/keep", json!(9), &[]),
        ("/schedule/0/keep", json!(2), &["retention-shrinks"]),
        ("/storages/a/s3/bucket", json!("new"), &["address-edited"]),
        (
            "/enabled",
            json!(false),
            &["schedule-missing", "storage-removed"],
        ),
    ];

    for (pointer, value, expected) in cases {
        let repo = repo_with_release();
        let mut edited = backup_values();
        *edited.pointer_mut(pointer).unwrap() = value;
        repo.write("db/release.yaml", &helm_release(&edited));
        repo.commit("Edit the values");

        assert_eq!(
            warning_ids(&preview(&repo, &["--git-only"])),
            expected,
            "{pointer}"
        );
    }
}

#[test]
fn a_release_that_its_kustomization_no_longer_lists_is_deleted() {
    let repo = repo_with_release();
    repo.write("db/kustomization.yaml", "resources: []\n");
    repo.replace("flux/db.yaml", "\"path\"", "\"prune\":true,\"path\"");
    repo.commit("Turn the release off");

    let run = preview(&repo, &["--git-only", "--fail-on-risk"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(warning_ids(&run).contains(&"deletes-data".to_owned()));
}

#[test]
fn a_release_that_moves_with_its_owner_keeps_its_database() {
    let repo = repo_with_release();
    repo.git(&["mv", "db", "shop"]);
    repo.write(
        "flux/db.yaml",
        &flux_kustomization("db", "shop").to_string(),
    );
    repo.commit("Move the folder");

    assert_eq!(warning_ids(&preview(&repo, &["--git-only"])), [""; 0]);
}

#[test]
fn a_release_that_moves_to_another_site_loses_its_database() {
    let repo = repo_with_release();
    repo.replace("flux/db.yaml", "\"path\"", "\"prune\":true,\"path\"");
    repo.commit("Prune");
    repo.git(&["mv", "db", "shop"]);
    repo.git(&["mv", "flux", "other-site"]);
    repo.write(
        "other-site/db.yaml",
        &flux_kustomization("db", "shop").to_string(),
    );
    repo.commit("Move to another site");

    let run = preview(&repo, &["--git-only", "--fail-on-risk"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
}

#[test]
fn a_cluster_that_leeward_cannot_build_fails_the_gate_only_if_it_changes() {
    let repo = repo_with_release();
    let edit = |from: &str, to: &str| {
        repo.replace("db/release.yaml", from, to);
        repo.commit("Edit the release");
        preview(&repo, &["--git-only", "--fail-on-risk"])
    };

    // leeward has no model of so old a chart.
    let run = edit(helm_chart::VERSION, "1.5.0");
    assert_eq!(warning_ids(&run), ["not-checked"]);

    assert_eq!(edit("\"keep\":7", "\"keep\":2").code, REFUSED);

    repo.append("db/kustomization.yaml", "commonAnnotations: {team: shop}\n");
    repo.commit("Name the team");
    assert_eq!(
        preview(&repo, &["--git-only", "--fail-on-risk"]).code,
        FOUND
    );
}

#[test]
fn a_database_is_at_risk_if_its_application_set_is_renamed() {
    let sites = separate_clusters();
    let template = json!({
        "metadata": {"name": "db-{{site}}"},
        "spec": {
            "source": {"repoURL": "https://git.example/ops.git", "path": "{{site}}"},
            "destination": {"name": "{{site}}", "namespace": "shop"},
        },
    });
    let set = json!({
        "apiVersion": "argoproj.io/v1alpha1", "kind": "ApplicationSet",
        "metadata": {"name": "databases", "namespace": "argocd"},
        "spec": {"generators": [{"list": {"elements": [{"site": "eu"}]}}], "template": template},
    });
    sites.repo.write("argocd/set.yaml", &set.to_string());
    sites.repo.commit("Deploy with Argo CD");
    sites.edit("argocd/set.yaml", "databases", "mysql");

    let run = preview(&sites.repo, &["--git-only", "--fail-on-risk"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(warning_ids(&run).contains(&"deletes-data".to_owned()));
}
