//! Runs the user's `git` program for network access and signing.
//!
//! Network calls never prompt. Git is also kept from running code that a repository could supply:
//! hooks, submodules, a file system monitor, or a `git` in the work tree. Filters never run, because
//! no command checks out or stages files. Other configuration applies, including `.git/config`,
//! because anyone who can write that file can already run programs through any Git command.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::Context as _;
use leeward_core::failure::external;

use super::config::{GitConfig, env_variable};
use super::open::Repository;
use crate::system::process::{ExitReason, ProcessOutput, run_until};

/// The oldest major and minor version that has all the options in use.
const MIN_VERSION: (u32, u32) = (2, 31);
const INSTALL_HINT: &str = "install git 2.31 or newer";
/// The time limit for commands that do not use the network.
pub(super) const LOCAL_TIMEOUT: Duration = Duration::from_secs(20);
const MAX_OUTPUT_BYTES: u64 = 16 * 1024 * 1024;
/// Settings that turn off hooks, submodules, maintenance and other side effects of a command.
const CONFIG_OVERRIDES: [&str; 16] = [
    "core.hooksPath=/dev/null",
    "core.fsmonitor=false",
    "submodule.recurse=false",
    "push.recurseSubmodules=no",
    "push.followTags=false",
    "push.gpgSign=false",
    "push.useForceIfIncludes=false",
    "push.negotiate=false",
    "fetch.recurseSubmodules=no",
    "fetch.prune=false",
    "fetch.pruneTags=false",
    "fetch.writeCommitGraph=false",
    "transfer.bundleURI=false",
    "gc.auto=0",
    "maintenance.auto=false",
    "color.ui=false",
];
/// Variables that would point Git at another repository or make it print credentials.
const REMOVED_VARIABLES: [&str; 7] = [
    "GIT_DIR",
    "GIT_WORK_TREE",
    "GIT_INDEX_FILE",
    "GIT_COMMON_DIR",
    "GIT_PREFIX",
    "GIT_CONFIG",
    "GIT_CURL_VERBOSE",
];

/// The `git` executable, set up for one repository.
pub(super) struct GitProgram {
    path: PathBuf,
    /// The `PATH` of the subprocess.
    search_path: OsString,
    git_dir: PathBuf,
    /// The working directory of the subprocess.
    working_dir: PathBuf,
    /// Additional environment variables.
    variables: Vec<(String, String)>,
    /// The time limit for each command that uses the network.
    pub(super) timeout: Duration,
}

impl GitProgram {
    /// Finds `git` in `PATH` and checks its version. An unrecognized version string is accepted.
    pub(super) fn find(repository: &Repository, timeout: Duration) -> anyhow::Result<Self> {
        let folders = absolute_folders(env_variable("PATH"));
        let executable = folders
            .iter()
            .map(|folder| folder.join(format!("git{}", env::consts::EXE_SUFFIX)))
            .find(|path| path.is_file());
        let Some(path) = executable else {
            return Err(external("program `git` is not in PATH")
                .hint(INSTALL_HINT)
                .into());
        };

        let program = Self {
            path,
            search_path: env::join_paths(&folders).unwrap_or_default(),
            // In git2, `path` is the `.git` directory.
            git_dir: repository.work_tree_handle().path().to_owned(),
            working_dir: repository.folder().to_owned(),
            variables: unattended_variables(&repository.config()?)?,
            timeout,
        };

        program.check_version()?;
        Ok(program)
    }

    fn check_version(&self) -> anyhow::Result<()> {
        /// The first executable that passed. One run opens its remote many times.
        static ACCEPTED: OnceLock<PathBuf> = OnceLock::new();

        if ACCEPTED.get() == Some(&self.path) {
            return Ok(());
        }

        let version_text = self.run_local(&["version"])?;
        if parse_version(&version_text).is_some_and(|version| version < MIN_VERSION) {
            let message = format!("`{}` is too old", version_text.trim());
            return Err(external(message).hint(INSTALL_HINT).into());
        }

        ACCEPTED.get_or_init(|| self.path.clone());
        Ok(())
    }

    /// Adds a configuration value. It may contain a credential, so it is passed in the environment,
    /// not as an argument.
    pub(super) fn set_config(&mut self, key: &str, value: &str) {
        // Git reads `GIT_CONFIG_COUNT` numbered pairs. Append this one after the pairs of earlier
        // calls, or else after those that the user's environment defines.
        let own_count = self
            .variables
            .iter()
            .rfind(|(name, _)| name == "GIT_CONFIG_COUNT");
        let count = own_count
            .map(|(_, value)| value.clone())
            .or_else(|| env_variable("GIT_CONFIG_COUNT"));
        let count = count
            .and_then(|count| count.parse::<u32>().ok())
            .unwrap_or(0);
        self.variables
            .push((format!("GIT_CONFIG_KEY_{count}"), key.to_owned()));
        self.variables
            .push((format!("GIT_CONFIG_VALUE_{count}"), value.to_owned()));
        self.variables
            .push(("GIT_CONFIG_COUNT".to_owned(), (count + 1).to_string()));
    }

