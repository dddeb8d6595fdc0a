//! The values of the flags that choose how a report is printed.

use clap::ValueEnum;

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// For people
    Text,
    /// For people: everything, see `--details`
    #[value(skip)]
    Details,
    /// For a pull request
    Markdown,
    /// For programs
    Json,
    /// One web page; only for `check`
    Html,
    /// Metrics; only for `check`
    Prometheus,
}

impl Format {
    /// Returns whether every report has this format.
    pub(crate) fn is_common(self) -> bool {
        !matches!(self, Self::Html | Self::Prometheus)
    }
}

/// When to use colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    /// On a terminal, unless `NO_COLOR` is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}
