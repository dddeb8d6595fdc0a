//! Collects the output of the demo, in a short and a long form.

#[derive(Default)]
pub(super) struct Transcript {
    pub(super) summary: String,
    /// The output of `--details`.
    pub(super) details: String,
}

impl Transcript {
    pub(super) fn show(&mut self, text: &str) {
        self.summary.push_str(text);
        self.details.push_str(text);
    }

    pub(super) fn show_in_summary(&mut self, text: &str) {
        self.summary.push_str(text);
    }

    pub(super) fn show_in_details(&mut self, text: &str) {
        self.details.push_str(text);
    }
}
