//! Repeats each command of the incidents that the releases handled.
//!
//! Every command starts from the commit that the release had written, so this also tests an upgrade
//! at each stage of an incident. `tests/fixtures/released/record.sh` made the recordings.

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;

use super::json::find_lost_value;
use super::{V0_1_SECOND, V0_1_THIRD, V0_2, V0_3, V0_4, V0_5, fixture};
use crate::support::exit_code::FOUND;
use crate::support::repo::{TestRepo, copy_dir, kustomize_build};

/// One run of the released program.
#[derive(Deserialize)]
pub(super) struct RecordedStep {
    /// The arguments, separated by spaces.
    pub(super) args: String,
    /// The commit of `main` before the run.
    pub(super) base: String,
    /// The branch that the run created. Empty if it created none.
    pub(super) branch: String,
    /// The commit of that branch.
    pub(super) commit: String,
    exit_code: i32,
    output: Value,
}

impl RecordedStep {
    /// Returns the variables with which the changelog says to keep the result of the release.
    pub(super) fn upgrade_variables(&self) -> &'static [(&'static str, &'static str)] {
        if self.output["action"] == "buffer" && self.output["stage"] == "protect" {
            &[("LEEWARD_RETENTION", "2")]
        } else {
            &[]
        }
    }
}

/// Asserts that the new branch has the trailers and the files of the recorded commit.
fn assert_same_commit(repo: &TestRepo, release: &str, step: &RecordedStep) {
    let read_trailers = |revision: &str| -> Vec<String> {
        repo.git(&["log", "-1", "--format=%(trailers)", revision])
            .lines()
            .filter(|line| !line.starts_with("Leeward-Version:"))
            .map(str::to_owned)
            .collect()
    };
    assert_eq!(read_trailers(&step.branch), read_trailers(&step.commit));

    if release != V0_1_SECOND || !step.branch.ends_with("/cleanup") {
        assert_eq!(repo.git(&["diff", &step.commit, &step.branch]), "");
        return;
    }

    // That release wrote a patch that broke when the base was edited. Today's patch has another
    // form, but the same effect.
    let build = |revision: &str| {
        repo.git(&["reset", "-q", "--hard", revision]);
        kustomize_build(&repo.path().join("clusters/prod-a/pxc"))
    };
    assert_eq!(build(&step.branch), build(&step.commit));
}

fn replay(release: &str, scenario: &str) {
    replay_in(&TestRepo::empty(), release, scenario);
}

