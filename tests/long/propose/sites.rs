//! Two sites run clusters with the same name. State that leeward reads from one API server must
//! never count for the other.
//!
//! `TwoSites` has the folders `eu` and `us`. Both include the manifest of the cluster `shop/db`,
//! whose schedule `daily` uses the storage `old`. `CONTEXTS` is the part of `leeward.yaml` that
//! assigns a kubeconfig context to each site.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{
    CONTEXTS, MANIFEST, NO_CONTEXTS, SITES, TwoSites, flux_kustomization, merge_kubeconfigs,
    succeeded_backup,
};

/// The two-site repository with a fake API server for each site.
struct DeployedSites {
    repo: TestRepo,
    eu: FakeKubeApi,
    us: FakeKubeApi,
}

impl DeployedSites {
    fn new(contexts: &str) -> Self {
        let repo = TwoSites::new(contexts).repo;

        let eu = FakeKubeApi::start(Vec::new());
        let us = FakeKubeApi::start(Vec::new());
        std::fs::write(
            repo.temp_dir().join("kubeconfig"),
            merge_kubeconfigs([eu.kubeconfig(), us.kubeconfig()]),
        )
        .unwrap();

        let sites = Self { repo, eu, us };
        sites.deploy();
        sites
    }

    fn after_failover(contexts: &str) -> Self {
        let sites = Self::new(contexts);
        sites.merge("protect", "--storage old");
        sites
    }

    fn after_resume(contexts: &str) -> Self {
        let sites = Self::after_failover(contexts);
        for site in SITES {
            sites.merge(
                "resume",
                &format!("--cluster {site}:shop/db --confirmed-backup new"),
            );
        }
        sites
    }

    /// Runs leeward with the kubeconfig of both sites and asserts the exit code.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> Run {
        let args: Vec<&str> = line.split_whitespace().collect();
        let run = self
            .repo
            .leeward_with_env(&args, &[("KUBECONFIG", "../kubeconfig")]);
        assert_eq!(run.code, code, "{line}: {run:?}");
        run
    }

    #[track_caller]
    fn json(&self, code: i32, line: &str) -> Value {
        self.run(code, &format!("{line} --format json")).json()
    }

    /// Proposes, merges and deploys a stage.
    #[track_caller]
    fn merge(&self, stage: &str, flags: &str) -> Run {
        let run = self.run(
            0,
            &format!("propose --incident outage --stage {stage} {flags}"),
        );
        let branch = format!("leeward/outage/{stage}");
        self.repo.fast_forward(&branch);
        self.repo.git(&["branch", "-qd", &branch]);
        self.deploy();
        run
    }

    /// Builds the cluster in a folder from Git.
    fn cluster(&self, folder: &str) -> Value {
        serde_yaml::from_str(&self.run(0, &format!("build {folder}")).stdout).unwrap()
    }

    fn deploy(&self) {
        self.eu.put(self.cluster("eu"));
        self.us.put(self.cluster("us"));
    }

    /// Returns a succeeded Backup that is named after its storage and was created after the merge.
    fn backup(&self, site: &str, storage: &str) -> Value {
        let mut backup = succeeded_backup(&self.cluster(site), storage);
        backup["metadata"]["creationTimestamp"] = json!("2026-11-22T10:00:30Z");
        backup
    }

    fn sites_with_old_storage(&self) -> Vec<&str> {
        SITES
            .into_iter()
            .filter(|site| self.cluster(site)["spec"]["backup"]["storages"]["old"].is_object())
            .collect()
    }
}

#[test]
fn cleanup_keeps_the_storage_of_a_site_that_was_not_read() {
    let sites = DeployedSites::after_resume(NO_CONTEXTS);

    let plan = sites.json(0, "plan --stage cleanup --context eu");
    assert!(
        plan["next"].as_str().unwrap().contains("--context eu"),
        "{plan}"
    );

    let run = sites.merge("cleanup", "--context eu --details");
    assert!(run.stdout.contains("backups-not-read"), "{run:?}");
    assert_eq!(sites.sites_with_old_storage(), ["us"]);
}

