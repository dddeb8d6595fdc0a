//! Repairs each setting that a real storage can refuse.
//!
//! The operator turns kustomize's build into the collector's Deployment, and the real collector runs
//! with that Deployment's settings. It has to fail before the repair, and upload a binlog after it.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::container::{PitrContainer, Variables};
use super::mysql::{self, MysqlServer};
use crate::support::json::merge_patch;
use crate::support::repo::{Run, TestRepo};
use crate::testbed::Testbed;
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::operator::CLUSTER;
use crate::testbed::process::{ServerProcess, program_command, run_checked};
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::s3_software::S3Software;
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

const BUCKET: &str = "backups";
const REGION: &str = "eu-lab";
/// A user of MinIO who may list only below a prefix, and so may not ask whether the bucket exists.
const LIMITED_USER: &str = "limited";
const COLLECTOR_TIMEOUT: Duration = Duration::from_mins(1);
/// One run of the collector makes more than three requests, so this makes it take over a second.
const LATENCY: Duration = Duration::from_millis(400);

struct Case<'a> {
    /// Also the folder in the bucket.
    name: &'a str,
    server: &'a S3Server,
    /// The wrong settings of both storages, as a merge patch of `s3`.
    s3: Value,
    /// `pitr.timeoutSeconds`.
    time_limit: u32,
    /// A part of the error with which the collector exits.
    error: &'a str,
    flags: String,
}

impl<'a> Case<'a> {
    fn new(name: &'a str, server: &'a S3Server, s3: Value, error: &'a str, flags: &str) -> Self {
        Self {
            name,
            server,
            s3,
            time_limit: 3600,
            error,
            flags: flags.to_owned(),
        }
    }
}

pub(crate) fn makes_the_collector_upload_for_each_refused_setting(testbed: &Testbed) {
    let ca_folder = testbed.folder("repair-ca");
    let [minio, tls, versity] = start_servers(testbed, &TestCa::new(&ca_folder));
    let env = RepairEnv::start(testbed);
    let ca = std::fs::read_to_string(ca_folder.join("ca.crt")).unwrap();
    env.put_secret("ca", &json!({"root.pem": ca}));

    let region = format!("--region {REGION}");
    let endpoint = format!("--endpoint {}", minio.endpoint());
    let wrong_region = || json!({"region": "us-east-1"});
    let url =
        |scheme: &str, port: u16| json!({"endpointUrl": format!("{scheme}://127.0.0.1:{port}")});
    let limited = json!({"credentialsSecret": LIMITED_USER});
    let slow = url("http", start_slow_proxy(minio.port()));

    // Without a cache for its node, the collector ignores the time limit
    // (docs/internals/operator.md 12.11).
    let cache = json!({"entries": {&env.database.address: {"binlogs": {}}}}).to_string();
    let cache_key = "time/binlogs/gtid-binlog-cache.json";
    minio.put(BUCKET, cache_key, cache.as_bytes()).unwrap();

    for case in [
        Case::new(
            "region",
            &minio,
            wrong_region(),
            "the region is wrong",
            &region,
        ),
        Case::new(
            "region",
            &versity,
            wrong_region(),
            "400 Bad Request",
            &region,
        ),
        Case::new(
            "port",
            &minio,
            url("http", free_port()),
            "connection refused",
            &endpoint,
        ),
        Case::new(
            "scheme",
            &minio,
            url("https", minio.port()),
            "HTTP response to HTTPS",
            &endpoint,
        ),
        Case::new(
            "ca",
            &tls,
            json!({}),
            "unknown authority",
            "--ca-secret ca/root.pem",
        ),
        Case::new(
            "verify",
            &tls,
            json!({}),
            "unknown authority",
            "--verify-tls false",
        ),
        Case::new(
            "check",
            &minio,
            limited,
            "Access Denied",
            "--skip-bucket-check true",
        ),
        Case {
            time_limit: 1,
            ..Case::new(
                "time",
                &minio,
                slow,
                "deadline exceeded",
                "--collector-timeout 600",
            )
        },
    ] {
        env.repair(&case);
    }

    // None of these servers refuses the two remaining settings, so they only have to do no harm.
    let others = format!("{region} --path-style true --checksum-algorithm MD5 --upload-interval 5");
    env.repair(&Case::new(
        "others",
        &versity,
        wrong_region(),
        "400 Bad Request",
        &others,
    ));
}

/// Starts MinIO, MinIO with TLS and `VersityGW`. All accept only [`REGION`].
fn start_servers(testbed: &Testbed, ca: &TestCa) -> [S3Server; 3] {
    let certificate = ca.issue_server_certificate(&["127.0.0.1"], Validity::Current);
    let start = |name, software, region_variable, certificate| {
        let options = S3Options {
            software,
            certificate,
            environment: vec![(region_variable, REGION.to_owned())],
            ..S3Options::default()
        };
        let server = testbed.start_s3(name, options);
        let bucket = format!("it/{BUCKET}");
        server.mc(&["mb", "--region", REGION, &bucket]).unwrap();
        server
    };
    let minio = start("repair-minio", S3Software::Minio, "MINIO_SITE_REGION", None);
    let tls = start(
        "repair-tls",
        S3Software::Minio,
        "MINIO_SITE_REGION",
        Some(certificate),
    );
    let versity = start("repair-versity", S3Software::Versity, "VGW_REGION", None);
    create_limited_user(&minio);

    [minio, tls, versity]
}

