//! Finds the version of an S3 server program, for the table in `docs/guides/leave-storage.md`.

use crate::testbed::s3_software::S3Software;
use crate::testbed::{Testbed, program};

/// Matches the name and version of the main module in the build information of a Go binary.
const MODULE: &str = "mod.github.com/[a-z/]+.v[0-9][^[:space:]]*";

/// Returns the version of the program's Go module or, without one, the version that the program
/// prints.
pub(super) fn detect_version(testbed: &Testbed, software: S3Software) -> String {
    let path = program::path(software.program()).unwrap();
    // The build of conda-forge prints a commit instead, and is installed as `garage-VERSION/bin/garage`.
    let prefix = path.iter().nth_back(2).and_then(|name| name.to_str());
    if let Some(version) = prefix.and_then(|name| name.strip_prefix("garage-")) {
        return version.to_owned();
    }

    let arguments: &[&str] = match software {
        S3Software::Seaweed => &["version"],
        S3Software::Ceph => &["radosgw", "--version"],
        _ => &["--version"],
    };
    // Search the binary as text, and print only the matches in the first matching line.
    let module = testbed
        .command("grep")
        .args(["-aoEm1", MODULE])
        .arg(&path)
        .output()
        .unwrap();

    let printed = testbed
        .command(&path.display().to_string())
        .args(arguments)
        .output()
        .unwrap();

    let text = [module.stdout, printed.stdout]
        .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        .join(" ");
    // The version is the first word that, from its first digit on, contains a dot or a dash.
    let version = text
        .split_whitespace()
        .map(|word| word.trim_start_matches(|c: char| !c.is_ascii_digit()))
        .find(|word| word.contains(['.', '-']));
    let version =
        version.unwrap_or_else(|| panic!("{software:?} does not say its release: {text}"));

    // MinIO's last commits have no release. Use the date in their Go pseudo-version.
    match version.strip_prefix("0.0.0-") {
        Some(date) => format!("{}-{}-{}", &date[..4], &date[4..6], &date[6..8]),
        None => version.to_owned(),
    }
}
