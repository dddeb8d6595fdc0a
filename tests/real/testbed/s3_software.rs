//! The S3 server implementations that the tests can start, and the commands for those other than
//! MinIO.
//!
//! Each one runs as a single node with one data folder, and listens only on 127.0.0.1.

use std::path::Path;
use std::process::Command;

use crate::testbed::process::{clean_command, program_command};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::testbed::sandbox::{Sandbox, free_port};

/// The default region of the servers that enforce one.
const REGION: &str = "us-east-1";
/// The other ports of `SeaweedFS`. Their defaults are fixed (plus 10,000 for gRPC), so each gets a
/// free port instead.
const SEAWEED_PORT_FLAGS: [&str; 7] = [
    "master.port",
    "volume.port",
    "filer.port",
    "master.port.grpc",
    "volume.port.grpc",
    "filer.port.grpc",
    "s3.port.grpc",
];
/// Runs `SeaweedFS` and then removes its sockets, which it always creates in `/tmp`.
const SEAWEED_WRAPPER: &str =
    r#""$@" & trap 'for port in $PORTS; do rm -f /tmp/seaweedfs-*-"$port".sock; done' TERM; wait"#;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum S3Software {
    /// The only one on which the tests create users and policies.
    #[default]
    Minio,
    /// Accepts requests for one region only.
    Versity,
    /// Accepts requests for any region, as MinIO does.
    Seaweed,
    /// Accepts requests for one region only.
    Garage,
}

impl S3Software {
    pub(crate) fn program(self) -> &'static str {
        match self {
            Self::Minio => "minio",
            Self::Versity => "versitygw",
            Self::Seaweed => "weed",
            Self::Garage => "garage",
        }
    }

    /// Returns the command for a server that listens on `port` and stores its objects in `folder`.
    pub(crate) fn server_command(
        self,
        sandbox: &Sandbox,
        port: u16,
        folder: &Path,
    ) -> Result<Command, String> {
        let program = program_command(sandbox, self.program())?;
        match self {
            Self::Minio => Err("MinIO is started with its drives".to_owned()),
            Self::Versity => Ok(versity_command(program, port, folder)),
            Self::Seaweed => Ok(seaweed_command(sandbox, &program, port, folder)),
            Self::Garage => garage_command(program, port, folder),
        }
    }
}

fn versity_command(mut server: Command, port: u16, folder: &Path) -> Command {
    server
        .env("ROOT_ACCESS_KEY", ROOT_USER)
        .env("ROOT_SECRET_KEY", ROOT_SECRET)
        .env("VGW_REGION", REGION);
    server
        .args(["--port", &format!("127.0.0.1:{port}"), "posix"])
        .arg(folder);
    server
}

fn seaweed_command(sandbox: &Sandbox, program: &Command, port: u16, folder: &Path) -> Command {
    let mut server = clean_command(sandbox, "sh");
    server
        .args(["-c", SEAWEED_WRAPPER, "sh"])
        .arg(program.get_program())
        .args(["-logtostderr", "server", "-filer", "-s3"]);
    server
        .env("AWS_ACCESS_KEY_ID", ROOT_USER)
        .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
    server.args([
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-master.telemetry=false",
        "-s3.port.iceberg=0",
    ]);

    let mut ports = vec![port.to_string()];
    for flag in SEAWEED_PORT_FLAGS {
        let port = free_port().to_string();
        server.arg(format!("-{flag}={port}"));
        ports.push(port);
    }

    server
        .arg(format!("-s3.port={port}"))
        .arg("-dir")
        .arg(folder)
        .env("PORTS", ports.join(" "));
    server
}

fn garage_command(mut server: Command, port: u16, folder: &Path) -> Result<Command, String> {
    let file = folder.join("garage.toml");
    let data_dir = folder.display();
    let secret = "5e".repeat(32);
    let text = format!(
        "metadata_dir = '{data_dir}/meta'\ndata_dir = '{data_dir}/data'\nreplication_factor = 1\nrpc_secret = '{secret}'\n\
         rpc_bind_addr = '127.0.0.1:{}'\n[s3_api]\napi_bind_addr = '127.0.0.1:{port}'\ns3_region = '{REGION}'\n",
        free_port()
    );
    std::fs::write(&file, text).map_err(|error| format!("{}: {error}", file.display()))?;
    server
        .env("GARAGE_DEFAULT_ACCESS_KEY", ROOT_USER)
        .env("GARAGE_DEFAULT_SECRET_KEY", ROOT_SECRET);
    server
        .arg("-c")
        .arg(file)
        .args(["server", "--single-node", "--default-access-key"]);

    Ok(server)
}
