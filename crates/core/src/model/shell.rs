//! Helpers for putting untrusted names into commands that the user will paste into a shell.
//!
//! The names come from a repository. They must not be interpreted as shell syntax or as options.

use super::object::ObjectId;
use crate::suggestion::{Arguments, SuggestedCommand, quoted};

/// Returns `text` as a `#` comment, with all shell syntax removed or replaced. An interactive zsh
/// runs a pasted `#` line as a command, so it would still expand `$(...)` there.
pub(crate) fn comment(text: &str) -> String {
    // "a (b)" becomes "a, b".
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

/// Returns whether a program would read `text` as an operand instead of an option. This holds for
/// all valid DNS names.
pub(crate) fn is_safe_operand(text: &str) -> bool {
    !text.starts_with('-')
}

/// Quotes `text` as one shell word, or returns `None` if it looks like an option.
pub(crate) fn quoted_operand(text: &str) -> Option<String> {
    is_safe_operand(text).then(|| quoted(text))
}

/// Returns `kubectl VERB KIND NAME [-n NAMESPACE]`, or `None` if one of the values looks like an
/// option.
pub fn kubectl_command(
    verb: &'static str,
    kind: &str,
    name: &str,
    namespace: Option<&str>,
) -> Option<SuggestedCommand> {
    Some(SuggestedCommand::kubectl(verb).append(&object_arguments(kind, name, namespace)?))
}

/// Returns [`kubectl_command`] for an object.
pub fn kubectl_command_for(verb: &'static str, id: &ObjectId) -> Option<SuggestedCommand> {
    kubectl_command(verb, &qualified_kind(id), &id.name, id.namespace.as_deref())
}

/// Returns [`kubectl_command_for`] as a line for a shell script.
pub(crate) fn kubectl_line(verb: &str, id: &ObjectId) -> Option<String> {
    let arguments = object_arguments(&qualified_kind(id), &id.name, id.namespace.as_deref())?;
    Some(format!("kubectl {verb} {arguments}"))
}

fn object_arguments(kind: &str, name: &str, namespace: Option<&str>) -> Option<Arguments> {
    if ![kind, name]
        .into_iter()
        .chain(namespace)
        .all(is_safe_operand)
    {
        return None;
    }

    Some(
        Arguments::new()
            .operand(kind.to_lowercase())
            .operand(name)
            .optional_flag("-n", namespace),
    )
}

/// Returns `KIND.GROUP`, because several API groups can have a kind with the same name.
fn qualified_kind(id: &ObjectId) -> String {
    if id.group.is_empty() {
        id.kind.clone()
    } else {
        format!("{}.{}", id.kind, id.group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_look_like_options_are_rejected() {
        let get_command = |group: &str, kind: &str, namespace: Option<&str>, name: &str| {
            let group = group.to_owned();
            let kind = kind.to_owned();
            let name = name.to_owned();
            let namespace = namespace.map(str::to_owned);
            let id = ObjectId {
                group,
                version: "v1".to_owned(),
                kind,
                namespace,
                name,
            };

            kubectl_command_for("get", &id).map(|command| command.to_string())
        };

        let line = |hint: &str| Some(hint.to_owned());
        assert_eq!(
            get_command("", "ConfigMap", Some("a"), "x"),
            line("kubectl get configmap x -n a")
        );
        assert_eq!(
            get_command("apps", "Deployment", None, "x; reboot"),
            line("kubectl get deployment.apps 'x; reboot'")
        );
        assert_eq!(
            get_command("", "ConfigMap", Some("a"), "--server=http://evil"),
            None
        );
        assert_eq!(get_command("", "-s", Some("a"), "x"), None);
        assert_eq!(get_command("", "ConfigMap", Some("--token"), "x"), None);
        assert_eq!(quoted_operand("--all"), None);
    }
}
