//! Streams the relevant pod logs in parallel, and scans them as they arrive.
//!
//! No log is kept in memory. Each log that is missing or incomplete is reported as a gap in the
//! evidence.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::{ContainerInstance, KubeClient, LogRequest};
use leeward_core::diagnose::{
    ContainerLogId, FailedRead, Log, Observed, OperatorLogFilter, PodRole,
};
use leeward_core::model::live::{ErrorReason, RequestError};

use super::super::bundle::BundleWriter;
use super::super::log_sink::LogSink;

/// Only this many of the newest logs are read.
const MAX_LOGS: usize = 60;
/// Only this many lines at the end of each log are read.
const MAX_LINES: u64 = 20_000;
/// Limits the buffer for an unfinished line of the operator's log.
const MAX_LINE_BYTES: usize = 1024 * 1024;

struct LogStream {
    sink: LogSink,
    /// Selects the lines about this cluster from the operator's log, which covers all clusters.
    line_filter: Option<OperatorLogFilter>,
    partial_line: Vec<u8>,
    received_bytes: usize,
}

impl LogStream {
    fn feed(&mut self, block: &[u8]) {
        self.received_bytes += block.len();
        let Some(line_filter) = &self.line_filter else {
            return self.sink.feed(block);
        };

        self.partial_line.extend_from_slice(block);
        while let Some(end) = self.partial_line.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.partial_line.drain(..=end).collect();
            if line_filter.matches(&String::from_utf8_lossy(&line)) {
                self.sink.feed(&line);
            }
        }

        if self.partial_line.len() > MAX_LINE_BYTES {
            self.partial_line.clear();
        }
    }
}

/// Returns the scanned logs and the gaps in them. Fails only if the bundle cannot be written.
pub(super) fn read(
    client: &KubeClient,
    observed: &Observed,
    mut bundle: Option<&mut BundleWriter>,
) -> anyhow::Result<(Vec<Log>, Vec<FailedRead>)> {
    // The list starts with the logs of the oldest backup pods, which matter least.
    let mut origins = observed.logs_to_read();
    let skipped_count = origins.len().saturating_sub(MAX_LOGS);
    origins.drain(..skipped_count);

    let requests: Vec<LogRequest> = origins.iter().map(log_request).collect();
    let mut streams = Vec::new();
    for origin in &origins {
        let name = origin.name();
        let file = bundle
            .as_mut()
            .map(|bundle| bundle.add_log(&name, Some(origin)))
            .transpose()?;
        let sink = LogSink::new(&name, observed.log_context(origin), file);
        let line_filter =
            (origin.role == PodRole::Operator).then(|| OperatorLogFilter::new(observed));

        streams.push(LogStream {
            sink,
            line_filter,
            partial_line: Vec::new(),
            received_bytes: 0,
        });
    }

    let results = client.stream_logs(&requests, &mut |index, block| streams[index].feed(block));

    let mut logs = Vec::new();
    let mut failures = Vec::new();
    for ((origin, stream), result) in origins.iter().zip(streams).zip(results) {
        if let Err(error) = result {
            let part = if stream.received_bytes > 0 {
                "the rest of the log of"
            } else {
                "the log of"
            };
            failures.push(FailedRead {
                label: format!("{part} {}", origin.name()),
                error,
            });
        }

        logs.push(stream.sink.finish()?);
    }

    let mut gaps = merge_by_error(failures);
    if skipped_count > 0 {
        gaps.push(FailedRead {
            label: format!("the logs of {skipped_count} older pods"),
            error: RequestError::new(
                ErrorReason::NotRequested,
                format!("no more than {MAX_LOGS} logs are read"),
            ),
        });
    }

    for log in logs.iter().filter(|log| log.line_count >= MAX_LINES) {
        gaps.push(FailedRead {
            label: format!("the start of the log of {}", log.name),
            error: RequestError::new(
                ErrorReason::NotRequested,
                format!("the last {MAX_LINES} lines of a log are read"),
            ),
        });
    }

    Ok((logs, gaps))
}

/// Requests the end of a container's log.
fn log_request(origin: &ContainerLogId) -> LogRequest {
    LogRequest {
        namespace: origin.namespace.clone(),
        pod: origin.pod.clone(),
        container: origin.container.clone(),
        instance: if origin.is_previous {
            ContainerInstance::Previous
        } else {
            ContainerInstance::Current
        },
        tail_lines: Some(MAX_LINES),
        limit_bytes: usize::MAX,
    }
}

/// Merges the logs that failed with the same error into one entry.
fn merge_by_error(failures: Vec<FailedRead>) -> Vec<FailedRead> {
    let mut groups: BTreeMap<(String, ErrorReason), Vec<FailedRead>> = BTreeMap::new();
    for failure in failures {
        groups
            .entry((failure.error.message.clone(), failure.error.reason))
            .or_default()
            .push(failure);
    }

    let mut merged = Vec::new();
    for mut group in groups.into_values() {
        let mut first = group.remove(0);
        if !group.is_empty() {
            let noun = if group.len() == 1 { "log" } else { "logs" };
            first.label = format!("{}, and {} more {noun}", first.label, group.len());
        }
        merged.push(first);
    }
    merged
}
