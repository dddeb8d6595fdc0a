//! Orders parallel work so that the waits for different storage servers overlap.

use std::collections::BTreeSet;

use leeward_adapters::threads::parallel;
use leeward_core::model::backup::Storage;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The most servers that are waited for at the same time.
const MAX_SERVERS: usize = 64;
/// The soft limit of open files to ask for. Each task keeps a few dozen sockets open, so all tasks
/// together exceed the usual limit.
const OPEN_FILES: u64 = 8192;

/// Splits `items` into those that are the first to use a server, and the rest.
pub(crate) fn partition_by_server<'a, T, S: IntoIterator<Item = &'a Storage>>(
    items: impl IntoIterator<Item = T>,
    storages: impl Fn(&T) -> S,
) -> (Vec<T>, Vec<T>) {
    let mut servers = BTreeSet::new();
    items.into_iter().partition(|item| {
        let known_count = servers.len();
        servers.extend(storages(item).into_iter().map(Storage::endpoint));
        servers.len() > known_count
    })
}

/// Runs `task` for all items in parallel, and returns the results in their order.
///
/// The first item of each server runs before the rest. Otherwise the clusters of one server that
/// hangs would occupy every thread, and the next server would be tried only after its timeout.
pub(crate) fn map_by_server<'a, T: Sync, R: Send, S: IntoIterator<Item = &'a Storage>>(
    items: &'a [T],
    storages: impl Fn(&'a T) -> S,
    task: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    raise_open_file_limit();
    let (first, rest) = partition_by_server(0..items.len(), |&index| storages(&items[index]));
    let run = |&index: &usize| (index, task(&items[index]));

    let mut results = parallel::map_on_threads(MAX_SERVERS, &first, run);
    results.extend(parallel::map(&rest, run));
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let wanted = limit
        .maximum
        .map_or(OPEN_FILES, |maximum| maximum.min(OPEN_FILES));
    let raised = Rlimit {
        current: Some(wanted),
        ..limit
    };

    if limit.current.is_some_and(|current| current < wanted)
        && let Err(error) = setrlimit(Resource::Nofile, raised)
    {
        tracing::info!("the limit of open files was not raised: {error}");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Condvar, Mutex};
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    #[test]
    fn all_servers_are_waited_for_at_the_same_time() {
        let storages: Vec<Storage> = (0..200)
            .map(|number| Storage {
                name: number.to_string(),
                value: json!({"type": "s3", "s3": {"endpointUrl": format!("http://s3-{}", number / 10)}}),
            })
            .collect();
        let contacted = Mutex::new(BTreeSet::new());
        let changed = Condvar::new();

        // No task ends before each of the 20 servers has one.
        let names = map_by_server(&storages, std::iter::once, |storage| {
            let mut servers = contacted.lock().unwrap();
            servers.insert(storage.endpoint());
            changed.notify_all();
            let (servers, _) = changed
                .wait_timeout_while(servers, Duration::from_mins(1), |servers| {
                    servers.len() < 20
                })
                .unwrap();
            assert_eq!(servers.len(), 20);
            storage.name.clone()
        });
        assert!(
            names
                .iter()
                .eq(storages.iter().map(|storage| &storage.name))
        );
    }
}
