//! Fits a suggested setting to the cluster: fills in the value from the evidence, and drops a
//! suggestion that the operator cannot follow or that is already in effect.

use super::advice::{Advice, Check};
use crate::diagnose::probe::results::{PROBE_LOG_NAME, probe_log_name};
use crate::diagnose::settings::failing_storage::FailingStorage;
use crate::diagnose::settings::settings_evidence::SettingsEvidence;
use crate::diagnose::weigh::suspect::Suspect;
use crate::model::cause::{Cause, Remedy};
use crate::model::raw_url::RawUrl;
use crate::model::setting::{Setting, SuggestedSetting};
use crate::model::version::{Quirk, VersionRules};
use crate::redact::{REDACTED, Resolved, redact_quoted};

/// The first minor `crVersion` whose binlog collector has a time limit
/// (docs/internals/operator.md 13).
const FIRST_COLLECTOR_TIMEOUT: u32 = 14;

/// Adds the value that the probe or the current settings show to the advice for `suspect`.
pub(super) fn fill_value(
    advice: &mut Advice,
    suspect: &Suspect,
    storage: &FailingStorage<'_>,
    settings: &SettingsEvidence,
) {
    let (field, value) = match suspect.cause {
        Cause::RegionMismatch => (Setting::Region, expected_region(storage, settings)),
        Cause::TlsPlainHttp => (Setting::Endpoint, url_with_other_scheme(suspect, storage)),
        _ => return,
    };
    let lacks_value = (advice.repair.as_ref())
        .is_none_or(|repair| repair.field == field && repair.value.is_none());
    if advice.remedy == Remedy::FixWiring && lacks_value && value.is_some() {
        advice.repair = Some(SuggestedSetting { field, value });
    }
}

/// Adapts the repair in `advice` to the operator's version and the current settings.
pub(super) fn fit_to_cluster(advice: &mut Advice, storage: &FailingStorage<'_>) {
    let Some(mut repair) = advice.repair.take() else {
        return;
    };
    if advice.remedy != Remedy::FixWiring {
        return;
    }

    if let Some(rules) = &storage.rules {
        let version = rules.cr_version.min(rules.operator);
        if repair.field == Setting::CollectorTimeout
            && rules.has_quirk(Quirk::UploadIntervalIsTimeout)
        {
            repair.field = Setting::UploadInterval;
            advice.text = format!(
                "raise `{}`: in version {version}, it is also the time limit for one run of the binlog collector",
                repair.field.as_str()
            );
        }
        if !has_effect(repair.field, rules) {
            advice.text = format!(
                "{}; version {version} does not have `{}`, so upgrade the operator and `crVersion` to use it",
                advice.text,
                repair.field.as_str()
            );
            return;
        }
    }

    let default = repair
        .field
        .default_seconds()
        .map(|seconds| seconds.to_string());
    let current = (storage.settings.as_ref())
        .and_then(|settings| settings.get(repair.field).or(default.as_deref()));
    if let (Some(current), Some(value)) = (current, &repair.value) {
        let field = repair.field.as_str();
        if is_limit_reached(repair.field, current, value) {
            advice.text = format!(
                "`{field}` is already {current}, so test whether the storage still accepts a write. If that hangs too, move the backups to another storage with `leeward propose`. Otherwise raise the limit further"
            );
            advice.check = Some(Check::WriteProbe);
            repair.value = None;
        } else if current == value {
            advice.remedy = Remedy::LookFurther;
            let current = Resolved::new(current);
            advice.text = format!(
                "this error usually calls for `{field}: {current}`, which is already set: check that the setting is live and older than the error"
            );
            return;
        }
    }

    // Suggest no value that is masked or secret. A masked password would not work when typed, and a
    // repair would commit a secret value to Git.
    repair
        .value
        .take_if(|value| value.contains(REDACTED) || Resolved::new(value).is_secret());
    advice.repair = Some(repair);
}

fn has_effect(field: Setting, rules: &VersionRules) -> bool {
    if field == Setting::CollectorTimeout {
        return rules.cr_version.minor >= FIRST_COLLECTOR_TIMEOUT;
    }
    rules.honours_field(field.key())
}

/// Returns whether a time limit is already as high as `suggested`.
fn is_limit_reached(field: Setting, current: &str, suggested: &str) -> bool {
    let seconds = |text: &str| text.parse::<f64>().ok();
    field.is_of_collector()
        && (seconds(current).zip(seconds(suggested)))
            .is_some_and(|(current, suggested)| current >= suggested)
}

