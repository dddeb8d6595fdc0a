//! A domain whose hosts are on loopback. Only programs with a private hosts file resolve them.

use std::process::Command;

use crate::testbed::process::clean_command;
use crate::testbed::sandbox::Sandbox;

pub(crate) const DOMAIN: &str = "harbour.test";
pub(crate) const FORGE_HOST: &str = "git.harbour.test";
pub(crate) const STORAGE_HOST: &str = "s3.harbour.test";
pub(crate) const TARGET_HOST: &str = "s3-dr.harbour.test";
/// Runs a program with the file `$0` as the hosts file of its private mount namespace.
const HOSTS_WRAPPER: &str = r#"mount --bind "$0" /etc/hosts && exec "$@""#;

/// Returns an `/etc/hosts` with `localhost` and the hosts of the domain.
pub(super) fn hosts_file() -> String {
    format!("127.0.0.1 localhost\n127.0.0.1 {FORGE_HOST} {STORAGE_HOST} {TARGET_HOST}\n")
}

/// Returns a [`clean_command`] that resolves the hosts of the domain. It needs permission to mount.
pub(super) fn command(sandbox: &Sandbox, program: &str) -> Command {
    let file = sandbox.folder("domain").join("hosts");
    std::fs::write(&file, hosts_file()).unwrap();

    let mut command = clean_command(sandbox, "unshare");
    command
        .args(["--mount", "sh", "-c", HOSTS_WRAPPER])
        .arg(file)
        .arg(program);
    command
}
