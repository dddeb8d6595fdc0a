//! Runs tests, and the cases within one test, in parallel.

use std::sync::{Arc, Condvar, Mutex};
use std::thread;

/// Starts tests in a fixed order, and limits how many run at the same time.
pub(crate) struct StartQueue {
    next_position: usize,
    gate: Arc<QueueGate>,
}

struct QueueGate {
    /// Tickets with a lower position may start. Each finished test adds one.
    admitted: Mutex<usize>,
    changed: Condvar,
}

/// A position in a [`StartQueue`]. Dropping it, also during a panic, admits the next test.
pub(crate) struct Ticket {
    position: usize,
    gate: Arc<QueueGate>,
}

impl StartQueue {
    pub(crate) fn new(limit: usize) -> Self {
        let gate = QueueGate {
            admitted: Mutex::new(limit),
            changed: Condvar::new(),
        };
        Self {
            next_position: 0,
            gate: Arc::new(gate),
        }
    }

    pub(crate) fn take_ticket(&mut self) -> Ticket {
        let ticket = Ticket {
            position: self.next_position,
            gate: Arc::clone(&self.gate),
        };
        self.next_position += 1;
        ticket
    }

    /// Lets `other` run `count` more tests at a time, as this queue runs out of tests.
    pub(crate) fn hand_over(mut self, count: usize, other: &Self) {
        let tickets: Vec<Ticket> = (0..count).map(|_| self.take_ticket()).collect();
        let gate = Arc::clone(&other.gate);

        thread::spawn(move || {
            for ticket in &tickets {
                ticket.wait();
                gate.admit_next();
            }
        });
    }
}

impl QueueGate {
    fn admit_next(&self) {
        *self.admitted.lock().unwrap() += 1;
        self.changed.notify_all();
    }
}

impl Ticket {
    /// Blocks until this ticket's test may start.
    pub(crate) fn wait(&self) {
        let mut admitted = self.gate.admitted.lock().unwrap();
        while *admitted <= self.position {
            admitted = self.gate.changed.wait(admitted).unwrap();
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.gate.admit_next();
    }
}

/// Runs all named cases at the same time, and then panics with the names of those that failed.
pub(crate) fn run_cases<T: Sync>(cases: &[(&str, T)], run: impl Fn(&T) + Sync) {
    let mut failed = Vec::new();

    thread::scope(|scope| {
        let mut threads = Vec::new();
        for (name, case) in cases {
            // A panic message includes the name of its thread.
            let builder = thread::Builder::new().name((*name).to_owned());
            threads.push((name, builder.spawn_scoped(scope, || run(case)).unwrap()));
        }

        for (name, thread) in threads {
            if thread.join().is_err() {
                failed.push(name);
            }
        }
    });

    assert!(failed.is_empty(), "failed cases: {failed:?}");
}
