//! A fake MinIO server for the guides, which holds backups and can fail.

use std::sync::{Arc, Mutex};

use crate::advance::refused_key::refuse_first_key;
use crate::support::http::Response;
use crate::support::minio_keys::MinioKeys;
use crate::support::object_store::ObjectStore;
use crate::support::s3::FakeS3;
use crate::support::stored_backup::Objects;

#[derive(Clone, Copy)]
pub(super) enum Fault {
    Down,
    FirstKeyDisabled,
}

pub(super) struct Storage {
    pub(super) store: ObjectStore,
    /// The address that the guides show.
    pub(super) example_url: &'static str,
    fault: Arc<Mutex<Option<Fault>>>,
}

impl Storage {
    pub(super) fn start(example_url: &'static str, bucket: &str) -> Self {
        let fault = Arc::new(Mutex::new(None));
        let current_fault = Arc::clone(&fault);
        let keys = MinioKeys::default();

        let server = FakeS3::start()
            .with_rule(move |request| match (*current_fault.lock().unwrap())? {
                Fault::Down => Some(Response::Disconnect),
                Fault::FirstKeyDisabled => refuse_first_key(request),
            })
            .with_rule(move |request| keys.respond(request));
        let store = ObjectStore::behind(server);
        store.put(bucket, Objects::new());
        Self {
            store,
            example_url,
            fault,
        }
    }

    pub(super) fn set_fault(&self, fault: Option<Fault>) {
        *self.fault.lock().unwrap() = fault;
    }

    /// Returns the log of a backup pod, if its upload would fail.
    pub(super) fn upload_error(&self, has_first_key: bool) -> Option<String> {
        match (*self.fault.lock().unwrap())? {
            Fault::Down => Some(format!(
                "Could not connect to the endpoint URL: \"{}/pxc?list-type=2\"\n",
                self.store.endpoint()
            )),
            Fault::FirstKeyDisabled => has_first_key.then(|| {
                "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: \
                 The Access Key Id you provided does not exist in our records.\n"
                    .to_owned()
            }),
        }
    }
}
