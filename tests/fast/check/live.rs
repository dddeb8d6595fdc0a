//! `check` with fake API servers and storages on two sites.

use serde_json::json;

use crate::support::check::{check, healthy_sites};
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::http::Request;
use crate::support::object_store::ObjectStore;
use crate::support::readiness::{checks_in_state, problems, site_entry};
use crate::support::restore::restore;
use crate::support::s3::{FakeS3, is_for_marker, is_signed, s3_error, starts_with};
use crate::support::stored_backup::Objects;
use crate::support::two_sites::{CONTEXTS, SITES, flux_kustomization};

const CLUSTER_PATH: &str = "/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db";

#[test]
fn a_healthy_setup_is_ready_and_only_the_target_gets_a_test_object() {
    let stored = healthy_sites();

    insta::assert_snapshot!(stored.leeward(&["check"]).success().stdout);

    let is_write = |request: &Request| !["GET", "HEAD"].contains(&&*request.method);
    assert_eq!(stored.site("eu").old.s3.count_requests(is_write), 0);
    let target = &stored.new.s3;
    assert_eq!(
        target.count_requests(|request| is_write(request) && !is_for_marker(request)),
        0
    );
    assert_eq!(
        target.count_requests(starts_with("PUT")),
        target.count_requests(starts_with("DELETE"))
    );
    assert!(
        SITES
            .iter()
            .all(|site| stored.site(site).api.writes().is_empty())
    );
}

#[test]
fn without_keys_no_cluster_is_ready() {
    let stored = healthy_sites();
    stored.sites.edit("leeward.yaml", "readSecrets: true\n", "");
    stored.site("us").api.deny("get", "secrets");
    assert_eq!(check(&stored, &[], EXTERNAL)["state"], "cannot-tell");

    stored
        .sites
        .edit("leeward.yaml", "targets:", "readSecrets: false\ntargets:");
    let report = check(&stored, &[], SUCCESS);

    assert_eq!(report["trusted"], json!(["no-keys"]));
    let passed = checks_in_state(site_entry(&report, "us"), "ready");
    assert_eq!(
        passed,
        ["schedule", "target", "plan", "certificate", "source"]
    );
    assert_eq!(site_entry(&report, "eu")["failover"], "not-checked");
    assert_eq!(stored.new.s3.count_requests(is_signed), 0);
}

#[test]
fn without_a_configured_context_the_current_one_is_read() {
    let stored = healthy_sites();
    stored.sites.edit("leeward.yaml", CONTEXTS, "");
    let site = stored.site("eu");
    site.set_backup_status("daily", "state", "Failed");

    let run = stored.sites.repo.leeward_with_env(
        &["check", "--cluster", "eu:shop/db", "--format", "json"],
        &[("KUBECONFIG", "../kubeconfig")],
    );

    assert_eq!(run.code, FOUND, "{run:?}");
    assert!(problems(&run.json()["clusters"][0]).contains(&"backup-missing"));
}

#[test]
fn a_target_whose_key_can_only_read_is_not_ready() {
    let stored = healthy_sites();
    let deny_upload =
        |request: &Request| (request.method == "PUT").then(|| s3_error(403, "AccessDenied"));
    stored.new.s3.server.intercept(deny_upload);

    let report = check(&stored, &[], FOUND);

    assert_eq!(problems(site_entry(&report, "eu")), ["AccessDenied"]);
}

#[test]
fn the_failing_server_under_another_name_is_no_target() {
    let stored = healthy_sites();
    let old = stored.site("eu").old;
    old.put("dr", Objects::new());
    let other_name = old.endpoint().replace("127.0.0.1", "localhost");
    stored
        .sites
        .edit("leeward.yaml", &stored.new.endpoint(), &other_name);

    let report = check(&stored, &[], FOUND);

    assert_eq!(problems(site_entry(&report, "eu")), ["target-missing"]);
}

#[test]
fn a_kustomization_that_is_suspended_on_its_site_cannot_fail_over() {
    let stored = healthy_sites();
    for site in SITES {
        let mut owner = flux_kustomization(site, site);
        stored
            .sites
            .repo
            .write(&format!("flux/{site}.yaml"), &owner.to_string());
        owner["spec"]["suspend"] = (site == "us").into();
        stored.site(site).api.put(owner);
    }
    stored.sites.repo.commit("Deploy both sites with Flux");

    let report = check(&stored, &[], FOUND);

    assert_eq!(
        problems(site_entry(&report, "us")),
        ["controller-suspended"]
    );
    assert!(problems(site_entry(&report, "eu")).is_empty());
}

#[test]
fn a_failed_read_is_not_a_missing_object() {
    for (verb, resource) in [
        ("get", "secrets"),
        ("get", "perconaxtradbclusters"),
        ("list", "perconaxtradbclusterbackups"),
    ] {
        let stored = healthy_sites();
        stored.site("us").api.deny(verb, resource);

        let report = check(&stored, &[], EXTERNAL);

        assert!(problems(site_entry(&report, "us")).is_empty());
        assert_eq!(site_entry(&report, "eu")["state"], "ready");
        check(&stored, &["--context", "eu"], SUCCESS);
    }
}

