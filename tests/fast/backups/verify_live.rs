//! `backups --verify` checks the Backups of all clusters. Both sites have a cluster `shop/db` with
//! the same names for storages, Secrets and Backups, but each has its own S3 server.

use serde_json::{Value, json};

use super::verify_url::{DATA, column};
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, SUCCESS};
use crate::support::http::Response;
use crate::support::kube_api::{FakeKubeApi, object_path};
use crate::support::object_store::ObjectStore;
use crate::support::repo::{Run, TestRepo, env_var};
use crate::support::s3::{KEY_FILE, KEY_VARIABLES, dead_endpoint};
use crate::support::script::write_script;
use crate::support::stored_backup::{BackupFiles, binlog, chunk_key, gtid_cache};
use crate::support::text::one_line;
use crate::support::two_sites::{CLUSTER, CONTEXTS, SITES, TwoSites, merge_kubeconfigs};

const DAILY: &str = "full/db-2026-11-22-03:00:00-full";

struct Site {
    api: FakeKubeApi,
    store: ObjectStore,
    cluster: Value,
}

struct Fixture {
    repo: TestRepo,
    eu: Site,
    us: Site,
}

impl Site {
    /// Starts a site with the backup `daily` at transaction 100, and binlogs up to 150.
    fn start(sites: &TwoSites, name: &str) -> Self {
        let store = ObjectStore::start();
        store.put("pxc", BackupFiles::new(100).objects(DAILY));
        store.put("pxc", binlog("binlogs", "2026-11-22T03:05:00Z", "91-120"));
        store.put("pxc", binlog("binlogs", "2026-11-22T09:00:00Z", "121-150"));

        let manifest = CLUSTER.replace("http://127.0.0.1:1", &store.endpoint());
        sites.unshare_base(name);
        sites.repo.write(&format!("{name}/db.yaml"), &manifest);

        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"namespace": "shop", "name": "keys"},
            "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
        });
        let cluster: Value = serde_yaml::from_str(&manifest).unwrap();
        let api = FakeKubeApi::start(vec![cluster.clone(), secret]);

        let site = Self {
            api,
            store,
            cluster,
        };
        site.api.put(site.backup("daily", "old", DAILY, "03"));
        site
    }

    /// Returns a Backup that began at this hour of the day and succeeded five minutes later.
    fn backup(&self, name: &str, storage: &str, path: &str, hour: &str) -> Value {
        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {
                "name": name,
                "namespace": "shop",
                "creationTimestamp": format!("2026-11-22T{hour}:00:00Z"),
            },
            "spec": {"pxcCluster": "db", "storageName": storage},
            "status": {
                "state": "Succeeded",
                "completed": format!("2026-11-22T{hour}:05:00Z"),
                "destination": format!("s3://pxc/{path}"),
                "s3": self.cluster["spec"]["backup"]["storages"][storage]["s3"],
            },
        })
    }

    /// Moves backups and binlogs to a new server. It has a backup at transaction 200, and the
    /// binlogs from 181 on.
    fn fail_over(&mut self) -> ObjectStore {
        let store = ObjectStore::start();
        let path = "full/db-2026-11-22-09:00:00-full";
        store.put("pxc", BackupFiles::new(200).objects(path));
        store.put("pxc", binlog("binlogs", "2026-11-22T09:30:00Z", "181-220"));

        let spec = &mut self.cluster["spec"]["backup"];
        for (old, new) in [("old", "new"), ("old-binlogs", "new-binlogs")] {
            spec["storages"][new] = spec["storages"][old].clone();
            spec["storages"][new]["s3"]["endpointUrl"] = store.endpoint().into();
        }
        spec["pitr"]["storageName"] = "new-binlogs".into();
        spec["schedule"][0]["storageName"] = "new".into();
        self.api.put(self.cluster.clone());
        self.api.put(self.backup("test", "new", path, "09"));
        store
    }
}

