//! Tests that leeward's suggestions close every incident, whichever state the repository starts in.
//!
//! A simulated user runs only the commands that leeward prints, fills in their placeholders, and
//! merges every proposal. In the end no overlay (leeward's folder `recovery/INCIDENT`) may remain,
//! and the backup settings must be the permanent ones again.

use std::collections::{BTreeMap, HashSet};

use serde_json::Value;

use crate::properties::for_each_seed;
use crate::properties::simulation::Simulation;
use crate::reference_build::build_root;
use crate::support::random::Random;
use crate::support::repo::{Run, TestRepo, env_number};
use crate::support::suggestions::{apply_flag_hint, parse_leeward_args};

/// The number of different [`StartState`]s.
const ALL_STATES: u64 = 48;
/// The states from this seed on start with [`REPAIR`], and the earlier ones with [`FIRST_RECOVERIES`].
const FIRST_REPAIR_STATE: usize = 36;
/// The number of seeds that cover every pair of values of any two fields of [`StartState`], except
/// for the repair.
const PAIRWISE_STATES: u64 = 9;
/// A user who needs more commands than this is going in circles.
const MAX_COMMANDS: usize = 60;
/// Without arguments, leeward shows the status and the next step.
const SHOW_STATUS: &str = "leeward";
const ROOT: &str = "clusters/prod-a/pxc";
const ORIGINAL_ENDPOINT: &str = "https://minio.a.example:9000";

/// The response to the first outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct FirstRecovery {
    flags: &'static str,
    /// The storage that receives the backups afterwards.
    storage: &'static str,
    /// The endpoint of that storage, or empty for volumes.
    endpoint: &'static str,
}

const FIRST_RECOVERIES: [FirstRecovery; 3] = [
    FirstRecovery {
        flags: "--to nas",
        storage: "nas",
        endpoint: "",
    },
    FirstRecovery {
        flags: "--to minio-b",
        storage: "minio-b-daily",
        endpoint: "https://minio.b.example:9000",
    },
    FirstRecovery {
        flags: "--action rotate --credentials-secret new-keys",
        storage: "minio-a",
        endpoint: ORIGINAL_ENDPOINT,
    },
];

const REPAIR: FirstRecovery = FirstRecovery {
    flags: "--action repair --region eu-1",
    storage: "minio-a",
    endpoint: ORIGINAL_ENDPOINT,
};

/// The progress of a failover to `minio-c`, after the storage of the first recovery has failed too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum SecondOutage {
    None,
    Proposed,
    /// Cleanup has removed the overlay and made `minio-c` permanent.
    CleanedUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct StartState {
    first: FirstRecovery,
    second: SecondOutage,
    /// Whether the first recovery was merged or only proposed.
    is_merged: bool,
    has_pitr: bool,
}

impl StartState {
    fn from_seed(seed: u64) -> Self {
        let index = usize::try_from(seed % ALL_STATES).unwrap();
        let second_outages = [
            SecondOutage::None,
            SecondOutage::Proposed,
            SecondOutage::CleanedUp,
        ];
        if let Some(index) = index.checked_sub(FIRST_REPAIR_STATE) {
            return Self {
                first: REPAIR,
                second: second_outages[index % 3],
                is_merged: (index / 3).is_multiple_of(2),
                has_pitr: index < 6,
            };
        }

        let first = index % 3;
        let second = index / 3 % 3;

        // Each block of nine seeds has every combination of `first` and `second`. Within a block,
        // these sums make each flag both true and false for every value of `first` and of `second`.
        let merged_pattern = (first + second).is_multiple_of(3);
        let pitr_pattern = (first + 2 * second).is_multiple_of(3);

        // The four blocks invert the flags in all four ways, so together they reach every state.
        let (is_merged, has_pitr) = match index / 9 {
            0 => (!merged_pattern, !pitr_pattern),
            1 => (!merged_pattern, pitr_pattern),
            2 => (merged_pattern, !pitr_pattern),
            _ => (merged_pattern, pitr_pattern),
        };
        Self {
            first: FIRST_RECOVERIES[first],
            second: second_outages[second],
            is_merged,
            has_pitr,
        }
    }
}

struct SimulatedUser {
    simulation: Simulation,
    /// The `spec.backup` that must be in effect once all incidents are closed.
    permanent_spec: Value,
    /// The first definition seen for each storage name.
    seen_storages: BTreeMap<String, Value>,
    /// The first `storageName` seen for each schedule name.
    seen_schedules: BTreeMap<String, Value>,
}

