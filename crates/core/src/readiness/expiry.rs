//! Decides whether a key, a token or a certificate expires soon.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::{CheckKind, CheckResult};
use crate::model::duration::format_time;
use crate::model::finding::ids;
use crate::model::probe::ValidityPeriod;
use crate::redact::Resolved;

const KEY_NOTICE_DAYS: i32 = 30;
const MAX_CERTIFICATE_NOTICE: SignedDuration = SignedDuration::from_hours(30 * 24);
/// cert-manager and ACME clients renew a certificate when a third of its lifetime is left. A notice
/// period of one sixth stays quiet as long as they work.
const CERTIFICATE_NOTICE_DIVISOR: i32 = 6;
/// Shorter than the notice for keys, because forges issue tokens for 30 days by default.
const MAX_TOKEN_NOTICE: SignedDuration = SignedDuration::from_hours(14 * 24);
const TOKEN_NOTICE_DIVISOR: i32 = 3;
/// A token with at most this lifetime was requested for one run, and the next run gets another.
const MAX_SINGLE_RUN_LIFETIME: SignedDuration = SignedDuration::from_hours(24);

/// The expiry of an access key, as its server reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyExpiry {
    Never,
    At(Timestamp),
    Unknown,
}

/// Returns a phrase such as `ends today` if a key has expired or expires soon.
pub(crate) fn describe_key_expiry(expiry: Date, now: Timestamp) -> Option<String> {
    let today = now.to_zoned(TimeZone::UTC).date();
    Some(match (expiry - today).get_days() {
        ..0 => format!("ended on {expiry}"),
        0 => "ends today".to_owned(),
        1 => format!("ends on {expiry}, in 1 day"),
        days @ 2..=KEY_NOTICE_DAYS => format!("ends on {expiry}, in {days} days"),
        _ => return None,
    })
}

/// Checks the key that `secret` holds for `target`. The `declared` date from Git counts only if the
/// server reports nothing.
pub fn check_key_expiry(
    target: &str,
    secret: &str,
    reported: KeyExpiry,
    declared: Option<Date>,
    now: Timestamp,
) -> CheckResult {
    let check = CheckKind::KeyExpiry;
    let declared = declared.and_then(|date| date.to_zoned(TimeZone::UTC).ok());
    let (expiry, source) = match (reported, declared) {
        (KeyExpiry::Never, _) => {
            return check.ready(format!("the key of `{target}` does not expire"));
        }
        (KeyExpiry::At(time), _) => (time.to_zoned(TimeZone::UTC), "the server"),
        (KeyExpiry::Unknown, Some(time)) => (time, "Git"),
        (KeyExpiry::Unknown, None) => {
            return check
                .not_checked(format!("`{target}` does not report when its key expires"))
                .hint("if the key expires, set `keyExpires` of the target in leeward.yaml");
        }
    };

    let describe = |phrase| format!("the key of `{target}` {phrase}, according to {source}");
    let result = match describe_key_expiry(expiry.date(), now) {
        Some(phrase) => check
            .not_ready(ids::KEY_EXPIRES, describe(phrase))
            .hint(format!(
                "put a new key into Secret `{}`, and update `keyExpires` if leeward.yaml has it",
                Resolved::new(secret)
            )),
        None => check.ready(describe(format!("is valid until {}", expiry.date()))),
    };
    CheckResult {
        expires_at: Some(expiry.timestamp()),
        ..result
    }
}

/// Checks the service account token in a kubeconfig, unless it was requested for this run only.
pub fn check_site_token(validity: ValidityPeriod, now: Timestamp) -> Option<CheckResult> {
    let lifetime = validity.until.duration_since(validity.from);
    if lifetime <= MAX_SINGLE_RUN_LIFETIME {
        return None;
    }

    let notice = MAX_TOKEN_NOTICE.min(lifetime / TOKEN_NOTICE_DIVISOR);
    Some(check_token(
        "leeward's token for the API server",
        validity.until,
        notice,
        now,
    ))
}

