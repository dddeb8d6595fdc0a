//! Without `--cluster`, `verify` checks every cluster of the incident on its own site.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use serde_json::json;

use super::sites::{
    NOW, apply, complete_backups, follow, merge_at, per_cluster, run, succeeded_status,
    verify_once, verify_test_backups,
};
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::stored_sites::{StoredSites, unwrapped};
use crate::support::two_sites::{CONTEXTS, SITES};
use crate::support::verify::helpers::BACKUP_RESOURCE;

fn failed_over() -> StoredSites {
    let stored = StoredSites::failed_over();
    apply(&stored);
    stored
}

/// Returns a failover of `shop/db` on both sites and of `shop/db2` on the site `eu`.
fn with_two_clusters_in_eu() -> StoredSites {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    let second = repo
        .read("eu/db.yaml")
        .replace("name: db", "name: db2")
        .replace("pxc/eu/", "pxc/eu2/");
    repo.write("eu/db2.yaml", &second);
    repo.replace(
        "eu/kustomization.yaml",
        "- db.yaml",
        "- db.yaml\n  - db2.yaml",
    );
    repo.replace(
        "leeward.yaml",
        "clusters:\n",
        "clusters:\n  'eu:shop/db2': {context: eu}\n",
    );
    repo.commit("Add a cluster");
    stored
        .sites
        .run_and_merge("leeward propose --incident outage --storage old --to new");

    for site in SITES {
        let api = stored.site(site).api;
        for text in repo.leeward(&["build", site]).stdout.split("---\n") {
            let mut cluster: serde_json::Value = serde_yaml::from_str(text).unwrap();
            cluster["metadata"]["generation"] = json!(1);
            cluster["status"] = json!({"state": "ready", "observedGeneration": 1});
            api.put(cluster);
        }
        api.before_request(|_, objects| objects.retain(|_, object| object["kind"] != "Deployment"));
    }
    stored
}

#[test]
fn each_cluster_has_a_row_and_one_proposal_follows() {
    let stored = failed_over();

    let waiting = run(&stored, "verify --test-backup --wait-timeout 0");
    assert_eq!(waiting.code, FOUND, "{waiting:?}");
    let rows = "Incident outage: 0 of 2 clusters passed, 2 waiting \
                SITE CLUSTER STAGE VERDICT BACKUP BINLOGS \
                eu eu:shop/db protect waiting leeward-outage-1 (new) - \
                us us:shop/db protect waiting leeward-outage-1 (new) -";
    assert!(unwrapped(&waiting).starts_with(rows), "{}", waiting.stdout);
    let again = "Next: leeward verify --incident outage --kubeconfig ../kubeconfig --test-backup\n";
    assert!(waiting.stdout.ends_with(again), "{}", waiting.stdout);

    let list = verify_test_backups(&stored, "");
    assert_eq!(list["kind"], "VerdictList");
    assert_eq!(per_cluster(&list, "/context"), json!(SITES));
    assert_eq!(
        list["next"],
        "leeward propose --incident outage --stage resume --kubeconfig ../kubeconfig"
    );
    assert_eq!(
        follow(&stored, &list)["clusters"].as_array().unwrap().len(),
        2
    );
    for site in SITES {
        assert_eq!(stored.site(site).api.objects(BACKUP_RESOURCE).len(), 1);
    }
}

#[test]
fn complete_backups_on_all_sites_pass() {
    let stored = failed_over();
    for site in SITES {
        stored.site(site).add_backup("nightly", "11:00", 100);
    }

    let list = verify_once(&stored, "--secrets values");

    for checks in per_cluster(&list, "/report/checks").as_array().unwrap() {
        let objects = checks.as_array().unwrap().last().unwrap();
        assert_eq!(
            [&objects["name"], &objects["outcome"]],
            ["objects", "passed"]
        );
    }
    assert!(
        list["next"].as_str().unwrap().ends_with(" --read-secrets"),
        "{list:#}"
    );
}

