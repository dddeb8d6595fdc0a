//! Writes shell scripts that tests use as fake programs and Git hooks.

use std::path::Path;
use std::process::Command;

/// Writes an executable shell script.
///
/// A child process writes the file. If this process opened it for writing, a fork in another test
/// thread could briefly inherit the descriptor, and running the script would fail with `ETXTBSY`.
pub(crate) fn write_script(path: &Path, lines: &str) {
    let write = r#"printf '#!/bin/sh\n%s\n' "$2" > "$1" && chmod 755 "$1""#;
    let status = Command::new("/bin/sh")
        .args(["-c", write, "sh"])
        .arg(path)
        .arg(lines)
        .status()
        .unwrap();
    assert!(status.success(), "{}", path.display());
}
