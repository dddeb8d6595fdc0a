//! Finds installed programs.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

/// Returns the path of `program` in the `PATH` of the test process.
#[expect(
    clippy::disallowed_methods,
    reason = "tests find programs through the environment"
)]
pub(crate) fn find(program: impl AsRef<OsStr>) -> Option<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?)
        .map(|directory| directory.join(program.as_ref()))
        .find(|path| path.is_file())
}

/// Returns a command with the full path of `program`, if it is installed.
///
/// With a bare name and a changed `PATH`, the standard library uses `fork` instead of
/// `posix_spawn`. Forking the large test process is slow.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    find(&program).map_or_else(|| Command::new(&program), Command::new)
}
