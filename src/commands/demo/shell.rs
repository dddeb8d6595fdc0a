//! Runs the `leeward` and `git` commands of the demo.
//!
//! Each is a child process that inherits only `PATH`. It therefore cannot use the user's
//! kubeconfig, tokens, keys, proxy, Git settings or `LEEWARD_*` variables.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use leeward_adapters::system::process::{self, ExitReason};
use leeward_core::failure::external;
use tempfile::TempDir;

const TIMEOUT: Duration = Duration::from_mins(5);
const MAX_OUTPUT_BYTES: u64 = 1024 * 1024;

pub(super) struct Shell {
    leeward: PathBuf,
    home: TempDir,
    pub(super) current_dir: PathBuf,
    variables: BTreeMap<&'static str, OsString>,
}

impl Shell {
    /// Fails if git is not installed.
    #[expect(clippy::disallowed_methods, reason = "the child processes need git")]
    pub(super) fn new(leeward: &Path) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()
            .context("failed to create a temporary folder in $TMPDIR or /tmp")?;
        let variables = BTreeMap::from([
            ("PATH", std::env::var_os("PATH").unwrap_or_default()),
            ("HOME", home.path().into()),
            ("TMPDIR", home.path().into()),
            ("GIT_CONFIG_NOSYSTEM", "1".into()),
        ]);
        let shell = Self {
            leeward: leeward.to_owned(),
            current_dir: home.path().to_owned(),
            home,
            variables,
        };

        shell.run("git version").map_err(|error| {
            external(format!("the demo needs git: {error:#}")).hint("install git")
        })?;
        Ok(shell)
    }

    /// Returns the temporary home folder of the commands.
    pub(super) fn home(&self) -> &Path {
        self.home.path()
    }

    pub(super) fn set_variable(&mut self, name: &'static str, value: impl Into<OsString>) {
        self.variables.insert(name, value.into());
    }

    /// Runs a command line that must succeed, and returns its stdout.
    pub(super) fn run(&self, line: &str) -> anyhow::Result<String> {
        self.run_expecting(line, ExitReason::Success)
    }

    /// Runs a command line that must end in the given way, and returns its stdout.
    pub(super) fn run_expecting(&self, line: &str, expected: ExitReason) -> anyhow::Result<String> {
        let _timer = tracing::info_span!("in the demo's own repository:", %line);
        let context = || format!("failed to run `{line}`");
        let words = shlex::split(line).with_context(context)?;
        let (program, arguments) = words.split_first().with_context(context)?;

        let mut command = if program == "leeward" {
            Command::new(&self.leeward)
        } else {
            Command::new(program)
        };
        command
            .args(arguments)
            .current_dir(&self.current_dir)
            .env_clear()
            .envs(&self.variables);

        let output = process::run(command, TIMEOUT, MAX_OUTPUT_BYTES).with_context(context)?;
        // An exit code of 1 is a result only if it comes without an error.
        let has_error = output.exit != ExitReason::Success && !output.stderr.is_empty();
        anyhow::ensure!(
            output.exit == expected && !has_error,
            "`{line}` had an unexpected result: {}{}",
            output.stdout,
            output.stderr,
        );
        Ok(output.stdout)
    }
}
