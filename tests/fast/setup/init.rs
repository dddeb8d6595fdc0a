//! Tests which files `leeward init` writes, and what it finds in a repository and a kubeconfig.

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::kube_api::FakeKubeApi;
use crate::support::release::ReleaseServer;
use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::setup::{add_origin, init, list_commands, read_yaml, unconfigured_repo};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, flux_kustomization, merge_kubeconfigs};

fn cluster_with_bucket(bucket: &str) -> String {
    CLUSTER.replace("bucket: pxc/", &format!("bucket: {bucket}/"))
}

/// Starts the API servers of the contexts `eu` and `us`, each with one of `manifests`.
fn start_sites(repo: &mut TestRepo, manifests: [&str; 2]) -> [FakeKubeApi; 2] {
    let sites =
        manifests.map(|manifest| FakeKubeApi::start(vec![serde_yaml::from_str(manifest).unwrap()]));
    let kubeconfig = repo.temp_dir().join("kubeconfig");
    let texts = sites.each_ref().map(FakeKubeApi::kubeconfig);
    std::fs::write(&kubeconfig, merge_kubeconfigs(texts)).unwrap();
    repo.set_env("KUBECONFIG", kubeconfig.to_str().unwrap());
    sites
}

#[test]
fn live_objects_decide_the_contexts_even_against_the_names() {
    let [first, second] = ["first", "second"].map(cluster_with_bucket);
    let mut repo = TestRepo::with_files([
        ("eu/db.yaml", first.as_str()),
        ("eu/kustomization.yaml", "resources: [db.yaml]\n"),
        ("us/db.yaml", second.as_str()),
        ("us/kustomization.yaml", "resources: [db.yaml]\n"),
    ]);
    let sites = start_sites(&mut repo, [&second, &first]);

    let report = init(&repo, &[]);

    assert_eq!(report["clusters"][0]["source"], "live");
    let expected = json!({"eu:shop/db": {"context": "us"}, "us:shop/db": {"context": "eu"}});
    assert_eq!(read_yaml(&repo, "leeward.yaml")["clusters"], expected);
    assert!(sites.iter().all(|site| site.writes().is_empty()));
}

#[test]
fn a_draft_that_reads_secrets_comes_with_a_step_that_names_the_risk() {
    let repo = unconfigured_repo();
    let names_risk = |report: serde_json::Value| {
        let steps = report["steps"].to_string();
        steps.contains("`readSecrets: true`") && steps.contains("delete every backup")
    };

    assert!(names_risk(init(&repo, &["--offline"])));
    assert_eq!(read_yaml(&repo, "leeward.yaml")["readSecrets"], true);

    // The second run keeps the user's file.
    assert!(!names_risk(init(&repo, &["--offline"])));
}

#[test]
fn identical_clusters_get_a_marked_guess_and_an_unreachable_site_is_named() {
    let mut repo = unconfigured_repo();
    let [_eu, us] = start_sites(&mut repo, [CLUSTER; 2]);
    us.set_down(true);

    let run = repo.leeward(&["init"]).success();

    for expected in [
        "  eu:shop/db  eu       guessed from the folder's name\n",
        "context-unread: context `us` was not read",
        "fill in the target, check the guessed contexts",
    ] {
        assert!(run.stdout.contains(expected), "{expected}\n{}", run.stdout);
    }
    let line = "  \"us:shop/db\": {context: \"us\"}  # chosen by its name\n";
    assert!(repo.read("leeward.yaml").ends_with(line));
}

#[test]
fn an_offline_run_contacts_no_api_server() {
    let mut repo = unconfigured_repo();
    let sites = start_sites(&mut repo, [CLUSTER; 2]);

    let report = init(&repo, &["--offline"]);

    assert_eq!(report["clusters"][1]["context"], "us");
    assert!(sites.iter().all(|site| site.requests().is_empty()));
}

