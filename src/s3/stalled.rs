//! Remembers the servers on which a request has timed out or has used up its retries, so that a run
//! waits for each only once.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use super::S3Location;

/// Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct StalledServers(Arc<Mutex<Servers>>);

/// Sets of `host:port`.
#[derive(Default)]
struct Servers {
    timed_out: BTreeSet<String>,
    failing: BTreeSet<String>,
}

impl StalledServers {
    pub(crate) fn insert(&self, location: &S3Location) {
        self.lock().timed_out.insert(location.endpoint.server());
    }

    pub(crate) fn contains(&self, location: &S3Location) -> bool {
        self.lock().timed_out.contains(&location.endpoint.server())
    }

    /// Returns whether retries have failed on the server, and no request has succeeded since.
    pub(super) fn is_failing(&self, location: &S3Location) -> bool {
        self.lock().failing.contains(&location.endpoint.server())
    }

    pub(super) fn set_failing(&self, location: &S3Location, is_failing: bool) {
        let server = location.endpoint.server();
        if is_failing {
            self.lock().failing.insert(server);
        } else {
            self.lock().failing.remove(&server);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Servers> {
        self.0.lock().expect("no thread panics with the lock")
    }
}
