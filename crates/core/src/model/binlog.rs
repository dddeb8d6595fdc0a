//! Reads how long the database keeps its binlogs from `spec.pxc.configuration` and the version in
//! `spec.pxc.image`.
//!
//! The setting can also come from outside the custom resource, so the result records whether it is
//! only a default.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::server::split_image;
use super::server_options::{is_off, parse_server_options};

/// The default of `MySQL` 8.0 and newer: 30 days.
const DEFAULT_SECONDS: u64 = 2_592_000;
const SECONDS_PER_DAY: u64 = 86_400;
/// Options that turn off purging regardless of the expiry.
const DISABLE_PURGE_OPTIONS: [&str; 2] = [
    "skip_binlog_expire_logs_auto_purge",
    "disable_binlog_expire_logs_auto_purge",
];

/// How long binlogs are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BinlogExpiry {
    /// The age at which a binlog may be purged, if binlogs are purged by age.
    pub(crate) seconds: Option<u64>,
    /// The source of the value.
    #[serde(rename = "from")]
    pub(crate) source: ExpiryFrom,
}

/// The source of a binlog expiry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ExpiryFrom {
    /// The user supplied it.
    #[serde(rename = "told")]
    User,
    /// `spec.pxc.configuration`.
    Configuration,
    /// The default of `MySQL` 8.
    Default8,
    /// The default of `MySQL` 5.7.
    Default57,
}

impl BinlogExpiry {
    /// Returns an expiry that the user supplied. Zero means never.
    pub fn from_user(seconds: u64) -> Self {
        Self {
            seconds: Some(seconds).filter(|seconds| *seconds > 0),
            source: ExpiryFrom::User,
        }
    }

    /// Returns the expiry in days if it is shorter than the default of `MySQL` 8.
    pub(crate) fn days_if_below_default(&self) -> Option<u64> {
        self.seconds
            .filter(|seconds| *seconds < DEFAULT_SECONDS)
            .map(|seconds| seconds / SECONDS_PER_DAY)
    }

    /// Reads the expiry from a `PerconaXtraDBCluster`.
    pub fn from_cluster(object: &Value) -> Self {
        let pxc = &object["spec"]["pxc"];
        let options = parse_server_options(pxc["configuration"].as_str().unwrap_or_default());
        let is_mysql_57 = is_mysql_57_image(pxc["image"].as_str().unwrap_or_default());
        let number = |name: &str| options.get(name).and_then(|value| parse_number(value));
        let is_purge_disabled = options
            .get("binlog_expire_logs_auto_purge")
            .is_some_and(|value| is_off(value))
            || DISABLE_PURGE_OPTIONS
                .iter()
                .any(|name| options.contains_key(*name));

        // An expiry of zero means never.
        let configured = |seconds: u64| Self {
            seconds: if seconds == 0 || is_purge_disabled {
                None
            } else {
                Some(seconds)
            },
            source: ExpiryFrom::Configuration,
        };

        // There are two options for the expiry. Both values below are in seconds.
        let from_days_option =
            number("expire_logs_days").map(|days| days.saturating_mul(SECONDS_PER_DAY));
        let from_seconds_option = if is_mysql_57 {
            // MySQL 5.7 does not have this option.
            None
        } else {
            number("binlog_expire_logs_seconds")
        };

        match (from_seconds_option, from_days_option) {
            // If both are set, the option in seconds takes precedence unless it is zero.
            (Some(0), Some(fallback)) => configured(fallback),
            (Some(expiry), _) => configured(expiry),
            // For MySQL 8, `expire_logs_days=0` alone counts as unset.
            (None, Some(expiry)) if expiry > 0 || is_mysql_57 => configured(expiry),
            _ if is_purge_disabled => Self {
                seconds: None,
                source: ExpiryFrom::Configuration,
            },
            _ if is_mysql_57 => Self {
                seconds: None,
                source: ExpiryFrom::Default57,
            },
            _ => Self {
                seconds: Some(DEFAULT_SECONDS),
                source: ExpiryFrom::Default8,
            },
        }
    }
}

/// Returns whether the image's tag has the version 5.7, as in `5.7.44-31.65` or `1.20.0-pxc5.7`.
pub(super) fn is_mysql_57_image(image: &str) -> bool {
    split_image(image).is_some_and(|(_, tag)| {
        tag.split(|c: char| !c.is_ascii_digit() && c != '.')
            .any(|part| part == "5.7" || part.starts_with("5.7."))
    })
}

