//! Builds the Job that checks the restored data, and reads its verdict.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::copy::pick;
use super::diagnosis::{AFTER_LOST_COPY, AFTER_PASSWORD_CHANGE, LOGIN_DENIED, TAKE_BACKUP};
use super::objects::{
    INSTANCE_LABEL, OPERATOR_JOBS, REPLAY_JOB, STATEFUL_SET, dependent_metadata, is_owned_by,
};
use super::{DrillCause, DrillObjects, Expectation};
use crate::model::drill::{DrillFailure, Fault, NAME, ProvenRestore};
use crate::model::drill_settings::SqlCheck;
use crate::model::observed::Meta;

const SCRIPT: &str = include_str!("check.sh");

/// The annotation of the Job that lists the names of its SQL checks, separated by commas. The Job
/// stores them because `leeward.yaml` can change while it runs.
const CHECKS_ANNOTATION: &str = "leeward/drill-checks";

pub fn build_check_job(copy: &Value, expectation: &Expectation, checks: &[&SqlCheck]) -> Value {
    // Kubernetes expands `$(NAME)` in a value, unless the `$` is doubled.
    let variable =
        |name: &str, value: &str| json!({"name": name, "value": value.replace('$', "$$")});
    let password = json!({"secretKeyRef": {"name": format!("{NAME}-secrets"), "key": "root"}});
    let mut environment = vec![
        variable("MYSQL_HOST", STATEFUL_SET),
        json!({"name": "MYSQL_PWD", "valueFrom": password}),
        variable("VERDICT_FILE", "/dev/termination-log"),
        variable("EXPECTED_GTIDS", &expectation.gtids),
        variable("QUERY_COUNT", &checks.len().to_string()),
    ];
    for (index, check) in checks.iter().enumerate() {
        environment.push(variable(&format!("QUERY_{index}"), &check.query));
    }

    let pxc = &copy["spec"]["pxc"];
    let mut container = pick(pxc, &["image", "imagePullPolicy"]);
    container["name"] = json!("check");
    container["command"] = json!(["bash", "-c", SCRIPT]);
    container["env"] = json!(environment);
    container["resources"] = json!({
        "requests": {"cpu": "50m", "memory": "64Mi"},
        "limits": {"cpu": "1", "memory": "256Mi"},
    });
    if let Some(context) = pxc.get("containerSecurityContext") {
        container["securityContext"] = context.clone();
    }

    let mut pod = pick(
        pxc,
        &[
            "imagePullSecrets",
            "nodeSelector",
            "tolerations",
            "runtimeClassName",
        ],
    );
    pod["restartPolicy"] = json!("Never");
    pod["automountServiceAccountToken"] = json!(false);
    pod["containers"] = json!([container]);
    if let Some(context) = pxc.get("podSecurityContext") {
        pod["securityContext"] = context.clone();
    }

    let names: Vec<&str> = checks.iter().map(|check| check.name.as_str()).collect();
    let mut metadata = dependent_metadata(copy);
    metadata["annotations"][CHECKS_ANNOTATION] = json!(names.join(","));
    json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": metadata,
        "spec": {
            // The script succeeds with any verdict, so only an interrupted pod is repeated.
            "backoffLimit": 2,
            "template": {"metadata": {"labels": {INSTANCE_LABEL: NAME}}, "spec": pod},
        },
    })
}

/// Returns the result of a drill whose check `job` has finished. Only a complete verdict passes.
pub(super) fn judge_check(
    objects: &DrillObjects,
    restore: &Value,
    job: &Value,
    expectation: &Expectation,
) -> Result<ProvenRestore, DrillFailure> {
    let mut lines = find_verdict(objects, job).unwrap_or_default().lines();
    let first_line = lines.next().unwrap_or_default();
    match first_line.strip_prefix("missing:") {
        Some("") => {}
        Some(gtids) => return Err(report_missing(objects, restore, expectation, gtids)),
        None => return Err(report_incomplete(error_number(first_line))),
    }

    let names = job["metadata"]["annotations"][CHECKS_ANNOTATION].as_str();
    let names: Vec<&str> = names.unwrap_or_default().split_terminator(',').collect();
    let results: Vec<&str> = lines.collect();
    if results.len() != names.len() {
        return Err(report_incomplete(None));
    }
    judge_queries(&names, &results)?;

    let (started_at, restored_at) =
        restore_period(objects, restore, job).ok_or_else(|| report_incomplete(None))?;
    Ok(ProvenRestore {
        backup: expectation.backup.clone(),
        storage: expectation.storage.clone(),
        restored_at,
        restored_until: expectation.until,
        duration_seconds: restored_at.duration_since(started_at).as_secs(),
        sql_checks: names.len(),
        limitations: expectation.limitations.clone(),
    })
}

