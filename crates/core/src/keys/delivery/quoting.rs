//! Quotes the flags, names and paths in the commands of a delivery.

use crate::model::location_template::has_variable;
use crate::model::path::RepoPath;
use crate::model::shell::quoted_operand;
use crate::suggestion::quoted;

/// Formats arguments for a shell, each after a space.
pub(super) fn quote_flags(flags: &[String]) -> String {
    let words: Vec<String> = flags
        .iter()
        .map(|flag| format!(" {}", quoted(flag)))
        .collect();
    words.concat()
}

/// Rejects the name of a Secret that only Flux can complete, for a command that needs the live name.
pub(super) fn require_literal_name(name: &str) -> Result<(), String> {
    if has_variable(name) {
        return Err(format!(
            "the name `{name}` has a variable, so store the key yourself"
        ));
    }
    Ok(())
}

/// Quotes a name for use as an operand.
pub(super) fn quote_name(name: &str) -> Result<String, String> {
    quoted_operand(name).ok_or_else(|| format!("a command would take `{name}` for an option"))
}

/// Quotes a path for use as an operand.
pub(super) fn quote_path(path: &RepoPath) -> String {
    quoted_operand(path.as_str()).unwrap_or_else(|| quoted(&format!("./{path}")))
}
