//! What a server said to one request, as the line that a client would log of it: codes from headers, since a HEAD has no
//! body, else from the body. Must never repeat what of a request is secret, nor let what a server says look like a line of the
//! probe's own.

use std::error::Error as _;
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822;
use reqwest::header::{DATE, HeaderMap};

use super::list::element;
use super::{Place, Trust};
use crate::model::target;
use crate::redact::Redactor;

/// The most characters of a message.
const LINE: usize = 300;
/// How the headers start that servers of S3 alone send.
const HEADERS: [&str; 2] = ["x-amz-", "x-minio-"];
/// How the documents start that servers of S3 alone send.
const DOCUMENTS: [&str; 2] = ["<ListBucketResult", "<Code>"];
/// The longest code.
const CODE_MAX: usize = 64;

/// What a request is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Whether MinIO runs.
    Live,
    /// Whether MinIO can write.
    Cluster,
    /// The bucket, without a key.
    Unsigned,
    /// The bucket, with the key.
    Head,
    /// One object of it.
    List,
    /// The marker, written.
    Put,
    /// The marker, read.
    Get,
    /// The marker, removed.
    Delete,
    /// A list in the old form.
    OldList,
    /// An upload in parts, begun.
    Begin,
    /// A part of it.
    Part,
    /// All of it.
    Complete,
    /// What is left of it, removed.
    Abort,
    /// The bucket, made.
    Create,
    /// What only an administrator may ask.
    Admin,
}

impl Step {
    /// Returns what its line starts with, its operation of S3, and what a summary calls it where the key signs it.
    fn words(self) -> (&'static str, &'static str, Option<&'static str>) {
        match self {
            Self::Live => ("health/live", "", None),
            Self::Cluster => ("health/cluster", "", None),
            Self::Unsigned => ("bucket without a key", "", None),
            Self::Head => ("bucket with the key", "HeadBucket", Some("bucket")),
            Self::List => ("list with the key", "ListObjectsV2", Some("list")),
            Self::Put => ("marker, written", "PutObject", Some("write")),
            Self::Get => ("marker, read", "GetObject", Some("read")),
            Self::Delete => ("marker, removed", "DeleteObject", Some("removal")),
            Self::OldList => ("old list with the key", "ListObjects", Some("old list")),
            Self::Begin => ("upload in parts, begun", "CreateMultipartUpload", Some("upload in parts")),
            Self::Part => ("upload in parts, a part", "UploadPart", Some("part")),
            Self::Complete => ("upload in parts, completed", "CompleteMultipartUpload", Some("completion")),
            Self::Abort => ("upload in parts, given up", "AbortMultipartUpload", Some("removal")),
            Self::Create => ("bucket, made", "CreateBucket", Some("bucket")),
            Self::Admin => ("admin API", "", Some("admin API")),
        }
    }

    /// Returns its operation of S3.
    pub(super) fn operation(self) -> &'static str {
        self.words().1
    }

    /// Returns whether it asks for the health of MinIO.
    fn is_health(self) -> bool {
        matches!(self, Self::Live | Self::Cluster)
    }
}

/// What came back.
#[derive(Debug, Clone)]
pub(super) struct Said {
    /// To which request.
    pub(super) step: Step,
    /// The answer, or why none came.
    pub(super) answer: Result<Reply, String>,
    /// Whether all that the server said is of no server of S3.
    pub(super) is_foreign: bool,
    /// How long it took.
    pub(super) took: Duration,
}

/// An answer.
#[derive(Debug, Clone)]
pub(super) struct Reply {
    /// The HTTP status.
    pub(super) status: u16,
    /// The code of S3, or another word for what is wrong.
    pub(super) code: Option<String>,
    /// What it means.
    pub(super) message: String,
    /// The server's clock.
    pub(super) date: Option<Timestamp>,
    /// The version of the object that was written.
    pub(super) version: Option<String>,
    /// The tag of the part that was written.
    pub(super) tag: Option<String>,
    /// The id of the upload that was begun.
    pub(super) upload: Option<String>,
    /// The region that the server says is its own.
    pub(super) region: Option<String>,
    /// Whether it is one of a server of S3, where something tells.
    pub(super) is_s3: Option<bool>,
}

