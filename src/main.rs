//! Parses, runs, writes, exits. The only place that reads the clock.

use std::io::IsTerminal as _;
use std::process::ExitCode;

use leeward::cli::{Cli, Color, Format, Verb};
use leeward::console::{self, Console, painted};
use leeward::failure::{Kind, hint_of, kind_of};
use leeward::workflow::recovery::Undecided;
use leeward::{commands, redact, report, verbose};

#[expect(clippy::disallowed_methods, reason = "the one reading of the clock")]
fn main() -> ExitCode {
    if commands::complete() {
        return ExitCode::SUCCESS;
    }
    let read = Cli::read(std::env::args_os());
    let overview = |error| Cli::overview(std::env::args_os(), &error).filter(commands::has_repository).ok_or(error);
    let mut cli = match read.or_else(overview) {
        Ok(cli) => cli,
        Err(error) => return unusable(&error),
    };
    let shown_call = |line: &str| report::escaped(&redact::text(line));
    if cli.verbose {
        verbose::start(move |line| console::verbose(&shown_call(line)));
    } else if std::io::stderr().is_terminal() && !matches!(cli.verb, Verb::Verify(_)) {
        // `verify` says itself what it waits for.
        verbose::progress(move |line| console::progress(&shown_call(line)));
    }
    let console = Console::new(cli.color);
    let now = cli.now.unwrap_or_else(jiff::Timestamp::now);
    let (text, code, failure, notes) = match run(&mut cli, &console, now) {
        Ok(answer) => (shown(&answer), answer.code, answer.failure.map(anyhow::Error::new), answer.notes),
        Err(error) => (String::new(), kind_of(&error).exit_code(), Some(error), Vec::new()),
    };
    let mut screens = text.split(commands::SCREEN_END);
    let mut written = console.answer(screens.next().unwrap_or_default());
    for screen in screens {
        console.pause();
        written = written.and(console.answer(screen));
    }
    for note in &notes {
        console.note(&report::escaped(note));
    }
    if let Some(error) = &failure {
        let causes = leeward::workflow::errors::causes(error);
        let hint = hint_of(error).and_then(|hint| commands::typed_hint(&cli.verb, hint)).map(|hint| hint.to_string());
        if cli.format == Format::Json && text.is_empty() {
            let answer = report::failure(kind_of(error), &causes[0], &causes[1..], hint.as_deref());
            drop(console.answer(&answer));
        }
        let causes: Vec<String> = causes.iter().map(|cause| report::escaped(cause)).collect();
        console.error(&causes, hint.map(|hint| report::escaped(&hint)).as_deref());
    }
    if written.is_err() { ExitCode::from(4) } else { ExitCode::from(code) }
}

/// Returns the text of an answer, a report with colours. The console removes them if none are wanted.
fn shown(answer: &commands::Answer) -> String {
    answer.styled.as_ref().map_or_else(|| answer.text.clone(), painted)
}

/// Prints help, the version, or why the command line cannot be used; the latter also as JSON, if that is asked for.
fn unusable(error: &clap::Error) -> ExitCode {
    let written = error.print();
    if !error.use_stderr() {
        return if written.is_err() { ExitCode::from(4) } else { ExitCode::SUCCESS };
    }
    if asks_for_json() {
        let text = error.render().to_string();
        let said = text.split("\n\n").next().unwrap_or_default().trim();
        let fact = said.strip_prefix("error: ").unwrap_or("the command is missing");
        let hint = Some("leeward --help");
        drop(Console::new(Color::Never).answer(&report::failure(Kind::Usage, fact, &[], hint)));
    }
    ExitCode::from(Kind::Usage.exit_code())
}

/// Returns whether the unusable command line, or else the environment, asks for JSON.
#[expect(clippy::disallowed_methods, reason = "clap read the variable, but gave nothing back")]
fn asks_for_json() -> bool {
    let words: Vec<_> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let next = |index: usize| words.get(index + 1).map(String::as_str);
    let mut typed = words.iter().enumerate().filter_map(|(index, word)| match word.as_str() {
        "--format" => next(index),
        word => word.strip_prefix("--format="),
    });
    match typed.next_back() {
        Some(format) => format == "json",
        None => std::env::var_os("LEEWARD_FORMAT").is_some_and(|format| format == "json"),
    }
}

/// Runs the command. On a terminal, a person picks what is still open.
fn run(cli: &mut Cli, console: &Console, now: jiff::Timestamp) -> anyhow::Result<commands::Answer> {
    loop {
        let ended = commands::run(cli, now, &|text| console::progress(&report::escaped(text)));
        let open = ended.as_ref().err().and_then(|error| error.downcast_ref::<Undecided>());
        let Some(question) = open.and_then(|open| open.questions.first()).filter(|_| cli.format != Format::Json) else {
            return ended;
        };
        let options: Vec<[String; 2]> = question
            .answers
            .iter()
            .map(|answer| [report::escaped(&answer.value), report::escaped(&answer.description)])
            .collect();
        let Some((index, args)) = console.pick(question.option.prompt(), &options).zip(cli.recovery()) else {
            return ended;
        };
        args.set_option(question.option, question.answers[index].value.clone());
    }
}