impl Fixture {
    fn new() -> Self {
        let sites = TwoSites::new(CONTEXTS);
        let [eu, us] = SITES.map(|name| Site::start(&sites, name));
        let mut repo = sites.repo;
        repo.git(&["rm", "-q", "-r", "base"]);
        repo.commit("Give each site its own server");
        repo.write("../keys", KEY_FILE);

        let kubeconfigs = [eu.api.kubeconfig(), us.api.kubeconfig()];
        repo.write("../kubeconfig", &merge_kubeconfigs(kubeconfigs));
        repo.set_env("LEEWARD_KUBECONFIG", "../kubeconfig");
        Self { repo, eu, us }
    }

    fn verify(&self, flags: &[&str]) -> Run {
        let run = self
            .repo
            .leeward(&[&["backups", "--verify"], flags].concat());
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    /// Verifies with the keys in the Secrets.
    #[track_caller]
    fn report(&self, flags: &[&str], exit_code: i32) -> Value {
        let run = self.verify(&[flags, &["--read-secrets", "--format", "json"]].concat());
        assert_eq!(run.code, exit_code, "{}{}", run.stdout, run.stderr);
        run.json()
    }

    /// Runs the hint for the storage `old` of the site `eu`.
    fn run_hint(&self, run: &Run) -> Run {
        let (_, hint) = run.stderr.split_once("hint: ").unwrap();
        let hint = hint
            .replace("CLUSTER", "eu:shop/db")
            .replace("STORAGE", "old");
        Run::from_command(&mut self.repo.shell_command(&hint))
    }
}

fn verdicts(report: &Value) -> Value {
    let clusters = report["clusters"].as_array().unwrap().iter();
    clusters
        .map(|cluster| json!([cluster["cluster"], cluster["verdict"]]))
        .collect()
}

#[test]
fn each_cluster_is_checked_on_its_own_site_and_the_worst_comes_first() {
    let fixture = Fixture::new();
    (fixture.us.store).change("pxc", |objects| {
        objects.remove(&chunk_key(DAILY, "ibdata1", 1));
    });

    let run = fixture.verify(&["--read-secrets"]);

    assert_eq!((run.code, run.stderr.as_str()), (FOUND, ""));
    let (report, _) = run.stdout.split_once("\nNext:").unwrap();
    let expected = "\
Failed: 1 of 2 backups complete, 1 damaged; us:shop/db needs a new full backup

us:shop/db: none of these backups can be restored
  damaged   `daily`: chunk `ibdata1.00000000000000000001` is missing
BACKUP  DATA     BINLOGS  FINISHED (UTC)       RESTORES UNTIL
daily   damaged  -        2026-11-22 03:05:00  -

eu:shop/db: restore `daily`
  until     2026-11-22 09:01:00 UTC (59 min ago), with the binlogs on `old-binlogs`
  from      s3://pxc/full/db-2026-11-22-03:00:00-full
  ranges    2026-11-22 03:05:00 to 2026-11-22 09:01:00 UTC: `daily` with the binlogs on
            `old-binlogs`
BACKUP  DATA               BINLOGS     FINISHED (UTC)       RESTORES UNTIL
daily   complete, 3.1 KiB  continuous  2026-11-22 03:05:00  2026-11-22 09:01:00
";
    assert_eq!(report, expected);
    assert!(fixture.eu.api.writes().is_empty() && fixture.us.api.writes().is_empty());
}

#[test]
fn the_step_after_a_gap_creates_a_backup_on_that_site() {
    let fixture = Fixture::new();
    (fixture.us.store).put("pxc", binlog("binlogs", "2026-11-22T09:30:00Z", "160-170"));
    let stubs = fixture.repo.temp_dir().join("stubs");
    std::fs::create_dir(&stubs).unwrap();
    write_script(&stubs.join("kubectl"), "echo \"$*\" >&2; cat");
    let path = format!("{}:{}", stubs.display(), env_var("PATH").unwrap().display());

    let report = fixture.report(&[], FOUND);
    let next = report["next"].as_str().unwrap();
    let kubectl = Run::from_command(fixture.repo.shell_command(next).env("PATH", path));

    assert_eq!(report["clusters"][0]["gaps"][0]["transactions"], 9);
    assert_eq!(
        kubectl.stderr,
        "create --namespace shop --context us --kubeconfig ../kubeconfig -f -\n"
    );
    assert_eq!(
        kubectl.json()["spec"],
        json!({"pxcCluster": "db", "storageName": "old"})
    );
}

#[test]
fn each_site_with_a_gap_gets_its_command() {
    let fixture = Fixture::new();
    for site in [&fixture.eu, &fixture.us] {
        (site.store).put("pxc", binlog("binlogs", "2026-11-22T09:30:00Z", "160-170"));
    }

    let run = fixture.verify(&["--read-secrets"]);

    let (_, next) = run.stdout.split_once("\nNext:").unwrap();
    assert!(
        next.contains("--context eu") && next.contains("--context us"),
        "{next}"
    );
}

#[test]
fn a_stopped_collector_does_not_pass_but_an_idle_database_does() {
    let fixture = Fixture::new();
    // All objects were written at 09:59. Without a cache, `eu` may just have had no writes.
    fixture.us.store.put("pxc", gtid_cache("binlogs"));
    let verdicts_at = |now| {
        let args = ["backups", "--verify", "--read-secrets", "--format", "json"];
        let run = fixture
            .repo
            .leeward_with_env(&args, &[("LEEWARD_NOW", now)]);
        verdicts(&run.json())
    };

    assert_eq!(
        verdicts_at("2026-11-22T10:04:00Z"),
        json!([["eu:shop/db", "passed"], ["us:shop/db", "passed"]])
    );
    assert_eq!(
        verdicts_at("2026-11-22T10:06:00Z"),
        json!([["us:shop/db", "not-checked"], ["eu:shop/db", "passed"]])
    );

    let mut paused = fixture.us.cluster.clone();
    paused["spec"]["pause"] = true.into();
    fixture.us.api.put(paused);
    assert_eq!(
        verdicts_at("2026-11-22T10:06:00Z")[1],
        json!(["us:shop/db", "passed"])
    );
}

#[test]
fn a_gap_that_ends_before_its_backup_has_finished_is_open() {
    let fixture = Fixture::new();
    (fixture.us.store).change("pxc", |objects| {
        objects.retain(|key, _| !key.starts_with("binlogs/"));
    });
    // The backup has the transactions up to 100, and finishes at 03:05.
    (fixture.us.store).put("pxc", binlog("binlogs", "2026-11-22T03:04:00Z", "105-170"));

    let text = one_line(&fixture.verify(&["--read-secrets"]).stdout);

    assert!(
        text.contains("4 transactions are in no binlog") && !text.contains("a newer backup"),
        "{text}"
    );
}

#[test]
fn a_range_names_only_the_backups_and_binlogs_that_restore_it() {
    let mut fixture = Fixture::new();
    let new_store = fixture.eu.fail_over();
    // Only the new location continues `daily` beyond 09:01. It cannot continue `early`.
    new_store.put("pxc", binlog("binlogs", "2026-11-22T03:05:00Z", "91-180"));
    let early = "full/db-2026-11-22-01:00:00-full";
    (fixture.eu.store).put("pxc", BackupFiles::new(50).objects(early));
    (fixture.eu.store).put("pxc", binlog("binlogs", "2026-11-22T01:00:00Z", "41-90"));
    (fixture.eu.api).put(fixture.eu.backup("early", "old", early, "01"));

    let report = fixture.report(&["--cluster", "eu:shop/db"], SUCCESS);
    let run = fixture.verify(&["--cluster", "eu:shop/db", "--read-secrets"]);

    assert_eq!(
        report["clusters"][0]["ranges"],
        json!([
            {"from": "2026-11-22T01:05:00Z", "until": "2026-11-22T09:01:00Z", "backups": ["early"], "binlog_storage": "old-binlogs"},
            {"from": "2026-11-22T03:05:00Z", "until": "2026-11-22T09:31:00Z", "backups": ["daily", "test"], "binlog_storage": "new-binlogs"},
        ])
    );
    let row = "gap 2026-11-22 01:05:00 2026-11-22 09:01:00 old-binlogs";
    assert!(one_line(&run.stdout).contains(row), "{}", run.stdout);
}

#[test]
fn a_gap_within_one_second_is_not_closed_by_the_backup_before_it() {
    let fixture = Fixture::new();
    // The previous binlog ends at 09:01.
    (fixture.us.store).put("pxc", binlog("binlogs", "2026-11-22T09:01:00Z", "155-170"));

    let text = one_line(&fixture.verify(&["--read-secrets"]).stdout);

    assert!(
        text.contains("4 transactions are in no binlog") && !text.contains("a newer backup"),
        "{text}"
    );
}

#[test]
fn an_unreachable_site_or_storage_does_not_hide_the_other() {
    let expected = json!([["eu:shop/db", "not-checked"], ["us:shop/db", "passed"]]);
    let fixture = Fixture::new();

    fixture.eu.api.set_down(true);
    assert_eq!(verdicts(&fixture.report(&[], EXTERNAL)), expected);

    fixture.eu.api.set_down(false);
    let mut backup = fixture.eu.backup("daily", "old", DAILY, "03");
    backup["status"]["s3"]["endpointUrl"] = dead_endpoint().into();
    fixture.eu.api.put(backup);
    let report = fixture.report(&[], EXTERNAL);
    assert_eq!(verdicts(&report), expected);
    assert_eq!(report["clusters"][0]["restorable_until"], Value::Null);
}

#[test]
fn a_cluster_whose_binlogs_are_gone_does_not_pass() {
    let fixture = Fixture::new();
    (fixture.us.store).change("pxc", |objects| {
        objects.retain(|key, _| !key.starts_with("binlogs/"));
    });

    let report = fixture.report(&[], EXTERNAL);

    let expected = json!([["us:shop/db", "not-checked"], ["eu:shop/db", "passed"]]);
    assert_eq!(verdicts(&report), expected);
}

#[test]
fn a_session_token_of_the_environment_is_not_sent_over_plain_http() {
    let fixture = Fixture::new();
    let variables = [&KEY_VARIABLES[..], &[("AWS_SESSION_TOKEN", "token")]].concat();

    let args = ["backups", "--verify", "--cluster", "eu:shop/db"];
    let run = fixture.repo.leeward_with_env(&args, &variables);

    let url = format!("{}/pxc", fixture.eu.store.endpoint());
    let by_url = fixture
        .repo
        .leeward_with_env(&["backups", "--verify", "--url", &url], &variables);

    assert_eq!((run.code, by_url.code), (EXTERNAL, REFUSED), "{run:?}");
    assert_eq!(fixture.eu.store.s3.request_lines(), Vec::<String>::new());
}

#[test]
fn variables_of_other_commands_do_not_change_the_plain_listing() {
    let fixture = Fixture::new();
    let args = ["backups", "--cluster", "eu:shop/db"];
    let variables = [
        ("LEEWARD_CREDENTIALS", "old=missing.env"),
        ("LEEWARD_CREDENTIALS_SECRET", "keys"),
        ("LEEWARD_CA_FILE", "missing.pem"),
        ("LEEWARD_REGION", "eu-west-1"),
        ("LEEWARD_RESTORE_MANIFEST", "restores.yaml"),
    ];

    let run = fixture.repo.leeward_with_env(&args, &variables).success();

    assert_eq!(run.stdout, fixture.repo.leeward(&args).stdout);
}

#[test]
fn running_and_failed_backups_are_no_damage() {
    let fixture = Fixture::new();
    for (name, state, hour) in [("failed", "Failed", "05"), ("running", "Running", "07")] {
        let mut backup = fixture.eu.backup(name, "old", name, hour);
        backup["status"]["state"] = state.into();
        fixture.eu.api.put(backup);
    }

    let report = fixture.report(&["--cluster", "eu:shop/db"], SUCCESS);

    let cluster = &report["clusters"][0];
    assert_eq!(verdicts(&report), json!([["eu:shop/db", "passed"]]));
    assert_eq!(column(cluster, DATA), json!(["complete", "uploading"]));
    assert_eq!(
        cluster["skipped"],
        json!([{"name": "failed", "state": "Failed"}])
    );
    assert!(fixture.us.api.requests().is_empty());
}

#[test]
fn a_failed_backup_comes_first_unless_a_later_one_has_succeeded() {
    let fixture = Fixture::new();
    for (site, hour) in [(&fixture.eu, "05"), (&fixture.us, "01")] {
        let mut backup = site.backup("nightly", "old", "nightly", hour);
        backup["status"]["state"] = "Failed".into();
        site.api.put(backup);
    }

    let text = fixture.verify(&["--read-secrets"]).success().stdout;
    let report = fixture.report(&[], SUCCESS);

    assert!(
        text.starts_with("The latest backup of eu:shop/db failed."),
        "{text}"
    );
    assert_eq!(report["clusters"][0]["failed_backup"], "nightly");
    assert_eq!(report["clusters"][1]["failed_backup"], Value::Null);
}

#[test]
fn a_backup_that_retention_deletes_during_the_check_is_no_damage() {
    let fixture = Fixture::new();
    let mut expired = fixture.eu.backup("expired", "old", "full/gone", "01");
    fixture.eu.api.put(expired.clone());
    expired["metadata"]["deletionTimestamp"] = "2026-11-22T10:00:00Z".into();
    (fixture.eu.api).respond_once(&object_path(&expired), Response::json(200, &expired));

    let report = fixture.report(&[], SUCCESS);

    assert_eq!(
        report["clusters"][0]["skipped"],
        json!([{"name": "expired", "state": "Deleting"}])
    );
}

#[test]
fn binlogs_from_before_a_failover_extend_the_older_backup() {
    let mut fixture = Fixture::new();
    let _new_store = fixture.eu.fail_over();

    let all = fixture.report(&["--cluster", "eu:shop/db"], SUCCESS);
    let old = fixture.report(&["--cluster", "eu:shop/db", "--storage", "old"], SUCCESS);

    let cluster = &all["clusters"][0];
    assert_eq!(cluster["best_backup"], "test");
    assert_eq!(cluster["gaps"][0]["transactions"], 30);
    assert_eq!(
        cluster["ranges"],
        json!([
            {"from": "2026-11-22T03:05:00Z", "until": "2026-11-22T09:01:00Z", "backups": ["daily"], "binlog_storage": "old-binlogs"},
            {"from": "2026-11-22T09:05:00Z", "until": "2026-11-22T09:31:00Z", "backups": ["test"], "binlog_storage": "new-binlogs"},
        ])
    );
    assert_eq!(column(&old["clusters"][0], "/name"), json!(["daily"]));
    assert_eq!(old["next"], Value::Null);

    let run = fixture.verify(&["--read-secrets", "--storage", "old"]);
    assert!(
        run.stderr
            .contains("leaves out the newest backup of `eu:shop/db`"),
        "{run:?}"
    );
}

#[test]
fn without_a_repository_every_cluster_of_the_context_is_checked() {
    let fixture = Fixture::new();
    std::fs::remove_dir_all(fixture.repo.path().join(".git")).unwrap();
    let mut other = fixture.us.cluster.clone();
    other["metadata"]["name"] = "crm".into();
    let list = json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterList", "metadata": {}, "items": [other, fixture.us.cluster]});
    fixture.us.api.put(other);
    fixture.us.api.respond_once(
        "/apis/pxc.percona.com/v1/perconaxtradbclusters?limit=500",
        Response::json(200, &list),
    );

    let report = fixture.report(&["--context", "us"], EXTERNAL);

    assert_eq!(
        verdicts(&report),
        json!([["shop/crm", "not-checked"], ["shop/db", "passed"]])
    );
    assert_eq!(report["clusters"][0]["backups"], json!([]));
    assert!(fixture.eu.api.requests().is_empty());
}

#[test]
fn a_context_selects_its_site_if_no_contexts_are_configured() {
    let fixture = Fixture::new();
    fixture.repo.replace("leeward.yaml", CONTEXTS, "");
    fixture.repo.commit("Remove the contexts");

    let all = fixture.report(&[], EXTERNAL);
    let one = fixture.report(&["--context", "us"], SUCCESS);

    assert_eq!(
        verdicts(&all),
        json!([["us:shop/db", "not-checked"], ["eu:shop/db", "passed"]])
    );
    assert_eq!(verdicts(&one), json!([["us:shop/db", "passed"]]));
}

#[test]
fn without_keys_no_secret_or_storage_is_read() {
    let fixture = Fixture::new();

    let run = fixture.verify(&[]);

    assert_eq!(run.code, REFUSED);
    assert!(
        run.error_text().ends_with("hint: --read-secrets\n"),
        "{run:?}"
    );
    let requests = fixture.eu.api.requests();
    assert!(
        requests
            .iter()
            .all(|request| !request.path.contains("/secrets"))
    );
    assert!(fixture.eu.store.s3.request_lines().is_empty());
}

#[test]
fn a_given_key_goes_to_one_server_only() {
    let fixture = Fixture::new();
    let assert_refused = |run: &Run| {
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(fixture.eu.store.s3.request_lines().is_empty());
    };

    assert_refused(
        &fixture
            .repo
            .leeward_with_env(&["backups", "--verify"], &KEY_VARIABLES),
    );
    // Git still shows that the unreachable site has another server.
    fixture.us.api.set_down(true);
    let from_file = fixture.verify(&["--credentials", "../keys"]);
    assert_refused(&from_file);
    assert!(
        from_file.stderr.contains("(storage `old` of `eu:shop/db`)"),
        "{from_file:?}"
    );

    fixture.run_hint(&from_file).assert_clean_exit();
    assert!(fixture.us.store.s3.request_lines().is_empty());
    assert!(!fixture.eu.api.received("/secrets/"));
}

#[test]
fn a_key_for_the_old_storage_does_not_go_to_the_new_binlogs() {
    let mut fixture = Fixture::new();
    let new_store = fixture.eu.fail_over();

    let run = fixture.verify(&[
        "--cluster",
        "eu:shop/db",
        "--storage",
        "old",
        "--credentials",
        "../keys",
    ]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stdout.contains("with the binlogs on `old-binlogs`"),
        "{run:?}"
    );
    assert!(run.stdout.contains("hint: --read-secrets"), "{run:?}");
    assert!(new_store.s3.request_lines().is_empty());
}

#[test]
fn a_mistyped_storage_is_refused() {
    let run = Fixture::new().verify(&["--read-secrets", "--storage", "olt"]);

    assert_eq!(run.code, REFUSED);
    assert!(
        run.error_text().ends_with("hint: --storage old\n"),
        "{run:?}"
    );
}

#[test]
fn clusters_from_helm_and_terraform_are_checked_with_the_others() {
    let fixture = Fixture::new();
    let mut backup = fixture.us.cluster["spec"]["backup"].clone();
    backup.as_object_mut().unwrap().remove("image");
    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {
            "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
            "values": {"fullnameOverride": "db", "backup": backup},
        },
    });
    fixture.repo.write("us/db.yaml", &release.to_string());
    fixture.repo.commit("Install with Helm");

    // This cluster is not the repository's, until Git has a tool that creates one.
    let mut lost = fixture
        .eu
        .backup("lost", "old", "full/legacy-2026-11-22-03:00:00-full", "03");
    lost["spec"]["pxcCluster"] = "legacy".into();
    fixture.eu.api.put(lost);
    let mut legacy = fixture.eu.cluster.clone();
    legacy["metadata"]["name"] = "legacy".into();
    fixture.eu.api.put(legacy);
    assert_eq!(
        verdicts(&fixture.report(&[], SUCCESS)),
        json!([["eu:shop/db", "passed"], ["us:shop/db", "passed"]])
    );

    let terraform = "resource \"helm_release\" \"db\" {\n  chart = \"pxc-db\"\n}\n";
    fixture.repo.write("main.tf", terraform);
    fixture.repo.commit("Add Terraform");
    assert_eq!(
        verdicts(&fixture.report(&[], FOUND)),
        json!([
            ["shop/legacy", "failed"],
            ["eu:shop/db", "passed"],
            ["us:shop/db", "passed"]
        ])
    );
}