    /// Runs a command that does not use the network, and returns its stdout.
    pub(super) fn run_local(&self, args: &[&str]) -> anyhow::Result<String> {
        let result = self.run_without_prompts(args, LOCAL_TIMEOUT, &|| false)?;
        if result.exit == ExitReason::Success {
            return Ok(result.stdout);
        }

        let reason = result
            .stderr
            .lines()
            .next()
            .unwrap_or("it gave no reason")
            .to_owned();

        Err(external(
            reason
                .trim_start_matches("error: ")
                .trim_start_matches("fatal: "),
        ))
        .with_context(|| format!("failed to run `git {}`", args.join(" ")))
    }

    /// Runs a command that uses the network. The caller checks the exit status.
    pub(super) fn run_remote(&self, args: &[&str]) -> anyhow::Result<ProcessOutput> {
        self.run_remote_until(args, &|| false)
    }

    /// Like [`Self::run_remote`], but stops the command once `is_too_large` returns true.
    pub(super) fn run_remote_until(
        &self,
        args: &[&str],
        is_too_large: &dyn Fn() -> bool,
    ) -> anyhow::Result<ProcessOutput> {
        self.run_without_prompts(args, self.timeout, is_too_large)
    }

    fn run_without_prompts(
        &self,
        args: &[&str],
        timeout: Duration,
        is_too_large: &dyn Fn() -> bool,
    ) -> anyhow::Result<ProcessOutput> {
        let _timer = tracing::info_span!("git", args = %args.join(" "));
        let mut command = self.command(args);
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        run_until(command, timeout, MAX_OUTPUT_BYTES, is_too_large)
            .with_context(|| format!("failed to run `{}`", self.path.display()))
    }

    /// Builds a command with the configuration overrides and a cleaned environment. Prompts are
    /// still enabled.
    pub(super) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.path);
        command
            .current_dir(&self.working_dir)
            .arg("--no-pager")
            .arg("--no-replace-objects");
        command.arg(path_option("--git-dir=", &self.git_dir));
        command
            .args(CONFIG_OVERRIDES.iter().flat_map(|setting| ["-c", setting]))
            .args(args);
        let is_trace_variable = |name: &OsString| name.to_string_lossy().starts_with("GIT_TRACE");
        for (name, _) in env::vars_os().filter(|(name, _)| is_trace_variable(name)) {
            command.env_remove(name);
        }
        for name in REMOVED_VARIABLES {
            command.env_remove(name);
        }

        command.env("PATH", &self.search_path);
        command
    }
}

/// Returns the absolute folders in `PATH`. A relative one could resolve to a `git` inside the work
/// tree.
fn absolute_folders(path: Option<String>) -> Vec<PathBuf> {
    env::split_paths(&path.unwrap_or_default())
        .filter(|folder| folder.is_absolute())
        .collect()
}

fn path_option(option: &str, path: &Path) -> OsString {
    let mut argument = OsString::from(option);
    argument.push(path);
    argument
}

/// Returns the variables for running Git unattended. They disable prompts, but keep the user's
/// `GIT_ASKPASS`, `core.askpass` and SSH command.
fn unattended_variables(config: &GitConfig) -> anyhow::Result<Vec<(String, String)>> {
    let mut variables = vec![
        ("GIT_TERMINAL_PROMPT", "0"),
        ("GCM_INTERACTIVE", "never"),
        ("GIT_OPTIONAL_LOCKS", "0"),
        ("GIT_NO_LAZY_FETCH", "1"),
        // Errors are classified by their English text.
        ("LC_ALL", "C"),
        ("LANGUAGE", ""),
    ];

    // An empty value also stops Git from falling back to `SSH_ASKPASS`.
    if env_variable("GIT_ASKPASS").is_none() && config.get_string("core.askpass")?.is_none() {
        variables.push(("GIT_ASKPASS", ""));
    }
    if env_variable("SSH_ASKPASS_REQUIRE").is_none() {
        // Make SSH send its prompts to the program `false`, which fails at once.
        variables.extend([("SSH_ASKPASS_REQUIRE", "force"), ("SSH_ASKPASS", "false")]);
    }

    let has_ssh_command =
        env_variable("GIT_SSH_COMMAND").is_some() || env_variable("GIT_SSH").is_some();
    if !has_ssh_command && config.get_string("core.sshcommand")?.is_none() {
        variables.push(("GIT_SSH_COMMAND", "ssh -oBatchMode=yes"));
    }

    Ok(variables
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect())
}

/// Parses the major and minor version from text such as `git version 2.39.5`.
fn parse_version(text: &str) -> Option<(u32, u32)> {
    let mut parts = text
        .strip_prefix("git version ")?
        .split(|c: char| !c.is_ascii_digit());
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_git_versions() {
        assert_eq!(parse_version("git version 2.39.5\n"), Some((2, 39)));
        assert_eq!(
            parse_version("git version 2.30.1 (Apple Git-130)\n"),
            Some((2, 30))
        );
        assert_eq!(
            parse_version("git version 3.0.rc1.windows.1\n"),
            Some((3, 0))
        );
        assert_eq!(parse_version("jit 1\n"), None);
    }

    #[test]
    fn ignores_relative_folders_in_path() {
        assert_eq!(
            absolute_folders(Some(".:/usr/bin::bin:/bin".to_owned())),
            [Path::new("/usr/bin"), Path::new("/bin")]
        );
        assert!(absolute_folders(None).is_empty());
    }
}
