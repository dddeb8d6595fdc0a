//! Shows progress and `--verbose` lines on stderr, from any thread. All text is redacted and
//! escaped first.

use std::io::Write as _;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use leeward_core::model::quantity::format_size;
use leeward_core::{redact, report};

const DOWNLOAD_LINE_INTERVAL: Duration = Duration::from_secs(10);

static STATE: Mutex<ProgressState> = Mutex::new(ProgressState {
    bar: None,
    message: String::new(),
    download: None,
    is_finished: false,
});

struct ProgressState {
    /// The line that is currently on the terminal.
    bar: Option<ProgressBar>,
    message: String,
    /// Set while the line shows a download instead of the message.
    download: Option<Download>,
    is_finished: bool,
}

struct Download {
    backup: String,
    total: u64,
    reported_at: Instant,
    is_complete: bool,
}

impl ProgressState {
    fn clear(&mut self) {
        self.message.clear();
        self.download = None;
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }
}

/// Returns whether stderr is a terminal that can update a line in place.
pub(crate) fn can_redraw() -> bool {
    !ProgressDrawTarget::stderr().is_hidden()
}

/// Updates the progress line of a terminal. On other streams, writes a new line whenever the
/// message changes.
pub(crate) fn show(message: &str) {
    show_message(&mut lock_state(), message);
}

/// Like [`show`], but leaves the bar of an unfinished download in place.
pub(crate) fn show_unless_downloading(message: &str) {
    let mut state = lock_state();
    if (state.download.as_ref()).is_none_or(|download| download.is_complete) {
        show_message(&mut state, message);
    }
}

fn show_message(state: &mut ProgressState, message: &str) {
    let message = sanitize(message);
    if state.is_finished || state.message == message {
        return;
    }

    if state.download.is_some() {
        state.clear();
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

/// Shows a progress bar for the download of a backup. On other streams than a terminal, writes a
/// line every few seconds, and one at the end.
pub(crate) fn show_download(backup: &str, received: u64, total: u64) {
    let mut state = lock_state();
    if state.is_finished {
        return;
    }

    if state
        .download
        .as_ref()
        .is_none_or(|download| download.backup != backup || download.total != total)
    {
        state.clear();
        state.download = Some(Download {
            backup: backup.to_owned(),
            total,
            reported_at: Instant::now(),
            is_complete: false,
        });
        state.bar = can_redraw().then(|| create_download_bar(backup, total));
    }

    let ProgressState { bar, download, .. } = &mut *state;
    let Some(download) = download else { return };
    let has_just_ended = received == total && !download.is_complete;
    download.is_complete |= has_just_ended;

    if let Some(bar) = bar {
        bar.set_position(received);
    } else if has_just_ended || download.reported_at.elapsed() >= DOWNLOAD_LINE_INTERVAL {
        download.reported_at = Instant::now();
        let percent = received
            .saturating_mul(100)
            .checked_div(total)
            .unwrap_or(100);
        let size = format_size(total);
        write_line(&sanitize(&format!(
            "reading `{backup}`: {percent}% of {size}"
        )));
    }
}

/// Writes a permanent line above the progress line.
pub(crate) fn log_line(line: &str) {
    let line = sanitize(line);
    match &lock_state().bar {
        Some(bar) => bar.suspend(|| write_line(&line)),
        None => write_line(&line),
    }
}

/// Removes the progress line and ignores later updates.
pub(crate) fn finish() {
    lock_state().is_finished = true;
    clear();
}

/// Removes the progress line until the next update.
pub(super) fn clear() {
    lock_state().clear();
}

fn create_download_bar(backup: &str, total: u64) -> ProgressBar {
    let template = "{msg} {wide_bar} {bytes} of {total_bytes}, {bytes_per_sec}, {eta} left";
    let style = ProgressStyle::with_template(template).expect("the template is constant");
    ProgressBar::new(total)
        .with_style(style)
        .with_message(sanitize(backup))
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
