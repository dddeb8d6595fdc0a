//! A TCP proxy that forwards a number of connections and then fails, like a server that crashes.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

pub(crate) struct CrashingProxy {
    pub(crate) port: u16,
    pub(crate) plan: Arc<Mutex<CrashPlan>>,
}

#[derive(Default)]
pub(crate) struct CrashPlan {
    /// The last of these connections gets no response.
    pub(crate) connections_left: usize,
    /// Whether the server still receives the request of the last connection.
    pub(crate) delivers_last_request: bool,
}

impl CrashingProxy {
    pub(crate) fn start(server_port: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = Self {
            port: listener.local_addr().unwrap().port(),
            plan: Arc::default(),
        };
        let plan = Arc::clone(&proxy.plan);

        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let mut plan = plan.lock().unwrap();
                let delivers_response = plan.connections_left > 1;
                let is_last = plan.connections_left == 1;
                plan.connections_left = plan.connections_left.saturating_sub(1);

                // A connection that is not forwarded closes at once, as after a crash.
                if delivers_response || (is_last && plan.delivers_last_request) {
                    thread::spawn(move || forward(&client, server_port, delivers_response));
                }
            }
        });

        proxy
    }
}

/// Forwards a connection to the server. The response is dropped unless `delivers_response` is set.
fn forward(client: &TcpStream, port: u16, delivers_response: bool) {
    let server = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let mut from_client = client.try_clone().unwrap();
    let mut to_server = server.try_clone().unwrap();
    thread::spawn(move || {
        drop(std::io::copy(&mut from_client, &mut to_server));
        drop(to_server.shutdown(Shutdown::Write));
    });
    let mut server = server;
    let mut client = client;
    let mut bytes = [0; 4096];
    while let Ok(count @ 1..) = server.read(&mut bytes) {
        if !delivers_response || client.write_all(&bytes[..count]).is_err() {
            break;
        }
    }

    drop(client.shutdown(Shutdown::Both));
}
