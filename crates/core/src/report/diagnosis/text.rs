//! The text output of `leeward diagnose`: the cause, its evidence, the data at risk and the remedy.
//!
//! A probe is a series of test requests from this machine. Its results have the label `from here`.

use super::{DiagnosisReport, FailedReadReport, SiteReport, SuspectReport, TargetVerdict};
use crate::diagnose::{Cause, ProbeSummary, Remedy, TrackRecord, WorkedBefore, is_probe};
use crate::redact::{Resolved, redact_quoted};
use crate::report::StyledText;
use crate::report::clock::{self, ClockReport, format_time};
use crate::report::finding::WHOLE_RUN;
use crate::report::phrases::{abbreviate_list, pluralize, quote_names};
use crate::report::user_steps::write_alternative;
use crate::report::writer::{INDENT, TextWriter, WARNING};

pub(super) fn render(report: &DiagnosisReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    // Data that is about to be lost comes first.
    if let Some(site) = (report.site.as_ref()).filter(|site| !site.being_deleted.is_empty()) {
        write_pending_deletions(&mut writer, site);
    }
    write_cause_and_remedy(&mut writer, report, with_details);
    writer.next_commands(&report.next);
    write_alternative(&mut writer, report.remedy, report.next.as_ref());
    writer.finish()
}

pub(super) fn write_cause_and_remedy(
    writer: &mut TextWriter,
    report: &DiagnosisReport,
    with_details: bool,
) {
    let leading = &report.leading_suspect;
    // The state of the live cluster's objects, if they were read.
    let site = report.site.as_ref();

    writer.sentence(&headline(leading));
    writer.rows("job", describe_unknown_job(report));
    // For this cause nothing fails, and the risk clock names the damage or the gap.
    if leading.cause != Cause::NotRestorable {
        let has_failures = site.is_some_and(|site| site.failure_period.is_some());
        let label = if has_failures { "since" } else { "backups" };
        writer.rows(label, site.and_then(describe_failure_start));
        writer.rows("where", describe_location(report));
        writer.rows(
            "evidence",
            evidence_lines(leading, if with_details { usize::MAX } else { 1 }),
        );
    }
    writer.rows("ruled out", &report.ruled_out);
    writer.rows(
        "history",
        report.worked_before.as_ref().and_then(describe_history),
    );
    writer.rows(
        "target",
        report
            .target
            .as_ref()
            .map(|target| describe_target(target, leading.cause)),
    );
    writer.rows(
        "but",
        report.contradiction.iter().map(|found| &found.explanation),
    );

    for failure in &report.other_failures {
        writer.rows(
            "elsewhere",
            [format!("storage {}:", quote_names(&failure.storages))],
        );
        writer.rows("elsewhere", describe_other_cause(&failure.suspect));
    }

    if with_details {
        write_details(writer, report);
    } else {
        // A skipped or unclear probe is often the reason why there is no cause. A proxy is always
        // shown, because the pods may not use it.
        let shown_probes = report.probes.iter().filter(|probe| {
            leading.cause == Cause::CannotTell || probe.proxy.is_some() || probe.proxy_failed
        });
        writer.rows("from here", shown_probes.map(describe_probe));

        // No finding is attributed to a particular cluster or object here.
        let subject_count = 0;
        writer.important_findings(
            subject_count,
            site.iter()
                .flat_map(|site| &site.findings)
                .map(|finding| (WHOLE_RUN, finding.clone())),
        );

        clock::write_summary(writer, &relevant_clocks(report));
    }

    write_leftovers(writer, &report.probes);
    write_read_errors(writer, site.map_or(&[], |site| &site.failed_reads));
    writer.rows(
        "unchecked",
        report
            .worked_before
            .iter()
            .filter_map(|record| record.unchecked.as_ref()),
    );
    writer.rows("to do", [describe_remedy(report)]);
    if !with_details {
        write_omitted_counts(writer, report);
    }
}

/// Returns the risk clocks. Each backup of a healthy cluster postpones the deadline, so it is left
/// out unless it has passed.
fn relevant_clocks(report: &DiagnosisReport) -> Vec<ClockReport> {
    let mut clocks = report.clock.clone();
    if report.remedy == Remedy::Nothing {
        for entry in &mut clocks {
            entry.clock.act_before.take_if(|deadline| !deadline.is_past);
        }
    }
    clocks
}

/// Describes the storage's track record, unless nothing is known about it.
fn describe_history(record: &WorkedBefore) -> Option<&str> {
    let is_informative = record.answer != TrackRecord::Unknown
        || record.commit.is_some()
        || record.unchanged_since.is_some();
    is_informative.then_some(&record.reason)
}

/// Returns the advice, led by the name of the remedy unless that depends on an open question.
pub(super) fn describe_remedy(report: &DiagnosisReport) -> String {
    let is_open = (report.worked_before.iter()).any(|record| record.answer == TrackRecord::Unknown);
    if is_open && matches!(report.remedy, Remedy::Failover | Remedy::Buffer) {
        report.advice.clone()
    } else if report.remedy == Remedy::Nothing {
        format!("nothing; {}", report.advice)
    } else {
        format!("{}: {}", report.remedy.as_str(), report.advice)
    }
}

