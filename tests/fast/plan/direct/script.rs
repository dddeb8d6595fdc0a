//! The script of `plan --direct`, run by `sh` with a `kubectl` that records its calls. The script
//! suspends the Flux or Argo CD object that deploys a cluster, and then patches the cluster.
//!
//! The sites `eu` and `us` are separate API servers, each with a cluster `shop/db`.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::kube_api::serve_json;
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{SITES, TwoSites, flux_kustomization};

const PLAN: [&str; 6] = ["plan", "--storage", "old", "--to", "new", "--direct"];
const ONLY_EU: [&str; 2] = ["--cluster", "eu:shop/db"];

fn application(name: &str, path: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": name, "namespace": "argocd"},
        "spec": {
            "source": {"repoURL": "https://git.example/fleet", "path": path},
            "destination": {"name": "in-cluster"},
            "syncPolicy": {"automated": {"selfHeal": true}},
        },
    })
}

/// Creates two sites with separate backup locations, each deployed by `deploy/SITE/db.yaml`.
/// The sites in `configured` have a context in `leeward.yaml`.
fn create_sites(configured: &[&str]) -> TestRepo {
    let mut contexts = json!({});
    for site in configured {
        contexts[format!("{site}:shop/db")] = json!({"context": site});
    }
    let sites = TwoSites::new(&format!("clusters: {contexts}\n"));

    for site in SITES {
        sites.unshare_base(site);
        sites
            .repo
            .replace(&format!("{site}/db.yaml"), "pxc/", &format!("pxc/{site}/"));
        sites.repo.write(
            &format!("deploy/{site}/db.yaml"),
            &flux_kustomization("apps", site).to_string(),
        );
    }

    sites.repo.git(&["rm", "-rq", "base"]);
    sites.repo
}

fn commit_and_plan(repo: &TestRepo, flags: &[&str]) -> Run {
    repo.commit("change");
    repo.leeward(&[&PLAN, flags].concat())
}

struct Execution {
    succeeded: bool,
    /// The arguments of each successful call of `kubectl`.
    calls: Vec<String>,
}

impl Execution {
    /// Returns `CONTEXT NAMESPACE/NAME` for each patch, except those that give up fields.
    fn patched(&self) -> Vec<String> {
        let patches = (self.calls.iter())
            .filter(|call| call.starts_with("patch ") && !call.contains("managedFields"));

        patches
            .map(|call| {
                // A call reads `patch KIND NAME -n NAMESPACE [--context CONTEXT] ...`.
                let args: Vec<_> = call.split(' ').collect();
                let context = if args[5] == "--context" {
                    args[6]
                } else {
                    "current"
                };
                let (name, namespace) = (args[2], args[4]);
                format!("{context} {namespace}/{name}")
            })
            .collect()
    }
}

fn execute(repo: &TestRepo, plan: &Run) -> Execution {
    execute_after("", repo, plan)
}

/// Runs the shell code `setup` and then the script. If `setup` sets the variable `failing` to a
/// pattern, the `kubectl` calls that match it fail.
fn execute_after(setup: &str, repo: &TestRepo, plan: &Run) -> Execution {
    assert_eq!(plan.code, 0, "{plan:?}");
    // The fake `kubectl` prints its arguments. The script must not call `leeward` at all.
    let stubs = r#"kubectl() { case "$*" in $failing) return 1;; esac; printf '%s\n' "$*"; }; leeward() { exit 9; }"#;
    let script = format!("{stubs}\n{setup}\n{}", plan.stdout);
    let output = repo
        .command("sh")
        .args(["-c", &script])
        .current_dir(repo.temp_dir())
        .output()
        .unwrap();

    let calls = String::from_utf8(output.stdout)
        .unwrap()
        .lines()
        .map(str::to_owned)
        .collect();

    Execution {
        succeeded: output.status.success(),
        calls,
    }
}