#[test]
fn naming_one_root_does_not_hide_the_other_site() {
    let sites = DeployedSites::after_resume(NO_CONTEXTS);

    sites.merge("cleanup", "--cluster us:shop/db --context eu");

    assert_eq!(sites.sites_with_old_storage(), SITES);
}

#[test]
fn cleanup_does_not_trust_an_empty_list_from_a_server_without_the_cluster() {
    let sites = DeployedSites::after_resume(CONTEXTS);
    sites.us.before_request(|_, objects| objects.clear());

    sites.merge("cleanup", "");

    assert_eq!(sites.sites_with_old_storage(), ["us"]);
}

#[test]
fn cleanup_keeps_the_storage_while_the_live_cluster_still_writes_there() {
    let sites = DeployedSites::after_resume(CONTEXTS);
    // The folder `base` builds the cluster as it was before the failover.
    sites.us.put(sites.cluster("base"));

    sites.merge("cleanup", "");

    assert_eq!(sites.sites_with_old_storage(), ["us"]);
}

#[test]
fn cleanup_reads_each_cluster_in_its_configured_context() {
    let sites = DeployedSites::after_resume(CONTEXTS);
    sites.eu.put(sites.backup("eu", "old"));

    sites.merge("cleanup", "--context eu");

    assert_eq!(sites.sites_with_old_storage(), ["eu"]);
}

#[test]
fn a_site_that_cannot_be_read_does_not_block_the_other() {
    let sites = DeployedSites::after_resume(&CONTEXTS.replace("context: us", "context: missing"));

    sites.merge("cleanup", "--context eu");

    assert_eq!(sites.sites_with_old_storage(), ["us"]);
}

#[test]
fn a_backup_on_an_identical_storage_proves_only_its_own_site() {
    for contexts in [NO_CONTEXTS, CONTEXTS] {
        let sites = DeployedSites::after_resume(contexts);
        sites.eu.put(sites.backup("eu", "old"));

        sites.run(0, "plan --stage failback --cluster eu:shop/db --context eu");
        let refused = sites.run(
            REFUSED,
            "plan --stage failback --cluster us:shop/db --context eu",
        );

        assert!(refused.stderr.contains("unconfirmed"), "{refused:?}");
    }
}

#[test]
fn status_shows_backups_only_for_their_own_site() {
    for contexts in [NO_CONTEXTS, CONTEXTS] {
        let sites = DeployedSites::after_failover(contexts);
        sites.eu.put(sites.backup("eu", "old"));

        let status = sites.json(0, "status --context eu");

        let [eu, us] = [0, 1].map(|index| &status["incidents"][index]);
        assert_eq!(eu["live"]["backups"][0]["name"], "old");
        assert_eq!(us["live"]["backups"], json!([]));
        // Without configured contexts, `us` is not read at all.
        assert_eq!(us["live"]["state"].is_null(), contexts.is_empty());
        assert!(
            !us["next"].as_str().unwrap().contains("--context eu"),
            "{us}"
        );
    }
}

#[test]
fn commands_for_one_cluster_refuse_the_context_of_another() {
    for contexts in [NO_CONTEXTS, CONTEXTS] {
        let sites = DeployedSites::after_failover(contexts);

        for command in [
            "verify --test-backup --wait-timeout 0",
            "backups",
            "diagnose --no-probe",
        ] {
            let run = sites.run(
                REFUSED,
                &format!("{command} --cluster us:shop/db --context eu"),
            );
            assert!(run.stderr.contains("`us:shop/db`"), "{run:?}");
        }

        assert_eq!(sites.eu.writes(), Vec::<String>::new());
    }
}

#[test]
fn a_configured_context_replaces_the_current_one() {
    let sites = DeployedSites::after_failover(CONTEXTS);
    let requests_of_failover = sites.eu.request_lines();

    for (code, command) in [
        (0, "backups --cluster us:shop/db"),
        (FOUND, "verify --wait-timeout 0 --cluster us:shop/db"),
        (FOUND, "verify --wait-timeout 0 --context us"),
    ] {
        let report = sites.json(code, command);
        assert!(
            report["live"].as_str().unwrap().starts_with("context `us`"),
            "{report}"
        );
    }

    assert!(
        sites
            .run(0, "backups --cluster us:shop/db --copy-to new")
            .stdout
            .contains("--context=us")
    );
    sites.run(REFUSED, "backups --cluster usa:shop/db");
    assert_eq!(sites.eu.request_lines(), requests_of_failover);
}