/// Warns about the test objects that the probes could not remove.
pub(super) fn write_leftovers(writer: &mut TextWriter, probes: &[ProbeSummary]) {
    for probe in probes {
        for message in &probe.leftover_warnings {
            let warning = match &probe.storage {
                Some(name) => format!("`{name}`: {message}"),
                None => message.clone(),
            };
            writer.repeat_label();
            writer.rows(WARNING, [warning]);
        }
    }
}

/// Writes how many other causes and notes only `--details` shows.
fn write_omitted_counts(writer: &mut TextWriter, report: &DiagnosisReport) {
    let mut counts = Vec::new();
    if !report.other_suspects.is_empty() {
        counts.push(pluralize(
            report.other_suspects.len(),
            "other cause",
            "other causes",
        ));
    }
    if !report.notes.is_empty() {
        counts.push(pluralize(report.notes.len(), "note", "notes"));
    }
    if !counts.is_empty() {
        writer.unwrapped_rows("more", [format!("{}: --details", counts.join(", "))]);
    }
}

/// Writes the other possible causes, every finding, and the sources that were read.
fn write_details(writer: &mut TextWriter, report: &DiagnosisReport) {
    let site = report.site.as_ref();
    let deleting = site.iter().flat_map(|site| &site.being_deleted);
    writer.unwrapped_rows(
        "deleted",
        deleting.map(|deleting| format!("{}: {}", deleting.name, deleting.destination)),
    );
    writer.rows("from here", report.probes.iter().map(describe_probe));
    writer.rows(
        "also",
        report.other_suspects.iter().flat_map(describe_other_cause),
    );
    writer.rows(
        "over",
        report
            .resolved_suspects
            .iter()
            .flat_map(describe_other_cause),
    );
    writer.rows("not", site.iter().flat_map(|site| &site.ruled_out));
    writer.rows("note", &report.notes);
    writer.findings(site.iter().flat_map(|site| site.findings.clone()));
    for clock in &relevant_clocks(report) {
        let name = (report.clock.len() > 1).then(|| format!("{}:", clock.cluster));
        writer.rows("clock", name.into_iter().chain(clock::detail_lines(clock)));
    }

    writer.rows(
        "read",
        site.map(|site| format!("objects of {}: {}", site.cluster, site.objects_summary)),
    );
    let logs = report.logs_read.iter().map(|log| {
        format!(
            "{}, {}",
            log.name,
            pluralize(log.line_count, "line", "lines")
        )
    });

    writer.rows(
        "read",
        Some(abbreviate_list(&logs.collect::<Vec<_>>())).filter(|logs| !logs.is_empty()),
    );
}

/// Warns about Backups that are being deleted, with the commands that keep their data.
pub(super) fn write_pending_deletions(writer: &mut TextWriter, site: &SiteReport) {
    let mut storages: Vec<String> = site
        .being_deleted
        .iter()
        .map(|deleting| deleting.storage.clone())
        .collect();
    storages.sort();
    storages.dedup();
    writer.sentence(&format!(
        "{} being deleted on storage {}. The data is lost when the storage answers again. To keep the data, run this first:",
        pluralize(site.being_deleted.len(), "Backup is", "Backups are"),
        quote_names(&storages)
    ));

    site.keep_data_commands
        .iter()
        .for_each(|command| writer.line(&format!("  {command}")));
}

/// Returns a cause in one sentence.
fn headline(suspect: &SuspectReport) -> String {
    let job = suspect
        .job
        .map_or_default(|job| format!(" in the {}", job.as_str()));
    let sentence = format!(
        "{}{job}: {}",
        suspect.cause.name(),
        suspect.cause_description
    );
    // An unknown cause has no confidence.
    if suspect.cause == Cause::CannotTell {
        sentence
    } else {
        format!("{sentence} ({})", suspect.confidence.as_str())
    }
}

/// Says that the log does not show which job fails. Returns `None` if the job is known, because the
/// headline names it, or if the evidence is only from a probe, which belongs to no job.
fn describe_unknown_job(report: &DiagnosisReport) -> Option<&'static str> {
    let leading = &report.leading_suspect;
    let is_from_log = report.site.is_none()
        && leading
            .evidence
            .iter()
            .any(|citation| !is_probe(&citation.source));
    (is_from_log && leading.job.is_none() && leading.cause != Cause::Healthy)
        .then_some("not shown by the text")
}

fn describe_target(target: &TargetVerdict, cause: Cause) -> String {
    if target.works {
        format!(
            "backups can move here; write `region: {}` into the storage",
            target.region
        )
    } else if cause == Cause::CannotTell {
        "not tested, so backups may or may not work here".to_owned()
    } else {
        "backups cannot move here".to_owned()
    }
}

