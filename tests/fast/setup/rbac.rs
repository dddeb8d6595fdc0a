//! Tests which rights `leeward rbac` grants. The tests in `tests/real/accounts` work with them.

use serde_json::{Value, json};

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::http::{Response, Server};
use crate::support::repo::{Run, TestRepo};
use crate::support::setup::{add_origin, init, run_script, run_script_with, unconfigured_repo};
use crate::support::two_sites::{CONFIG, CONTEXTS, MANIFEST, flux_kustomization};
const TOKEN: &str = "c4nary-of-the-site";

/// Returns a repository whose `leeward.yaml` is not committed yet.
fn repo_with_config(extra: &str) -> TestRepo {
    let repo = unconfigured_repo();
    let config = CONFIG.replace("credentialsSecret: keys", "credentialsSecret: new-keys");
    repo.write("leeward.yaml", &format!("{config}{extra}{CONTEXTS}"));
    repo
}

fn rules(repo: &TestRepo, account: &str) -> Vec<Value> {
    let run = repo.leeward(&["rbac", "--context", "eu", "--account", account]);
    let objects = leeward_core::model::yaml::parse_documents(&run.success().stdout).unwrap();
    let rules = objects.iter().filter_map(|role| role["rules"].as_array());
    rules.flatten().cloned().collect()
}

#[test]
fn secrets_are_granted_by_name_and_only_with_read_secrets() {
    let secret_rules = |repo: &TestRepo| {
        let mut rules = rules(repo, "advance");
        rules.retain(|rule| rule["resources"] == json!(["secrets"]));
        rules
    };

    assert_eq!(secret_rules(&repo_with_config("")), Vec::<Value>::new());
    let expected = json!({
        "apiGroups": [""],
        "resources": ["secrets"],
        "resourceNames": ["keys", "new-keys"],
        "verbs": ["get"],
    });
    assert_eq!(
        secret_rules(&repo_with_config("readSecrets: true\n")),
        [expected]
    );
}

#[test]
fn a_secret_whose_name_has_a_variable_is_reported() {
    let repo = repo_with_config("readSecrets: true\n");
    let is_reported = || {
        let run = repo.leeward(&["rbac", "--context", "eu"]).success();
        run.stderr.contains("name of a storage's Secret")
    };
    assert!(!is_reported());

    repo.replace(MANIFEST, "Secret: keys", "Secret: '${TEAM}-keys'");
    repo.commit("Name the Secret after the team");
    assert!(is_reported());
}

#[test]
fn an_outdated_or_unmerged_checkout_does_not_change_the_rights() {
    let repo = repo_with_config("readSecrets: true\n");
    repo.commit("Add the settings");
    add_origin(&repo, "https://github.com/shop/gitops.git");
    let deployed = rules(&repo, "advance");

    repo.write("leeward.yaml", &format!("{CONFIG}{CONTEXTS}"));
    repo.commit("Stop reading Secrets");
    assert_eq!(rules(&repo, "advance"), deployed);
    let run = repo.leeward(&["rbac", "--script"]).success();
    assert!(run.stderr.contains("differs"), "{run:?}");

    repo.git(&["update-ref", "refs/remotes/origin/main", "HEAD"]);
    repo.git(&["reset", "-q", "--hard", "HEAD~"]);
    assert_ne!(rules(&repo, "advance"), deployed);
    let run = repo.leeward(&["rbac", "--script", "--base", "main"]);
    assert_eq!(run.code, REFUSED);
    assert!(run.stderr.contains("--base origin/main"), "{run:?}");

    repo.append("leeward.yaml", "# An edit of the outdated file.\n");
    assert_eq!(repo.leeward(&["rbac", "--script"]).code, REFUSED);
}

