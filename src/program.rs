//! One run of the program: parses the command line, runs the command, and prints its output.

use std::process::ExitCode;

use leeward_adapters::errors::error_messages;
use leeward_core::failure::{FailureKind, hint_of, kind_of};
use leeward_core::report;

use crate::cli::{Color, CommandLine, Format};
use crate::commands;
use crate::commands::ErrorAdvice;
use crate::console::{Choice, Console, progress, to_ansi};
use crate::verbose::Tracer;
use crate::workflow::recovery::Undecided;

/// The exit code if stdout cannot be written.
const WRITE_FAILED: u8 = 4;

/// Runs the command in the arguments of the process, and returns its exit code.
#[expect(clippy::disallowed_methods, reason = "the clock is read only here")]
pub fn run() -> ExitCode {
    // The shell's completion script also starts leeward, only to get candidates.
    if commands::complete() {
        return ExitCode::SUCCESS;
    }
    let mut line = match parse_command_line() {
        Ok(line) => line,
        Err(error) => return report_parse_error(&error),
    };

    let tracer = Tracer::default();
    if line.verbose {
        tracer.install_with_log(progress::log_line);
    } else if progress::can_redraw() && !line.command.reports_own_progress() {
        tracer.install_with_progress(progress::show_unless_downloading);
    } else {
        tracer.install();
    }

    let console = Console::new(line.color);
    for warning in &line.typed.warnings {
        console.warning(warning);
    }
    let now = line.now.unwrap_or_else(jiff::Timestamp::now);

    commands::load_settings(&mut line);
    let result = execute_with_prompts(&mut line, &console, now);
    for note in tracer.notes() {
        console.note(&report::escaped(&note));
    }

    match result {
        Ok(output) => print_output(&line, &console, output),
        Err(error) => {
            print_error(&line, &console, &error, line.format == Format::Json);
            ExitCode::from(kind_of(&error).exit_code())
        }
    }
}

/// Without a command, leeward prints an overview of the Git repository that it runs in. Outside of
/// a repository, it prints the help.
fn parse_command_line() -> Result<CommandLine, clap::Error> {
    CommandLine::parse_args(std::env::args_os()).or_else(|error| {
        CommandLine::parse_overview(std::env::args_os(), &error)
            .filter(commands::is_in_repository)
            .ok_or(error)
    })
}

fn print_output(
    line: &CommandLine,
    console: &Console,
    output: commands::CommandOutput,
) -> ExitCode {
    let text = output.styled.as_ref().map_or(output.text, to_ansi);

    let mut write_result = Ok(());
    for (index, screen) in text.split(commands::SCREEN_END).enumerate() {
        if index > 0 {
            console.pause();
        }
        write_result = write_result.and(console.print(screen));
    }

    let hidden_settings = commands::unknown_source_note(&text);
    for note in output.notes.iter().chain(&hidden_settings) {
        console.note(&report::escaped(note));
    }

    let is_already_shown = output.is_failure_in_text && Console::shares_destination();
    match output.failure {
        Some(failure) if is_already_shown => {
            let advice = failure.hint.map(|hint| ErrorAdvice::new(line, &hint));
            print_next_command(console, advice.unwrap_or_default().next);
        }
        Some(failure) => {
            // Stdout must hold a single JSON document, so the error goes there only if no report did.
            let also_as_json = line.format == Format::Json && text.is_empty();
            print_error(line, console, &failure.into(), also_as_json);
        }
        None => {}
    }

    ExitCode::from(if write_result.is_ok() {
        output.exit_code
    } else {
        WRITE_FAILED
    })
}

