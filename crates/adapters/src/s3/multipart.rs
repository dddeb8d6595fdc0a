//! Tests two more operations on a new storage: `ListObjects` (v1), which the backup tool needs, and
//! a multipart upload, which the binlog collector needs.
//!
//! A server that accepts plain uploads may still lack them.

use std::time::Instant;

use super::client::Client;
use super::exchange::Exchange;
use super::probe_recorder::ProbeRecorder;
use super::request::RequestSigner;
use super::send::send;
use super::write_probe::delete_object;

const PART_BYTES: usize = 1024 * 1024;

/// Tests both operations, then deletes the uploaded object or aborts the upload.
pub(super) async fn run(
    client: &Client,
    signer: &RequestSigner,
    key: &str,
    deadline: Instant,
    recorder: &mut ProbeRecorder,
) -> Vec<Exchange> {
    let mut exchanges = vec![send(client, signer.list_v1(), deadline).await];

    let creation = send(client, signer.create_upload(key), deadline).await;
    let upload_id = creation
        .response
        .as_ref()
        .ok()
        .and_then(|response| response.upload_id.clone());
    exchanges.push(creation);
    let Some(upload_id) = upload_id else {
        return exchanges;
    };

    let part = send(
        client,
        signer.upload_part(key, &upload_id, vec![b' '; PART_BYTES]),
        deadline,
    )
    .await;
    let etag = part
        .response
        .as_ref()
        .ok()
        .and_then(|response| response.etag.clone());
    exchanges.push(part);

    if let Some(etag) = etag {
        let request = signer.complete_upload(key, &upload_id, &etag);
        let completion = send(client, request, deadline).await;
        exchanges.push(completion.clone());
        if completion.is_ok() {
            exchanges
                .push(delete_object(client, signer, key, &completion, deadline, recorder).await);
            return exchanges;
        }
    }

    exchanges.push(send(client, signer.abort_upload(key, &upload_id), deadline).await);
    exchanges
}
