//! The HTTP/1.1 server under every fake: Kubernetes, S3, the forges and Git remotes.
//!
//! A [`Server`] listens on a free loopback port, records each request and passes it to a handler.
//! It uses plain sockets because tests need responses that HTTP libraries refuse to send, such as
//! truncated or malformed ones.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::Value;

use super::listener::Listener;

/// A request that the server received.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) method: String,
    /// The path and the query, exactly as sent.
    pub(crate) target: String,
    /// The part of the target before the `?`, still percent-encoded.
    pub(crate) path: String,
    /// The part of the target after the `?`, still percent-encoded.
    pub(crate) query: String,
    /// The headers by lowercase name. The values of a repeated header are joined with commas.
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: Vec<u8>,
}

impl Request {
    /// Returns the method and the path, such as `GET /api/v1`.
    pub(crate) fn line(&self) -> String {
        format!("{} {}", self.method, self.path)
    }

    /// Looks up a header by its lowercase name.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }

    /// Returns the value of a query parameter, still percent-encoded.
    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.query
            .split('&')
            .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
    }

    /// Returns the body as text.
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Parses the body as JSON. An empty body is `null`.
    pub(crate) fn json(&self) -> Value {
        if self.body.is_empty() {
            Value::Null
        } else {
            serde_json::from_slice(&self.body).unwrap()
        }
    }
}

/// How the server responds to a request. To respond late, sleep in the handler.
#[derive(Debug, Clone)]
pub(crate) enum Response {
    /// Sends a well-formed response. `Content-Length` is added unless `headers` has it.
    Complete {
        status: u16,
        headers: Vec<(String, String)>,
        body: Vec<u8>,
    },
    /// Sends exactly these bytes and closes the connection.
    Raw(Vec<u8>),
    /// Closes the connection without sending anything.
    Disconnect,
    /// Sends nothing and keeps the connection open until the client gives up.
    Stall,
    /// Sends the parts with a pause after each, and closes the connection. The first part includes
    /// the headers.
    Streamed {
        parts: Vec<Vec<u8>>,
        pause: Duration,
    },
    /// Sends status 200 and a JSON body of spaces that never ends.
    Endless,
}

impl Response {
    /// Creates a response without a content type.
    pub(crate) fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self::Complete {
            status,
            headers: Vec::new(),
            body: body.into(),
        }
    }

    pub(crate) fn json(status: u16, body: &(impl ToString + ?Sized)) -> Self {
        Self::new(status, body.to_string()).with_content_type("application/json")
    }

    pub(crate) fn with_content_type(self, content_type: &str) -> Self {
        self.with_header("content-type", content_type)
    }

    pub(crate) fn with_header(mut self, name: &str, value: &str) -> Self {
        let Self::Complete { headers, .. } = &mut self else {
            panic!("cannot add a header to {self:?}")
        };
        headers.push((name.to_ascii_lowercase(), value.to_owned()));
        self
    }

    /// Closes the connection after `length` bytes, counted from the start of the status line.
    pub(crate) fn cut_after(self, length: usize) -> Self {
        let mut bytes = self.to_bytes();
        bytes.truncate(length);
        Self::Raw(bytes)
    }

    /// Closes the connection in the middle of the headers.
    pub(crate) fn cut_in_headers(self) -> Self {
        let length = self.head().len() / 2;
        self.cut_after(length)
    }

    /// Closes the connection in the middle of the body.
    pub(crate) fn cut_in_body(self) -> Self {
        let length = self.head().len() + self.body().len() / 2;
        self.cut_after(length)
    }

    /// Sends the body one byte at a time, with a pause between the bytes.
    pub(crate) fn trickle(self, pause: Duration) -> Self {
        let response = self.with_header("connection", "close");
        let mut parts = vec![response.head().into_bytes()];
        parts.extend(response.body().iter().map(|byte| vec![*byte]));
        Self::Streamed { parts, pause }
    }

    /// Serializes a complete response.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        [self.head().as_bytes(), self.body()].concat()
    }

    /// Returns the body of a complete response.
    pub(crate) fn body(&self) -> &[u8] {
        let Self::Complete { body, .. } = self else {
            panic!("{self:?} has no body")
        };
        body
    }

    /// Returns the status line, the headers and the empty line after them.
    fn head(&self) -> String {
        let Self::Complete {
            status,
            headers,
            body,
        } = self
        else {
            panic!("{self:?} has no headers")
        };

        // Clients ignore the reason phrase, so `X` serves for every status.
        let mut lines = vec![format!("HTTP/1.1 {status} X")];
        lines.extend(
            headers
                .iter()
                .map(|(name, value)| format!("{name}: {value}")),
        );

        let has_length = headers.iter().any(|(name, _)| name == "content-length");
        if !has_length && *status != 204 {
            lines.push(format!("content-length: {}", body.len()));
        }

        lines.join("\r\n") + "\r\n\r\n"
    }

    fn keeps_connection_open(&self) -> bool {
        let Self::Complete { headers, .. } = self else {
            return false;
        };
        !headers
            .iter()
            .any(|(name, value)| name == "connection" && value == "close")
    }
}