/// Returns each right of the preview account as `NAMESPACE RESOURCE NAMES`, with `*` for all.
fn preview_rights(repo: &TestRepo, site: &str) -> Vec<String> {
    let run = repo.leeward(&["rbac", "--context", site, "--account", "preview"]);
    let mut rights = Vec::new();
    for role in leeward_core::model::yaml::parse_documents(&run.success().stdout).unwrap() {
        let namespace = role["metadata"]["namespace"].as_str().unwrap_or("*");
        for rule in role["rules"].as_array().into_iter().flatten() {
            let listed = [
                "perconaxtradbclusterbackups",
                "perconaxtradbclusterrestores",
            ];
            if listed.iter().any(|name| rule["resources"] == json!([name])) {
                assert_eq!(rule["verbs"], json!(["get", "list"]));
            } else {
                assert_eq!(rule["verbs"], json!(["get"]));
            }
            let names = rule
                .get("resourceNames")
                .map_or("*".to_owned(), Value::to_string);
            rights.push(
                format!("{namespace} {} {names}", rule["resources"]).replace(['"', '[', ']'], ""),
            );
        }
    }
    rights
}

fn object(version: &str, kind: &str, namespace: &str, name: &str) -> Value {
    json!({"apiVersion": version, "kind": kind, "metadata": {"namespace": namespace, "name": name}})
}

fn write_objects(repo: &TestRepo, path: &str, objects: &[Value]) {
    let documents: Vec<String> = objects.iter().map(Value::to_string).collect();
    repo.write(path, &documents.join("\n---\n"));
}

#[test]
fn a_preview_reads_kinds_in_own_namespaces_and_only_names_elsewhere() {
    let repo = repo_with_config("readSecrets: true\n");
    let mut definition = object(
        "apiextensions.k8s.io/v1",
        "CustomResourceDefinition",
        "",
        "mice.zoo.example",
    );
    definition["spec"] = json!({"group": "zoo.example", "scope": "Cluster", "names": {"kind": "Mouse", "plural": "mice"}});
    let objects = [
        definition,
        object("zoo.example/v1", "Mouse", "shop", "grey"),
        object("cert-manager.io/v1", "ClusterIssuer", "shop", "acme"),
        object("v1", "Namespace", "", "kube-system"),
        object("v1", "Namespace", "", "wiki"),
        object("v1", "ConfigMap", "kube-system", "dns"),
        object("v1", "Secret", "shop", "keys"),
        object(
            "monitoring.coreos.com/v1",
            "Prometheus",
            "monitoring",
            "shop",
        ),
        object("gateway.networking.k8s.io/v1", "Gateway", "shop", "web"),
        object("networking.k8s.io/v1", "NetworkPolicy", "wiki", "web"),
    ];
    write_objects(&repo, "eu/more.yaml", &objects);
    repo.append("eu/kustomization.yaml", "  - more.yaml\n");
    write_objects(&repo, "flux/eu.yaml", &[flux_kustomization("eu", "./eu")]);
    repo.commit("Add applications");

    let expected = [
        "* namespaces kube-system,wiki",
        "* customresourcedefinitions mice.zoo.example",
        "* clusterissuers acme",
        "* mice grey",
        "flux-system kustomizations eu",
        "flux-system gitrepositories flux-system",
        "kube-system configmaps dns",
        "monitoring prometheuses shop",
        "shop gateways *",
        "shop perconaxtradbclusters *",
        "shop perconaxtradbclusterbackups *",
        "shop perconaxtradbclusterrestores *",
        "wiki networkpolicies *",
    ];
    assert_eq!(preview_rights(&repo, "eu"), expected);
}

