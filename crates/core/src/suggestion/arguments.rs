//! The flags and operands of a suggested command.

use std::fmt;
use std::path::Path;

use super::{Flag, quoted, variables};

/// The unquoted value of a flag or an operand. Anything that implements `Display` converts into it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ArgumentValue {
    text: String,
    kind: ValueKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ValueKind {
    Literal,
    Placeholder,
    /// The shell fills in the parts that come from a Secret.
    Template,
}

/// Returns a value that the user has to fill in, such as `NAME` or `https://HOST:PORT`.
pub fn placeholder(text: impl Into<String>) -> ArgumentValue {
    ArgumentValue {
        text: text.into(),
        kind: ValueKind::Placeholder,
    }
}

impl ArgumentValue {
    pub(crate) fn from_template(template: &str) -> Self {
        Self {
            text: template.to_owned(),
            kind: ValueKind::Template,
        }
    }

    #[must_use]
    pub(crate) fn with_prefix(mut self, prefix: &str) -> Self {
        self.text.insert_str(0, prefix);
        self
    }

    pub(super) fn into_text(self) -> String {
        self.text
    }

    /// Returns the value as one word for a shell.
    pub fn to_shell_word(&self) -> String {
        match self.kind {
            ValueKind::Template => variables::to_shell_word(&self.text),
            ValueKind::Literal | ValueKind::Placeholder => quoted(&self.text),
        }
    }

    /// Returns the variables that [`Self::to_shell_word`] reads.
    pub(crate) fn shell_variables(&self) -> Vec<String> {
        match self.kind {
            ValueKind::Template => variables::shell_variables(&self.text).collect(),
            ValueKind::Literal | ValueKind::Placeholder => Vec::new(),
        }
    }

    /// Returns `value` if it is known, and otherwise the placeholder `name`.
    pub fn known_or(value: Option<impl Into<Self>>, name: &str) -> Self {
        value.map_or_else(|| placeholder(name), Into::into)
    }

    /// Returns whether the value would be read as another flag if it were a separate word. `-`
    /// (stdin) and `-/NAME` (a cluster without a namespace) are accepted as values.
    fn looks_like_flag(&self) -> bool {
        self.text.starts_with('-') && self.text != "-" && !self.text.starts_with("-/")
    }

    /// Returns whether the value is a plain name, path or placeholder. Such a value is never
    /// redacted: a Secret with the value `minio` must not break `--storage minio-a`.
    fn is_name(&self) -> bool {
        let is_name_char = |c: char| c.is_ascii_alphanumeric() || "-_.:/,".contains(c);
        self.text.chars().all(is_name_char) && !self.text.contains("://")
    }

    /// Returns the text if it could contain a secret.
    pub(super) fn text_mut(&mut self) -> Option<&mut String> {
        (!self.is_name()).then_some(&mut self.text)
    }

    pub(super) fn redact(&mut self, redact: &dyn Fn(&str) -> String) {
        if self.is_name() {
            return;
        }
        let redacted = redact(&self.text);
        if redacted != self.text {
            *self = placeholder(redacted);
        }
    }
}

