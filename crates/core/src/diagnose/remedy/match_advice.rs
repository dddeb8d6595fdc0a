//! Derives the advice for a cause from the error that shows it best.

use jiff::SignedDuration;

use super::advice::{Advice, Check};
use super::endpoint_mistakes::advice_for_address;
use crate::diagnose::classify::LOCK_SIGNATURE;
use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{Log, MatchedLines};
use crate::diagnose::probe::results::is_probe;
use crate::diagnose::scan::line_subject::Relevance;
use crate::diagnose::weigh::ranking::ClassifiedMatch;
use crate::model::cause::{Cause, Remedy, Side};
use crate::model::region::expected_region;
use crate::model::setting::Setting;

/// The id of the signature for the error of a proxy in front of the storage.
const GATEWAY_SIGNATURE: &str = "gateway";

/// Returns the advice for `classified`, which is the strongest of `all_matches` for its cause.
pub(crate) fn advise(
    classified: &ClassifiedMatch<'_>,
    all_matches: &[ClassifiedMatch<'_>],
) -> Advice {
    let cause = classified.meaning.cause;
    let is_probed = all_matches.iter().any(|other| is_probe(&other.log.name));
    // Derive advice from the address only if all errors name the same host. A mistake in one
    // address would not explain the failures of the others.
    let mut hosts = all_matches
        .iter()
        .filter_map(|other| other.matched.subject.host());
    let has_one_host = hosts.all(|host| Some(host) == classified.matched.subject.host());
    let mut advice = specific_advice(classified)
        .or_else(|| advice_for_address(cause, classified.matched).filter(|_| has_one_host))
        .unwrap_or_else(|| cause.into());

    // The probe has already made the check that the advice asks for.
    if is_probed && advice.check.is_some() {
        if cause.is_connection_failure() {
            return cause.into();
        }
        advice.check = None;
    }
    if let Some(repair) = &mut advice.repair
        && repair.field == Setting::Region
    {
        repair.value = expected_region(&classified.matched.latest_line.text);
    }
    advice
}

fn specific_advice(classified: &ClassifiedMatch<'_>) -> Option<Advice> {
    let (cause, matched) = (classified.meaning.cause, classified.matched);
    let from_signature = matched.signature.advice.map(Advice::from);
    let signature_advice_applies = match matched.signature.meaning {
        LineMeaning::Cause(own_cause, _) => own_cause == cause,
        meaning => meaning == LineMeaning::ConnectionBroke && cause.side() == Side::Storage,
    };

    match (cause, classified.meaning.relevance) {
        _ if matched.signature.id == LOCK_SIGNATURE && lasts_too_long(matched) => Some(Advice {
            remedy: Remedy::FixWiring,
            text: "backups have waited for more than twelve hours, so the one before them may have failed or hang. Find it with \
                   `kubectl get pxc-backup`, read its log, and delete it with its Job only if it makes no progress"
                .to_owned(),
            ..cause.into()
        }),
        (Cause::ConnectionLost, _) if matched.signature.id == GATEWAY_SIGNATURE => {
            Some(gateway_advice(matched.latest_line.fields.status))
        }
        (Cause::ConnectionLost, _) if has_exhausted_retries(classified.log) => Some(Advice {
            check: Some(Check::WriteProbe),
            ..Advice::new(
                Remedy::LookFurther,
                "the storage accepted earlier parts, but then every retry failed. Probe whether it is down now; if it \
                 works, check the network and the timeouts of any proxy",
            )
        }),
        // `ConnectionLost` means that the storage accepted earlier parts of this upload. So drop
        // the signature's advice if it only asks for a check.
        (Cause::ConnectionLost, _) => from_signature.filter(|advice| advice.check.is_none()),
        _ if signature_advice_applies && from_signature.is_some() => from_signature,
        (Cause::DatabaseSide | Cause::ClusterWiring, Relevance::Service(service)) => Some(Advice {
            text: format!(
                "this error is about {}, not the storage. Check it, its certificate and the network path to it",
                service.name
            ),
            ..cause.into()
        }),
        _ => None,
    }
}

/// Returns whether xbcloud has given up a request after its last retry.
fn has_exhausted_retries(log: &Log) -> bool {
    let mut lines = log
        .sightings
        .iter()
        .flat_map(|matched| &matched.sample_lines);
    lines.any(|line| line.text.contains("No more retries"))
}

fn lasts_too_long(waiting: &MatchedLines) -> bool {
    let times = waiting.first_time.zip(waiting.last_time);
    times.is_some_and(|(first, last)| last.is_after(first, SignedDuration::from_hours(12)))
}

/// Returns the advice for an error of a proxy in the middle of an upload.
fn gateway_advice(status: Option<u16>) -> Advice {
    let (remedy, text, check) = if status == Some(504) {
        (
            Remedy::FixWiring,
            "a proxy or load balancer timed out after the storage had accepted parts of this upload. Raise the proxy's timeout",
            None,
        )
    } else {
        (
            Remedy::LookFurther,
            "a proxy or load balancer lost the storage behind it during the upload. Probe whether the storage is down now; \
             if it works, read the logs of the proxy and the server",
            Some(Check::WriteProbe),
        )
    };
    Advice {
        remedy,
        text: text.to_owned(),
        repair: None,
        check,
    }
}
