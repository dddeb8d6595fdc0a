//! Signs commits with `git commit-tree -S`, so that every signing setup of the user works and
//! leeward never sees a key.

use anyhow::Context as _;
use git2::{Oid, Signature};
use leeward_core::failure::{external, refused};
use leeward_core::redact::FORGE_TOKENS;
use leeward_core::suggestion::{Flag, Hint};

use super::config::GitConfig;
use super::error::git_error;
use super::open::Repository;
use super::program::{GitProgram, LOCAL_TIMEOUT};

/// Whether the commit is signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signing {
    /// Follow the `commit.gpgsign` setting.
    AsConfigured,
    Always,
    Never,
}

impl Signing {
    pub(super) fn is_enabled(self, config: &GitConfig) -> anyhow::Result<bool> {
        match self {
            Self::AsConfigured => config.get_bool("commit.gpgsign"),
            Self::Always => Ok(true),
            Self::Never => Ok(false),
        }
    }
}

impl Repository {
    pub(super) fn write_signed_commit(
        &self,
        tree: Oid,
        parents: &[Oid],
        message: &str,
        author: &Signature<'_>,
        committer: &Signature<'_>,
    ) -> anyhow::Result<Oid> {
        let config = self.config()?;
        let is_set = |key| Ok::<_, anyhow::Error>(config.get_string(key)?.is_some());
        let is_ssh = config.get_string("gpg.format")?.as_deref() == Some("ssh");
        if is_ssh && !is_set("user.signingkey")? && !is_set("gpg.ssh.defaultkeycommand")? {
            let failure = refused("`user.signingkey` is not set");

            // A shell has to expand the `~`.
            let failure = failure.hint(Hint::RepositoryScript(
                "git config user.signingkey ~/.ssh/id_ed25519.pub".to_owned(),
            ));
            return Err(failure).context("failed to sign the commit");
        }

        let tree = tree.to_string();
        let mut command = GitProgram::find(self, LOCAL_TIMEOUT)?.command(&[
            "commit-tree",
            "-S",
            "-m",
            message,
            &tree,
        ]);

        for parent in parents {
            command.args(["-p", &parent.to_string()]);
        }

        for (role, signature) in [("AUTHOR", author), ("COMMITTER", committer)] {
            command.env(
                format!("GIT_{role}_NAME"),
                &*String::from_utf8_lossy(signature.name_bytes()),
            );
            command.env(
                format!("GIT_{role}_EMAIL"),
                &*String::from_utf8_lossy(signature.email_bytes()),
            );
            // Git's raw date format: Unix time and the offset from UTC.
            command.env(
                format!("GIT_{role}_DATE"),
                format!("@{} +0000", signature.when().seconds()),
            );
        }

        // The signing program has no need for forge tokens.
        for name in FORGE_TOKENS {
            command.env_remove(name);
        }

        let _timer = tracing::info_span!("sign the commit");
        let output = command.output().context("failed to run `git`")?;
        if output.status.success() {
            return Ok(
                Oid::from_str(String::from_utf8_lossy(&output.stdout).trim()).map_err(git_error)?,
            );
        }

        let stderr = String::from_utf8_lossy(&output.stderr)
            .lines()
            .collect::<Vec<_>>()
            .join("; ");
        Err(external(stderr).hint(Hint::switch(Flag::NO_SIGN))).context("failed to sign the commit")
    }
}
