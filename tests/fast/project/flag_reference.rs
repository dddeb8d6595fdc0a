//! Generates the flag reference in `docs/reference/command-line.md` from clap's model.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use clap::{Arg, Command};
use regex::{Captures, Regex};

use super::generated_page::{self, assert_generated};

/// A flag that is the same in this many commands is described only once.
const MIN_SHARING_COMMANDS: usize = 4;
const MAX_LINE_LENGTH: usize = 130;

/// The description of a flag or an operand, in Markdown.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    name: String,
    usage: String,
    description: String,
}

impl Row {
    fn new(arg: &Arg) -> Self {
        let value = arg.get_value_names().unwrap()[0].to_string();
        let name = match arg.get_long() {
            Some(long) => format!("--{long}"),
            None => value.clone(),
        };

        let is_value_optional = arg
            .get_num_args()
            .is_some_and(|count| count.min_values() == 0);
        let mut usage = if arg.is_positional() || !arg.get_action().takes_values() {
            format!("`{name}`")
        } else if is_value_optional {
            format!("`{name} [{value}]`")
        } else {
            format!("`{name} {value}`")
        };
        if let Some(letter) = arg.get_short() {
            usage = format!("`-{letter}`, {usage}");
        }

        Self {
            name,
            usage,
            description: describe(arg),
        }
    }
}

fn describe(arg: &Arg) -> String {
    let help = arg.get_long_help().or(arg.get_help()).unwrap();
    let mut paragraphs = vec![help.to_string()];
    if arg.is_required_set() {
        paragraphs.push("Required".to_owned());
    }
    if !arg.is_hide_default_value_set() {
        for value in arg.get_default_values() {
            paragraphs.push(format!("Default: `{}`", value.display()));
        }
    }

    let mut lines = vec![to_sentences(&paragraphs.join("\n\n"))];
    if arg.get_action().takes_values() {
        for value in arg.get_possible_values() {
            let name = value.get_name();
            lines.push(match value.get_help() {
                Some(help) => format!("`{name}`: {help}"),
                None => format!("`{name}`"),
            });
        }
    }
    lines.join("<br>")
}

/// Joins the paragraphs of a help text into one line of sentences, with flags as code.
fn to_sentences(help: &str) -> String {
    static DEFAULT: LazyLock<Regex> = LazyLock::new(|| Regex::new(r" \[default: (.*)\]").unwrap());
    static CODE_OR_FLAG: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("`[^`]*`|--[a-z][a-z-]*").unwrap());

    let text = DEFAULT.replace(help, ". Default: $1");
    let text = CODE_OR_FLAG.replace_all(&text, |found: &Captures<'_>| {
        format!("`{}`", found[0].trim_matches('`'))
    });
    let sentences: Vec<String> = text
        .split("\n\n")
        .map(|paragraph| format!("{}.", paragraph.trim_end_matches('.')))
        .collect();
    sentences.join(" ")
}

/// Returns the visible arguments of a command: operands, main flags, and then the others.
fn rows(command: &Command) -> Vec<Row> {
    let mut args: Vec<&Arg> = command
        .get_arguments()
        .filter(|arg| !arg.is_hide_set())
        .collect();
    args.sort_by_key(|arg| (!arg.is_positional(), arg.get_display_order()));
    args.into_iter().map(Row::new).collect()
}

fn shared_rows(program: &Command) -> Vec<Row> {
    let mut counts: BTreeMap<Row, usize> = BTreeMap::new();
    for row in program.get_subcommands().flat_map(rows) {
        *counts.entry(row).or_default() += 1;
    }
    counts.retain(|_, count| *count >= MIN_SHARING_COMMANDS);

    // Commands refer to a shared flag by its name, so each name can have only one description.
    let mut shared: Vec<Row> = counts.into_keys().collect();
    shared.dedup_by_key(|row| row.name.clone());
    shared
}

fn table(rows: &[Row]) -> String {
    let cells = rows
        .iter()
        .map(|row| [row.usage.clone(), row.description.clone()]);
    let table = generated_page::table(["Argument", "Description"], cells);
    table.trim_end().to_owned()
}

fn list_names(rows: &[Row]) -> String {
    let names: Vec<String> = rows.iter().map(|row| format!("`{}`", row.name)).collect();
    names.join(", ")
}

fn wrap(paragraph: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < MAX_LINE_LENGTH => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

fn command_section(program: &Command, command: &Command, shared: &[Row]) -> String {
    let about = command.get_long_about().or(command.get_about()).unwrap();
    let after_help = command.get_after_help().unwrap().to_string();
    let examples: Vec<&str> = after_help.lines().skip(1).map(str::trim).collect();
    let mut blocks = vec![
        format!("### leeward {}", command.get_name()),
        wrap(&to_sentences(&about.to_string())),
        format!("```sh\n{}\n```", examples.join("\n")),
    ];

    let mut own = rows(command);
    if command.get_name() == "propose" {
        let plan = rows(program.find_subcommand("plan").unwrap());
        let mut plan_only = plan.clone();
        plan_only.retain(|row| own.iter().all(|other| other.name != row.name));
        own.retain(|row| !plan.contains(row));
        blocks.push(wrap(&format!(
            "It also takes the flags of [`plan`](#leeward-plan), except {}.",
            list_names(&plan_only)
        )));
    }

    let (common, own): (Vec<Row>, Vec<Row>) = own.into_iter().partition(|row| shared.contains(row));
    if !own.is_empty() {
        blocks.push(table(&own));
    }
    if !common.is_empty() {
        let names = list_names(&common);
        blocks.push(wrap(&format!("[Shared flags](#shared-flags): {names}.")));
    }
    blocks.join("\n\n")
}

fn reference() -> String {
    let program = leeward::command_definition();
    let shared = shared_rows(&program);

    let mut sections = vec![
        format!("### Global flags\n\n{}", table(&rows(&program))),
        format!("### Shared flags\n\n{}", table(&shared)),
    ];
    let mut commands: Vec<&Command> = program.get_subcommands().collect();
    commands.sort_by_key(|command| command.get_name());
    for command in commands {
        sections.push(command_section(&program, command, &shared));
    }
    sections.join("\n\n")
}

#[test]
fn the_flag_reference_matches_the_code() {
    assert_generated("command-line.md", &format!("{}\n", reference()));
}
