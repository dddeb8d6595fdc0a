//! The S3 servers beside MinIO: how each is started on one node, one folder and the loopback interface alone.

use std::path::Path;
use std::process::Command;

use crate::minio::{ROOT, ROOT_SECRET};
use crate::process::{clean, command};
use crate::room::{Room, free_port};

/// The region of a server that has one, unless its environment says otherwise.
const REGION: &str = "us-east-1";
/// The ports of `SeaweedFS` beside that of S3. By itself it takes fixed ones, and for gRPC those 10,000 above.
const PORTS: [&str; 7] = [
    "master.port",
    "volume.port",
    "filer.port",
    "master.port.grpc",
    "volume.port.grpc",
    "filer.port.grpc",
    "s3.port.grpc",
];
/// Runs `SeaweedFS`, and removes the sockets that it leaves in `/tmp` whatever it is told.
const SWEPT: &str = r#""$@" & trap 'for port in $PORTS; do rm -f /tmp/seaweedfs-*-"$port".sock; done' TERM; wait"#;

/// What a server is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Software {
    /// The one with users and policies.
    #[default]
    Minio,
    /// Takes requests of one region alone.
    Versity,
    /// Takes requests of any region, as MinIO does.
    Seaweed,
    /// Takes requests of one region alone.
    Garage,
}

impl Software {
    /// Returns the name of its program.
    pub(crate) fn program(self) -> &'static str {
        match self {
            Self::Minio => "minio",
            Self::Versity => "versitygw",
            Self::Seaweed => "weed",
            Self::Garage => "garage",
        }
    }

    /// Returns the command of a server on a port, with its objects in a folder.
    pub(crate) fn server(self, room: &Room, port: u16, folder: &Path) -> Result<Command, String> {
        let program = command(room, self.program())?;
        match self {
            Self::Minio => Err("MinIO is started with its drives".to_owned()),
            Self::Versity => Ok(versity(program, port, folder)),
            Self::Seaweed => Ok(seaweed(room, &program, port, folder)),
            Self::Garage => garage(program, port, folder),
        }
    }
}

fn versity(mut server: Command, port: u16, folder: &Path) -> Command {
    server.env("ROOT_ACCESS_KEY", ROOT).env("ROOT_SECRET_KEY", ROOT_SECRET).env("VGW_REGION", REGION);
    server.args(["--port", &format!("127.0.0.1:{port}"), "posix"]).arg(folder);
    server
}

fn seaweed(room: &Room, program: &Command, port: u16, folder: &Path) -> Command {
    let mut server = clean(room, "sh");
    server.args(["-c", SWEPT, "sh"]).arg(program.get_program()).args(["-logtostderr", "server", "-filer", "-s3"]);
    server.env("AWS_ACCESS_KEY_ID", ROOT).env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
    server.args(["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0"]);
    let mut ports = vec![port.to_string()];
    for flag in PORTS {
        let port = free_port().to_string();
        server.arg(format!("-{flag}={port}"));
        ports.push(port);
    }
    server.arg(format!("-s3.port={port}")).arg("-dir").arg(folder).env("PORTS", ports.join(" "));
    server
}

fn garage(mut server: Command, port: u16, folder: &Path) -> Result<Command, String> {
    let file = folder.join("garage.toml");
    let shown = folder.display();
    let secret = "5e".repeat(32);
    let text = format!(
        "metadata_dir = '{shown}/meta'\ndata_dir = '{shown}/data'\nreplication_factor = 1\nrpc_secret = '{secret}'\n\
         rpc_bind_addr = '127.0.0.1:{}'\n[s3_api]\napi_bind_addr = '127.0.0.1:{port}'\ns3_region = '{REGION}'\n",
        free_port()
    );
    std::fs::write(&file, text).map_err(|error| format!("{}: {error}", file.display()))?;
    server.env("GARAGE_DEFAULT_ACCESS_KEY", ROOT).env("GARAGE_DEFAULT_SECRET_KEY", ROOT_SECRET);
    server.arg("-c").arg(file).args(["server", "--single-node", "--default-access-key"]);
    Ok(server)
}
