//! The commands that one tool needs for a delivery, with their note.

use super::encryption::Encryption;

/// Commands, with a remark about them.
#[derive(Default)]
pub(super) struct DeliverySteps {
    pub(super) commands: Vec<String>,
    pub(super) note: Option<String>,
    pub(super) encryption: Option<Encryption>,
}

impl DeliverySteps {
    pub(super) fn single(command: String) -> Self {
        Self {
            commands: vec![command],
            ..Self::default()
        }
    }

    pub(super) fn with_encryption(self, encryption: Encryption) -> Self {
        Self {
            encryption: Some(encryption),
            ..self
        }
    }

    pub(super) fn with_note(self, note: &str) -> Self {
        let note = self
            .note
            .map_or_else(|| note.to_owned(), |first| format!("{first}; {note}"));
        Self {
            note: Some(note),
            ..self
        }
    }
}