#[test]
fn a_preview_reads_objects_where_their_controller_applies_them() {
    let repo = repo_with_config("");
    let mut flux = flux_kustomization("web", "./web");
    flux["spec"]["targetNamespace"] = "forced".into();
    write_objects(
        &repo,
        "flux/eu.yaml",
        &[flux_kustomization("eu", "./eu"), flux],
    );
    write_objects(
        &repo,
        "web/web.yaml",
        &[object("v1", "Service", "ignored", "web")],
    );
    repo.write("web/kustomization.yaml", "resources: [web.yaml]\n");

    let mut argo = object("argoproj.io/v1alpha1", "Application", "argocd", "us");
    argo["spec"] = json!({"project": "shop", "source": {"path": "us"}, "destination": {"name": "us", "namespace": "filled"}});
    write_objects(&repo, "argo/us.yaml", &[argo]);
    write_objects(&repo, "us/web.yaml", &[object("v1", "Service", "", "web")]);
    repo.append("us/kustomization.yaml", "  - web.yaml\n");
    repo.commit("Add controllers");

    let on_eu = [
        "flux-system kustomizations eu,web",
        "flux-system gitrepositories flux-system",
        "forced services web",
        "shop perconaxtradbclusters *",
        "shop perconaxtradbclusterbackups *",
        "shop perconaxtradbclusterrestores *",
    ];
    assert_eq!(preview_rights(&repo, "eu"), on_eu);
    // Argo CD runs elsewhere, so this site may have no namespace `argocd`.
    let on_us = [
        "* configmaps argocd-cm",
        "* applications us",
        "* appprojects shop",
        "filled services web",
        "shop perconaxtradbclusters *",
        "shop perconaxtradbclusterbackups *",
        "shop perconaxtradbclusterrestores *",
    ];
    assert_eq!(preview_rights(&repo, "us"), on_us);
}

#[test]
fn two_repositories_on_one_site_share_no_object() {
    let [first, second] = ["shop/gitops", "blog/gitops"].map(|project| {
        let repo = repo_with_config("readSecrets: true\n");
        add_origin(&repo, &format!("git@github.com:{project}.git"));
        let run = repo.leeward(&["rbac", "--context", "eu"]).success();
        let objects = leeward_core::model::yaml::parse_documents(&run.stdout).unwrap();
        let ids = objects
            .iter()
            .map(|object| json!([object["kind"], object["metadata"]]));
        ids.collect::<Vec<Value>>()
    });

    assert!(
        first.len() > 5 && first.iter().all(|id| !second.contains(id)),
        "{first:?}"
    );
}

#[test]
fn the_site_has_to_be_clear() {
    let repo = repo_with_config("");
    for (flags, code) in [(&[][..], USAGE), (&["--context", "asia"], REFUSED)] {
        let run = repo.leeward(&[&["rbac"], flags].concat());
        assert_eq!((run.code, run.stdout.as_str()), (code, ""), "{run:?}");
        assert!(run.stderr.contains("--context eu"), "{run:?}");
    }

    let run = unconfigured_repo().leeward(&["rbac", "--script"]);
    assert!(run.stderr.contains("names no context"), "{run:?}");

    repo.replace("leeward.yaml", "eu:shop/db", "eu:shop/typo");
    let run = repo.leeward(&["rbac", "--context", "us"]).success();
    assert!(run.stderr.contains("no context for: eu:shop/db"), "{run:?}");
}

#[test]
fn the_github_script_passes_tokens_only_through_pipes() {
    const CONTEXT: &str = "eu \"$(touch burnt)\" ' %s";
    let repo = repo_with_config("");
    repo.replace(
        "leeward.yaml",
        "{context: eu}",
        &json!({"context": CONTEXT}).to_string(),
    );
    add_origin(&repo, "git@github.com:shop/gitops.git");

    run_script(&repo, &[("LEEWARD_TOKEN", "c4nary-of-the-forge")]).success();

    let decode = "base64 -d ~/environment/LEEWARD_ADVANCE_KUBECONFIG | gzip -d";
    let kubeconfig = Run::from_command(&mut repo.shell_command(decode)).success();
    let kubeconfig: Value = serde_yaml::from_str(&kubeconfig.stdout).unwrap();
    let expected = [CONTEXT, "us"].map(|name| json!({"name": name, "user": {"token": TOKEN}}));
    assert_eq!(kubeconfig["users"], json!(expected));

    assert_eq!(
        repo.read("../environment/LEEWARD_TOKEN"),
        "c4nary-of-the-forge"
    );
    assert!(!repo.read("../arguments").contains("c4nary"));
    assert!(!repo.path().join("burnt").exists());
}

