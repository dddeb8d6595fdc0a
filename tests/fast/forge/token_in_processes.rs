//! Checks which child processes of `leeward propose --pr` can see the forge token.
//!
//! Git and its helpers may inherit the token's variable. The token must not appear in any argument,
//! in any other variable, in the environment of other programs, or in a file.

use std::fs;
use std::path::Path;

use leeward_adapters::forge::ForgeKind;
use tempfile::TempDir;

use crate::support::forge::fixture::CANARY;
use crate::support::forge::hosted_repo::{
    HostedRepo, PROPOSE_PR, contains_token, run_without_leak,
};
use crate::support::http::closed_port;
use crate::support::kube_api::kubeconfig_for;
use crate::support::repo::{LEEWARD, search_path_with_leeward};
use crate::support::script::write_script;

/// Writes stand-ins for the programs that leeward starts. Each appends its arguments and
/// environment to `log`.
fn install_recording_programs(repo: &HostedRepo, bin: &Path, log: &Path) {
    let install = |name: &str, behaviour: &str| {
        let log = log.display();
        let record =
            format!("{{ echo \"argv {name} $*\"; env | sed 's/^/env {name} /'; }} >> '{log}'");
        write_script(&bin.join(name), &format!("{record}\n{behaviour}"));
    };
    let exec_path = repo.local.git(&["--exec-path"]);
    let credential = "{apiVersion: client.authentication.k8s.io/v1, kind: ExecCredential, status: {token: p1ugged}}";

    install("git", &format!("exec '{exec_path}/git' \"$@\""));

    // ssh-keygen writes the signature next to the file in its last argument.
    install(
        "ssh-keygen",
        "for last; do :; done\necho '-----BEGIN SSH SIGNATURE-----' > \"$last.sig\"",
    );
    install("kustomize", "echo v5.6.0; exit 1");
    install("kubectl", "echo v5.6.0; exit 1");
    install("plugin", &format!("echo '{credential}'"));
}

/// Returns a kubeconfig with a credential plugin, for a server that refuses connections.
fn kubeconfig_with_plugin(plugin: &Path) -> String {
    let version = "client.authentication.k8s.io/v1";
    let user = format!(
        "{{exec: {{apiVersion: {version}, interactiveMode: Never, command: '{}'}}}}",
        plugin.display()
    );
    kubeconfig_for(closed_port(), &user)
}

#[test]
fn no_program_gets_the_token_in_an_argument_and_only_git_in_its_environment() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.local.git(&["config", "gpg.format", "ssh"]);
    repo.local
        .git(&["config", "user.signingkey", "key::ssh-ed25519 AAAA"]);

    // The log will contain the token, so it is outside the directory that is searched for leaks.
    let bin = TempDir::new().unwrap();
    let log = bin.path().join("log");
    install_recording_programs(&repo, bin.path(), &log);
    repo.local.write(
        "../kubeconfig",
        &kubeconfig_with_plugin(&bin.path().join("plugin")),
    );

    let path = format!(
        "{}:{}",
        bin.path().display(),
        search_path_with_leeward().display()
    );

    // The first run starts git, ssh-keygen and the credential plugin. The second starts kustomize.
    let signing_args = PROPOSE_PR.map(|arg| if arg == "--no-sign" { "--sign" } else { arg });
    repo.leeward_with_env(
        &[&signing_args[..], &["--kubeconfig", "../kubeconfig"]].concat(),
        &[("PATH", &path)],
    )
    .success();
    let failed_build = repo.leeward_with_env(
        &[&PROPOSE_PR[..], &["--builder=binary"]].concat(),
        &[("PATH", &path)],
    );

    assert_ne!(failed_build.code, 0, "{failed_build:?}");

    let log = fs::read_to_string(&log).unwrap();
    for name in ["git", "ssh-keygen", "kustomize", "plugin"] {
        assert!(log.contains(&format!("argv {name} ")), "{name} never ran");
    }

    let mut lines_with_token: Vec<&str> = log.lines().filter(|line| contains_token(line)).collect();
    lines_with_token.dedup();
    assert_eq!(lines_with_token, [format!("env git GITEA_TOKEN={CANARY}")]);
    repo.assert_no_file_contains_token();
}

#[test_with::executable(strace)]
#[test]
fn no_argument_and_no_other_variable_of_any_process_holds_the_token() {
    let repo = HostedRepo::new(ForgeKind::GitLab);
    let log = tempfile::NamedTempFile::new().unwrap();

    let mut strace = repo.local.command_in_repo("strace");
    strace
        .args(["-f", "-qq", "-v", "-s", "65536", "-e", "trace=execve", "-o"])
        .arg(log.path());
    run_without_leak(strace.arg(LEEWARD).args(PROPOSE_PR).arg("--forge=gitlab")).success();

    let trace = fs::read_to_string(log.path()).unwrap();
    assert!(
        trace.contains("git-remote-http") && trace.contains("--porcelain"),
        "{trace}"
    );
    assert!(
        contains_token(&trace),
        "the trace lacks the environments: {trace}"
    );

    // Each line has the form `execve("program", ["argument", ...], ["NAME=value", ...])`.
    for line in trace.lines().filter(|line| contains_token(line)) {
        let (arguments, environment) = line.split_once("], [").unwrap_or_else(|| panic!("{line}"));
        assert!(!contains_token(arguments), "{arguments}");

        for variable in environment
            .split("\", \"")
            .filter(|variable| contains_token(variable))
        {
            assert!(
                variable
                    .trim_start_matches('"')
                    .starts_with("GITLAB_TOKEN="),
                "{variable}"
            );
        }
    }

    repo.assert_no_file_contains_token();
}
