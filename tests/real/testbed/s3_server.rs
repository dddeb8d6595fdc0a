//! Runs an S3 server for one test, which may stop, restart or damage it. The default is MinIO.
//!
//! All operations use MinIO's client `mc`, in which the server has the alias `it`.

use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use crate::support::stored_backup::Objects;
use crate::testbed::certificate::CertificateAndKey;
use crate::testbed::http_client::check_health;
use crate::testbed::process::{ServerProcess, clean_command, program_command, run_checked};
use crate::testbed::s3_software::{Key, S3Software};
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

const START_TIMEOUT: Duration = Duration::from_mins(1);
/// The access key of the administrator.
pub(crate) const ROOT_USER: &str = "leeward-root";
pub(crate) const ROOT_SECRET: &str = "only-on-loopback-1";
/// Mounts a small tmpfs on `$DRIVE` and runs the server. It needs permission to mount.
const SMALL_DRIVE_WRAPPER: &str = r#"mount -t tmpfs -o size=64m none "$DRIVE" && exec "$@""#;

/// An S3 server, running or stopped.
pub(crate) struct S3Server {
    process: Option<ServerProcess>,
    name: &'static str,
    port: u16,
    pod_host: Option<&'static str>,
    options: S3Options,
    sandbox: Arc<Sandbox>,
}

/// The default is MinIO with one drive and without TLS.
#[derive(Debug, Clone, Default)]
pub(crate) struct S3Options {
    /// The TLS certificate. Without one, the server uses plain HTTP.
    pub(crate) certificate: Option<CertificateAndKey>,
    pub(crate) drives: Drives,
    /// Extra environment variables, such as `MINIO_SITE_REGION`.
    pub(crate) environment: Vec<(&'static str, String)>,
    pub(crate) software: S3Software,
    /// A loopback address on which MinIO listens at port 9000, as behind a Service.
    pub(crate) service_address: Option<&'static str>,
}

/// The drives of a MinIO server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Drives {
    /// One folder.
    #[default]
    One,
    /// One folder on a 64 MiB filesystem that only the server sees.
    Small,
    /// Four folders with erasure coding.
    Four,
    /// Two local folders and two on a peer that never starts, so the server stays in its startup
    /// phase.
    Missing,
}

/// The key of an object and its size in bytes.
pub(crate) type KeyAndSize = (String, u64);

impl S3Server {
    /// Starts a server. `name` must be unique in the sandbox.
    pub(crate) fn start(
        sandbox: &Arc<Sandbox>,
        name: &'static str,
        options: S3Options,
    ) -> Result<Self, String> {
        let mut server = Self {
            process: None,
            name,
            port: options.service_address.map_or_else(free_port, |_| 9000),
            pod_host: None,
            options,
            sandbox: Arc::clone(sandbox),
        };
        server.restart()?;
        Ok(server)
    }

    /// Restarts the server with the same port and data, and waits until it responds.
    pub(crate) fn restart(&mut self) -> Result<(), String> {
        self.stop();
        let mut process = ServerProcess::start(&self.sandbox, self.name, self.server_command()?)?;
        process.wait_until_ready(START_TIMEOUT, || self.check_ready())?;

        self.process = Some(process);
        Ok(())
    }

    /// Restarts the server with another TLS certificate.
    pub(crate) fn replace_certificate(
        &mut self,
        certificate: CertificateAndKey,
    ) -> Result<(), String> {
        self.options.certificate = Some(certificate);
        self.restart()
    }

    fn check_ready(&self) -> Result<(), String> {
        let is_minio = self.options.software == S3Software::Minio;
        if is_minio && self.options.drives == Drives::Missing {
            // This server never gets a quorum.
            check_health(self.port, "/minio/health/live")
        } else if is_minio && self.endpoint().starts_with("http://127.0.0.1:") {
            check_health(self.port, "/minio/health/cluster")
        } else if self.options.software == S3Software::Garage
            && !self.drive(1).join("ready").exists()
        {
            Err("its keys do not have their rights yet".to_owned())
        } else {
            // Only MinIO has these endpoints, and `check_health` supports neither TLS nor other addresses.
            self.mc(&["ls", "it"]).map(drop)
        }
    }

