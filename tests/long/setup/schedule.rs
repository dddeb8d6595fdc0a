//! Tests the schedule that `leeward init` writes, and what it says about it.

use serde_json::{Value, json};

use crate::support::exit_code::USAGE;
use crate::support::repo::TestRepo;
use crate::support::setup::add_origin;
use crate::support::two_sites::{CONTEXTS, files};

const WORKFLOW: &str = ".github/workflows/leeward.yml";
const CHECK_WORKFLOW: &str = ".github/workflows/leeward-check.yml";
const CRONJOB: &str = ".leeward/cronjob/base/cronjob.yaml";

fn repo_on(host: &str) -> TestRepo {
    let repo = TestRepo::with_files(files(CONTEXTS));
    add_origin(&repo, &format!("git@{host}:shop/gitops.git"));
    repo
}

/// Returns the JSON report as text, in which no sentence is wrapped.
fn init(repo: &TestRepo, flags: &str) -> String {
    let line = format!("init --offline --format json {flags}");
    let args: Vec<&str> = line.split_whitespace().collect();
    repo.leeward(&args).success().stdout
}

fn read_yaml(repo: &TestRepo, path: &str) -> Vec<Value> {
    leeward_core::model::yaml::parse_documents(&repo.read(path)).unwrap()
}

#[test]
fn each_forge_gets_its_schedule_and_its_cost() {
    // The host, the flags, the cron expression, the delivered interval and the cost.
    let cases = "\
        github.com  | github                | 7 * * * *    | 60m   | 750 CI minutes a month, of the free plan's 2000
        gitlab.com  | gitlab --interval 15m | */15 * * * * | 60m   | up to 2910 CI minutes a month, which exceeds
        git.example | gitlab --interval 15m | */15 * * * * | 20m   | only every ten minutes
        git.example | github --interval 24h | 7 6 * * *    | 1440m | 60 CI minutes a month on your own runners";
    for case in cases.lines() {
        let columns: Vec<&str> = case.split('|').map(str::trim).collect();
        let [host, flags, cron, delivered, cost] = columns.try_into().unwrap();
        let repo = repo_on(host);

        let report = init(&repo, &format!("--ci {flags}"));

        assert!(report.contains(cost), "{case}\n{report}");
        assert_eq!(
            report.contains("With `--cronjob`"),
            host != "git.example",
            "{case}"
        );
        let forge = flags.split(' ').next().unwrap();
        if forge == "gitlab" {
            let job = &read_yaml(&repo, ".gitlab/leeward.yml")[0]["leeward-advance"];
            assert!(report.contains(cron), "{case}\n{report}");
            assert_eq!(job["variables"]["LEEWARD_INTERVAL"], delivered);
        } else {
            let workflow = &read_yaml(&repo, &format!(".{forge}/workflows/leeward.yml"))[0];
            assert_eq!(workflow["on"]["schedule"], json!([{"cron": cron}]));
            assert_eq!(
                workflow["jobs"]["advance"]["env"]["LEEWARD_INTERVAL"],
                delivered
            );
        }
    }
}

#[test]
fn the_jobs_ask_for_a_runner_that_the_forge_can_have() {
    for (host, label) in [
        ("github.com", "ubuntu-latest"),
        ("git.example", "self-hosted"),
    ] {
        let repo = repo_on(host);

        let report = init(&repo, "--ci github");

        for (file, job) in [
            (WORKFLOW, "preview"),
            (WORKFLOW, "advance"),
            (CHECK_WORKFLOW, "check"),
        ] {
            assert_eq!(read_yaml(&repo, file)[0]["jobs"][job]["runs-on"], label);
        }
        assert!(
            report.contains("`runs-on`") && report.contains(label),
            "{report}"
        );
    }
    assert!(init(&repo_on("gitlab.com"), "--ci gitlab").contains("`tags`"));
}

