//! Checks that the chosen action is the one that a diagnosis calls for.

use crate::model::cause::{Cause, Confidence, Remedy};
use crate::model::finding::{Finding, ids};
use crate::model::incident::Action;
use crate::model::repair::RepairSettings;
use crate::model::setting::{Setting, SuggestedSetting};
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

/// The cause that a diagnosis found, and the remedy that it recommends.
pub struct Recommendation<'a> {
    pub cause: Cause,
    pub confidence: Confidence,
    pub remedy: Remedy,
    pub advice: &'a str,
    /// The setting that the diagnosis blames.
    pub repair: Option<&'a SuggestedSetting>,
}

impl Recommendation<'_> {
    /// Returns a finding if the diagnosis does not recommend `action`, or for a repair its `settings`.
    pub fn check_action(&self, action: Action, settings: &RepairSettings) -> Option<Finding> {
        if action == Action::Repair
            && let Some(suggested) = self.repair
        {
            return check_repair(suggested, settings);
        }

        let cause = self.cause;
        let confidence = self.confidence.as_str();
        let remedy = match self.remedy {
            // The diagnosis asked for a check, which the user may have made since.
            Remedy::LookFurther if cause.remedy().action().is_some() => cause.remedy(),
            remedy => remedy,
        };
        // Redaction masks the placeholders in the saved advice, so prefer the original text.
        let advice = if remedy == cause.remedy() {
            cause.advice()
        } else {
            self.advice
        };
        let is_recommended = match remedy {
            Remedy::Failover | Remedy::Buffer => {
                matches!(action, Action::Failover | Action::Buffer)
            }
            // Nothing is broken, so only a planned move makes sense.
            Remedy::Nothing => action == Action::Move,
            Remedy::FixWiring if action == Action::Repair => {
                settings.is_empty() || settings.may_fix(cause)
            }
            _ => remedy.action() == Some(action),
        };
        if is_recommended {
            return None;
        }

        if cause == Cause::CannotTell {
            let message =
                "the diagnosis names no cause, so it neither supports nor contradicts this action";
            return Some(Finding::note(ids::DIAGNOSIS_OPEN, message).hint(diagnosis_command()));
        }

        let message = format!(
            "the diagnosis is {} ({confidence}), which calls for {}, not for a {}: {advice}",
            cause.name(),
            remedy.as_str(),
            action.as_str(),
        );
        let finding = Finding::warn(ids::DIAGNOSIS_CONTRADICTS, message);

        if self.repair.is_some() {
            let repair = SuggestedCommand::leeward(Subcommand::Plan)
                .flag(Flag::ACTION, Action::Repair.as_str())
                .flag(Flag::DIAGNOSIS, placeholder("FILE"));
            return Some(finding.hint(repair));
        }
        Some(match remedy.action() {
            Some(Action::Rotate) => finding.hint(Hint::flag(Flag::ACTION, "rotate")),
            Some(Action::Buffer) => finding.hint(
                Arguments::new()
                    .flag(Flag::ACTION, Action::Buffer.as_str())
                    .flag(Flag::SIZE, placeholder("QUANTITY")),
            ),
            Some(other) => finding.hint(
                Arguments::new()
                    .flag(Flag::ACTION, other.as_str())
                    .flag(Flag::TO, placeholder("TARGET")),
            ),
            None => finding,
        })
    }
}

/// Returns the command that prints a diagnosis in the format that a plan reads.
pub fn diagnosis_command() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Diagnose)
        .flag(Flag::LOG, placeholder("FILE"))
        .flag(Flag::FORMAT, "json")
}

/// Warns if a repair leaves the setting alone that the diagnosis blames. Later stages have no
/// `settings`.
fn check_repair(suggested: &SuggestedSetting, settings: &RepairSettings) -> Option<Finding> {
    let is_covered = |(field, _): (Setting, &str)| {
        field == suggested.field
            // Turning certificate verification off is an alternative to a CA. Either time setting
            // can be the collector's time limit.
            || (field, suggested.field) == (Setting::VerifyTls, Setting::CaBundle)
            || (field.is_of_collector() && suggested.field.is_of_collector())
    };
    if settings.is_empty() || settings.iter().any(is_covered) {
        return None;
    }

    let message = format!(
        "the diagnosis blames `{}`, which this repair does not change",
        suggested.field.as_str()
    );
    Some(Finding::warn(ids::DIAGNOSIS_CONTRADICTS, message).hint(suggested.field.flag_hint()))
}
