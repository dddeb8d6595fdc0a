//! A second port of a fake server, which can refuse connections and later accept them again.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crate::support::http::{Server, closed_port};

pub(super) struct Port {
    pub(super) address: SocketAddr,
    /// The thread accepts connections for as long as this is the server's owner.
    listener: Option<(Arc<Server>, JoinHandle<()>)>,
}

impl Port {
    pub(super) fn reserve() -> Self {
        Self {
            address: ([127, 0, 0, 1], closed_port()).into(),
            listener: None,
        }
    }

    pub(super) fn open(&mut self, server: &Server) {
        if self.listener.is_some() {
            return;
        }
        // A subprocess that another test is starting can hold the previous socket for a moment.
        let mut attempts = (0..100).map(|pause| {
            thread::sleep(Duration::from_millis(pause));
            TcpListener::bind(self.address)
        });
        let socket = attempts.find_map(Result::ok).expect("the port is reserved");

        let owner = Arc::new(server.clone());
        let server = Arc::downgrade(&owner);
        let thread = thread::spawn(move || {
            for connection in socket.incoming().flatten() {
                let Some(server) = server.upgrade().map(Arc::unwrap_or_clone) else {
                    break;
                };
                thread::spawn(move || server.serve_connection(connection));
            }
        });
        self.listener = Some((owner, thread));
    }

    pub(super) fn close(&mut self) {
        if let Some((owner, thread)) = self.listener.take() {
            drop(owner);
            // Wake the thread, so that it ends.
            drop(TcpStream::connect(self.address));
            thread.join().unwrap();
        }
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        self.close();
    }
}
