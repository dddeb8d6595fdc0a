//! Tests the checks of the target's Secret, the binlog folder and running restores before a merge.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::stored_backup::binlog;
use crate::support::stored_sites::{StoredSites, unwrapped};
use crate::support::two_sites::SITES;

const FAILOVER: [&str; 5] = ["plan", "--storage", "old", "--to", "new"];
const SECRET_PATH: &str = "/api/v1/namespaces/shop/secrets/keys";

/// Plans successfully, and returns the findings of `eu` and of `us`.
#[track_caller]
fn plan(stored: &StoredSites, args: &[&str], flags: &[&str]) -> [Value; 2] {
    let args = [args, flags, &["--format=json"]].concat();
    let report = stored.leeward(&args).success().json();
    [0, 1].map(|index| report["clusters"][index]["findings"].clone())
}

fn find<'a>(findings: &'a Value, id: &str) -> Option<&'a Value> {
    let mut findings = findings.as_array().unwrap().iter();
    findings.find(|finding| finding["id"] == id)
}

#[track_caller]
fn assert_ids(findings: &Value, present: &[&str], absent: &[&str]) {
    assert!(
        present.iter().all(|id| find(findings, id).is_some())
            && absent.iter().all(|id| find(findings, id).is_none()),
        "{findings:#}"
    );
}

/// Makes the target use the Secret `dr-keys`, which only `eu` has.
fn use_secret_of_eu(stored: &StoredSites) {
    let sites = &stored.sites;
    sites.edit("leeward.yaml", "Secret: keys", "Secret: dr-keys");
    stored.site("eu").api.put(secret("dr-keys"));
}

fn secret(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "shop"}})
}

#[test]
fn without_read_secrets_only_the_metadata_of_the_secret_is_requested() {
    let stored = StoredSites::start();
    for findings in plan(&stored, &FAILOVER, &[]) {
        assert_ids(
            &findings,
            &["secret-found", "cluster-idle", "binlogs-not-declared-empty"],
            &["secret-declared", "not-checked", "binlog-folder-empty"],
        );
    }

    for site in SITES {
        let mut requests = stored.site(site).api.requests();
        requests.retain(|request| request.target.contains("/secrets"));
        assert_eq!(requests.len(), 1);
        let accept = requests[0].header("accept").unwrap();
        assert!(accept.contains("PartialObjectMetadata"), "{accept}");
    }
}

#[test]
fn a_missing_secret_is_a_warning_for_its_site() {
    let stored = StoredSites::start();
    use_secret_of_eu(&stored);

    let [eu, us] = plan(&stored, &FAILOVER, &[]);
    assert_ids(&eu, &["secret-found"], &["secret-missing"]);
    assert_ids(
        &us,
        &["secret-missing"],
        &["secret-found", "secret-declared"],
    );
    assert_eq!(
        find(&us, "secret-missing").unwrap()["hint"],
        "kubectl create secret generic dr-keys --context us -n shop --from-env-file FILE"
    );

    let text = unwrapped(&stored.leeward(&FAILOVER));
    assert!(
        text.contains("checked Secret `dr-keys` exists (only `eu:shop/db`)"),
        "{text}"
    );
}

#[test]
fn a_secret_that_git_has_is_only_not_applied_yet() {
    let stored = StoredSites::start();
    use_secret_of_eu(&stored);
    let sites = &stored.sites;
    sites
        .repo
        .write("us/secret.yaml", &secret("dr-keys").to_string());
    sites.edit(
        "us/kustomization.yaml",
        "db.yaml",
        "db.yaml\n  - secret.yaml",
    );

    let [_, us] = plan(&stored, &FAILOVER, &[]);
    assert_ids(&us, &["secret-not-applied"], &["secret-missing"]);
}

#[test]
fn a_forbidden_read_and_an_unreachable_site_stay_unchecked() {
    let stored = StoredSites::start();
    stored.site("eu").api.deny("get", "secrets");
    stored.site("us").api.set_down(true);

    for findings in plan(&stored, &FAILOVER, &["--read-secrets"]) {
        assert_ids(
            &findings,
            &[
                "secret-declared",
                "binlogs-not-declared-empty",
                "read-failed",
            ],
            &["secret-found", "secret-missing", "binlog-folder-empty"],
        );
    }
}

