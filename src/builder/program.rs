//! The program that builds: where it is, which version it has, and a build by it on an exported tree of only what the root
//! needs. Must never run on the user's work tree, and never let the program fetch.

use std::cell::OnceCell;
use std::env;
use std::ffi::OsStr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::Context as _;
use regex::Regex;

use super::built::{Built, Task};
use super::export::Export;
use super::{Extent, extent, message, output, run};
use crate::failure::{Failure, refused};
use crate::kustomize::Version;
use crate::kustomize::restrict::Restrictor;
use crate::process::End;

/// How long the program may take to say its version.
const VERSION_DEADLINE: Duration = Duration::from_secs(10);
/// What is said of a version whose output the built-in builder does not follow (docs/kustomize.md 1.6).
const UNKNOWN: &str = "but leeward knows only the output of 5.5 to 5.8";

/// A program that was found: `kustomize build`, or `kubectl kustomize`.
#[derive(Debug)]
pub(super) struct Program {
    is_kubectl: bool,
    path: PathBuf,
    /// Its version, once asked for.
    version: OnceCell<Option<String>>,
    /// How long one run may take.
    deadline: Duration,
}

impl Program {
    /// Finds `kustomize`, else `kubectl`, in the folders of a `PATH`; `None` if neither is there.
    pub(super) fn find(path: Option<&OsStr>, deadline: Duration) -> Option<Self> {
        [(false, "kustomize"), (true, "kubectl")].into_iter().find_map(|(is_kubectl, name)| {
            let mut folders = path.into_iter().flat_map(env::split_paths);
            let found = folders.find_map(|folder| executable(&folder, name))?;
            // It runs in another folder than ours. Links stay: some programs go by the name they are called by.
            let path = std::path::absolute(&found).unwrap_or(found);
            Some(Self { is_kubectl, path, version: OnceCell::new(), deadline })
        })
    }

    /// Returns what a person types before a folder to build it.
    pub(super) fn name(&self) -> &'static str {
        if self.is_kubectl { "kubectl kustomize" } else { "kustomize build" }
    }

    /// Exports, runs the program, reads what it printed; the inner failure is the program's refusal.
    pub(super) fn build(&self, task: &Task) -> anyhow::Result<Result<Built, Failure>> {
        let export = Export::of(task.files, task.root)?;
        if task.extent != Extent::Whole {
            export.rewrite(|kustomization| extent::narrow(kustomization, task.extent))?;
        }
        let restrictor = match task.restrictor {
            Restrictor::RootOnly => "LoadRestrictionsRootOnly",
            Restrictor::None => "LoadRestrictionsNone",
        };
        let mut command = Command::new(&self.path);
        command.arg(if self.is_kubectl { "kustomize" } else { "build" }).arg(export.root());
        command.arg("--load-restrictor").arg(restrictor).current_dir(export.top());
        let ended = run::run(command, export.home(), self.deadline)
            .with_context(|| format!("failed to run `{}`", self.name()))?;
        if ended.end != End::Success {
            return Ok(Err(refused(message::fact(&export.in_repository(ended.errors.trim())))));
        }
        output::read(ended.output).map(Ok)
    }

    /// Returns the name with the version, and what is to be known of that: `kubectl kustomize v5.5.0`.
    pub(super) fn describe(&self) -> String {
        let name = if self.is_kubectl { "kubectl kustomize" } else { "kustomize" };
        let version = self.version().unwrap_or("of unknown version");
        if self.known().is_some() { format!("{name} {version}") } else { format!("{name} {version}, {UNKNOWN}") }
    }

    /// Returns the version that the built-in builder follows to print the same, if it can.
    pub(super) fn known(&self) -> Option<Version> {
        Version::of_release(self.version()?)
    }

    /// Returns whether it is newer than the newest version that the built-in builder follows.
    pub(super) fn is_newer(&self) -> bool {
        let number = |text: &str| -> Vec<u32> {
            text.trim_start_matches('v').split('.').map_while(|part| part.parse().ok()).collect()
        };
        self.known().is_none() && self.version().is_some_and(|version| number(version) > vec![5, 8])
    }

    /// Returns its version, asked for once.
    fn version(&self) -> Option<&str> {
        let ask = || {
            let mut command = Command::new(&self.path);
            command.arg("version").args(self.is_kubectl.then_some("--client"));
            let home = tempfile::tempdir().ok()?;
            let ended =
                run::run(command, home.path(), VERSION_DEADLINE).ok().filter(|ended| ended.end == End::Success)?;
            version_in(&ended.output)
        };
        self.version.get_or_init(ask).as_deref()
    }
}

/// Returns the version of Kustomize in what a program printed: `v5.5.0`, `Kustomize Version: v5.5.0`,
/// `{Version:kustomize/v4.5.7 …}`.
fn version_in(text: &str) -> Option<String> {
    static VERSION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?:^|Kustomize Version:|kustomize/)\s*(v[0-9][^\s{}:/]*)").expect("the pattern is constant")
    });
    Some(VERSION.captures(text)?[1].to_owned())
}

/// Returns the program of a name in a folder.
fn executable(folder: &Path, name: &str) -> Option<PathBuf> {
    let path = folder.join(format!("{name}{}", env::consts::EXE_SUFFIX));
    let metadata = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
    (metadata.permissions().mode() & 0o111 != 0).then_some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_version_that_each_program_prints() {
        let kubectl = "Client Version: v1.32.4\nKustomize Version: v5.5.0\n";
        assert_eq!(version_in(kubectl).as_deref(), Some("v5.5.0"));
        assert_eq!(version_in("v5.6.0\n").as_deref(), Some("v5.6.0"));
        let old = "{Version:kustomize/v4.5.7 GitCommit:56d82a8 BuildDate:2022}\n";
        assert_eq!(version_in(old).as_deref(), Some("v4.5.7"));
        assert_eq!(version_in("Client Version: v1.32.4\n"), None);
    }

    #[test]
    fn another_version_is_remarked() {
        let of = |version: Option<&str>| Program {
            is_kubectl: false,
            path: PathBuf::new(),
            version: version.map(str::to_owned).into(),
            deadline: Duration::ZERO,
        };
        for (version, want) in [
            (Some("v5.5.0"), "kustomize v5.5.0"),
            (Some("v5.6.1"), "kustomize v5.6.1"),
            (Some("v5.50.0"), "kustomize v5.50.0, but leeward knows only the output of 5.5 to 5.8"),
            (Some("v3.8.1"), "kustomize v3.8.1, but leeward knows only the output of 5.5 to 5.8"),
            (None, "kustomize of unknown version, but leeward knows only the output of 5.5 to 5.8"),
        ] {
            assert_eq!((of(version).describe().as_str(), of(version).known().is_some()), (want, !want.contains(',')));
        }
    }

    #[test]
    fn finds_nothing_where_neither_is() {
        assert!(Program::find(Some(OsStr::new("/nonexistent")), Duration::ZERO).is_none());
    }
}