impl<T: fmt::Display> From<T> for ArgumentValue {
    fn from(value: T) -> Self {
        Self {
            text: value.to_string(),
            kind: ValueKind::Literal,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Argument {
    Switch(String),
    Flag {
        name: String,
        value: ArgumentValue,
    },
    Operand(ArgumentValue),
    /// A flag to remove from the command that these arguments correct.
    Omission(String),
}

impl Argument {
    fn flag_name(&self) -> Option<&str> {
        match self {
            Self::Switch(name) | Self::Flag { name, .. } | Self::Omission(name) => Some(name),
            Self::Operand(_) => None,
        }
    }

    fn value(&self) -> Option<&ArgumentValue> {
        match self {
            Self::Flag { value, .. } | Self::Operand(value) => Some(value),
            Self::Switch(_) | Self::Omission(_) => None,
        }
    }
}

/// An ordered list of flags and operands. Flag names include their dashes.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
#[must_use]
pub struct Arguments(Vec<Argument>);

impl Arguments {
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns `--repo` and `--base`, unless they have their default values.
    pub fn repository(path: &Path, base: Option<&str>) -> Self {
        Self::new()
            .optional_flag(Flag::REPO, (path != Path::new(".")).then(|| path.display()))
            .optional_flag(Flag::BASE, base)
    }

    pub fn flag(mut self, name: &str, value: impl Into<ArgumentValue>) -> Self {
        self.0.push(Argument::Flag {
            name: name.to_owned(),
            value: value.into(),
        });
        self
    }

    /// Adds the flag if it has a value.
    pub fn optional_flag(self, name: &str, value: Option<impl Into<ArgumentValue>>) -> Self {
        match value {
            Some(value) => self.flag(name, value),
            None => self,
        }
    }

    /// Adds a flag that takes no value.
    pub fn switch(mut self, name: &str) -> Self {
        self.0.push(Argument::Switch(name.to_owned()));
        self
    }

    pub fn switch_if(self, name: &str, is_set: bool) -> Self {
        if is_set { self.switch(name) } else { self }
    }

    /// Adds a flag that [`SuggestedCommand::replace_flags`](super::SuggestedCommand::replace_flags) removes.
    pub fn omit(mut self, name: &str) -> Self {
        self.0.push(Argument::Omission(name.to_owned()));
        self
    }

    pub fn operand(mut self, value: impl Into<ArgumentValue>) -> Self {
        self.0.push(Argument::Operand(value.into()));
        self
    }

    /// Returns these flags, which select an API server, with a placeholder for `--context` if they
    /// lack that flag. A command that changes something must not depend on the current context.
    pub(crate) fn or_any_context(&self) -> Self {
        if self.has_flag(Flag::CONTEXT) {
            return self.clone();
        }
        Self::new()
            .flag(Flag::CONTEXT, placeholder("CONTEXT"))
            .append(self)
    }

    pub fn append(mut self, other: &Self) -> Self {
        self.0.extend_from_slice(&other.0);
        self
    }

    /// Removes the flags with these names, together with their values.
    pub fn without(mut self, names: &[&str]) -> Self {
        self.0.retain(|argument| {
            argument
                .flag_name()
                .is_none_or(|name| !names.contains(&name))
        });
        self
    }

    /// Keeps only the flags with these names.
    pub fn only(mut self, names: &[&str]) -> Self {
        self.0.retain(|argument| {
            argument
                .flag_name()
                .is_some_and(|name| names.contains(&name))
        });
        self
    }

    pub fn flag_names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(Argument::flag_name)
    }

    pub fn has_flag(&self, name: &str) -> bool {
        self.0.iter().any(|argument| {
            argument.flag_name() == Some(name) && !matches!(argument, Argument::Omission(_))
        })
    }

    /// Returns the first value of a flag.
    pub fn value_of(&self, name: &str) -> Option<&str> {
        let mut flags = self.0.iter().filter(|flag| flag.flag_name() == Some(name));
        Some(&flags.find_map(Argument::value)?.text)
    }

    /// Returns the arguments as a program receives them.
    pub(super) fn words(&self) -> Vec<ArgumentValue> {
        let mut words = Vec::new();
        for argument in &self.0 {
            match argument {
                Argument::Switch(name) => words.push(name.into()),
                Argument::Omission(_) => {}
                Argument::Operand(value) => words.push(value.clone()),
                Argument::Flag { name, value } if value.looks_like_flag() => {
                    words.push(value.clone().with_prefix(&format!("{name}=")));
                }
                Argument::Flag { name, value } => words.extend([name.into(), value.clone()]),
            }
        }

        words
    }

    pub(super) fn placeholders(&self) -> impl Iterator<Item = String> {
        let values = self.0.iter().filter_map(Argument::value);
        values
            .filter(|value| value.kind != ValueKind::Literal)
            .map(|value| value.text.clone())
    }

    pub(super) fn shell_variables(&self) -> impl Iterator<Item = String> {
        let values = self.0.iter().filter_map(Argument::value);
        values.flat_map(ArgumentValue::shell_variables)
    }

    /// Applies `redact` to each value. A value that changes becomes a placeholder.
    pub fn redact(&mut self, redact: &dyn Fn(&str) -> String) {
        self.values_mut().for_each(|value| value.redact(redact));
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut ArgumentValue> {
        self.0.iter_mut().filter_map(|argument| match argument {
            Argument::Flag { value, .. } | Argument::Operand(value) => Some(value),
            Argument::Switch(_) | Argument::Omission(_) => None,
        })
    }
}

impl fmt::Display for Arguments {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let omitted: Vec<&str> = self
            .flag_names()
            .filter(|name| !self.has_flag(name))
            .collect();
        let words = self.words();
        if words.is_empty() && !omitted.is_empty() {
            return write!(formatter, "leave out {}", omitted.join(" and "));
        }
        formatter.write_str(&shell_line(&words))
    }
}

pub(super) fn shell_line(words: &[ArgumentValue]) -> String {
    let words: Vec<String> = words.iter().map(ArgumentValue::to_shell_word).collect();
    words.join(" ")
}
