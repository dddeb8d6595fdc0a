//! Runs every scenario on every operator version.
//!
//! Each proposal is merged, built with the real kustomize, validated against the CRD and checked
//! for all invariants. By default, all scenarios run only on the newest version and on 1.17, the
//! last one without `retention`. The other versions get one failover each. `--include-ignored` runs
//! the whole matrix.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde_json::Value;

use crate::run_without_suggestion_check;
use crate::support::exit_code::REFUSED;
use crate::support::repo::{Run, TestRepo};
use crate::versions::built_root::BuiltRoot;
use crate::versions::invariants::{INVARIANTS, MergedStage};
use crate::versions::repository::{PitrState, ROOT, RepoSpec, WeeklyStart};
use crate::versions::samples::{ClusterCrd, SAMPLES, minor_version};
use crate::versions::scenario::{
    ExpectedOutcome, FAILOVER_SCENARIO, PROTECT, RESUME, SCENARIOS, Scenario, ScenarioStage,
    ScenarioStep,
};
use crate::versions::validator::validate;

/// Running the suggested commands is slow and independent of the sample, so only the scenarios on
/// this one do it.
const SAMPLE_WITH_SUGGESTION_CHECK: &str = "1.20.0-dev";

/// The number of `propose` runs with each outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct RunCounts {
    commits: usize,
    refusals: usize,
}

struct ScenarioRunner<'a> {
    scenario: &'a Scenario,
    repo: TestRepo,
    crd: &'a ClusterCrd,
    spec: &'a RepoSpec,
    /// The build before the incident.
    before: BuiltRoot,
}

/// Runs and checks each step of a scenario in a new repository. Returns the last merged stage, if
/// there is one.
pub(crate) fn run_scenario(
    crd: &ClusterCrd,
    spec: &RepoSpec,
    scenario: &Scenario,
    counts: &mut RunCounts,
) -> Option<MergedStage> {
    let repo = spec.create();
    let before = BuiltRoot::from_main(&repo);
    let runner = ScenarioRunner {
        scenario,
        repo,
        crd,
        spec,
        before,
    };
    runner.check_schema(&runner.before);

    let mut last_merged = None;
    for step in scenario.steps {
        match step.outcome {
            ExpectedOutcome::Commits => {
                last_merged = Some(runner.expect_commit(step));
                counts.commits += 1;
            }
            ExpectedOutcome::Refuses(id) => {
                runner.expect_refusal(step, id);
                counts.refusals += 1;
            }
        }
    }

    last_merged
}

impl ScenarioRunner<'_> {
    fn run(&self, step: &ScenarioStep) -> Run {
        let mut command = self.repo.leeward_command(&self.scenario.arguments(step));
        command.env("LEEWARD_ACTIVATION", self.spec.activation);
        if self.spec.sample == SAMPLE_WITH_SUGGESTION_CHECK {
            Run::from_command(&mut command)
        } else {
            run_without_suggestion_check(&mut command)
        }
    }

    /// Runs a step, merges its branch and checks the result.
    fn expect_commit(&self, step: &ScenarioStep) -> MergedStage {
        let before = self.snapshot_user_state();
        let run = self.run(step);
        assert_eq!(
            (run.code, run.stderr.as_str()),
            (0, ""),
            "{}: {}",
            self.scenario.name,
            run.stdout
        );
        assert_eq!(
            self.snapshot_user_state(),
            before,
            "{}: something beside leeward's branch changed",
            self.scenario.name
        );

        let stage = if step.stage == ScenarioStage::Protect {
            "protect"
        } else {
            "resume"
        };
        let branch = format!("leeward/minio-a-1122/{stage}");
        let files = self.changed_files(&branch);
        let is_component = self
            .repo
            .show(&branch, &format!("{ROOT}/kustomization.yaml"))
            .contains("components:");
        // With `auto`, leeward lists its folder under `components`. With `append`, it adds a patch.
        let expects_component = self.spec.activation == "auto";
        assert_eq!(is_component, expects_component, "{}", self.scenario.name);

        self.repo
            .git(&["merge", "-q", "--no-ff", "-m", stage, &branch]);
        let case = MergedStage {
            kind: self.scenario.kind,
            stage: step.stage,
            pitr: self.scenario.pitr,
            before: self.before.clone(),
            after: BuiltRoot::from_main(&self.repo),
            files,
            report: run.stdout,
        };

        self.check_schema(&case.after);
        for (name, check) in INVARIANTS {
            assert_eq!(
                check(&case),
                Ok(()),
                "{}, {stage}: {name}\n{:#}",
                self.scenario.name,
                case.after.backup()
            );
        }

        case
    }

    /// Runs a step that must be refused with the finding `id`, and must change nothing.
    fn expect_refusal(&self, step: &ScenarioStep, id: &str) {
        let before = self.repo.snapshot();
        let run = self.run(step);
        assert_refused(&run, id, self.scenario.name);
        assert_eq!(
            self.repo.snapshot(),
            before,
            "{}: a refused run changed something",
            self.scenario.name
        );
    }

    /// Returns the work tree, the index and all refs except leeward's branches.
    fn snapshot_user_state(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut files = self.repo.snapshot();
        files.retain(|path, _| !path.components().any(|part| part.as_os_str() == "leeward"));
        files
    }

    /// Returns the old and new text of each file that a branch changes. A missing file is empty.
    fn changed_files(&self, branch: &str) -> BTreeMap<String, (String, String)> {
        let paths = self.repo.git(&["diff", "--name-only", "main", branch]);
        let read = |revision: &str, path: &str| {
            String::from_utf8(
                self.repo
                    .try_git(&["show", &format!("{revision}:{path}")])
                    .stdout,
            )
            .unwrap()
        };

        paths
            .lines()
            .map(|path| (path.to_owned(), (read("main", path), read(branch, path))))
            .collect()
    }

    /// Validates the cluster against the API version of its manifest, and against the storage
    /// version `v1`.
    fn check_schema(&self, built: &BuiltRoot) {
        for version in [self.spec.api_version, "v1"] {
            assert_eq!(
                validate(self.crd.schema(version), built.cluster()),
                Vec::<String>::new(),
                "{}, {version}",
                self.scenario.name
            );
        }
    }
}