/// Checks the token with which `advance` opens pull requests.
pub fn check_forge_token(expiry: Timestamp, now: Timestamp) -> CheckResult {
    check_token("leeward's token for the forge", expiry, MAX_TOKEN_NOTICE, now).fallback_hint(
        "put a new token into the pipeline's secret `LEEWARD_TOKEN`, or the CronJob's Secret `leeward-forge`",
    )
}

fn check_token(
    subject: &str,
    expiry: Timestamp,
    notice: SignedDuration,
    now: Timestamp,
) -> CheckResult {
    check_deadline(
        CheckKind::KeyExpiry,
        ids::KEY_EXPIRES,
        subject,
        expiry,
        notice,
        now,
    )
}

/// Checks one certificate. `subject` is a phrase that names it.
pub fn check_certificate(subject: &str, validity: ValidityPeriod, now: Timestamp) -> CheckResult {
    let check = CheckKind::Certificate;
    let lifetime = validity.until.duration_since(validity.from);
    let notice = MAX_CERTIFICATE_NOTICE.min(lifetime / CERTIFICATE_NOTICE_DIVISOR);
    check_deadline(
        check,
        "certificate-expires",
        subject,
        validity.until,
        notice,
        now,
    )
    .fallback_hint("renew the certificate")
}

/// Fails `check` with `problem` if no more than `notice` is left until `expiry`.
fn check_deadline(
    check: CheckKind,
    problem: &str,
    subject: &str,
    expiry: Timestamp,
    notice: SignedDuration,
    now: Timestamp,
) -> CheckResult {
    let until = format_time(expiry);
    let result = if expiry.duration_since(now) > notice {
        check.ready(format!("{subject} is valid until {until}"))
    } else {
        let verb = if expiry < now { "expired" } else { "expires" };
        check.not_ready(problem, format!("{subject} {verb} at {until}"))
    };
    CheckResult {
        expires_at: Some(expiry),
        ..result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::readiness::Readiness::{NotChecked, NotReady, Ready};

    const NOW: Timestamp = Timestamp::constant(1_795_341_600, 0);

    fn in_days(days: i64) -> Timestamp {
        NOW + SignedDuration::from_hours(days * 24)
    }

    #[test]
    fn the_notice_for_a_certificate_depends_on_its_lifetime() {
        for (lifetime, days_left, expected) in [
            (365, 31, Ready),
            (365, 30, NotReady),
            (90, 29, Ready),
            (90, 15, NotReady),
            (6, 2, Ready),
            (6, -1, NotReady),
        ] {
            let validity = ValidityPeriod {
                from: in_days(days_left - lifetime),
                until: in_days(days_left),
            };
            let result = check_certificate("it", validity, NOW);
            assert_eq!(result.state, expected, "{days_left} of {lifetime} days");
        }
    }

    #[test]
    fn the_notice_for_a_token_depends_on_its_lifetime() {
        for (lifetime, days_left, expected) in [
            (90, 15, Some(Ready)),
            (90, 14, Some(NotReady)),
            (7, 3, Some(Ready)),
            (7, 2, Some(NotReady)),
            (1, 0, None),
        ] {
            let validity = ValidityPeriod {
                from: in_days(days_left - lifetime),
                until: in_days(days_left),
            };
            let state = check_site_token(validity, NOW).map(|result| result.state);
            assert_eq!(state, expected, "{days_left} of {lifetime} days");
        }
    }

    #[test]
    fn the_server_outranks_the_date_in_git() {
        let outdated = Some(jiff::civil::date(2020, 1, 1));
        for (reported, declared, expected) in [
            (KeyExpiry::Never, outdated, Ready),
            (KeyExpiry::At(in_days(31)), outdated, Ready),
            (KeyExpiry::At(in_days(30)), None, NotReady),
            (KeyExpiry::Unknown, outdated, NotReady),
            (KeyExpiry::Unknown, None, NotChecked),
        ] {
            let result = check_key_expiry("new", "keys", reported, declared, NOW);
            assert_eq!(result.state, expected, "{reported:?}");
        }
    }
}