#[test]
fn each_site_is_suspended_and_patched_in_its_own_context() {
    // `--context` applies only to a site that has no configured context.
    for (configured, context) in [(&["eu", "us"][..], "other"), (&["eu"][..], "us")] {
        let repo = create_sites(configured);
        let execution = execute(&repo, &commit_and_plan(&repo, &["--context", context]));

        assert!(execution.succeeded);
        assert_eq!(
            execution.patched(),
            [
                "eu flux-system/apps",
                "eu shop/db",
                "us flux-system/apps",
                "us shop/db"
            ]
        );

        for call in &execution.calls {
            let other_folder = if call.contains("--context eu") {
                "/us"
            } else {
                "/eu"
            };
            assert!(
                call.contains("--context")
                    && !call.contains(other_folder)
                    && !call.contains("null"),
                "{call}"
            );
        }
    }
}

#[test]
fn refuses_one_context_for_clusters_with_the_same_name() {
    for (configured, flags) in [
        (&[][..], &[][..]),
        (&[], &["--context", "eu"]),
        (&["eu"], &["--context", "eu"]),
    ] {
        let run = commit_and_plan(&create_sites(configured), flags);
        assert!(
            run.code == REFUSED && run.stdout.is_empty() && run.stderr.contains("--cluster"),
            "{run:?}"
        );
    }
}

#[test]
fn the_script_changes_nothing_if_it_gets_an_argument() {
    let repo = create_sites(&["eu", "us"]);

    let execution = execute_after("set -- --dry-run", &repo, &commit_and_plan(&repo, &[]));

    assert!(!execution.succeeded && execution.calls.is_empty());
}

#[test]
fn a_failed_step_stops_the_patch_of_that_site_only() {
    let repo = create_sites(&["eu", "us"]);
    let script = commit_and_plan(&repo, &[]);

    // The first patch of the cluster is a dry run.
    for step in ["get", "wait", "patch kustomization", "patch percona"] {
        let execution = execute_after(&format!("failing='{step}*--context eu*'"), &repo, &script);
        assert!(!execution.succeeded);
        assert_eq!(
            execution.patched(),
            ["us flux-system/apps", "us shop/db"],
            "{step}"
        );
    }
}

#[test]
fn a_controller_on_another_api_server_needs_its_own_context() {
    let mut flux = flux_kustomization("apps", "eu");
    flux["spec"]["kubeConfig"] = json!({"secretRef": {"name": "eu"}});
    let mut argo = application("apps", "eu");
    argo["spec"]["destination"] = json!({"name": "eu"});

    for (owner, expected) in [(flux, "hub flux-system/apps"), (argo, "hub argocd/apps")] {
        let repo = create_sites(&["eu", "us"]);
        repo.write("deploy/eu/db.yaml", &owner.to_string());

        let run = commit_and_plan(&repo, &[]);
        assert!(
            run.code == REFUSED && run.stderr.contains("--controller-context"),
            "{run:?}"
        );

        let execution = execute(
            &repo,
            &commit_and_plan(&repo, &["--controller-context", "hub"]),
        );
        assert_eq!(
            execution.patched(),
            [expected, "eu shop/db", "us flux-system/apps", "us shop/db"]
        );
    }
}

#[test]
fn an_application_is_suspended_even_if_a_merge_needs_another_step() {
    // Neither Application deploys a merge by itself: one waits for a promotion of the hydrated
    // branch, the other for a manual sync.
    let mut hydrated = application("apps", "eu");
    let source = hydrated["spec"]["source"].take();
    hydrated["spec"]["sourceHydrator"] = json!({
        "drySource": source,
        "syncSource": {"targetBranch": "live"},
        "hydrateTo": {"targetBranch": "next"},
    });
    let mut manual = application("apps", "eu");
    manual["spec"]["syncPolicy"] = json!({});

    for owner in [hydrated, manual] {
        let repo = create_sites(&["eu"]);
        repo.write("deploy/eu/db.yaml", &owner.to_string());
        assert_eq!(
            execute(&repo, &commit_and_plan(&repo, &ONLY_EU)).patched(),
            ["eu argocd/apps", "eu shop/db"]
        );
    }
}