/// Parses a number with an optional suffix `K`, `M` or `G`.
fn parse_number(value: &str) -> Option<u64> {
    let (digits, factor) = match value.chars().last()?.to_ascii_uppercase() {
        'K' => (&value[..value.len() - 1], 1 << 10),
        'M' => (&value[..value.len() - 1], 1 << 20),
        'G' => (&value[..value.len() - 1], 1 << 30),
        _ => (value, 1),
    };
    digits.parse::<u64>().ok()?.checked_mul(factor)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the expiry of a `MySQL` 8.0 cluster with this `my.cnf`.
    fn expiry(configuration: &str) -> (Option<u64>, ExpiryFrom) {
        let image = "percona/percona-xtradb-cluster:8.0.42-33.1";
        let object = json!({"spec": {"pxc": {"image": image, "configuration": configuration}}});
        let BinlogExpiry { seconds, source } = BinlogExpiry::from_cluster(&object);
        (seconds, source)
    }

    #[test]
    fn reads_the_last_value_in_the_server_groups() {
        let configured = |seconds| (Some(seconds), ExpiryFrom::Configuration);
        assert_eq!(
            expiry("[mysqld]\nbinlog_expire_logs_seconds=604800\n"),
            configured(604_800)
        );
        assert_eq!(
            expiry("[mysqld]\n binlog-expire-logs-seconds = \"1K\" # short\n"),
            configured(1024)
        );
        assert_eq!(
            expiry(
                "[mysqld-8.0]\nloose-binlog_expire_logs_seconds = 5\nbinlog_expire_logs_seconds=7"
            ),
            configured(7)
        );
        assert_eq!(
            expiry("[mysqld]\nexpire_logs_days=3\n"),
            configured(259_200)
        );
        assert_eq!(
            expiry("[mysqld]\nexpire_logs_days=3\nbinlog_expire_logs_seconds=60"),
            configured(60)
        );
        assert_eq!(
            expiry("[mysqld]\nexpire_logs_days=3\nbinlog_expire_logs_seconds=0"),
            configured(259_200)
        );
    }

    #[test]
    fn uses_the_default_without_a_valid_value_in_a_server_group() {
        let unset = (Some(2_592_000), ExpiryFrom::Default8);
        assert_eq!(
            expiry(
                "[client]\nbinlog_expire_logs_seconds=5\n[mysqld]\n#binlog_expire_logs_seconds=6"
            ),
            unset
        );
        assert_eq!(expiry("binlog_expire_logs_seconds=5"), unset);
        assert_eq!(
            expiry("[mysqld]\nbinlog_expire_logs_seconds=soon\nexpire_logs_days=0"),
            unset
        );
        assert_eq!(
            BinlogExpiry::from_cluster(&json!({})),
            BinlogExpiry {
                seconds: Some(2_592_000),
                source: ExpiryFrom::Default8
            }
        );
    }

    #[test]
    fn knows_when_binlogs_are_never_purged() {
        let never = (None, ExpiryFrom::Configuration);
        assert_eq!(expiry("[mysqld]\nbinlog_expire_logs_seconds=0"), never);
        assert_eq!(
            expiry("[mysqld]\nbinlog_expire_logs_auto_purge=off\n"),
            never
        );
        assert_eq!(
            expiry("[mysqld]\nskip-binlog-expire-logs-auto-purge\nbinlog_expire_logs_seconds=9"),
            never
        );
        assert_eq!(BinlogExpiry::from_user(0).seconds, None);
    }

    #[test]
    fn mysql_57_ignores_seconds_and_never_purges_by_default() {
        let expiry = |image: &str, configuration: &str| {
            let found = BinlogExpiry::from_cluster(
                &json!({"spec": {"pxc": {"image": image, "configuration": configuration}}}),
            );
            (found.seconds, found.source)
        };
        let image = "registry:5000/percona-xtradb-cluster:5.7.44-31.65";

        assert_eq!(expiry(image, ""), (None, ExpiryFrom::Default57));
        assert_eq!(
            expiry(image, "[mysqld]\nexpire_logs_days=2"),
            (Some(172_800), ExpiryFrom::Configuration)
        );
        assert_eq!(
            expiry(image, "[mysqld]\nbinlog_expire_logs_seconds=9"),
            (None, ExpiryFrom::Default57)
        );
        assert_eq!(
            expiry("p/operator:1.20.0-pxc5.7", ""),
            (None, ExpiryFrom::Default57)
        );

        // A port or a digest is not a version.
        assert_eq!(expiry("registry:5.7/p", "").1, ExpiryFrom::Default8);
        assert_eq!(expiry("p@sha256:5.7", "").1, ExpiryFrom::Default8);
    }
}