impl SimulatedUser {
    /// Creates a repository and brings it into `state`.
    fn new(state: StartState) -> Self {
        let repo = TestRepo::gitops();
        let third_target = "\n  minio-c:\n    type: s3\n    endpoint: https://minio.c.example:9000\n    bucket: third\n    region: us-east-1\n    credentialsSecret: minio-c-keys\n";
        repo.replace("leeward.yaml", "\n  nas:", &format!("{third_target}  nas:"));
        if !state.has_pitr {
            repo.replace(
                "base/pxc/cluster.yaml",
                "pitr:\n      enabled: true",
                "pitr:\n      enabled: false",
            );
        }

        repo.commit("Add a third target");

        let mut user = Self {
            simulation: Simulation::start(repo),
            permanent_spec: Value::Null,
            seen_storages: BTreeMap::new(),
            seen_schedules: BTreeMap::new(),
        };
        user.permanent_spec = user.build_and_check();

        let propose = "leeward propose --cluster pxc-a/cluster1 --storage";
        user.run_successfully(&format!("{propose} minio-a {}", state.first.flags));
        if state.is_merged {
            user.merge_proposals();
        }

        if state.second != SecondOutage::None {
            user.simulation.stop_endpoint(state.first.endpoint);
            let failed_storage = if state.is_merged {
                state.first.storage
            } else {
                // The first recovery never took effect, so the backups are still on `minio-a`.
                user.run_successfully("leeward withdraw minio-a-1122");
                "minio-a"
            };
            user.run_successfully(&format!("{propose} {failed_storage} --to minio-c"));
        }

        if state.second == SecondOutage::CleanedUp {
            user.make_proposal_permanent(state.has_pitr);
        }

        user.simulation.start_endpoint(ORIGINAL_ENDPOINT);
        user
    }

    /// Merges the open proposal and finishes its incident without a failback.
    fn make_proposal_permanent(&mut self, has_pitr: bool) {
        let branch = self.simulation.repo.git(&[
            "for-each-ref",
            "--format=%(refname:short)",
            "refs/heads/leeward",
        ]);
        // The branch is named `leeward/INCIDENT/STAGE`.
        let id = branch.split('/').nth(1).unwrap();
        self.merge_proposals();

        if has_pitr {
            self.run_successfully(&format!(
                "leeward propose --incident {id} --stage resume --confirmed-backup full-1"
            ));
            self.merge_proposals();
        }

        self.run_successfully(&format!("leeward propose --incident {id} --stage cleanup"));
        self.merge_proposals();
        self.permanent_spec = self.build_and_check();
    }

    /// Runs a command line and prints its output, which the test harness shows after a failure.
    fn run_shell(&mut self, line: &str) -> Run {
        let run = self.simulation.run_shell(line);
        println!("$ {line}\n{}{}[{}]", run.stdout, run.stderr, run.code);
        run
    }

    fn run_successfully(&mut self, line: &str) {
        let run = self.run_shell(line);
        assert_eq!(run.code, 0, "{run:?}");
    }

    /// Merges every proposal, oldest first. Returns whether there was any.
    fn merge_proposals(&mut self) -> bool {
        let git_args = [
            "for-each-ref",
            "--sort=committerdate",
            "--format=%(refname:short)",
            "refs/heads/leeward",
        ];
        let branches = self.simulation.repo.git(&git_args);
        for branch in branches.lines() {
            self.simulation.merge(branch);
            println!("merged {branch}");
            self.build_and_check();
        }

        !branches.is_empty()
    }

    /// Builds `main` and returns `spec.backup` without credentials. Checks two invariants on the
    /// way:
    ///
    /// - A storage never changes its location, because existing Backups refer to it by name.
    /// - A schedule never changes its storage, because its retention would delete the backups on
    ///   the old one.
    fn build_and_check(&mut self) -> Value {
        let objects = build_root(&self.simulation.repo, "main", ROOT);
        let mut backup = objects["PerconaXtraDBCluster pxc-a/cluster1"]["spec"]["backup"].clone();
        for (name, storage) in backup["storages"].as_object_mut().unwrap() {
            // A rotation or a repair may change these.
            storage["s3"]["region"].take();
            storage["s3"]["credentialsSecret"].take();
            storage["annotations"].take();
            let first_seen = self
                .seen_storages
                .entry(name.clone())
                .or_insert_with(|| storage.clone());
            assert_eq!(first_seen, storage, "storage `{name}` changed");
        }

        for schedule in backup["schedule"].as_array().unwrap() {
            let name = schedule["name"].as_str().unwrap();
            let storage = &schedule["storageName"];
            let first_seen = self
                .seen_schedules
                .entry(name.to_owned())
                .or_insert_with(|| storage.clone());
            assert_eq!(first_seen, storage, "schedule `{name}` changed its storage");
        }

        backup
    }

