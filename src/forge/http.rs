//! Requests to one forge: the token, the deadlines, the retries, the size. What comes back is JSON, or a fault.
//!
//! Redirects are not followed and addresses in answers are not used: the token goes to the one API and nowhere else.
//! No async leaves this room: it holds one runtime and waits.

use std::cell::Cell;
use std::time::{Duration, Instant};

use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, Method, Url};
use secrecy::ExposeSecret as _;
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout_at};

use super::detect::{Project, is_loopback};
use super::fault::{self, Fault, Reason, Retry};
use super::retry;
use super::token::Token;
use super::transport;
use crate::failure::{Failure, outside, refused};
use crate::http_client;
use crate::redact::Redactor;

/// How large an answer may be, in MiB.
const LARGEST: usize = 64;
/// How many pages are read before a list counts as endless.
const PAGES: u32 = 400;
const CONNECT: Duration = Duration::from_secs(10);
/// How many times as long as one request all may take, waiting for rate limits included: one may be late twice, and answer
/// then.
const RUN: u32 = 3;

pub(super) struct Http {
    /// `None` only while it is dropped.
    runtime: Option<Runtime>,
    client: Client,
    api: Url,
    host: String,
    redactor: Redactor,
    end: Instant,
    /// How long one request may take, from the connection to the end of the answer.
    call: Duration,
    /// Whether the forge took the token.
    is_known: Cell<bool>,
    page_size: (&'static str, &'static str),
}

/// One request. The client adds the token.
struct Request<'a> {
    method: Method,
    url: Url,
    body: &'a Value,
    is_idempotent: bool,
}

#[derive(Debug)]
pub(super) struct Answer {
    pub(super) code: u16,
    /// The media type, without parameters.
    pub(super) media: String,
    /// How long the forge asks to wait.
    pub(super) wait: Option<Duration>,
    pub(super) is_limited: bool,
    /// Whether the forge took the token before.
    pub(super) was_known: bool,
    pub(super) has_next_page: bool,
    /// How many items all pages have, if the forge says so.
    pub(super) total: usize,
    pub(super) body: Vec<u8>,
}

impl Http {
    /// Makes the client; asks nothing.
    pub(super) fn new(project: &Project, token: &Token, call: Duration) -> Result<Self, Failure> {
        let api = Url::parse(&format!("{}/", project.api))
            .map_err(|error| refused(format!("`{}` is not the address of an API: {error}", project.api)))?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let started = Instant::now();
        Ok(Self {
            runtime: Some(runtime.map_err(|error| outside(format!("no runtime for the forge: {error}")))?),
            client: client(&api, headers(project, token)?, call)?,
            host: project.host().to_owned(),
            api,
            redactor: Redactor::new([token.secret.expose_secret()]),
            end: started.checked_add(call.saturating_mul(RUN)).unwrap_or(started),
            call,
            is_known: Cell::new(false),
            page_size: project.kind.traits().page_size,
        })
    }

    /// Sends a request to a path below the API and returns what the answer holds.
    pub(super) fn send(&self, method: Method, path: &str, body: &Value, is_idempotent: bool) -> Result<Value, Fault> {
        let request = Request { method, url: self.url(path), body, is_idempotent };
        fault::value(&self.answer(&request)?, &self.shown(&request.method, &request.url), &self.redactor)
    }

    /// Reads every page of a list.
    pub(super) fn list(&self, path: &str, query: &[(&str, &str)]) -> Result<Vec<Value>, Fault> {
        let mut all = Vec::new();
        let shown = self.shown(&Method::GET, &self.url(path));
        for page in 1..=PAGES {
            let mut url = self.url(path);
            // The number, not the address that the answer names: that one may be of another host.
            url.query_pairs_mut().extend_pairs(query).extend_pairs([self.page_size, ("page", &page.to_string())]);
            let request = Request { method: Method::GET, url, body: &Value::Null, is_idempotent: true };
            let answer = self.answer(&request)?;
            let Value::Array(items) = fault::value(&answer, &shown, &self.redactor)? else {
                return Err(Fault::new(Reason::Garbled, format!("{shown} returned no list")));
            };
            let is_empty = items.is_empty();
            all.extend(items);
            // Gitea's lists of labels name no next page, only how many labels there are.
            if !answer.has_next_page && (is_empty || answer.total <= all.len()) {
                return Ok(all);
            }
        }
        Err(Fault::new(Reason::Garbled, format!("{shown} has more than {PAGES} pages")))
    }

