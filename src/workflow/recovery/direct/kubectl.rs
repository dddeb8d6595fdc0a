//! `kubectl` command lines for one API server.

use std::path::Path;

use crate::failure::{Failure, refused};
use crate::model::object::ObjectId;
use crate::model::shell::kubectl_line;
use crate::suggestion::quoted;

/// The flags that select an API server.
#[derive(Clone, Copy)]
pub(super) struct Kubectl<'a> {
    /// `None` stands for the current context.
    pub context: Option<&'a str>,
    pub kubeconfig: Option<&'a Path>,
}

impl Kubectl<'_> {
    /// Returns a command for one object, with all arguments quoted.
    pub(super) fn command(
        self,
        verb: &str,
        id: &ObjectId,
        arguments: &[&str],
    ) -> Result<String, Failure> {
        let kubeconfig = self.kubeconfig.map(Path::to_string_lossy);
        let mut words = Vec::new();
        words.extend(
            self.context
                .into_iter()
                .flat_map(|context| ["--context", context]),
        );
        words.extend(
            kubeconfig
                .as_deref()
                .into_iter()
                .flat_map(|path| ["--kubeconfig", path]),
        );

        words.extend(arguments);

        // A terminal acts on pasted control characters even inside quotes.
        kubectl_line(verb, id)
            .map(|start| {
                words
                    .into_iter()
                    .fold(start, |line, word| line + " " + &quoted(word))
            })
            .filter(|line| !line.contains(char::is_control))
            .ok_or_else(|| {
                refused(format!("`{id}` cannot be named on a command line"))
                    .hint("leave out --direct")
            })
    }
}
