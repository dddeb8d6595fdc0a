//! Repositories for `init`, and helpers that run `init` and the script of `rbac`.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::Value;

use crate::support::repo::{Run, TestRepo, search_path};
use crate::support::two_sites::files;

/// Returns the repository of two sites, without `leeward.yaml`.
pub(crate) fn unconfigured_repo() -> TestRepo {
    let mut files = files("");
    files.remove("leeward.yaml");
    TestRepo::with_files(files)
}

pub(crate) fn add_origin(repo: &TestRepo, url: &str) {
    repo.git(&["remote", "add", "origin", url]);
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
}

/// Runs `init`, which must succeed, and returns its JSON report.
pub(crate) fn init(repo: &TestRepo, flags: &[&str]) -> Value {
    let args = [&["init", "--format", "json"], flags].concat();
    repo.leeward(&args).success().json()
}

pub(crate) fn list_commands(report: &Value) -> Vec<String> {
    let steps = report["steps"].as_array().unwrap();
    let commands = steps
        .iter()
        .flat_map(|step| step["commands"].as_array().unwrap());
    commands
        .map(|line| line.as_str().unwrap().to_owned())
        .collect()
}

pub(crate) fn read_yaml(repo: &TestRepo, path: &str) -> Value {
    serde_yaml::from_str(&repo.read(path)).unwrap()
}

pub(crate) const FAKE_GH_FOLDER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/accounts");

/// Stands in for `kubectl`. It logs its arguments and its input.
pub(crate) const FAKE_KUBECTL: &str = r#"#!/bin/sh
echo "$*" >>"$HOME/arguments"
case "$*" in
    "--context ${UNREACHABLE-} "*) exit 1 ;;
    *'get secret'*) printf c4nary-of-the-site ;;
    *'get --raw /apis/admissionregistration'*) echo "\"${ADMISSION_RESOURCE-validatingadmissionpolicies}\"" ;;
    *'config view'*) printf '{"server": "https://site.example"}' ;;
    *'get namespace'*) echo "${SERVER_UID-$2}" ;;
    *'get serviceaccount'*) echo "${PREVIOUS_DAYS-}" ;;
    *'create token'*) echo 86400 2026-11-23T10:00:00Z c4nary-of-the-site ;;
    *'get roles,rolebindings'*) echo blog ;;
    *'get clusterrole'*) echo "${DRILL_ROLE-}" ;;
    '--context us get perconaxtradbclusters'*) printf %s "${OCCUPANT-}" ;;
    *'get pods --selector job-name='*) echo "leeward-check-1 ${CHECK_STATE-exit-0}" ;;
    *apply*) cat >>"$HOME/applied" ;;
esac
"#;

/// Pipes the script into a shell that has fakes of `kubectl` and `gh`.
pub(crate) fn run_script(repo: &TestRepo, env: &[(&str, &str)]) -> Run {
    run_script_with(repo, "", env)
}

/// Like [`run_script`], with more flags for `rbac`.
pub(crate) fn run_script_with(repo: &TestRepo, flags: &str, env: &[(&str, &str)]) -> Run {
    let bin = repo.temp_dir().join("bin");
    std::fs::create_dir_all(&bin).unwrap();
    std::fs::write(bin.join("kubectl"), FAKE_KUBECTL).unwrap();
    std::fs::set_permissions(bin.join("kubectl"), std::fs::Permissions::from_mode(0o755)).unwrap();

    let path = format!(
        "{}:{FAKE_GH_FOLDER}:{}",
        bin.display(),
        search_path().display()
    );
    let mut shell =
        repo.shell_command(&format!("leeward rbac --script {flags} | PATH='{path}' sh"));
    let run = Run::from_command(shell.envs(env.iter().copied()));
    assert!(!format!("{run:?}").contains("c4nary"), "{run:?}");
    run
}
