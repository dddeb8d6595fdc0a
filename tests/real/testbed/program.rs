//! Finds the programs that the tests run. `tests/real/run` installs them beforehand.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

/// The programs that a `KUBEBUILDER_ASSETS` folder contains by convention.
const KUBEBUILDER_PROGRAMS: [&str; 3] = ["etcd", "kube-apiserver", "kubectl"];

/// Looks for a program in `KUBEBUILDER_ASSETS`, then in `LEEWARD_TESTBED_BIN`, then among the
/// installed ones.
pub(crate) fn path(name: &str) -> Option<PathBuf> {
    let mut folders = Vec::new();
    if KUBEBUILDER_PROGRAMS.contains(&name) {
        folders.extend(folder_from_env("KUBEBUILDER_ASSETS"));
    }
    folders.extend(folder_from_env("LEEWARD_TESTBED_BIN"));

    let mut candidates = folders.iter().map(|folder| folder.join(name));
    candidates
        .find(|path| path.is_file())
        .or_else(|| find_installed(name))
}

/// Returns the folder with the CRDs or templates that `tools/build.sh` copied from a program's
/// source. That folder is named `beside` and is next to the program.
pub(crate) fn assets(name: &str) -> Option<PathBuf> {
    let programs = [path(name), find_installed(name)].into_iter().flatten();
    programs
        .map(|program| program.with_file_name("beside"))
        .find(|folder| folder.is_dir())
}

fn find_installed(name: &str) -> Option<PathBuf> {
    // The tests run `kubectl` and `mc` too often to start the script each time.
    static CACHE: Mutex<BTreeMap<String, Option<PathBuf>>> = Mutex::new(BTreeMap::new());

    let run_script = || {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/tools/install.sh");
        let output = Command::new(script).args(["--find", name]).output().ok()?;
        if !output.status.success() {
            return None;
        }
        Some(PathBuf::from(
            String::from_utf8_lossy(&output.stdout).trim(),
        ))
    };

    CACHE
        .lock()
        .unwrap()
        .entry(name.to_owned())
        .or_insert_with(run_script)
        .clone()
}

#[expect(
    clippy::disallowed_methods,
    reason = "tests find programs through the environment"
)]
fn folder_from_env(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable)
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
}
