//! A blocking JSON client for one forge, with authentication, time and size limits, retries and
//! pagination.
//!
//! It follows neither redirects nor URLs in responses, so the token is sent only to the configured
//! API.

use std::cell::Cell;
use std::time::{Duration, Instant};

use leeward_core::failure::{Failure, external, refused};
use leeward_core::redact::Redactor;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, Method, Url};
use secrecy::ExposeSecret as _;
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};

use super::detect::Project;
use super::error::{self, ApiError, ApiErrorKind, Retry};
use super::kind::QueryParameter;
use super::response::{ForgeResponse, TokenHeaders};
use super::retry::{self, Idempotence};
use super::token::Token;
use super::transport;
use crate::net::http_client;
use crate::net::http_client::is_loopback;

const MAX_RESPONSE_MIB: usize = 64;
/// The page limit, which guards against a list that never ends.
const MAX_PAGES: u32 = 400;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for all requests and waits together, as a multiple of the limit for one request.
const TOTAL_TIMEOUT_FACTOR: u32 = 3;

pub(super) struct HttpClient {
    /// `None` only during `drop`.
    runtime: Option<Runtime>,
    client: Client,
    api_url: Url,
    host: String,
    redactor: Redactor,
    /// What is left of the time for all requests and waits. The caller's other work does not count.
    time_left: Cell<Duration>,
    /// The time limit for one request, from connecting to the end of the response.
    request_timeout: Duration,
    /// Whether any request has succeeded.
    has_succeeded: Cell<bool>,
    page_size: QueryParameter,
}

/// One request. The client adds the token.
struct Request<'a> {
    method: Method,
    url: Url,
    /// `Null` sends no body.
    body: &'a Value,
    idempotence: Idempotence,
    /// Replaces the API's token header with HTTP basic authentication.
    password: Option<&'a Token>,
}

impl Request<'_> {
    fn get(url: Url) -> Self {
        Self {
            method: Method::GET,
            url,
            body: &Value::Null,
            idempotence: Idempotence::Idempotent,
            password: None,
        }
    }
}

impl HttpClient {
    /// Creates the client without sending a request.
    pub(super) fn new(
        project: &Project,
        token: &Token,
        request_timeout: Duration,
    ) -> Result<Self, Failure> {
        let api = Url::parse(&format!("{}/", project.api_url)).map_err(|error| {
            refused(format!(
                "`{}` is not the address of an API: {error}",
                project.api_url
            ))
        })?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();

        Ok(Self {
            runtime: Some(
                runtime.map_err(|error| external(format!("no runtime for the forge: {error}")))?,
            ),
            client: build_client(&api, default_headers(project, token)?, request_timeout)?,
            host: project.host(),
            api_url: api,
            redactor: Redactor::new([token.secret.expose_secret()]),
            time_left: Cell::new(request_timeout.saturating_mul(TOTAL_TIMEOUT_FACTOR)),
            request_timeout,
            has_succeeded: Cell::new(false),
            page_size: project.kind.profile().page_size,
        })
    }

    /// Sends a request to a path relative to the API root, and returns the JSON response.
    pub(super) fn send(
        &self,
        method: Method,
        path: &str,
        body: &Value,
        idempotence: Idempotence,
    ) -> Result<Value, ApiError> {
        let request = Request {
            method,
            url: self.url(path),
            body,
            idempotence,
            password: None,
        };

        error::parse_response(
            &self.send_with_retries(&request)?,
            &self.describe_request(&request.method, &request.url),
            &self.redactor,
        )
    }

    /// Returns the JSON response to a `GET`, and the headers that describe the token.
    pub(super) fn get_with_token_headers(
        &self,
        path: &str,
    ) -> Result<(Value, TokenHeaders), ApiError> {
        let request = Request::get(self.url(path));
        let response = self.send_with_retries(&request)?;
        let description = self.describe_request(&request.method, &request.url);
        let value = error::parse_response(&response, &description, &self.redactor)?;
        Ok((value, response.token))
    }

