//! The part of a plan that the user carries out: a block to paste, and the steps after that.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::redact;
use crate::report::writer::TextWriter;
use crate::suggestion::Hint;

/// The change of one cluster that leeward cannot make in Git.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ManualChange {
    /// The name of the cluster.
    pub cluster: String,
    /// The files that may define the backup settings. Empty if the repository has none.
    pub files: Vec<String>,
    /// The kind of document that the block belongs in.
    pub form: ManualForm,
    /// The settings below their parent keys.
    pub block: Value,
    /// The same as YAML.
    pub yaml: String,
    /// The steps that follow once the change is applied.
    pub steps: Vec<ManualStep>,
}

/// The kind of document that a block belongs in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ManualForm {
    /// The manifest of the cluster.
    Manifest,
    /// The values of its Helm release.
    HelmValues,
}

/// A step that follows a change by hand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ManualStep {
    /// The step in a sentence.
    pub text: String,
    /// The command for it, if there is one.
    pub command: Option<Hint>,
}

impl ManualChange {
    /// Returns the sentence that says where the block belongs.
    pub fn instruction(&self) -> String {
        let document = match self.form {
            ManualForm::Manifest => "the manifest",
            ManualForm::HelmValues => "the Helm values",
        };
        let location = match self.files.as_slice() {
            [] => ", wherever you define it".to_owned(),
            files => format!(", in `{}`", files.join("` or `")),
        };

        format!(
            "Merge this into {document} of {}{location}. Replace each list as a whole, keep every \
             field that is not shown, and change no other cluster:",
            self.cluster
        )
    }

    pub(in crate::report) fn write(&self, writer: &mut TextWriter) {
        writer.line("");
        writer.sentence(&self.instruction());
        writer.line("");
        for line in self.yaml.lines() {
            writer.line(line);
        }

        writer.line("");
        writer.line("Once the cluster has the change:");
        for (index, step) in self.steps.iter().enumerate() {
            writer.numbered_item(index + 1, &step.text);
            if let Some(command) = &step.command {
                let command = command.clone().redacted(redact::redact_url_credentials);
                writer.line(&format!("     {command}"));
            }
        }
    }
}
