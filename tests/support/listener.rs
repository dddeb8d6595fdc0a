//! Accepts the connections of a fake server, and closes its socket after the test.
//!
//! Thousands of open sockets would exceed the usual limit of file descriptors, and slow down the
//! start of every subprocess.

use std::cell::RefCell;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

thread_local! {
    /// The listeners of the current test, which may keep only the URL of a server. Each test runs in
    /// its own thread.
    static STARTED: RefCell<Vec<Arc<Listener>>> = const { RefCell::new(Vec::new()) };
}

/// Dropping it closes the socket.
pub(super) struct Listener {
    address: SocketAddr,
}

impl Listener {
    /// Passes each connection to `serve`, in a background thread.
    pub(super) fn accept(
        socket: TcpListener,
        serve: impl Fn(TcpStream) + Send + 'static,
    ) -> Arc<Self> {
        let address = socket.local_addr().unwrap();
        let listener = Arc::new(Self { address });
        STARTED.with_borrow_mut(|started| started.push(Arc::clone(&listener)));

        let owners = Arc::downgrade(&listener);
        thread::spawn(move || {
            for connection in socket.incoming().flatten() {
                if owners.strong_count() == 0 {
                    break;
                }
                serve(connection);
            }
        });

        listener
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        // Wake the background thread, so that it ends.
        drop(TcpStream::connect(self.address));
    }
}
