//! Tests whether credentials have the permissions that backups need, and whether they have more.
//!
//! Every operation is really sent, so a permission is only reported as missing after the server
//! denied it. The test objects are small and are deleted immediately.

use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::model::permission::Permission;

use super::client::Client;
use super::dialect_search::adapt_to_listing;
use super::exchange::Exchange;
use super::request::RequestSigner;
use super::request_kind::RequestKind;
use super::route::Route;
use super::runtime::block_on;
use super::send::{send, time_left};
use super::{ListQuery, S3Credentials, S3Location};
use crate::kubernetes::PortForwards;

const MAX_CONCURRENT_LOCATIONS: usize = 8;
const BODY: &[u8] =
    b"Written by `leeward key`, which removes it at once; it may be deleted at any time.\n";

/// The result of trying one S3 operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperationTest {
    pub operation: &'static str,
    pub result: Permission,
}

impl OperationTest {
    /// Returns the S3 error code if the operation was denied.
    pub fn denial_code(&self) -> Option<&str> {
        match &self.result {
            Permission::Refused { code } => Some(code),
            Permission::Allowed | Permission::Unknown { .. } => None,
        }
    }
}

/// The permissions of the credentials at one location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PermissionReport {
    pub operations: Vec<OperationTest>,
    /// Whether they can also list objects outside the location. `None` if that was inconclusive.
    pub has_wider_access: Option<bool>,
    /// The key of a test object that may not have been deleted.
    pub leftover_key: Option<String>,
}

/// Tests `credentials` at every location, using a test object called `object_name`.
///
/// # Errors
/// Fails if a location or the credentials cannot be used to build a request.
pub fn test_permissions(
    forwards: &PortForwards,
    locations: &[S3Location],
    credentials: &S3Credentials,
    object_name: &str,
    timeout: Duration,
    now: Timestamp,
) -> Result<Vec<PermissionReport>, Failure> {
    let deadline = Instant::now() + timeout;
    let tests = locations.iter().map(|location| async move {
        let outside_location = location_outside(location, locations, object_name);
        let client = Client::new(
            location,
            Route::find(forwards, location, time_left(deadline))?,
        )?;
        let signer = RequestSigner::new(location, Some(credentials), now)?;
        let mut report = test_location(&client, &signer, object_name, deadline).await;
        let outside_listing = send(
            &client,
            RequestSigner::new(&outside_location, Some(credentials), now)?
                .list_without_prefix(signer.dialect()),
            deadline,
        )
        .await;

        // A 404 counts as access: the server reveals that a bucket is missing only to credentials
        // that may list it.
        report.has_wider_access = match outside_listing.status() {
            _ if outside_listing.proxy_failure.is_some() => None,
            Some(403) => Some(false),
            Some(200 | 404) => Some(true),
            _ => None,
        };
        Ok(report)
    });

    block_on(
        stream::iter(tests)
            .buffered(MAX_CONCURRENT_LOCATIONS)
            .collect::<Vec<_>>(),
    )?
    .into_iter()
    .collect()
}

/// Returns a location that credentials limited to `allowed` should not be able to list.
///
/// That is the top of the bucket of `location`. If the whole bucket is allowed, it is a bucket
/// called `unused_name`, which does not exist.
fn location_outside(
    location: &S3Location,
    allowed: &[S3Location],
    unused_name: &str,
) -> S3Location {
    let is_whole_bucket_allowed = allowed
        .iter()
        .any(|other| other.bucket == location.bucket && other.prefix.is_empty());
    let bucket = if is_whole_bucket_allowed {
        unused_name.to_owned()
    } else {
        location.bucket.clone()
    };
    S3Location {
        bucket,
        prefix: String::new(),
        ..location.clone()
    }
}

async fn test_location(
    client: &Client,
    signer: &RequestSigner,
    object_name: &str,
    deadline: Instant,
) -> PermissionReport {
    let object_key = signer.object_key(object_name);
    let mut report = PermissionReport {
        operations: Vec::new(),
        has_wider_access: None,
        leftover_key: None,
    };

    // The listings come first, because a HEAD response has no body that explains an error.
    let prefix = signer.object_key("");
    for kind in [RequestKind::ListV1, RequestKind::List, RequestKind::Head] {
        let exchange = loop {
            let request = match kind {
                RequestKind::ListV1 => signer.list_v1(),
                RequestKind::List => signer.list(ListQuery::below(&prefix), None),
                _ => signer.head_bucket(),
            };
            let exchange = send(client, request, deadline).await;
            if !kind.is_listing() || !adapt_to_listing(&exchange, client, signer, deadline).await {
                break exchange;
            }
        };
        report.add(&exchange);
        // Stop before writing to a missing bucket, because SeaweedFS would create it.
        if exchange.response.is_err() || exchange.proxy_failure.is_some() || exchange.is_not_found()
        {
            return report;
        }
    }

    test_plain_upload(client, signer, &object_key, deadline, &mut report).await;
    test_multipart_upload(client, signer, &object_key, deadline, &mut report).await;
    report
}

/// Writes, reads and deletes an object. Each request is sent even if an earlier one was denied.
async fn test_plain_upload(
    client: &Client,
    signer: &RequestSigner,
    object_key: &str,
    deadline: Instant,
    report: &mut PermissionReport,
) {
    let put = send(client, signer.put(object_key, BODY.to_vec()), deadline).await;
    report.add(&put);
    report.add(&send(client, signer.get(object_key), deadline).await);

    let deletion = send(client, signer.delete(object_key), deadline).await;
    let may_be_written = !put.is_refusal();
    if may_be_written && !deletion.is_ok() {
        report.leftover_key = Some(object_key.to_owned());
    }
    report.add(&deletion);
}

/// Starts an upload, sends one part, and aborts the upload.
async fn test_multipart_upload(
    client: &Client,
    signer: &RequestSigner,
    object_key: &str,
    deadline: Instant,
    report: &mut PermissionReport,
) {
    let creation = send(client, signer.create_upload(object_key), deadline).await;
    report.add(&creation);
    let Some(upload_id) = creation
        .response
        .ok()
        .and_then(|response| response.upload_id)
    else {
        return;
    };

    let part = signer.upload_part(object_key, &upload_id, BODY.to_vec());
    report.add(&send(client, part, deadline).await);

    let abort = send(
        client,
        signer.abort_upload(object_key, &upload_id),
        deadline,
    )
    .await;
    if !abort.is_ok() {
        report.leftover_key = Some(object_key.to_owned());
    }
    report.add(&abort);
}

impl PermissionReport {
    fn add(&mut self, exchange: &Exchange) {
        // After a denied write, a 404 still shows that reading is allowed.
        let is_permitted_read = exchange.kind == RequestKind::Get && exchange.status() == Some(404);
        let result = match &exchange.response {
            _ if let Some(cause) = &exchange.proxy_failure => Permission::Unknown {
                reason: format!(
                    "no response through the proxy or the port forward ({cause}); `NO_PROXY` bypasses a proxy"
                ),
            },
            _ if exchange.is_ok() || is_permitted_read => Permission::Allowed,
            Ok(response) => {
                let code = response
                    .code
                    .clone()
                    .unwrap_or_else(|| response.status.to_string());
                // A server error says nothing about the permissions.
                if exchange.is_refusal() {
                    Permission::Refused { code }
                } else {
                    Permission::Unknown { reason: code }
                }
            }
            Err(reason) => Permission::Unknown {
                reason: reason.clone(),
            },
        };

        self.operations.push(OperationTest {
            operation: exchange.kind.operation(),
            result,
        });
    }
}
