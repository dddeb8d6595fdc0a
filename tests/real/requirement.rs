//! Checks whether this machine has the programs, data and permissions that a test needs.

use std::process::Command;

use crate::fidelity::is_full_run;
use crate::node::environment::check_machine;
use crate::replay::clones;
use crate::support::data;
use crate::testbed::program;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Requirement {
    /// Programs, by their names in `tools/install.sh`.
    Programs(&'static [&'static str]),
    /// Programs that always listen on all interfaces, and so may run only in a private network
    /// namespace.
    IsolatedPrograms(&'static [&'static str]),
    /// A program that `tools/install.sh` cannot install.
    UserProgram(&'static str),
    /// An API server of this minor version, such as `1.34`.
    KubernetesVersion(&'static str),
    /// A folder of the shared test data.
    Data(&'static str),
    /// Permission to mount a filesystem in a private mount namespace.
    Mounts,
    /// Root, and a kernel and cgroups on which `node/scripts/node` can run a kubelet.
    Kubelet,
    /// `LEEWARD_FIDELITY=all`.
    FullRun,
    /// Clones in `LEEWARD_REPLAY_CLONES`.
    Clones,
}

impl Requirement {
    /// Returns the programs that `tests/real/run` has to install.
    pub(crate) fn programs(self) -> &'static [&'static str] {
        match self {
            Self::Programs(names) | Self::IsolatedPrograms(names) => names,
            _ => &[],
        }
    }

    /// Returns whether even CI may lack this, because only the user can provide it.
    pub(crate) fn is_optional(self) -> bool {
        match self {
            Self::UserProgram(_) | Self::Kubelet | Self::Clones => true,
            Self::Data(_) => !data::root().exists(),
            _ => false,
        }
    }

    /// Fails with a description of the missing part.
    pub(crate) fn check(self) -> Result<(), String> {
        match self {
            Self::Programs(names) => {
                for name in names {
                    require(
                        program::path(name).is_some(),
                        &format!("the program `{name}`"),
                    )?;
                }
                Ok(())
            }
            Self::IsolatedPrograms(names) => {
                require(
                    network_mode().as_deref() == Some("private"),
                    "a private network namespace",
                )?;
                Self::Programs(names).check()
            }
            Self::UserProgram(name) => require(
                program::path(name).is_some(),
                &format!("the program `{name}` in LEEWARD_TESTBED_BIN"),
            ),
            Self::KubernetesVersion(version) => {
                require(has_api_server(version), &format!("Kubernetes {version}"))
            }
            Self::Data(name) => {
                let folder = data::root().join(name);
                require(
                    folder.is_dir(),
                    &format!("`{}` (set LEEWARD_DATA)", folder.display()),
                )
            }
            Self::Mounts => require(can_mount(), "permission to mount a tmpfs"),
            Self::Kubelet => {
                check_machine().map_err(|missing| format!("cannot start a node: needs {missing}"))
            }
            Self::FullRun => require(is_full_run(), "LEEWARD_FIDELITY=all"),
            Self::Clones => require(!clones::paths().is_empty(), "LEEWARD_REPLAY_CLONES"),
        }
    }
}

/// Returns `private` or `shared`, as set by `tests/real/run`. Returns `None` under a plain
/// `cargo test`.
#[expect(
    clippy::disallowed_methods,
    reason = "the script passes this through the environment"
)]
pub(crate) fn network_mode() -> Option<String> {
    std::env::var("LEEWARD_TESTBED_NET").ok()
}

fn require(is_met: bool, description: &str) -> Result<(), String> {
    if is_met {
        Ok(())
    } else {
        Err(format!("needs {description}"))
    }
}

fn has_api_server(version: &str) -> bool {
    let Some(server) = program::path("kube-apiserver") else {
        return false;
    };
    let output = Command::new(server).arg("--version").output();
    output.is_ok_and(|output| {
        String::from_utf8_lossy(&output.stdout).contains(&format!("v{version}."))
    })
}

fn can_mount() -> bool {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new("unshare")
        .args(["-m", "mount", "-t", "tmpfs", "none"])
        .arg(folder.path())
        .output();
    output.is_ok_and(|output| output.status.success())
}
