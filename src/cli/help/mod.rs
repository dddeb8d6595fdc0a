//! Lays out the help pages. `-h` shows the main flags of a command and examples, and `--help`
//! shows all flags under headings.

mod groups;
mod short;

use clap::builder::Resettable;
use clap::{Arg, Command};

pub(super) use groups::CommandGroups;
use short::{SHORT_HELP, ShortHelp};

/// The display order of the first flag that only `--help` shows. Lower numbers are left for the
/// main flags.
const FIRST_DETAIL_ORDER: usize = 10;

/// Lists the main flags of a command first, hides the others from `-h`, and adds the examples.
pub(super) fn arrange(command: Command) -> Command {
    let Some(help) = SHORT_HELP
        .iter()
        .find(|help| help.command == command.get_name())
    else {
        return command;
    };

    let examples = format_examples(&command, help);
    command.after_help(examples).mut_args(|arg| {
        if arg.is_positional() {
            return shorten(arg).help_heading(Resettable::Reset);
        }

        // The name of a flag's variable is predictable, so the help does not list it.
        let arg = arg.hide_env(true);
        let detail_order = FIRST_DETAIL_ORDER + arg.get_display_order();
        // Resetting the heading moves a main flag into clap's default section, which comes first.
        match help.flags.iter().position(|flag| arg.get_id() == flag) {
            Some(position) => shorten(arg)
                .display_order(position)
                .help_heading(Resettable::Reset),
            None => arg.display_order(detail_order).hide_short_help(true),
        }
    })
}

/// Replaces the help of the shared `--context` flag in one command.
pub(super) fn describe_context(help: &'static str) -> impl Fn(Arg) -> Arg {
    move |arg| {
        if arg.get_id() == "context" {
            arg.help(help)
        } else {
            arg
        }
    }
}

/// Moves the global flags that control presentation under their own heading.
pub(super) fn group_output_flag(arg: Arg) -> Arg {
    match arg.get_id().as_str() {
        "format" | "color" | "verbose" => arg.help_heading("Output").hide_short_help(true),
        "details" => arg.display_order(FIRST_DETAIL_ORDER),
        _ => arg,
    }
}

/// Limits the text in `-h` to the first paragraph without its default. `--help` keeps all of it.
fn shorten(arg: Arg) -> Arg {
    let Some(text) = arg
        .get_long_help()
        .or(arg.get_help())
        .map(ToString::to_string)
    else {
        return arg;
    };

    let paragraph = text.lines().next().unwrap_or_default();
    let summary = paragraph.split(" [default: ").next().unwrap_or_default();
    arg.help(summary.to_owned()).long_help(text)
}

fn format_examples(command: &Command, help: &ShortHelp) -> String {
    let header = command.get_styles().get_header();
    let examples: Vec<String> = help
        .examples
        .iter()
        .map(|(description, line)| format!("  # {description}\n  {line}"))
        .collect();

    format!("{header}Examples:{header:#}\n{}", examples.join("\n"))
}
