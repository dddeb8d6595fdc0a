//! Times `backups --verify` on a local MinIO, in turns with the rclone commands that read the same
//! objects.

use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};

use super::{BUCKET, Store};
use crate::preview::benchmark::release_binary;
use crate::support::binlog_history::BinlogHistory;
use crate::support::object_store::ObjectStore;
use crate::support::stored_backup::{BackupFiles, Objects, binlog};
use crate::testbed::s3_server::S3Options;
use crate::testbed::{Testbed, program};

const BACKUP: &str = "db-2020-01-01-03:00:00-full";
/// The size of the chunks that xtrabackup writes by default.
const CHUNK_BYTES: usize = 10 << 20;
/// With its end-of-file chunk, each table has 100 chunks.
const DATA_CHUNKS_PER_TABLE: usize = 99;
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(10);

struct Workload {
    runs: usize,
    tables: usize,
    large_chunks: usize,
    /// The smaller of the two numbers of binlogs. The other is ten times as large.
    binlogs: i64,
    /// The number of binlogs in the generated folder. Each has two objects.
    history: i64,
}

const FULL: Workload = Workload {
    runs: 5,
    tables: 1000,
    large_chunks: 200,
    binlogs: 1000,
    history: 1_000_000,
};
/// A normal test run only checks that the benchmark works.
const SMOKE: Workload = Workload {
    runs: 1,
    tables: 2,
    large_chunks: 1,
    binlogs: 10,
    history: 5000,
};

pub(crate) struct TimedCommand {
    name: String,
    command: Command,
    expected_output: String,
    durations: Vec<Duration>,
    peak_kibibytes: u64,
}

struct Benchmark<'a> {
    store: Store<'a>,
    leeward: String,
    workload: Workload,
}

pub(crate) fn times_verification_against_rclone(testbed: &Testbed) {
    let (leeward, workload) = match release_binary() {
        Some(program) => (program.display().to_string(), FULL),
        None => (env!("CARGO_BIN_EXE_leeward").to_owned(), SMOKE),
    };
    let benchmark = Benchmark {
        store: Store::start(testbed, "backups-bench", S3Options::default()),
        leeward,
        workload,
    };

    benchmark.time_long_history();
    benchmark.time_deep_check();
    benchmark.time_binlogs();
    benchmark.time_quick_check();
}

impl Benchmark<'_> {
    fn time_quick_check(&self) {
        let add_table = |files: BackupFiles, table| {
            let name = format!("schema{}/table{table}.ibd", table % 10);
            files.with_chunks(&name, vec![vec![1; 16]; DATA_CHUNKS_PER_TABLE])
        };
        let files = (0..self.workload.tables).fold(BackupFiles::new(1), add_table);
        let objects = files.objects(&format!("quick/{BACKUP}"));
        self.store.upload(&objects);

        self.compare(
            &format!("a backup of {} objects", objects.len()),
            self.rclone(&["lsf", "-R"], "quick"),
            self.leeward("quick", &[], "all checksums match"),
        );
    }

    fn time_deep_check(&self) {
        self.store
            .upload(&large_backup("deep", self.workload.large_chunks));

        self.compare(
            &format!(
                "a backup of {} chunks of 10 MiB",
                self.workload.large_chunks
            ),
            self.rclone(&["md5sum", "--download"], "deep"),
            self.leeward("deep", &["--deep"], "all downloaded and verified"),
        );
    }

    fn time_binlogs(&self) {
        let [few, many] = [1, 10].map(|factor| {
            let count = factor * self.workload.binlogs;
            let folder = format!("binlogs-{count}");
            self.store.upload(&backup_with_binlogs(&folder, count));

            let expected = format!("continue the backup by {count} transactions");
            TimedCommand {
                name: format!("{count} binlogs"),
                ..self.leeward(&folder, &[], &expected)
            }
        });
        self.compare("a backup that is older than all binlogs", few, many);
    }

    /// The server generates its listing, because so many objects do not fit into a test's MinIO.
    fn time_long_history(&self) {
        const BINLOGS_AFTER_BACKUP: i64 = 24 * 60;

        let count = self.workload.history;
        let server = ObjectStore::start();
        let files = BackupFiles::new((count - BINLOGS_AFTER_BACKUP).unsigned_abs());
        server.put(BUCKET, files.objects(&format!("full/{BACKUP}")));
        BinlogHistory::new(count, "2020-01-02T03:00:00Z").serve(&server);

        let rclone = TimedCommand {
            expected_output: format!("{count:032x}-gtid-set"),
            ..self.rclone_at(&server.endpoint(), &["lsf", "-R"], "binlogs/")
        };
        let mut leeward = self.store.command(&self.leeward);
        leeward
            .args(["backups", "--verify", "--details", "--url"])
            .arg(format!("{}/{BUCKET}", server.endpoint()));
        let expected = format!("continue the backup by {BINLOGS_AFTER_BACKUP} transactions");

        self.compare(
            &format!("a binlog folder of {} objects", 2 * count),
            rclone,
            TimedCommand::new("leeward backups --verify".to_owned(), leeward, &expected),
        );
    }

    fn leeward(&self, folder: &str, flags: &[&str], expected_output: &str) -> TimedCommand {
        let mut command = self.store.verify_command(&self.leeward, folder);
        command.args(flags).arg("--details");
        let name = format!("leeward backups --verify {}", flags.join(" "));
        TimedCommand::new(name, command, expected_output)
    }

    fn rclone(&self, args: &[&str], folder: &str) -> TimedCommand {
        self.rclone_at(&self.store.server.endpoint(), args, folder)
    }

    fn rclone_at(&self, endpoint: &str, args: &[&str], folder: &str) -> TimedCommand {
        let program = program::path("rclone").unwrap();
        let mut command = self.store.command(program.to_str().unwrap());
        command
            .args(args)
            .arg(format!(":s3:{BUCKET}/{folder}"))
            .args(["--s3-provider", "Minio", "--s3-env-auth", "--s3-endpoint"])
            .arg(endpoint);
        let name = format!("rclone {}", args.join(" "));
        TimedCommand::new(name, command, "xtrabackup_tablespaces")
    }

    fn compare(&self, title: &str, baseline: TimedCommand, measured: TimedCommand) {
        compare(title, self.workload.runs, baseline, measured);
    }
}

