//! Enforces file permissions for a child process, even if the tests run as root.

/// Returns a wrapper command under which a program cannot write to read-only files and folders.
///
/// Root gives up only the capability that overrides permissions. Another user, such as `nobody`,
/// may be unable to read the checkout or to run the binaries in it.
pub(crate) fn enforcing_wrapper() -> &'static [&'static str] {
    if rustix::process::geteuid().is_root() {
        &[
            "setpriv",
            "--bounding-set=-dac_override",
            "--inh-caps=-dac_override",
        ]
    } else {
        &[]
    }
}