/// Asserts that `id` is the only refusing finding, that stderr names it too, and that nothing was
/// proposed.
pub(crate) fn assert_refused(run: &Run, id: &str, case_name: &str) {
    assert_eq!(run.code, REFUSED, "{case_name}: {run:?}");
    let report: Value = serde_json::from_str(&run.stdout).unwrap();
    let refusing: Vec<&str> = finding_ids(&report, "refuse");
    assert_eq!(refusing, [id], "{case_name}: {}", run.stdout);
    assert!(
        run.stderr.starts_with(&format!(
            "error: the recovery of `pxc/cluster1` is refused: {id}: "
        )),
        "{}",
        run.stderr
    );
    assert!(
        report["proposal"].is_null() && report["files"] == Value::Array(Vec::new()),
        "{}",
        run.stdout
    );
}

/// Returns the ids of the findings at `level` for the first cluster of a report.
pub(crate) fn finding_ids<'a>(report: &'a Value, level: &str) -> Vec<&'a str> {
    let findings = report["clusters"][0]["findings"]
        .as_array()
        .unwrap_or_else(|| panic!("no plan: {report}"));
    findings
        .iter()
        .filter(|finding| finding["level"] == level)
        .map(|finding| finding["id"].as_str().unwrap())
        .collect()
}

/// Returns the default settings, with the `apiVersion` that the operator version uses in its
/// manifests.
fn repo_spec(sample: &'static str) -> RepoSpec {
    let api_version = match minor_version(sample) {
        10 => "v1-10-0",
        11 => "v1-11-0",
        _ => "v1",
    };
    RepoSpec {
        api_version,
        ..RepoSpec::new(sample)
    }
}

/// Runs all scenarios. Those that move schedules and binlogs run again with schedules that never
/// start together.
fn run_all_scenarios(sample: &'static str) {
    let crd = ClusterCrd::load(sample);
    let mut counts = RunCounts::default();
    for scenario in &SCENARIOS {
        let spec = RepoSpec {
            pitr: scenario.pitr,
            ..repo_spec(sample)
        };
        drop(run_scenario(&crd, &spec, scenario, &mut counts));
        if scenario.kind.moves_schedules() && scenario.pitr == PitrState::On {
            drop(run_scenario(
                &crd,
                &RepoSpec {
                    weekly_start: WeeklyStart::HalfHourLater,
                    ..spec
                },
                scenario,
                &mut counts,
            ));
        }
    }

    eprintln!(
        "{sample}: {} runs, {counts:?}",
        counts.commits + counts.refusals
    );
    // Fixed totals show that no scenario or step was skipped.
    assert_eq!(
        counts,
        RunCounts {
            commits: 17,
            refusals: 17
        }
    );
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn fails_over_on_every_operator_version() {
    let failover = Scenario {
        steps: &[PROTECT, RESUME],
        ..FAILOVER_SCENARIO
    };
    for sample in ["1.10.0", "1.11.0"]
        .into_iter()
        .chain(SAMPLES.map(|(version, _)| version))
    {
        run_scenario(
            &ClusterCrd::load(sample),
            &repo_spec(sample),
            &failover,
            &mut RunCounts::default(),
        )
        .unwrap();
    }
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_10() {
    run_all_scenarios("1.10.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_11() {
    run_all_scenarios("1.11.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_12() {
    run_all_scenarios("1.12.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_13() {
    run_all_scenarios("1.13.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_14() {
    run_all_scenarios("1.14.1");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_15() {
    run_all_scenarios("1.15.1");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_16() {
    run_all_scenarios("1.16.1");
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn recovers_on_operator_1_17() {
    run_all_scenarios("1.17.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_18() {
    run_all_scenarios("1.18.0");
}

#[test]
#[ignore = "slow, and needs ../shared/data/pxc-operator"]
fn recovers_on_operator_1_19() {
    run_all_scenarios("1.19.0");
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn recovers_on_operator_1_20() {
    run_all_scenarios("1.20.0-dev");
}

#[test_with::path(../shared/data/pxc-operator)]
#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_appended_patch_recovers_a_cluster_with_an_older_api_version() {
    let mut counts = RunCounts::default();
    for (api_version, sample) in [("v1-10-0", "1.17.0"), ("v1-11-0", "1.20.0-dev")] {
        let crd = ClusterCrd::load(sample);
        for scenario in SCENARIOS
            .iter()
            .filter(|scenario| scenario.pitr == PitrState::On)
        {
            let spec = RepoSpec {
                api_version,
                activation: "append",
                ..RepoSpec::new(sample)
            };
            let case = run_scenario(&crd, &spec, scenario, &mut counts).unwrap();
            assert_eq!(
                case.after.cluster()["apiVersion"],
                format!("pxc.percona.com/{api_version}")
            );
        }
    }

    eprintln!(
        "older served versions: {} runs, {counts:?}",
        counts.commits + counts.refusals
    );
    assert_eq!(
        counts,
        RunCounts {
            commits: 16,
            refusals: 14
        }
    );
}
