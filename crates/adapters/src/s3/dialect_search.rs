//! Finds the [`Dialect`] that a server accepts.
//!
//! Another form is tried only after a refusal, and is adopted only if it returns a listing. So a
//! denied permission stays a denied permission.

use std::time::{Duration, Instant};

use super::client::Client;
use super::dialect::Dialect;
use super::exchange::Exchange;
use super::refusal::KEY_ERROR_CODES;
use super::request::RequestSigner;
use super::response::S3Response;
use super::send::{send, time_left};

/// The time limit for trying other forms. The name `BUCKET.HOST` may lead nowhere.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The codes with which Alibaba OSS and Tencent COS demand the bucket in the host name.
const PATH_STYLE_ERROR_CODES: [&str; 2] =
    ["SecondLevelDomainForbidden", "PathStyleDomainForbidden"];

/// Error codes after which no other dialect is tried. Like `KEY_ERROR_CODES`, they show that the
/// server has understood the request.
const UNRELATED_ERROR_CODES: [&str; 4] = [
    "AuthorizationHeaderMalformed",
    "InvalidObjectState",
    "NoSuchKey",
    "RequestTimeTooSkewed",
];

/// A request that the server has refused.
pub(super) struct Refusal<'a> {
    pub(super) response: &'a S3Response,
    /// The form in which it was sent.
    pub(super) dialect: Dialect,
    /// The prefix or the object key of the request. The trial listings use it too, because a policy
    /// may deny the listing of any other prefix.
    pub(super) prefix: &'a str,
}

impl Refusal<'_> {
    /// Changes the signer's dialect if another one works. Returns whether to repeat the request.
    ///
    /// No change is ever undone, so a request is repeated at most twice.
    pub(super) async fn adapt(
        &self,
        client: &Client,
        signer: &RequestSigner,
        time_left: Duration,
    ) -> bool {
        let Self {
            response,
            dialect,
            prefix,
        } = *self;
        let code = response.code.as_deref().unwrap_or_default();
        if KEY_ERROR_CODES.contains(&code) || UNRELATED_ERROR_CODES.contains(&code) {
            return false;
        }

        // The trial listings use `ListObjects` (v1), which the operator needs too.
        let deadline = Instant::now() + TRIAL_TIMEOUT.min(time_left / 2);
        let can_list = async |has_bucket_in_host| {
            let request = signer.list_one(
                prefix,
                Dialect {
                    has_bucket_in_host,
                    lists_with_v1: true,
                },
            );
            send(client, request, deadline).await.is_ok()
        };
        let may_lack_v2 = !dialect.lists_with_v1 && matches!(response.status, 400 | 405 | 501);
        let may_need_host = !dialect.has_bucket_in_host
            && signer.has_virtual_host()
            && matches!(response.status, 301 | 400 | 403..=405);

        if may_lack_v2 && can_list(dialect.has_bucket_in_host).await {
            signer.switch_to_v1();
        } else if may_need_host && (PATH_STYLE_ERROR_CODES.contains(&code) || can_list(true).await)
        {
            signer.switch_to_virtual_host();
        }
        signer.dialect() != dialect
    }
}

/// Like [`Refusal::adapt`], for the signer's latest listing of its own prefix.
pub(super) async fn adapt_to_listing(
    listing: &Exchange,
    client: &Client,
    signer: &RequestSigner,
    deadline: Instant,
) -> bool {
    let Ok(response) = &listing.response else {
        return false;
    };
    let refusal = Refusal {
        response,
        dialect: signer.dialect(),
        prefix: &signer.object_key(""),
    };
    refusal.adapt(client, signer, time_left(deadline)).await
}
