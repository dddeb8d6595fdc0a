//! Runs a blocking task for many items on a bounded number of threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// The tasks mostly wait for servers, so this does not depend on the number of cores.
const MAX_THREADS: usize = 16;

/// Returns the results in the order of `items`.
pub(crate) fn map<T: Sync, R: Send>(items: &[T], task: impl Fn(&T) -> R + Sync) -> Vec<R> {
    map_on_threads(MAX_THREADS, items, task)
}

/// Like [`map`], with another limit for the number of threads.
pub(crate) fn map_on_threads<T: Sync, R: Send>(
    max_threads: usize,
    items: &[T],
    task: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next_index = AtomicUsize::new(0);
    let work = || {
        let mut results = Vec::new();
        loop {
            let index = next_index.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else {
                return results;
            };
            results.push((index, task(item)));
        }
    };

    let mut results: Vec<(usize, R)> = thread::scope(|scope| {
        let threads: Vec<_> = (0..items.len().min(max_threads))
            .map(|_| scope.spawn(work))
            .collect();
        (threads.into_iter())
            .flat_map(|thread| thread.join().expect("a task never panics"))
            .collect()
    });
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}
