//! The reasons why a drill fails.

use crate::model::drill::{DrillFailure, Fault};
use crate::redact::redact_url_credentials;
use crate::suggestion::Hint;

/// The limit for a stored message. It is short because the results of all clusters share one
/// `ConfigMap`.
const MAX_MESSAGE_CHARS: usize = 700;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DrillCause {
    NoBackup,
    BackupDamaged,
    BinlogsBroken,
    StorageUnreadable,
    Unsupported,
    SecretMissing,
    ObjectRejected,
    NamespaceUnwatched,
    PodNotStarted,
    RestoreFailed,
    TransactionsMissing,
    SqlCheckFailed,
    CheckIncomplete,
    Timeout,
}

impl_as_str! { pub(crate) DrillCause:
    NoBackup "no-backup", BackupDamaged "backup-damaged", BinlogsBroken "binlogs-broken",
    StorageUnreadable "storage-unreadable", Unsupported "unsupported",
    SecretMissing "secret-missing", ObjectRejected "object-rejected",
    NamespaceUnwatched "namespace-unwatched", PodNotStarted "pod-not-started",
    RestoreFailed "restore-failed", TransactionsMissing "transactions-missing",
    SqlCheckFailed "sql-check-failed", CheckIncomplete "check-incomplete", Timeout "timeout"
}

impl DrillCause {
    /// Creates a failure with this cause. `hint` must be advice, not a command, because the failure
    /// is stored and later read on machines with other kubeconfig contexts.
    pub(crate) fn failure(
        self,
        fault: Fault,
        message: impl AsRef<str>,
        hint: impl Into<String>,
    ) -> DrillFailure {
        let mut message = redact_url_credentials(message.as_ref());
        if let Some((index, _)) = message.char_indices().nth(MAX_MESSAGE_CHARS) {
            message.replace_range(index.., "…");
        }
        DrillFailure {
            cause: self.as_str().to_owned(),
            fault,
            message,
            hint: Some(Hint::Advice(hint.into())),
        }
    }
}

impl DrillFailure {
    /// Describes an object that the API server has refused with `reason`.
    pub fn rejected(reason: &str) -> Self {
        DrillCause::ObjectRejected.failure(
            Fault::Setup,
            format!("the API server refused an object of the drill: {reason}"),
            "if a volume has outgrown the generated quota, put its size into Git and deploy the output of `rbac` again; otherwise change the quota or policy",
        )
    }
}

/// Describes a cluster that cannot be drilled unless the team applies `remedy`.
pub(super) fn unsupported(message: impl AsRef<str>, remedy: &str) -> DrillFailure {
    let hint = format!("{remedy}, or add the cluster to `drill.exclude` in leeward.yaml");
    DrillCause::Unsupported.failure(Fault::Setup, message, hint)
}
