//! Text as one word of a POSIX shell, and the commands of hints: those are typed, and what they name comes from a repository.
//! Must never let a name act: neither on the shell nor as an option.

use std::path::Path;

use super::object::ObjectId;
pub use crate::suggestion::quoted; // MOVED

/// Returns prose as a comment without shell syntax. An interactive zsh does not treat a pasted `#` line as a comment.
pub fn comment(text: &str) -> String {
    let text = text.replace(" (", ", ");
    let inert = text.chars().filter_map(|c| match c {
        '`' | '"' | '$' | '(' | ')' | '{' | '}' | '!' | '?' => None,
        '\'' => Some('’'),
        ';' => Some(','),
        '&' | '|' | '<' | '>' | '[' | ']' | '*' | '\\' => Some(' '),
        _ if c.is_control() => Some(' '),
        _ => Some(c),
    });

    "# ".chars().chain(inert).collect()
}

/// Returns a text as one word that a command does not take for an option; none where it would: what is named so cannot be
/// named on a command line, and no API server takes such a name.
pub fn operand(text: &str) -> Option<String> {
    (!text.starts_with('-')).then(|| quoted(text))
}

/// Returns the command that does something to an object: its kind, its name and its namespace; none where one of them would
/// be taken for an option.
pub fn kubectl(verb: &str, (kind, name, namespace): (&str, &str, Option<&str>)) -> Option<String> {
    let kind = operand(&kind.to_lowercase())?;
    let name = operand(name)?;
    let place = match namespace {
        Some(namespace) => format!(" -n {}", operand(namespace)?),
        None => String::new(),
    };
    Some(format!("kubectl {verb} {kind} {name}{place}"))
}

/// Returns the same for an object by its identity; its group tells its kind from others of that name.
pub fn kubectl_of(verb: &str, id: &ObjectId) -> Option<String> {
    let kind = if id.group.is_empty() { id.kind.clone() } else { format!("{}.{}", id.kind, id.group) };
    kubectl(verb, (&kind, &id.name, id.namespace.as_deref()))
}

/// Returns `git`, with the option that names its repository unless that is where one stands.
pub fn git_in(repo: &Path) -> String {
    if repo == Path::new(".") { "git".to_owned() } else { format!("git -C {}", quoted(&repo.to_string_lossy())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_takes_a_name_for_an_option() {
        let of = |group: &str, kind: &str, namespace: Option<&str>, name: &str| {
            let group = group.to_owned();
            let kind = kind.to_owned();
            let name = name.to_owned();
            let namespace = namespace.map(str::to_owned);
            kubectl_of("get", &ObjectId { group, version: "v1".to_owned(), kind, namespace, name })
        };
        let shown = |hint: &str| Some(hint.to_owned());
        assert_eq!(of("", "ConfigMap", Some("a"), "x"), shown("kubectl get configmap x -n a"));
        assert_eq!(of("apps", "Deployment", None, "x; reboot"), shown("kubectl get deployment.apps 'x; reboot'"));
        assert_eq!(of("", "ConfigMap", Some("a"), "--server=http://evil"), None);
        assert_eq!(of("", "-s", Some("a"), "x"), None);
        assert_eq!(of("", "ConfigMap", Some("--token"), "x"), None);
        assert_eq!(operand("--all"), None);
    }
}
