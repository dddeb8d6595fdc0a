//! Writes reports to stdout, and notes, errors and prompts to stderr. No other module writes to
//! these streams.

mod abbreviate;
pub(crate) mod progress;

use std::fs::File;
use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::MetadataExt as _;

use anstream::{AutoStream, ColorChoice};
use leeward_core::report::{Style, StyledText};
use owo_colors::OwoColorize as _;

use crate::cli::Color;

/// An answer that the user can pick at a prompt.
pub(crate) struct Choice {
    pub(crate) name: String,
    pub(crate) description: String,
}

pub(crate) struct Console {
    color_choice: ColorChoice,
}

impl Console {
    pub(crate) fn new(color: Color) -> Self {
        let color_choice = match color {
            Color::Auto => ColorChoice::Auto,
            Color::Always => ColorChoice::Always,
            Color::Never => ColorChoice::Never,
        };
        Self { color_choice }
    }

    /// Writes a command's output to stdout, and ends the display of progress.
    ///
    /// # Errors
    /// Fails if stdout cannot be written. A closed pipe is not a failure.
    pub(crate) fn print(&self, text: &str) -> std::io::Result<()> {
        progress::finish();
        let mut stream = AutoStream::new(std::io::stdout(), self.color_choice).lock();
        match stream
            .write_all(text.as_bytes())
            .and_then(|()| stream.flush())
        {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
            result => result,
        }
    }

    pub(crate) fn note(&self, text: &str) {
        self.write_line(&format!("{} {text}", "note:".cyan()));
    }

    pub(crate) fn warning(&self, text: &str) {
        self.write_line(&format!("{} {text}", "warning:".yellow()));
    }

    /// Writes the command that follows an error.
    pub(crate) fn next_command(&self, line: &str) {
        self.write_line(&format!("{} {line}", "Next:".cyan()));
    }

    /// Like [`Self::error`], in at most five lines.
    pub(crate) fn short_error(&self, causes: &[String], hint: Option<&str>) {
        self.error(&abbreviate::abbreviate(causes.to_vec(), hint), hint);
    }

    /// Writes an error, its causes (outermost first) and a hint.
    pub(crate) fn error(&self, causes: &[String], hint: Option<&str>) {
        for (index, text) in causes.iter().enumerate() {
            let label = if index == 0 { "error:" } else { "caused by:" };
            self.write_line(&format!("{} {text}", label.red()));
        }
        if let Some(hint) = hint {
            self.write_line(&format!("{} {hint}", "hint:".cyan()));
        }
    }

    fn write_line(&self, line: &str) {
        progress::clear();
        self.write(&format!("{line}\n"));
    }

    /// Writes to stderr. Errors are ignored, because there is nowhere left to report them.
    fn write(&self, text: &str) {
        let mut stream = AutoStream::new(std::io::stderr(), self.color_choice).lock();
        drop(
            stream
                .write_all(text.as_bytes())
                .and_then(|()| stream.flush()),
        );
    }

    /// Returns whether stdout and stderr both go to a terminal.
    pub(crate) fn shares_terminal() -> bool {
        std::io::stdout().is_terminal() && std::io::stderr().is_terminal()
    }

    /// Returns whether stdout and stderr both go to a terminal, or to the same pipe or file.
    pub(crate) fn shares_destination() -> bool {
        let identify = |stream: BorrowedFd<'_>| {
            let metadata = File::from(stream.try_clone_to_owned().ok()?)
                .metadata()
                .ok()?;
            Some((metadata.dev(), metadata.ino()))
        };
        let stdout = identify(std::io::stdout().as_fd());
        Self::shares_terminal()
            || (stdout.is_some() && stdout == identify(std::io::stderr().as_fd()))
    }

    /// Waits for Enter if a user is at the terminal.
    pub(crate) fn pause(&self) {
        if is_interactive() && std::io::stdout().is_terminal() {
            self.write("Press Enter to go on. ");
            drop(std::io::stdin().read_line(&mut String::new()));
        }
    }

    /// Asks the user to pick one of `choices`, by number or by name, and returns its index.
    ///
    /// Returns `None` if the session is not interactive or the input is empty.
    pub(crate) fn pick(&self, question: &str, choices: &[Choice]) -> Option<usize> {
        if choices.is_empty() || !is_interactive() {
            return None;
        }

        self.write_line(question);
        let width = choices
            .iter()
            .map(|choice| choice.name.chars().count())
            .max()
            .unwrap_or_default();
        for (index, Choice { name, description }) in choices.iter().enumerate() {
            self.write_line(format!("  {}  {name:<width$}  {description}", index + 1).trim_end());
        }

        loop {
            let input = self.ask(&format!("Number (1 to {})", choices.len()))?;
            let by_number = input
                .parse::<usize>()
                .ok()
                .and_then(|number| number.checked_sub(1));
            let by_name = choices.iter().position(|choice| choice.name == input);

            if let Some(index) = by_number.or(by_name)
                && index < choices.len()
            {
                return Some(index);
            }
        }
    }

    /// Shows a question and reads one line. Returns `None` if it is empty or the input has ended.
    pub(crate) fn ask(&self, question: &str) -> Option<String> {
        // A question can quote file names and live objects.
        let question = question.replace(|c: char| c.is_control() && c != '\n', " ");
        progress::clear();
        self.write(&format!("{question}: "));
        let mut line = String::new();
        std::io::stdin().read_line(&mut line).ok()?;
        let answer = line.trim();
        (!answer.is_empty()).then(|| answer.to_owned())
    }
}

/// Returns the text with ANSI colours. The console strips them if they are not wanted.
pub(crate) fn to_ansi(text: &StyledText) -> String {
    let spans = text.spans().map(|(style, span)| match style {
        Style::Plain => span.to_owned(),
        Style::Added => span.green().to_string(),
        Style::Removed | Style::Error => span.red().to_string(),
        Style::Warning => span.yellow().to_string(),
        Style::Hint => span.cyan().to_string(),
    });

    spans.collect()
}

/// Returns whether a user can answer prompts. A CI job can have a terminal too, but has no user.
#[expect(
    clippy::disallowed_methods,
    reason = "`CI` is not a setting of leeward"
)]
pub(crate) fn is_interactive() -> bool {
    std::io::stdin().is_terminal()
        && std::io::stderr().is_terminal()
        && std::env::var_os("CI").is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_follow_the_style_and_not_the_words() {
        let mut text = StyledText::plain("warning ".to_owned());
        text.push(Style::Added, "+ a");

        assert_eq!(to_ansi(&text), "warning \u{1b}[32m+ a\u{1b}[39m");
    }
}
