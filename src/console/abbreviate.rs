//! Shortens the messages of an error, so that it fits into five lines with its hint.

const MAX_LINES: usize = 5;
const LINE_CHARS: usize = 100;
/// A long hint leaves the messages at least this much.
const MIN_MESSAGE_CHARS: usize = 2 * LINE_CHARS;
const LABEL_CHARS: usize = "caused by: ".len();
const MORE: &str = " … (more with --details)";

/// Returns `messages`, the outermost first, or else one line that ends with a pointer to the rest.
/// The hint is never shortened, because it has to work when it is typed.
pub(super) fn abbreviate(messages: Vec<String>, hint: Option<&str>) -> Vec<String> {
    let hint_lines = hint.map_or(0, count_lines);
    let message_lines: usize = messages.iter().map(|message| count_lines(message)).sum();
    if message_lines + hint_lines <= MAX_LINES {
        return messages;
    }

    let available = (MAX_LINES.saturating_sub(hint_lines) * LINE_CHARS).max(MIN_MESSAGE_CHARS);
    let text = messages.join(": ").replace('\n', " ");
    if LABEL_CHARS + text.chars().count() <= available {
        return vec![text];
    }

    let limit = available - LABEL_CHARS - MORE.chars().count();
    let start: String = text.chars().take(limit).collect();
    let whole_words = start.rsplit_once(' ').map_or(&*start, |(words, _)| words);
    vec![format!("{whole_words}{MORE}")]
}

fn count_lines(text: &str) -> usize {
    text.lines()
        .map(|line| (LABEL_CHARS + line.chars().count()).div_ceil(LINE_CHARS))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_an_error_that_fits() {
        let messages = vec!["failed to build `a`".to_owned(), "no such file".to_owned()];
        assert_eq!(abbreviate(messages.clone(), Some("fix it")), messages);
    }

    #[test]
    fn joins_many_short_causes_and_loses_none() {
        let messages = ["a", "b", "c", "d\ne"].map(str::to_owned).to_vec();
        assert_eq!(abbreviate(messages, Some("fix it")), ["a: b: c: d e"]);
    }

    #[test]
    fn cuts_a_long_error_between_words() {
        let hint = "h".repeat(150);
        let shortened = abbreviate(vec!["wörd ".repeat(200)], Some(&hint));

        assert_eq!(count_lines(&shortened[0]) + count_lines(&hint), MAX_LINES);
        assert!(shortened[0].ends_with(&format!("wörd{MORE}")));
    }
}
