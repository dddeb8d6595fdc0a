//! The operand of `leeward schema`.

use clap::ValueEnum;

/// The documents that have a JSON Schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaArg {
    /// leeward.yaml
    Config,
    /// What `advance --format json` prints
    Advance,
    /// What `backups --verify --format json` prints
    BackupVerification,
    /// What `diagnose --format json` prints
    Diagnosis,
    /// What `diagnose --format json` prints for several clusters
    DiagnosisList,
    /// What `check --format json` prints
    Readiness,
    /// What `status --format json` prints
    Status,
    /// What `verify --format json` prints for one cluster
    Verdict,
    /// What `verify --format json` prints for several clusters
    VerdictList,
}
