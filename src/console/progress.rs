//! Shows progress and `--verbose` lines on stderr, from any thread. All text is redacted and
//! escaped first.

use std::io::Write as _;
use std::sync::{Mutex, MutexGuard, PoisonError};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::{redact, report};

static STATE: Mutex<ProgressState> = Mutex::new(ProgressState {
    bar: None,
    message: String::new(),
    is_finished: false,
});

struct ProgressState {
    /// The line that is currently on the terminal.
    bar: Option<ProgressBar>,
    message: String,
    is_finished: bool,
}

/// Returns whether stderr is a terminal that can update a line in place.
pub fn can_redraw() -> bool {
    !ProgressDrawTarget::stderr().is_hidden()
}

/// Updates the progress line of a terminal. On other streams, writes a new line whenever the
/// message changes.
pub fn show(message: &str) {
    let message = sanitize(message);
    let mut state = lock_state();
    if state.is_finished || state.message == message {
        return;
    }

    state.message.clone_from(&message);
    if can_redraw() {
        state
            .bar
            .get_or_insert_with(create_bar)
            .set_message(message);
    } else {
        write_line(&message);
    }
}

/// Writes a permanent line above the progress line.
pub fn log_line(line: &str) {
    let line = sanitize(line);
    match &lock_state().bar {
        Some(bar) => bar.suspend(|| write_line(&line)),
        None => write_line(&line),
    }
}

/// Removes the progress line and ignores later updates.
pub fn finish() {
    lock_state().is_finished = true;
    clear();
}

/// Removes the progress line until the next update.
pub(super) fn clear() {
    let mut state = lock_state();
    state.message.clear();
    if let Some(bar) = state.bar.take() {
        bar.finish_and_clear();
    }
}

fn create_bar() -> ProgressBar {
    // `wide_msg` truncates the message to the width of the terminal.
    let style = ProgressStyle::with_template("{wide_msg}").expect("the template is constant");
    ProgressBar::no_length().with_style(style)
}

fn sanitize(text: &str) -> String {
    report::escaped(&redact::redact_url_credentials(text))
}

fn write_line(line: &str) {
    drop(std::io::stderr().write_all(format!("{line}\n").as_bytes()));
}

fn lock_state() -> MutexGuard<'static, ProgressState> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::sanitize;

    #[test]
    fn removes_passwords_and_control_characters() {
        let line =
            sanitize("git fetch https://user:hunter2@example.com/a.git \u{1b}[2J\nerror: forged");

        assert!(
            !line.contains("hunter2") && !line.contains(char::is_control),
            "{line}"
        );
    }
}
