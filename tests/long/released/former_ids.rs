//! Continues the incidents of clusters whose namespace or name 0.4.0 did not know, because it did not
//! follow their owners or apply their settings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::incidents::{RecordedStep, read_steps};
use super::recording::{read_or_record_json, run};
use crate::support::advance::world::{FILLED_IN, World};
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::MANIFEST;

const OWNERS: &str = "0dda16d9/owners";

/// Each scenario with the id that its cluster has now.
const SCENARIOS: [(&str, &str); 6] = [
    ("owner_set_failover", "apps/shop:shop/db"),
    ("owner_set_buffer", "apps/shop:shop/db"),
    ("owner_set_rotate", "apps/shop:shop/db"),
    ("owner_set_prefix", "apps/shop:shop/eu-db"),
    ("owner_application_namespace", "apps/shop:shop/db"),
    ("owner_artifact", "apps/shop:shop/db"),
];

/// Returns a repository with the commits of a scenario, and the steps that proposed its stages.
fn read_proposals(scenario: &str) -> (TestRepo, Vec<RecordedStep>) {
    let repo = TestRepo::empty();
    let mut steps = read_steps(&repo, OWNERS, scenario);
    steps.retain(|step| !step.branch.is_empty());
    (repo, steps)
}

fn repeat(repo: &TestRepo, step: &RecordedStep) {
    repo.leeward_with_env(
        &step.args.split(' ').collect::<Vec<_>>(),
        step.upgrade_variables(),
    )
    .success();
}

fn list_branches(repo: &TestRepo) -> String {
    repo.git(&["branch", "--list", "leeward/*", "--format=%(refname:short)"])
}

fn list_incidents(repo: &TestRepo, cluster: &str) -> Vec<Value> {
    let status = repo.leeward(&["status", "--cluster", cluster, "--format", "json"]);
    let status = status.success().json();
    let mut findings = status["findings"].as_array().unwrap().iter();
    assert!(
        findings.all(|finding| finding["id"] == "pitr-gap"),
        "{status:#}"
    );
    status["incidents"].as_array().unwrap().clone()
}

#[test]
fn later_stages_write_the_files_of_the_release() {
    for (scenario, _) in SCENARIOS {
        let (repo, steps) = read_proposals(scenario);
        for step in &steps[1..] {
            repo.git(&["reset", "-q", "--hard", &step.base]);

            repeat(&repo, step);

            assert_eq!(
                repo.git(&["diff", &step.commit, &step.branch]),
                "",
                "{scenario}"
            );
            repo.git(&["branch", "-q", "-D", &step.branch]);
        }
    }
}

#[test]
fn a_merged_overlay_is_not_proposed_again() {
    for (scenario, _) in SCENARIOS {
        let (repo, steps) = read_proposals(scenario);
        repo.git(&["reset", "-q", "--hard", &steps[0].commit]);

        repeat(&repo, &steps[0]);

        assert_eq!(list_branches(&repo), "", "{scenario}");
    }
}

#[test]
fn an_unmerged_proposal_stays_as_it_is() {
    for (scenario, current) in SCENARIOS {
        let (repo, steps) = read_proposals(scenario);
        let step = &steps[0];
        repo.git(&["reset", "-q", "--hard", &step.base]);
        repo.git(&["branch", &step.branch, &step.commit]);

        repeat(&repo, step);

        assert_eq!(list_branches(&repo), step.branch, "{scenario}");
        assert_eq!(repo.rev_parse(&step.branch), step.commit, "{scenario}");
        assert_eq!(list_incidents(&repo, current).len(), 1, "{scenario}");
    }
}

#[test]
fn status_has_one_incident_under_both_ids() {
    for (scenario, current) in SCENARIOS {
        let (repo, steps) = read_proposals(scenario);
        let former = steps[0].args.split(' ').nth(2).unwrap();
        // The first stage is on a merged branch, and the second one is in the base.
        repo.git(&["reset", "-q", "--hard", &steps[1].commit]);
        repo.git(&["branch", &steps[0].branch, &steps[0].commit]);

        let incidents = list_incidents(&repo, current);

        assert_eq!(incidents.len(), 1, "{scenario}: {incidents:#?}");
        assert_eq!(incidents[0]["standing"], "in-base", "{scenario}");
        assert_eq!(list_incidents(&repo, former), incidents, "{scenario}");
    }
}

