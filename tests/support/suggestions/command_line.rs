//! Converts between shell command lines and leeward's arguments. A real `sh` does the parsing, as
//! it does for a user.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Commands other than leeward that suggestions use. They are replaced by empty functions while a
/// line is parsed.
pub(super) const OTHER_PROGRAMS: [&str; 10] = [
    "cd", "git", "kubectl", "skopeo", "flux", "argocd", "gzip", "zstd", "xz", "bzip2",
];

/// Example values for the placeholders that clap would reject.
const PLACEHOLDER_VALUES: [(&str, &str); 6] = [
    ("NUMBER", "7"),
    ("VERSION", "1.19.0"),
    ("CONTROLLER", "flux"),
    ("FORGE", "gitlab"),
    ("HOST:PORT", "minio-b.example:9000"),
    ("URL", "https://minio-b.example:9000"),
];

/// Applies a hint such as `--to minio-b` or `leave out --action` to the arguments of a command.
pub(crate) fn apply_flag_hint(original: &[String], hint: &str) -> Result<Vec<String>, String> {
    let removal = hint.strip_prefix("leave out ");
    let hint_args = parse_leeward_args(&format!("leeward {}", removal.unwrap_or(hint)))?;

    let mut replaced_flags: Vec<&str> = hint_args.iter().filter_map(|arg| flag_name(arg)).collect();
    // `--cluster` and `--all` are alternative ways to select clusters.
    if replaced_flags.contains(&"--cluster") {
        replaced_flags.push("--all");
    }

    let mut args = Vec::new();
    let mut remaining = original.iter().peekable();
    while let Some(arg) = remaining.next() {
        let is_replaced = flag_name(arg).is_some_and(|name| replaced_flags.contains(&name));
        if !is_replaced {
            args.push(arg.clone());
        } else if !arg.contains('=') {
            // Drop the flag's value too.
            remaining.next_if(|value| !value.starts_with("--"));
        }
    }

    if removal.is_none() {
        args.extend(hint_args);
    }
    Ok(args)
}

fn flag_name(arg: &str) -> Option<&str> {
    arg.split('=').next().filter(|name| name.starts_with("--"))
}

/// Returns the arguments that a shell line passes to leeward, with [`PLACEHOLDER_VALUES`] filled
/// in. The list is empty if the line does not call leeward.
pub(crate) fn parse_leeward_args(line: &str) -> Result<Vec<String>, String> {
    static CACHE: Mutex<BTreeMap<String, Vec<String>>> = Mutex::new(BTreeMap::new());

    if let Some(args) = CACHE.lock().unwrap().get(line) {
        return Ok(args.clone());
    }

    // In this script, `leeward` is a function that prints each argument followed by a NUL.
    // If that is piped into `sh`, it passes through.
    let stubs = OTHER_PROGRAMS
        .map(|name| format!("{name}() {{ :; }}; "))
        .concat();
    let script = format!("leeward() {{ printf '%s\\0' \"$@\"; }}; {stubs}sh() {{ cat; }}; {line}");
    let output = Command::new("/bin/sh")
        .args(["-c", &script])
        .stdin(Stdio::null())
        .output()
        .unwrap();

    if !output.stderr.is_empty() || !output.status.success() {
        return Err(format!(
            "the shell rejects it: {}",
            String::from_utf8_lossy(&output.stderr)
        ));
    }

    let mut text = String::from_utf8(output.stdout).unwrap();
    for (placeholder, value) in PLACEHOLDER_VALUES {
        text = text.replace(placeholder, value);
    }

    let args: Vec<String> = text.split_terminator('\0').map(str::to_owned).collect();
    CACHE.lock().unwrap().insert(line.to_owned(), args.clone());
    Ok(args)
}

/// Returns whether a text has a word in capitals, such as `NAME`, which the user has to replace.
pub(super) fn has_placeholder(text: &str) -> bool {
    text.split(|c: char| !c.is_ascii_alphanumeric())
        .any(|part| part.len() > 1 && part.chars().all(|c| c.is_ascii_uppercase()))
}

/// Returns the shell line that calls leeward with these arguments.
pub(super) fn leeward_line(args: &[String]) -> String {
    let quoted: Vec<String> = args.iter().map(|arg| quote(arg)).collect();
    format!("leeward {}", quoted.join(" "))
}

pub(super) fn quote(arg: &str) -> String {
    format!("'{}'", arg.replace('\'', "'\\''"))
}
