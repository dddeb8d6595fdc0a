//! `kubectl` command lines for one API server.

use std::path::Path;

use crate::failure::{Failure, refused};
use crate::model::object::ObjectId;
use crate::model::shell::kubectl_line;
use crate::suggestion::{Flag, Hint, quoted};

/// The flags that select an API server.
#[derive(Clone, Copy)]
pub struct Kubectl<'a> {
    /// `None` stands for the current context.
    pub context: Option<&'a str>,
    pub kubeconfig: Option<&'a Path>,
}

impl Kubectl<'_> {
    /// Returns a command for one object, with all arguments quoted.
    pub(crate) fn command(
        self,
        verb: &str,
        id: &ObjectId,
        arguments: &[&str],
    ) -> Result<String, Failure> {
        let kubeconfig = self.kubeconfig.map(Path::to_string_lossy);
        let mut words: Vec<&str> = Vec::new();
        if let Some(context) = self.context {
            words.extend(["--context", context]);
        }
        if let Some(path) = kubeconfig.as_deref() {
            words.extend(["--kubeconfig", path]);
        }
        words.extend(arguments);

        let refusal = || {
            refused(format!("`{id}` cannot be named on a command line"))
                .hint(Hint::omit(Flag::DIRECT))
        };
        let mut line = kubectl_line(verb, id).ok_or_else(refusal)?;
        for word in words {
            line.push(' ');
            line.push_str(&quoted(word));
        }

        // A terminal acts on pasted control characters even inside quotes.
        if line.contains(char::is_control) {
            return Err(refusal());
        }
        Ok(line)
    }
}