/// Fetches the commits of a scenario into `repo`, and returns its steps.
pub(super) fn read_steps(repo: &TestRepo, release: &str, scenario: &str) -> Vec<RecordedStep> {
    let bundle = fixture(release, "repository.bundle");
    repo.git(&["fetch", "-q", bundle.to_str().unwrap(), scenario]);

    let recording =
        std::fs::read_to_string(fixture(release, &format!("{scenario}.jsonl"))).unwrap();
    assert!(!recording.is_empty());
    let lines = recording.lines();
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn replay_in(repo: &TestRepo, release: &str, scenario: &str) {
    let live_files = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/live");
    copy_dir(&live_files, &repo.temp_dir().join("live"));

    for step in read_steps(repo, release, scenario) {
        repo.git(&["reset", "-q", "--hard", &step.base]);

        let args: Vec<&str> = step.args.split(' ').chain(["--format", "json"]).collect();
        let run = repo.leeward_with_env(&args, step.upgrade_variables());
        if scenario == "ordered_targets" && args[0] == "check" {
            // The changelog asks for `retention` in this buffer, and the recorded commit lacks it.
            assert!(
                run.code == FOUND && run.stdout.contains("buffer-capacity"),
                "{run:?}"
            );
            continue;
        }
        assert_eq!(run.code, step.exit_code, "{args:?}: {}", run.stderr);
        let lost = find_lost_value(&step.output, &run.json(), "");
        assert_eq!(lost, None, "{args:?}: {}", run.stdout);

        let branches = repo.git(&["branch", "--list", "leeward/*", "--format=%(refname:short)"]);
        assert_eq!(branches, step.branch, "{args:?}");
        if !step.branch.is_empty() {
            assert_same_commit(repo, release, &step);
            repo.git(&["branch", "-q", "-D", &step.branch]);
        }
    }
}

#[test]
fn failover_and_failback() {
    replay(V0_1_SECOND, "failover");
}

#[test]
fn buffer_and_failback() {
    replay(V0_1_SECOND, "buffer");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn planned_move_and_cleanup() {
    replay(V0_1_SECOND, "move");
}

#[test]
fn key_rotation_and_failback() {
    replay(V0_1_SECOND, "rotate");
}

#[test]
fn repair_and_cleanup() {
    replay(V0_1_THIRD, "repair");
}

#[test]
fn failover_and_cleanup_of_a_helm_release() {
    replay(V0_1_THIRD, "helm_release");
}

#[test]
fn failover_and_failback_in_a_values_file() {
    replay(V0_1_THIRD, "helm_values");
}

#[test]
fn failover_and_failback_with_the_fields_of_0_2() {
    replay(V0_2, "failover");
}

#[test]
fn ordered_targets_choose_a_buffer() {
    replay(V0_2, "ordered_targets");
}

#[test]
fn the_sources_that_init_settled_select_the_cluster() {
    replay(V0_2, "sources");
}

#[test]
fn failover_and_failback_of_0_3() {
    replay(V0_3, "failover");
}

#[test]
fn buffer_and_failback_of_0_3() {
    replay(V0_3, "buffer");
}

#[test]
fn planned_move_and_cleanup_of_0_3() {
    replay(V0_3, "move");
}

#[test]
fn key_rotation_and_failback_of_0_3() {
    replay(V0_3, "rotate");
}

#[test]
fn repair_and_cleanup_of_0_3() {
    replay(V0_3, "repair");
}

#[test]
fn helm_release_of_0_3() {
    replay(V0_3, "helm_release");
}

#[test]
fn values_file_of_0_3() {
    replay(V0_3, "helm_values");
}

#[test]
fn ordered_targets_of_0_3() {
    replay(V0_3, "ordered_targets");
}

#[test]
fn settled_sources_of_0_3() {
    replay(V0_3, "sources");
}

#[test]
fn failover_and_failback_of_0_4() {
    replay(V0_4, "failover");
}

#[test]
fn buffer_and_failback_of_0_4() {
    replay(V0_4, "buffer");
}

#[test]
fn planned_move_and_cleanup_of_0_4() {
    replay(V0_4, "move");
}

#[test]
fn key_rotation_and_failback_of_0_4() {
    replay(V0_4, "rotate");
}

#[test]
fn repair_and_cleanup_of_0_4() {
    replay(V0_4, "repair");
}

#[test]
fn helm_release_of_0_4() {
    replay(V0_4, "helm_release");
}

#[test]
fn values_file_of_0_4() {
    replay(V0_4, "helm_values");
}

#[test]
fn ordered_targets_of_0_4() {
    replay(V0_4, "ordered_targets");
}

#[test]
fn settled_sources_of_0_4() {
    replay(V0_4, "sources");
}

#[test]
fn failover_and_failback_with_a_variable_in_the_endpoint() {
    replay(V0_4, "variable_endpoint");
}

#[test]
fn resume_and_failback_with_a_placeholder_as_the_endpoint() {
    replay(V0_4, "placeholder_endpoint");
}

#[test]
fn failover_and_failback_of_0_5() {
    replay(V0_5, "failover");
}

#[test]
fn buffer_and_failback_of_0_5() {
    replay(V0_5, "buffer");
}

#[test]
fn planned_move_and_cleanup_of_0_5() {
    replay(V0_5, "move");
}

#[test]
fn key_rotation_and_failback_of_0_5() {
    replay(V0_5, "rotate");
}

#[test]
fn repair_and_cleanup_of_0_5() {
    replay(V0_5, "repair");
}

#[test]
fn helm_release_of_0_5() {
    replay(V0_5, "helm_release");
}

#[test]
fn values_file_of_0_5() {
    replay(V0_5, "helm_values");
}

#[test]
fn ordered_targets_of_0_5() {
    replay(V0_5, "ordered_targets");
}

#[test]
fn settled_sources_of_0_5() {
    replay(V0_5, "sources");
}

#[test]
fn variable_endpoint_of_0_5() {
    replay(V0_5, "variable_endpoint");
}

#[test]
fn placeholder_endpoint_of_0_5() {
    replay(V0_5, "placeholder_endpoint");
}

#[test]
fn failover_and_failback_on_a_remote_base() {
    for release in [V0_3, V0_4, V0_5] {
        // As in `record.sh`, the repository's own first commit plays the remote.
        let repo = TestRepo::empty();
        let setting = format!("url.{}.insteadOf", repo.path().display());
        repo.git(&["config", &setting, "https://git.example/dba/bases.git"]);

        replay_in(&repo, release, "remote_base");
    }
}
