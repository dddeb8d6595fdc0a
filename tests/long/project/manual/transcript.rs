//! Replays the `console` blocks of a page.
//!
//! Each `$` line is a command, and the lines below it are its output. A line `…` stands for output
//! that the page leaves out. Comments prepare the next command:
//!
//! | Comment | Effect |
//! | --- | --- |
//! | `<!-- test: $ COMMAND -->` | runs a command whose output the page does not show |
//! | `<!-- test: save FILE -->` | writes the code block above to a file |
//! | `<!-- test: EVENT, EVENT -->` | plays events, such as `minio-a fails` |

use std::fmt::Write as _;

const OMISSION: &str = "…\n";

pub(super) trait Terminal {
    /// Runs a shell script, and returns its stdout and stderr.
    fn run(&mut self, script: &str) -> String;

    fn play(&mut self, event: &str) {
        panic!("unknown event `{event}`");
    }
}

/// Returns `page` with the current output in each `console` block.
pub(super) fn replay(page: &str, terminal: &mut impl Terminal) -> String {
    let mut replayed = String::new();
    let mut block = String::new();
    let mut lines = page.split_inclusive('\n');

    while let Some(line) = lines.next() {
        replayed.push_str(line);
        if let Some(language) = line.strip_prefix("```") {
            block = lines.by_ref().take_while(|line| *line != "```\n").collect();
            if language == "console\n" {
                block = replay_session(&block, terminal);
            }
            writeln!(replayed, "{block}```").unwrap();
        } else if let Some(comment) = line.strip_prefix("<!-- test: ") {
            prepare(comment.trim_end_matches(" -->\n"), &block, terminal);
        } else {
            assert_ne!(line.trim(), "```console", "an indented block is not run");
        }
    }
    replayed
}

fn prepare(instruction: &str, block: &str, terminal: &mut impl Terminal) {
    if let Some(command) = instruction.strip_prefix("$ ") {
        terminal.run(command);
    } else if let Some(file) = instruction.strip_prefix("save ") {
        terminal.run(&format!("cat > {file} <<'END'\n{block}END"));
    } else {
        for event in instruction.split(", ") {
            terminal.play(event);
        }
    }
}

fn replay_session(session: &str, terminal: &mut impl Terminal) -> String {
    let mut replayed = String::new();
    let mut lines = session.split_inclusive('\n').peekable();

    while let Some(line) = lines.next() {
        let output = terminal.run(line.strip_prefix("$ ").unwrap());
        let shown: String =
            std::iter::from_fn(|| lines.next_if(|line| !line.starts_with("$ "))).collect();

        replayed.push_str(line);
        replayed.push_str(if is_excerpt(&shown, &output) {
            &shown
        } else {
            &output
        });
    }
    replayed
}

fn is_excerpt(shown: &str, output: &str) -> bool {
    let pattern: String = shown
        .split_inclusive('\n')
        .map(|line| match line {
            OMISSION => "(.*\n)+".to_owned(),
            _ => regex::escape(line),
        })
        .collect();
    regex::Regex::new(&format!("^{pattern}$"))
        .unwrap()
        .is_match(output)
}

#[test]
fn an_excerpt_marks_each_omission() {
    let output = "a\nb\nc\n";
    for shown in [output, "a\n…\n", "a\n…\nc\n", "…\nb\n…\n"] {
        assert!(is_excerpt(shown, output), "{shown}");
    }
    for shown in ["", "a\nb\n", "a\nc\n", "c\n…\na\n", "a\n…\nb\nc\n"] {
        assert!(!is_excerpt(shown, output), "{shown}");
    }
}