#[test]
fn preview_compares_each_root_with_its_own_site() {
    let sites = DeployedSites::new(CONTEXTS);
    sites.run(0, "propose --incident outage --storage old");

    let eu_only = sites.json(FOUND, "preview --head leeward/outage/protect --context eu");
    assert_eq!(eu_only["roots"].as_array().unwrap().len(), 1);
    assert!(
        eu_only["findings"].to_string().contains("root-elsewhere"),
        "{eu_only}"
    );

    let both = sites.json(FOUND, "preview --head leeward/outage/protect");
    assert_eq!(both["roots"].as_array().unwrap().len(), 2);
    assert!(sites.us.received("perconaxtradbclusters/db"));
}

#[test]
fn read_only_commands_warn_if_the_site_is_ambiguous() {
    let sites = DeployedSites::new(NO_CONTEXTS);
    sites.run(0, "propose --incident outage --storage old");

    let preview = sites.json(FOUND, "preview --head leeward/outage/protect --context eu");

    assert!(
        preview["findings"].to_string().contains("site-ambiguous"),
        "{preview}"
    );

    let backups = sites.run(0, "backups --cluster us:shop/db --context eu");
    assert!(
        backups.stderr.contains("cannot tell whether"),
        "{backups:?}"
    );
}

#[test]
fn the_flux_kustomization_identifies_clusters_with_identical_storages() {
    let sites = DeployedSites::new(NO_CONTEXTS);
    for site in SITES {
        sites.repo.write(
            &format!("flux/{site}.yaml"),
            &serde_yaml::to_string(&flux_kustomization("apps", site)).unwrap(),
        );
    }
    sites.repo.commit("Deploy with Flux");
    sites.eu.put(flux_kustomization("apps", "eu"));

    sites.run(0, "backups --cluster eu:shop/db --context eu");
    sites.run(REFUSED, "backups --cluster us:shop/db --context eu");

    // A site still counts if its controller is configured in another repository.
    sites.repo.git(&["rm", "-q", "flux/eu.yaml"]);
    sites.repo.commit("Move one Kustomization elsewhere");
    sites.run(REFUSED, "backups --cluster us:shop/db --context eu");
}

#[test]
fn a_cluster_without_a_namespace_can_be_named_as_it_is_printed() {
    let sites = DeployedSites::new(NO_CONTEXTS);
    sites.repo.git(&["rm", "-rq", "us"]);
    sites.repo.replace(MANIFEST, "  namespace: shop\n", "");
    sites.repo.commit("Leave the namespace to the controller");

    assert!(sites.run(0, "").stdout.contains("--cluster -/db"));
    sites.run(0, "plan --storage old --cluster -/db");
    // The lookup is by name in all namespaces.
    assert!(
        sites
            .run(0, "backups --cluster -/db")
            .stdout
            .contains("shop/db")
    );
    assert!(sites.eu.received("/v1/perconaxtradbclusters"));
}

#[test]
fn a_context_in_the_environment_does_not_make_plan_read_a_cluster() {
    let sites = DeployedSites::after_failover(NO_CONTEXTS);
    let plan = [
        "plan",
        "--stage",
        "resume",
        "--cluster",
        "eu:shop/db",
        "--confirmed-backup",
        "new",
    ];

    let run = sites
        .repo
        .leeward_with_env(&plan, &[("LEEWARD_CONTEXT", "missing")]);

    assert_eq!(run.code, 0, "{run:?}");
}

#[test]
fn status_works_with_an_invalid_config() {
    let sites = DeployedSites::after_failover(NO_CONTEXTS);
    sites.repo.replace("leeward.yaml", "targets:", "tragets:");
    sites.repo.commit("Mistype a field");

    assert!(
        sites
            .run(0, "status --context eu")
            .stdout
            .contains("context-ignored")
    );
}

