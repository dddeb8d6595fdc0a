//! Serializes the suggested next command of a report as two JSON fields: `next` for shells and
//! `next_step` for programs.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::redact;
use crate::suggestion::{Hint, SuggestedCommand, Writes};

/// A command with its arguments and effects.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "NextStep")]
struct CommandDescription {
    /// The command as a list of arguments, for running it without a shell.
    args: Vec<String>,
    /// The command whose output it reads from stdin.
    input: Option<Vec<String>>,
    /// Everything that these arguments can modify; empty if they only read. A variable such as
    /// `LEEWARD_PR` can add to that.
    writes: Vec<Writes>,
    /// The arguments in which the user has to fill in a word in capitals, such as `NAME`.
    placeholders: Vec<String>,
}

/// The JSON fields for the next command.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct Next {
    /// The next command, as one line for a shell; null if nothing has to be done.
    next: Option<Hint>,
    /// The same command for programs; also null if it needs a shell or its effects are unknown.
    #[serde(skip_deserializing)]
    next_step: Option<CommandDescription>,
}

#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
pub(super) fn serialize<S: Serializer>(
    next: &Option<Hint>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let next = next
        .clone()
        .map(|hint| hint.redacted(redact::redact_url_credentials));
    let next_step = match &next {
        Some(Hint::Command(command)) => describe(command),
        _ => None,
    };

    Next { next, next_step }.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Hint>, D::Error> {
    Next::deserialize(deserializer).map(|fields| fields.next)
}

/// Returns `None` for a command with unknown effects, because an empty `writes` would claim that it
/// only reads.
fn describe(command: &SuggestedCommand) -> Option<CommandDescription> {
    Some(CommandDescription {
        args: command.args(),
        input: command.input().map(SuggestedCommand::args),
        writes: command.writes()?.into_iter().collect(),
        placeholders: command.placeholders(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::suggestion::{Subcommand, placeholder};

    fn to_json(next: impl Into<Hint>) -> Value {
        serialize(&Some(next.into()), serde_json::value::Serializer).unwrap()
    }

    #[test]
    fn describes_both_commands_of_a_pipe() {
        let logs = SuggestedCommand::kubectl("logs").operand(placeholder("POD"));
        let command = SuggestedCommand::leeward(Subcommand::Diagnose)
            .flag("--log", "-")
            .piped_from(logs);

        let expected = json!({
            "next": "kubectl logs POD | leeward diagnose --log -",
            "next_step": {
                "args": ["leeward", "diagnose", "--log", "-"],
                "input": ["kubectl", "logs", "POD"],
                "writes": [],
                "placeholders": ["POD"],
            },
        });
        assert_eq!(to_json(command), expected);
    }

    #[test]
    fn has_the_command_that_the_text_prints() {
        let command = SuggestedCommand::leeward(Subcommand::Verify)
            .flag("--test-storage", "a")
            .switch("--test-backup");

        let fields = to_json(command.clone());
        assert_eq!(fields["next"], command.to_string());
        assert_eq!(fields["next_step"]["args"][2], "--test-storage");
    }

    #[test]
    fn does_not_describe_a_command_with_unknown_effects() {
        let reset = SuggestedCommand::git("reset").switch("--hard");

        assert_eq!(
            to_json(reset),
            json!({"next": "git reset --hard", "next_step": null})
        );
    }

    #[test]
    fn replaces_a_secret_with_a_placeholder() {
        let command = SuggestedCommand::leeward(Subcommand::Plan)
            .flag("--endpoint", "https://admin:hunter22@s3.example");

        let fields = to_json(command);
        assert!(!fields.to_string().contains("hunter22"), "{fields}");
        assert_eq!(
            fields["next_step"]["placeholders"],
            json!([fields["next_step"]["args"][3]])
        );
    }
}