    /// Stops the server and keeps its data.
    pub(crate) fn stop(&mut self) {
        self.process = None;
    }

    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// Freezes the server, so that connections are accepted but get no response.
    pub(crate) fn pause(&self) -> Result<(), String> {
        self.process
            .as_ref()
            .ok_or("it is down")?
            .signal(rustix::process::Signal::STOP)
    }

    /// Undoes [`Self::pause`].
    pub(crate) fn unpause(&self) -> Result<(), String> {
        self.process
            .as_ref()
            .ok_or("it is down")?
            .signal(rustix::process::Signal::CONT)
    }

    /// Returns the server's URL.
    pub(crate) fn endpoint(&self) -> String {
        let scheme = if self.options.certificate.is_some() {
            "https"
        } else {
            "http"
        };
        format!("{scheme}://{}:{}", self.address(), self.port)
    }

    fn address(&self) -> &'static str {
        self.options.service_address.unwrap_or("127.0.0.1")
    }

    /// Gives the server a host name that only the simulated pods resolve.
    pub(crate) fn set_pod_host(&mut self, host: &'static str) {
        self.pod_host = Some(host);
    }

    /// Returns the URL under which the simulated pods reach the server.
    pub(crate) fn pod_endpoint(&self) -> String {
        match self.pod_host {
            Some(host) => self.endpoint().replace(self.address(), host),
            None => self.endpoint(),
        }
    }

    pub(crate) fn root_key(&self) -> Key {
        self.options.software.root_key()
    }

    /// Takes all free space from a server other than MinIO. It needs [`Drives::Small`].
    pub(crate) fn fill(&self) {
        if self.options.software == S3Software::Ceph {
            // An OSD raises each limit to the one before it.
            for command in [
                "set-nearfull-ratio",
                "set-backfillfull-ratio",
                "set-full-ratio",
            ] {
                let mut ceph = program_command(&self.sandbox, "with-ceph").unwrap();
                ceph.env("CEPH_CONF", self.drive(1).join("ceph.conf"));
                run_checked(ceph.args(["ceph", "osd", command, "0.0001"]));
            }
            return;
        }

        // The filesystem is mounted only in the server's namespace.
        let process = self.process.as_ref().unwrap().id();
        let path = format!(
            "/proc/{process}/root{}/data/filler",
            self.drive(1).display()
        );
        let mut filler = std::fs::File::create(path).unwrap();
        let error =
            std::io::copy(&mut std::io::repeat(0).take(128 << 20), &mut filler).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// Creates a bucket unless it exists.
    pub(crate) fn create_bucket(&self, name: &str) -> Result<(), String> {
        self.mc(&["mb", "--ignore-existing", &format!("it/{name}")])
            .map(drop)
    }

    pub(crate) fn put(&self, bucket: &str, key: &str, bytes: &[u8]) -> Result<(), String> {
        self.mc_with_input(&["pipe", &format!("it/{bucket}/{key}")], bytes)
            .map(drop)
    }

    /// Uploads many objects with one command, in no particular order.
    pub(crate) fn put_all(&self, bucket: &str, objects: &Objects) -> Result<(), String> {
        let staging = tempfile::tempdir_in(self.sandbox.path()).unwrap();
        for (key, bytes) in objects {
            let file = staging.path().join(key);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, bytes).unwrap();
        }
        self.put_folder(staging.path(), bucket)
    }

    /// Uploads the files below `folder`. `destination` is a bucket, optionally with a prefix.
    pub(crate) fn put_folder(&self, folder: &Path, destination: &str) -> Result<(), String> {
        let source = format!("{}/", folder.display());
        self.mc(&["cp", "--recursive", &source, &format!("it/{destination}/")])
            .map(drop)
    }

    /// Downloads the objects below `source`, which is a bucket with a prefix.
    pub(crate) fn get_folder(&self, source: &str, folder: &Path) -> Result<(), String> {
        let target = format!("{}/", folder.display());
        self.mc(&["cp", "--recursive", &format!("it/{source}/"), &target])
            .map(drop)
    }

    pub(crate) fn remove(&self, bucket: &str, key: &str) -> Result<(), String> {
        self.mc(&["rm", &format!("it/{bucket}/{key}")]).map(drop)
    }

    /// Lists the objects whose key starts with `prefix`, sorted by key. The keys include the
    /// prefix.
    pub(crate) fn objects(&self, bucket: &str, prefix: &str) -> Result<Vec<KeyAndSize>, String> {
        let listing = self.mc(&["ls", "--recursive", "--json", &format!("it/{bucket}/")])?;
        let parse_line = |line: &str| {
            let value: Value =
                serde_json::from_str(line).map_err(|error| format!("{line}: {error}"))?;
            let key = value["key"]
                .as_str()
                .ok_or(format!("no key: {line}"))?
                .to_owned();
            Ok((
                key,
                value["size"].as_u64().ok_or(format!("no size: {line}"))?,
            ))
        };

        let mut objects = listing
            .lines()
            .map(parse_line)
            .collect::<Result<Vec<KeyAndSize>, String>>()?;
        objects.retain(|(key, _)| key.starts_with(prefix));
        objects.sort();

        Ok(objects)
    }

    /// Creates or replaces a policy.
    pub(crate) fn set_policy(&self, name: &str, statements: &Value) -> Result<(), String> {
        let file = self.folder("policies").join(format!("{name}.json"));
        let text =
            serde_json::json!({"Version": "2012-10-17", "Statement": statements}).to_string();
        std::fs::write(&file, text).map_err(|error| error.to_string())?;
        self.mc(&[
            "admin",
            "policy",
            "create",
            "it",
            name,
            &file.display().to_string(),
        ])
        .map(drop)
    }

    /// Creates a user, named by its access key, and attaches a policy, such as `readwrite`.
    pub(crate) fn create_user(
        &self,
        access_key: &str,
        secret_key: &str,
        policy: &str,
    ) -> Result<(), String> {
        self.mc(&["admin", "user", "add", "it", access_key, secret_key])?;
        self.mc(&[
            "admin", "policy", "attach", "it", policy, "--user", access_key,
        ])
        .map(drop)
    }

    /// Runs `mc` as the administrator and returns its stdout.
    pub(crate) fn mc(&self, args: &[&str]) -> Result<String, String> {
        self.mc_with_input(args, b"")
    }

    /// Returns an `mc` command that uses the given credentials.
    pub(crate) fn client(&self, access_key: &str, secret_key: &str) -> Result<Command, String> {
        let endpoint = self.endpoint();
        let (scheme, host) = endpoint.split_once("://").unwrap();

        let mut mc = program_command(&self.sandbox, "mc")?;
        mc.env(
            "MC_HOST_it",
            format!("{scheme}://{access_key}:{secret_key}@{host}"),
        )
        .env("MC_CONFIG_DIR", self.folder("mc"));
        mc.args(["--quiet", "--disable-pager", "--insecure"]);
        Ok(mc)
    }

    /// Like [`Self::mc`], with `input` on stdin.
    fn mc_with_input(&self, args: &[&str], input: &[u8]) -> Result<String, String> {
        let [key, secret] = self.root_key();
        let mut mc = self.client(key, secret)?;
        mc.args(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let describe = |error: String| format!("mc {}: {error}", args.join(" "));
        let mut child = mc.spawn().map_err(|error| describe(error.to_string()))?;
        let written = child.stdin.take().expect("it is piped").write_all(input);
        let output = child
            .wait_with_output()
            .map_err(|error| describe(error.to_string()))?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();

        match (output.status.success(), written) {
            (true, Ok(())) => Ok(text),
            (_, written) => Err(describe(format!(
                "{text}{} {written:?}",
                String::from_utf8_lossy(&output.stderr)
            ))),
        }
    }

    /// Creates a folder for this server, unless it exists, and returns its path.
    pub(crate) fn folder(&self, name: &str) -> PathBuf {
        self.sandbox.folder(&format!("{}/{name}", self.name))
    }

    /// Returns the folder of a drive. Numbers start at 1.
    pub(crate) fn drive(&self, number: usize) -> PathBuf {
        self.folder(&format!("drives/{number}"))
    }

    fn server_command(&self) -> Result<Command, String> {
        let environment = self
            .options
            .environment
            .iter()
            .map(|(name, value)| (name, value));
        if self.options.software != S3Software::Minio {
            let mut other =
                self.options
                    .software
                    .server_command(&self.sandbox, self.port, &self.drive(1))?;
            other.envs(environment);
            return Ok(self.limit_drive(other, &self.drive(1).join("data")));
        }

        let minio = program_command(&self.sandbox, "minio")?;
        let mut server = self.limit_drive(minio, &self.drive(1));

        let address = format!("{}:{}", self.address(), self.port);
        server
            .args(["server", "--quiet", "--address", &address, "--certs-dir"])
            .arg(self.write_certificates()?);
        server
            .env("HOME", self.folder("home"))
            .env("MINIO_ROOT_USER", ROOT_USER)
            .env("MINIO_ROOT_PASSWORD", ROOT_SECRET);

        // Only in CI mode does MinIO accept folders on one filesystem as separate drives.
        server
            .env("MINIO_CI_CD", "1")
            .env("MINIO_BROWSER", "off")
            .env("MINIO_UPDATE", "off");
        server.envs(environment);
        match self.options.drives {
            Drives::One | Drives::Small => server.arg(self.drive(1)),
            Drives::Four => server.args((1..=4).map(|number| self.drive(number))),
            Drives::Missing => {
                let peer = free_port();
                // Without this, MinIO in a container waits for a non-loopback address.
                server.env("_MINIO_SERVER_LOCAL", &address);
                let drive_url = |port: u16, number| {
                    format!("http://127.0.0.1:{port}{}", self.drive(number).display())
                };

                server.args([
                    drive_url(self.port, 1),
                    drive_url(self.port, 2),
                    drive_url(peer, 3),
                    drive_url(peer, 4),
                ])
            }
        };

        Ok(server)
    }

    /// Gives the server a small filesystem at `folder`, if its options ask for one.
    fn limit_drive(&self, server: Command, folder: &Path) -> Command {
        if self.options.drives != Drives::Small {
            return server;
        }

        let mut limited = clean_command(&self.sandbox, "unshare");
        limited
            .args(["-m", "sh", "-c", SMALL_DRIVE_WRAPPER, "sh"])
            .arg(server.get_program())
            .args(server.get_args())
            .envs(
                server
                    .get_envs()
                    .filter_map(|(name, value)| Some((name, value?))),
            )
            .env("DRIVE", folder);
        limited
    }

    /// Writes the TLS certificate and key, if any, and returns their folder.
    fn write_certificates(&self) -> Result<PathBuf, String> {
        let folder = self.folder("certificates");
        if let Some(CertificateAndKey { certificate, key }) = &self.options.certificate {
            for (file, text) in [("public.crt", certificate), ("private.key", key)] {
                std::fs::write(folder.join(file), text).map_err(|error| error.to_string())?;
            }
        }
        Ok(folder)
    }
}

/// Waits until MinIO's health check fails, which means that it has no write quorum.
pub(crate) fn wait_for_quorum_loss(minio: &S3Server) -> Result<(), String> {
    wait_until(START_TIMEOUT, || {
        match check_health(minio.port(), "/minio/health/cluster") {
            Ok(()) => Err("the server still has a quorum".to_owned()),
            Err(_) => Ok(()),
        }
    })
}