    /// Returns whether the token may use a service of Git's HTTP protocol, such as
    /// `git-receive-pack`. The request only lists references. `repository` is relative to the API root.
    pub(super) fn allows_git_service(
        &self,
        repository: &str,
        service: &str,
        token: &Token,
    ) -> Result<bool, ApiError> {
        let request = Request {
            password: Some(token),
            ..Request::get(self.url(&format!("{repository}/info/refs?service={service}")))
        };
        let response = self.send_with_retries(&request)?;
        let is_advertisement =
            response.media_type == format!("application/x-{service}-advertisement");

        match response.code {
            200 if is_advertisement => Ok(true),
            300..=404 if !response.is_rate_limited => Ok(false),
            code => {
                let description = self.describe_request(&request.method, &request.url);
                let message = format!("{description} returned {code} without Git references");
                Err(ApiError::new(ApiErrorKind::InvalidResponse, message))
            }
        }
    }

    /// Reads the pages of a list, up to the first that has an item for which `is_last` holds.
    pub(super) fn list_until(
        &self,
        path: &str,
        query: &[(&str, &str)],
        is_last: impl Fn(&Value) -> bool,
    ) -> Result<Vec<Value>, ApiError> {
        let mut all_items = Vec::new();
        let description = self.describe_request(&Method::GET, &self.url(path));
        for page in 1..=MAX_PAGES {
            let mut url = self.url(path);

            // Count pages instead of following the `Link` header, which could point to another
            // host.
            url.query_pairs_mut()
                .extend_pairs(query)
                .append_pair(self.page_size.name, self.page_size.value)
                .append_pair("page", &page.to_string());

            let response = self.send_with_retries(&Request::get(url))?;
            let Value::Array(items) =
                error::parse_response(&response, &description, &self.redactor)?
            else {
                return Err(ApiError::new(
                    ApiErrorKind::InvalidResponse,
                    format!("{description} returned no list"),
                ));
            };

            let is_page_empty = items.is_empty();
            let has_last_item = items.iter().any(&is_last);
            all_items.extend(items);

            // Gitea's label lists have no `Link` header, only a total count.
            let is_below_total = !is_page_empty
                && response
                    .total_items
                    .is_some_and(|total| all_items.len() < total);
            let has_more = response.has_next_page || is_below_total;
            if has_last_item || !has_more {
                return Ok(all_items);
            }
        }

        Err(ApiError::new(
            ApiErrorKind::InvalidResponse,
            format!("{description} has more than {MAX_PAGES} pages"),
        ))
    }

    /// Sends a request, and retries it while that is safe and there is time left.
    fn send_with_retries(&self, request: &Request<'_>) -> Result<ForgeResponse, ApiError> {
        self.runtime
            .as_ref()
            .expect("the runtime is there until the drop")
            .block_on(async {
                let mut retries = 0;
                loop {
                    let outcome = self.send_once(request).await;

                    // A forge that has responded before may be restarting, so it gets more retries.
                    let max_retries = if self.has_succeeded.get() {
                        retry::MAX_RETRIES
                    } else {
                        retry::MAX_INITIAL_RETRIES
                    };
                    if retries >= max_retries {
                        break outcome;
                    }

                    let delay = retry::retry_delay(&outcome, request.idempotence, retries);
                    let Some(delay) = delay.filter(|delay| *delay < self.time_left.get()) else {
                        break outcome;
                    };

                    let _timer = tracing::info_span!("wait before the forge is asked again");
                    sleep(delay).await;
                    self.spend(delay);
                    retries += 1;
                }
            })
    }

    async fn send_once(&self, request: &Request<'_>) -> Result<ForgeResponse, ApiError> {
        let description = self.describe_request(&request.method, &request.url);
        let _timer = tracing::info_span!("forge", call = %description);
        let exchange = async {
            let mut builder = self
                .client
                .request(request.method.clone(), request.url.clone());
            if let Some(token) = request.password {
                builder = builder.basic_auth("x-access-token", Some(token.secret.expose_secret()));
            }
            if !request.body.is_null() {
                builder = builder
                    .header("content-type", "application/json")
                    .body(request.body.to_string());
            }

            self.read_response(
                builder.send().await.map_err(|error| {
                    transport::connection_error(&error, &request.url, &self.host)
                })?,
            )
            .await
        };

        let started = Instant::now();
        let outcome = timeout(self.request_timeout.min(self.time_left.get()), exchange).await;
        self.spend(started.elapsed());
        outcome.unwrap_or_else(|_| Err(self.timeout_error(request)))
    }

    fn spend(&self, duration: Duration) {
        self.time_left
            .set(self.time_left.get().saturating_sub(duration));
    }

