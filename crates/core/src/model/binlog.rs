//! How long the database keeps its binlogs, as far as the custom resource says it: `spec.pxc.configuration` and the
//! version in `spec.pxc.image`. Must never guess a setting that stands elsewhere: a default is told as a default.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The default of `MySQL` 8.0 and newer: 30 days.
const DEFAULT_SECONDS: u64 = 2_592_000;
/// The seconds of a day.
const DAY: u64 = 86_400;
/// The groups of an options file that the server reads; versions follow as `mysqld-8.0`.
const GROUPS: [&str; 2] = ["mysqld", "server"];
/// The options that keep binlogs, whatever their expiry.
const NEVER: [&str; 2] = ["skip_binlog_expire_logs_auto_purge", "disable_binlog_expire_logs_auto_purge"];

/// How long binlogs are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BinlogExpiry {
    /// After how many seconds a binlog may be purged; `None`: never by age.
    pub seconds: Option<u64>,
    /// Where that is known from.
    pub from: ExpiryFrom,
}

/// Where the expiry of binlogs is known from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExpiryFrom {
    /// A person, who asked the server.
    Told,
    /// `spec.pxc.configuration`.
    Configuration,
    /// Nobody set it: what `MySQL` 8 does then.
    Default8,
    /// Nobody set it: what `MySQL` 5.7 does then.
    Default57,
}

impl BinlogExpiry {
    /// Returns what a person was told by the server.
    pub fn told(seconds: u64) -> Self {
        Self { seconds: Some(seconds).filter(|seconds| *seconds > 0), from: ExpiryFrom::Told }
    }

    /// Returns after how many days nodes purge binlogs, if that is less than the default of `MySQL` 8.
    pub fn short_days(&self) -> Option<u64> {
        self.seconds.filter(|seconds| *seconds < DEFAULT_SECONDS).map(|seconds| seconds / DAY)
    }

    /// Reads it from a `PerconaXtraDBCluster`.
    pub fn read(object: &Value) -> Self {
        let pxc = &object["spec"]["pxc"];
        let options = options(pxc["configuration"].as_str().unwrap_or_default());
        let is_57 = is_57(pxc["image"].as_str().unwrap_or_default());
        let number = |name: &str| options.get(name).and_then(|value| number(value));
        let is_kept = options.get("binlog_expire_logs_auto_purge").is_some_and(|value| is_off(value))
            || NEVER.iter().any(|name| options.contains_key(*name));
        let told = |seconds: u64| Self {
            seconds: Some(seconds).filter(|seconds| *seconds > 0 && !is_kept),
            from: ExpiryFrom::Configuration,
        };
        let days = number("expire_logs_days").map(|days| days.saturating_mul(DAY));
        match (number("binlog_expire_logs_seconds").filter(|_| !is_57), days) {
            // Of two that are set the one above 0 counts, seconds before days; 5.7 knows days alone.
            (Some(0), Some(days)) => told(days),
            (Some(seconds), _) => told(seconds),
            (None, Some(days)) if days > 0 || is_57 => told(days),
            _ if is_kept => Self { seconds: None, from: ExpiryFrom::Configuration },
            _ if is_57 => Self { seconds: None, from: ExpiryFrom::Default57 },
            _ => Self { seconds: Some(DEFAULT_SECONDS), from: ExpiryFrom::Default8 },
        }
    }
}

/// Returns whether an image is of `MySQL` 5.7, which counts the expiry in days.
pub(super) fn is_57(image: &str) -> bool {
    let name = image.split('@').next().unwrap_or_default();
    let tag = name.rsplit_once(':').map(|(_, tag)| tag).filter(|tag| !tag.contains('/'));
    tag.is_some_and(|tag| {
        tag.split(|c: char| !c.is_ascii_digit() && c != '.').any(|part| part == "5.7" || part.starts_with("5.7."))
    })
}

/// Reads the options of the server; of one that stands twice the later counts.
fn options(text: &str) -> BTreeMap<String, &str> {
    let mut options = BTreeMap::new();
    let mut is_server = false;
    for line in text.lines().map(str::trim) {
        if let Some(group) = line.strip_prefix('[').and_then(|rest| rest.split(']').next()) {
            is_server = GROUPS.iter().any(|name| group == *name || group.starts_with("mysqld-"));
            continue;
        }
        if !is_server || line.starts_with(['#', ';', '!']) {
            continue;
        }
        let (name, value) = line.split_once('=').unwrap_or((line, ""));
        let name = name.trim().replace('-', "_");
        options.insert(name.strip_prefix("loose_").unwrap_or(&name).to_owned(), plain(value));
    }
    options
}