#[test]
fn preview_selects_the_cluster_and_warns_about_a_revert() {
    for scenario in [
        "owner_set_failover",
        "owner_set_prefix",
        "owner_application_namespace",
    ] {
        let (repo, steps) = read_proposals(scenario);
        let former = steps[0].args.split(' ').nth(2).unwrap();
        repo.git(&["reset", "-q", "--hard", &steps[1].commit]);
        repo.git(&["checkout", "-q", "-b", "revert"]);
        repo.git(&["revert", "--no-edit", "HEAD"]);

        let flags = ["--base", "main", "--git-only", "--format", "json"];
        let run = repo.leeward(&[&["preview", "--cluster", former], &flags[..]].concat());

        assert_eq!(run.json()["findings"][0]["id"], "stage-reverted", "{run:?}");
    }
}

#[test]
fn a_namesake_gets_neither_the_settings_nor_the_incident() {
    let (repo, steps) = read_proposals("owner_set_failover");
    repo.git(&["reset", "-q", "--hard", &steps[0].commit]);
    let namesake = repo
        .read("apps/shop/cluster.yaml")
        .replace("{name: db}", "{name: db, namespace: blog}")
        .replace("pxc/", "blog/");
    repo.write("apps/blog/cluster.yaml", &namesake);
    repo.write(
        "apps/blog/kustomization.yaml",
        "resources: [cluster.yaml]\n",
    );
    repo.replace("leeward.yaml", "apps/shop:-/db", "-/db");
    repo.commit("Add a blog");

    let plan = |cluster| {
        let flags = ["--storage", "minio-a", "--to", "minio-b"];
        repo.leeward(&[&["plan", "--cluster", cluster], &flags[..]].concat())
    };
    plan("-/db").success();
    let refused = plan("blog/db");
    assert!(refused.stderr.contains("target-missing"), "{refused:?}");

    assert_eq!(list_incidents(&repo, "-/db").len(), 1);
    assert_eq!(list_incidents(&repo, "blog/db").len(), 0);
}

/// The commit of a proposal, with placeholders for the addresses of the storages.
#[derive(Serialize, Deserialize)]
struct RecordedProposal {
    message: String,
    files: BTreeMap<String, String>,
}

const FAILOVER_BRANCH: &str = "leeward/old-1122/protect";

/// Lets an `ApplicationSet` give both clusters the namespace `shop`. `former` is the one in their
/// manifest, or `-` for none.
fn deploy_with_application_set(repo: &TestRepo, former: &str) {
    let mut set = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "sites", "namespace": "argocd"},
        "spec": {
            "generators": [{"list": {"elements": [{"site": "eu"}, {"site": "us"}]}}],
            "template": {
                "metadata": {"name": "{{site}}"},
                "spec": {
                    "source": {"repoURL": "https://git.example/gitops.git", "path": "{{site}}"},
                    "destination": {"name": "{{site}}", "namespace": "shop"},
                    "syncPolicy": {"automated": {}},
                },
            },
        },
    });
    let applied = "  name: db\n  namespace: shop\n";
    let written = if former == "-" {
        "  name: db\n".to_owned()
    } else {
        set["spec"]["template"]["spec"]["source"]["kustomize"] = json!({"namespace": "shop"});
        applied.replace("shop", former)
    };

    repo.write("argocd/sites.yaml", &set.to_string());
    repo.replace(MANIFEST, applied, &written);
    repo.replace("leeward.yaml", ":shop/db", &format!(":{former}/db"));
    repo.write(
        &format!("../{FILLED_IN}"),
        &json!({written: applied}).to_string(),
    );
}