/// Prints an error to stderr and, if `also_as_json` is set, as a JSON document to stdout.
fn print_error(line: &CommandLine, console: &Console, error: &anyhow::Error, also_as_json: bool) {
    progress::finish();

    let messages = error_messages(error);
    let advice = hint_of(error).map(|hint| ErrorAdvice::new(line, hint));
    let ErrorAdvice { hint, next } = advice.unwrap_or_default();
    let hint = hint.map(|hint| hint.to_string());
    if also_as_json {
        let (message, causes) = messages.split_first().expect("an error has a message");
        drop(console.print(&report::failure_json(
            kind_of(error),
            message,
            causes,
            hint.as_deref(),
        )));
    }

    let messages: Vec<String> = messages
        .iter()
        .map(|message| report::escaped(message))
        .collect();
    let hint = hint.map(|hint| report::escaped(&hint));
    if line.details {
        console.error(&messages, hint.as_deref());
    } else {
        console.short_error(&messages, hint.as_deref());
    }
    print_next_command(console, next);
}

fn print_next_command(console: &Console, command: Option<impl ToString>) {
    if let Some(command) = command {
        console.next_command(&report::escaped(&command.to_string()));
    }
}

/// Prints a usage error. clap also returns the help and the version as errors.
fn report_parse_error(error: &clap::Error) -> ExitCode {
    let write_result = error.print();
    let is_help_or_version = !error.use_stderr();
    if is_help_or_version {
        return if write_result.is_err() {
            ExitCode::from(WRITE_FAILED)
        } else {
            ExitCode::SUCCESS
        };
    }

    let corrected = error.get(clap::error::ContextKind::SuggestedCommand);
    print_next_command(&Console::new(Color::Never), corrected);

    if is_json_requested() {
        let text = error.render().to_string();
        let first_paragraph = text.split("\n\n").next().unwrap_or_default().trim();
        // For a missing command, clap prints the help instead of a line with `error: `.
        let message = first_paragraph
            .strip_prefix("error: ")
            .unwrap_or("the command is missing");
        let hint = Some("leeward --help");

        drop(Console::new(Color::Never).print(&report::failure_json(
            FailureKind::Usage,
            message,
            &[],
            hint,
        )));
    }

    ExitCode::from(FailureKind::Usage.exit_code())
}

/// Returns whether a command line that failed to parse, or else the environment, selects JSON
/// output.
#[expect(
    clippy::disallowed_methods,
    reason = "clap returns no values if parsing fails"
)]
fn is_json_requested() -> bool {
    let words: Vec<_> = std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let mut formats = words
        .iter()
        .enumerate()
        .filter_map(|(index, word)| match word.as_str() {
            "--format" => words.get(index + 1).map(String::as_str),
            word => word.strip_prefix("--format="),
        });

    match formats.next_back() {
        Some(format) => format == "json",
        None => std::env::var_os("LEEWARD_FORMAT").is_some_and(|format| format == "json"),
    }
}

/// Runs the command. If it fails with [`Undecided`] because a flag is missing, asks the user at the
/// terminal for the value and runs the command again.
fn execute_with_prompts(
    line: &mut CommandLine,
    console: &Console,
    now: jiff::Timestamp,
) -> anyhow::Result<commands::CommandOutput> {
    // Without `/proc`, the executable can only be found through `PATH`.
    let program = std::env::current_exe().unwrap_or_else(|_| "leeward".into());
    loop {
        let result = commands::execute(&program, line, now, &progress::show);
        let undecided = result
            .as_ref()
            .err()
            .and_then(|error| error.downcast_ref::<Undecided>());
        let Some(question) = undecided.and_then(|undecided| undecided.questions.first()) else {
            return result;
        };
        if line.format == Format::Json {
            return result;
        }

        let choices: Vec<Choice> = question
            .answers
            .iter()
            .map(|answer| Choice {
                name: report::escaped(&answer.value),
                description: report::escaped(&answer.description),
            })
            .collect();

        let Some(args) = line.recovery_args_mut() else {
            return result;
        };
        let Some(index) = console.pick(question.option.prompt(), &choices) else {
            return result;
        };

        args.set_option(question.option, question.answers[index].value.clone());
    }
}