#[test]
fn the_draft_plans_a_failover_once_its_target_is_filled_in() {
    let repo = unconfigured_repo();
    init(&repo, &[]);

    let draft = repo.read("leeward.yaml");
    let filled = (draft
        .replace("# targets:", "targets:")
        .replace("\n#   ", "\n  "))
    .replace("HOST:PORT", "new.example:9000")
    .replace("BUCKET", "backups")
    .replace(": SECRET", ": keys");
    repo.write("leeward.yaml", &filled);
    repo.commit("Set up leeward");

    let plan = repo
        .leeward(&["plan", "--all", "--storage", "old"])
        .success();
    assert!(plan.stdout.contains("second"), "{plan:?}");
}

#[test]
fn the_draft_states_the_space_that_a_plan_of_its_buffer_needs() {
    let with_volume = |size: &str| {
        let claim =
            json!({"persistentVolumeClaim": {"resources": {"requests": {"storage": size}}}});
        let cluster = CLUSTER.replace("keep: 3", "keep: 2");
        format!("{cluster}  pxc:\n    volumeSpec: {claim}\n")
    };
    let repo = TestRepo::with_files([
        ("eu/db.yaml", with_volume("100Gi").as_str()),
        ("eu/kustomization.yaml", "resources: [db.yaml]\n"),
        ("us/db.yaml", with_volume("6G").as_str()),
        ("us/kustomization.yaml", "resources: [db.yaml]\n"),
    ]);

    let report = init(&repo, &[]);
    repo.commit("Set up leeward");

    assert!(
        report["steps"][0].to_string().contains("317 GiB"),
        "{report:#}"
    );
    let draft = repo.read("leeward.yaml");
    assert!(draft.contains("# targetOrder: [second, buffer]"), "{draft}");
    let plan = repo
        .leeward(&["plan", "--storage", "old", "--format", "json"])
        .success();
    for total in [", 300 GiB", ", 17 GiB"] {
        assert!(draft.contains(total), "{draft}");
        assert!(plan.stdout.contains(total), "{plan:?}");
    }
}

#[test]
fn existing_files_are_kept() {
    let repo = unconfigured_repo();
    repo.write("leeward.yml", &format!("{CONFIG}{CONTEXTS}"));
    repo.write(".github/workflows/leeward.yml", "# ours\n");
    repo.write(".github/workflows/leeward-check.yml", "name: ours\n");
    let before = repo.snapshot();

    let report = init(&repo, &["--ci", "github"]);

    let expected = json!([
        {"path": ".github/workflows/leeward-check.yml", "outcome": "kept"},
        {"path": ".github/workflows/leeward.yml", "outcome": "kept"},
        {"path": "leeward.yml", "outcome": "kept"},
    ]);
    assert_eq!(report["files"], expected);
    assert_eq!(report["clusters"][0]["source"], "configured");
    assert_eq!(repo.snapshot(), before);
}

#[test]
fn gitlab_jobs_join_an_existing_pipeline() {
    let repo = unconfigured_repo();
    init(&repo, &[]);
    let existing = "stages: [lint, deploy]\n.job:\n  script: !reference [.setup, script]\n";
    repo.write(".gitlab-ci.yml", existing);

    let run = repo.leeward(&["init", "--ci", "gitlab"]).success();

    assert_eq!(repo.read(".gitlab-ci.yml"), existing);
    let jobs = read_yaml(&repo, ".gitlab/leeward.yml");
    assert_eq!(jobs[".leeward"]["stage"], "deploy");
    for expected in [
        "add `- local: .gitlab/leeward.yml`",
        "Pipeline schedules",
        "git add .gitlab-ci.yml .gitlab/leeward.yml leeward.yaml",
    ] {
        assert!(run.stdout.contains(expected), "{run:?}");
    }
}