type Handler = dyn Fn(&Request) -> Response + Send + Sync;
type Interceptor = Box<dyn FnMut(&Request) -> Option<Response> + Send>;

/// A handle to a server. The server runs until its test has ended and every handle is dropped.
#[derive(Clone)]
pub(crate) struct Server {
    pub(crate) port: u16,
    tls: Option<Arc<ServerConfig>>,
    handler: Arc<Handler>,
    interceptor: Arc<Mutex<Interceptor>>,
    requests: Arc<Mutex<Vec<Request>>>,
    /// `None` in the server's own threads, which must not keep it running.
    listener: Option<Arc<Listener>>,
}

impl Server {
    /// Starts an HTTP server. Each connection has its own thread, so the handler may block.
    pub(crate) fn start(handler: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Self {
        Self::listen(None, Arc::new(handler))
    }

    /// Starts an HTTPS server.
    pub(crate) fn start_tls(
        config: ServerConfig,
        handler: impl Fn(&Request) -> Response + Send + Sync + 'static,
    ) -> Self {
        Self::listen(Some(Arc::new(config)), Arc::new(handler))
    }

    /// Starts an HTTP server that gives every request the same response.
    pub(crate) fn always(response: Response) -> Self {
        Self::start(move |_| response.clone())
    }

    /// Returns the base URL, without a trailing slash.
    pub(crate) fn url(&self) -> String {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://127.0.0.1:{}", self.port)
    }

    /// Returns the requests in order of arrival. A request is recorded before the handler sees it.
    pub(crate) fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap().clone()
    }

    /// Returns the method and path of each request.
    pub(crate) fn request_lines(&self) -> Vec<String> {
        self.requests
            .lock()
            .unwrap()
            .iter()
            .map(Request::line)
            .collect()
    }

    /// Returns the method and path of each request other than `GET`.
    pub(crate) fn writes(&self) -> Vec<String> {
        self.request_lines()
            .into_iter()
            .filter(|line| !line.starts_with("GET "))
            .collect()
    }

    pub(crate) fn clear_requests(&self) {
        self.requests.lock().unwrap().clear();
    }

    /// Replaces the function that sees each request first. If it responds, the handler does not run.
    pub(crate) fn intercept(
        &self,
        interceptor: impl FnMut(&Request) -> Option<Response> + Send + 'static,
    ) {
        *self.interceptor.lock().unwrap() = Box::new(interceptor);
    }

    /// Starts a second server that has this one's paths below `prefix`, as a reverse proxy would.
    pub(crate) fn under_prefix(&self, prefix: &'static str) -> Self {
        let handler = Arc::clone(&self.handler);
        Self::start(move |request| match request.path.strip_prefix(prefix) {
            Some(path) => handler(&Request {
                path: path.to_owned(),
                target: request.target[prefix.len()..].to_owned(),
                ..request.clone()
            }),
            None => Response::new(404, ""),
        })
    }

    fn listen(tls: Option<Arc<ServerConfig>>, handler: Arc<Handler>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let server = Self {
            port,
            tls,
            handler,
            interceptor: Arc::new(Mutex::new(Box::new(|_| None))),
            requests: Arc::default(),
            listener: None,
        };

        let mut handle = server.clone();
        handle.listener = Some(Listener::accept(listener, move |socket| {
            let server = server.clone();
            // An I/O error only means that the client has gone, so nothing reads the result.
            thread::spawn(move || server.serve_connection(socket));
        }));
        handle
    }

    pub(crate) fn serve_connection(&self, socket: TcpStream) -> io::Result<()> {
        // Otherwise each small write waits for the acknowledgement of the previous one.
        socket.set_nodelay(true)?;

        match &self.tls {
            Some(config) => {
                let session = ServerConnection::new(Arc::clone(config)).unwrap();
                self.serve_requests(StreamOwned::new(session, socket))
            }
            None => self.serve_requests(socket),
        }
    }

