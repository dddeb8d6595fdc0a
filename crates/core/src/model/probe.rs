//! The log of a probe, which is a series of test requests to an S3 storage.
//!
//! Some lines imitate the log of an S3 client. The others are the probe's own conclusions and carry
//! a [`ProbeFinding`]. `diagnose --save` stores only the text, so the findings are recovered from
//! it when it is loaded.

use core::net::SocketAddr;
use std::collections::BTreeMap;

use jiff::Timestamp;

use super::finding::{Finding, ids};
use crate::suggestion::Hint;

/// The meaning of a line in which the probe reports its own result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeFinding {
    /// Background, such as the endpoint or the keys used.
    Context,
    /// A test object is, or may be, left in the bucket.
    Leftover,
    /// A short list of the probe's steps.
    Summary,
    /// A remark that is not an error.
    Note,
    /// An S3 server responded.
    Responds,
    /// All requests succeeded. Writing was not tested.
    ReadsWork,
    /// All requests succeeded, including writing, reading and deleting an object.
    WritesWork,
    /// A request got a server error.
    ServerErrors,
    /// A request got no response.
    Unanswered,
    /// The server that responded is not an S3 server.
    NotS3,
    /// The keys came from the user's environment and may differ from those of the storage.
    EnvironmentKeys,
    /// No schedule and no collector uses the storage.
    UnusedStorage,
    /// A setting of the storage cannot be used.
    WrongSetting,
    /// The clock skew is too large for signed requests.
    ClockDiffers,
    /// The requests went through this proxy.
    Proxy,
    /// A request failed or was not sent, and a proxy or a port forward may be the cause.
    ProxyFailed,
}

/// Each entry is (finding, prefix of its line, suffix of its line). When a line is parsed, the
/// first match wins, so the more specific formats come first.
///
/// Do not change the texts: released versions have written them to saved logs.
const LINE_FORMATS: [(ProbeFinding, &str, &str); 17] = [
    (ProbeFinding::Proxy, "probe: through the proxy ", ""),
    (
        ProbeFinding::ProxyFailed,
        "probe: no response through the proxy: ",
        "",
    ),
    (ProbeFinding::Leftover, "probe: cleanup: ", ""),
    (ProbeFinding::Summary, "probe: summary ", ""),
    (ProbeFinding::Note, "probe: to be known: ", ""),
    (ProbeFinding::Responds, "probe: the endpoint answers", ""),
    (
        ProbeFinding::WritesWork,
        "probe: every step was answered as it should be, including the write test",
        "",
    ),
    // Earlier releases wrote this line.
    (
        ProbeFinding::WritesWork,
        "probe: every step was answered as it should be, the marker's too",
        "",
    ),
    (
        ProbeFinding::ReadsWork,
        "probe: every step was answered as it should be",
        "",
    ),
    (
        ProbeFinding::ServerErrors,
        "probe: the server answers with errors",
        "",
    ),
    (
        ProbeFinding::Unanswered,
        "probe: not every question was answered",
        "",
    ),
    (
        ProbeFinding::EnvironmentKeys,
        "probe: keys of the environment",
        "",
    ),
    (
        ProbeFinding::UnusedStorage,
        "probe: nothing depends on this storage",
        "",
    ),
    (ProbeFinding::WrongSetting, "probe: setting ", ""),
    (
        ProbeFinding::NotS3,
        "probe: ",
        ": nothing in the answers is of S3",
    ),
    (
        ProbeFinding::ClockDiffers,
        "clock: ",
        ", which signatures do not bear",
    ),
    (ProbeFinding::Context, "probe: ", ""),
];

impl ProbeFinding {
    pub(crate) fn line_prefix(self) -> &'static str {
        LINE_FORMATS
            .iter()
            .find(|(finding, ..)| *finding == self)
            .map_or("", |(_, prefix, _)| prefix)
    }
}

/// The period in which a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValidityPeriod {
    pub from: Timestamp,
    pub until: Timestamp,
}

/// The log of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProbeLog {
    lines: Vec<String>,
    /// The findings by line number, starting at 1.
    findings: BTreeMap<usize, ProbeFinding>,
    /// The region that the server reported. It is not saved.
    pub region: Option<String>,
    /// The validity of the server's certificate. It is not saved.
    pub certificate: Option<ValidityPeriod>,
    /// The validity of its issuers in the storage's CA bundle. It is not saved.
    pub ca_certificate: Option<ValidityPeriod>,
    /// Whether the host accepted or refused the connection, which shows that this machine has a route
    /// to it. It is not saved.
    pub has_reached_host: bool,
    /// The address that accepted a direct connection. It is not saved.
    pub address: Option<SocketAddr>,
    /// The Service and the context, if the requests went through a port forward. It is not saved.
    pub forward: Option<String>,
    /// How to bypass or correct the proxy, or to allow the forward. It is not saved.
    pub proxy_hint: Option<Hint>,
}

impl ProbeLog {
    /// Appends a line. Control characters become spaces, so quoted input cannot start another line.
    pub fn push_line(&mut self, line: impl Into<String>) {
        self.lines.push(line.into().replace(char::is_control, " "));
    }