#[test]
fn bad_input_is_refused_and_writes_nothing() {
    let repo = unconfigured_repo();
    let outside = repo.temp_dir().join("outside");
    std::fs::create_dir(&outside).unwrap();
    std::os::unix::fs::symlink(&outside, repo.path().join(".leeward")).unwrap();
    add_origin(&repo, "git@github.com:shop/gitops.git");
    repo.git(&["branch", "a+b"]);
    let release = ReleaseServer::start();
    let missing = format!("{}/missing", release.url());
    let status = || repo.git(&["status", "--porcelain", "--untracked-files=all"]);
    let before = status();

    let cronjob = ["--cronjob", "leeward:1", "--offline", "--context", "eu"];
    let cases: [(&[&str], _, &str); 6] = [
        (&["--release-url", &missing], EXTERNAL, "answered 404"),
        (
            &["--release-url", "https://a:b@c.example"],
            USAGE,
            "has a user",
        ),
        (&["--cronjob", "$(id)"], USAGE, "a container image"),
        (&["--context", "asia"], REFUSED, "no context `asia`"),
        (&["--base", "a+b"], REFUSED, "as a pattern"),
        (&cronjob, REFUSED, "`.leeward` is a link"),
    ];
    for (flags, code, message) in cases {
        let run = repo.leeward(&[&["init", "--ci", "github"], flags].concat());

        assert_eq!(run.code, code, "{run:?}");
        assert!(run.stderr.contains(message), "{run:?}");
        assert_eq!(status(), before, "{flags:?}");
        assert!(!repo.path().join(".github").exists(), "{flags:?}");
    }
    assert_eq!(std::fs::read_dir(outside).unwrap().count(), 0);
}

