//! Remembers the servers on which a request has timed out, so that a run waits for each only once.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use super::S3Location;

/// A set of `host:port`. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct StalledServers(Arc<Mutex<BTreeSet<String>>>);

impl StalledServers {
    pub(crate) fn insert(&self, location: &S3Location) {
        self.lock().insert(location.endpoint.authority().to_owned());
    }

    pub(crate) fn contains(&self, location: &S3Location) -> bool {
        self.lock().contains(location.endpoint.authority())
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.0.lock().expect("no thread panics with the lock")
    }
}
