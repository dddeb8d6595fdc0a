//! `leeward schema` and `leeward man`: print reference material that is generated from the code.

use clap::CommandFactory as _;
use leeward_core::model::config::Config;
use leeward_core::report::{
    AdvanceOutcome, BackupVerificationReport, CheckReport, DiagnosisList, DiagnosisReport,
    StatusReport, VerdictListReport, VerdictReport,
};

use super::CommandOutput;
use crate::cli::{CommandLine, SchemaArg};

pub(super) fn schema(document: SchemaArg) -> anyhow::Result<CommandOutput> {
    let schema = match document {
        SchemaArg::Config => schemars::schema_for!(Config),
        SchemaArg::Advance => schemars::schema_for!(AdvanceOutcome),
        SchemaArg::BackupVerification => schemars::schema_for!(BackupVerificationReport),
        SchemaArg::Diagnosis => schemars::schema_for!(DiagnosisReport),
        SchemaArg::DiagnosisList => schemars::schema_for!(DiagnosisList),
        SchemaArg::Readiness => schemars::schema_for!(CheckReport),
        SchemaArg::Status => schemars::schema_for!(StatusReport),
        SchemaArg::Verdict => schemars::schema_for!(VerdictReport),
        SchemaArg::VerdictList => schemars::schema_for!(VerdictListReport),
    };
    Ok(CommandOutput::success(
        serde_json::to_string_pretty(&schema)? + "\n",
    ))
}

pub(super) fn man() -> anyhow::Result<CommandOutput> {
    let mut page = Vec::new();
    clap_mangen::Man::new(CommandLine::command()).render(&mut page)?;
    Ok(CommandOutput::success(
        String::from_utf8_lossy(&page).into_owned(),
    ))
}