#[test]
fn a_repository_without_a_cluster_is_refused() {
    let repo = TestRepo::with_files([("README.md", "Nothing yet.\n")]);

    let run = repo.leeward(&["init"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(!repo.path().join("leeward.yaml").exists());
}

#[test]
fn the_draft_allows_outside_files_and_does_not_break_its_own_preview() {
    let repo = TestRepo::with_files([
        ("db.yaml", CLUSTER),
        ("eu/kustomization.yaml", "resources: [../db.yaml]\n"),
    ]);
    repo.git(&["switch", "-q", "-c", "setup"]);

    init(&repo, &[]);
    repo.commit("Set up leeward");

    assert_eq!(read_yaml(&repo, "leeward.yaml")["loadRestrictor"], "none");
    repo.leeward(&["preview", "--base", "main", "--git-only"])
        .success();

    // A mistake in the file is reported as such, and not as roots that do not build.
    repo.git(&["switch", "-q", "-c", "typo"]);
    repo.replace("leeward.yaml", "readSecrets", "readSecret");
    repo.commit("Edit the settings");
    let run = repo.leeward(&["preview", "--base", "setup", "--git-only"]);
    assert!(
        run.stdout.contains("config-invalid") && !run.stdout.contains("root-unbuilt"),
        "{run:?}"
    );
}

#[test]
fn warns_if_a_controller_would_apply_the_new_files() {
    let sync = flux_kustomization("all", "./").to_string();
    let repo = TestRepo::with_files([("db.yaml", CLUSTER), ("sync.yaml", &sync)]);

    assert_eq!(init(&repo, &[])["findings"][0]["id"], "files-deployed");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_context_name_stays_text_in_the_cronjob() {
    const CONTEXT: &str = "arn:aws/eu \"$(id)\" #: '";
    let repo = unconfigured_repo();
    add_origin(&repo, "git@github.com:shop/gitops.git");
    let config = json!({"version": 1, "clusters": {"eu:shop/db": {"context": CONTEXT}}});
    repo.write("leeward.yaml", &config.to_string());

    init(&repo, &["--cronjob", "leeward:1", "--ci", "github"]);

    let built = kustomize_build(&repo.path().join(".leeward/cronjob/arn-aws-eu-id"));
    let objects = leeward_core::model::yaml::parse_documents(&built).unwrap();
    let cronjob = objects.iter().find(|object| object["kind"] == "CronJob");
    let pod = &cronjob.unwrap()["spec"]["jobTemplate"]["spec"]["template"]["spec"];
    let env = pod["containers"][0]["env"].as_array().unwrap();
    for (name, value) in [
        ("LEEWARD_CONTEXT", CONTEXT.replace('$', "$$").as_str()),
        ("REPOSITORY_URL", "https://github.com/shop/gitops.git"),
    ] {
        assert!(
            env.contains(&json!({"name": name, "value": value})),
            "{env:?}"
        );
    }

    // The CronJob replaces the pipeline's job.
    let workflow = read_yaml(&repo, ".github/workflows/leeward.yml");
    assert_eq!(
        workflow["on"],
        json!({"pull_request": null, "merge_group": null})
    );
    assert!(workflow["jobs"]["advance"].is_null());
}

#[test]
fn the_printed_git_commands_push_only_the_new_files() {
    let repo = unconfigured_repo();
    let remote = repo.add_remote("origin");
    repo.write("private.txt", "not ready\n");
    repo.git(&["add", "private.txt"]);

    let report = init(&repo, &["--ci", "github"]);
    let line = (report["steps"].as_array().unwrap().iter())
        .filter_map(|step| step["commands"][0].as_str())
        .find(|line| line.starts_with("git "))
        .unwrap();
    let output = repo.shell_command(line).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let pushed = remote.git(&["diff", "--name-only", "main", "set-up-leeward"]);
    assert_eq!(
        pushed,
        ".github/workflows/leeward-check.yml\n.github/workflows/leeward.yml\nleeward.yaml"
    );
}

#[test]
fn a_storage_that_only_pods_reach_leads_to_the_cronjob() {
    let cluster = CLUSTER.replace("127.0.0.1:1", "minio.storage:9000");
    let repo = TestRepo::with_files([
        ("eu/db.yaml", cluster.as_str()),
        ("eu/kustomization.yaml", "resources: [db.yaml]\n"),
        ("minio/kustomization.yaml", "namespace: storage\n"),
    ]);
    add_origin(&repo, "https://git.example/Shop/gitops.git");
    let flags = ["--offline", "--context", "eu", "--forge", "gitea"];

    let report = init(&repo, &flags);
    let warning = &report["findings"][0];
    assert_eq!(warning["id"], "storage-inside-site");
    assert!(
        warning["fact"]
            .as_str()
            .unwrap()
            .contains("`old` (minio.storage:9000)")
    );
    assert_eq!(list_commands(&report)[0], "leeward init --cronjob");

    let report = init(&repo, &[&flags[..], &["--cronjob"]].concat());
    assert_eq!(report["findings"], json!([]));
    let cronjobs = repo.read(".leeward/cronjob/base/cronjob.yaml");
    assert!(
        cronjobs.contains("git.example/shop/leeward:") && cronjobs.contains("leeward-registry")
    );
    assert!(!cronjobs.contains("runAsUser"));
}

#[test]
fn a_cluster_that_leeward_cannot_change_gets_a_draft_and_is_watched() {
    let terraform = "resource \"helm_release\" \"db\" {\n  chart = \"pxc-db\"\n}\n";
    let mut repo = TestRepo::with_files([("main.tf", terraform)]);

    let report = init(&repo, &[]);
    assert_eq!(report["files"][0]["outcome"], "written");
    assert_eq!(read_yaml(&repo, "leeward.yaml")["clusters"], json!({}));

    std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap();
    let other = CLUSTER.replace("name: db", "name: other");
    let _sites = start_sites(&mut repo, [CLUSTER, &other]);
    init(&repo, &[]);
    let expected = json!({"shop/db": {"context": "eu"}, "shop/other": {"context": "us"}});
    assert_eq!(read_yaml(&repo, "leeward.yaml")["clusters"], expected);
}

#[test]
fn a_broken_plain_folder_gets_no_hint_to_build_it() {
    let owner = flux_kustomization("shop", "./plain").to_string();
    let repo = TestRepo::with_files([
        ("flux/shop.yaml", owner.as_str()),
        ("eu/kustomization.yaml", "resources: [cluster.yaml]\n"),
        ("eu/cluster.yaml", CLUSTER),
        ("plain/cluster.yaml", CLUSTER),
        ("plain/copy.yaml", CLUSTER),
    ]);

    let run = repo.leeward(&["init", "--offline"]).success();

    assert!(run.stdout.contains("root-unbuildable"), "{run:?}");
    assert!(run.stdout.contains("hint: correct the"), "{run:?}");
    assert!(!run.stdout.contains("leeward build"), "{run:?}");
}
