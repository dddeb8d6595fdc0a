//! A minimal HTTP client for servers on 127.0.0.1. It uses HTTP/1.0, so a response ends when the
//! connection closes.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::Value;

/// On a busy machine, Gitea can take more than half a minute to merge.
const READ_TIMEOUT: Duration = Duration::from_mins(2);

#[derive(Debug)]
pub(crate) struct ClientResponse {
    pub(crate) status: u16,
    pub(crate) body: String,
}

/// Sends a request, with an optional `Authorization` header and JSON body.
pub(crate) fn request(
    port: u16,
    method: &str,
    path: &str,
    authorization: Option<&str>,
    body: Option<&Value>,
) -> Result<ClientResponse, String> {
    let body = body.map_or_default(Value::to_string);
    let credentials = authorization.map_or_default(|value| format!("Authorization: {value}\r\n"));
    let head = format!("{method} {path} HTTP/1.0\r\nHost: 127.0.0.1:{port}\r\n{credentials}");
    let text = format!(
        "{head}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );

    let response = exchange(port, &text).map_err(|error| format!("{method} {path}: {error}"))?;
    let (head, body) = response
        .split_once("\r\n\r\n")
        .ok_or(format!("{method} {path}: no answer"))?;
    let status = head
        .split(' ')
        .nth(1)
        .and_then(|status| status.parse().ok());

    Ok(ClientResponse {
        status: status.ok_or(format!("{method} {path}: {head}"))?,
        body: body.to_owned(),
    })
}

/// Checks that a GET of `path` returns a 2xx status.
pub(crate) fn check_health(port: u16, path: &str) -> Result<(), String> {
    let response = request(port, "GET", path, None, None)?;
    if (200..300).contains(&response.status) {
        Ok(())
    } else {
        Err(format!("{path}: {response:?}"))
    }
}

/// Sends `text` and reads until the server closes the connection.
pub(crate) fn exchange(port: u16, text: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    stream.write_all(text.as_bytes())?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response)?;
    Ok(String::from_utf8_lossy(&response).into_owned())
}