fn storage_addresses(world: &World) -> [(String, &'static str); 2] {
    [(&world.old, "OLD_ADDRESS"), (&world.new, "NEW_ADDRESS")]
        .map(|(storage, placeholder)| (storage.url().replace("http://", ""), placeholder))
}

fn record_failover(program: &str, former: &str) -> RecordedProposal {
    let world = World::healthy_with(|repo| {
        deploy_with_application_set(repo, former);
        // With contexts, the release refuses a cluster that is not in the namespace that it expects.
        let config = repo.read("leeward.yaml");
        repo.write("leeward.yaml", config.split("clusters:").next().unwrap());
    });
    let repo = &world.hosted.local;
    let args = ["propose", "--all", "--storage", "old", "--to", "new"];
    run(&world, program, &args).success();

    let hide_addresses = |text: String| {
        let addresses = storage_addresses(&world).into_iter();
        addresses.fold(text, |text, (address, placeholder)| {
            text.replace(&address, placeholder)
        })
    };
    let message = repo.git(&["log", "-1", "--format=%B", FAILOVER_BRANCH]);
    let paths = repo.git(&["diff", "--name-only", "main", FAILOVER_BRANCH]);
    repo.git(&["checkout", "-q", FAILOVER_BRANCH]);
    RecordedProposal {
        message: hide_addresses(message),
        files: paths
            .lines()
            .map(|path| (path.to_owned(), hide_addresses(repo.read(path))))
            .collect(),
    }
}

/// Replaces the branch of the failover with that of the release, and returns its commit.
fn push_failover(world: &World, recording: &str, former: &str) -> String {
    let proposal = read_or_record_json(OWNERS, recording, |program| {
        record_failover(program, former)
    });
    let fill_in = |text: &str| {
        let addresses = storage_addresses(world).into_iter();
        addresses.fold(text.to_owned(), |text, (address, placeholder)| {
            text.replace(placeholder, &address)
        })
    };

    let repo = &world.person;
    repo.git(&["checkout", "-q", "-b", FAILOVER_BRANCH]);
    for (path, text) in &proposal.files {
        repo.write(path, &fill_in(text));
    }
    repo.git(&["add", "-A"]);
    // A commit whose two dates differ counts as amended by a person.
    let mut command = repo.command_in_repo("git");
    command.args(["commit", "-q", "-m", &fill_in(&proposal.message)]);
    command
        .envs(["GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"].map(|name| (name, world.now.to_string())));
    Run::from_command(&mut command).success();
    repo.git(&["push", "-q", "--force", "origin", FAILOVER_BRANCH]);
    repo.git(&["checkout", "-q", "main"]);
    repo.rev_parse(FAILOVER_BRANCH)
}

fn advance_to_cleanup(recording: &str, former: &str) {
    let mut world = World::healthy_with(|repo| deploy_with_application_set(repo, former));
    let first_commit = world.person.rev_parse("main");
    world.start_outage();
    world.advance();
    let proposed = push_failover(&world, recording, former);

    let report = world.advance();
    report.assert_reasons(["approval"; 2]);
    let findings = report.0["findings"].as_array().unwrap();
    assert!(
        findings.iter().all(|finding| finding["level"] == "note"),
        "{findings:#?}"
    );
    assert_eq!(world.hosted.origin.rev_parse(FAILOVER_BRANCH), proposed);
    world.merge_and_apply();

    world.advance();
    world.run_backups();
    for cluster in [&format!("eu:{former}/db"), "us:shop/db"] {
        // The fake storage has no objects, so the verdict is open. It names the backup that counts.
        let verdict = world.run(&["verify", "--cluster", cluster, "--format", "json"]);
        assert_eq!(
            verdict.json()["backup"]["name"],
            "leeward-old-1122-1",
            "{verdict:?}"
        );
    }
    world
        .run(&["backups", "--cluster", &format!("us:{former}/db")])
        .success();
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    let storages = &world.sites[0].backup_spec()["storages"];
    assert_eq!(storages["new"]["s3"]["bucket"], "dr/eu/db");
    assert_eq!(storages["new-binlogs"]["s3"]["bucket"], "dr/eu/db/binlogs");

    world.old.set_down(false);
    world.advance();
    world.run_backups();
    world.advance();
    world.probe_for_an_hour();
    world.advance();
    world.merge_and_apply();

    world.advance();
    world.run_schedules();
    let report = world.advance();
    assert!(world.run_deletions(&report), "{:#}", report.0);
    world.advance();
    world.merge_and_apply();

    world.advance().assert_reasons(["no-failure"; 2]);
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
    assert_eq!(world.pulls().len(), 4);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_continues_a_proposal_without_a_namespace() {
    advance_to_cleanup("proposal_without_namespace.json", "-");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_continues_a_proposal_with_another_namespace() {
    advance_to_cleanup("proposal_with_other_namespace.json", "first");
}
