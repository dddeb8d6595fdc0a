//! Decides whether the backup or the set-up made a Restore fail.
//!
//! The logs can quote rows, as in "Duplicate entry". They only select a fixed text, and nothing but
//! the number of a MySQL error is taken from them.

use std::sync::LazyLock;

use regex::Regex;

use super::DrillObjects;
use super::plan::check_integrity;
use crate::diagnose::{Cause, Evidence, Scanner, Side, diagnose};
use crate::integrity::CheckedBackup;
use crate::model::drill::{DrillFailure, Fault};
use crate::model::live::RequestError;

pub(super) const TAKE_BACKUP: &str = "take a new full backup, and repeat the drill";
pub(super) const GRANT_READ_ACCESS: &str =
    "the drill's key needs `s3:ListBucket` and `s3:GetObject` for the backups and binlogs";
pub(super) const CORRECT_KEY: &str = "correct the Secret in the drill namespace, without quotes around its values; if this server needs another key, name its Secret in `drill.endpointSecrets`";
pub(super) const AFTER_PASSWORD_CHANGE: &str =
    "if a system password was changed after the backup, repeat the drill after the next backup";
/// The hint for a copy that stops responding. The replay of the binlogs can bring back a password
/// of production, with which the probes of the copy's pod fail.
pub(super) const AFTER_LOST_COPY: &str = "if the password of `monitor` or another system user was changed after the backup, repeat the drill after the next backup; otherwise check that the copy's pod stays ready, and that pods in the drill namespace can reach each other";

/// MySQL's `ER_ACCESS_DENIED_ERROR`.
pub(super) const LOGIN_DENIED: u16 = 1045;

/// The state of the drilled backup after its Restore has failed.
#[derive(Debug, Clone)]
pub enum BackupAfterFailure {
    Checked(CheckedBackup),
    /// Its Backup no longer exists.
    Deleted,
    Unread,
}

struct Explanation {
    fault: Fault,
    reason: String,
    remedy: &'static str,
}

impl Explanation {
    fn new(fault: Fault, reason: impl Into<String>, remedy: &'static str) -> Self {
        Self {
            fault,
            reason: reason.into(),
            remedy,
        }
    }
}

/// Adds the cause to `symptom`. `logs` are those of the containers that have failed.
pub fn diagnose_restore(
    mut symptom: DrillFailure,
    objects: &DrillObjects,
    backup: &BackupAfterFailure,
    logs: &[Result<String, RequestError>],
) -> DrillFailure {
    if let BackupAfterFailure::Checked(checked) = backup
        && let Err(failure) = check_integrity(&checked.name, &checked.restorability)
    {
        return failure;
    }

    let comment = objects
        .restore()
        .and_then(|restore| restore["status"]["comments"].as_str());
    let texts: Vec<&str> = logs
        .iter()
        .flatten()
        .map(String::as_str)
        .chain(comment)
        .collect();
    let mysql_error = texts.iter().find_map(|text| find_mysql_error(text));
    let explanation = if matches!(backup, BackupAfterFailure::Deleted) {
        Some(Explanation::new(
            Fault::Setup,
            "the Backup was deleted during the drill",
            "keep each backup for longer than a drill takes",
        ))
    } else if is_out_of_memory(objects) {
        Some(Explanation::new(
            Fault::Setup,
            "a pod ran out of memory",
            "give the copy more memory with `drill.pxc.resources` in leeward.yaml",
        ))
    } else if mysql_error == Some(LOGIN_DENIED) {
        Some(Explanation::new(
            Fault::Setup,
            "the copy refuses its own password",
            AFTER_PASSWORD_CHANGE,
        ))
    } else {
        explain_logs(&texts)
    };

    if let Some(Explanation {
        fault,
        reason,
        remedy,
    }) = explanation
    {
        symptom.fault = fault;
        symptom.message = format!("{}: {reason}", symptom.message);
        symptom.hint = Some(remedy.into());
    } else if let Some(error) = logs.iter().find_map(|log| log.as_ref().err()) {
        symptom.message = format!("{}; a log was not read: {}", symptom.message, error.message);
    }
    if let Some(number) = mysql_error {
        symptom.message = format!("{} (MySQL error {number})", symptom.message);
    }
    symptom
}

