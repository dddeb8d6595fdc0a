//! Searches files for leaked secrets.

use std::path::Path;

use crate::support::repo::files_below;

/// Asserts that `folder` has files, and that none of them contains any of the `secrets`.
#[track_caller]
pub(crate) fn assert_no_file_contains(folder: &Path, secrets: &[impl AsRef<str>]) {
    let files = files_below(folder);
    assert!(
        !files.is_empty(),
        "there are no files to check in {}",
        folder.display()
    );

    for (path, bytes) in files {
        let text = String::from_utf8_lossy(&bytes);
        for secret in secrets.iter().map(AsRef::as_ref) {
            assert!(
                !text.contains(secret),
                "`{secret}` is in {}",
                path.display()
            );
        }
    }
}