    /// Appends the line for a finding, with `detail` between its prefix and suffix.
    pub fn push_finding(&mut self, finding: ProbeFinding, detail: &str) {
        let suffix = LINE_FORMATS
            .iter()
            .find(|(known, ..)| *known == finding)
            .map_or("", |(.., suffix)| suffix);
        self.push_line(format!("{}{detail}{suffix}", finding.line_prefix()));
        self.findings.insert(self.lines.len(), finding);
    }

    #[must_use]
    pub fn followed_by(mut self, other: Self) -> Self {
        let offset = self.lines.len();
        self.findings.extend(
            other
                .findings
                .into_iter()
                .map(|(number, finding)| (number + offset, finding)),
        );
        self.lines.extend(other.lines);
        self.region = other.region.or(self.region);
        self.certificate = other.certificate.or(self.certificate);
        self.ca_certificate = other.ca_certificate.or(self.ca_certificate);
        self.has_reached_host |= other.has_reached_host;
        self.forward = other.forward.or(self.forward);
        self.proxy_hint = other.proxy_hint.or(self.proxy_hint);
        self
    }

    /// Parses the output of [`Self::text`].
    pub fn from_saved_text(text: &str) -> Self {
        let parse_finding = |line: &str| {
            for (finding, prefix, suffix) in LINE_FORMATS {
                if line.starts_with(prefix) && line.ends_with(suffix) {
                    return Some(finding);
                }
            }
            None
        };

        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let findings = (1..)
            .zip(&lines)
            .filter_map(|(number, line)| Some((number, parse_finding(line)?)))
            .collect();
        Self {
            lines,
            findings,
            ..Self::default()
        }
    }

    /// Returns the log in the form in which it is saved.
    pub fn text(&self) -> String {
        self.lines
            .iter()
            .flat_map(|line| [line.as_str(), "\n"])
            .collect()
    }

    /// Returns the lines, each with its finding.
    pub fn lines(&self) -> impl Iterator<Item = (&str, Option<ProbeFinding>)> {
        (1..)
            .zip(&self.lines)
            .map(|(number, line)| (line.as_str(), self.findings.get(&number).copied()))
    }

    pub fn contains(&self, finding: ProbeFinding) -> bool {
        self.findings.values().any(|other| *other == finding)
    }

    /// Returns the URL of the proxy, without its user and password.
    pub fn proxy(&self) -> Option<&str> {
        self.detail(ProbeFinding::Proxy)
    }

    /// Records that a Service has no backend. kube-proxy refuses every connection to such a Service.
    pub fn push_service_outage(&mut self, url: &str, reason: &str) {
        self.push_line(format!(
            "connection: {url}: {reason}, so pods get: connection refused"
        ));
        self.has_reached_host = true;
    }

    /// Describes a failure that a proxy or a port forward may have caused. The message calls the
    /// storage `name`.
    pub(crate) fn describe_proxy_failure(&self, name: &str) -> Option<String> {
        let cause = self.detail(ProbeFinding::ProxyFailed)?;
        Some(match (self.proxy(), &self.forward) {
            (Some(proxy), _) => {
                format!("the proxy {proxy} delivered no response from `{name}`: {cause}")
            }
            (None, Some(service)) => {
                format!(
                    "the port forward to {service} delivered no response from `{name}`: {cause}"
                )
            }
            (None, None) => format!("`{name}` was not probed: {cause}"),
        })
    }

    /// Returns a finding about the proxy, or `None` if the probe of `server` used none.
    pub fn proxy_finding(&self, server: &str) -> Option<Finding> {
        if let Some(message) = self.describe_proxy_failure(server) {
            return Some(
                Finding::warn(ids::PROBE_THROUGH_PROXY, message)
                    .optional_hint(self.proxy_hint.as_ref()),
            );
        }
        let message = format!(
            "`{server}` was probed through the proxy {}, which the pods may not use",
            self.proxy()?
        );
        Some(Finding::note(ids::PROBE_THROUGH_PROXY, message))
    }

    fn detail(&self, finding: ProbeFinding) -> Option<&str> {
        let (line, _) = self.lines().find(|(_, other)| *other == Some(finding))?;
        line.strip_prefix(finding.line_prefix())
    }

    /// Returns whether the server sent any HTTP response.
    pub fn has_response(&self) -> bool {
        let mut findings = self.findings.values();
        findings.any(|finding| matches!(finding, ProbeFinding::Responds | ProbeFinding::NotS3))
    }

    /// Applies `mask` to each line and keeps the findings.
    #[must_use]
    pub fn masked(&self, mask: impl Fn(&str) -> String) -> Self {
        Self {
            lines: self.lines.iter().map(|line| mask(line)).collect(),
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_survive_saving_and_loading() {
        let mut log = ProbeLog::default();
        for (finding, ..) in LINE_FORMATS {
            log.push_finding(finding, "");
        }
        // A prefix in the middle of a line is not a finding.
        log.push_line("list with the key: 200 probe: the endpoint answers");
        assert_eq!(ProbeLog::from_saved_text(&log.text()), log);
        let (_, last_finding) = log.lines().last().unwrap();
        assert_eq!(last_finding, None);
    }
}
