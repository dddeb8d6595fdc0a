//! The suggested fix for an error or a finding.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ArgumentValue, Arguments, SuggestedCommand, quoted};

/// Something that the user can do next. In JSON, it is a string.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hint {
    /// A command to run.
    Command(Box<SuggestedCommand>),
    /// Flags to add to the current command.
    Flags(Arguments),
    /// A line that needs a shell, for example for `&&`, and has to run in the user's repository.
    RepositoryScript(String),
    /// Text that is printed as it is, such as a field to edit. Strings convert into this variant.
    Advice(String),
}

impl Hint {
    /// Suggests adding a flag with a value.
    pub fn flag(name: &str, value: impl Into<ArgumentValue>) -> Self {
        Self::Flags(Arguments::new().flag(name, value))
    }

    /// Suggests adding a flag that takes no value.
    pub fn switch(name: &str) -> Self {
        Self::Flags(Arguments::new().switch(name))
    }

    /// Suggests leaving out a flag.
    pub fn omit(name: &str) -> Self {
        Self::Flags(Arguments::new().omit(name))
    }

    /// Passes the `--repo` and `--base` of the current run on to a hint that needs the repository.
    #[must_use]
    pub fn in_repository(self, path: &Path, base: Option<&str>) -> Self {
        match self {
            Self::Command(command) if command.requires_repository() => {
                command.in_repository(path, base).into()
            }
            Self::RepositoryScript(script) if path != Path::new(".") => Self::Advice(format!(
                "cd {} && {script}",
                quoted(&path.to_string_lossy())
            )),
            other => other,
        }
    }

    /// Adds `--context` and `--kubeconfig` from `access` to a `kubectl` or `flux` command that has neither.
    /// Without them, it would act on a same-named object of the current context. If `access` has no
    /// context, a command that changes something gets a placeholder for it.
    #[must_use]
    pub fn on_site(self, access: &Arguments) -> Self {
        match self {
            Self::Command(command) => command.on_site(access).into(),
            other => other,
        }
    }

    /// Returns the free text and the arguments other than names, for redacting them in place.
    pub(crate) fn texts_mut(&mut self) -> Vec<&mut String> {
        match self {
            Self::Command(command) => command
                .values_mut()
                .into_iter()
                .filter_map(ArgumentValue::text_mut)
                .collect(),
            Self::Flags(flags) => flags
                .values_mut()
                .filter_map(ArgumentValue::text_mut)
                .collect(),
            Self::RepositoryScript(text) | Self::Advice(text) => vec![text],
        }
    }

    /// Applies `redact` to every part that could contain a secret.
    #[must_use]
    pub fn redacted(mut self, redact: impl Fn(&str) -> String) -> Self {
        match &mut self {
            Self::Command(command) => command
                .values_mut()
                .into_iter()
                .for_each(|value| value.redact(&redact)),
            Self::Flags(flags) => flags.redact(&redact),
            Self::RepositoryScript(text) | Self::Advice(text) => *text = redact(text),
        }

        self
    }
}

impl fmt::Display for Hint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(command) => command.fmt(formatter),
            Self::Flags(flags) => flags.fmt(formatter),
            Self::RepositoryScript(text) | Self::Advice(text) => formatter.write_str(text),
        }
    }
}

impl From<SuggestedCommand> for Hint {
    fn from(command: SuggestedCommand) -> Self {
        Self::Command(Box::new(command))
    }
}

impl From<Arguments> for Hint {
    fn from(flags: Arguments) -> Self {
        Self::Flags(flags)
    }
}

impl From<String> for Hint {
    fn from(advice: String) -> Self {
        Self::Advice(advice)
    }
}

impl From<&str> for Hint {
    fn from(advice: &str) -> Self {
        advice.to_owned().into()
    }
}

impl From<&Self> for Hint {
    fn from(hint: &Self) -> Self {
        hint.clone()
    }
}

impl Serialize for Hint {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A hint from a saved report is only displayed again, so it is not parsed.
impl<'de> Deserialize<'de> for Hint {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::Advice)
    }
}

impl JsonSchema for Hint {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}