    /// Follows leeward's suggestions until no incident is open.
    fn close_all_incidents(&mut self, random: &mut Random) {
        // Half of the users first try to withdraw the incident, even if it is merged.
        let first_command = if random.one_in(2) {
            "leeward withdraw minio-a-1122"
        } else {
            SHOW_STATUS
        };
        let mut next = Some(first_command.to_owned());
        for _ in 0..MAX_COMMANDS {
            let Some(line) = next else { return };
            next = self.run_and_choose_next(&line, random);
        }

        panic!("an incident is still open after {MAX_COMMANDS} commands");
    }

    /// Runs a command line and returns the next one, or `None` once no incident is open.
    fn run_and_choose_next(&mut self, line: &str, random: &mut Random) -> Option<String> {
        let run = self.run_shell(line);
        if line.starts_with("leeward backups ") {
            // The user decides that the listed backups are no longer needed.
            self.simulation.empty_unused_storages();
            return Some(SHOW_STATUS.to_owned());
        }

        let has_merged = self.merge_proposals();
        if has_merged {
            return Some(SHOW_STATUS.to_owned());
        }

        let status = self
            .simulation
            .run_shell("leeward status --format json")
            .json();
        if status["incidents"].as_array().unwrap().is_empty() {
            return None;
        }

        let suggestions = suggested_commands(line, &run);
        if suggestions.is_empty() {
            return Some(SHOW_STATUS.to_owned());
        }
        Some(suggestions[random.below(suggestions.len())].clone())
    }
}

/// Returns the commands that the output of `line` suggests, with their placeholders filled in.
fn suggested_commands(line: &str, run: &Run) -> Vec<String> {
    let hint = run
        .stderr
        .lines()
        .find_map(|line| line.strip_prefix("hint: "));
    let next = run
        .stdout
        .split_once("Next:")
        .map_or("", |(_, next)| next)
        .lines()
        .map(str::trim);

    let lines = hint
        .into_iter()
        .chain(next.filter(|line| line.starts_with("leeward ")))
        // The simulation has no storage server on which a key could be revoked.
        .filter(|line| !line.starts_with("leeward key "));

    // A hint is either a whole command or flags to add to the previous one.
    let to_command = |text: &str| {
        if text.starts_with("leeward ") {
            text.to_owned()
        } else {
            format!(
                "leeward {}",
                apply_flag_hint(&parse_leeward_args(line).unwrap(), text)
                    .unwrap()
                    .join(" ")
            )
        }
    };

    lines
        .map(|text| {
            to_command(text)
                .replace("--context NAME", "--context here")
                .replace("TARGET", "minio-c")
                // The simulation has neither Secrets nor a storage server.
                .replace(" --read-secrets", "")
        })
        .collect()
}

fn check_recovery(seed: u64) {
    let state = StartState::from_seed(seed);
    println!("{state:?}");
    let mut user = SimulatedUser::new(state);

    user.close_all_incidents(&mut Random::new(seed));

    assert_eq!(user.build_and_check(), user.permanent_spec);
    assert_eq!(user.simulation.repo.git(&["ls-files", "*/recovery/*"]), "");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn suggestions_close_all_incidents_from_a_pairwise_sample_of_states() {
    for_each_seed(
        0..env_number("LEEWARD_LAWS_STATES").unwrap_or(PAIRWISE_STATES),
        check_recovery,
    );
}

#[test]
#[ignore = "group variants"]
fn suggestions_close_all_incidents_from_the_remaining_states() {
    for_each_seed(PAIRWISE_STATES..FIRST_REPAIR_STATE as u64, check_recovery);
}

#[test]
#[ignore = "group variants"]
fn suggestions_close_all_incidents_that_start_with_a_repair() {
    for_each_seed(FIRST_REPAIR_STATE as u64..ALL_STATES, check_recovery);
}

#[test]
fn the_seeds_cover_every_state() {
    let states: HashSet<StartState> = (0..ALL_STATES).map(StartState::from_seed).collect();

    assert_eq!(states.len(), (FIRST_RECOVERIES.len() + 1) * 3 * 2 * 2);
}