impl Said {
    /// Returns what an answer says.
    pub(super) fn answered((step, status): (Step, u16), headers: &HeaderMap, body: &[u8], redactor: &Redactor) -> Self {
        let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).map(str::to_owned);
        let text = String::from_utf8_lossy(body);
        let is_shown = |code: &String| is_code(code) && redactor.text(code) == *code;
        let code = header("x-minio-error-code").or_else(|| element(&text, "Code")).filter(is_shown);
        let message = header("x-minio-error-desc").or_else(|| element(&text, "Message"));
        let is_list = matches!(step, Step::List | Step::OldList);
        let unread = is_list && status == 200 && !text.contains("IsTruncated");
        let state = header("x-minio-server-status").map(|state| format!("server not initialized: {state}"));
        // A server that answers nothing of S3 is quoted: a proxy's page, or `Client sent an HTTP request to an HTTPS server`.
        let quoted = ((status >= 400 || unread) && step != Step::Unsigned).then(|| text.clone().into_owned());
        let message = state.or(message).or(quoted).unwrap_or_default();
        // MinIO says it in a sentence alone: `the region is wrong; expecting 'eu-lab'`.
        let expected = || Some(text.split_once("expecting '")?.1.split_once('\'')?.0.to_owned());
        let region = header("x-amz-bucket-region").or_else(|| element(&text, "Region")).or_else(expected);
        let answer = Reply {
            status,
            code: if unread { Some("Failed to parse list bucket result".to_owned()) } else { code },
            message: redactor.message(&message, LINE),
            date: header(DATE.as_str()).and_then(|date| rfc2822::parse(&date).ok()).map(|date| date.timestamp()),
            version: header("x-amz-version-id").filter(|_| step == Step::Put),
            tag: header("etag").filter(|_| step == Step::Part),
            upload: element(&text, "UploadId").filter(|_| step == Step::Begin && status < 300),
            region: region.filter(|region| target::region(region).is_ok()),
            is_s3: is_s3(status, headers, &text),
        };
        Self { step, answer: Ok(answer), is_foreign: false, took: Duration::ZERO }
    }

    /// Returns that no answer came: for an error, or in time.
    pub(super) fn unanswered(step: Step, error: Option<&reqwest::Error>) -> Self {
        let mut causes: Vec<String> = error.iter().map(ToString::to_string).collect();
        let mut next = error.and_then(|error| error.source());
        while let Some(cause) = next {
            causes.push(cause.to_string());
            next = cause.source();
        }
        causes.dedup();
        let late = || "timeout awaiting response headers".to_owned();
        let why = error.map_or_else(late, |_| Redactor::default().line(&causes.join(": "), LINE));
        Self { step, answer: Err(why), is_foreign: false, took: Duration::ZERO }
    }

    /// Returns the status of an answer.
    pub(super) fn status(&self) -> Option<u16> {
        self.answer.as_ref().ok().map(|answer| answer.status)
    }

    /// Returns whether the server refused the request. After a 5xx it may still have been done, except after 507 (no space
    /// left).
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self.status(), Some(400..=499 | 507))
    }

    /// Returns whether the server told the key that there is no such bucket.
    pub(super) fn is_absence(&self) -> bool {
        self.is_signed() && self.status() == Some(404)
    }

    /// Returns whether the answer is the error of a server: what to an S3 server's address leads elsewhere is one too.
    pub(super) fn is_fault(&self) -> bool {
        self.status().is_some_and(|status| status >= 500 || ((300..400).contains(&status) && !self.step.is_health()))
    }

    /// Returns whether the key signed the request.
    fn is_signed(&self) -> bool {
        self.step.words().2.is_some()
    }

    /// Returns whether nothing speaks against the place.
    pub(super) fn is_fine(&self) -> bool {
        let is_good = |answer: &Reply| {
            if self.is_signed() {
                (200..300).contains(&answer.status) && answer.code.is_none()
            } else {
                answer.status < 500
            }
        };
        !self.is_foreign && self.answer.as_ref().is_ok_and(is_good)
    }

    /// Returns the line that a client would log.
    pub(super) fn line(&self, place: &Place) -> String {
        let (step, operation, _) = self.step.words();
        let url = place.endpoint.url();
        let Reply { status, code, message, .. } = match &self.answer {
            Ok(answer) => answer,
            // What OpenSSL takes where it is trusted itself, and so the backup's tools, this machine's TLS takes for no server's.
            Err(why) if matches!(place.trust, Trust::Bundle(_)) && why.contains("CaUsedAsEndEntity") => {
                let why = "not asked, the server shows an authority itself, which cannot be judged from here";
                return format!("{step}: {url}: {why}");
            }
            Err(why) => return format!("{step}: {url}: {why}"),
        };
        match status {
            200..300 if code.is_none() => format!("{step}: {status}"),
            503 if self.step == Step::Cluster && message.is_empty() => format!("{step}: 503, write quorum lost"),
            400.. if self.step.is_health() && message.contains("HTTP request to an HTTPS server") => {
                format!("{step}: {url}: {message}")
            }
            500.. if self.step.is_health() => format!("{step}: {status} {message}"),
            _ if self.step.is_health() => format!("{step}: {status}, so the server is no MinIO or does not say"),
            _ if self.step == Step::Unsigned => format!("{step}: {status}"),
            _ if self.is_foreign => format!("{step}: {url}: {status} {message}"),
            _ => {
                let code = code.clone().unwrap_or_else(|| status.to_string());
                format!("{step}: An error occurred ({code}) when calling the {operation} operation: {message}")
            }
        }
    }

    /// Returns the answer in a word, where it is one to the key.
    pub(super) fn word(&self) -> Option<String> {
        let what = self.step.words().2?;
        Some(match &self.answer {
            _ if self.is_fine() => format!("{what} ok"),
            Ok(Reply { status, .. }) if self.is_foreign => format!("{what} {status}, none of S3's"),
            Ok(Reply { code: Some(code), .. }) => format!("{what} {code}"),
            Ok(Reply { status, .. }) => format!("{what} {status}"),
            Err(_) => format!("{what} not answered"),
        })
    }

    /// Returns by how many seconds the server's clock is ahead.
    pub(super) fn ahead(&self, now: Timestamp) -> Option<i64> {
        Some(self.answer.as_ref().ok()?.date?.as_second() - now.as_second())
    }

    /// Returns whether the server took the signature of a request.
    pub(super) fn is_signature_taken(&self) -> bool {
        self.is_signed() && self.is_fine()
    }
}