/// Runs both commands in turns, and prints their times relative to `baseline`.
pub(crate) fn compare(title: &str, runs: usize, baseline: TimedCommand, measured: TimedCommand) {
    let mut commands = [baseline, measured];
    for _ in 0..runs {
        commands.iter_mut().for_each(TimedCommand::run);
    }

    println!("{title}, {runs} runs in turns");
    let (_, baseline_median) = commands[0].min_and_median();
    for timed in &commands {
        let (min, median) = timed.min_and_median();
        println!(
            "  {:<32} min {min:>6.2} s, median {median:>6.2} s, {:>5.2} x; peak {} MiB",
            timed.name,
            median / baseline_median,
            timed.peak_kibibytes >> 10
        );
    }
}

/// Returns a backup with one table of `chunks` full chunks.
pub(crate) fn large_backup(folder: &str, chunks: usize) -> Objects {
    let mut data = vec![0; CHUNK_BYTES];
    fastrand::Rng::with_seed(1).fill(&mut data);

    let files = BackupFiles::new(1).with_chunks("shop/large.ibd", vec![data; chunks]);
    files.objects(&format!("{folder}/{BACKUP}"))
}

/// Returns a backup, followed by one binlog a minute with one transaction each.
pub(super) fn backup_with_binlogs(folder: &str, count: i64) -> Objects {
    let start: Timestamp = "2020-01-01T04:00:00Z".parse().unwrap();
    let mut objects = BackupFiles::new(1).objects(&format!("{folder}/{BACKUP}"));
    for number in 1..=count {
        let time = (start + SignedDuration::from_mins(number)).to_string();
        objects.extend(binlog(
            &format!("{folder}/binlogs"),
            &time,
            &(number + 1).to_string(),
        ));
    }
    objects
}

impl TimedCommand {
    pub(crate) fn new(name: String, mut command: Command, expected_output: &str) -> Self {
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        Self {
            name,
            command,
            expected_output: expected_output.to_owned(),
            durations: Vec::new(),
            peak_kibibytes: 0,
        }
    }

    /// Times one run and checks its output.
    fn run(&mut self) {
        let started = Instant::now();
        let child = self.command.spawn().unwrap();
        let pid = child.id();
        let memory = thread::spawn(move || watch_peak_memory(pid));
        let output = child.wait_with_output().unwrap();
        self.durations.push(started.elapsed());
        self.peak_kibibytes = self.peak_kibibytes.max(memory.join().unwrap());

        let stdout = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success() && stdout.contains(&self.expected_output),
            "{}: {stdout}{}",
            self.name,
            String::from_utf8_lossy(&output.stderr)
        );
    }

    /// Returns both in seconds.
    fn min_and_median(&self) -> (f64, f64) {
        let mut sorted = self.durations.clone();
        sorted.sort();
        (
            sorted[0].as_secs_f64(),
            sorted[sorted.len() / 2].as_secs_f64(),
        )
    }
}

/// Returns the peak resident memory of a process in KiB, once it has ended. The figure from `wait4`
/// would include the memory of this process, which the child has until `exec`.
fn watch_peak_memory(pid: u32) -> u64 {
    let read_peak = || {
        // On a node, the program is the child of `nsenter`.
        let children = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
        let child = children.ok().and_then(|list| list.trim().parse().ok());
        let pid = child.unwrap_or(pid);

        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let value = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:"))?;
        value.trim_end_matches("kB").trim().parse().ok()
    };

    let mut peak = 0;
    while let Some(current) = read_peak() {
        peak = peak.max(current);
        thread::sleep(MEMORY_POLL_INTERVAL);
    }
    peak
}