#[test]
fn no_site_waits_before_the_test_backups_of_the_others_exist() {
    let stored = failed_over();
    let started_count = Arc::new(AtomicUsize::new(0));
    for site in SITES {
        let api = stored.site(site).api;
        let cluster = api.objects("perconaxtradbclusters").remove(0);
        let started_count = Arc::clone(&started_count);
        // A backup succeeds only after both have started.
        api.before_request(move |line, objects| {
            objects.retain(|_, object| object["kind"] != "Deployment");
            if line.starts_with("POST ") {
                started_count.fetch_add(1, Ordering::SeqCst);
            }
            for object in objects.values_mut() {
                if object["spec"]["pxcCluster"] == "db" && started_count.load(Ordering::SeqCst) == 2
                {
                    object["status"] = succeeded_status(&cluster, object);
                }
            }
        });
    }

    let list = run(
        &stored,
        "verify --test-backup --wait-timeout 120 --format json",
    )
    .json();

    assert_eq!(
        per_cluster(&list, "/report/backup/state"),
        json!(["Succeeded", "Succeeded"])
    );
}

#[test]
fn clusters_of_one_site_get_their_own_backups_within_one_timeout() {
    let stored = with_two_clusters_in_eu();

    let list = run(
        &stored,
        "verify --test-backup --wait-timeout 2 --format json",
    )
    .json();

    let names = json!(["leeward-outage-1", "leeward-outage-2", "leeward-outage-1"]);
    assert_eq!(per_cluster(&list, "/report/backup/name"), names);
    assert_eq!(
        per_cluster(&list, "/verdict"),
        json!(["waiting", "waiting", "waiting"])
    );
    let eu = stored.site("eu").api;
    let owners: Vec<_> = eu
        .objects(BACKUP_RESOURCE)
        .iter()
        .map(|backup| backup["spec"]["pxcCluster"].clone())
        .collect();
    assert_eq!(owners, ["db", "db2"]);
}

#[test]
fn an_unreachable_site_gets_rows_and_the_other_goes_on() {
    let stored = with_two_clusters_in_eu();
    stored.site("eu").api.set_down(true);
    verify_once(&stored, "--test-backup");
    complete_backups(stored.site("us").api);

    let run = run(&stored, "verify --test-backup --format json");

    let list = run.json();
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(per_cluster(&list, "/context"), json!(["eu", "eu", "us"]));
    assert_eq!(
        per_cluster(&list, "/report/backup/state"),
        json!([null, null, "Succeeded"])
    );
    let error = list["clusters"][1]["error"].as_str().unwrap();
    assert!(error.starts_with("the cluster was not read: "), "{error}");
    assert_eq!(
        list["next_advice"]["reason"],
        "Only us:shop/db can go on to stage resume."
    );
    assert_eq!(
        follow(&stored, &list)["clusters"].as_array().unwrap().len(),
        1
    );
}

#[test]
fn a_missing_context_is_a_row_and_a_missing_kubeconfig_is_an_error() {
    let stored = failed_over();
    stored
        .sites
        .edit("leeward.yaml", "context: us", "context: asia");

    let list = verify_once(&stored, "--test-backup");
    assert_eq!(
        per_cluster(&list, "/verdict"),
        json!(["waiting", "cannot-tell"])
    );
    assert!(
        list["clusters"][1]["error"]
            .as_str()
            .unwrap()
            .contains("no context `asia`"),
        "{list:#}"
    );

    let run = stored
        .sites
        .repo
        .leeward(&["verify", "--kubeconfig", "../none"]);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
}

#[test]
fn a_cluster_is_never_verified_on_the_site_of_its_namesake() {
    let stored = failed_over();
    stored.sites.edit("leeward.yaml", CONTEXTS, "");

    let list = verify_once(&stored, "--test-backup --context eu");

    assert_eq!(
        per_cluster(&list, "/report/cluster/root"),
        json!(["eu", null])
    );
    assert_eq!(stored.site("eu").api.objects(BACKUP_RESOURCE).len(), 1);
}

#[test]
fn one_verified_cluster_leads_to_the_others() {
    let stored = failed_over();

    let verdict = verify_test_backups(&stored, "--cluster eu:db --context eu");

    assert_eq!(verdict["kind"], "Verdict");
    assert_eq!(
        verdict["next"],
        "leeward verify --incident outage --kubeconfig ../kubeconfig --test-backup"
    );
    assert_eq!(stored.site("us").api.request_lines(), Vec::<String>::new());
}

