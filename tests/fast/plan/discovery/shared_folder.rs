//! Sites that deploy one folder must not get one backup location.

use super::*;
use crate::support::repo::has_program;

const REFUSED: &str = "refused sites-share-location";

fn deploy_on_two_sites(world: &World) {
    for site in ["eu", "us"] {
        write(world, &format!("sites/{site}/orders.yaml"), &flux("orders", "orders", site_variable(site)));
    }
}

#[test]
fn refuses_owners_with_identical_names_but_allows_a_buffer() {
    let world = repository("orders-${site}");
    deploy_on_two_sites(&world);

    for selection in ["", "--cluster orders:db/orders", "--action move"] {
        let run = run(&world, &format!("propose {FAILOVER} {selection}"));
        assert_output(&run, 3, &[REFUSED, "sites/eu", "sites/us", "a folder of its own"]);
    }
    assert_eq!(world.git(&["branch", "--list", "leeward/*"]), "");
    assert_output(&run(&world, "plan --storage old --action buffer --size 1Gi"), 0, &["root-shared"]);
}

#[test]
fn refuses_one_owner_that_two_sites_include_until_each_has_a_folder() {
    if !has_program("refuses_one_owner_that_two_sites_include_until_each_has_a_folder") {
        return;
    }
    let world = repository("orders");
    write_root(&world, "common", &flux("orders", "orders", json!({})));
    for site in ["eu", "us"] {
        write(&world, &format!("sites/{site}/kustomization.yaml"), &json!({"resources": ["../../common"]}));
    }
    assert_output(&plan(&world), 3, &[REFUSED, "sites/eu", "sites/us"]);

    for site in ["eu", "us"] {
        let kustomization =
            json!({"resources": ["../../common"], "patches": [patch("orders", "/spec/path", &json!(site))]});
        write(&world, &format!("sites/{site}/kustomization.yaml"), &kustomization);
        write(&world, &format!("{site}/kustomization.yaml"), &json!({"resources": ["../orders"]}));
    }
    merge_stage(&world, "protect", FAILOVER);
    for name in ["new", "new-binlogs"] {
        let buckets = ["eu", "us"].map(|site| built_backup(&world, site)["storages"][name]["s3"]["bucket"].take());
        assert!(buckets.iter().all(Value::is_string) && buckets[0] != buckets[1], "{buckets:?}");
    }
}

#[test]
fn counts_each_bootstrapped_site_once() {
    let world = repository("orders");
    write(&world, "common/orders.yaml", &flux("orders", "orders", json!({})));
    let bootstrap = |site: &str| {
        write_root(&world, &format!("{site}/flux-system"), &flux("flux-system", site, json!({})));
        write(&world, &format!("{site}/apps.yaml"), &flux("apps", "common", json!({})));
    };

    bootstrap("eu");
    assert_succeeds_without(&plan(&world), "share");
    bootstrap("us");
    assert_output(&plan(&world), 3, &[REFUSED]);
}

#[test]
fn two_owners_on_one_site_share_only_if_they_create_two_clusters() {
    let world = repository("orders");
    write_root(&world, "site/flux-system", &flux("flux-system", "site", json!({})));
    write(&world, "site/a.yaml", &flux("a", "orders", json!({})));
    write(&world, "site/b.yaml", &flux("b", "orders", json!({})));
    assert_succeeds_without(&plan(&world), REFUSED);

    for spec in [json!({"targetNamespace": "other"}), json!({"kubeConfig": {"secretRef": {"name": "us"}}})] {
        write(&world, "site/b.yaml", &flux("b", "orders", spec));
        assert_output(&plan(&world), 3, &[REFUSED]);
    }
}

#[test]
fn refuses_two_argo_destinations() {
    let world = repository("orders");
    let source = json!({"path": "orders"});
    let applications = ["eu", "us"].map(|site| application(site, &source, &format!("https://{site}.example")));
    write(&world, "apps.yaml", &json!({"apiVersion": "v1", "kind": "List", "items": applications}));

    assert_output(&plan(&world), 3, &[REFUSED, "eu.example", "us.example"]);
}

#[test]
fn counts_the_destinations_of_an_application_set() {
    let world = repository("orders");
    world.write("sites/eu/config.json", r#"{"server": "eu"}"#);
    world.write("sites/us/config.json", r#"{"server": "us"}"#);
    let list = json!({"list": {"elements": [{"server": "eu", "app": "orders"}, {"server": "us", "app": "web"}]}});
    let directories = json!({"git": {"directories": [{"path": "*"}]}});

    for (generator, path, is_shared) in [
        (list.clone(), "orders", true),
        (list, "{{app}}", false),
        (json!({"clusters": {}}), "orders", true),
        (json!({"clusters": {}}), "{{name}}", false),
        (json!({"git": {"files": [{"path": "sites/*/config.json"}]}}), "orders", true),
        (json!({"git": {"files": [{"path": "sites/eu/*.json"}]}}), "orders", false),
        (json!({"matrix": {"generators": [directories, {"clusters": {}}]}}), "{{ .path.path }}", true),
    ] {
        let template = application("app", &json!({"path": path}), "{{server}}");
        write(&world, "set.yaml", &application_set(&generator, &template));
        let run = plan(&world);
        assert_eq!((output(&run).contains(REFUSED), run.code != 0), (is_shared, is_shared), "{generator}: {run:?}");
    }
}

#[test]
fn a_templated_destination_alone_does_not_mean_several_sites() {
    let world = repository("orders");
    let template = application("app", &json!({"path": "orders"}), "{{ .server | lower }}");
    write(&world, "app.yaml", &template);
    assert_succeeds_without(&plan(&world), REFUSED);

    for (elements, code) in [(json!([{"server": "EU"}]), 0), (json!([{"server": "EU"}, {"server": "US"}]), 3)] {
        write(&world, "app.yaml", &application_set(&json!({"list": {"elements": elements}}), &template));
        assert_output(&plan(&world), code, &[]);
    }
}

#[test]
fn accepts_a_listed_storage_only_if_a_variable_separates_the_sites() {
    for (bucket, code, finding) in [("spare-${site}", 0, "root-shared"), ("spare", 3, REFUSED)] {
        let mut settings = backup(OLD, "orders-${site}");
        settings["pitr"]["enabled"] = json!(false);
        settings["storages"]["spare"] = storage(HEALTHY, bucket);
        let world = World::empty();
        write_root(&world, "orders", &cluster("orders", &settings));
        deploy_on_two_sites(&world);

        assert_output(&run(&world, "plan --storage old --to spare"), code, &[finding]);
    }
}

#[test]
fn a_merged_incident_cannot_resume_but_can_fail_back() {
    if !has_program("a_merged_incident_cannot_resume_but_can_fail_back") {
        return;
    }
    let world = repository("orders-${site}");
    write(&world, "sites/eu/orders.yaml", &flux("orders", "orders", site_variable("eu")));
    merge_stage(&world, "protect", FAILOVER);
    deploy_on_two_sites(&world);

    assert_output(&plan(&world), 0, &["warning sites-share-location"]);
    assert_output(&run(&world, "propose --stage resume --confirmed-backup one"), 3, &[REFUSED, "--stage failback"]);

    merge_stage(&world, "failback", "--confirmed-backup two");
    let built = built_backup(&world, "orders");
    for pointer in ["/schedule", "/pitr", "/storages/old", "/storages/logs"] {
        assert_eq!(built.pointer(pointer), backup(OLD, "orders-${site}").pointer(pointer));
    }

    assert_output(&run(&world, "plan --stage cleanup"), 3, &["backups-not-read", "deployed several times"]);
}
