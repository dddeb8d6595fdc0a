//! Sends requests to MinIO's admin API, and turns its error codes into errors.
//!
//! Requests are signed like those of S3. Their bodies are encrypted with the admin's secret key.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::redact::redact_quoted;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use reqwest::{Method, Url};
use secrecy::ExposeSecret as _;
use serde_json::Value;

use super::encryption::{decrypt, encrypt};
use crate::kubernetes::PortForwards;
use crate::s3::client::Client;
use crate::s3::exchange::Exchange;
use crate::s3::request::{RequestSigner, S3Request};
use crate::s3::request_kind::RequestKind;
use crate::s3::response::S3Response;
use crate::s3::route::{Route, RouteError};
use crate::s3::runtime::block_on;
use crate::s3::send::{send_and_read, time_left};
use crate::s3::sign::canonical_query;
use crate::s3::{S3Credentials, S3Location};

const MAX_RESPONSE_BYTES: usize = 1024 * 1024;

pub(super) struct AdminApi<'a> {
    pub(super) forwards: PortForwards,
    pub(super) location: &'a S3Location,
    pub(super) credentials: &'a S3Credentials,
    /// The deadline for all requests together.
    pub(super) deadline: Instant,
    pub(super) now: Timestamp,
}

pub(super) struct AdminResponse {
    pub(super) status: u16,
    /// The error code, or empty.
    pub(super) code: String,
    body: Vec<u8>,
}

impl AdminApi<'_> {
    /// Decrypts and parses the JSON body of a response.
    pub(super) fn decrypt(&self, response: AdminResponse) -> Result<Value, RequestError> {
        let text = decrypt(
            self.credentials.secret_key.expose_secret(),
            &response.into_body()?,
        );
        text.and_then(|text| serde_json::from_slice(&text).ok())
            .ok_or_else(unreadable_response)
    }

    /// Calls an operation such as `user-info`, with `fields` in the query.
    pub(super) fn call(
        &self,
        method: Method,
        operation: &str,
        fields: &[(&str, &str)],
        body: Option<&Value>,
    ) -> Result<AdminResponse, RequestError> {
        let encrypt_body = |body: &Value| {
            encrypt(
                self.credentials.secret_key.expose_secret(),
                body.to_string().as_bytes(),
            )
        };
        let body = body
            .map(encrypt_body)
            .transpose()
            .map_err(setup_error)?
            .unwrap_or_default();

        self.send(|signer| {
            let mut url: Url = signer
                .server_url
                .join("/minio/admin/v3/")
                .expect("the path is a constant");
            url.set_path(&format!("{}{operation}", url.path()));
            if !fields.is_empty() {
                url.set_query(Some(&canonical_query(fields)));
            }

            signer.sign(S3Request {
                body,
                ..S3Request::unsigned(RequestKind::Admin, method, url)
            })
        })
    }

    pub(super) fn send(
        &self,
        build_request: impl FnOnce(&RequestSigner) -> S3Request,
    ) -> Result<AdminResponse, RequestError> {
        let client = new_client(&self.forwards, self.location, time_left(self.deadline))?;
        let signer = RequestSigner::new(self.location, Some(self.credentials), self.now)
            .map_err(setup_error)?;
        let request = build_request(&signer);
        let (exchange, body) = block_on(send_and_read(
            &client,
            request,
            self.deadline,
            MAX_RESPONSE_BYTES,
        ))
        .map_err(setup_error)?;

        let response = require_response(self.location, &client, exchange)?;

        // The admin API reports errors as JSON, and the S3 API as XML.
        let json_code = || {
            Some(
                serde_json::from_slice::<Value>(&body).ok()?["Code"]
                    .as_str()?
                    .to_owned(),
            )
        };
        let code = response.code.or_else(json_code).unwrap_or_default();

        Ok(AdminResponse {
            status: response.status,
            code,
            body,
        })
    }
}

impl AdminResponse {
    pub(super) fn require_success(self) -> Result<(), RequestError> {
        self.into_body().map(drop)
    }

    /// Returns the body of a successful response, and converts any other response into an error.
    pub(super) fn into_body(self) -> Result<Vec<u8>, RequestError> {
        let code = if self.code.is_empty() {
            self.status.to_string()
        } else {
            self.code
        };
        let error =
            |reason, message: &str| Err(RequestError::new(reason, format!("{message} ({code})")));

        match (self.status, code.as_str()) {
            (200..=299, _) => Ok(self.body),
            (_, "InvalidAccessKeyId" | "SignatureDoesNotMatch") => {
                let message = format!("the storage refuses the admin credentials ({code})");
                Err(RequestError::new(ErrorReason::Forbidden, message)
                    .hint("check that they are those of this storage's server"))
            }
            (403, _) => error(ErrorReason::Forbidden, "the admin credentials lack a right"),
            (_, "XMinioIAMServiceAccountNotAllowed") => error(
                ErrorReason::Conflict,
                "the storage has this access key, but disabled or expired",
            ),
            (_, "XMinioIAMServiceAccountSessionPolicyTooLarge") => {
                let message = format!("MinIO takes no policy for so many folders ({code})");
                Err(RequestError::new(ErrorReason::Rejected, message)
                    .hint(Hint::flag(Flag::CLUSTER, placeholder("NAME"))))
            }
            (400..=499, _) => error(ErrorReason::Rejected, "the storage refuses the request"),
            _ => error(ErrorReason::CannotTell, "the storage failed"),
        }
    }
}

/// Returns a client for the server. An invalid proxy is a mistake in the input, not a failed request.
pub(super) fn new_client(
    forwards: &PortForwards,
    location: &S3Location,
    timeout: Duration,
) -> Result<Client, RequestError> {
    let route = Route::find(forwards, location, timeout).map_err(|error| match error {
        RouteError::InvalidProxy(failure) => setup_error(failure),
        other => other.into(),
    })?;
    Client::new(location, route).map_err(setup_error)
}

/// Converts a local failure that prevented the request from being sent.
pub(super) fn setup_error(failure: Failure) -> RequestError {
    RequestError::new(ErrorReason::NotRequested, failure.message).optional_hint(failure.hint)
}

/// Fails unless the storage itself has responded.
pub(super) fn require_response(
    location: &S3Location,
    client: &Client,
    exchange: Exchange,
) -> Result<S3Response, RequestError> {
    if let Some(cause) = &exchange.proxy_failure
        && let Some(error) = client.route.error(ErrorReason::Unreachable, cause)
    {
        return Err(error);
    }
    exchange.response.map_err(|reason| {
        let message = format!(
            "`{}` does not answer: {}",
            location.endpoint.resolved_url(),
            redact_quoted(&reason)
        );
        RequestError::new(ErrorReason::Unreachable, message)
    })
}

pub(super) fn unreadable_response() -> RequestError {
    RequestError::new(
        ErrorReason::CannotTell,
        "the storage's answer cannot be read",
    )
}