/// Adds to the refusal of the bucket what the list of it was refused for: the answer to a HEAD has no body to say it.
pub(super) fn explain(said: &mut [Said]) {
    let of = |step: Step| said.iter().position(|said| said.step == step && said.status() >= Some(400));
    let (Some(head), Some(list)) = (of(Step::Head), of(Step::List)) else { return };
    let Ok(reason) = said[list].answer.clone() else { return };
    if let Ok(refusal) = &mut said[head].answer
        && refusal.status == reason.status
        && refusal.code.is_none()
    {
        (refusal.code, refusal.message) = (reason.code, reason.message);
    }
}

/// Returns whether an answer is one of a server of S3. Whoever answers at the address of a storage is not the storage for that: a
/// balancer, a console, a login page answer too. `None` where nothing tells.
fn is_s3(status: u16, headers: &HeaderMap, body: &str) -> Option<bool> {
    let has_header = headers.keys().any(|name| HEADERS.iter().any(|start| name.as_str().starts_with(start)));
    // Who refuses, and who passes on that a server is ill, may stand before a server of S3.
    let is_own = matches!(status, 200..=299 | 404 | 405 | 410) && !body.trim().is_empty();
    let is_s3 = has_header || DOCUMENTS.iter().any(|document| body.contains(document));
    (is_s3 || is_own).then_some(is_s3)
}

/// Returns whether a text can be a code of S3: one word, which can be nothing else.
fn is_code(text: &str) -> bool {
    (1..=CODE_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the line of an answer to a list.
    fn line(status: u16, body: &str) -> String {
        let place = Place::parse("http://minio:9000/b", "r", Trust::Machine).unwrap();
        Said::answered((Step::List, status), &HeaderMap::new(), body.as_bytes(), &Redactor::default()).line(&place)
    }

    #[test]
    fn headers_and_documents_tell_a_server_of_s3_from_a_web_page() {
        let page = "<html>not found</html>";
        let of = |status, header: &'static str, body: &str| {
            let headers = [(reqwest::header::HeaderName::from_static(header), "x".parse().unwrap())];
            is_s3(status, &headers.into_iter().collect(), body)
        };
        assert_eq!(of(404, "x-amz-request-id", page), Some(true));
        assert_eq!(of(404, "server", "<Error><Code>NoSuchBucket</Code></Error>"), Some(true));
        assert_eq!(of(200, "server", "<?xml version=\"1.0\"?><ListBucketResult/>"), Some(true));
        assert_eq!([200, 404].map(|status| of(status, "server", page)), [Some(false); 2]);
        assert_eq!([302, 400, 403, 502].map(|status| of(status, "server", page)), [None; 4]);
        assert_eq!(of(404, "server", " \n"), None);
    }

    #[test]
    fn a_code_is_one_word_and_nothing_else() {
        let said = |code: &str| line(403, &format!("<Error><Code>{code}</Code><Message>m</Message></Error>"));
        let of = |code: &str| {
            format!("list with the key: An error occurred ({code}) when calling the ListObjectsV2 operation: m")
        };
        for code in ["AccessDenied", "Client.NotFound"] {
            assert_eq!(said(code), of(code));
        }
        let long = "A".repeat(65);
        for code in
            ["X\nprobe: every step was answered as it should be, the marker's too\n", "Access Denied", "", &long]
        {
            assert_eq!(said(code), of("403"));
        }
    }
}
