//! A plan warns about clusters that it does not move and that keep backing up to the failed
//! endpoint.
//!
//! `OLD` is that endpoint. A cluster is named `ROOT:NAMESPACE/NAME`, where the root is the folder
//! that gets deployed.

use super::*;

#[test]
fn names_every_unselected_cluster_on_the_endpoint() {
    let repo = repo_with_cluster_in_bucket("orders");
    // Eight more clusters use the failed endpoint, in another spelling.
    let sites: Vec<String> = (0..8).map(|number| format!("site{number}")).collect();
    for site in &sites {
        write_root(
            &repo,
            site,
            &cluster("orders", &backup_settings("https://OLD.example:443/", site)),
        );
    }

    let excluded = commit_and_run(&repo, &format!("plan {FAILOVER} --exclude site0:db/orders"));
    assert_output(
        &excluded,
        0,
        &["not in this change, and still backing up to `old.example:443`: `site0:db/orders`"],
    );

    // If one cluster is selected, every format names all eight, but no cluster on another endpoint.
    write_root(
        &repo,
        "first",
        &cluster("first", &backup_settings(OLD, "first")),
    );
    write_root(
        &repo,
        "unaffected",
        &cluster("orders", &backup_settings(HEALTHY, "orders")),
    );

    for flags in [
        "--cluster first",
        "--cluster orders:db/orders",
        "--cluster first --format markdown",
        "--cluster first --format json",
    ] {
        let run = commit_and_run(&repo, &format!("plan {FAILOVER} {flags}"));
        for site in &sites {
            assert_output(&run, 0, &[&format!("{site}:db/orders")]);
        }
        assert_succeeds_without(&run, "unaffected:db/orders");
    }
}

#[test]
fn names_a_cluster_whose_binlogs_stay_on_its_second_site() {
    let repo = repo_with_cluster_in_bucket("orders");
    // Without schedules, only the binlogs use the endpoint. On the site `old`, that is `OLD`.
    let mut settings = backup_settings("https://${site}.example", "wiki");
    settings["schedule"] = json!([]);
    write_root(&repo, "wiki", &cluster("wiki", &settings));
    for site in ["healthy", "old"] {
        write_yaml(
            &repo,
            &format!("sites/{site}.yaml"),
            &flux_kustomization("wiki", "wiki", site_variable(site)),
        );
    }

    assert_output(
        &commit_and_run(&repo, &format!("plan {FAILOVER} --cluster orders")),
        0,
        &["`wiki:db/wiki`"],
    );
}

#[test]
fn a_named_root_does_not_hide_a_broken_one() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_root(
        &repo,
        "wiki",
        &cluster("wiki", &backup_settings(OLD, "wiki")),
    );
    repo.write(
        "wiki/kustomization.yaml",
        "resources: [object.yaml, missing.yaml]\n",
    );

    assert_output(
        &commit_and_run(&repo, &format!("plan {FAILOVER} --cluster orders:orders")),
        0,
        &["`wiki` is left out"],
    );
}

#[test]
fn names_an_unreferenced_manifest_but_not_a_patch() {
    let repo = repo_with_cluster_in_bucket("orders");
    write_yaml(
        &repo,
        "orders/patch.yaml",
        &cluster("orders", &backup_settings(OLD, "patched")),
    );
    repo.write(
        "orders/kustomization.yaml",
        "resources: [object.yaml]\npatches:\n- path: patch.yaml\n",
    );

    assert_succeeds_without(&plan_failover(&repo), "cluster-left-behind");

    // No kustomization lists this file.
    write_yaml(
        &repo,
        "manual/wiki.yaml",
        &cluster("wiki", &backup_settings(OLD, "wiki")),
    );
    assert_output(
        &plan_failover(&repo),
        0,
        &["possibly still", "--cluster manual:db/wiki"],
    );

    let named = commit_and_run(
        &repo,
        &format!("plan {FAILOVER} --cluster manual:db/wiki --create-kustomization"),
    );
    assert_succeeds_without(&named, "unreferenced");
}