    /// Sends a request, again if that helps and does no harm, until it is answered or its time is over.
    fn answer(&self, request: &Request<'_>) -> Result<Answer, Fault> {
        self.runtime.as_ref().expect("the runtime is there until the drop").block_on(async {
            let mut repeated = 0;
            loop {
                let outcome = self.once(request).await;
                // One that never answered is not waited for as long as one that is starting again.
                let most = if self.is_known.get() { retry::REPETITIONS } else { retry::FIRST_CALL };
                let pause = retry::after(&outcome, request.is_idempotent, repeated).filter(|_| repeated < most);
                let is_in_time =
                    |pause: &Duration| Instant::now().checked_add(*pause).is_some_and(|then| then < self.end);
                let Some(pause) = pause.filter(is_in_time) else { break outcome };
                let _wait = tracing::info_span!("wait before the forge is asked again");
                sleep(pause).await;
                repeated += 1;
            }
        })
    }

    /// Sends a request once and reads the whole answer.
    async fn once(&self, request: &Request<'_>) -> Result<Answer, Fault> {
        let _call = tracing::info_span!("forge", call = %self.shown(&request.method, &request.url));
        let until = Instant::now().checked_add(self.call).map_or(self.end, |until| until.min(self.end));
        let exchange = async {
            let mut sent = self.client.request(request.method.clone(), request.url.clone());
            if !request.body.is_null() {
                sent = sent.header("content-type", "application/json").body(request.body.to_string());
            }
            self.read(sent.send().await.map_err(|error| transport::unsent(&error, &self.host))?).await
        };
        timeout_at(until.into(), exchange).await.unwrap_or_else(|_| Err(self.late(request)))
    }

    async fn read(&self, mut response: reqwest::Response) -> Result<Answer, Fault> {
        let header = |name: &str| response.headers().get(name).and_then(|value| value.to_str().ok());
        let media = header("content-type").and_then(|media| media.split(';').next()).unwrap_or_default().trim();
        let has_next_page = header("link").is_some_and(|link| link.contains("rel=\"next\""));
        let total = header("x-total-count").and_then(|count| count.parse().ok()).unwrap_or_default();
        let code = response.status().as_u16();
        let media = media.to_ascii_lowercase();
        let wait = retry::wait(header);
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|_| transport::cut(&self.host))? {
            if body.len() + chunk.len() > LARGEST << 20 {
                let fact = format!("an answer of `{}` is larger than {LARGEST} MiB", self.host);
                return Err(Fault::new(Reason::Garbled, fact));
            }
            body.extend_from_slice(&chunk);
        }
        let (is_limited, wait) = retry::limit(code, wait, &body);
        let was_known = self.is_known.replace(self.is_known.get() || (200..300).contains(&code));
        Ok(Answer { code, media, wait, is_limited, was_known, has_next_page, total, body })
    }

    /// The fault of a request that was not answered in time: its own, or that of the run.
    fn late(&self, request: &Request<'_>) -> Fault {
        let fact = if Instant::now() >= self.end {
            let seconds = self.call.saturating_mul(RUN).as_secs_f64();
            format!("{} got no answer within {seconds} s", self.shown(&request.method, &request.url))
        } else {
            format!("`{}` did not answer completely within {} s", self.host, self.call.as_secs_f64())
        };
        Fault { retry: Retry::IfIdempotent, ..Fault::new(Reason::TimedOut, fact) }
    }

    fn url(&self, path: &str) -> Url {
        self.api.join(path).expect("paths are percent-encoded")
    }

    /// Returns a request as messages name it, without its query.
    fn shown(&self, method: &Method, url: &Url) -> String {
        format!("`{} {}` on `{}`", method, self.redactor.text(url.path()), self.host)
    }
}

impl Drop for Http {
    fn drop(&mut self) {
        // A name that is still being resolved must not hold up the end of the program.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn client(api: &Url, headers: HeaderMap, call: Duration) -> Result<Client, Failure> {
    let builder = http_client::builder().default_headers(headers).referer(false).connect_timeout(CONNECT.min(call));
    // What is on this machine is not asked through a proxy; what is not encrypted needs no certificates.
    let builder = if api.host_str().is_some_and(is_loopback) { builder.no_proxy() } else { builder };
    let builder = if api.scheme() == "http" { builder.tls_certs_only([]) } else { builder };
    builder.build().map_err(|_| {
        outside("this machine has no CA certificates, so it cannot verify any forge")
            .hint("apt-get install ca-certificates")
    })
}

fn headers(project: &Project, token: &Token) -> Result<HeaderMap, Failure> {
    let traits = project.kind.traits();
    let (name, before) = traits.token_header;
    let mut value = HeaderValue::from_str(&format!("{before}{}", token.secret.expose_secret()))
        .map_err(|_| refused(format!("`{}` has characters that no token has", token.variable)))?;
    value.set_sensitive(true);
    let fixed = traits.headers.iter().map(|(name, value)| (*name, HeaderValue::from_static(value)));
    Ok(fixed.chain([(name, value)]).map(|(name, value)| (HeaderName::from_static(name), value)).collect())
}