#[test_with::executable(curl)]
#[test]
fn the_gitlab_script_protects_the_kubeconfig_that_can_write() {
    let server = Server::start(|request| {
        let is_new = request.method == "GET"
            && (request.path.ends_with("ADVANCE_KUBECONFIG") || request.path.ends_with("TOKEN"));
        match request.header("authorization") {
            Some("Bearer c4nary") => Response::json(if is_new { 404 } else { 200 }, "{}"),
            _ => Response::json(403, "{}"),
        }
    });
    let repo = repo_with_config("forge: gitlab\n");
    add_origin(&repo, &format!("{}/shop/gitops.git", server.url()));

    let refused = run_script(&repo, &[("GITLAB_TOKEN", "wrong")]);
    assert!(refused.stderr.contains("cannot manage"), "{refused:?}");
    let without_token = run_script(&repo, &[("GITLAB_TOKEN", "c4nary")]);
    assert!(
        without_token.stderr.contains("export LEEWARD_TOKEN"),
        "{without_token:?}"
    );
    assert!(!repo.temp_dir().join("applied").exists());

    run_script(
        &repo,
        &[
            ("GITLAB_TOKEN", "c4nary"),
            ("LEEWARD_TOKEN", "c4nary"),
            ("LEEWARD_PUSHGATEWAY", r#"https://a:c4nary"\@push.example"#),
        ],
    )
    .success();
    let mut requests = server.requests();
    requests.retain(|request| request.method != "GET");
    let stored = requests.iter().map(|request| {
        let body = request.json();
        json!([
            request.method,
            body["key"],
            body["protected"],
            body["masked"]
        ])
    });
    let expected = json!([
        ["PUT", "LEEWARD_PREVIEW_KUBECONFIG", false, true],
        ["POST", "LEEWARD_ADVANCE_KUBECONFIG", true, true],
        ["POST", "LEEWARD_TOKEN", false, true],
        ["PUT", "LEEWARD_PUSHGATEWAY", true, true],
    ]);
    assert_eq!(stored.collect::<Value>(), expected);
}

#[test]
fn the_script_never_stores_a_kubeconfig_that_lacks_a_site() {
    let repo = repo_with_config("");
    add_origin(&repo, "git@github.com:shop/gitops.git");

    let one_site = repo.leeward(&["rbac", "--script", "--context", "eu"]);
    assert_eq!((one_site.code, one_site.stdout.as_str()), (USAGE, ""));

    let run = run_script(&repo, &[("UNREACHABLE", "us")]);
    assert!(
        run.code != 0 && !repo.temp_dir().join("applied").exists(),
        "{run:?}"
    );
    assert!(!repo.read("../arguments").contains("secret set"));
}

fn github_repo() -> TestRepo {
    let repo = repo_with_config("");
    add_origin(&repo, "git@github.com:shop/gitops.git");
    repo
}

fn merge(repo: &TestRepo) {
    repo.commit("Change the repository");
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
}

/// Returns the names of the secrets of the `repository` or the `environment`, without their prefix.
fn stored_secrets(repo: &TestRepo, level: &str) -> String {
    let list = Run::from_command(&mut repo.shell_command(&format!("ls ~/{level}")));
    list.stdout
        .trim()
        .replace("LEEWARD_", "")
        .replace('\n', " ")
}

#[test]
fn secrets_leave_the_repository_once_every_workflow_names_the_environment() {
    const WORKFLOW: &str = ".github/workflows/leeward.yml";
    let repo = github_repo();
    repo.write(
        WORKFLOW,
        include_str!("../../fixtures/released/d70c08c5/github-leeward.yml"),
    );
    merge(&repo);

    let run = run_script(&repo, &[("LEEWARD_PUSHGATEWAY", "c4nary")]);
    assert!(run.code != 0 && run.stdout.is_empty(), "{run:?}");

    let run = run_script(
        &repo,
        &[
            ("LEEWARD_TOKEN", "c4nary"),
            ("LEEWARD_PUSHGATEWAY", "https://a:c4nary@push.example"),
        ],
    )
    .success();
    assert!(run.stderr.contains(WORKFLOW), "{run:?}");
    assert_eq!(
        stored_secrets(&repo, "repository"),
        "ADVANCE_KUBECONFIG PREVIEW_KUBECONFIG TOKEN"
    );

    repo.replace(
        WORKFLOW,
        "  advance:\n",
        "  advance:\n    environment: leeward\n",
    );
    merge(&repo);
    run_script(&repo, &[]).success();
    assert_eq!(stored_secrets(&repo, "repository"), "PREVIEW_KUBECONFIG");
    assert_eq!(
        stored_secrets(&repo, "environment"),
        "ADVANCE_KUBECONFIG PUSHGATEWAY TOKEN"
    );
    assert_eq!(repo.read("../policies"), "branch main\n");
}

#[test]
fn the_script_reports_what_other_branches_can_still_read() {
    let repo = github_repo();
    repo.write("../repository/LEEWARD_TOKEN", "the only copy");
    repo.write("../policies", "tag main\n");

    let run = run_script(&repo, &[]).success();

    for expected in [
        "can still read LEEWARD_TOKEN",
        "gives its secrets to: tag main",
    ] {
        assert!(run.stderr.contains(expected), "{run:?}");
    }
    assert_eq!(repo.read("../repository/LEEWARD_TOKEN"), "the only copy");
}

#[test]
fn without_environments_only_an_accepted_risk_gives_the_repository_the_secrets() {
    const ACCEPT: &str = "--accept-risk shared-secrets";

    for refusal in [
        [("ENVIRONMENT_STATUS", "422")],
        [("RULESETS_STATUS", "403")],
    ] {
        let repo = github_repo();

        let refused = run_script(&repo, &refusal);
        assert!(
            refused.code != 0 && refused.stderr.contains(ACCEPT),
            "{refused:?}"
        );
        assert_eq!(stored_secrets(&repo, "repository"), "");

        let run = run_script_with(&repo, ACCEPT, &refusal).success();
        assert!(
            run.stderr.contains("anyone who can push a branch"),
            "{run:?}"
        );
        assert_eq!(
            stored_secrets(&repo, "repository"),
            "ADVANCE_KUBECONFIG PREVIEW_KUBECONFIG"
        );

        // A refusal must not move secrets out of an environment.
        run_script(&repo, &[]).success();
        assert_ne!(run_script_with(&repo, ACCEPT, &refusal).code, 0);
        assert_eq!(stored_secrets(&repo, "repository"), "PREVIEW_KUBECONFIG");
    }
}

#[test]
fn a_site_without_admission_policies_gets_no_account_that_creates_backups() {
    let repo = github_repo();

    let run = run_script(&repo, &[("ADMISSION_RESOURCE", "webhooks")]);

    assert!(
        run.code != 0 && run.stderr.contains("no ValidatingAdmissionPolicy"),
        "{run:?}"
    );
    assert!(!repo.read("../arguments").contains("apply"));
}

#[test]
fn on_gitea_no_pipeline_gets_the_account_of_advance() {
    let repo = repo_with_config("forge: gitea\n");
    add_origin(&repo, "https://git.example/shop/gitops.git");
    let refused = repo.leeward(&["rbac", "--script", "--forge", "gitea"]);
    assert_eq!(refused.code, REFUSED, "{refused:?}");

    init(&repo, &["--offline", "--ci", "gitea"]);

    let workflow = repo.read(".gitea/workflows/leeward.yml");
    assert!(
        workflow.contains("LEEWARD_PREVIEW_KUBECONFIG"),
        "{workflow}"
    );
    assert!(
        !repo
            .path()
            .join(".gitea/workflows/leeward-check.yml")
            .exists()
    );
    let script = repo
        .leeward(&["rbac", "--script", "--forge", "gitea"])
        .success()
        .stdout;
    for text in [workflow, script] {
        assert!(
            !text.contains("secret LEEWARD_ADVANCE_KUBECONFIG")
                && !text.contains("secrets.LEEWARD_ADVANCE"),
            "{text}"
        );
    }
    assert!(
        repo.read(".leeward/cronjob/base/cronjob.yaml")
            .contains("leeward advance")
    );
}

#[test]
fn a_template_function_gives_the_preview_no_object_of_another_team() {
    for (name, expected) in [
        ("db-{{.site}}", Some(json!(["db-eu", "db-us"]))),
        ("db-{{.site | lower}}", None),
    ] {
        let repo = repo_with_config("");
        let set = json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "ApplicationSet",
            "metadata": {"name": "databases", "namespace": "argocd"},
            "spec": {
                "goTemplate": true,
                "generators": [{"list": {"elements": [{"site": "eu"}, {"site": "us"}]}}],
                "template": {
                    "metadata": {"name": name},
                    "spec": {
                        "project": "shop",
                        "source": {"repoURL": "https://git.example/shop/gitops.git", "path": "{{.site}}"},
                        "destination": {"name": "in-cluster", "namespace": "{{.site | lower}}"},
                    },
                },
            },
        });
        repo.write("argocd/databases.yaml", &set.to_string());
        repo.commit("Deploy both sites with an ApplicationSet");

        let rules = rules(&repo, "preview");

        let is_controller = |rule: &&Value| {
            let group = rule["apiGroups"][0].as_str().unwrap();
            group == "argoproj.io" || group.ends_with("fluxcd.io")
        };
        let controller_rules: Vec<&Value> = rules.iter().filter(is_controller).collect();
        assert!(
            controller_rules
                .iter()
                .all(|rule| rule["resourceNames"].is_array()),
            "{controller_rules:#?}"
        );
        let applications = rules
            .iter()
            .find(|rule| rule["resources"][0] == "applications");
        assert_eq!(
            applications.map(|rule| rule["resourceNames"].clone()),
            expected
        );
    }
}