/// A build on Ubuntu 24.04 needs glibc 2.39. Debian 12 has 2.36, and Debian 13 has 2.41.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn gitlab_jobs_have_the_glibc_that_the_upload_step_names() {
    let repo = repo_on("gitlab.com");

    let report = init(&repo, "--ci gitlab");

    let image = &read_yaml(&repo, ".gitlab/leeward.yml")[0][".leeward"]["image"];
    assert_eq!(image, "buildpack-deps:trixie-scm");
    assert!(
        report.contains("glibc") && report.contains("2.41"),
        "{report}"
    );
}

#[test]
fn names_what_the_token_needs_to_pull_from_the_registry_of_the_forge() {
    for (host, needs) in [
        ("github.com", ["`read:packages`", "the role Read"]),
        ("gitlab.com", ["`read_registry`", "role Developer"]),
        ("gitea.com", ["`read:package`", "a team that may read"]),
    ] {
        let report = init(&repo_on(host), "--cronjob");
        assert!(needs.iter().all(|need| report.contains(need)), "{report}");

        let report = init(&repo_on(host), "--cronjob images.example/leeward:1");
        assert!(!report.contains(needs[0]), "{report}");
    }
}

#[test]
fn a_bad_interval_writes_nothing_and_its_hint_works() {
    let repo = repo_on("github.com");

    let run = repo.leeward(&["init", "--ci", "github", "--interval", "25m"]);

    let hint = "--interval 20m";
    assert!(run.code == USAGE && run.stderr.contains(hint), "{run:?}");
    assert_eq!(repo.git(&["status", "--porcelain"]), "");
    init(&repo, &format!("--ci github {hint}"));

    let run = repo_on("github.com").leeward(&["init", "--interval", "1h"]);
    assert!(
        run.code == USAGE && run.stderr.contains("needs `--ci`"),
        "{run:?}"
    );
}

#[test]
fn a_released_workflow_is_replaced_only_after_its_deletion() {
    let repo = repo_on("github.com");
    let released = include_str!("../../fixtures/released/d70c08c5/github-leeward.yml");
    repo.write(WORKFLOW, released);
    let advice = format!("delete {WORKFLOW} and {CHECK_WORKFLOW}, and run this command again");

    let report = init(&repo, "--ci github");
    assert!(
        report.contains(&advice) && !report.contains("a month"),
        "{report}"
    );
    assert_eq!(repo.read(WORKFLOW), released);

    std::fs::remove_dir_all(repo.path().join(".github")).unwrap();
    assert!(init(&repo, "--ci github --interval 30m").contains("1470 CI minutes"));

    let report = init(&repo, "--ci github");
    assert!(
        !report.contains(&advice) && !report.contains("a month"),
        "{report}"
    );
    assert!(init(&repo, "--ci github --interval 2h").contains(&advice));
}

#[test]
fn a_released_pipeline_has_to_be_generated_again() {
    const NO_URL: &str = "LEEWARD_ARCHIVE_URL: \"\"";
    let released = include_str!("../../fixtures/released/6516bf4e/github-leeward.yml");

    for url in [
        NO_URL,
        "LEEWARD_ARCHIVE_URL: https://example.test/leeward-0.2.0.tar.gz",
    ] {
        let repo = repo_on("github.com");
        repo.write(WORKFLOW, &released.replace(NO_URL, url));

        let report = init(&repo, "--ci github");

        // The released file fails without a URL.
        assert!(!report.contains(NO_URL), "{report}");
        assert!(report.contains(&format!("delete {WORKFLOW}")), "{report}");
    }
}

