//! Roots on several threads: a list is cut into as many parts as the machine has cores. Each part gets a repository and a
//! builder of its own, which share what was read and parsed.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::thread;

use crate::builder::Builder;
use crate::git::{Base, Repository, Tree};

/// Does work with the files of the base for each part of a list, and returns all results in the order of the list.
///
/// # Errors
/// Fails if git cannot be read.
pub(super) fn at_once<T: Sync, R: Send>(
    (repository, base, builder): (&Repository, &Base, &Builder),
    list: &[T],
    work: impl Fn(&Tree<'_>, &Builder, &[T]) -> Vec<R> + Sync,
) -> anyhow::Result<Vec<R>> {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let mut parts = list.chunks(list.len().div_ceil(cores).max(1));
    let first = parts.next().unwrap_or_default();
    let mut others = Vec::new();
    for part in parts {
        others.push((repository.twin()?, builder.twin(), part));
    }
    let work = |repository: &Repository, builder: &Builder, part: &[T]| {
        Ok::<_, anyhow::Error>(work(&repository.tree(&base.commit)?, builder, part))
    };
    let (here, there) = thread::scope(|scope| {
        let started = others.into_iter().map(|(repository, builder, part)| {
            scope.spawn(move || {
                let done = work(&repository, &builder, part);
                (builder, done)
            })
        });
        let started: Vec<_> = started.collect();
        let here = work(repository, builder, first);
        let there = started.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)));
        (here, there.collect::<Vec<_>>())
    });
    let mut results = here?;
    for (twin, done) in there {
        builder.take_in(twin);
        results.extend(done?);
    }
    Ok(results)
}