    async fn read_response(
        &self,
        mut response: reqwest::Response,
    ) -> Result<ForgeResponse, ApiError> {
        let header = |name: &str| {
            response
                .headers()
                .get(name)
                .and_then(|value| value.to_str().ok())
        };
        let media_type = header("content-type")
            .and_then(|media_type| media_type.split(';').next())
            .unwrap_or_default()
            .trim();
        let has_next_page = header("link").is_some_and(|link| link.contains("rel=\"next\""));
        let total_items = header("x-total-count").and_then(|count| count.parse().ok());
        let token = TokenHeaders {
            scopes: header("x-oauth-scopes").map(str::to_owned),
            expiry: header("github-authentication-token-expiration").map(str::to_owned),
        };
        let code = response.status().as_u16();
        let media_type = media_type.to_ascii_lowercase();
        let wait = retry::requested_wait(header);
        let mut body = Vec::new();

        while let Some(chunk) = response
            .chunk()
            .await
            .map_err(|_| transport::interrupted_response_error(&self.host))?
        {
            if body.len() + chunk.len() > MAX_RESPONSE_MIB * 1024 * 1024 {
                let message = format!(
                    "an answer of `{}` is larger than {MAX_RESPONSE_MIB} MiB",
                    self.host
                );
                return Err(ApiError::new(ApiErrorKind::InvalidResponse, message));
            }
            body.extend_from_slice(&chunk);
        }

        let rate_limit = retry::detect_rate_limit(code, wait, &body);
        let token_worked_before = self.has_succeeded.get();
        if (200..300).contains(&code) {
            self.has_succeeded.set(true);
        }

        Ok(ForgeResponse {
            code,
            media_type,
            retry_after: rate_limit.wait,
            is_rate_limited: rate_limit.is_exceeded,
            token_worked_before,
            has_next_page,
            total_items,
            token,
            body,
        })
    }

    /// Returns the error for reaching the request timeout or the overall time limit.
    fn timeout_error(&self, request: &Request<'_>) -> ApiError {
        let message = if self.time_left.get().is_zero() {
            let seconds = self
                .request_timeout
                .saturating_mul(TOTAL_TIMEOUT_FACTOR)
                .as_secs_f64();
            format!(
                "{} got no answer within {seconds} s",
                self.describe_request(&request.method, &request.url)
            )
        } else {
            format!(
                "`{}` did not answer completely within {} s",
                self.host,
                self.request_timeout.as_secs_f64()
            )
        };

        ApiError {
            retry: Retry::IfIdempotent,
            ..ApiError::new(ApiErrorKind::TimedOut, message)
        }
    }

    fn url(&self, path: &str) -> Url {
        self.api_url.join(path).expect("paths are percent-encoded")
    }

    /// Formats a request for messages, without its query string.
    fn describe_request(&self, method: &Method, url: &Url) -> String {
        format!(
            "`{} {}` on `{}`",
            method,
            self.redactor.redact(url.path()),
            self.host
        )
    }
}

impl Drop for HttpClient {
    fn drop(&mut self) {
        // A pending DNS lookup must not delay the exit of the program.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn build_client(
    api: &Url,
    headers: HeaderMap,
    request_timeout: Duration,
) -> Result<Client, Failure> {
    let builder = http_client::builder()
        .default_headers(headers)
        .referer(false)
        .connect_timeout(CONNECT_TIMEOUT.min(request_timeout));

    // A proxy cannot reach this machine's loopback addresses.
    let builder = if api.host_str().is_some_and(is_loopback) {
        builder.no_proxy()
    } else {
        builder
    };
    // Plain HTTP has to work without CA certificates, so load none.
    let builder = if api.scheme() == "http" {
        builder.tls_certs_only([])
    } else {
        builder
    };

    builder.build().map_err(|_| {
        external("this machine has no CA certificates, so it cannot verify any forge")
            .hint("apt-get install ca-certificates")
    })
}

fn default_headers(project: &Project, token: &Token) -> Result<HeaderMap, Failure> {
    let profile = project.kind.profile();
    let prefix = profile.token_prefix;
    let mut value = HeaderValue::from_str(&format!("{prefix}{}", token.secret.expose_secret()))
        .map_err(|_| {
            refused(format!(
                "`{}` has characters that no token has",
                token.variable
            ))
        })?;

    value.set_sensitive(true);
    let fixed = profile
        .headers
        .iter()
        .map(|(name, value)| (*name, HeaderValue::from_static(value)));
    Ok(fixed
        .chain([(profile.token_header, value)])
        .map(|(name, value)| (HeaderName::from_static(name), value))
        .collect())
}