/// Describes when backups began to fail, and the last successful one.
fn describe_failure_start(site: &SiteReport) -> Option<String> {
    let last_success = site.last_good_backup.as_ref().map(|last_success| {
        let origin = last_success
            .schedule
            .as_deref()
            .filter(|schedule| !schedule.is_empty())
            .unwrap_or(&last_success.name);
        format!(
            "last good backup {} ({origin})",
            format_time(last_success.completed_at)
        )
    });

    let Some(period) = &site.failure_period else {
        return last_success.map(|last_success| format!("none is failing; {last_success}"));
    };

    let counts = [
        (period.failed_count, "backup failed", "backups failed"),
        (
            period.stuck_count,
            "backup does not finish",
            "backups do not finish",
        ),
        (
            period.missed_count as usize,
            "run did not start",
            "runs did not start",
        ),
    ];

    let counts = counts
        .into_iter()
        .filter(|(count, ..)| *count > 0)
        .map(|(count, singular, plural)| pluralize(count, singular, plural));
    let counts = counts.collect::<Vec<_>>().join(", ");
    Some(format!(
        "{}: {counts}; {}",
        format_time(period.started_at),
        last_success.unwrap_or_else(|| "no good backup there".to_owned())
    ))
}

/// Describes the failing storages, their endpoint and the S3 operations.
fn describe_location(report: &DiagnosisReport) -> Option<String> {
    let site = report
        .site
        .as_ref()
        .filter(|site| !site.storages.is_empty());
    let configured_endpoint = site.and_then(|site| site.endpoint.as_ref());
    // Mention the endpoint from the logs only if it differs from the configured one.
    let other_endpoint = report
        .leading_suspect
        .endpoint
        .iter()
        .filter(|endpoint| Some(*endpoint) != configured_endpoint);
    let from_logs = other_endpoint
        .map(|endpoint| redact_quoted(endpoint))
        .chain(report.leading_suspect.operations.iter().cloned())
        .collect::<Vec<_>>()
        .join(", ");
    let Some(site) = site else {
        return Some(from_logs).filter(|from_logs| !from_logs.is_empty());
    };

    let endpoint =
        configured_endpoint.map_or_default(|endpoint| format!(": {}", Resolved::new(endpoint)));
    let log_details = if from_logs.is_empty() {
        String::new()
    } else {
        format!(" ({from_logs})")
    };

    Some(format!(
        "storage {}{endpoint}{log_details}",
        quote_names(&site.storages)
    ))
}

/// Returns up to `limit` matched lines and any last lines of the log, each preceded by its position.
fn evidence_lines(suspect: &SuspectReport, limit: usize) -> Vec<String> {
    let (last_lines, matched): (Vec<_>, Vec<_>) = suspect
        .evidence
        .iter()
        .partition(|citation| citation.is_last_line());
    let cited: Vec<_> = matched.into_iter().take(limit).chain(last_lines).collect();
    let mut lines: Vec<String> = cited
        .iter()
        .flat_map(|citation| {
            [
                citation.position(),
                format!("  {}", citation.text.replace('\t', " ")),
            ]
        })
        .collect();

    let omitted_count = suspect.line_count.saturating_sub(cited.len() as u64);
    lines.extend(
        (omitted_count > 0)
            .then(|| format!("and {} more", pluralize(omitted_count, "line", "lines"))),
    );
    lines
}

/// Describes a secondary cause, with one line of evidence.
fn describe_other_cause(suspect: &SuspectReport) -> Vec<String> {
    let evidence = evidence_lines(suspect, 1)
        .into_iter()
        .map(|line| format!("  {line}"));
    std::iter::once(headline(suspect)).chain(evidence).collect()
}

fn describe_probe(probe: &ProbeSummary) -> String {
    let name = probe
        .storage
        .as_ref()
        .map_or_default(|name| format!("`{name}`: "));
    let verdict = match probe.cause {
        Cause::Healthy => "nothing wrong",
        Cause::CannotTell if probe.has_errors || probe.proxy_failed => "not clear",
        // The summary of a skipped probe already says that it was skipped, and why.
        Cause::CannotTell if !probe.server_responded && !probe.summary.is_empty() => {
            return format!("{name}{}", probe.summary);
        }
        Cause::CannotTell if !probe.server_responded => "not asked",
        Cause::CannotTell => "no error in the tested steps",
        cause => cause.name(),
    };

    match probe.summary.as_str() {
        "" => format!("{name}{verdict}"),
        summary => format!("{name}{verdict}: {summary}"),
    }
}

/// Writes the reads that failed. Consecutive reads with the same error share a line.
fn write_read_errors(writer: &mut TextWriter, errors: &[FailedReadReport]) {
    for group in errors.chunk_by(|left, right| left.message == right.message) {
        let sources: Vec<&str> = group.iter().map(|read| read.description.as_str()).collect();
        writer.rows(
            "unchecked",
            [format!("{}: {}", sources.join(", "), group[0].message)],
        );
        writer.hint(INDENT + 2, group[0].hint.as_ref());
    }
}