fn find_verdict<'a>(objects: &'a DrillObjects, job: &Value) -> Option<&'a str> {
    let termination = objects
        .pods
        .iter()
        .filter(|pod| is_owned_by(pod, job))
        .map(|pod| &pod["status"]["containerStatuses"][0]["state"]["terminated"])
        .find(|termination| termination["exitCode"] == 0)?;
    termination["message"].as_str()
}

/// Returns when the Restore started and ended. Its `status.completed` can stay empty, so the end is
/// when the operator's last Job completed, or else when `check_job` was created.
fn restore_period(
    objects: &DrillObjects,
    restore: &Value,
    check_job: &Value,
) -> Option<(Timestamp, Timestamp)> {
    let end_of = |name| objects.completion_time(name);
    let end = OPERATOR_JOBS.into_iter().filter_map(end_of).max();
    Meta::from_object(restore)
        .created_at
        .zip(end.or(Meta::from_object(check_job).created_at))
}

fn error_number(line: &str) -> Option<u16> {
    line.strip_prefix("error ")?.parse().ok()
}

fn report_missing(
    objects: &DrillObjects,
    restore: &Value,
    expectation: &Expectation,
    gtids: &str,
) -> DrillFailure {
    let prefix = format!(
        "the Restore of backup `{}` says `Succeeded`, but",
        expectation.backup
    );
    if restore["spec"]["pitr"].is_object() && objects.job(REPLAY_JOB).is_none() {
        return DrillCause::TransactionsMissing.failure(
            Fault::Setup,
            format!("{prefix} the operator skipped the replay, so the copy lacks the transactions {gtids}"),
            "use an operator of the cluster's `crVersion`; a real restore may skip the replay too",
        );
    }
    DrillCause::TransactionsMissing.failure(
        Fault::Backup,
        format!("{prefix} the copy lacks the transactions {gtids}"),
        TAKE_BACKUP,
    )
}

fn report_incomplete(mysql_error: Option<u16>) -> DrillFailure {
    let message = match mysql_error {
        Some(number) => format!("the check could not query the copy (MySQL error {number})"),
        None => "the check ended without a verdict".to_owned(),
    };
    let (fault, hint) = match mysql_error {
        Some(LOGIN_DENIED) => (Fault::Setup, AFTER_PASSWORD_CHANGE),
        Some(_) => (Fault::Unknown, AFTER_LOST_COPY),
        None => (
            Fault::Setup,
            "make sure that nothing evicts or deletes pods in the drill namespace",
        ),
    };
    DrillCause::CheckIncomplete.failure(fault, message, hint)
}

fn judge_queries(names: &[&str], results: &[&str]) -> Result<(), DrillFailure> {
    let mut faults = Vec::new();
    let mut messages = Vec::new();
    for (name, result) in names.iter().zip(results) {
        let (fault, problem) = match (*result, error_number(result)) {
            ("passed", _) => continue,
            ("false", _) => (Fault::Backup, "is false on the restored data".to_owned()),
            (_, Some(number)) => {
                let (fault, problem) = explain_query_error(number);
                (fault, format!("{problem} (MySQL error {number})"))
            }
            (_, None) => (Fault::Setup, "returns neither 1 nor 0".to_owned()),
        };
        faults.push(fault);
        messages.push(format!("SQL check `{name}` {problem}"));
    }

    let worst = [Fault::Backup, Fault::Unknown, Fault::Setup]
        .into_iter()
        .find(|fault| faults.contains(fault));
    let (fault, hint) = match worst {
        None => return Ok(()),
        Some(Fault::Setup) => (
            Fault::Setup,
            "correct `drill.sql` in leeward.yaml: a query names its database, and returns the single value 1",
        ),
        Some(fault) => (
            fault,
            "if the query returns 1 in production, take a new full backup; otherwise correct the data or `drill.sql`",
        ),
    };
    Err(DrillCause::SqlCheckFailed.failure(fault, messages.join("; "), hint))
}

fn explain_query_error(number: u16) -> (Fault, &'static str) {
    match number {
        1046 => (Fault::Setup, "names a table without its database"),
        1064 => (Fault::Setup, "has a syntax error"),
        1792 => (Fault::Setup, "tries to write"),
        1049 => (Fault::Unknown, "names a database that the copy lacks"),
        1054 => (Fault::Unknown, "names a column that the copy lacks"),
        1146 => (Fault::Unknown, "names a table that the copy lacks"),
        _ => (Fault::Unknown, "fails"),
    }
}
