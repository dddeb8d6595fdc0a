//! Finds and runs the external `kustomize` or `kubectl` program.
//!
//! It always runs on a temporary copy of the files, never in the user's work tree, and cannot
//! download anything.

use std::env;
use std::ffi::OsStr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::SuggestedCommand;
use leeward_kustomize::Version;
use leeward_kustomize::restrict::Restrictor;
use regex::Regex;

use super::built::{BuildOutput, BuildTask};
use super::charts::ChartRenderer;
use super::export::ExportedRoot;
use super::{Extent, error_message, extent, output, sandbox};
use crate::system::process::ExitReason;

const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
/// Follows the name of a version that the built-in builder cannot emulate.
const UNKNOWN_VERSION_NOTE: &str = "but leeward knows only the output of 5.5 to 5.8";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ProgramKind {
    Kustomize,
    Kubectl,
}

#[derive(Debug)]
pub(super) struct KustomizeProgram {
    kind: ProgramKind,
    path: PathBuf,
    /// The kustomize version, queried on first use.
    version: OnceLock<Option<String>>,
    /// The time limit for one build.
    timeout: Duration,
}

impl KustomizeProgram {
    /// Finds `kustomize`, else `kubectl`, in the folders of a `PATH`; `None` if neither is there.
    pub(super) fn find(search_path: Option<&OsStr>, timeout: Duration) -> Option<Self> {
        [
            (ProgramKind::Kustomize, "kustomize"),
            (ProgramKind::Kubectl, "kubectl"),
        ]
        .into_iter()
        .find_map(|(kind, name)| {
            Some(Self {
                kind,
                path: find_in_path(search_path, name)?,
                version: OnceLock::new(),
                timeout,
            })
        })
    }

    /// Returns the command that a user would run to build a folder, without the folder.
    pub(super) fn build_command(&self) -> SuggestedCommand {
        match self.kind {
            ProgramKind::Kustomize => SuggestedCommand::program("kustomize").operand("build"),
            ProgramKind::Kubectl => SuggestedCommand::kubectl("kustomize"),
        }
    }

    /// The outer error means that the program could not run, and the inner one that it rejected the
    /// kustomization.
    pub(super) fn build(
        &self,
        task: &BuildTask,
        charts: Option<&ChartRenderer>,
    ) -> anyhow::Result<Result<BuildOutput, Failure>> {
        let export = ExportedRoot::create(task.files, task.root)?;
        if task.extent != Extent::Whole {
            export.rewrite(|kustomization| {
                extent::without_fields_after_extent(kustomization, task.extent)
            })?;
        }

        let restrictor = match task.restrictor {
            Restrictor::RootOnly => "LoadRestrictionsRootOnly",
            Restrictor::None => "LoadRestrictionsNone",
        };
        let subcommand = match self.kind {
            ProgramKind::Kustomize => "build",
            ProgramKind::Kubectl => "kustomize",
        };
        let mut command = Command::new(&self.path);
        command
            .arg(subcommand)
            .arg(export.root())
            .arg("--load-restrictor")
            .arg(restrictor)
            .current_dir(export.repository_folder());
        let helm = match charts {
            Some(charts) => charts.prepare(task.files, task.root, &export)?,
            None => None,
        };
        if let Some(helm) = helm {
            command.args(["--enable-helm", "--helm-command"]).arg(helm);
        }
        let result = sandbox::run(command, export.home_folder(), self.timeout)
            .with_context(|| format!("failed to run `{}`", self.build_command()))?;
        if result.exit != ExitReason::Success {
            let stderr = export.strip_temporary_paths(result.stderr.trim());
            let hint = (helm.is_some() && self.version_numbers() < vec![5, 8, 1])
                .then_some("if `helm` has version 4, install `kustomize` 5.8.1 or newer");
            return Ok(Err(
                refused(error_message::extract(&stderr)).optional_hint(hint)
            ));
        }

        output::parse(result.stdout).map(Ok)
    }

    /// Returns the name and version for reports, such as `kubectl kustomize v5.5.0`.
    pub(super) fn describe(&self) -> String {
        let name = match self.kind {
            ProgramKind::Kustomize => "kustomize",
            ProgramKind::Kubectl => "kubectl kustomize",
        };
        let version = self.version().unwrap_or("of unknown version");
        if self.known_version().is_some() {
            format!("{name} {version}")
        } else {
            format!("{name} {version}, {UNKNOWN_VERSION_NOTE}")
        }
    }

