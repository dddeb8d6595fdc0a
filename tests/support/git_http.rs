//! Serves bare repositories over Git's smart HTTP protocol by running Git's own server programs.

use std::path::Path;

use super::git;
use super::http::{Request, Response};

/// Returns whether this is the first request of a push, which asks for the server's current refs.
pub(crate) fn is_push_handshake(request: &Request) -> bool {
    request.parameter("service") == Some("git-receive-pack")
}

/// Returns whether this request uploads commits and updates refs.
pub(crate) fn is_push(request: &Request) -> bool {
    request.method == "POST" && request.path.ends_with("/git-receive-pack")
}

/// Responds to a request for one of the repositories below `root`. Anyone may read and write.
pub(crate) fn serve(root: &Path, request: &Request) -> Response {
    let response = serve_fetch(root, request).unwrap_or_else(|| run_backend(root, request));
    // Git silently repeats a request that fails on a reused connection, which would hide an
    // injected failure.
    response.with_header("connection", "close")
}

/// Responds to an ordinary request of a fetch, with one process where `git http-backend` needs three.
/// Returns `None` for any other request.
fn serve_fetch(root: &Path, request: &Request) -> Option<Response> {
    if request.header("git-protocol") != Some("version=2")
        || request.header("content-encoding").is_some()
    {
        return None;
    }

    let mut upload_pack = git::command(root);
    upload_pack
        .args(["upload-pack", "--stateless-rpc"])
        .env("GIT_PROTOCOL", "version=2");
    let (repository, kind) = if request.parameter("service") == Some("git-upload-pack") {
        upload_pack.arg("--advertise-refs");
        (request.path.strip_suffix("/info/refs")?, "advertisement")
    } else {
        (request.path.strip_suffix("/git-upload-pack")?, "result")
    };
    upload_pack.arg(repository.trim_start_matches('/'));

    let output = git::output_with_input(&mut upload_pack, &request.body);
    output.status.success().then(|| Response::Complete {
        status: 200,
        headers: vec![(
            "content-type".to_owned(),
            format!("application/x-git-upload-pack-{kind}"),
        )],
        body: output.stdout,
    })
}

fn run_backend(root: &Path, request: &Request) -> Response {
    let header = |name| request.header(name).unwrap_or_default();
    let mut backend = git::command(root);
    backend
        .arg("http-backend")
        .env("GIT_PROJECT_ROOT", root)
        .envs([
            ("GIT_HTTP_EXPORT_ALL", "1"),
            ("REMOTE_USER", "pat"),
            ("REMOTE_ADDR", "127.0.0.1"),
            ("REQUEST_METHOD", &request.method),
            ("PATH_INFO", &request.path),
            ("QUERY_STRING", &request.query),
            ("CONTENT_LENGTH", &request.body.len().to_string()),
            ("CONTENT_TYPE", header("content-type")),
            ("HTTP_CONTENT_ENCODING", header("content-encoding")),
            ("GIT_PROTOCOL", header("git-protocol")),
        ]);

    let output = git::output_with_input(&mut backend, &request.body);

    let mut buffer = [httparse::EMPTY_HEADER; 16];
    let Ok(httparse::Status::Complete((body_start, cgi_headers))) =
        httparse::parse_headers(&output.stdout, &mut buffer)
    else {
        panic!(
            "this test needs `git http-backend`: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    };

    let mut status = 200;
    let mut headers = Vec::new();
    for header in cgi_headers {
        let value = String::from_utf8_lossy(header.value).into_owned();
        if header.name == "Status" {
            // CGI gives the status as a header, such as `Status: 404 Not Found`.
            status = value[..3].parse().unwrap();
        } else {
            headers.push((header.name.to_ascii_lowercase(), value));
        }
    }

    Response::Complete {
        status,
        headers,
        body: output.stdout[body_start..].to_vec(),
    }
}

/// Returns an empty error response. Status 401 makes git look for credentials.
pub(crate) fn error(status: u16) -> Response {
    let response = Response::new(status, "").with_header("connection", "close");
    if status == 401 {
        response.with_header("www-authenticate", "Basic realm=\"git\"")
    } else {
        response
    }
}

/// Rejects the push of a single branch with the given reason, as described in
/// `gitprotocol-pack(5)`.
pub(crate) fn reject_push(request: &Request, reason: &str) -> Response {
    // A packet starts with its length as four hex digits, which count towards that length.
    let packet = |text: &str| format!("{:04x}{text}", text.len() + 4);

    // The request starts with `OLD_ID NEW_ID REF\0`.
    let text = request.text();
    let reference = text.split(['\0', ' ']).nth(2).unwrap();

    // The report travels in side band 1, and `0000` ends a list of packets.
    let report = format!(
        "{}{}0000",
        packet("unpack ok\n"),
        packet(&format!("ng {reference} {reason}\n"))
    );
    let body = format!("{}0000", packet(&format!("\u{1}{report}")));
    Response::new(200, body).with_content_type("application/x-git-receive-pack-result")
}
