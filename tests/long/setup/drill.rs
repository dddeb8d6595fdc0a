//! Tests what `leeward init` and `leeward rbac` add for drills.

use leeward_core::model::yaml::parse_documents;
use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::repo::{Run, TestRepo};
use crate::support::setup::{add_origin, init, list_commands, run_script};
use crate::support::two_sites::{CLUSTER, CONTEXTS, files};

const ONLY_EU: &str = "drill: {namespace: drills, exclude: ['us:shop/db']}\n";
const TOKEN: (&str, &str) = ("LEEWARD_TOKEN", "c4nary-of-the-forge");

fn repo_with(setting: &str) -> TestRepo {
    let repo = TestRepo::with_files(files(&format!("{CONTEXTS}{setting}")));
    add_origin(&repo, "https://github.com/shop/gitops.git");
    repo
}

fn run(repo: &TestRepo, line: &str) -> Run {
    repo.leeward(&line.split_whitespace().collect::<Vec<_>>())
}

#[test]
fn only_a_site_with_drills_gets_their_objects() {
    let repos = ["", ONLY_EU].map(repo_with);
    for (flags, has_drills) in [("eu", true), ("us", false), ("eu --account preview", false)] {
        let line = format!("rbac --context {flags}");

        let [before, after] = repos
            .each_ref()
            .map(|repo| run(repo, &line).success().stdout);

        let added = after.strip_prefix(&before).unwrap();
        assert_eq!(!added.is_empty(), has_drills, "{flags}");
        assert!(!before.contains("drill") && !added.contains("CronJob"));
    }
}

#[test]
fn the_quota_fits_the_largest_drilled_volume_if_git_shows_all() {
    for (exclude, expected) in [
        ("db", json!("1Ti")),
        ("db, large", json!("900Gi")),
        ("", Value::Null),
    ] {
        let repo = repo_with(&format!(
            "drill: {{namespace: drills, exclude: [{exclude}]}}\n"
        ));
        for (name, size) in [("large", "1Ti"), ("small", "900Gi")] {
            let mut cluster = parse_documents(CLUSTER).unwrap().remove(0);
            cluster["metadata"]["name"] = json!(name);
            cluster["spec"]["pxc"]["volumeSpec"]["persistentVolumeClaim"] =
                json!({"resources": {"requests": {"storage": size}}});
            repo.write(&format!("eu/{name}.yaml"), &cluster.to_string());
            repo.append("eu/kustomization.yaml", &format!("  - {name}.yaml\n"));
        }
        repo.commit("Add clusters");

        let output = run(&repo, "rbac --context eu --base main").success().stdout;

        let objects = parse_documents(&output).unwrap();
        let quota = objects.iter().find(|item| item["kind"] == "ResourceQuota");
        assert_eq!(quota.unwrap()["spec"]["hard"]["requests.storage"], expected);
    }
}

#[test]
fn bad_settings_write_nothing() {
    for (setting, expected) in [
        ("shop", "holds the cluster"),
        ("leeward-shop-gitops", "holds leeward's accounts"),
        ("drills, exclude: ['us:shop/bd']", "us:shop/bd"),
    ] {
        let repo = repo_with(&format!("drill: {{namespace: {setting}}}\n"));
        for line in [
            "init --offline --cronjob",
            "rbac --context eu",
            "rbac --script",
        ] {
            let run = run(&repo, line);

            assert!(
                run.code == REFUSED && run.stderr.contains(expected),
                "{run:?}"
            );
            assert_eq!(repo.git(&["status", "--porcelain"]), "");
        }
    }
}

#[test]
fn an_earlier_setup_gets_the_cronjob_by_the_printed_steps() {
    for (first, second, image) in [
        ("--cronjob own:1", "--cronjob own:1", "own:1"),
        ("--cronjob own:1", "", "own:1"),
        ("--ci github", "--ci github", "ghcr.io/"),
        ("--ci github", "", "ghcr.io/"),
    ] {
        let repo = repo_with("");
        run(&repo, &format!("init --offline {first}")).success();
        repo.append("leeward.yaml", ONLY_EU);
        let early = run(&repo, "rbac --script").success();
        assert!(early.stderr.contains("has no CronJob"), "{early:?}");

        let report = run(&repo, &format!("init --offline --format json {second}")).success();
        run_script(&repo, &[TOKEN]).success();

        for step in [
            "rbac --script | sh",
            "generic leeward-drill-key",
            "watch namespace drills",
            "--skip-crds --namespace drills --kube-context eu",
        ] {
            assert!(report.stdout.contains(step), "{step}: {report:?}");
        }
        let cronjob = repo.read(".leeward/drill/base/cronjob.yaml");
        for text in [
            image,
            "*/10 ",
            "serviceAccountName: leeward-drill",
            "exec leeward drill",
            "origin/main",
        ] {
            assert!(cronjob.contains(text), "{text}: {cronjob}");
        }
        assert!(!cronjob.contains("MINIO"), "{cronjob}");
        let calls = repo.read("../arguments");
        assert!(calls.contains(".leeward/drill/eu") && !calls.contains(".leeward/drill/us"));
        assert!(calls.contains("eu create secret generic leeward-forge"));
        assert!(!calls.contains("token leeward-drill") && !calls.contains("secret/leeward-drill"));
    }
}

#[test]
fn both_scripts_check_every_site_first_and_withdraw_unused_drills() {
    for flags in ["--cronjob", "--ci github"] {
        let setting = "drill: {namespace: drills}\n";
        let repo = repo_with(setting);
        run(&repo, &format!("init --offline {flags}")).success();

        let refused = run_script(&repo, &[TOKEN, ("OCCUPANT", "pxc/other")]);
        assert!(
            refused.code != 0 && refused.stderr.contains("holds pxc/other"),
            "{refused:?}"
        );
        assert!(!repo.read("../arguments").contains("apply"));

        repo.replace("leeward.yaml", setting, ONLY_EU);
        run_script(&repo, &[TOKEN, ("DRILL_ROLE", "found")]).success();
        let calls = repo.read("../arguments");
        assert!(calls.contains("us delete cronjob") && !calls.contains("eu delete cronjob"));
        for role in ["drill", "drill-results", "drill-source"] {
            assert!(calls.contains(&format!("role leeward-shop-gitops-{role} --namespace blog")));
        }
    }
}

#[test]
fn the_remedy_for_an_operator_with_wider_rights_is_the_command_of_init() {
    let repo = repo_with(ONLY_EU);
    let commands = list_commands(&init(&repo, &["--offline", "--cronjob"]));
    let install = commands.iter().find(|line| line.starts_with("helm "));

    let script = run(&repo, "rbac --script").success().stdout;

    let expected = install
        .unwrap()
        .replace("--namespace drills", "--namespace $1")
        .replace("--kube-context eu", "--kube-context $quoted");
    assert!(script.contains(&expected), "{expected}");
}