fn create_limited_user(minio: &S3Server) {
    let bucket = format!("arn:aws:s3:::{BUCKET}");
    let statements = json!([
        {"Effect": "Allow", "Action": ["s3:*"], "Resource": [format!("{bucket}/check/*")]},
        {
            "Effect": "Allow",
            "Action": ["s3:ListBucket"],
            "Resource": [bucket],
            "Condition": {"StringLike": {"s3:prefix": ["check/*"]}},
        },
    ]);
    minio.set_policy(LIMITED_USER, &statements).unwrap();
    minio
        .create_user(LIMITED_USER, ROOT_SECRET, LIMITED_USER)
        .unwrap();
}

/// Forwards connections to a port on this machine, delays each request, and returns its own port.
fn start_slow_proxy(server_port: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let forward = |mut from: TcpStream, mut to: TcpStream, delay: Duration| {
        std::thread::spawn(move || {
            let mut buffer = vec![0; 1 << 20];
            while let Ok(length @ 1..) = from.read(&mut buffer) {
                std::thread::sleep(delay);
                if to.write_all(&buffer[..length]).is_err() {
                    break;
                }
            }
            drop(to.shutdown(Shutdown::Both));
        });
    };

    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(("127.0.0.1", server_port)).unwrap();
            forward(
                client.try_clone().unwrap(),
                server.try_clone().unwrap(),
                LATENCY,
            );
            forward(server, client, Duration::ZERO);
        }
    });
    port
}

struct RepairEnv<'a> {
    // Fields are dropped in this order, so the database stops before its files are removed.
    database: MysqlServer,
    pxc: PxcCluster<'a>,
    sandbox: Arc<Sandbox>,
}

impl<'a> RepairEnv<'a> {
    fn start(testbed: &'a Testbed) -> Self {
        let pxc = PxcCluster::create_ready(testbed, &json!({"schedule": []}));
        let sandbox = Arc::new(Sandbox::new());
        let data = sandbox.folder("data");
        mysql::initialize(&sandbox, &data);
        let database = MysqlServer::start(&sandbox, "database", &data, &mysql::unique_address());
        let env = Self {
            database: database.unwrap(),
            pxc,
            sandbox,
        };

        for (secret, user) in [("root", ROOT_USER), (LIMITED_USER, LIMITED_USER)] {
            let keys = json!({"AWS_ACCESS_KEY_ID": user, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET});
            env.put_secret(secret, &keys);
        }
        let password = env.read_secret(&format!("internal-{CLUSTER}"), "xtrabackup");
        env.database.query(&format!(
            "CREATE USER xtrabackup IDENTIFIED WITH mysql_native_password BY '{}';
             GRANT ALL ON *.* TO xtrabackup; CREATE DATABASE shop",
            password.unwrap()
        ));
        env
    }

    fn repair(&self, case: &Case) {
        let repo = self.create_repository(case);
        let mut collector = self.deploy(&repo);
        let log = collector.wait_for_exit();
        assert!(log.contains(case.error), "{}: {log}", case.name);
        assert_eq!(uploaded_binlogs(case), 0, "{}", case.name);

        let propose = format!("propose --action repair --incident fix {}", case.flags);
        self.leeward(&repo, &propose).success();
        repo.fast_forward("leeward/fix/protect");

        let collector = self.deploy(&repo);
        let result = wait_until(COLLECTOR_TIMEOUT, || match uploaded_binlogs(case) {
            0 => Err(collector.process.log_tail()),
            _ => Ok(()),
        });
        assert_eq!(result, Ok(()), "{}", case.name);

        // `verify` has to recognize the settings in the Deployment that the operator wrote.
        let verdict = self
            .leeward(&repo, "verify --wait-timeout 0 --details")
            .stdout;
        let name = format!("`{CLUSTER}-pitr`");
        assert!(verdict.contains(&name), "{}: {verdict}", case.name);
        assert!(
            !verdict.contains(&format!("{name} lacks")),
            "{}: {verdict}",
            case.name
        );
    }

    fn create_repository(&self, case: &Case) -> TestRepo {
        let mut cluster = self.pxc.manifest.clone();
        let backup = &mut cluster["spec"]["backup"];
        backup["pitr"]["timeoutSeconds"] = json!(case.time_limit);
        for (storage, folder) in [("minio", "full"), ("minio-binlogs", "binlogs")] {
            let mut s3 = json!({
                "endpointUrl": case.server.endpoint(),
                "bucket": format!("{BUCKET}/{}/{folder}", case.name),
                "region": REGION,
                "credentialsSecret": "root",
            });
            merge_patch(&mut s3, &case.s3);
            backup["storages"][storage]["s3"] = s3;
        }

        TestRepo::with_files([
            ("site/db.yaml", serde_yaml::to_string(&cluster).unwrap()),
            (
                "site/kustomization.yaml",
                "resources:\n- db.yaml\n".to_owned(),
            ),
        ])
    }

