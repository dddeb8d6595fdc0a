//! Which kubeconfig the client uses when no flag names one.
//!
//! The choice depends on environment variables, so the test runs itself again as a child process
//! for each case. Creating a client sends no request.

use std::path::Path;
use std::process::Command;

use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_core::failure::hint_of;
use tempfile::TempDir;

use crate::support::kube_api::kubeconfig_for;
use crate::support::repo::env_var;

/// The variable that is set in the child process.
const CHILD_VARIABLE: &str = "LEEWARD_TEST_CHILD";
/// Marks the child's result among the output of the test harness.
const RESULT_PREFIX: &str = "RESULT ";

/// Creates a client in a child process that has only these variables, and returns its description
/// or its error. `DIR` stands for the folder, both in the variables and in the result.
fn connect_in_child(folder: &Path, variables: &[(&str, &str)]) -> String {
    let folder = folder.to_str().unwrap();
    let test_name =
        "kubernetes::kubeconfig_lookup::a_broken_kubeconfig_never_falls_back_to_another_source";

    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args([test_name, "--exact", "--nocapture"])
        .env_clear()
        .env(CHILD_VARIABLE, "1");
    command.envs(
        variables
            .iter()
            .map(|(name, value)| (name, value.replace("DIR", folder))),
    );
    let output = String::from_utf8(command.output().unwrap().stdout).unwrap();

    let (_, result) = output
        .split_once(RESULT_PREFIX)
        .unwrap_or_else(|| panic!("no result in {output}"));
    result.lines().next().unwrap().replace(folder, "DIR")
}

#[test]
fn a_broken_kubeconfig_never_falls_back_to_another_source() {
    if env_var(CHILD_VARIABLE).is_some() {
        match KubeClient::connect(&KubeOptions::default()) {
            Ok(client) => println!("{RESULT_PREFIX}{}", client.describe()),
            Err(error) => {
                println!(
                    "{RESULT_PREFIX}{error:#} | {}",
                    hint_of(&error).map_or_default(ToString::to_string)
                );
            }
        }
    } else {
        check_each_environment();
    }
}

fn check_each_environment() {
    let folder = TempDir::new().unwrap();
    let write = |name: &str, text: &str| {
        std::fs::create_dir_all(folder.path().join(name).parent().unwrap()).unwrap();
        std::fs::write(folder.path().join(name), text).unwrap();
    };
    // The port in the result, 1 or 2, shows which file was used. An error reads `MESSAGE | HINT`.
    write("home/.kube/config", &kubeconfig_for(1, "{}"));
    write("two", &kubeconfig_for(2, "{}").replace("here", "two"));
    write("broken", "{");
    write("broken-home/.kube/config", "{");

    let in_pod = ("KUBERNETES_SERVICE_HOST", "127.0.0.1");
    let home = ("HOME", "DIR/home");
    let broken = "line 1: this is not a kubeconfig | kubectl config view --kubeconfig FILE";
    for (variables, expected) in [
        (
            vec![home],
            "context `here` at `http://127.0.0.1:1`".to_owned(),
        ),
        (
            vec![home, in_pod],
            "context `here` at `http://127.0.0.1:1`".to_owned(),
        ),
        (
            vec![home, ("KUBECONFIG", "DIR/two")],
            "context `two` at `http://127.0.0.1:2`".to_owned(),
        ),
        (
            vec![home, ("KUBECONFIG", "DIR/none:DIR/two")],
            "context `two` at `http://127.0.0.1:2`".to_owned(),
        ),
        (
            vec![home, ("KUBECONFIG", "DIR/two:DIR/home/.kube/config")],
            "context `two` at `http://127.0.0.1:2`".to_owned(),
        ),
        // The debug override of the `kube` crate is ignored.
        (
            vec![home, ("KUBE_RS_DEBUG_OVERRIDE_URL", "http://127.0.0.1:9")],
            "context `here` at `http://127.0.0.1:1`".to_owned(),
        ),
        (
            vec![home, in_pod, ("KUBECONFIG", "DIR/none")],
            "failed to read kubeconfig `DIR/none`: no such file | --kubeconfig FILE".to_owned(),
        ),
        (
            vec![home, in_pod, ("KUBECONFIG", "DIR/none:DIR/no")],
            "none of `DIR/none`, `DIR/no` exists | --kubeconfig FILE".to_owned(),
        ),
        (
            vec![home, in_pod, ("KUBECONFIG", "DIR/broken")],
            format!("failed to read kubeconfig `DIR/broken`: {broken}"),
        ),
        (
            vec![home, in_pod, ("KUBECONFIG", "DIR/two:DIR/broken")],
            format!("failed to read kubeconfig `DIR/broken`: {broken}"),
        ),
        (
            vec![in_pod, ("HOME", "DIR/broken-home")],
            format!("failed to read kubeconfig `DIR/broken-home/.kube/config`: {broken}"),
        ),
        (
            vec![("HOME", "DIR/nowhere")],
            "there is no kubeconfig, and this is not a pod | --kubeconfig FILE".to_owned(),
        ),
    ] {
        assert_eq!(
            connect_in_child(folder.path(), &variables),
            expected,
            "{variables:?}"
        );
    }

    // Only a pod without any kubeconfig tries its service account.
    let empty_home = TempDir::new().unwrap();
    let error = connect_in_child(empty_home.path(), &[("HOME", "DIR"), in_pod]);
    assert!(
        error.starts_with("failed to use the service account of the pod: "),
        "{error}"
    );
}