#[test]
fn read_secrets_finds_a_missing_key() {
    let stored = StoredSites::start();
    stored.site("us").api.change(SECRET_PATH, |secret| {
        let data = secret["data"].as_object_mut().unwrap();
        data.remove("AWS_SECRET_ACCESS_KEY");
    });

    let [eu, us] = plan(&stored, &FAILOVER, &["--read-secrets"]);
    assert_eq!(
        find(&eu, "secret-found").unwrap()["fact"],
        "Secret `keys` has an access key and a secret key"
    );
    assert_ids(&us, &["secret-incomplete"], &["secret-found"]);
}

#[test]
fn read_secrets_lists_the_binlog_folder_of_each_site() {
    let stored = StoredSites::start();
    let foreign = binlog("us/db/binlogs", "2026-11-21T08:00:00Z", "1-5");
    stored.new.put("dr", foreign);
    let assumption = ["binlogs-not-declared-empty"];

    for findings in plan(&stored, &FAILOVER, &["--read-secrets"]) {
        assert_ids(
            &findings,
            &["binlog-folder-empty", "secret-found"],
            &assumption,
        );
    }
    let text = stored
        .leeward(&[&FAILOVER[..], &["--read-secrets", "--details"]].concat())
        .stdout;
    assert!(
        text.contains("us/db/binlogs-2") && !text.contains("eu/db/binlogs-2"),
        "{text}"
    );

    // This failover has not read the bucket, so it uses the first folder.
    stored.fail_over();
    for site in SITES {
        stored.site(site).add_backup("first", "10:30", 10);
    }
    let resume = [
        "--stage=resume",
        "--now=2026-11-22T11:00:00Z",
        "--read-secrets",
    ];
    let [_, us] = plan(&stored, &["plan"], &resume);
    assert_ids(&us, &["binlog-folder-not-empty"], &assumption);
    let refused = stored.leeward(&[&["propose"], &resume[..]].concat());
    assert_eq!(refused.code, REFUSED, "{refused:?}");
}

#[test]
fn a_missing_bucket_is_a_warning() {
    let stored = StoredSites::start();
    stored
        .sites
        .edit("leeward.yaml", "bucket: dr", "bucket: typo");

    let [eu, _] = plan(&stored, &FAILOVER, &["--read-secrets"]);
    assert_ids(&eu, &["target-unusable"], &["binlog-folder-empty"]);
}

#[test]
fn a_repair_checks_the_secret_of_its_storage() {
    let stored = StoredSites::start();
    stored.sites.repo.write(
        "us/db.yaml",
        &(stored.sites.repo.read("us/db.yaml")).replace("Secret: keys", "Secret: gone"),
    );
    stored.sites.repo.commit("Rename the Secret");

    let repair = ["plan", "--action", "repair", "--storage", "old"];
    let [eu, us] = plan(&stored, &repair, &["--region", "eu-west-1"]);
    assert_ids(&eu, &["secret-found"], &["secret-missing"]);
    assert_ids(&us, &["secret-missing"], &["secret-found"]);
}

#[test]
fn a_running_restore_is_a_warning() {
    let stored = StoredSites::start();
    stored.site("eu").api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "rollback", "namespace": "shop"},
        "spec": {"pxcCluster": "db"},
        "status": {"state": "Restoring"},
    }));

    let [eu, us] = plan(&stored, &FAILOVER, &[]);
    assert_ids(&eu, &["restore-unfinished"], &["cluster-idle"]);
    assert_ids(&us, &["cluster-idle"], &["restore-unfinished"]);
}

#[test]
fn the_hint_of_a_refusal_keeps_the_access_to_the_sites() {
    let stored = StoredSites::failed_over();
    let run = stored.leeward(&["plan", "--stage", "resume"]);

    assert!(
        run.stderr.contains("unconfirmed")
            && run
                .stderr
                .ends_with("--test-backup --kubeconfig ../kubeconfig\n"),
        "{run:?}"
    );
}