/// Returns a value without its comment and quotes.
fn plain(value: &str) -> &str {
    let value = value.split(" #").next().unwrap_or_default().trim();
    let quoted = ['"', '\''].iter().find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
    quoted.unwrap_or(value)
}

/// Returns a number, which may end in `K`, `M` or `G`.
fn number(value: &str) -> Option<u64> {
    let (digits, factor) = match value.chars().last()?.to_ascii_uppercase() {
        'K' => (&value[..value.len() - 1], 1 << 10),
        'M' => (&value[..value.len() - 1], 1 << 20),
        'G' => (&value[..value.len() - 1], 1 << 30),
        _ => (value, 1),
    };
    digits.parse::<u64>().ok()?.checked_mul(factor)
}

/// Returns whether a switch is off.
fn is_off(value: &str) -> bool {
    matches!(value.to_ascii_uppercase().as_str(), "OFF" | "0" | "FALSE")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the expiry of a cluster of 8.0 with a configuration.
    fn of(configuration: &str) -> (Option<u64>, ExpiryFrom) {
        let image = "percona/percona-xtradb-cluster:8.0.42-33.1";
        let object = json!({"spec": {"pxc": {"image": image, "configuration": configuration}}});
        let BinlogExpiry { seconds, from } = BinlogExpiry::read(&object);
        (seconds, from)
    }

    #[test]
    fn reads_the_options_of_the_server_alone_and_the_last_of_each() {
        let told = |seconds| (Some(seconds), ExpiryFrom::Configuration);
        assert_eq!(of("[mysqld]\nbinlog_expire_logs_seconds=604800\n"), told(604_800));
        assert_eq!(of("[mysqld]\n binlog-expire-logs-seconds = \"1K\" # short\n"), told(1024));
        assert_eq!(of("[mysqld-8.0]\nloose-binlog_expire_logs_seconds = 5\nbinlog_expire_logs_seconds=7"), told(7));
        assert_eq!(of("[mysqld]\nexpire_logs_days=3\n"), told(259_200));
        assert_eq!(of("[mysqld]\nexpire_logs_days=3\nbinlog_expire_logs_seconds=60"), told(60));
        assert_eq!(of("[mysqld]\nexpire_logs_days=3\nbinlog_expire_logs_seconds=0"), told(259_200));
        let unset = (Some(2_592_000), ExpiryFrom::Default8);
        assert_eq!(of("[client]\nbinlog_expire_logs_seconds=5\n[mysqld]\n#binlog_expire_logs_seconds=6"), unset);
        assert_eq!(of("binlog_expire_logs_seconds=5"), unset);
        assert_eq!(of("[mysqld]\nbinlog_expire_logs_seconds=soon\nexpire_logs_days=0"), unset);
        assert_eq!(BinlogExpiry::read(&json!({})), BinlogExpiry { seconds: unset.0, from: unset.1 });
    }

    #[test]
    fn knows_when_binlogs_are_never_purged() {
        let never = (None, ExpiryFrom::Configuration);
        assert_eq!(of("[mysqld]\nbinlog_expire_logs_seconds=0"), never);
        assert_eq!(of("[mysqld]\nbinlog_expire_logs_auto_purge=off\n"), never);
        assert_eq!(of("[mysqld]\nskip-binlog-expire-logs-auto-purge\nbinlog_expire_logs_seconds=9"), never);
        assert_eq!(BinlogExpiry::told(0).seconds, None);
    }

    #[test]
    fn version_5_7_knows_days_alone_and_keeps_all_by_default() {
        let of = |image: &str, configuration: &str| {
            let found = BinlogExpiry::read(&json!({"spec": {"pxc": {"image": image, "configuration": configuration}}}));
            (found.seconds, found.from)
        };
        let image = "registry:5000/percona-xtradb-cluster:5.7.44-31.65";
        assert_eq!(of(image, ""), (None, ExpiryFrom::Default57));
        assert_eq!(of(image, "[mysqld]\nexpire_logs_days=2"), (Some(172_800), ExpiryFrom::Configuration));
        assert_eq!(of(image, "[mysqld]\nbinlog_expire_logs_seconds=9"), (None, ExpiryFrom::Default57));
        assert_eq!(of("p/operator:1.20.0-pxc5.7", ""), (None, ExpiryFrom::Default57));
        assert_eq!(of("registry:5.7/p", "").1, ExpiryFrom::Default8);
        assert_eq!(of("p@sha256:5.7", "").1, ExpiryFrom::Default8);
    }
}
