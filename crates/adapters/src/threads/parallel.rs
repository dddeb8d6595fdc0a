//! Runs blocking work on several threads. A panic in a task continues in the caller.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, ScopedJoinHandle};

/// The limit for tasks that mostly wait for servers.
const MAX_WAITING_THREADS: usize = 16;

/// Runs tasks that mostly wait for servers.
pub fn map<T: Sync, R: Send>(items: &[T], task: impl Fn(&T) -> R + Sync) -> Vec<R> {
    map_on_threads(MAX_WAITING_THREADS, items, task)
}

/// Runs tasks that keep a CPU core busy.
pub fn map_on_cores<T: Sync, R: Send>(items: &[T], task: impl Fn(&T) -> R + Sync) -> Vec<R> {
    map_on_threads(core_count(), items, task)
}

pub fn core_count() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Runs `task` for each item, and returns the results in the order of `items`. The calling thread is
/// one of `max_threads`.
pub fn map_on_threads<T: Sync, R: Send>(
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

    let mut results = thread::scope(|scope| {
        let others: Vec<_> = (1..items.len().min(max_threads))
            .map(|_| scope.spawn(work))
            .collect();
        let mut results = work();
        results.extend(others.into_iter().flat_map(wait_for));
        results
    });
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

/// Runs `background` on a new thread while `foreground` runs on this one.
pub fn join<B: Send, F>(
    background: impl FnOnce() -> B + Send,
    foreground: impl FnOnce() -> F,
) -> (B, F) {
    thread::scope(|scope| {
        let thread = scope.spawn(background);
        let result = foreground();
        (wait_for(thread), result)
    })
}

fn wait_for<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| resume_unwind(panic))
}
