//! Tests which rights `leeward rbac` grants. The tests in `tests/real/advance` work with them.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::{Value, json};

use super::{add_origin, unconfigured_repo};
use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::http::{Response, Server};
use crate::support::repo::{Run, TestRepo, search_path};
use crate::support::two_sites::{CONFIG, CONTEXTS};

const TOKEN: &str = "c4nary-of-the-site";

/// Stands in for `kubectl` and `gh`. It logs its arguments and its input.
const FAKE_PROGRAM: &str = r#"#!/bin/sh
echo "$*" >>"$HOME/arguments"
case "$*" in
    "--context ${UNREACHABLE-} "*) exit 1 ;;
    *'get secret'*) printf c4nary-of-the-site ;;
    *'config view'*) printf '{"server": "https://site.example"}' ;;
    'secret set'*) cat >"$HOME/$3" ;;
    *apply*) cat >>"$HOME/applied" ;;
esac
"#;

/// Returns a repository whose `leeward.yaml` is not committed yet.
fn repo_with_config(extra: &str) -> TestRepo {
    let repo = unconfigured_repo();
    let config = CONFIG.replace("credentialsSecret: keys", "credentialsSecret: new-keys");
    repo.write("leeward.yaml", &format!("{config}{extra}{CONTEXTS}"));
    repo
}

fn rules(repo: &TestRepo, account: &str) -> Vec<Value> {
    let run = repo.leeward(&["rbac", "--context", "eu", "--account", account]);
    let objects = leeward::model::yaml::parse_documents(&run.success().stdout).unwrap();
    let rules = objects.iter().filter_map(|role| role["rules"].as_array());
    rules.flatten().cloned().collect()
}

/// Pipes the script into a shell that has fakes of `kubectl` and `gh`.
fn run_script(repo: &TestRepo, env: &[(&str, &str)]) -> Run {
    let bin = repo.temp_dir().join("bin");
    std::fs::create_dir_all(&bin).unwrap();
    for name in ["kubectl", "gh"] {
        std::fs::write(bin.join(name), FAKE_PROGRAM).unwrap();
        std::fs::set_permissions(bin.join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    let path = format!("{}:{}", bin.display(), search_path().display());
    let mut shell = repo.shell_command(&format!("leeward rbac --script | PATH='{path}' sh"));
    let run = Run::from_command(shell.envs(env.iter().copied()));
    assert!(!format!("{run:?}").contains("c4nary"), "{run:?}");
    run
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
fn a_preview_may_read_what_git_deploys_except_secrets() {
    let repo = repo_with_config("readSecrets: true\n");
    let kinds = [
        ("v1", "Secret"),
        ("v1", "Service"),
        ("apps/v1", "Deployment"),
    ];
    let objects = kinds.map(|(version, kind)| {
        json!({"apiVersion": version, "kind": kind, "metadata": {"name": "shop"}}).to_string()
    });
    repo.write("eu/shop.yaml", &objects.join("\n---\n"));
    repo.append("eu/kustomization.yaml", "  - shop.yaml\n");
    repo.commit("Add an application");

    let rules = rules(&repo, "preview");

    assert!(rules.iter().all(|rule| rule["verbs"] == json!(["get"])));
    assert_eq!(rules[0]["apiGroups"][0], "apps");
    assert_eq!(rules[1]["resources"], json!(["namespaces", "services"]));
}

#[test]
fn two_repositories_on_one_site_share_no_object() {
    let [first, second] = ["shop/gitops", "blog/gitops"].map(|project| {
        let repo = repo_with_config("readSecrets: true\n");
        add_origin(&repo, &format!("git@github.com:{project}.git"));
        let run = repo.leeward(&["rbac", "--context", "eu"]).success();
        let objects = leeward::model::yaml::parse_documents(&run.stdout).unwrap();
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

    let decode = "base64 -d ~/LEEWARD_ADVANCE_KUBECONFIG | gzip -d";
    let kubeconfig = Run::from_command(&mut repo.shell_command(decode)).success();
    let kubeconfig: Value = serde_yaml::from_str(&kubeconfig.stdout).unwrap();
    let expected = [CONTEXT, "us"].map(|name| json!({"name": name, "user": {"token": TOKEN}}));
    assert_eq!(kubeconfig["users"], json!(expected));

    assert_eq!(repo.read("../LEEWARD_TOKEN"), "c4nary-of-the-forge");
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
        &[("GITLAB_TOKEN", "c4nary"), ("LEEWARD_TOKEN", "c4nary")],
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
        run.code != 0 && run.stdout.contains("context eu"),
        "{run:?}"
    );
    assert!(!repo.read("../arguments").contains("secret set"));
}