#[test]
fn an_app_of_apps_is_suspended_first_if_it_would_reset_its_child() {
    // The script suspends the child with this annotation. The parent would undo that if Git sets
    // the annotation too, or if the parent replaces whole objects.
    let annotation = "commonAnnotations: {argocd.argoproj.io/skip-reconcile: 'false'}";

    for (setting, option, resets) in [
        ("", "Prune=true", false),
        (annotation, "Prune=true", true),
        ("", "Replace=true", true),
    ] {
        let repo = create_sites(&["eu"]);
        let mut parent = application("root", "deploy/eu");
        parent["spec"]["syncPolicy"]["syncOptions"] = json!([option]);
        repo.write("deploy/eu/root.yaml", &parent.to_string());
        repo.write("deploy/eu/db.yaml", &application("apps", "eu").to_string());
        repo.write(
            "deploy/eu/kustomization.yaml",
            &format!("resources: [db.yaml, root.yaml]\n{setting}\n"),
        );

        let mut expected = vec!["eu argocd/apps", "eu shop/db"];
        if resets {
            expected.insert(0, "eu argocd/root");
        }
        assert_eq!(
            execute(&repo, &commit_and_plan(&repo, &ONLY_EU)).patched(),
            expected
        );
    }
}

#[test]
fn the_controller_has_the_name_that_its_parent_gives_it() {
    let repo = create_sites(&["eu"]);
    repo.write(
        "bootstrap/eu.yaml",
        &flux_kustomization("root", "deploy/eu").to_string(),
    );
    repo.write(
        "deploy/eu/kustomization.yaml",
        "resources: [db.yaml]\nnamespace: team\nnamePrefix: eu-\n",
    );

    assert_eq!(
        execute(&repo, &commit_and_plan(&repo, &ONLY_EU)).patched(),
        ["eu team/eu-apps", "eu shop/db"]
    );
}

#[test]
fn an_application_set_needs_a_confirmation() {
    let repo = create_sites(&["eu"]);
    repo.write(
        "deploy/eu/db.yaml",
        "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: fleet}\n",
    );
    let script = commit_and_plan(&repo, &ONLY_EU);
    assert!(script.stdout.contains("preservedFields"), "{script:?}");

    let unconfirmed = execute(&repo, &script);
    assert!(!unconfirmed.succeeded && unconfirmed.calls.is_empty());

    let confirmed = execute_after("CONTROLLER_SUSPENDED=yes", &repo, &script);
    assert!(confirmed.succeeded && confirmed.calls.last().unwrap().contains("--type json"));
}

#[test]
fn comments_run_nothing_in_a_shell_that_treats_them_as_commands() {
    let repo = create_sites(&[]);
    let context = "it's; kubectl a `kubectl b` $(kubectl c)";
    let mut script = commit_and_plan(&repo, &[&ONLY_EU[..], &["--context", context]].concat());
    // Simulate such a shell by replacing each leading `#` with a command that ignores its
    // arguments.
    script.stdout = format!("\n{}", script.stdout).replace("\n#", "\nfalse");

    let execution = execute(&repo, &script);
    assert!(
        execution.succeeded && execution.calls.len() == 4,
        "{:?}",
        execution.calls
    );
    assert!(
        execution.calls.iter().all(|call| call.contains(context)),
        "{:?}",
        execution.calls
    );
}

#[test]
fn nothing_is_suspended_for_a_change_that_is_already_merged() {
    let repo = create_sites(&["eu", "us"]);
    repo.commit("first");
    repo.leeward(&["propose", "--storage", "old", "--to", "new"]);
    repo.fast_forward("leeward/old-1122/protect");

    let run = commit_and_plan(&repo, &[]);
    assert!(run.code == REFUSED && run.stdout.is_empty(), "{run:?}");

    // `commit_and_plan` added an empty commit, so `HEAD~2` is the state before the merge.
    let earlier = repo.leeward(&[&PLAN[..], &["--base", "HEAD~2"]].concat());
    assert_eq!(execute(&repo, &earlier).patched().len(), 4);
}

