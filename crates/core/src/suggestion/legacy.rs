//! Converts hints that are still written as text. This module goes away with the last of them.

use super::{ArgumentValue, Arguments, Hint, Subcommand, SuggestedCommand, placeholder};

pub(super) fn parse(line: &str) -> Option<Hint> {
    let is_local_git =
        line.starts_with("git ") && !line.starts_with("git -C ") && !line.starts_with("git config --global ");
    let parsed = parse_words(line).filter(|hint| hint.to_string() == line);
    parsed.or_else(|| is_local_git.then(|| Hint::RepositoryScript(line.to_owned())))
}

fn parse_words(line: &str) -> Option<Hint> {
    Some(match pipe(line)?.as_slice() {
        [words] if line.starts_with("--") => arguments(words).into(),
        [words] => command(words)?.into(),
        [input, words] => command(words)?.piped_from(command(input)?).into(),
        _ => return None,
    })
}

fn command(words: &[String]) -> Option<SuggestedCommand> {
    let known = |word: &str| ["push", "show", "log", "logs", "get"].into_iter().find(|known| *known == word);
    let (command, rest) = match (words.first()?.as_str(), words.get(1)?.as_str()) {
        ("leeward", name) => {
            (SuggestedCommand::leeward(Subcommand::ALL.into_iter().find(|sub| sub.name() == name)?), 2)
        }
        ("git", "-C") => (SuggestedCommand::git(known(words.get(3)?)?).in_repository(words[2].as_ref(), None), 4),
        ("git", name) => (SuggestedCommand::git(known(name)?), 2),
        ("kubectl", name) => (SuggestedCommand::kubectl(known(name)?), 2),
        _ => return None,
    };
    Some(command.append(&arguments(&words[rest..])))
}

fn arguments(words: &[String]) -> Arguments {
    words.iter().fold(Arguments::new(), |all, word| {
        if word.starts_with("--") { all.switch(word) } else { all.operand(value(word)) }
    })
}

fn value(word: &str) -> ArgumentValue {
    let names = ["NAME", "FILE", "STORAGE", "TARGET", "POD", "ID", "...", "***"];
    let mut parts = word.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.*".contains(c));
    if word.contains("HOST:PORT") || parts.any(|part| names.contains(&part)) { placeholder(word) } else { word.into() }
}

fn pipe(line: &str) -> Option<Vec<Vec<String>>> {
    let mut commands = vec![Vec::new()];
    let mut word = None::<String>;
    let mut rest = line.chars();
    while let Some(c) = rest.next() {
        match c {
            '\'' => word.get_or_insert_default().extend(rest.by_ref().take_while(|c| *c != '\'')),
            '\\' => word.get_or_insert_default().push(rest.next()?),
            ' ' | '|' => {
                commands.last_mut()?.extend(word.take());
                commands.extend((c == '|').then(Vec::new));
            }
            '&' | ';' | '<' | '>' | '(' | ')' | '$' | '`' | '"' | '\n' => return None,
            c => word.get_or_insert_default().push(c),
        }
    }
    commands.last_mut()?.extend(word);
    Some(commands)
}
