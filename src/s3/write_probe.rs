//! The write test of `--write-probe`: writes, reads and deletes one object, called the marker.
//!
//! Whenever the marker may be left in the bucket, the log names its key.

use std::time::Instant;

use super::client::Client;
use super::exchange::Exchange;
use super::request::RequestSigner;
use super::send::{send, send_and_read, time_left};
use super::{ProbeRecorder, S3Location};
use crate::model::probe::ProbeFinding;

const BODY: &str = "Written by `leeward diagnose --write-probe`, which removes it at once; it may be deleted at any time.\n";
/// The marker is padded, because a disk that is too full for a backup still accepts tiny objects.
const MARKER_BYTES: usize = 1024 * 1024;
/// leeward's own error code for an object that is read back with different content.
const MISMATCH_CODE: &str = "OtherBytes";
/// One third of the remaining time is reserved for deleting the marker.
const CLEANUP_TIME_DIVISOR: u32 = 3;

/// Runs the test, records each request, and returns the exchanges.
pub(super) async fn run(
    client: &Client,
    location: &S3Location,
    signer: &RequestSigner,
    name: &str,
    deadline: Instant,
    recorder: &mut ProbeRecorder,
) -> Vec<Exchange> {
    let key = &signer.object_key(name);
    let reserve = time_left(deadline) / CLEANUP_TIME_DIVISOR;
    let write_deadline = deadline.checked_sub(reserve).unwrap_or(deadline);

    let mut body = BODY.as_bytes().to_vec();
    body.resize(MARKER_BYTES, b' ');
    let put = send(client, signer.put(key, body.clone()), write_deadline).await;
    if put.is_refusal() {
        // Nothing was written, so there is nothing to read or delete.
        recorder.add_exchange(&put, location);
        return vec![put];
    }

    let is_written = put.is_ok();
    let has_response = put.response.is_ok();
    // A bucket without active versioning may report the version `null`.
    let version = put
        .response
        .as_ref()
        .ok()
        .and_then(|put| put.version.clone())
        .filter(|version| version != "null");

    let mut exchanges = vec![put];

    if has_response {
        // Read one extra byte, to notice an object that is longer than the marker.
        let (get, content) =
            send_and_read(client, signer.get(key), write_deadline, MARKER_BYTES + 1).await;
        exchanges.push(if is_written {
            check_content(get, &content, &body)
        } else {
            get
        });
    }

    let (deletion, remaining_version) =
        delete_marker(client, signer, key, version.as_deref(), deadline).await;
    for exchange in exchanges.iter().chain([&deletion]) {
        recorder.add_exchange(exchange, location);
    }

    if !deletion.is_ok() {
        record_leftover(
            recorder,
            &format!("the test object `{key}` is left behind, or may be"),
        );
    } else if let Some(version) = remaining_version {
        record_leftover(
            recorder,
            &format!("version `{version}` of the test object `{key}` is left behind"),
        );
    } else if !is_written {
        // A write that timed out may still complete after the deletion.
        record_leftover(
            recorder,
            &format!("the test object `{key}` may be left behind"),
        );
    }

    exchanges.push(deletion);
    exchanges
}

/// Turns a successful `GetObject` into an error if the content differs. Backups would be corrupted
/// too.
fn check_content(mut get: Exchange, read: &[u8], written: &[u8]) -> Exchange {
    let matching_bytes = read
        .iter()
        .zip(written)
        .take_while(|(read, written)| read == written)
        .count();
    let length = if read.len() > written.len() {
        format!("more than {MARKER_BYTES}")
    } else {
        read.len().to_string()
    };

    if get.is_ok()
        && read != written
        && let Ok(response) = &mut get.response
    {
        response.code = Some(MISMATCH_CODE.to_owned());
        response.message = format!(
            "what was read is not what was written: {length} bytes instead of {MARKER_BYTES}, the first {matching_bytes} of them the same"
        );
    }

    get
}

/// Deletes the marker. Returns the exchange and, in a versioned bucket, the version that could not
/// be deleted.
///
/// Backups do not need permission to delete versions, so a refusal falls back to a plain delete and
/// is not an error.
async fn delete_marker<'a>(
    client: &Client,
    signer: &RequestSigner,
    key: &str,
    version: Option<&'a str>,
    deadline: Instant,
) -> (Exchange, Option<&'a str>) {
    if let Some(version) = version {
        let deletion = send(client, signer.delete_version(key, version), deadline).await;
        if !deletion.is_refusal() {
            return (deletion, None);
        }
    }
    (send(client, signer.delete(key), deadline).await, version)
}

fn record_leftover(recorder: &mut ProbeRecorder, message: &str) {
    recorder.log.push_finding(ProbeFinding::Leftover, message);
    recorder.add_summary(message);
}