#[test]
fn a_folder_that_two_sites_deploy_is_refused() {
    let repo = create_sites(&[]);
    repo.write(
        "deploy/us/db.yaml",
        &flux_kustomization("apps", "eu").to_string(),
    );
    repo.commit("first");

    let rotate = [
        "plan",
        "--direct",
        "--storage",
        "old",
        "--action",
        "rotate",
        "--credentials-secret",
        "new",
    ];

    let run = repo.leeward(&[&rotate[..], &ONLY_EU].concat());
    assert!(
        run.code == REFUSED && run.stderr.contains("the script would change only one"),
        "{run:?}"
    );
}

#[test]
fn the_current_context_is_written_into_every_command() {
    let repo = create_sites(&[]);
    let kubeconfig = serve_json(&repo, []);

    let run = commit_and_plan(
        &repo,
        &[ONLY_EU, ["--kubeconfig", kubeconfig.to_str().unwrap()]].concat(),
    );

    let commands: Vec<&str> = run
        .stdout
        .lines()
        .filter(|line| line.contains("kubectl "))
        .collect();
    assert!(
        commands.len() > 2
            && commands
                .iter()
                .all(|line| line.contains("--context prod-a")),
        "{run:?}"
    );
}

#[test]
fn an_application_that_reads_a_values_file_is_suspended() {
    let sites = TwoSites::new("");
    let values = json!({"fullnameOverride": "db", "backup": sites.build_spec("eu")});
    let repo = sites.repo;
    repo.git(&["rm", "-rq", "base", "eu", "us"]);
    repo.write("values/eu.yaml", &values.to_string());

    let mut parent = application("parent", "apps");
    parent["spec"]["source"]["directory"] = json!({"recurse": true});
    repo.write("bootstrap/parent.yaml", &parent.to_string());

    // Git sets the annotation, so the parent would reset it.
    let mut child = application("db", "");
    child["metadata"]["annotations"] = json!({"argocd.argoproj.io/skip-reconcile": "false"});
    child["spec"]["destination"]["namespace"] = "shop".into();
    child["spec"]["source"] = json!({
        "chart": "pxc-db",
        "targetRevision": "1.20.0",
        "helm": {"valueFiles": ["$git/values/eu.yaml"]},
    });
    repo.write("apps/db.yaml", &child.to_string());

    let execution = execute(&repo, &commit_and_plan(&repo, &["--context", "eu"]));
    assert_eq!(
        execution.patched(),
        ["eu argocd/parent", "eu argocd/db", "eu shop/db"]
    );

    // The script cannot suspend a generated Application, so it waits for a confirmation.
    child["spec"]["source"]["helm"]["valueFiles"] = json!(["$git/values/{{site}}.yaml"]);
    let set = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "db", "namespace": "argocd"},
        "spec": {"generators": [{"list": {"elements": [{"site": "eu"}]}}], "template": child},
    });
    repo.write("apps/db.yaml", &set.to_string());

    let plan = commit_and_plan(&repo, &["--context", "eu"]);
    assert_eq!(execute(&repo, &plan).patched(), [""; 0]);
    let confirmed = execute_after("CONTROLLER_SUSPENDED=yes", &repo, &plan);
    assert_eq!(confirmed.patched(), ["eu shop/db"]);
}

#[test]
fn a_helm_release_is_not_changed_on_a_site_that_deploys_another_folder() {
    let repo = create_sites(&[]);
    for site in SITES {
        let file = format!("{site}/db.yaml");
        let cluster: Value = serde_yaml::from_str(&repo.read(&file)).unwrap();
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "release", "namespace": "shop"},
            "spec": {
                "chart": {"spec": {"chart": "pxc-db"}},
                "values": {"fullnameOverride": "db", "backup": cluster["spec"]["backup"]},
            },
        });
        repo.write(&file, &release.to_string());
    }
    let plan = commit_and_plan(&repo, &[&ONLY_EU[..], &["--context", "eu"]].concat());

    assert_eq!(
        execute(&repo, &plan).patched(),
        ["eu shop/release", "eu shop/db"]
    );
    let elsewhere = execute_after("failing='wait * apps *path}=eu *'", &repo, &plan);
    assert_eq!(elsewhere.patched(), [""; 0]);
    assert!(!elsewhere.succeeded);
}
