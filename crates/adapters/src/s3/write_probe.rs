//! The write test of `--write-probe`: writes, reads and deletes one object, called the marker.
//!
//! Whenever the marker may be left in the bucket, the log names its key.

use std::time::Instant;

use leeward_core::model::probe::ProbeFinding;

use super::S3Location;
use super::client::Client;
use super::exchange::Exchange;
use super::probe_recorder::ProbeRecorder;
use super::request::RequestSigner;
use super::response::S3Response;
use super::send::{send, send_and_read, time_left};

const BODY: &str = "Written by `leeward diagnose --write-probe`, which removes it at once; it may be deleted at any time.\n";
/// The marker is padded, because a disk that is too full for a backup still accepts tiny objects.
const MARKER_BYTES: usize = 1024 * 1024;
/// leeward's own error code for an object that is read back with different content.
const MISMATCH_CODE: &str = "OtherBytes";
/// leeward's own error code for an object that the server has accepted, but does not return.
const UNREADABLE_CODE: &str = "NotReadBack";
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

    let body = new_marker();
    let put = send(client, signer.put(key, body.clone()), write_deadline).await;
    recorder.add_exchange(&put, location);
    if put.is_refusal() {
        // Nothing was written, so there is nothing to read or delete.
        return vec![put];
    }

    let mut exchanges = vec![put.clone()];
    if put.response.is_ok() {
        // Read one extra byte, to notice an object that is longer than the marker.
        let (mut get, content) =
            send_and_read(client, signer.get(key), write_deadline, MARKER_BYTES + 1).await;
        if put.is_ok() {
            get = check_content(get, &content, &body);
            get = check_readable(get, &put, recorder);
        }
        recorder.add_exchange(&get, location);
        exchanges.push(get);
    }

    let deletion = delete_object(client, signer, key, &put, deadline, recorder).await;
    recorder.add_exchange(&deletion, location);
    if !deletion.is_ok() {
        record_leftover(
            recorder,
            &format!("the test object `{key}` is left behind, or may be"),
        );
    } else if !put.is_ok() {
        // A write that timed out may still complete after the deletion.
        record_leftover(
            recorder,
            &format!("the test object `{key}` may be left behind"),
        );
    }

    exchanges.push(deletion);
    exchanges
}

/// Returns new content for the marker. A server that stores equal blocks once, as Garage does, would
/// return constant content without having written it.
fn new_marker() -> Vec<u8> {
    let mut body = BODY.as_bytes().to_vec();
    body.resize(MARKER_BYTES, 0);
    getrandom::fill(&mut body[BODY.len()..]).expect("the operating system provides random bytes");
    body
}

/// Reports a `GetObject` that finds nothing or breaks off as the loss of the object that `put` has
/// written. The server has just answered, so it is not unreachable.
fn check_readable(get: Exchange, put: &Exchange, recorder: &mut ProbeRecorder) -> Exchange {
    let failure = match &get.response {
        _ if get.proxy_failure.is_some() => return get,
        Ok(response) if response.status == 404 => "status 404",
        Ok(_) => return get,
        Err(error) => error,
    };
    let context = format!("the read of the test object has ended with: {failure}");
    recorder.log.push_finding(ProbeFinding::Context, &context);

    let response = put.response.clone().map(|accepted| S3Response {
        code: Some(UNREADABLE_CODE.to_owned()),
        message: "the server has accepted the object, but does not return it".to_owned(),
        ..accepted
    });
    Exchange { response, ..get }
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

/// Deletes the test object that `write` has created, together with its version.
///
/// An object lock or a policy may protect versions. Backups do not delete versions either, so a
/// refusal falls back to a plain delete, and is only noted.
pub(super) async fn delete_object(
    client: &Client,
    signer: &RequestSigner,
    key: &str,
    write: &Exchange,
    deadline: Instant,
    recorder: &mut ProbeRecorder,
) -> Exchange {
    let response = write.response.as_ref().ok();
    // A bucket without active versioning may report the version `null`.
    let version = response
        .and_then(|response| response.version.as_deref())
        .filter(|version| *version != "null");

    if let Some(version) = version {
        let deletion = send(client, signer.delete_version(key, version), deadline).await;
        if !deletion.is_refusal() {
            return deletion;
        }

        let note = format!(
            "an object lock or a policy keeps version `{version}` of the test object `{key}`"
        );
        recorder.log.push_finding(ProbeFinding::Note, &note);
    }
    send(client, signer.delete(key), deadline).await
}

fn record_leftover(recorder: &mut ProbeRecorder, message: &str) {
    recorder.log.push_finding(ProbeFinding::Leftover, message);
    recorder.add_summary(message);
}