#[test]
fn cronjobs_replace_every_scheduled_pipeline() {
    for (system, preview, files) in [
        ("github", "--ci github", [CHECK_WORKFLOW, WORKFLOW]),
        ("gitlab", "", [".gitlab/leeward.yml", ".gitlab-ci.yml"]),
    ] {
        let repo = repo_on(&format!("{system}.com"));
        init(&repo, &format!("--ci {system}"));
        repo.commit("Set up leeward");
        let flags = format!("--cronjob leeward:1 {preview}");

        let report = init(&repo, &flags);
        assert!(!report.contains("git commit --message"), "{report}");
        let advice = &report[report.find("Delete ").unwrap()..];
        for file in files {
            assert!(advice.contains(file), "{report}");
            repo.git(&["rm", file]);
        }

        let report = init(&repo, &flags);
        let script = &report[report.find("git switch").unwrap()..];
        let (commit, _) = script.split_once("&& git push").unwrap();
        let output = repo.shell_command(commit).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(repo.git(&["status", "--porcelain"]), "");
    }
}

#[test]
fn warns_of_a_schedule_that_the_forge_would_not_read() {
    for (flags, is_ignored) in [
        ("--ci github --base origin/production", true),
        ("--ci github --base origin/main", false),
        (
            "--ci github --base origin/production --cronjob leeward:1",
            false,
        ),
    ] {
        let repo = repo_on("git.example");
        repo.git(&["update-ref", "refs/remotes/origin/production", "main"]);

        assert_eq!(
            init(&repo, flags).contains("schedule-ignored"),
            is_ignored,
            "{flags}"
        );
    }
}

#[test]
fn only_advance_and_check_get_the_environment_and_the_pushgateway() {
    for (host, forge, environment) in [
        (
            "github.com",
            "github",
            json!({"name": "leeward", "deployment": false}),
        ),
        ("git.example", "github", json!({"name": "leeward"})),
        ("git.example", "gitea", Value::Null),
    ] {
        let repo = repo_on(host);

        init(&repo, &format!("--ci {forge} --accept-risk shared-secrets"));

        let [jobs, check] = [WORKFLOW, CHECK_WORKFLOW]
            .map(|path| read_yaml(&repo, &path.replace("github", forge))[0]["jobs"].take());
        for job in [&jobs["advance"], &check["check"]] {
            assert_eq!(job["environment"], environment);
            assert_eq!(
                job["steps"][2]["env"]["LEEWARD_PUSHGATEWAY"],
                "${{ secrets.LEEWARD_PUSHGATEWAY }}"
            );
        }
        assert!(jobs["preview"]["environment"].is_null());
        assert_eq!(jobs["preview"].to_string().matches("secrets.").count(), 1);
    }
}

#[test]
fn a_failed_job_of_the_cronjob_expires_after_the_next_run() {
    let repo = repo_on("github.com");

    init(&repo, "--ci github --cronjob leeward:1 --interval 2h");

    let [advance, check] = read_yaml(&repo, CRONJOB).try_into().unwrap();
    assert_eq!(advance["spec"]["schedule"], "7 */2 * * *");
    let [advance, check] =
        [&advance, &check].map(|cronjob| &cronjob["spec"]["jobTemplate"]["spec"]);
    assert_eq!(advance["ttlSecondsAfterFinished"], 9000);
    assert_eq!(check["ttlSecondsAfterFinished"], 88_200);
    let variables = advance["template"]["spec"]["containers"][0]["env"]
        .as_array()
        .unwrap();
    assert!(variables.contains(&json!({"name": "LEEWARD_INTERVAL", "value": "120m"})));
}

#[test]
fn names_what_charts_and_new_keys_need() {
    for (flags, needs) in [
        ("--ci github", ["LEEWARD_MINIO_ADMINS", "need `helm`"]),
        ("--cronjob leeward:1", ["minio-admins", "only watch it"]),
    ] {
        let repo = repo_on("github.com");
        let before = init(&repo, flags);
        repo.append("leeward.yaml", "createKeys: true\nreadSecrets: true\n");
        repo.write("web/kustomization.yaml", "helmCharts: [{name: web}]\n");
        repo.commit("Add a chart");

        let after = init(&repo, &format!("{flags} --base main"));

        for need in needs {
            assert!(
                after.contains(need) && !before.contains(need),
                "{need}\n{after}"
            );
        }
    }
}
