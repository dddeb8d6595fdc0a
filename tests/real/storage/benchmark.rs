//! Times `diagnose` against the three commands of a manual runbook: `kubectl logs`, `mc ls` and
//! `kubectl get secret`.
//!
//! The commands take turns, and each must find the failure. It also times `diagnose --log` on a 50
//! MB file.

use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;

use super::case::{ACCESS_KEY, BUCKET, SECRET_KEY};
use super::{StorageCase, start_minio};
use crate::preview::benchmark::release_binary;
use crate::testbed::operator::{CLUSTER, PodExit};
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program};

const BENCHMARK_RUNS: usize = 21;
/// A normal test run only checks that the benchmark works.
const SMOKE_RUNS: usize = 3;
/// The log of the failed backup pod.
const POD_LOG: &str = "An error occurred (SignatureDoesNotMatch) when calling the ListObjectsV2 operation: The request signature we \
                      calculated does not match the signature you provided.";
const WRONG_SECRET_KEY: &str = "sesame-wrong";
/// The time limit for diagnosing a healthy storage, process start included.
const HEALTHY_LIMIT: Duration = Duration::from_secs(1);
// The names of the two commands whose timings are looked up.
const RUNBOOK: &str = "the runbook's three commands";
const HEALTHY_STORAGE: &str = "`leeward diagnose`: a healthy storage";

/// A command and the durations of its runs.
struct TimedCommand {
    name: &'static str,
    command: Box<dyn Fn() -> Command>,
    expected_output: &'static str,
    durations: Vec<Duration>,
}

pub(crate) fn times_diagnose_against_the_runbook(testbed: &Testbed) {
    let (program, runs) = match release_binary() {
        Some(program) => (program, BENCHMARK_RUNS),
        None => (PathBuf::from(env!("CARGO_BIN_EXE_leeward")), SMOKE_RUNS),
    };
    let minio = start_minio(testbed, "storage-bench", S3Options::default());
    let storage = |prefix: &str| {
        let s3 = json!({
            "bucket": format!("{BUCKET}{prefix}"),
            "endpointUrl": minio.endpoint(),
            "credentialsSecret": "keys",
            "region": "us-east-1",
        });
        json!({"type": "s3", "s3": s3})
    };

    let pxc = PxcCluster::create_ready(
        testbed,
        &json!({"storages": {"minio": storage("/c1"), "minio-binlogs": storage("/c1/binlogs")}}),
    );
    let pod = fail_backup(&pxc);

    let mut commands = commands(&minio, &pxc, &pod, &program);
    for _ in 0..runs {
        commands.iter_mut().for_each(TimedCommand::run);
    }
    print_timings(&commands, runs);

    let healthy_storage = find_command(&commands, HEALTHY_STORAGE);
    let (fastest, _) = healthy_storage.min_and_median();
    // A normal test run shares the machine with other tests, so its durations mean nothing.
    let is_benchmark = runs == BENCHMARK_RUNS;
    assert!(
        !is_benchmark || fastest < HEALTHY_LIMIT,
        "{:?}",
        healthy_storage.durations
    );
}

/// Simulates a backup that fails because of a wrong secret key, and returns the name of its last
/// pod.
fn fail_backup(pxc: &PxcCluster<'_>) -> String {
    let operator = pxc.operator;
    let namespace = &pxc.namespace;
    let keys = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": namespace},
        "stringData": {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": WRONG_SECRET_KEY},
    });
    operator.kubernetes.apply(&keys.to_string()).unwrap();

    pxc.create_backup("during", "minio");
    let mut name = String::new();
    // The Job retries once, so two pods must fail.
    for _ in 0..2 {
        let pod = operator.wait_for_backup_pod(namespace, "during").unwrap();
        pod["metadata"]["name"]
            .as_str()
            .unwrap()
            .clone_into(&mut name);
        operator.set_pod_log(&pod, POD_LOG).unwrap();
        let logged = wait_until(crate::testbed::operator::START_TIMEOUT, || {
            let output = operator
                .kubernetes
                .kubectl(&["logs", "-n", namespace, &name])?;
            if output.contains("SignatureDoesNotMatch") {
                Ok(())
            } else {
                Err(output)
            }
        });

        logged.unwrap();
        operator.terminate_pod(&pod, PodExit::Failed).unwrap();
    }

    operator
        .wait_for_backup(namespace, "during", "Failed")
        .unwrap();
    name
}