#[test]
fn each_site_answers_for_its_own_service() {
    let stored = healthy_sites();
    let endpoint = stored.new.endpoint();
    stored
        .sites
        .edit("leeward.yaml", &endpoint, "http://minio.storage.svc:9000");
    stored.site("eu").api.put(json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"namespace": "storage", "name": "minio"},
        "spec": {"selector": {"app": "minio"}, "ports": [{"port": 9000}]},
    }));
    stored.site("us").api.deny("get", "services");

    let report = check(&stored, &[], FOUND);

    assert_eq!(problems(site_entry(&report, "eu")), ["EndpointUnreachable"]);
    let refused = site_entry(&report, "us");
    assert_eq!(refused["failover"], "cannot-tell");
    assert!(
        refused.to_string().contains("pods/portforward"),
        "{refused:#}"
    );
}

#[test]
fn a_new_backup_turns_damage_into_a_warning() {
    let stored = healthy_sites();
    stored
        .site("us")
        .add_backup("broken", "05:00", 110)
        .lose_a_chunk();
    assert_eq!(
        problems(site_entry(&check(&stored, &[], FOUND), "us")),
        ["backup-damaged"]
    );

    stored.site("us").add_backup("manual", "06:00", 120);

    let report = check(&stored, &[], SUCCESS);
    assert_eq!(
        site_entry(&report, "us")["findings"][0]["id"],
        "backup-damaged"
    );
}

#[test]
fn binlogs_get_one_upload_interval_to_reach_a_new_backup() {
    let stored = healthy_sites();
    stored.site("us").add_backup("manual", "09:58", 200);
    assert_eq!(
        site_entry(&check(&stored, &[], SUCCESS), "us")["restore"],
        "not-checked"
    );

    let later = stored.leeward_at("2026-11-22T10:10:00Z", &["check", "--format", "json"]);

    assert_eq!(
        problems(site_entry(&later.json(), "us")),
        ["binlogs-overdue"]
    );
}

#[test]
fn the_live_cluster_can_put_continuous_binlogs_in_doubt() {
    let stored = healthy_sites();
    stored.site("eu").api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = json!("error");
    });
    stored.site("us").api.change(CLUSTER_PATH, |cluster| {
        cluster["spec"]["backup"]["pitr"]["enabled"] = json!(false);
    });

    let report = check(&stored, &[], FOUND);

    assert_eq!(
        checks_in_state(site_entry(&report, "eu"), "cannot-tell"),
        ["binlogs"]
    );
    assert_eq!(problems(site_entry(&report, "us")), ["binlogs-paused"]);
}

#[test]
fn problems_come_first_with_their_fixes() {
    let stored = healthy_sites();
    stored.site("us").add_binlog("09:30", "171-180");
    stored
        .new
        .s3
        .set_response(s3_error(403, "InvalidAccessKeyId"));

    let run = stored.leeward(&["check"]);

    let address = stored.new.endpoint().replace("http://", "");
    assert_eq!(run.code, FOUND);
    insta::assert_snapshot!(run.stdout.replace(&address, "127.0.0.1:PORT"));
}

#[test]
fn verifies_the_backups_of_a_cluster_from_terraform() {
    let stored = healthy_sites();
    let release =
        "resource \"helm_release\" \"db\" {\n  name = \"other\"\n  chart = \"pxc-db\"\n}\n";
    stored.sites.repo.write("terraform/db.tf", release);
    stored.sites.repo.commit("Add a cluster from Terraform");
    let api = stored.site("us").api;
    let mut other = api.objects("perconaxtradbclusters").remove(0);
    other["metadata"]["name"] = json!("other");
    api.put(other);

    let report = check(&stored, &[], FOUND);

    assert_eq!(report["clusters"][0]["cluster"], "shop/other");
    assert_eq!(problems(&report["clusters"][0]), ["backup-missing"]);
    assert!(
        report["clusters"][0]
            .to_string()
            .contains("terraform/db.tf")
    );
    assert_eq!(report["clusters"].as_array().unwrap().len(), 3);
}

#[test]
fn a_readable_backup_does_not_hide_that_the_next_one_would_fail() {
    let stored = healthy_sites();
    stored.site("us").api.change(CLUSTER_PATH, |cluster| {
        cluster["spec"]["backup"]["storages"]["old"]["s3"]["bucket"] = json!("typo");
    });
    stored.site("eu").add_backup("manual", "06:00", 120);
    stored
        .site("eu")
        .set_backup_status("manual", "state", "Failed");

    let report = check(&stored, &[], FOUND);

    assert_eq!(
        checks_in_state(site_entry(&report, "us"), "not-ready"),
        ["storage"]
    );
    assert_eq!(
        site_entry(&report, "us")["findings"][0]["id"],
        "live-differs"
    );
    assert_eq!(
        site_entry(&report, "eu")["findings"][0]["id"],
        "backups-failing"
    );
}

