//! A server with a release of leeward, for the pipelines that `leeward init` writes.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use super::http::{Response, Server};

const NAME: &str = concat!(
    "leeward-",
    env!("CARGO_PKG_VERSION"),
    "-x86_64-unknown-linux-gnu"
);

/// Serves the archive and its checksum below `/v1`, behind a redirect as GitHub does.
///
/// The program in the archive is a script that starts the binary under test, which is too large to
/// unpack for every job.
pub(crate) struct ReleaseServer {
    pub(crate) server: Server,
}

impl ReleaseServer {
    pub(crate) fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join(NAME).join("leeward");
        let script = format!(
            "#!/bin/sh\nexec '{}' \"$@\"\n",
            env!("CARGO_BIN_EXE_leeward")
        );
        std::fs::create_dir(program.parent().unwrap()).unwrap();
        std::fs::write(&program, script).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();

        let pack = format!("tar -czf {NAME}.tar.gz {NAME} && sha256sum *.tar.gz >SHA256SUMS");
        let mut shell = Command::new("sh");
        let status = shell.args(["-c", &pack]).current_dir(&folder).status();
        assert!(status.unwrap().success());

        let server = Server::start(move |request| match request.path.strip_prefix("/v1/") {
            Some(name) => Response::new(302, "").with_header("location", &format!("/{name}")),
            None => std::fs::read(folder.path().join(&request.path[1..]))
                .map_or_else(|_| Response::new(404, ""), |file| Response::new(200, file)),
        });
        Self { server }
    }

    pub(crate) fn url(&self) -> String {
        format!("{}/v1", self.server.url())
    }
}