    fn leeward(&self, repo: &TestRepo, line: &str) -> Run {
        let kubeconfig = self.pxc.operator.kubernetes.kubeconfig();
        let mut args: Vec<&str> = line.split(' ').collect();
        args.extend(["--kubeconfig", kubeconfig.to_str().unwrap()]);
        repo.leeward(&args)
    }

    /// Applies kustomize's build, and starts the collector as the operator has configured it.
    fn deploy(&self, repo: &TestRepo) -> RunningCollector {
        let mut kustomize = program_command(&self.sandbox, "kustomize").unwrap();
        let manifest = run_checked(kustomize.arg("build").arg(repo.path().join("site")));
        let kubernetes = &self.pxc.operator.kubernetes;
        let read_deployment = || {
            let name = format!("{CLUSTER}-pitr");
            kubernetes.get(&["deployment", &name, "-n", &self.pxc.namespace])
        };

        let old = wait_until(COLLECTOR_TIMEOUT, read_deployment).unwrap();
        kubernetes.apply(&manifest).unwrap();
        self.pxc.wait_until_reconciled();
        let deployment = wait_until(COLLECTOR_TIMEOUT, || {
            let new = read_deployment()?;
            let is_updated = new["spec"] != old["spec"];
            is_updated
                .then_some(new)
                .ok_or("the collector is unchanged".to_owned())
        });

        let container = self.create_container(&deployment.unwrap()["spec"]["template"]["spec"]);
        let command = container.collector(&self.sandbox);
        RunningCollector {
            process: ServerProcess::start(&self.sandbox, "collector", command).unwrap(),
            _container: container,
        }
    }

    /// Resolves the variables and the CA volume of a pod, as the kubelet does.
    fn create_container(&self, pod: &Value) -> PitrContainer {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let items = |list: &Value| list.as_array().unwrap().clone();
        let mut variables = Variables::new();
        for variable in items(&pod["containers"][0]["env"]) {
            let value = match variable["valueFrom"].get("secretKeyRef") {
                Some(secret) => self.read_secret(&text(&secret["name"]), &text(&secret["key"])),
                None => variable.get("value").map(text),
            };
            variables.extend(value.map(|value| (text(&variable["name"]), value)));
        }

        let container = PitrContainer::new(&self.sandbox, &self.database.address, variables);
        let find_ca = |list: &Value| {
            items(list)
                .into_iter()
                .find(|item| item["name"] == "ca-bundle")
        };
        if let Some(volume) = find_ca(&pod["volumes"]) {
            let mount = find_ca(&pod["containers"][0]["volumeMounts"]).unwrap();
            let (secret, item) = (&volume["secret"], &volume["secret"]["items"][0]);
            let pem = self.read_secret(&text(&secret["secretName"]), &text(&item["key"]));
            let path = format!("{}/{}", text(&mount["mountPath"]), text(&item["path"]));
            container.add_file(&path, &pem.unwrap());
        }
        container
    }

    fn put_secret(&self, name: &str, data: &Value) {
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": self.pxc.namespace},
            "stringData": data,
        });
        self.pxc
            .operator
            .kubernetes
            .apply(&secret.to_string())
            .unwrap();
    }

    /// Returns `None` if the Secret lacks this key.
    fn read_secret(&self, name: &str, key: &str) -> Option<String> {
        let path = format!("/api/v1/namespaces/{}/secrets/{name}", self.pxc.namespace);
        let secret = self.pxc.operator.kubernetes.read(&path).unwrap();
        let bytes = STANDARD.decode(secret["data"][key].as_str()?);
        Some(String::from_utf8(bytes.unwrap()).unwrap())
    }
}

struct RunningCollector {
    // Fields are dropped in this order, so the process stops before its files are removed.
    process: ServerProcess,
    _container: PitrContainer,
}

impl RunningCollector {
    /// Returns the end of the collector's log.
    fn wait_for_exit(&mut self) -> String {
        let result = wait_until(COLLECTOR_TIMEOUT, || {
            let has_exited = self.process.has_exited();
            let log = self.process.log_tail();
            if has_exited { Ok(log) } else { Err(log) }
        });
        result.unwrap()
    }
}

/// Counts the binlogs whose upload is complete, which the object with their GTID set shows.
fn uploaded_binlogs(case: &Case) -> usize {
    let objects = case
        .server
        .objects(BUCKET, &format!("{}/binlogs/", case.name));
    let keys = objects.unwrap().into_iter().map(|(key, _)| key);
    keys.filter(|key| key.ends_with("-gtid-set")).count()
}
