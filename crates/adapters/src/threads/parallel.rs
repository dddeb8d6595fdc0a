//! Runs blocking work on several threads. A panic in a task continues in the caller.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::thread::{self, ScopedJoinHandle};

use rayon::ThreadPoolBuilder;
use rayon::prelude::*;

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

/// Runs `task` for each item, and returns the results in the order of `items`.
pub fn map_on_threads<T: Sync, R: Send>(
    max_threads: usize,
    items: &[T],
    task: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let thread_count = items.len().min(max_threads);
    if thread_count <= 1 {
        return items.iter().map(task).collect();
    }

    let pool = ThreadPoolBuilder::new()
        .num_threads(thread_count)
        .build()
        .expect("the system can start threads");
    let run_all = || pool.install(|| items.par_iter().with_max_len(1).map(&task).collect());

    // A thread of another pool would run that pool's tasks while it waits. One of those could block
    // on a `Memo` that the thread itself is filling, so a plain thread waits instead.
    thread::scope(|scope| wait_for(scope.spawn(run_all)))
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

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;
    use crate::threads::memo::Memo;

    #[test]
    fn tasks_that_wait_run_at_the_same_time_and_keep_their_order() {
        let items: Vec<usize> = (0..MAX_WAITING_THREADS).collect();
        let barrier = Barrier::new(items.len());

        let results = map(&items, |item| {
            barrier.wait();
            *item
        });

        assert_eq!(results, items);
    }

    #[test]
    fn tasks_can_share_a_value_that_is_computed_in_parallel() {
        let items: Vec<usize> = (0..100).collect();
        let memo = Memo::default();
        let count_items = || map(&items, |item| *item).len();

        let results = map_on_threads(2, &items, |item| *memo.get_or_init(item % 2, count_items));

        assert_eq!(results, [100; 100]);
    }
}
