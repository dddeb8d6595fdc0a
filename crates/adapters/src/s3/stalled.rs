//! Remembers the servers on which a request has timed out or has used up its retries, so that a run
//! waits for each only once.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use leeward_core::model::port_forward::SiteAccess;

use super::S3Location;

/// Clones share their state.
#[derive(Clone, Default)]
pub struct StalledServers(Arc<Mutex<Servers>>);

/// Each server is its `host:port`. A Service also has its site, because several sites can have a
/// Service of the same name.
#[derive(Default)]
struct Servers {
    timed_out: BTreeSet<(String, Option<SiteAccess>)>,
    failing: BTreeSet<(String, Option<SiteAccess>)>,
}

impl StalledServers {
    pub fn insert(&self, location: &S3Location) {
        self.lock()
            .timed_out
            .insert(location.endpoint.server_on_site());
    }

    pub fn contains(&self, location: &S3Location) -> bool {
        self.lock()
            .timed_out
            .contains(&location.endpoint.server_on_site())
    }

    /// Returns whether retries have failed on the server, and no request has succeeded since.
    pub(super) fn is_failing(&self, location: &S3Location) -> bool {
        self.lock()
            .failing
            .contains(&location.endpoint.server_on_site())
    }

    pub(super) fn set_failing(&self, location: &S3Location, is_failing: bool) {
        let server = location.endpoint.server_on_site();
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