    fn serve_requests(&self, stream: impl Read + Write) -> io::Result<()> {
        let mut reader = BufReader::new(stream);

        while let Some(request) = read_request(&mut reader) {
            self.requests.lock().unwrap().push(request.clone());

            let intercepted = self.interceptor.lock().unwrap()(&request);
            let response = intercepted.unwrap_or_else(|| (self.handler)(&request));
            write_response(reader.get_mut(), &request, &response)?;
            if !response.keeps_connection_open() {
                break;
            }
        }

        Ok(())
    }
}

/// Returns a loopback port that refuses connections.
pub(crate) fn closed_port() -> u16 {
    // An open connection keeps the port reserved after the listener is gone. A port that was merely
    // free could be given to the server of another test.
    static CONNECTIONS: Mutex<Vec<TcpStream>> = Mutex::new(Vec::new());

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let client = TcpStream::connect(address).unwrap();
    let (accepted, _) = listener.accept().unwrap();
    CONNECTIONS.lock().unwrap().extend([client, accepted]);
    address.port()
}

/// Reads the next request. Returns `None` if the client disconnects or does not speak HTTP.
fn read_request(reader: &mut impl BufRead) -> Option<Request> {
    let mut head = Vec::new();
    // Read line by line until the headers are complete, so that the body stays in the reader.
    let mut request = loop {
        if reader.read_until(b'\n', &mut head).ok()? == 0 {
            return None;
        }

        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut parsed = httparse::Request::new(&mut headers);
        if parsed.parse(&head).ok()?.is_complete() {
            break request_from_head(&parsed)?;
        }
    };

    if request.header("transfer-encoding") == Some("chunked") {
        request.body = read_chunked_body(reader)?;
    } else if let Some(length) = request.header("content-length") {
        request.body = vec![0; length.parse().ok()?];
        reader.read_exact(&mut request.body).ok()?;
    }

    Some(request)
}

fn request_from_head(head: &httparse::Request<'_, '_>) -> Option<Request> {
    // A request that was sent to a proxy has the whole URL as its target.
    let target = match head.path?.strip_prefix("http://") {
        Some(url) => &url[url.find('/')?..],
        None => head.path?,
    };
    let (path, query) = target.split_once('?').unwrap_or((target, ""));

    let mut headers = BTreeMap::<String, String>::new();
    for header in &*head.headers {
        let value = headers.entry(header.name.to_ascii_lowercase()).or_default();
        if !value.is_empty() {
            value.push_str(", ");
        }
        value.push_str(&String::from_utf8_lossy(header.value));
    }

    Some(Request {
        method: head.method?.to_owned(),
        target: target.to_owned(),
        path: path.to_owned(),
        query: query.to_owned(),
        headers,
        body: Vec::new(),
    })
}

fn read_chunked_body(reader: &mut impl BufRead) -> Option<Vec<u8>> {
    let mut body = Vec::new();

    loop {
        let mut size_line = String::new();
        reader.read_line(&mut size_line).ok()?;
        let size = usize::from_str_radix(size_line.trim(), 16).ok()?;

        let mut chunk = vec![0; size + "\r\n".len()];
        reader.read_exact(&mut chunk).ok()?;
        if size == 0 {
            return Some(body);
        }
        body.extend(&chunk[..size]);
    }
}

fn write_response(
    stream: &mut (impl Read + Write),
    request: &Request,
    response: &Response,
) -> io::Result<()> {
    match response {
        Response::Complete { .. } if request.method == "HEAD" => {
            stream.write_all(response.head().as_bytes())?;
        }
        Response::Complete { .. } => stream.write_all(&response.to_bytes())?,
        Response::Raw(bytes) => stream.write_all(bytes)?,
        Response::Disconnect => {}
        Response::Stall => {
            // Reading blocks until the client closes the connection.
            io::copy(stream, &mut io::sink())?;
        }
        Response::Streamed { parts, pause } => {
            for part in parts {
                stream.write_all(part)?;
                thread::sleep(*pause);
            }
        }
        Response::Endless => {
            const CHUNK_SIZE: usize = 1024 * 1024;

            let head = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ntransfer-encoding: chunked\r\n\r\n";
            let chunk = format!("{CHUNK_SIZE:x}\r\n{}\r\n", " ".repeat(CHUNK_SIZE));
            stream.write_all(head.as_bytes())?;
            loop {
                stream.write_all(chunk.as_bytes())?;
            }
        }
    }

    stream.flush()
}
