//! If several sites deploy one folder, an overlay there would send all their backups to one
//! location. leeward refuses that. The owner of a folder is the Flux Kustomization or Argo CD
//! Application that deploys it.

use super::*;
use crate::support::exit_code::REFUSED;

const SHARED_LOCATION: &str = "refused sites-share-location";

fn deploy_on_two_sites(repo: &TestRepo) {
    for site in ["eu", "us"] {
        write_yaml(
            repo,
            &format!("sites/{site}/orders.yaml"),
            &flux_kustomization("orders", "orders", site_variable(site)),
        );
    }
}

/// A buffer keeps backups on volumes, which sites do not share.
#[test]
fn refuses_owners_with_identical_names_but_allows_a_buffer() {
    let repo = repo_with_cluster_in_bucket("orders");
    deploy_on_two_sites(&repo);

    for selection in ["", "--cluster orders:db/orders", "--action move"] {
        let run = commit_and_run(&repo, &format!("propose {FAILOVER} {selection}"));
        assert_output(
            &run,
            REFUSED,
            &[
                SHARED_LOCATION,
                "sites/eu",
                "sites/us",
                "a folder of its own",
            ],
        );
    }

    assert_eq!(repo.git(&["branch", "--list", "leeward/*"]), "");
    assert_output(
        &commit_and_run(&repo, "plan --storage old --action buffer --size 1Gi"),
        0,
        &["root-shared"],
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn refuses_one_owner_that_two_sites_include_until_each_has_a_folder() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_root(
        &repo,
        "common",
        &flux_kustomization("orders", "orders", json!({})),
    );

    for site in ["eu", "us"] {
        write_yaml(
            &repo,
            &format!("sites/{site}/kustomization.yaml"),
            &json!({"resources": ["../../common"]}),
        );
    }

    assert_output(
        &plan_failover(&repo),
        REFUSED,
        &[SHARED_LOCATION, "sites/eu", "sites/us"],
    );

    // Give each site its own folder, and point the site's copy of the owner there.
    for site in ["eu", "us"] {
        let kustomization = json!({
            "resources": ["../../common"],
            "patches": [patch("orders", "/spec/path", &json!(site))],
        });
        write_yaml(
            &repo,
            &format!("sites/{site}/kustomization.yaml"),
            &kustomization,
        );

        write_yaml(
            &repo,
            &format!("{site}/kustomization.yaml"),
            &json!({"resources": ["../orders"]}),
        );
    }

    merge_stage(&repo, "protect", FAILOVER);
    for name in ["new", "new-binlogs"] {
        let buckets = ["eu", "us"]
            .map(|site| built_backup(&repo, site)["storages"][name]["s3"]["bucket"].take());
        assert!(
            buckets.iter().all(Value::is_string) && buckets[0] != buckets[1],
            "{buckets:?}"
        );
    }
}

#[test]
fn counts_each_bootstrapped_site_once() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_yaml(
        &repo,
        "common/orders.yaml",
        &flux_kustomization("orders", "orders", json!({})),
    );
    let bootstrap = |site: &str| {
        write_root(
            &repo,
            &format!("{site}/flux-system"),
            &flux_kustomization("flux-system", site, json!({})),
        );
        write_yaml(
            &repo,
            &format!("{site}/apps.yaml"),
            &flux_kustomization("apps", "common", json!({})),
        );
    };

    bootstrap("eu");
    // Neither `root-shared` nor `sites-share-location` is reported.
    assert_succeeds_without(&plan_failover(&repo), "share");
    bootstrap("us");
    assert_output(&plan_failover(&repo), REFUSED, &[SHARED_LOCATION]);
}

#[test]
fn two_owners_on_one_site_share_only_if_they_create_two_clusters() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_root(
        &repo,
        "site/flux-system",
        &flux_kustomization("flux-system", "site", json!({})),
    );
    write_yaml(
        &repo,
        "site/a.yaml",
        &flux_kustomization("a", "orders", json!({})),
    );
    write_yaml(
        &repo,
        "site/b.yaml",
        &flux_kustomization("b", "orders", json!({})),
    );

    assert_succeeds_without(&plan_failover(&repo), SHARED_LOCATION);

    for spec in [
        json!({"targetNamespace": "other"}),
        json!({"kubeConfig": {"secretRef": {"name": "us"}}}),
    ] {
        write_yaml(
            &repo,
            "site/b.yaml",
            &flux_kustomization("b", "orders", spec),
        );
        assert_output(&plan_failover(&repo), REFUSED, &[SHARED_LOCATION]);
    }
}

