//! A plan warns about clusters that it does not move and that keep backing up to the failed endpoint.

use super::*;

#[test]
fn names_every_unselected_cluster_on_the_endpoint() {
    let repo = repository("orders");
    let names: Vec<String> = (0..8)
        .map(|number| format!("site{number}:db/orders"))
        .collect();
    for site in names.iter().filter_map(|name| name.split(':').next()) {
        write_root(
            &repo,
            site,
            &cluster("orders", &backup("https://OLD.example:443/", site)),
        );
    }

    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let excluded = run(&repo, &format!("plan {FAILOVER} --exclude {}", names[0]));
    assert_output(
        &excluded,
        0,
        &["not selected, and still backing up to `old.example:443`: `site0:db/orders`"],
    );

    write_root(&repo, "first", &cluster("first", &backup(OLD, "first")));
    write_root(
        &repo,
        "unaffected",
        &cluster("orders", &backup(HEALTHY, "orders")),
    );

    for flags in [
        "first",
        "orders:db/orders",
        "first --format markdown",
        "first --format json",
    ] {
        let run = run(&repo, &format!("plan {FAILOVER} --cluster {flags}"));
        assert_output(&run, 0, &names);
        assert_succeeds_without(&run, "unaffected:db/orders");
    }
}

#[test]
fn names_a_cluster_whose_binlogs_stay_on_its_second_site() {
    let repo = repository("orders");
    let mut settings = backup("https://${site}.example", "wiki");
    settings["schedule"] = json!([]);
    write_root(&repo, "wiki", &cluster("wiki", &settings));
    for site in ["healthy", "old"] {
        write(
            &repo,
            &format!("sites/{site}.yaml"),
            &flux_kustomization("wiki", "wiki", site_variable(site)),
        );
    }

    assert_output(
        &run(&repo, &format!("plan {FAILOVER} --cluster orders")),
        0,
        &["`wiki:db/wiki`"],
    );
}

#[test]
fn a_named_root_does_not_hide_a_broken_one() {
    let repo = repository("orders");
    write_root(&repo, "wiki", &cluster("wiki", &backup(OLD, "wiki")));
    repo.write(
        "wiki/kustomization.yaml",
        "resources: [object.yaml, missing.yaml]\n",
    );

    assert_output(
        &run(&repo, &format!("plan {FAILOVER} --cluster orders:orders")),
        0,
        &["`wiki` is left out"],
    );
}

#[test]
fn names_an_unreferenced_manifest_but_not_a_patch() {
    let repo = repository("orders");
    write(
        &repo,
        "orders/patch.yaml",
        &cluster("orders", &backup(OLD, "patched")),
    );
    repo.write(
        "orders/kustomization.yaml",
        "resources: [object.yaml]\npatches:\n- path: patch.yaml\n",
    );

    assert_succeeds_without(&plan(&repo), "cluster-left-behind");

    write(
        &repo,
        "manual/wiki.yaml",
        &cluster("wiki", &backup(OLD, "wiki")),
    );
    assert_output(
        &plan(&repo),
        0,
        &["possibly still", "--cluster manual:db/wiki"],
    );

    let named = run(
        &repo,
        &format!("plan {FAILOVER} --cluster manual:db/wiki --create-kustomization"),
    );
    assert_succeeds_without(&named, "unreferenced");
}
