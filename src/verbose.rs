//! Tracks slow calls (requests, builds, waits and runs of `git`) for `--verbose` and for the
//! progress line, and collects the notes that adapters have for the user.
//!
//! The code that makes a call binds a `tracing` span to `_timer`. The call lasts until the span is
//! dropped, so the span need not be entered. Its fields are printed, so they must not contain
//! headers or bodies. Spans and events of dependencies are ignored, because they can contain
//! credentials.
//!
//! An event of the level `WARN` is a note, which `main` prints when the command has ended.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Debug;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

/// Shorter runs show no progress.
const PROGRESS_DELAY: Duration = Duration::from_secs(1);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Receives the spans and events of this process. Call one of the methods that install it, once.
#[derive(Clone, Default)]
pub(crate) struct Tracer {
    calls: Arc<Mutex<TrackedCalls>>,
    notes: Arc<Mutex<BTreeSet<String>>>,
}

impl Tracer {
    /// Collects only the notes.
    pub(crate) fn install(&self) {
        self.to_subscriber(Level::WARN, |_| {}).init();
    }

    /// Also logs a numbered line when each call starts and another when it ends, which shows the
    /// call that hangs.
    pub(crate) fn install_with_log(&self, log: impl Fn(&str) + Send + Sync + 'static) {
        self.to_subscriber(Level::TRACE, log).init();
    }

    /// Also starts a thread that regularly passes the most recent unfinished call to `show`.
    pub(crate) fn install_with_progress(&self, show: impl Fn(&str) + Send + 'static) {
        self.install_with_log(|_| {});

        let calls = Arc::clone(&self.calls);
        thread::spawn(move || {
            thread::sleep(PROGRESS_DELAY);
            loop {
                if let Some(message) = describe_latest_call(&calls) {
                    show(&message);
                }
                thread::sleep(PROGRESS_INTERVAL);
            }
        });
    }

    /// Returns each distinct note so far.
    pub(crate) fn notes(&self) -> Vec<String> {
        lock(&self.notes).iter().cloned().collect()
    }

    fn to_subscriber(
        &self,
        level: Level,
        log: impl Fn(&str) + Send + Sync + 'static,
    ) -> impl Subscriber + Send + Sync + 'static {
        // The target is a prefix, so it selects all crates of leeward.
        let only_leeward = Targets::new().with_target("leeward", level);
        let tracer = self.clone();
        tracing_subscriber::registry()
            .with(TracerLayer { tracer, log })
            .with(only_leeward)
    }
}

#[derive(Default)]
struct TrackedCalls {
    started_count: u64,
    running: HashMap<Id, RunningCall>,
}

struct RunningCall {
    number: u64,
    description: String,
    started: Instant,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn describe_latest_call(calls: &Mutex<TrackedCalls>) -> Option<String> {
    let calls = lock(calls);
    let call = calls.running.values().max_by_key(|call| call.number)?;
    Some(format!(
        "{} (call {}, {} s)",
        call.description,
        call.number,
        call.started.elapsed().as_secs()
    ))
}

struct TracerLayer<F> {
    tracer: Tracer,
    log: F,
}

impl<S: Subscriber, F: Fn(&str) + 'static> Layer<S> for TracerLayer<F> {
    fn on_new_span(&self, span: &Attributes<'_>, id: &Id, _: Context<'_, S>) {
        let mut description = span.metadata().name().to_owned();
        span.record(&mut ValueAppender(&mut description));

        let mut calls = lock(&self.tracer.calls);
        calls.started_count += 1;
        let number = calls.started_count;
        (self.log)(&format!("[{number}] {description}"));
        calls.running.insert(
            id.clone(),
            RunningCall {
                number,
                description,
                started: Instant::now(),
            },
        );
    }

    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if *event.metadata().level() == Level::WARN {
            let mut note = String::new();
            event.record(&mut ValueAppender(&mut note));
            lock(&self.tracer.notes).insert(note.trim_start().to_owned());
        }
    }

    fn on_close(&self, id: Id, _: Context<'_, S>) {
        if let Some(call) = lock(&self.tracer.calls).running.remove(&id) {
            (self.log)(&format!(
                "[{}] took {:.3} s",
                call.number,
                call.started.elapsed().as_secs_f64()
            ));
        }
    }
}

/// Appends the values of a span's fields to a string, without their names or quotes.
struct ValueAppender<'a>(&'a mut String);

impl Visit for ValueAppender<'_> {
    fn record_str(&mut self, _: &Field, value: &str) {
        self.0.extend([" ", value]);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_the_spans_of_leeward_and_nothing_from_dependencies() {
        let (sender, receiver) = std::sync::mpsc::channel();
        let subscriber = Tracer::default().to_subscriber(Level::TRACE, move |line| {
            sender.send(line.to_owned()).unwrap();
        });

        tracing::subscriber::with_default(subscriber, || {
            let _dependency = tracing::error_span!(target: "kube_client", "HTTP", token = "secret");
            let _timer = tracing::info_span!("storage", method = "GET", attempt = 2);
            tracing::error!(target: "hyper", "secret");
        });

        let lines: Vec<String> = receiver.try_iter().collect();
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert_eq!(lines[0], "[1] storage GET 2");
        assert!(lines[1].starts_with("[1] took "), "{lines:?}");
    }

    #[test]
    fn collects_each_note_of_leeward_once() {
        let tracer = Tracer::default();

        tracing::subscriber::with_default(tracer.to_subscriber(Level::WARN, |_| {}), || {
            tracing::warn!("forwarded a port");
            tracing::warn!("forwarded a port");
            tracing::debug!("a detail");
            tracing::warn!(target: "hyper", "secret");
        });

        assert_eq!(tracer.notes(), ["forwarded a port"]);
    }
}
