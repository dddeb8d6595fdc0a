//! One request to the API server: its deadlines, its repetitions, its size; and how many are under way at a time.
//! Must never send a write that `write` did not ask for, and never wait beyond the deadline of the run.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use http::Request;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use kube::Client;
use kube::client::Body;
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout, timeout_at};

use super::access::Access;
use super::answer::{self, Label, Reply};
use super::transport::{self, Broken};
use crate::model::live::{Reason, Trouble};

/// How many requests are under way at a time.
pub(super) const IN_FLIGHT: usize = 32;
/// How often a request is repeated.
const REPETITIONS: u32 = 4;
/// The first pause; each later one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// How large an answer may be.
const LARGEST: usize = 64 * 1024 * 1024;
/// How long a run takes at most, whatever was asked for.
const LONGEST: Duration = Duration::from_hours(24);
/// How many requests one connection is opened for.
const PER_CONNECTION: usize = 3;
/// How long a request waits for its turn.
const PATIENCE: Duration = Duration::from_millis(40);

/// What takes the blocks of an answer.
pub(super) type Take<'a> = dyn FnMut(&[u8]) + 'a;

/// A request.
#[derive(Debug, Clone)]
pub(super) struct Call {
    pub(super) method: &'static str,
    /// Path and query.
    pub(super) path: String,
    /// The form in which the answer is wanted.
    pub(super) accept: &'static str,
    /// Media type and bytes of what is sent.
    pub(super) body: Option<(&'static str, Vec<u8>)>,
    /// Whether it is sent again where that may help.
    pub(super) is_repeated: bool,
}

impl Call {
    /// Returns the read of a path as JSON.
    pub(super) fn get(path: impl Into<String>) -> Self {
        Self { method: "GET", path: path.into(), accept: "application/json", body: None, is_repeated: true }
    }

    /// Returns a request that sends an object.
    pub(super) fn send(method: &'static str, path: String, media: &'static str, object: &Value) -> Self {
        Self { method, body: Some((media, object.to_string().into_bytes())), ..Self::get(path) }
    }
}

/// What came back.
#[derive(Debug, Clone)]
pub(super) struct Answer {
    /// HTTP status.
    pub(super) code: u16,
    /// The media type, without parameters.
    pub(super) media: String,
    /// How long the server wants to be left alone.
    pub(super) retry_after: Option<Duration>,
    /// The whole body.
    pub(super) body: Vec<u8>,
}

/// The way to the API server.
pub(super) struct Wire {
    /// kube's client, its own repetitions switched off.
    client: Client,
    /// Scheme, host and port, for messages.
    server: String,
    /// Until when things may be asked.
    end: Instant,
    /// How long everything that is asked may take.
    deadline: Duration,
    /// How long one request may take, its repetitions included.
    request_timeout: Duration,
    /// Requests sent.
    sent: AtomicUsize,
}

impl Wire {
    /// Returns the way to a server for one run.
    pub(super) fn new(client: Client, server: String, started: Instant, access: &Access) -> Self {
        let deadline = access.deadline;
        let request_timeout = access.request_timeout;
        Self {
            client,
            server,
            end: started + deadline.min(LONGEST),
            deadline,
            request_timeout,
            sent: AtomicUsize::new(0),
        }
    }

    /// Sets the deadline for all requests from now on.
    pub(super) fn give(&mut self, time: Duration) {
        (self.deadline, self.end) = (time, Instant::now() + time.min(LONGEST));
    }

    /// Gives the whole time again, from now on.
    pub(super) fn start_over(&mut self) {
        self.give(self.deadline);
    }

    /// Returns how many requests were sent.
    pub(super) fn sent(&self) -> usize {
        self.sent.load(Ordering::Relaxed)
    }

    /// Reads a path that names no object, such as `/openapi/v3`.
    pub(super) async fn read(&self, path: &str) -> Reply {
        self.ask(&Call::get(path), &Label::path(path)).await
    }

    /// Sends a request and returns what its answer says; that there is none is trouble.
    pub(super) async fn ask(&self, call: &Call, label: &Label) -> Reply {
        self.send(call).await.map_or_else(Reply::Trouble, |answer| answer::read(&answer, label))
    }

    /// Sends a request, again where that may help, until it is answered or its time is over.
    pub(super) async fn send(&self, call: &Call) -> Result<Answer, Trouble> {
        self.pour(call, None, &mut |_| {}).await
    }

    /// Sends a request as [`Self::send`] does, and gives a good answer of a media type away block by block, as it comes;
    /// what is returned then has no body. Once something was given away, nothing is asked again.
    pub(super) async fn pour(&self, call: &Call, media: Option<&str>, take: &mut Take<'_>) -> Result<Answer, Trouble> {
        let now = Instant::now();
        if now >= self.end {
            return Err(self.late());
        }
        let until = now.checked_add(self.request_timeout).map_or(self.end, |until| until.min(self.end));
        let mut repeated = 0;
        loop {
            self.sent.fetch_add(1, Ordering::Relaxed);
            let once = timeout_at(until.into(), self.once(call, media, take)).await;
            let Ok(outcome) = once else { return Err(self.late()) };
            // A server may name a time that no clock reaches.
            let in_time = |pause: &Duration| Instant::now().checked_add(*pause).is_some_and(|then| then < until);
            let pause = pause(&outcome, repeated).filter(|_| call.is_repeated).filter(in_time);
            let Some(pause) = pause else { return outcome.map_err(|broken| broken.trouble) };
            let _wait = tracing::info_span!("wait before the API server is asked again");
            sleep(pause).await;
            repeated += 1;
        }
    }

