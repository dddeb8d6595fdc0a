//! The script of `plan --direct`, run by `sh` with a `kubectl` that records its calls.

use serde_json::{Value, json};

use crate::support::repo::{Run, World};

const PLAN: [&str; 6] = ["plan", "--storage", "old", "--to", "new", "--direct"];
const ONLY_EU: [&str; 2] = ["--cluster", "sites/eu:shop/db"];

fn kustomization(name: &str, path: &str) -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": name, "namespace": "flux-system"},
        "spec": {"path": path, "sourceRef": {"kind": "GitRepository", "name": "fleet"}},
    })
}

fn application(name: &str, path: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": name, "namespace": "argocd"},
        "spec": {
            "source": {"repoURL": "https://git.example/fleet", "path": path},
            "destination": {"name": "in-cluster"}, "syncPolicy": {"automated": {"selfHeal": true}},
        },
    })
}

/// Creates the sites `eu` and `us` with the same names. Those in `configured` have a context in `leeward.yaml`.
fn create_sites(configured: &[&str]) -> World {
    let world = World::empty();

    for site in ["eu", "us"] {
        let s3 =
            json!({"endpointUrl": "https://old.example", "bucket": format!("old/{site}"), "credentialsSecret": "old"});
        let cluster = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {"crVersion": "1.20.0", "backup": {
                "image": "backup", "storages": {"old": {"type": "s3", "s3": s3}},
                "schedule": [{"name": "daily", "schedule": "0 3 * * *", "keep": 3, "storageName": "old"}],
            }},
        });
        world.write(&format!("sites/{site}/db.yaml"), &cluster.to_string());
        world.write(&format!("sites/{site}/kustomization.yaml"), "resources:\n- db.yaml\n");
        world.write(&format!("deploy/{site}/db.yaml"), &kustomization("apps", &format!("sites/{site}")).to_string());
    }

    let mut config = json!({"version": 1, "targets": {"new": {
        "type": "s3", "endpoint": "https://new.example", "bucket": "new", "region": "r", "credentialsSecret": "new",
    }}});
    for site in configured {
        config["clusters"][format!("sites/{site}:shop/db")] = json!({"context": site});
    }

    world.write("leeward.yaml", &config.to_string());
    world
}

fn plan(world: &World, flags: &[&str]) -> Run {
    world.commit("change");
    world.leeward(&[&PLAN, flags].concat())
}

struct Execution {
    succeeded: bool,
    /// The arguments of each successful call of `kubectl`.
    calls: Vec<String>,
}

impl Execution {
    /// Returns `CONTEXT NAMESPACE/NAME` for each patch.
    fn patched(&self) -> Vec<String> {
        let patches = self.calls.iter().filter(|call| call.starts_with("patch "));

        patches
            .map(|call| {
                let words: Vec<_> = call.split(' ').collect();
                let context = if words[5] == "--context" { words[6] } else { "current" };
                format!("{context} {}/{}", words[4], words[2])
            })
            .collect()
    }
}

/// Runs the script after `setup`. Calls that match the pattern in the variable `failing` fail.
fn execute(world: &World, plan: &Run, setup: &str) -> Execution {
    assert_eq!(plan.code, 0, "{plan:?}");
    let stubs = r#"kubectl() { case "$*" in $failing) return 1;; esac; printf '%s\n' "$*"; }; leeward() { exit 9; }"#;
    let script = format!("{stubs}\n{setup}\n{}", plan.stdout);
    let output = world.command("sh").args(["-c", &script]).current_dir(world.top()).output().unwrap();
    let calls = String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect();

    Execution { succeeded: output.status.success(), calls }
}

#[test]
fn each_site_is_suspended_and_patched_in_its_own_context() {
    for (configured, context) in [(&["eu", "us"][..], "other"), (&["eu"][..], "us")] {
        let world = create_sites(configured);
        let execution = execute(&world, &plan(&world, &["--context", context]), "");

        assert!(execution.succeeded);
        assert_eq!(execution.patched(), ["eu flux-system/apps", "eu shop/db", "us flux-system/apps", "us shop/db"]);

        for call in &execution.calls {
            let other_folder = if call.contains("--context eu") { "/us" } else { "/eu" };
            assert!(call.contains("--context") && !call.contains(other_folder) && !call.contains("null"), "{call}");
        }
    }
}

#[test]
fn one_context_cannot_stand_for_clusters_with_the_same_name() {
    for (configured, flags) in [(&[][..], &[][..]), (&[], &["--context", "eu"]), (&["eu"], &["--context", "eu"])] {
        let run = plan(&create_sites(configured), flags);
        assert!(run.code == 3 && run.stdout.is_empty() && run.stderr.contains("--cluster"), "{run:?}");
    }
}

#[test]
fn a_failed_step_stops_the_patch_of_that_site_only() {
    let world = create_sites(&["eu", "us"]);
    let script = plan(&world, &[]);

    for step in ["get", "wait", "patch kustomization"] {
        let execution = execute(&world, &script, &format!("failing='{step}*--context eu*'"));
        assert!(!execution.succeeded);
        assert_eq!(execution.patched(), ["us flux-system/apps", "us shop/db"], "{step}");
    }
}

#[test]
fn a_controller_on_another_api_server_needs_its_own_context() {
    let mut flux = kustomization("apps", "sites/eu");
    flux["spec"]["kubeConfig"] = json!({"secretRef": {"name": "eu"}});
    let mut argo = application("apps", "sites/eu");
    argo["spec"]["destination"] = json!({"name": "eu"});

    for (owner, expected) in [(flux, "hub flux-system/apps"), (argo, "hub argocd/apps")] {
        let world = create_sites(&["eu", "us"]);
        world.write("deploy/eu/db.yaml", &owner.to_string());

        let run = plan(&world, &[]);
        assert!(run.code == 3 && run.stderr.contains("--controller-context"), "{run:?}");

        let execution = execute(&world, &plan(&world, &["--controller-context", "hub"]), "");
        assert_eq!(execution.patched(), [expected, "eu shop/db", "us flux-system/apps", "us shop/db"]);
    }
}

