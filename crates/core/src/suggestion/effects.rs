//! The side effects of suggested commands. Pipelines use them to decide whether a command needs
//! approval.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Serialize;

use super::command::Program;
use super::{Flag, Subcommand, SuggestedCommand};

/// Something that a command can modify.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Writes {
    /// Files or folders that its flags name.
    Files,
    /// The local Git repository: a branch of leeward, or fetched commits.
    Repository,
    /// A branch of the remote.
    Remote,
    /// A pull request or its comments.
    PullRequest,
    /// Objects in the Kubernetes cluster.
    Cluster,
    /// Objects or access keys in the backup storage.
    Storage,
}

use Writes::{Cluster, Files, PullRequest, Remote, Repository, Storage};

/// Returns the effects that a subcommand has with any flags.
fn unconditional_writes(subcommand: Subcommand) -> &'static [Writes] {
    match subcommand {
        Subcommand::Advance => &[Repository, Remote, PullRequest, Cluster, Storage],
        Subcommand::Demo | Subcommand::Init => &[Files],
        Subcommand::Key => &[Files, Storage],
        Subcommand::Propose => &[Repository],
        Subcommand::Withdraw => &[Repository, Remote, PullRequest],
        Subcommand::Backups
        | Subcommand::Schema
        | Subcommand::Build
        | Subcommand::Check
        | Subcommand::Diagnose
        | Subcommand::Plan
        | Subcommand::Preview
        | Subcommand::Rbac
        | Subcommand::Status
        | Subcommand::Verify => &[],
    }
}

/// The names of flags, each with the effects that it adds.
type WritingFlags = &'static [(&'static str, &'static [Writes])];

const DIAGNOSE_FLAGS: WritingFlags = &[
    (Flag::SAVE.name(), &[Files]),
    (Flag::WRITE_PROBE.name(), &[Storage]),
    (Flag::AS_TARGET.name(), &[Storage]),
];
const CHECK_FLAGS: WritingFlags = &[(Flag::WRITE_PROBE.name(), &[Storage])];
const KEY_FLAGS: WritingFlags = &[(Flag::PR.name(), &[Repository, Remote, PullRequest])];
const PLAN_FLAGS: WritingFlags = &[(Flag::OUT.name(), &[Files])];
const PREVIEW_FLAGS: WritingFlags = &[
    (Flag::COMMENT.name(), &[PullRequest]),
    (Flag::GITHUB_OUTPUT.name(), &[Files]),
    (Flag::GITHUB_STEP_SUMMARY.name(), &[Files]),
    (Flag::DOTENV.name(), &[Files]),
    (Flag::ANNOTATIONS.name(), &[Files]),
];
const PROPOSE_FLAGS: WritingFlags = &[
    (Flag::PUSH.name(), &[Remote]),
    (Flag::PUSH_TO.name(), &[Remote]),
    (Flag::PR.name(), &[Remote, PullRequest]),
    (Flag::GITHUB_OUTPUT.name(), &[Files]),
    (Flag::GITHUB_STEP_SUMMARY.name(), &[Files]),
    (Flag::DOTENV.name(), &[Files]),
    (Flag::ANNOTATIONS.name(), &[Files]),
];
const VERIFY_FLAGS: WritingFlags = &[
    (Flag::VERDICT_OUT.name(), &[Files]),
    (Flag::RESTORE_MANIFEST.name(), &[Files]),
    (Flag::FETCH.name(), &[Repository]),
    (Flag::COMMENT.name(), &[PullRequest]),
    (Flag::RECONCILE.name(), &[Cluster]),
    (Flag::TEST_BACKUP.name(), &[Cluster, Storage]),
    (Flag::GITHUB_OUTPUT.name(), &[Files]),
    (Flag::GITHUB_STEP_SUMMARY.name(), &[Files]),
    (Flag::DOTENV.name(), &[Files]),
    (Flag::ANNOTATIONS.name(), &[Files]),
];
const BACKUPS_FLAGS: WritingFlags = &[(Flag::RESTORE_MANIFEST.name(), &[Files])];

/// Returns the flags that add effects to a subcommand.
pub fn writing_flags(subcommand: Subcommand) -> &'static [(&'static str, &'static [Writes])] {
    match subcommand {
        Subcommand::Diagnose => DIAGNOSE_FLAGS,
        Subcommand::Check => CHECK_FLAGS,
        Subcommand::Key => KEY_FLAGS,
        Subcommand::Plan => PLAN_FLAGS,
        Subcommand::Preview => PREVIEW_FLAGS,
        Subcommand::Propose => PROPOSE_FLAGS,
        Subcommand::Verify => VERIFY_FLAGS,
        Subcommand::Backups => BACKUPS_FLAGS,
        Subcommand::Advance
        | Subcommand::Build
        | Subcommand::Demo
        | Subcommand::Schema
        | Subcommand::Init
        | Subcommand::Rbac
        | Subcommand::Status
        | Subcommand::Withdraw => &[],
    }
}

impl SuggestedCommand {
    /// Returns everything that the command can modify, or `None` if its effects are unknown.
    pub(crate) fn writes(&self) -> Option<BTreeSet<Writes>> {
        let mut writes = match self.input() {
            Some(input) => input.writes()?,
            None => BTreeSet::new(),
        };

        match self.program {
            Program::Leeward(subcommand) => {
                writes.extend(unconditional_writes(subcommand));
                for (flag, effects) in writing_flags(subcommand) {
                    if self.arguments.has_flag(flag) {
                        writes.extend(*effects);
                    }
                }
            }
            Program::Drill => writes.extend([Cluster]),
            Program::Git {
                subcommand: "push", ..
            } => writes.extend([Remote]),
            Program::Git {
                subcommand: "log" | "show",
                ..
            }
            | Program::Kubectl {
                subcommand: "get" | "logs",
            } => {}
            Program::Git { .. } | Program::Kubectl { .. } | Program::Other(_) => return None,
        }

        Some(writes)
    }
}