#[test]
fn a_saved_list_proves_only_the_clusters_that_passed() {
    let stored = failed_over();
    let repo = &stored.sites.repo;
    let resume = ["plan", "--stage", "resume", "--verdict", "../verdict.json"];
    let plan = |args: &[&str]| repo.leeward_with_env(args, &[("LEEWARD_NOW", NOW)]);
    let flags = "--verdict-out ../verdict.json";
    verify_once(&stored, &format!("--test-backup {flags}"));
    complete_backups(stored.site("eu").api);
    verify_once(&stored, flags);

    let refused = plan(&resume);
    assert_eq!(refused.code, REFUSED, "{refused:?}");
    plan(&[&resume[..], &["--cluster", "eu:db"]].concat()).success();

    let list = verify_test_backups(&stored, flags);
    assert_eq!(
        list["next"],
        "leeward propose --incident outage --stage resume --verdict ../verdict.json"
    );
    plan(&resume).success();
}

#[test]
fn pipeline_outputs_cover_all_clusters() {
    let stored = failed_over();

    verify_once(&stored, "--test-backup --dotenv ../outputs.env");

    let outputs = stored.sites.repo.read("../outputs.env");
    let expected = "PROPOSAL_VERDICT=waiting\nPROPOSAL_BACKUP=leeward-outage-1,leeward-outage-1\n";
    assert!(outputs.starts_with(expected), "{outputs}");
}

#[test]
fn a_base_behind_its_remote_ends_the_wait_at_once() {
    let stored = failed_over();
    let repo = &stored.sites.repo;
    let before_resume = repo.rev_parse("main");
    stored.resume();
    repo.git(&["init", "-q", "--bare", "-b", "main", "../remote.git"]);
    repo.git(&["remote", "add", "origin", "../remote.git"]);
    repo.git(&["push", "-q", "origin", "main"]);
    repo.git(&["update-ref", "refs/remotes/origin/main", &before_resume]);
    let started = Instant::now();

    let list = run(
        &stored,
        "verify --test-backup --wait-timeout 300 --format json",
    )
    .json();

    assert!(started.elapsed() < Duration::from_secs(200));
    assert_eq!(
        list["next"],
        "leeward verify --incident outage --kubeconfig ../kubeconfig --test-backup --fetch"
    );
    let reason = list["next_advice"]["reason"].as_str().unwrap();
    assert!(
        reason.starts_with("The remote has commits that origin/main lacks"),
        "{reason}"
    );
    assert_eq!(repo.rev_parse("origin/main"), before_resume);

    let fetched = verify_once(&stored, "--fetch");
    assert_eq!(
        per_cluster(&fetched, "/report/stage"),
        json!(["resume", "resume"])
    );
}

#[test]
fn a_rotation_leads_to_the_revocation_and_then_to_the_cleanup() {
    let stored = StoredSites::start();
    for site in SITES {
        stored.sites.edit(
            &format!("{site}/db.yaml"),
            "enabled: true",
            "enabled: false",
        );
    }
    merge_at(
        &stored,
        "10:00",
        "--incident keys --storage old --action rotate --credentials-secret new-keys",
    );

    let list = verify_test_backups(&stored, "");

    assert_eq!(
        list["next"],
        "leeward key --storage old --credentials FILE --admin-credentials FILE --revoke --kubeconfig ../kubeconfig"
    );
    assert_eq!(list["next_step"]["placeholders"], json!(["FILE", "FILE"]));
    let cleanup = "leeward propose --incident keys --stage cleanup --kubeconfig ../kubeconfig";
    assert_eq!(list["next_advice"]["later"]["command"], cleanup);
}

#[test]
fn a_suggested_failback_says_that_the_storage_has_to_work_first() {
    let stored = StoredSites::start();
    for site in SITES {
        stored.sites.edit(
            &format!("{site}/db.yaml"),
            "enabled: true",
            "enabled: false",
        );
    }
    merge_at(&stored, "10:00", "--incident outage --storage old --to new");
    verify_test_backups(&stored, "");

    let text = unwrapped(&run(&stored, "verify --wait-timeout 0"));

    let expected = "Backups can return to old only after it works again and a backup has succeeded there. \
                    Until then, the next command is refused. \
                    Next: leeward propose --incident outage --stage failback";
    assert!(text.contains(expected), "{text}");
}
