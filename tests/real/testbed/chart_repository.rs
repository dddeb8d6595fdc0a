//! Serves a Helm chart repository on loopback.

use std::path::PathBuf;

use crate::support::http::{Response, Server};
use crate::testbed::process::run_checked;
use crate::testbed::{Testbed, program};

/// Packages the charts into `folder`, and serves them with their index.
pub(crate) fn serve(testbed: &Testbed, folder: PathBuf, charts: &[PathBuf]) -> Server {
    let program = program::path("helm").unwrap();
    let helm = || {
        let mut command = testbed.command(program.to_str().unwrap());
        command.current_dir(&folder);
        command
    };
    run_checked(helm().arg("package").args(charts));
    run_checked(helm().args(["repo", "index", "."]));

    Server::start(move |request| {
        let (_, name) = request.path.rsplit_once('/').unwrap();
        match std::fs::read(folder.join(name)) {
            Ok(bytes) => Response::new(200, bytes),
            Err(error) => Response::new(404, error.to_string()),
        }
    })
}
