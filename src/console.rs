//! Streams and colour: the answer to stdout, everything else to stderr. The only file that writes to a terminal.
//! A closed pipe ends quietly. Colour is decoration: the text reads the same without it.

use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::sync::{Mutex, PoisonError};

use anstream::{AutoStream, ColorChoice};
use owo_colors::OwoColorize as _;

use crate::cli::Color;
use crate::report::{Style, StyledText};

/// How many characters of a progress text a terminal shows.
const PROGRESS: usize = 100;
/// What clears a line of a terminal.
const CLEAR: &str = "\r\u{1b}[2K";

/// The progress line of the terminal: its text, and whether the run is over.
static SHOWN: Mutex<(String, bool)> = Mutex::new((String::new(), false));

/// The two streams.
pub struct Console {
    /// When to use colour.
    choice: ColorChoice,
}

impl Console {
    /// Returns a console that uses colour as asked.
    pub fn new(color: Color) -> Self {
        let choice = match color {
            Color::Auto => ColorChoice::Auto,
            Color::Always => ColorChoice::Always,
            Color::Never => ColorChoice::Never,
        };
        Self { choice }
    }

    /// Writes the answer.
    ///
    /// # Errors
    /// Fails if stdout cannot be written. A closed pipe is not a failure.
    pub fn answer(&self, text: &str) -> std::io::Result<()> {
        clear(true);
        let mut stream = AutoStream::new(std::io::stdout(), self.choice).lock();
        match stream.write_all(text.as_bytes()).and_then(|()| stream.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
            result => result,
        }
    }

    /// Writes a note.
    pub fn note(&self, text: &str) {
        self.remark(&format!("{} {text}", "note:".cyan()));
    }

    /// Writes an error: the operation, its causes, one hint.
    pub fn error(&self, causes: &[String], hint: Option<&str>) {
        for (label, text) in std::iter::once("error:").chain(std::iter::repeat("caused by:")).zip(causes) {
            self.remark(&format!("{} {text}", label.red()));
        }
        if let Some(hint) = hint {
            self.remark(&format!("{} {hint}", "hint:".cyan()));
        }
    }

    /// Writes a line to stderr. If that fails, there is no other place for it.
    fn remark(&self, line: &str) {
        clear(false);
        self.write(&format!("{line}\n"));
    }

    /// Writes to stderr.
    fn write(&self, text: &str) {
        let mut stream = AutoStream::new(std::io::stderr(), self.choice).lock();
        drop(stream.write_all(text.as_bytes()).and_then(|()| stream.flush()));
    }

    /// Waits until a person has read the screen.
    pub fn pause(&self) {
        if is_attended() && std::io::stdout().is_terminal() {
            self.write("Press Enter to go on. ");
            drop(std::io::stdin().read_line(&mut String::new()));
        }
    }

    /// Lets a person pick one of some options, each with what it is. `None` if nobody is there to ask, or nothing is picked.
    pub fn pick(&self, question: &str, options: &[[String; 2]]) -> Option<usize> {
        if options.is_empty() || !is_attended() {
            return None;
        }
        self.remark(question);
        let width = options.iter().map(|[name, _]| name.chars().count()).max().unwrap_or_default();
        for (index, [name, about]) in options.iter().enumerate() {
            self.remark(format!("  {}  {name:<width$}  {about}", index + 1).trim_end());
        }
        loop {
            self.write(&format!("Number (1 to {}): ", options.len()));
            let mut line = String::new();
            std::io::stdin().read_line(&mut line).ok()?;
            let typed = line.trim();
            let index = typed.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            let index = index.or_else(|| options.iter().position(|[name, _]| name == typed));
            match index.filter(|index| *index < options.len()) {
                None if typed.is_empty() => return None,
                None => {}
                index => return index,
            }
        }
    }
}

/// Shows the progress of a run: on a terminal in one line, which is cleared at the end, else in a line for each change.
pub fn progress(text: &str) {
    let mut shown = SHOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if shown.1 || shown.0 == text {
        return;
    }
    text.clone_into(&mut shown.0);
    let mut stream = std::io::stderr().lock();
    let line: String = text.chars().take(PROGRESS).collect();
    let line = if stream.is_terminal() { format!("{CLEAR}{line}") } else { format!("{text}\n") };
    drop(stream.write_all(line.as_bytes()).and_then(|()| stream.flush()));
}

/// Clears the progress line; once the run is over, it does not come back.
fn clear(is_over: bool) {
    let mut shown = SHOWN.lock().unwrap_or_else(PoisonError::into_inner);
    shown.1 |= is_over;
    if !std::mem::take(&mut shown.0).is_empty() && std::io::stderr().is_terminal() {
        drop(std::io::stderr().write_all(CLEAR.as_bytes()));
    }
}

/// Writes a line of `-v`, from any thread. It replaces the progress on a terminal.
pub fn verbose(line: &str) {
    let mut stream = std::io::stderr().lock();
    let clear = if stream.is_terminal() { CLEAR } else { "" };
    drop(stream.write_all(format!("{clear}{line}\n").as_bytes()));
}

/// Returns the text with ANSI colours. The console strips them if they are not wanted.
pub fn painted(text: &StyledText) -> String {
    let spans = text.spans().map(|(style, span)| match style {
        Style::Plain => span.to_owned(),
        Style::Added => span.green().to_string(),
        Style::Removed | Style::Error => span.red().to_string(),
        Style::Warning => span.yellow().to_string(),
        Style::Hint => span.cyan().to_string(),
    });

    spans.collect()
}

/// Returns whether a person is at a terminal. A pipeline may have one too, with nobody there.
#[expect(clippy::disallowed_methods, reason = "every pipeline sets this variable")]
fn is_attended() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal() && std::env::var_os("CI").is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_follow_the_style_and_not_the_words() {
        let mut text = StyledText::plain("warning ".to_owned());
        text.push(Style::Added, "+ a");

        assert_eq!(painted(&text), "warning \u{1b}[32m+ a\u{1b}[39m");
    }
}