fn expected_region(storage: &FailingStorage<'_>, settings: &SettingsEvidence) -> Option<String> {
    let of_storage = storage.name.as_deref().map(probe_log_name);
    let regions = &settings.expected_regions;
    let region = of_storage.and_then(|name| regions.get(&name));
    region.or_else(|| regions.get(PROBE_LOG_NAME)).cloned()
}

/// Swaps http and https in the endpoint. Returns `None` if the error is about the swapped URL,
/// because the setting has then changed since.
fn url_with_other_scheme(suspect: &Suspect, storage: &FailingStorage<'_>) -> Option<String> {
    let url = storage.settings.as_ref()?.get(Setting::Endpoint)?;
    // Without a scheme, the operator and the collector use http (docs/internals/operator.md 12.24).
    let parts = RawUrl::new(url);
    let scheme = parts.scheme().unwrap_or("http");
    let rest = parts.without_scheme();
    let swapped = if scheme.eq_ignore_ascii_case("https") {
        format!("http://{rest}")
    } else {
        format!("https://{rest}")
    };
    let is_cited =
        |url: &str| (suspect.citations.iter()).any(|line| line.text.contains(&redact_quoted(url)));
    (is_cited(url) || !is_cited(&swapped)).then_some(swapped)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::diagnose::StorageSettings;
    use crate::model::backup::BackupSpec;
    use crate::model::version::Version;

    /// Fits a suggestion to a cluster with CRC32 checksums and a collector timeout of two hours.
    fn fit(field: Setting, value: &str, version: Option<&str>) -> Advice {
        let spec = BackupSpec::from_value(&json!({
            "storages": {"a": {"type": "s3", "s3": {"checksumAlgorithm": "CRC32"}}},
            "pitr": {"timeoutSeconds": 7200, "timeBetweenUploads": 60},
        }));
        let storage = FailingStorage {
            settings: StorageSettings::from_spec(&spec.unwrap(), "a"),
            rules: version.map(|text| VersionRules::new(None, Version::parse(text).ok()).unwrap()),
            ..FailingStorage::default()
        };
        let mut advice = Advice {
            repair: suggestion(field, Some(value)),
            ..Cause::S3Dialect.into()
        };
        fit_to_cluster(&mut advice, &storage);
        advice
    }

    #[expect(clippy::unnecessary_wraps, reason = "the type of `Advice::repair`")]
    fn suggestion(field: Setting, value: Option<&str>) -> Option<SuggestedSetting> {
        let value = value.map(str::to_owned);
        Some(SuggestedSetting { field, value })
    }

    #[test]
    fn an_upload_that_exceeds_the_default_limit_calls_for_a_write_probe() {
        let spec = BackupSpec::from_value(&json!({"storages": {"a": {"type": "s3", "s3": {}}}}));
        let storage = FailingStorage {
            settings: StorageSettings::from_spec(&spec.unwrap(), "a"),
            ..FailingStorage::default()
        };
        let mut advice = Advice {
            repair: suggestion(Setting::CollectorTimeout, Some("3600")),
            ..Cause::S3Dialect.into()
        };

        fit_to_cluster(&mut advice, &storage);

        assert_eq!(advice.check, Some(Check::WriteProbe));
        assert_eq!(advice.repair, suggestion(Setting::CollectorTimeout, None));
    }

    #[test]
    fn a_field_is_suggested_unless_the_version_is_known_to_lack_it() {
        let repair = |version| fit(Setting::PathStyle, "true", version).repair;
        let expected = suggestion(Setting::PathStyle, Some("true"));
        assert_eq!(repair(None), expected);
        assert_eq!(repair(Some("1.20.0")), expected);
        assert_eq!(repair(Some("1.19.1")), None);
    }

    #[test]
    fn the_collector_limit_depends_on_the_version_and_is_never_lowered() {
        let repair = |version| fit(Setting::CollectorTimeout, "3600", Some(version)).repair;
        assert_eq!(repair("1.13.0"), None);
        assert_eq!(
            repair("1.15.0"),
            suggestion(Setting::UploadInterval, Some("3600"))
        );
        assert_eq!(
            repair("1.17.0"),
            suggestion(Setting::CollectorTimeout, None)
        );
    }

    #[test]
    fn a_value_that_is_already_set_is_not_suggested() {
        let advice = fit(Setting::ChecksumAlgorithm, "CRC32", None);
        assert_eq!((advice.repair, advice.remedy), (None, Remedy::LookFurther));
    }
}
