//! Reads the command-line options that `containerOptions` passes to the programs of a backup or a
//! restore.
//!
//! The operator joins the `args` of each program into one environment variable, and then appends
//! `env`. An entry of `env` with the name of such a variable replaces it in place.

use serde_json::Value;

use super::substitution::has_ciphertext;

/// A program that takes options from `containerOptions`.
pub(crate) struct Program {
    /// Its key in `args`.
    name: &'static str,
    /// The variable that holds its arguments.
    pub(crate) variable: &'static str,
    /// Its short options for credentials and encryption, with their long names. Each takes a value.
    short_options: &'static [(&'static str, &'static str)],
}

pub(crate) const XTRABACKUP: Program = Program {
    name: "xtrabackup",
    variable: "XB_EXTRA_ARGS",
    short_options: &[("-p", "--password")],
};
pub(crate) const XBSTREAM: Program = Program {
    name: "xbstream",
    variable: "XBSTREAM_EXTRA_ARGS",
    short_options: &[
        ("-d", "--decrypt"),
        ("-k", "--encrypt-key"),
        ("-f", "--encrypt-key-file"),
    ],
};
pub(crate) const XBCLOUD: Program = Program {
    name: "xbcloud",
    variable: "XBCLOUD_EXTRA_ARGS",
    short_options: &[],
};

/// The values of `--encrypt`.
const ALGORITHMS: [&str; 3] = ["AES128", "AES192", "AES256"];

/// The encryption that the options of a backup ask for.
#[derive(PartialEq, Eq)]
pub(crate) enum Encryption {
    Off,
    Algorithm(&'static str),
    /// The options come from a Secret, a `ConfigMap` or a variable, or SOPS has encrypted them.
    Unknown,
}

impl Encryption {
    pub(crate) fn from_options(options: &Value) -> Self {
        let arguments = XTRABACKUP.effective_arguments(options);
        let value = arguments.value("--encrypt").unwrap_or_default();
        match ALGORITHMS
            .into_iter()
            .find(|name| name.eq_ignore_ascii_case(value))
        {
            Some(algorithm) => Self::Algorithm(algorithm),
            None if arguments.is_incomplete || value.contains('$') => Self::Unknown,
            None if has_ciphertext(options) => Self::Unknown,
            None => Self::Off,
        }
    }
}

/// The parsed arguments of a program.
#[derive(Default)]
pub(crate) struct Arguments<'a> {
    /// The long name and the value of each option that has a value.
    pub(crate) options: Vec<(String, &'a str)>,
    /// Whether more options may come from a Secret, a `ConfigMap` or another variable.
    pub(crate) is_incomplete: bool,
}

impl<'a> Arguments<'a> {
    /// Returns the value of an option. If the option is repeated, the last one applies.
    pub(crate) fn value(&self, long_name: &str) -> Option<&'a str> {
        let (_, value) = self.options.iter().rfind(|(name, _)| name == long_name)?;
        Some(value)
    }
}

impl Program {
    /// Returns the arguments that the program receives.
    pub(crate) fn effective_arguments<'a>(&self, options: &'a Value) -> Arguments<'a> {
        self.declared_arguments(options).last().unwrap_or_default()
    }

    /// Returns the arguments in `args`, and then those of each variable that replaces them.
    pub(crate) fn declared_arguments<'a>(
        &self,
        options: &'a Value,
    ) -> impl Iterator<Item = Arguments<'a>> {
        let from_args = options["args"].get(self.name).map(|args| self.parse(args));
        let from_env = variables(options)
            .filter(|variable| variable["name"] == self.variable)
            .map(|variable| {
                let mut arguments = self.parse(&variable["value"]);
                arguments.is_incomplete |= variable["valueFrom"].is_object();
                arguments
            });
        from_args.into_iter().chain(from_env)
    }

    /// Returns whether Kubernetes expands `$(name)` in the program's arguments. It does so only if
    /// the variable is defined before them.
    pub(crate) fn expands(&self, options: &Value, name: &str) -> bool {
        let has_args = options["args"][self.name].get(0).is_some();
        !has_args
            && variables(options)
                .take_while(|variable| variable["name"] != self.variable)
                .any(|variable| variable["name"] == name)
    }

    /// Parses a string or a list of strings.
    fn parse<'a>(&self, source: &'a Value) -> Arguments<'a> {
        let items = match source {
            Value::Array(items) => items.as_slice(),
            other => std::slice::from_ref(other),
        };
        let mut words = items
            .iter()
            .filter_map(Value::as_str)
            .flat_map(str::split_whitespace)
            .filter(|word| *word != "\\")
            .peekable();

        let mut arguments = Arguments::default();
        while let Some(word) = words.next() {
            let Some((name, attached_value)) = self.split_option(word) else {
                arguments.is_incomplete |= word.starts_with('$');
                continue;
            };
            let name = name.replace('_', "-");
            let takes_value = self.short_options.iter().any(|(_, long)| *long == name);
            // The next word is the option's value unless it looks like an option. An encryption key
            // or a password may start with one dash, so after their options only `--` starts
            // another option.
            let option_prefix = if takes_value { "--" } else { "-" };
            let value = attached_value.or_else(|| {
                let next = words.next_if(|next| !next.starts_with(option_prefix))?;
                // After a flag such as `--compress`, a variable holds more options.
                arguments.is_incomplete |= !takes_value && next.starts_with('$');
                Some(next)
            });
            if let Some(value) = value.filter(|value| !value.is_empty()) {
                arguments.options.push((name, value));
            }
        }
        arguments
    }

    /// Splits `--name`, `--name=value`, `-n` or `-nvalue` into the long name and the value.
    fn split_option<'a>(&self, word: &'a str) -> Option<(&'a str, Option<&'a str>)> {
        if word.starts_with("--") {
            return Some(match word.split_once('=') {
                Some((name, value)) => (name, Some(value)),
                None => (word, None),
            });
        }
        self.short_options.iter().find_map(|(short, long)| {
            let value = word.strip_prefix(short)?;
            Some((*long, (!value.is_empty()).then_some(value)))
        })
    }
}

/// Returns the entries of `env`.
pub(crate) fn variables(options: &Value) -> impl Iterator<Item = &Value> {
    options["env"].as_array().into_iter().flatten()
}

/// Returns the name in `$(NAME)`, `${NAME}` or `$NAME`.
pub(crate) fn referenced_variable(value: &str) -> Option<&str> {
    let reference = value.trim_matches(['"', '\'']).strip_prefix('$')?;
    Some(reference.trim_matches(['(', ')', '{', '}']))
}
