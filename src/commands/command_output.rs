//! What a command returns for `main` to print.

use leeward_core::failure::Failure;
use leeward_core::report::{Report, StyledText};

use crate::cli::Format;

/// Separates the screens of a long output. An interactive terminal waits for Enter there.
pub(crate) const SCREEN_END: char = '\u{c}';

/// The output and exit code of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CommandOutput {
    /// For stdout.
    pub(crate) text: String,
    pub(crate) exit_code: u8,
    /// The same text with styles, if it is a report for a terminal.
    pub(crate) styled: Option<StyledText>,
    /// For stderr: an error that did not prevent the report.
    pub(crate) failure: Option<Failure>,
    /// Whether `text` already explains `failure`, so that a terminal need not show it again.
    pub(crate) is_failure_in_text: bool,
    /// For stderr: remarks that are not part of the report.
    pub(crate) notes: Vec<String>,
}

impl CommandOutput {
    pub(crate) fn success(text: String) -> Self {
        Self {
            text,
            exit_code: 0,
            styled: None,
            failure: None,
            is_failure_in_text: false,
            notes: Vec::new(),
        }
    }

    pub(crate) fn from_report(report: &impl Report, format: Format) -> Self {
        match format {
            Format::Text | Format::Details => {
                let styled = report.styled_text(format == Format::Details);
                let text = styled.to_string();
                Self {
                    styled: Some(styled),
                    ..Self::success(text)
                }
            }
            Format::Markdown => Self::success(report.markdown(usize::MAX)),
            Format::Json => Self::success(report.json()),
            Format::Html | Format::Prometheus => unreachable!("only `check` accepts these formats"),
        }
    }

    /// Formats a report that a workflow may have returned in spite of a `failure`, which then
    /// decides the exit code.
    pub(super) fn from_outcome(
        report: &impl Report,
        format: Format,
        failure: Option<Failure>,
        notes: Vec<String>,
    ) -> Self {
        let exit_code = failure
            .as_ref()
            .map_or(0, |failure| failure.kind.exit_code());
        Self {
            exit_code,
            failure,
            notes,
            ..Self::from_report(report, format)
        }
    }

    /// Records that an additional step, such as posting a comment, failed.
    pub(super) fn add_failure(&mut self, error: &anyhow::Error) {
        let failure = leeward_adapters::errors::to_external_failure(error);
        self.exit_code = self.exit_code.max(failure.kind.exit_code());
        self.failure.get_or_insert(failure);
    }
}