/// Returns the runbook and the variants of `diagnose`, each as a shell line.
fn commands(
    minio: &S3Server,
    pxc: &PxcCluster<'_>,
    pod: &str,
    leeward: &Path,
) -> Vec<TimedCommand> {
    let testbed = pxc.testbed;
    let namespace = &pxc.namespace;
    let repository_with = |secret_key: &str| {
        StorageCase::new(testbed, "a benchmark", &minio.endpoint())
            .credentials(ACCESS_KEY, secret_key)
            .prepare_folder()
    };
    let wrong_key_folder = repository_with(WRONG_SECRET_KEY);
    let valid_key_folder = repository_with(SECRET_KEY);
    write_large_log(&valid_key_folder.join("large.log"));

    // `mc` reads the URL and the credentials of its alias `it` from `MC_HOST_it`.
    let mc_url = minio.endpoint().replace(
        "http://",
        &format!("http://{ACCESS_KEY}:{WRONG_SECRET_KEY}@"),
    );
    let home = testbed.folder("storage-bench-home");
    let path = crate::testbed::process::search_path();
    let kubeconfig = pxc.operator.kubernetes.kubeconfig().to_owned();
    let timed = |name, folder: &Path, line: String, expected_output| {
        let folder = folder.to_owned();
        let home = home.clone();
        let kubeconfig = kubeconfig.clone();
        let path = path.clone();
        let mc_url = mc_url.clone();
        let command = move || {
            let mut shell = Command::new("sh");
            shell
                .args(["-c", &line])
                .current_dir(&folder)
                .env_clear()
                .env("PATH", &path)
                .env("HOME", &home);
            shell
                .env("KUBECONFIG", &kubeconfig)
                .env("MC_HOST_it", &mc_url)
                .env("MC_CONFIG_DIR", &home);

            shell
        };

        TimedCommand {
            name,
            command: Box::new(command),
            expected_output,
            durations: Vec::new(),
        }
    };

    let kubectl = program::path("kubectl").unwrap();
    let mc = program::path("mc").unwrap();
    let kubectl = kubectl.display();
    let mc = mc.display();
    let leeward = leeward.display();
    let runbook = format!(
        "{kubectl} logs -n {namespace} {pod}; {mc} --quiet ls it/{BUCKET}/c1/; {kubectl} get secret -n {namespace} keys -o yaml"
    );
    let diagnose_cluster =
        format!("{leeward} diagnose --cluster {namespace}/{CLUSTER} --read-secrets");
    // Without a kubeconfig, leeward reads the cluster from Git.
    let diagnose_storage = format!(
        "KUBECONFIG= {leeward} diagnose --cluster pxc/db --storage minio-a --credentials keys.env --probe"
    );
    let diagnose_log = format!("{leeward} diagnose --log large.log");

    vec![
        timed(RUNBOOK, &wrong_key_folder, runbook, "signature"),
        timed(
            "`leeward diagnose`: cluster, logs, storage",
            &wrong_key_folder,
            diagnose_cluster,
            "SecretKeyWrong",
        ),
        timed(
            "`leeward diagnose`: storage alone",
            &wrong_key_folder,
            diagnose_storage.clone(),
            "SecretKeyWrong",
        ),
        timed(
            HEALTHY_STORAGE,
            &valid_key_folder,
            diagnose_storage,
            "Healthy: ",
        ),
        timed(
            "`leeward diagnose --log` of 50 MB",
            &valid_key_folder,
            diagnose_log,
            "QuotaExceeded",
        ),
    ]
}

/// Writes a 50 MB log that ends with a quota error.
fn write_large_log(path: &Path) {
    let line = "261122 03:01:10 xbcloud: [1] successfully uploaded chunk: c1-full/app/orders.ibd.00000000000000000017, size: 10485760\n";
    let mut file = BufWriter::new(std::fs::File::create(path).unwrap());
    for _ in 0..50_000_000 / line.len() {
        file.write_all(line.as_bytes()).unwrap();
    }
    file.write_all(b"261122 03:06:31 xbcloud: S3 error message: Bucket quota exceeded\nxbcloud: Upload failed.\n")
        .unwrap();
    file.flush().unwrap();
}

impl TimedCommand {
    /// Times one run and checks its output.
    fn run(&mut self) {
        let started = Instant::now();
        let Output { stdout, stderr, .. } = (self.command)().stdin(Stdio::null()).output().unwrap();
        self.durations.push(started.elapsed());
        let output = format!(
            "{}{}",
            String::from_utf8_lossy(&stdout),
            String::from_utf8_lossy(&stderr)
        );

        assert!(
            output.contains(self.expected_output),
            "{}: {output}",
            self.name
        );
    }

    fn min_and_median(&self) -> (Duration, Duration) {
        let mut sorted = self.durations.clone();
        sorted.sort();
        (sorted[0], sorted[sorted.len() / 2])
    }
}

fn find_command<'a>(commands: &'a [TimedCommand], name: &str) -> &'a TimedCommand {
    commands.iter().find(|timed| timed.name == name).unwrap()
}

/// Prints the timings, each relative to the runbook.
fn print_timings(commands: &[TimedCommand], runs: usize) {
    println!("a diagnosis, {runs} runs in turns");
    let (_, runbook_median) = find_command(commands, RUNBOOK).min_and_median();
    for timed in commands {
        let (min, median) = timed.min_and_median();
        let speedup = runbook_median.as_secs_f64() / median.as_secs_f64();
        println!(
            "  {:<50} min {:>7.1} ms, median {:>7.1} ms; the runbook {speedup:>5.2} x",
            timed.name,
            min.as_secs_f64() * 1000.0,
            median.as_secs_f64() * 1000.0
        );
    }
}
