//! Spreads kustomize builds over the CPU cores. Each thread has its own repository handle and
//! builder. The builders share their caches.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::thread;

use crate::builder::Builder;
use crate::git::{Base, Repository, Tree};

/// Calls `work` with the tree of `base` for one chunk of `items` per core. Returns the results in
/// the order of `items`.
pub(crate) fn map_in_parallel<T: Sync, R: Send>(
    repository: &Repository,
    base: &Base,
    builder: &Builder,
    items: &[T],
    work: impl Fn(&Tree<'_>, &Builder, &[T]) -> Vec<R> + Sync,
) -> anyhow::Result<Vec<R>> {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let mut chunks = items.chunks(items.len().div_ceil(cores).max(1));
    // The calling thread handles the first chunk itself.
    let first_chunk = chunks.next().unwrap_or_default();
    let mut jobs = Vec::new();
    for chunk in chunks {
        jobs.push((repository.reopen_for_thread()?, builder.fork(), chunk));
    }

    let run_chunk = |repository: &Repository, builder: &Builder, chunk: &[T]| {
        Ok::<_, anyhow::Error>(work(&repository.tree(&base.commit)?, builder, chunk))
    };
    let (first_results, thread_results) = thread::scope(|scope| {
        let threads = jobs.into_iter().map(|(repository, builder, chunk)| {
            scope.spawn(move || {
                let chunk_results = run_chunk(&repository, &builder, chunk);
                (builder, chunk_results)
            })
        });

        // Collecting starts the threads, which must happen before this thread begins its own work.
        let threads: Vec<_> = threads.collect();
        let first_results = run_chunk(repository, builder, first_chunk);
        let thread_results = threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)));

        (first_results, thread_results.collect::<Vec<_>>())
    });

    let mut results = first_results?;
    for (thread_builder, chunk_results) in thread_results {
        builder.merge_fork(thread_builder);
        results.extend(chunk_results?);
    }

    Ok(results)
}
