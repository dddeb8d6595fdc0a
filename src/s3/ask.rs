//! The requests of a probe, all at once: health, the bucket without and with the key, a list of one object, the certificate;
//! then the marker, where one is asked for. Must never write where nothing answered.

use std::time::Instant;

use futures_util::future::{OptionFuture, join, join_all};
use jiff::Timestamp;

use super::certificate::{self, Shown};
use super::request::Signer;
use super::said::{self, Said, Step};
use super::send::{client, send};
use super::{Ask, Keys, Place, Record, Trust, marker, parts};
use crate::failure::Failure;
use crate::model::probe::ProbeFinding;

/// By how many seconds the clocks may differ.
const SKEW_MAX: i64 = 15 * 60;

/// Asks everything at once and records what was said.
pub(super) async fn ask(ask: &Ask, end: Instant, now: Timestamp, record: &mut Record) -> Result<(), Failure> {
    let place = &ask.place;
    let client = client(&ask.place)?;
    let signer = Signer::new(place, keys(ask), now)?;
    let looker = place.is_encrypted().then(certificate::client).flatten();
    let look: OptionFuture<_> = looker.as_ref().map(|client| certificate::look(client, &signer.base, end)).into();
    let reads = join_all(signer.reads().into_iter().map(|request| send(&client, request, end)));
    let (mut said, shown) = join(reads, look).await;
    let is_foreign = is_foreign(&said.iter().filter_map(|said| said.answer.as_ref().ok()?.is_s3).collect::<Vec<_>>());
    for said in &mut said {
        said.is_foreign = is_foreign;
    }
    said::explain(&mut said);
    certified(place, shown.flatten().as_ref(), now, record);
    answered(place, &said, record);
    // SeaweedFS makes a bucket of any name that is written to.
    let may_write = said.iter().any(|said| said.answer.is_ok()) && !is_foreign && !said.iter().any(Said::is_absence);
    if let (Some(name), Some(_), true) = (&ask.marker, keys(ask), may_write) {
        said.extend(marker::leave(&client, (place, &signer), name, end, record).await);
        if ask.as_target && said.iter().all(Said::is_fine) {
            let tried = parts::attempt(&client, &signer, &signer.key(&format!("{name}-parts")), end).await;
            for said in &tried {
                marker::noted(said, place, record);
            }
            said.extend(tried);
        }
    }
    if let Some(region) = said.iter().find_map(|said| said.answer.as_ref().ok()?.region.clone()) {
        record.log.region = Some(region);
    }
    concluded(ask, &said, now, record);
    Ok(())
}

/// Returns whether answers together are of no server of S3: something tells it of one, and of none that it is.
fn is_foreign(are_s3: &[bool]) -> bool {
    !are_s3.is_empty() && !are_s3.contains(&true)
}

/// Returns the keys that requests are signed with: none where nobody knows who reads them.
fn keys(ask: &Ask) -> Option<&Keys> {
    ask.keys.as_ref().ok().filter(|_| !(ask.place.is_encrypted() && matches!(ask.place.trust, Trust::Unread { .. })))
}

/// Records the certificate; what speaks against it where no client judges it.
fn certified(place: &Place, shown: Option<&Shown>, now: Timestamp, record: &mut Record) {
    let Some(shown) = shown else { return };
    record.log.finding(ProbeFinding::Context, &shown.line());
    if matches!(place.trust, Trust::Unread { .. }) {
        let (host, _) = place.endpoint.authority().rsplit_once(':').unwrap_or_default();
        for fault in shown.faults(host, now) {
            record.log.line(format!("tls: {}: {fault}", place.endpoint.url()));
        }
    }
    record.step(format!("certificate until {}", shown.until()));
}

/// Records what was answered to the requests that only read: what all of them ran into is said once.
fn answered(place: &Place, said: &[Said], record: &mut Record) {
    let why = |said: &Said| said.answer.as_ref().err().cloned();
    let is_silent = said.iter().any(|said| said.answer.is_err());
    if is_silent && said.iter().all(|other| why(other) == why(&said[0])) {
        record.log.line(said[0].line(place));
        record.step("no answer");
    } else {
        for said in said {
            record.log.line(said.line(place));
        }
        if said[0].is_foreign {
            record.log.finding(ProbeFinding::NotS3, place.endpoint.url());
            record.step("what answers is no server of S3");
        } else {
            record.log.finding(ProbeFinding::Answers, "");
        }
        let status = |step| said.iter().find(|said| said.step == step).and_then(Said::status);
        record.step(match (status(Step::Live), status(Step::Cluster)) {
            (Some(200), Some(200)) => "MinIO ok".to_owned(),
            (_, Some(status @ 500..)) | (Some(status @ 500..), _) => format!("MinIO {status}"),
            _ => "no MinIO, or it does not say".to_owned(),
        });
        if said.iter().any(Said::is_fault) {
            record.log.finding(ProbeFinding::ServerErrors, "");
        }
    }
    if is_silent {
        record.log.finding(ProbeFinding::Unanswered, "");
    }
    said.iter().filter(|said| said.answer.is_ok()).filter_map(Said::word).for_each(|word| record.step(word));
}

/// Records the clock: what the server's header tells of it counts only where no signature was taken.
fn timed(place: &Place, said: &[Said], now: Timestamp, record: &mut Record) {
    let Some(ahead) = said.iter().find_map(|said| said.ahead(now)) else { return };
    let is_skewed = ahead.abs() > SKEW_MAX;
    let is_taken = said.iter().any(Said::is_signature_taken);
    let way = if ahead > 0 { "ahead of" } else { "behind" };
    let skew = format!("the server's clock is {} s {way} this machine's", ahead.abs());
    let taken = if is_skewed && is_taken { ", signatures taken all the same" } else { "" };
    record.step(format!("clock {ahead:+} s{taken}"));
    if is_skewed && is_taken {
        record.log.finding(ProbeFinding::Note, &format!("{skew}, and it takes signatures of this time all the same"));
    } else if is_skewed {
        let url = place.endpoint.url();
        record.log.finding(ProbeFinding::ClockDiffers, &format!("{url}: by its Date header {skew}"));
    }
}

/// Records what all answers together say.
fn concluded(ask: &Ask, said: &[Said], now: Timestamp, record: &mut Record) {
    timed(&ask.place, said, now, record);
    match (keys(ask), &ask.keys) {
        (Some(keys), _) => {
            match ask.marker {
                _ if !said.iter().all(Said::is_fine) => {}
                Some(_) => record.log.finding(ProbeFinding::WritesWork, ""),
                None => record.log.finding(ProbeFinding::ReadsWork, "; no write was tried"),
            }
            record.step(format!("keys {}", keys.from));
            if ask.marker.is_none() {
                record.step("no write tried");
            }
        }
        (None, Ok(_)) => {
            record.log.finding(ProbeFinding::Context, "the server is not known, so no key was sent to it");
            record.step("no right tried");
        }
        (None, Err(why)) => {
            record.log.finding(ProbeFinding::Context, &format!("{why}, so no right was tried"));
            record.step(format!("{why}, no right tried"));
        }
    }
    if let Some(first) = said.iter().filter(|said| said.answer.is_ok()).map(|said| said.took).min() {
        record.step(format!("answers in {} ms", first.as_millis()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_word_of_s3_outweighs_pages() {
        assert!(is_foreign(&[false, false]));
        assert!(!is_foreign(&[false, true]) && !is_foreign(&[]));
    }
}