#[test]
fn an_unreachable_site_fails_a_cleanup_only_if_the_context_flag_names_it() {
    let sites = DeployedSites::after_resume(CONTEXTS);
    sites.us.set_down(true);

    assert!(
        sites
            .run(EXTERNAL, "plan --stage cleanup --context us")
            .stderr
            .contains("`us:shop/db`")
    );
    sites.merge("cleanup", "--kubeconfig ../kubeconfig");

    assert_eq!(sites.sites_with_old_storage(), ["us"]);
}

#[test]
fn plan_warns_about_a_context_for_a_mistyped_cluster() {
    for (contexts, warnings) in [
        (CONTEXTS.to_owned(), 0),
        (CONTEXTS.replace("'us:", "'usa:"), 1),
    ] {
        let run = DeployedSites::new(&contexts).run(0, "plan --storage old");

        assert_eq!(
            run.stdout.matches("context-ignored").count(),
            warnings,
            "{run:?}"
        );
    }
}

/// Returns the next command of `status` for the newest incident of the site `eu`.
fn next_command_in_eu(sites: &DeployedSites) -> String {
    let status = sites.json(0, "status --cluster eu:shop/db --context eu");
    let newest = status["incidents"].as_array().unwrap().last().unwrap();
    newest["next"].as_str().unwrap().to_owned()
}

#[test]
fn status_suggests_the_way_home_from_a_buffer_and_from_the_failover_after_it() {
    let sites = DeployedSites::new(CONTEXTS);
    let way_home = "leeward propose --incident outage --stage failback --cluster eu:shop/db";

    sites.merge("protect", "--storage old --size 10Gi");
    let mut on_volume = sites.backup("eu", "buffer");
    on_volume["status"] = json!({"state": "Succeeded", "destination": "pvc/xb-1"});
    sites.eu.put(on_volume);
    let next = next_command_in_eu(&sites);
    assert!(next.starts_with(way_home), "{next}");

    // Only `eu` leaves the buffer.
    for (stage, flags) in [
        ("protect", "--storage buffer --to new"),
        ("resume", "--confirmed-backup new"),
    ] {
        let selection = "--incident second --cluster eu:shop/db --now 2026-11-22T10:00:10Z";
        sites.run(0, &format!("propose {selection} --stage {stage} {flags}"));
        sites.repo.fast_forward(&format!("leeward/second/{stage}"));
    }
    sites.deploy();
    sites.eu.put(sites.backup("eu", "new"));

    let next = next_command_in_eu(&sites);
    assert!(next.starts_with(way_home), "{next}");
}

#[test]
fn withdrawing_a_merged_failback_suggests_a_new_incident() {
    let sites = DeployedSites::after_failover(NO_CONTEXTS);
    sites.merge("failback", "--cluster eu:shop/db --confirmed-backup old");

    let run = sites.run(REFUSED, "withdraw outage --stage failback");

    let plan = "plan --action failover --storage old --cluster eu:shop/db";
    assert!(
        run.stderr.ends_with(&format!("hint: leeward {plan}\n")),
        "{run:?}"
    );

    // The site `us` has not failed back, so the first incident is still open.
    assert_eq!(sites.json(0, plan)["incident"], "old-1122");
}

/// Returns the hint of `withdraw` after both sites got a buffer, and `eu` left it with `action`.
fn withdrawal_hint_after_leaving_a_buffer(action: &str) -> String {
    let sites = DeployedSites::new(NO_CONTEXTS);
    sites.merge("protect", "--storage old --size 10Gi");
    let selection = "--incident second --cluster eu:shop/db --now 2026-11-22T10:00:10Z";
    sites.run(
        0,
        &format!("propose {selection} --storage buffer --to new --action {action}"),
    );
    sites.repo.fast_forward("leeward/second/protect");

    let run = sites.run(REFUSED, "withdraw second");
    run.stderr.lines().last().unwrap().to_owned()
}

#[test]
fn a_failover_from_a_buffer_is_undone_only_for_its_own_clusters() {
    assert_eq!(
        withdrawal_hint_after_leaving_a_buffer("failover"),
        "hint: leeward propose --incident outage --stage failback --cluster eu:shop/db"
    );
}

#[test]
fn a_planned_move_from_a_buffer_is_undone_by_its_own_failback() {
    assert_eq!(
        withdrawal_hint_after_leaving_a_buffer("move"),
        "hint: leeward propose --incident second --stage failback"
    );
}
