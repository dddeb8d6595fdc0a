//! Runs every scenario on every operator version.
//!
//! Each proposal is merged, built with the real kustomize, validated against the CRD and checked
//! for all invariants. `cargo test` runs only a failover on the oldest and the newest version.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde_json::Value;

use crate::run_without_suggestion_check;
use crate::support::exit_code::REFUSED;
use crate::support::repo::{Run, TestRepo};
use crate::versions::built_root::BuiltRoot;
use crate::versions::invariants::{INVARIANTS, MergedStage};
use crate::versions::repository::{PitrState, ROOT, RepoSpec, WeeklyStart};
use crate::versions::samples::{ClusterCrd, NEWEST, OLDEST, VERSIONS, minor_version};
use crate::versions::scenario::{
    ExpectedOutcome, FAILOVER_SCENARIO, SCENARIOS, Scenario, ScenarioStage, ScenarioStep,
};
use crate::versions::validator::validate;

/// How much of a scenario runs. Each level includes the previous one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Depth {
    /// The steps that commit.
    Commits,
    /// The steps that are refused.
    Refusals,
    /// The commands that leeward suggests, which is slow.
    Suggestions,
}

struct ScenarioRunner<'a> {
    scenario: &'a Scenario,
    repo: TestRepo,
    crd: &'a ClusterCrd,
    spec: &'a RepoSpec,
    depth: Depth,
    /// The build before the incident.
    before: BuiltRoot,
}

/// Runs and checks each step of a scenario in a new repository. Returns the last merged stage, if
/// there is one.
pub(crate) fn run_scenario(
    crd: &ClusterCrd,
    spec: &RepoSpec,
    scenario: &Scenario,
    depth: Depth,
) -> Option<MergedStage> {
    let repo = spec.create();
    let before = BuiltRoot::from_main(&repo);
    let runner = ScenarioRunner {
        scenario,
        repo,
        crd,
        spec,
        depth,
        before,
    };
    runner.check_schema(&runner.before);

    let mut last_merged = None;
    for step in scenario.steps {
        match step.outcome {
            ExpectedOutcome::Commits => last_merged = Some(runner.expect_commit(step)),
            ExpectedOutcome::Refuses(_) if depth == Depth::Commits => {}
            ExpectedOutcome::Refuses(id) => runner.expect_refusal(step, id),
        }
    }

    last_merged
}

impl ScenarioRunner<'_> {
    fn run(&self, step: &ScenarioStep) -> Run {
        let mut command = self.repo.leeward_command(&self.scenario.arguments(step));
        command.env("LEEWARD_ACTIVATION", self.spec.activation);
        if self.depth == Depth::Suggestions {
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

/// Runs all scenarios. Their refusals and suggestions do not depend on the version, so the versions
/// between the oldest and the newest leave them out.
fn run_all_scenarios(sample: &'static str) {
    let crd = ClusterCrd::embedded(sample);
    let depth = match sample {
        NEWEST => Depth::Suggestions,
        OLDEST => Depth::Refusals,
        _ => Depth::Commits,
    };

    for scenario in &SCENARIOS {
        let spec = RepoSpec {
            pitr: scenario.pitr,
            ..repo_spec(sample)
        };
        run_scenario(&crd, &spec, scenario, depth);
    }
}

/// Runs the scenarios that add storages, with schedules that never start together.
fn move_staggered_schedules(crd: &ClusterCrd, spec: &RepoSpec) {
    let spec = RepoSpec {
        weekly_start: WeeklyStart::HalfHourLater,
        ..*spec
    };
    for scenario in &SCENARIOS {
        if scenario.kind.moves_schedules() && scenario.pitr == PitrState::On {
            run_scenario(crd, &spec, scenario, Depth::Commits).unwrap();
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn fails_over_on_the_oldest_and_newest_operator() {
    for sample in [OLDEST, NEWEST] {
        let crd = ClusterCrd::embedded(sample);
        run_scenario(
            &crd,
            &repo_spec(sample),
            &FAILOVER_SCENARIO,
            Depth::Refusals,
        )
        .unwrap();
    }
}

#[test]
#[ignore = "group versions"]
fn moves_staggered_schedules_on_the_oldest_and_newest_operator() {
    for sample in [OLDEST, NEWEST] {
        move_staggered_schedules(&ClusterCrd::embedded(sample), &repo_spec(sample));
    }
}

#[test]
#[ignore = "group versions, needs ../shared/data/pxc-operator"]
fn recoveries_of_the_upstream_samples_satisfy_the_upstream_crds() {
    for sample in VERSIONS {
        let spec = RepoSpec {
            is_upstream: true,
            ..RepoSpec::new(sample)
        };
        move_staggered_schedules(&ClusterCrd::upstream(sample), &spec);
    }
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_10() {
    run_all_scenarios("1.10.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_11() {
    run_all_scenarios("1.11.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_12() {
    run_all_scenarios("1.12.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_13() {
    run_all_scenarios("1.13.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_14() {
    run_all_scenarios("1.14.1");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_15() {
    run_all_scenarios("1.15.1");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_16() {
    run_all_scenarios("1.16.1");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_17() {
    run_all_scenarios("1.17.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_18() {
    run_all_scenarios("1.18.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_19() {
    run_all_scenarios("1.19.0");
}

#[test]
#[ignore = "group versions"]
fn recovers_on_operator_1_20() {
    run_all_scenarios("1.20.0");
}

#[test]
#[ignore = "group versions"]
fn an_appended_patch_recovers_a_cluster_with_an_older_api_version() {
    for (api_version, sample, depth) in [
        ("v1-10-0", "1.17.0", Depth::Commits),
        ("v1-11-0", "1.20.0", Depth::Suggestions),
    ] {
        let crd = ClusterCrd::embedded(sample);
        for scenario in SCENARIOS
            .iter()
            .filter(|scenario| scenario.pitr == PitrState::On)
        {
            let spec = RepoSpec {
                api_version,
                activation: "append",
                ..RepoSpec::new(sample)
            };
            let case = run_scenario(&crd, &spec, scenario, depth).unwrap();
            assert_eq!(
                case.after.cluster()["apiVersion"],
                format!("pxc.percona.com/{api_version}")
            );
        }
    }
}