    /// Returns the program's version, if the built-in builder can emulate it.
    pub(super) fn known_version(&self) -> Option<Version> {
        Version::of_release(self.version()?)
    }

    /// Returns whether the program is newer than every version that the built-in builder can
    /// emulate.
    pub(super) fn is_newer_than_known(&self) -> bool {
        let newest_known_minor = vec![5, 8];
        // 5.8.1 also compares greater than `[5, 8]`, so known versions are excluded first.
        self.known_version().is_none() && self.version_numbers() > newest_known_minor
    }

    /// Returns an empty list if the version is unknown.
    fn version_numbers(&self) -> Vec<u32> {
        let version = self.version().unwrap_or_default().trim_start_matches('v');
        version
            .split('.')
            .map_while(|part| part.parse().ok())
            .collect()
    }

    fn version(&self) -> Option<&str> {
        let query_version = || {
            let mut command = Command::new(&self.path);
            command.arg("version");
            if self.kind == ProgramKind::Kubectl {
                command.arg("--client");
            }
            let home = tempfile::tempdir().ok()?;
            let result = sandbox::run(command, home.path(), VERSION_TIMEOUT)
                .ok()
                .filter(|result| result.exit == ExitReason::Success)?;
            parse_version(&result.stdout)
        };

        self.version.get_or_init(query_version).as_deref()
    }
}

/// Finds the kustomize version in output such as `v5.5.0`, `Kustomize Version: v5.5.0` or
/// `{Version:kustomize/v4.5.7 …}`.
fn parse_version(text: &str) -> Option<String> {
    static VERSION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?:^|Kustomize Version:|kustomize/)\s*(v[0-9][^\s{}:/]*)")
            .expect("the pattern is constant")
    });
    Some(VERSION.captures(text)?[1].to_owned())
}

pub(super) fn find_in_path(search_path: Option<&OsStr>, name: &str) -> Option<PathBuf> {
    let mut folders = search_path.into_iter().flat_map(env::split_paths);
    let executable = folders.find_map(|folder| find_executable(&folder, name))?;
    // The program runs in another folder. Links are not resolved, because some programs check their
    // own name.
    Some(std::path::absolute(&executable).unwrap_or(executable))
}

fn find_executable(folder: &Path, name: &str) -> Option<PathBuf> {
    let path = folder.join(format!("{name}{}", env::consts::EXE_SUFFIX));
    let metadata = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
    let has_execute_bit = metadata.permissions().mode() & 0o111 != 0;
    has_execute_bit.then_some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_version_that_each_program_prints() {
        let kubectl = "Client Version: v1.32.4\nKustomize Version: v5.5.0\n";
        assert_eq!(parse_version(kubectl).as_deref(), Some("v5.5.0"));
        assert_eq!(parse_version("v5.6.0\n").as_deref(), Some("v5.6.0"));
        let old = "{Version:kustomize/v4.5.7 GitCommit:56d82a8 BuildDate:2022}\n";
        assert_eq!(parse_version(old).as_deref(), Some("v4.5.7"));
        assert_eq!(parse_version("Client Version: v1.32.4\n"), None);
    }

    #[test]
    fn the_description_points_out_unknown_versions() {
        let program = |version: Option<&str>| KustomizeProgram {
            kind: ProgramKind::Kustomize,
            path: PathBuf::new(),
            version: version.map(str::to_owned).into(),
            timeout: Duration::ZERO,
        };

        for (version, expected) in [
            (Some("v5.5.0"), "kustomize v5.5.0"),
            (Some("v5.6.1"), "kustomize v5.6.1"),
            (
                Some("v5.50.0"),
                "kustomize v5.50.0, but leeward knows only the output of 5.5 to 5.8",
            ),
            (
                Some("v3.8.1"),
                "kustomize v3.8.1, but leeward knows only the output of 5.5 to 5.8",
            ),
            (
                None,
                "kustomize of unknown version, but leeward knows only the output of 5.5 to 5.8",
            ),
        ] {
            let is_known = !expected.contains(UNKNOWN_VERSION_NOTE);
            assert_eq!(program(version).describe(), expected);
            assert_eq!(program(version).known_version().is_some(), is_known);
        }
    }

    #[test]
    fn finds_no_program_in_a_missing_folder() {
        assert!(KustomizeProgram::find(Some(OsStr::new("/nonexistent")), Duration::ZERO).is_none());
    }
}