#[test]
fn a_failed_run_stores_and_revokes_no_token() {
    for (variable, expected) in [
        (
            ("ENVIRONMENT_STATUS", "502"),
            "cannot create the environment",
        ),
        (("SERVER_UID", "1"), "the same API server"),
        (("PREVIOUS_DAYS", "90"), "limits tokens to 24 hours"),
        (("PREVIOUS_DAYS", "a year"), "is not a number"),
    ] {
        let repo = github_repo();

        let run = run_script(&repo, &[variable]);

        assert!(run.code != 0 && run.stderr.contains(expected), "{run:?}");
        let calls = repo.read("../arguments");
        assert!(
            !calls.contains("secret set") && !calls.contains("delete secrets"),
            "{calls}"
        );
    }
}

#[test]
fn a_folder_that_does_not_build_costs_advance_no_role() {
    let repo = github_repo();
    repo.append("us/kustomization.yaml", "  - missing.yaml\n");
    merge(&repo);

    let run = run_script(&repo, &[]).success();

    assert!(
        run.stderr
            .contains("kept leeward-shop-gitops-advance in namespace blog"),
        "{run:?}"
    );
    assert!(
        !run.stdout.contains("withdrew leeward-shop-gitops-advance"),
        "{run:?}"
    );
}

#[test]
fn a_lifetime_needs_the_script_and_time_for_a_warning() {
    let repo = github_repo();
    for flags in [
        ["--script", "--token-days=6"],
        ["--script", "--token-days=3651"],
        ["--context=eu", "--token-days=90"],
    ] {
        let run = repo.leeward(&["rbac", flags[0], flags[1]]);
        assert_eq!((run.code, run.stdout.as_str()), (USAGE, ""), "{run:?}");
    }
}