#[test]
fn an_application_is_suspended_even_if_a_merge_needs_another_step() {
    let mut hydrated = application("apps", "sites/eu");
    let source = hydrated["spec"]["source"].take();
    hydrated["spec"]["sourceHydrator"] =
        json!({"drySource": source, "syncSource": {"targetBranch": "live"}, "hydrateTo": {"targetBranch": "next"}});
    let mut manual = application("apps", "sites/eu");
    manual["spec"]["syncPolicy"] = json!({});

    for owner in [hydrated, manual] {
        let world = create_sites(&["eu"]);
        world.write("deploy/eu/db.yaml", &owner.to_string());
        assert_eq!(execute(&world, &plan(&world, &ONLY_EU), "").patched(), ["eu argocd/apps", "eu shop/db"]);
    }
}

#[test]
fn an_app_of_apps_is_suspended_first_if_it_would_reset_its_child() {
    let annotation = "commonAnnotations: {argocd.argoproj.io/skip-reconcile: 'false'}";

    for (setting, option, resets) in
        [("", "Prune=true", false), (annotation, "Prune=true", true), ("", "Replace=true", true)]
    {
        let world = create_sites(&["eu"]);
        let mut parent = application("root", "deploy/eu");
        parent["spec"]["syncPolicy"]["syncOptions"] = json!([option]);
        world.write("deploy/eu/root.yaml", &parent.to_string());
        world.write("deploy/eu/db.yaml", &application("apps", "sites/eu").to_string());
        world.write("deploy/eu/kustomization.yaml", &format!("resources: [db.yaml, root.yaml]\n{setting}\n"));

        let expected = &["eu argocd/root", "eu argocd/apps", "eu shop/db"][usize::from(!resets)..];
        assert_eq!(execute(&world, &plan(&world, &ONLY_EU), "").patched(), expected);
    }
}

#[test]
fn the_controller_has_the_name_that_its_parent_gives_it() {
    let world = create_sites(&["eu"]);
    world.write("bootstrap/eu.yaml", &kustomization("root", "deploy/eu").to_string());
    world.write("deploy/eu/kustomization.yaml", "resources: [db.yaml]\nnamespace: team\nnamePrefix: eu-\n");

    assert_eq!(execute(&world, &plan(&world, &ONLY_EU), "").patched(), ["eu team/eu-apps", "eu shop/db"]);
}

#[test]
fn an_application_set_needs_a_confirmation() {
    let world = create_sites(&["eu"]);
    world.write(
        "deploy/eu/db.yaml",
        "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: fleet}\n",
    );
    let script = plan(&world, &ONLY_EU);
    assert!(script.stdout.contains("preservedFields"), "{script:?}");

    let unconfirmed = execute(&world, &script, "");
    assert!(!unconfirmed.succeeded && unconfirmed.calls.is_empty());

    let confirmed = execute(&world, &script, "CONTROLLER_SUSPENDED=yes");
    assert!(confirmed.succeeded && confirmed.calls.last().unwrap().contains("--type json"));
}

#[test]
fn comments_run_nothing_in_a_shell_that_takes_them_for_commands() {
    let world = create_sites(&[]);
    let context = "it's; kubectl a `kubectl b` $(kubectl c)";
    let mut script = plan(&world, &[&ONLY_EU[..], &["--context", context]].concat());
    script.stdout = format!("\n{}", script.stdout).replace("\n#", "\nfalse");

    let execution = execute(&world, &script, "");
    assert!(execution.succeeded && execution.calls.len() == 4, "{:?}", execution.calls);
    assert!(execution.calls.iter().all(|call| call.contains(context)), "{:?}", execution.calls);
}

#[test]
fn nothing_is_suspended_for_a_change_that_is_already_merged() {
    let world = create_sites(&["eu", "us"]);
    world.commit("first");
    world.leeward(&["propose", "--storage", "old", "--to", "new"]);
    world.git(&["merge", "-q", "--ff-only", "leeward/old-1122/protect"]);

    let run = plan(&world, &[]);
    assert!(run.code == 3 && run.stdout.is_empty(), "{run:?}");

    let earlier = world.leeward(&[&PLAN[..], &["--base", "HEAD~2"]].concat());
    assert_eq!(execute(&world, &earlier, "").patched().len(), 4);
}

#[test]
fn a_folder_that_two_sites_deploy_is_refused() {
    let world = create_sites(&[]);
    world.write("deploy/us/db.yaml", &kustomization("apps", "sites/eu").to_string());
    world.commit("first");

    let rotate = ["plan", "--direct", "--storage", "old", "--action", "rotate", "--credentials-secret", "new"];
    let run = world.leeward(&[&rotate[..], &ONLY_EU].concat());
    assert!(run.code == 3 && run.stderr.contains("the script would change only one"), "{run:?}");
}

#[test]
fn the_current_context_is_written_into_every_command() {
    let world = create_sites(&[]);
    let kubeconfig = crate::kubernetes::static_api::server(&world, []);

    let run = plan(&world, &[ONLY_EU, ["--kubeconfig", kubeconfig.to_str().unwrap()]].concat());

    let commands: Vec<&str> = run.stdout.lines().filter(|line| line.contains("kubectl ")).collect();
    assert!(commands.len() > 2 && commands.iter().all(|line| line.contains("--context prod-a")), "{run:?}");
}