#[test]
fn a_hanging_restore_blocks_only_its_own_site() {
    let stored = healthy_sites();
    stored
        .site("us")
        .api
        .put(restore("shop", "earlier", &json!({})));

    let report = check(&stored, &[], FOUND);

    assert_eq!(problems(site_entry(&report, "us")), ["restore-unfinished"]);
    assert_eq!(site_entry(&report, "eu")["state"], "ready");
}

#[test]
fn a_restored_cluster_needs_a_new_backup() {
    let stored = healthy_sites();
    let mut finished = restore("shop", "undo", &json!({}));
    finished["metadata"]["creationTimestamp"] = "2026-11-22T05:00:00Z".into();
    finished["status"] = json!({"state": "Succeeded"});
    stored.site("us").api.put(finished);

    let report = check(&stored, &[], FOUND);
    assert_eq!(problems(site_entry(&report, "us")), ["backup-missing"]);

    stored.site("us").add_backup("manual", "06:00", 120);
    check(&stored, &[], SUCCESS);
}

#[test]
fn a_key_with_a_session_token_is_ready_only_where_backups_send_the_token() {
    let mut stored = healthy_sites();
    let server = FakeS3::start().on(
        |request| is_signed(request) && request.header("x-amz-security-token").is_none(),
        s3_error(403, "InvalidAccessKeyId"),
    );
    stored
        .sites
        .edit("leeward.yaml", &stored.new.endpoint(), &server.endpoint());
    stored.new = ObjectStore::behind(server);
    stored.new.put("dr", Objects::new());
    for site in SITES {
        stored
            .site(site)
            .api
            .change("/api/v1/namespaces/shop/secrets/keys", |secret| {
                secret["data"]["AWS_SESSION_TOKEN"] = "c2VzYW1lLXRva2Vu".into();
            });
    }
    stored.site("us").set_cr_version("1.19.0");

    let report = stored.leeward(&["check", "--format", "json"]).json();

    assert_eq!(site_entry(&report, "eu")["failover"], "ready");
    let old_site = site_entry(&report, "us");
    assert_eq!(old_site["failover"], "not-ready");
    assert!(old_site.to_string().contains("AWS_SESSION_TOKEN"));
}

#[test]
fn a_collector_without_a_cache_or_a_recent_upload_is_taken_on_trust() {
    let stored = healthy_sites();

    let run = stored.leeward_at("2026-11-22T11:00:00Z", &["check", "--format", "json"]);

    let report = run.success().json();
    assert_eq!(report["trusted"], json!(["idle-database"]));
    assert_eq!(site_entry(&report, "eu")["restore"], "not-checked");
}

#[test]
fn one_site_does_not_answer_for_the_others_that_deploy_its_folder() {
    let stored = healthy_sites();
    let repo = &stored.sites.repo;
    for site in SITES {
        let mut owner = flux_kustomization(site, "eu");
        owner["spec"]["kubeConfig"] = json!({"secretRef": {"name": site}});
        repo.write(&format!("flux/{site}.yaml"), &owner.to_string());
    }
    repo.commit("Deploy one folder to two sites");
    let restore_answer = |flags: &[&str]| {
        let args = [&["check", "--cluster=eu:shop/db", "--format=json"], flags].concat();
        site_entry(&stored.leeward(&args).json(), "eu")["restore"].clone()
    };

    assert_eq!(restore_answer(&[]), "cannot-tell");
    assert_eq!(restore_answer(&["--context=eu"]), "not-checked");

    for site in SITES {
        let folder = format!("sites/{site}");
        let mut owner = flux_kustomization(site, &folder);
        owner["spec"]["kubeConfig"] = json!({"secretRef": {"name": site}});
        repo.write(&format!("flux/{site}.yaml"), &owner.to_string());
        repo.write(
            &format!("{folder}/kustomization.yaml"),
            "resources: [../../eu]\n",
        );
        repo.replace(
            "leeward.yaml",
            &format!("{site}:shop/db"),
            &format!("{folder}:shop/db"),
        );
    }
    repo.commit("Give each site a folder of its own");
    let report = stored
        .leeward(&["check", "--cluster=sites/eu:shop/db", "--format=json"])
        .json();
    assert_eq!(report["clusters"][0]["restore"], "ready", "{report:#}");
}

#[test]
fn recent_binlogs_prove_nothing_for_a_cluster_in_the_state_error() {
    let stored = healthy_sites();
    let path = "/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db";
    stored.site("eu").api.change(path, |cluster| {
        cluster["status"]["state"] = "error".into();
    });

    let run = stored.leeward(&["check", "--format=json"]);

    assert_eq!(run.code, 4, "{run:?}");
    assert_eq!(site_entry(&run.json(), "eu")["restore"], "cannot-tell");
}
