//! Checks the commands and flags that the pages show against the real command line.

use std::process::Command;

use clap::error::ErrorKind;
use regex::Regex;

use super::{assert_no_problems, pages, project_path, read};
use crate::support::markdown::{code_blocks, code_spans};

/// Example values for the placeholders that the parser would reject.
const PLACEHOLDER_VALUES: [(&str, &str); 6] = [
    ("COMMAND", "plan"),
    ("NUMBER", "7"),
    ("SECONDS", "60"),
    ("SHELL", "bash"),
    ("STAGE", "resume"),
    ("URL", "https://minio-b.example:9000"),
];

/// The flags of other programs that a page mentions without the program's name.
const FOREIGN_FLAGS: &[&str] = &["--debug", "--include-ignored", "--nocapture", "--nometa"];

/// Returns the words of each `leeward` command in a script.
fn leeward_commands(script: &str) -> Vec<Vec<String>> {
    // A command follows a prompt, a YAML key or dash, a shell operator or a variable assignment.
    let command = Regex::new(r"(?m)(?:^|[$|;(:-]|&&|=\S+ ) *(leeward [^|;&<>)\n]+)").unwrap();
    let fill_in = |word: String| {
        let example = PLACEHOLDER_VALUES.iter().find(|(name, _)| *name == word);
        example.map_or(word, |(_, value)| (*value).to_owned())
    };

    command
        .captures_iter(&script.replace("\\\n", " "))
        .map(|captures| shlex::split(&captures[1]).expect(&captures[1]))
        .map(|words| words.into_iter().map(fill_in).collect())
        .collect()
}

fn parse_error(words: &[String]) -> Option<clap::Error> {
    let error = leeward::validate_arguments(words.iter().map(std::ffi::OsString::from)).err()?;
    // The parser also returns the help and the version as errors.
    error.use_stderr().then_some(error)
}

#[test]
fn every_command_in_a_code_block_parses() {
    let mut command_count = 0;
    let mut problems = Vec::new();
    for page in pages() {
        let blocks = ["sh", "yaml"].map(|language| code_blocks(&read(&page), language).concat());
        for words in leeward_commands(&blocks.concat()) {
            command_count += 1;
            if let Some(error) = parse_error(&words) {
                problems.push(format!("{}: {}: {error}", page.display(), words.join(" ")));
            }
        }
    }

    assert_no_problems(&problems);
    assert!(command_count > 30, "{command_count} commands");
}

/// A sentence may leave out the program's name, required flags, and the value of the last flag.
#[test]
fn every_command_in_a_sentence_parses_as_far_as_it_goes() {
    let program = leeward::command_definition();
    let with_program_name = |span: String| match span.split_once(" --") {
        Some((name, _)) if program.find_subcommand(name).is_some() => format!("leeward {span}"),
        _ => span,
    };

    let mut problems = Vec::new();
    for page in pages() {
        let spans = code_spans(&read(&page)).into_iter().map(with_program_name);
        for words in spans.flat_map(|span| leeward_commands(&span)) {
            if let Some(error) = parse_error(&words).filter(|error| !is_incomplete(error)) {
                problems.push(format!("{}: {}: {error}", page.display(), words.join(" ")));
            }
        }
    }

    assert_no_problems(&problems);
}

fn is_incomplete(error: &clap::Error) -> bool {
    let value = error.get(clap::error::ContextKind::InvalidValue);
    let lacks_value = value.is_some_and(|value| value.to_string().is_empty());
    lacks_value || error.kind() == ErrorKind::MissingRequiredArgument
}

#[test]
fn every_flag_in_a_sentence_exists() {
    let mut program = leeward::command_definition();
    program.build();
    let flags: Vec<String> = program
        .get_subcommands()
        .flat_map(clap::Command::get_arguments)
        .filter_map(|argument| Some(format!("--{}", argument.get_long()?)))
        .chain(FOREIGN_FLAGS.iter().map(ToString::to_string))
        .collect();
    let flag = Regex::new("--[a-z][a-z0-9-]*").unwrap();

    let mut problems = Vec::new();
    for page in pages() {
        for span in code_spans(&read(&page))
            .iter()
            .filter(|span| span.starts_with("--"))
        {
            let exists = |name: regex::Match<'_>| flags.iter().any(|known| known == name.as_str());
            if !flag.find_iter(span).all(exists) {
                problems.push(format!("{}: {span}", page.display()));
            }
        }
    }

    assert_no_problems(&problems);
}

#[test]
fn every_script_is_valid_shell_and_calls_files_that_exist() {
    let project_script = Regex::new(r"(?m)(?:^| )((?:\.ci|packaging|tests)/[\w./-]+)").unwrap();

    let mut problems = Vec::new();
    for page in pages() {
        for script in code_blocks(&read(&page), "sh") {
            let syntax_check = Command::new("bash")
                .args(["-n", "-c", &script])
                .output()
                .unwrap();
            let mut files = project_script.captures_iter(&script);
            if !syntax_check.status.success() || !files.all(|file| project_path(&file[1]).exists())
            {
                problems.push(format!("{}: {script}", page.display()));
            }
        }
    }

    assert_no_problems(&problems);
}