fn is_out_of_memory(objects: &DrillObjects) -> bool {
    let pods = objects.drill_pods();
    pods.iter()
        .flat_map(|pod| &pod.containers)
        .filter_map(|container| container.terminated.as_ref())
        .any(|(_, reason)| reason == "OOMKilled")
}

fn find_mysql_error(log: &str) -> Option<u16> {
    static ERROR: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?i)\bERROR (\d{4}) \(\w{5}\)").expect("the pattern is constant")
    });
    ERROR.captures(log)?[1].parse().ok()
}

fn explain_logs(texts: &[&str]) -> Option<Explanation> {
    let scan = |text: &&str| {
        let mut scanner = Scanner::new("restore");
        scanner.feed(text.as_bytes());
        scanner.finish()
    };
    let evidence = Evidence {
        logs: texts.iter().map(scan).collect(),
        ..Evidence::default()
    };
    let suspect = diagnose(&evidence).leading_suspect;

    let mut citations = suspect.citations.iter();
    citations
        .find_map(|citation| explain_signature(&citation.signature))
        .or_else(|| explain_cause(suspect.cause))
}

fn explain_signature(id: &str) -> Option<Explanation> {
    const FIX_OPTIONS: &str = "check that the storage's `containerOptions` decrypt and decompress the backup, and that their Secrets in the drill namespace have the right values";
    let (fault, reason, remedy) = match id {
        "restore-stream" => (
            Fault::Backup,
            "the data is not a valid xbstream",
            TAKE_BACKUP,
        ),
        "restore-gap" => (
            Fault::Backup,
            "the operator has found a gap in the binlogs",
            TAKE_BACKUP,
        ),
        "restore-no-binlogs" => (Fault::Backup, "no binlog continues the backup", TAKE_BACKUP),
        "restore-no-position" => (
            Fault::Backup,
            "the backup has no GTID position",
            TAKE_BACKUP,
        ),
        "replay-conflict" => (
            Fault::Backup,
            "a replayed transaction conflicts with the data",
            TAKE_BACKUP,
        ),
        "restore-series" => (
            Fault::Backup,
            "the cluster's images cannot read the backup's version of MySQL",
            TAKE_BACKUP,
        ),
        "restore-incomplete" => (
            Fault::Unknown,
            "XtraBackup finds no complete backup in the download",
            FIX_OPTIONS,
        ),
        "backup-encryption" => (
            Fault::Unknown,
            "the key does not decrypt the backup",
            FIX_OPTIONS,
        ),
        "replay-packet" => (
            Fault::Setup,
            "a replayed statement is larger than MySQL accepts",
            "set `max_allowed_packet=1G` in the cluster's `pxc.configuration`; a real restore needs it too",
        ),
        _ => return None,
    };
    Some(Explanation::new(fault, reason, remedy))
}

fn explain_cause(cause: Cause) -> Option<Explanation> {
    let (fault, remedy) = match cause {
        Cause::SecretMissing => (Fault::Setup, "create the Secret in the drill namespace"),
        Cause::BufferFull => (
            Fault::Setup,
            "enlarge the cluster's volume, whose size the copy inherits; a real restore needs the space too",
        ),
        Cause::AccessDenied => (Fault::Setup, GRANT_READ_ACCESS),
        _ if cause.is_credential_failure() => (Fault::Setup, CORRECT_KEY),
        _ if cause.side() == Side::Storage => (
            Fault::Unknown,
            "check that the storage works, and that the drill namespace can reach it and has its CA",
        ),
        _ => return None,
    };
    Some(Explanation::new(fault, cause.description(), remedy))
}