    /// Sends a request once and reads the whole answer, or gives it away.
    async fn once(&self, call: &Call, media: Option<&str>, take: &mut Take<'_>) -> Result<Answer, Broken> {
        let _call = self.span(call);
        let (head, mut body) = self.respond(call).await?;
        if head.code != 200 || media != Some(head.media.as_str()) {
            let body = Limited::new(body, LARGEST).collect().await.map_err(|error| {
                let fact = format!("the answer is larger than {} MiB", LARGEST >> 20);
                let too_large = Broken { trouble: Trouble::new(Reason::CannotTell, fact), may_pass: false };
                if error.is::<LengthLimitError>() { too_large } else { transport::cut(&self.server) }
            })?;
            return Ok(Answer { body: body.to_bytes().into(), ..head });
        }
        let mut is_begun = false;
        while let Some(frame) = body.frame().await {
            let cut = |_| Broken { may_pass: !is_begun, ..transport::cut(&self.server) };
            if let Some(block) = frame.map_err(cut)?.data_ref().filter(|block| !block.is_empty()) {
                take(block);
                is_begun = true;
            }
        }
        Ok(head)
    }

    /// Opens what `-v` shows of a request.
    pub(super) fn span(&self, call: &Call) -> tracing::Span {
        tracing::info_span!("kubernetes", method = call.method, url = %format_args!("{}{}", self.server, call.path))
    }

    /// Sends a request once; returns the answer without its body, and the body as it comes.
    pub(super) async fn respond(&self, call: &Call) -> Result<(Answer, Body), Broken> {
        let request = Request::builder().method(call.method).uri(&call.path).header("accept", call.accept);
        let request = match &call.body {
            None => request.body(Body::empty()),
            Some((media, body)) => request.header("content-type", *media).body(Body::from(body.clone())),
        };
        let request = request.map_err(|error| {
            let fact = format!("cannot create a request for `{}`: {error}", call.path);
            Broken { trouble: Trouble::new(Reason::CannotTell, fact), may_pass: false }
        })?;
        let response = self.client.send(request).await.map_err(|error| transport::unsent(&error, &self.server))?;
        let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
        let media = header("content-type").and_then(|value| value.split(';').next()).unwrap_or_default().trim();
        let retry_after = header("retry-after").and_then(|value| value.parse().ok()).map(Duration::from_secs);
        let code = response.status().as_u16();
        let media = media.to_ascii_lowercase();
        Ok((Answer { code, media, retry_after, body: Vec::new() }, response.into_body()))
    }

    /// Returns that no answer came in time.
    fn late(&self) -> Trouble {
        if Instant::now() >= self.end {
            let seconds = self.deadline.as_secs_f64();
            let fact = format!("it was not read within the time limit for all reads, {seconds} s");
            let longer = format!("--timeout {}", 2 * self.deadline.as_secs().max(1));
            return Trouble::new(Reason::TimedOut, fact).hint(longer);
        }
        let fact =
            format!("`{}` did not answer completely within {} s", self.server, self.request_timeout.as_secs_f64());
        Trouble::new(Reason::TimedOut, fact)
    }
}

/// Returns how long to wait before a request is repeated; `None` where it is not.
fn pause(outcome: &Result<Answer, Broken>, repeated: u32) -> Option<Duration> {
    let pause = FIRST_PAUSE * 2_u32.pow(repeated);
    match outcome {
        _ if repeated == REPETITIONS => None,
        Ok(answer) if [429, 502, 503, 504].contains(&answer.code) => {
            Some(pause.max(answer.retry_after.unwrap_or_default()))
        }
        Err(broken) if broken.may_pass => Some(pause),
        _ => None,
    }
}

/// Waits for everything that is asked; what is answered first comes first.
pub(super) async fn together<T>(asked: impl Iterator<Item = impl Future<Output = T>>) -> Vec<T> {
    stream::iter(asked).buffer_unordered(IN_FLIGHT).collect().await
}

/// The turns of some requests: few are under way at first, because a new connection costs as many ways to the server and back as
/// three requests on one that is open; more once an answer is late. One that hangs must never keep the others waiting.
pub(super) struct Turns(Semaphore);

impl Turns {
    /// Returns the turns of this many requests.
    pub(super) fn of(requests: usize) -> Self {
        Self(Semaphore::new(requests.div_ceil(PER_CONNECTION)))
    }

    /// Sends a request when it is its turn, or when it has waited for long.
    pub(super) async fn take<T>(&self, request: impl Future<Output = T>) -> T {
        let _turn = timeout(PATIENCE, self.0.acquire()).await;
        request.await
    }
}
