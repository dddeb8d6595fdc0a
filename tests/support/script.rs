//! Programs that tests write and run.

use std::path::Path;
use std::process::Command;

/// Writes a program of the shell. Another process does it: whatever this one has open for writing, a process that another thread
/// starts has open too for a moment, and then the program cannot be run.
pub(crate) fn script(path: &Path, lines: &str) {
    let write = r#"printf '#!/bin/sh\n%s\n' "$2" > "$1" && chmod 755 "$1""#;
    let written = Command::new("/bin/sh").args(["-c", write, "sh"]).arg(path).arg(lines).status().unwrap();
    assert!(written.success(), "{}", path.display());
}
