//! Live values that Git does not show. They appear only if their source is known to be public.

use serde_json::{Value, json};

use super::site::{FLUX, MANIFEST, helm_release, live_cluster_with, parse, repo_with, to_yaml};
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{Run, TestRepo};

const HOST: &str = "canary.invalid";
const NOTE: &str = "may come from a Secret";
const DIAGNOSE: &str = "diagnose --cluster shop/db --storage main --no-probe";

/// Returns a cluster with its storages on [`HOST`], and the labels of the Flux controller `group`.
fn applied_by(group: &str, namespace: &str, name: &str) -> Value {
    let storage = json!({"s3": {"endpointUrl": format!("https://{HOST}")}});
    let label = |suffix: &str| format!("{group}.toolkit.fluxcd.io/{suffix}");
    live_cluster_with(&json!({
        "metadata": {"labels": {label("name"): name, label("namespace"): namespace}},
        "spec": {"backup": {"storages": {"main": storage, "binlogs": storage}}},
    }))
}

fn run(repo: &TestRepo, live: &[Value], line: &str) -> Run {
    let api = FakeKubeApi::start(live.to_vec());
    repo.write("../kubeconfig", &api.kubeconfig());
    let line = format!("{line} --kubeconfig ../kubeconfig --details");
    repo.leeward(&line.split(' ').collect::<Vec<_>>())
}

fn has_note(run: &Run) -> bool {
    let words: Vec<&str> = run.stderr.split_whitespace().collect();
    words.join(" ").contains(NOTE)
}

#[test]
fn outside_a_repository_the_live_owner_decides() {
    let repo = repo_with(|_| {});
    let cluster = applied_by("kustomize", "flux-system", "site");
    let plain = parse(&repo.read(FLUX));
    let mut with_secret = plain.clone();
    with_secret["spec"]["postBuild"] = json!({"substituteFrom": [{"kind": "Secret", "name": "a"}]});
    std::fs::remove_dir_all(repo.path().join(".git")).unwrap();

    let public = run(&repo, &[cluster.clone(), plain], DIAGNOSE);
    let secret = run(&repo, &[cluster.clone(), with_secret], DIAGNOSE);
    let unknown = run(&repo, &[cluster], DIAGNOSE);

    assert!(
        public.stdout.contains(HOST) && !has_note(&public),
        "{public:?}"
    );
    for hidden in [&secret, &unknown] {
        assert!(hidden.stdout.contains("***:443"), "{hidden:?}");
        assert!(!format!("{hidden:?}").contains(HOST), "{hidden:?}");
        assert!(has_note(hidden), "{hidden:?}");
    }
}

#[test]
fn an_owner_in_git_shows_that_an_earlier_value_is_public() {
    for is_shown in [true, false] {
        let cluster = applied_by("kustomize", "flux-system", "site");
        let mut live = vec![cluster.clone()];
        let repo = repo_with(|repo| {
            if is_shown {
                live.push(parse(&repo.read(FLUX)));
            } else {
                std::fs::remove_file(repo.path().join(FLUX)).unwrap();
            }
        });
        repo.leeward(&["propose", "--storage", "main", "--incident", "a"])
            .success();

        for run in [
            run(&repo, &[cluster], DIAGNOSE),
            run(&repo, &live, "preview --head leeward/a/protect"),
        ] {
            assert_eq!(format!("{run:?}").contains(HOST), is_shown, "{run:?}");
            assert_eq!(run.stdout.contains("***"), !is_shown, "{run:?}");
        }
    }
}

#[test]
fn a_change_by_hand_shows_the_target_but_not_the_storages_from_a_secret() {
    let mut release = helm_release();
    let backup = release["spec"]["values"]["backup"].as_object_mut().unwrap();
    backup.remove("storages");
    let repo = repo_with(|repo| repo.write(MANIFEST, &to_yaml(&release)));
    let live = [applied_by("helm", "shop", "db"), release];

    // The failed storage has this region too.
    let target =
        "--endpoint https://typed.invalid --bucket typed --region eu-1 --credentials-secret typed";
    for flags in [
        "--manual",
        "--manual --direct --accept-risk secret-missing",
        "--manual --format json",
    ] {
        let line = format!("plan --cluster shop/db --storage main {target} {flags}");
        let run = run(&repo, &live, &line).success();

        for shown in ["https://typed.invalid", "eu-1"] {
            assert!(run.stdout.contains(shown), "{run:?}");
        }
        for hidden in [HOST, "pxc/full"] {
            assert!(!format!("{run:?}").contains(hidden), "{run:?}");
        }
    }
}
