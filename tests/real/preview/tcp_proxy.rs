//! A TCP proxy that cuts or stalls its connections after a given number of response bytes.
//!
//! It forwards requests unchanged and knows neither TLS nor HTTP. It counts bytes instead of time,
//! so that the load of the machine does not decide where a connection breaks.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::Duration;

const HOLD_TIMEOUT: Duration = Duration::from_mins(1);

/// The proxy's action when it reaches the byte limit.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum AtLimit {
    /// Close all connections and accept no new ones.
    Cut,
    /// Forward no more responses, until [`LimitedProxy::discard_held`] closes the connections.
    Hold,
}

pub(super) struct LimitedProxy {
    /// The port that clients connect to.
    pub(super) port: u16,
    shared: Arc<ProxyShared>,
}

/// The settings and state that all connections share.
struct ProxyShared {
    server_port: u16,
    limit: usize,
    at_limit: AtLimit,
    state: Mutex<ProxyState>,
    changed: Condvar,
}

#[derive(Default)]
struct ProxyState {
    response_bytes: usize,
    is_held: bool,
    is_discarded: bool,
    is_cut: bool,
    sockets: Vec<TcpStream>,
}

impl LimitedProxy {
    /// Starts a proxy for `server_port` on 127.0.0.1.
    pub(super) fn start(server_port: u16, limit: usize, at_limit: AtLimit) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        let shared = Arc::new(ProxyShared {
            server_port,
            limit,
            at_limit,
            state: Mutex::default(),
            changed: Condvar::new(),
        });

        let accepting = Arc::clone(&shared);
        // The listener closes when the loop ends, so later connections are refused, as if the
        // server had stopped.
        thread::spawn(move || while accepting.accept_one(&listener) {});
        Self { port, shared }
    }

    /// Returns the number of response bytes forwarded so far.
    pub(super) fn response_bytes(&self) -> usize {
        self.shared.state.lock().unwrap().response_bytes
    }

    /// Waits until the proxy holds back a response. Returns `false` on a timeout.
    pub(super) fn wait_until_held(&self) -> bool {
        let state = self.shared.state.lock().unwrap();
        let (state, _) = self
            .shared
            .changed
            .wait_timeout_while(state, HOLD_TIMEOUT, |state| !state.is_held)
            .unwrap();
        state.is_held
    }

    /// Drops the held responses and closes their connections.
    pub(super) fn discard_held(&self) {
        self.shared.state.lock().unwrap().is_discarded = true;
        self.shared.changed.notify_all();
    }
}

impl Drop for LimitedProxy {
    fn drop(&mut self) {
        self.discard_held();
        self.shared.cut();
        // Wake the thread that is blocked in `accept`.
        let _last = TcpStream::connect(("127.0.0.1", self.port));
    }
}

impl ProxyShared {
    /// Accepts and forwards one connection. Returns whether to accept another.
    fn accept_one(self: &Arc<Self>, listener: &TcpListener) -> bool {
        let Ok((client, _)) = listener.accept() else {
            return false;
        };
        let Ok(server) = TcpStream::connect(("127.0.0.1", self.server_port)) else {
            return false;
        };

        // One pair of handles forwards the requests. The other lets `cut` close the connection.
        let clone_sockets = || Some((client.try_clone().ok()?, server.try_clone().ok()?));
        let (Some((from_client, to_server)), Some(sockets)) = (clone_sockets(), clone_sockets())
        else {
            return false;
        };

        {
            let mut state = self.state.lock().unwrap();
            if state.is_cut {
                return false;
            }
            state.sockets.extend([sockets.0, sockets.1]);
        }
        let shared = Arc::clone(self);
        // Requests pass in full. Only responses count towards the limit.
        thread::spawn(move || forward(from_client, to_server, |count| count));
        thread::spawn(move || forward(server, client, |count| shared.allowed_bytes(count)));

        true
    }

    /// Returns how many of `count` response bytes may be forwarded. Blocks while responses are
    /// held.
    fn allowed_bytes(&self, count: usize) -> usize {
        let mut state = self.state.lock().unwrap();
        if state.response_bytes + count <= self.limit {
            state.response_bytes += count;
            return count;
        }

        if self.at_limit == AtLimit::Hold {
            state.is_held = true;
            self.changed.notify_all();
            drop(
                self.changed
                    .wait_while(state, |state| !state.is_discarded)
                    .unwrap(),
            );
            return 0;
        }

        let rest = self.limit.saturating_sub(state.response_bytes);
        state.response_bytes += rest;
        drop(state);
        self.cut();
        rest
    }

    /// Closes all connections.
    fn cut(&self) {
        let mut state = self.state.lock().unwrap();
        state.is_cut = true;
        for socket in state.sockets.drain(..) {
            // This fails only if the socket is already closed.
            let _ignored = socket.shutdown(Shutdown::Both);
        }
    }
}

/// Copies bytes in one direction until a side closes or `allowed_bytes` cuts a chunk short.
fn forward(mut from: TcpStream, mut to: TcpStream, allowed_bytes: impl Fn(usize) -> usize) {
    let mut bytes = [0; 4096];
    while let Ok(count @ 1..) = from.read(&mut bytes) {
        let allowed = allowed_bytes(count);
        if to.write_all(&bytes[..allowed]).is_err() || allowed < count {
            break;
        }
    }
    for socket in [from, to] {
        let _ignored = socket.shutdown(Shutdown::Both);
    }
}