#[test]
fn refuses_two_argo_destinations() {
    let repo = repo_with_cluster_in_bucket("orders");
    let source = json!({"path": "orders"});
    let applications =
        ["eu", "us"].map(|site| application(site, &source, &format!("https://{site}.example")));
    write_yaml(
        &repo,
        "apps.yaml",
        &json!({"apiVersion": "v1", "kind": "List", "items": applications}),
    );

    assert_output(
        &plan_failover(&repo),
        REFUSED,
        &[SHARED_LOCATION, "eu.example", "us.example"],
    );
}

#[test]
fn counts_the_destinations_of_an_application_set() {
    let repo = repo_with_cluster_in_bucket("orders");
    repo.write("sites/eu/config.json", r#"{"server": "eu"}"#);
    repo.write("sites/us/config.json", r#"{"server": "us"}"#);
    let list = json!({
        "list": {"elements": [{"server": "eu", "app": "orders"}, {"server": "us", "app": "web"}]},
    });
    let directories = json!({"git": {"directories": [{"path": "*"}]}});

    for (generator, path, is_shared) in [
        (list.clone(), "orders", true),
        (list, "{{app}}", false),
        (json!({"clusters": {}}), "orders", true),
        (json!({"clusters": {}}), "{{name}}", false),
        (
            json!({"git": {"files": [{"path": "sites/*/config.json"}]}}),
            "orders",
            true,
        ),
        (
            json!({"git": {"files": [{"path": "sites/eu/*.json"}]}}),
            "orders",
            false,
        ),
        (
            json!({"matrix": {"generators": [directories, {"clusters": {}}]}}),
            "{{ path }}",
            true,
        ),
    ] {
        let template = application("app", &json!({"path": path}), "{{server}}");
        write_yaml(&repo, "set.yaml", &application_set(&generator, &template));
        let run = plan_failover(&repo);
        assert_eq!(
            (output(&run).contains(SHARED_LOCATION), run.code != 0),
            (is_shared, is_shared),
            "{generator}: {run:?}"
        );
    }
}

#[test]
fn a_templated_destination_alone_does_not_mean_several_sites() {
    let repo = repo_with_cluster_in_bucket("orders");
    let template = application("app", &json!({"path": "orders"}), "{{ .server | lower }}");
    write_yaml(&repo, "app.yaml", &template);
    assert_succeeds_without(&plan_failover(&repo), SHARED_LOCATION);

    for (elements, code) in [
        (json!([{"server": "EU"}]), 0),
        (json!([{"server": "EU"}, {"server": "US"}]), REFUSED),
    ] {
        write_yaml(
            &repo,
            "app.yaml",
            &application_set(&json!({"list": {"elements": elements}}), &template),
        );
        assert_output(&plan_failover(&repo), code, &[]);
    }
}

#[test]
fn accepts_a_listed_storage_only_if_a_variable_separates_the_sites() {
    for (bucket, code, finding) in [
        ("spare-${site}", 0, "root-shared"),
        ("spare", REFUSED, SHARED_LOCATION),
    ] {
        let mut settings = backup_settings(OLD, "orders-${site}");
        settings["pitr"]["enabled"] = json!(false);
        settings["storages"]["spare"] = storage(HEALTHY, bucket);
        let repo = TestRepo::empty();
        write_root(&repo, "orders", &cluster("orders", &settings));
        deploy_on_two_sites(&repo);

        assert_output(
            &commit_and_run(&repo, "plan --storage old --to spare"),
            code,
            &[finding],
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_merged_incident_cannot_resume_but_can_fail_back() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_yaml(
        &repo,
        "sites/eu/orders.yaml",
        &flux_kustomization("orders", "orders", site_variable("eu")),
    );
    merge_stage(&repo, "protect", FAILOVER);
    deploy_on_two_sites(&repo);
    repo.commit("Deploy on a second site");

    // The suggested failback needs a backup on the old storage first, so it cannot be followed
    // automatically.
    let run_unchecked = |line: &str| {
        Run::from_output(
            repo.shell_command(&format!("leeward {line}"))
                .output()
                .unwrap(),
        )
    };

    assert_output(
        &run_unchecked(&format!("plan {FAILOVER}")),
        0,
        &["warning sites-share-location"],
    );
    assert_output(
        &run_unchecked("propose --stage resume --confirmed-backup one"),
        REFUSED,
        &[SHARED_LOCATION, "--stage failback"],
    );

    merge_stage(&repo, "failback", "--confirmed-backup two");
    let built = built_backup(&repo, "orders");
    for pointer in ["/schedule", "/pitr", "/storages/old", "/storages/logs"] {
        assert_eq!(
            built.pointer(pointer),
            backup_settings(OLD, "orders").pointer(pointer)
        );
    }

    assert_output(
        &commit_and_run(&repo, "plan --stage cleanup"),
        REFUSED,
        &["backups-not-read", "deployed several times"],
    );
}
