//! Runs the real binlog collector for the pod that the operator created.
//!
//! The pod's log is the collector's output. With `exec`, the operator reads the collector's real
//! gap and timeline files.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::Value;

use super::container::PitrContainer;
use crate::support::script::write_script;
use crate::testbed::operator::RunningOperator;
use crate::testbed::process::{ServerProcess, search_path};
use crate::testbed::sandbox::Sandbox;

const RESTART_DELAY: Duration = Duration::from_secs(10);
/// The collector logs this when it starts to look for new binlogs.
const ROUND_START: &str = "reading binlogs from pxc";
/// The operator already listens on the collector's metrics port, which causes this error.
const PORT_IN_USE: &str = "listen tcp :8080";

pub(super) struct Collector {
    // Fields are dropped in this order, so the process stops before its files are removed.
    process: ServerProcess,
    container: PitrContainer,
    pub(super) pod: Value,
    started_at: Instant,
    log_offset: u64,
    /// The output of all runs in this pod.
    log: String,
}

impl Collector {
    pub(super) fn start(
        sandbox: &Arc<Sandbox>,
        operator: &RunningOperator,
        pod: &Value,
        container: PitrContainer,
    ) -> Self {
        // The operator runs `cat /tmp/FILE` and `rm /tmp/FILE`.
        let programs = sandbox.folder("collector-exec");
        for program in ["cat", "rm"] {
            let script = format!(
                "PATH='{}' exec {program} '{}'\"${{1#/tmp}}\"",
                search_path(),
                container.tmp_folder().display()
            );
            write_script(&programs.join(program), &script);
        }
        operator.set_collector_programs(pod, &programs).unwrap();
        operator.set_pod_log(pod, "").unwrap();

        Self {
            process: start_process(sandbox, &container),
            container,
            pod: pod.clone(),
            started_at: Instant::now(),
            log_offset: 0,
            log: String::new(),
        }
    }

    /// Copies new output to the pod's log, and restarts the collector if it has exited.
    pub(super) fn supervise(&mut self, sandbox: &Arc<Sandbox>, operator: &RunningOperator) {
        let has_exited = self.process.has_exited();

        let output = self.process.read_log_from(&mut self.log_offset).unwrap();
        let lines = output.split_inclusive('\n');
        let output: String = lines.filter(|line| !line.contains(PORT_IN_USE)).collect();
        operator.append_pod_log(&self.pod, &output).unwrap();
        self.log.push_str(&output);

        if has_exited && self.started_at.elapsed() > RESTART_DELAY {
            self.process = start_process(sandbox, &self.container);
            self.started_at = Instant::now();
            self.log_offset = 0;
        }
    }

    /// Returns how often the collector has started to look for new binlogs.
    pub(super) fn started_rounds(&self) -> usize {
        self.log.matches(ROUND_START).count()
    }

    /// Returns whether the collector has found a gap that the operator has not seen yet.
    pub(super) fn has_gap_file(&self) -> bool {
        self.container.tmp_folder().join("gap-detected").exists()
    }

    /// Kills the collector, which [`Self::supervise`] then restarts.
    pub(super) fn kill(&self) {
        self.process.signal(Signal::KILL).unwrap();
    }

    pub(super) fn log(&self) -> &str {
        &self.log
    }

    pub(super) fn log_tail(&self) -> String {
        self.process.log_tail()
    }
}

fn start_process(sandbox: &Arc<Sandbox>, container: &PitrContainer) -> ServerProcess {
    ServerProcess::start(sandbox, "collector", container.collector(sandbox)).unwrap()
}
