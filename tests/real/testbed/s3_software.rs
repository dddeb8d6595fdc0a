//! The S3 server implementations that the tests can start, and the commands for those other than
//! MinIO.
//!
//! Each one runs as a single node with one data folder, and listens only on 127.0.0.1.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use crate::testbed::process::{clean_command, program_command};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::testbed::sandbox::{Sandbox, free_port};

/// An access key and its secret key.
pub(crate) type Key = [&'static str; 2];

/// Garage accepts only keys of this form.
const SCRIPT_ROOT_KEY: Key = [
    "GK000000000000000000000001",
    "5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e",
];
/// May only read the bucket `pxc`, on `SeaweedFS`, Garage and Ceph.
pub(crate) const READER_KEY: Key = [
    "GK000000000000000000000002",
    "6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f",
];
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
    /// Keeps its objects in memory.
    Ceph,
}

impl S3Software {
    pub(crate) fn program(self) -> &'static str {
        match self {
            Self::Minio => "minio",
            Self::Versity => "versitygw",
            Self::Seaweed => "weed",
            Self::Garage => "garage",
            Self::Ceph => "with-ceph",
        }
    }

    pub(crate) fn root_key(self) -> Key {
        match self {
            Self::Garage | Self::Ceph => SCRIPT_ROOT_KEY,
            Self::Minio | Self::Versity | Self::Seaweed => [ROOT_USER, ROOT_SECRET],
        }
    }

    /// Returns the command for a server that listens on `port` and stores its objects in `folder/data`.
    pub(crate) fn server_command(
        self,
        sandbox: &Sandbox,
        port: u16,
        folder: &Path,
    ) -> Result<Command, String> {
        let program = program_command(sandbox, self.program())?;
        let data = folder.join("data");
        std::fs::create_dir_all(&data).map_err(|error| error.to_string())?;
        let ports = [port.to_string(), free_port().to_string()];

        match self {
            Self::Minio => Err("MinIO is started with its drives".to_owned()),
            Self::Versity => Ok(versity_command(program, port, &data)),
            Self::Seaweed => Ok(seaweed_command(sandbox, &program, port, folder)),
            Self::Garage => {
                let mut server = script_command(clean_command(sandbox, "sh"), "garage");
                server.arg(program.get_program()).arg(folder).args(ports);
                Ok(server)
            }
            Self::Ceph => {
                let mut server = script_command(program, "ceph");
                server.arg(folder).args(ports);
                Ok(server)
            }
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
        .arg("-s3.config")
        .arg(write_seaweed_identities(folder));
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
        .arg(folder.join("data"))
        .env("PORTS", ports.join(" "));
    server
}

/// Returns the command that runs a script of the folder `scripts`, through `launcher`.
fn script_command(mut launcher: Command, name: &str) -> Command {
    let [root_key, root_secret] = SCRIPT_ROOT_KEY;
    let [reader_key, reader_secret] = READER_KEY;
    launcher
        .arg(
            Path::new(env!("CARGO_MANIFEST_DIR"))
                .join("tests/real/testbed/scripts")
                .join(name),
        )
        .env("ROOT_KEY", root_key)
        .env("ROOT_SECRET", root_secret)
        .env("READER_KEY", reader_key)
        .env("READER_SECRET", reader_secret);
    launcher
}

fn write_seaweed_identities(folder: &Path) -> PathBuf {
    let identity = |[key, secret]: Key, actions: &[&str]| json!({"name": key, "credentials": [{"accessKey": key, "secretKey": secret}], "actions": actions});
    let identities = [
        identity([ROOT_USER, ROOT_SECRET], &["Admin"]),
        identity(READER_KEY, &["Read", "List"]),
    ];

    let file = folder.join("identities.json");
    std::fs::write(&file, json!({"identities": identities}).to_string()).unwrap();
    file
}
