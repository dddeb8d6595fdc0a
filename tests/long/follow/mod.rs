//! A user who only follows the printed commands reaches a protected cluster, or a task that leeward has
//! named in words.
//!
//! Each test runs a third of its situations. `LEEWARD_FOLLOW=all` runs all of them, and
//! `LEEWARD_FOLLOW_PATH` names a folder with another `leeward` to judge.

mod obstacles;
mod output;
mod situation;

use situation::{Night, Recovery, Setup};

use crate::support::follower::{Ending, Journey, Surroundings as _};
use crate::support::repo::env_var;
use crate::support::two_sites::MANIFEST;

/// The faults of several journeys, so that one run reports all of them.
#[derive(Default)]
struct Faults {
    journey_count: usize,
    reports: Vec<String>,
}

impl Faults {
    fn follow(&mut self, night: &mut Night, first: &str, accepted: &[Ending]) {
        let first = first.split_whitespace().collect::<Vec<_>>().join(" ");
        if first.contains("--context ") {
            night.remove_current_context();
        }

        let mut journey = Journey::default();
        let fault = match journey.follow(night, &first) {
            Ok(ending) if accepted.contains(&ending) => None,
            Ok(ending) => Some(format!(
                "the advice ends with {ending:?} before the cluster is protected"
            )),
            Err(fault) => Some(fault),
        };

        self.journey_count += 1;
        let report = |fault| format!("FAULT after `{first}`: {fault}\n{}", journey.transcript);
        self.reports.extend(fault.map(report));
    }

    #[track_caller]
    fn assert_none(&self) {
        assert!(self.journey_count > 0);
        assert!(
            self.reports.is_empty(),
            "{} of {} journeys have a fault:\n\n{}",
            self.reports.len(),
            self.journey_count,
            self.reports.join("\n")
        );
    }
}

/// Returns whether the situation with this number is part of the run.
fn is_selected(number: usize) -> bool {
    number.is_multiple_of(3) || env_var("LEEWARD_FOLLOW").is_some_and(|value| value == "all")
}

/// Follows the command that `first` returns, in each set-up and for each recovery. `offset` varies the
/// selection between tests.
fn assert_each_night_ends_protected(offset: usize, first: impl Fn(&mut Night, Setup) -> String) {
    let mut faults = Faults::default();
    for (row, setup) in Setup::ALL.into_iter().enumerate() {
        for (column, recovery) in Recovery::ALL.into_iter().enumerate() {
            if is_selected(offset + row + column) {
                let mut night = Night::start(setup, recovery);
                let first = first(&mut night, setup);
                faults.follow(&mut night, &first, &[Ending::Done]);
            }
        }
    }
    faults.assert_none();
}

fn propose(night: &Night, setup: Setup) -> String {
    format!(
        "leeward propose {} {}",
        night.recovery_flags(),
        setup.site_flags()
    )
}

fn forge_flag(setup: Setup) -> &'static str {
    match setup {
        Setup::Configured => "",
        _ => "--forge gitea",
    }
}

/// Opens and merges the first pull request, without a fetch in the user's clone.
fn merge_first_stage(night: &mut Night, setup: Setup) {
    let line = format!("{} --pr {}", propose(night, setup), forge_flag(setup));
    night.run_in_shell(&line).success();
    night.merge_and_wait();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_pull_request() {
    assert_each_night_ends_protected(0, |night, setup| {
        format!("{} --pr {}", propose(night, setup), forge_flag(setup))
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_plan() {
    assert_each_night_ends_protected(1, |night, setup| {
        propose(night, setup).replace("leeward propose", "leeward plan")
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_local_commit() {
    assert_each_night_ends_protected(2, |night, setup| propose(night, setup));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_the_preview_of_a_pull_request() {
    assert_each_night_ends_protected(0, |night, setup| {
        let line = format!(
            "{} --incident night --pr {}",
            propose(night, setup),
            forge_flag(setup)
        );
        night.run_in_shell(&line).success();
        format!(
            "leeward preview --head leeward/night/protect {}",
            setup.site_flags()
        )
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_the_status_after_a_merge() {
    assert_each_night_ends_protected(1, |night, setup| {
        merge_first_stage(night, setup);
        format!("leeward status {}", setup.site_flags())
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_verification() {
    assert_each_night_ends_protected(2, |night, setup| {
        merge_first_stage(night, setup);
        format!("leeward verify {}", setup.site_flags())
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_an_outage_without_a_plan() {
    let mut faults = Faults::default();
    for (row, setup) in Setup::ALL.into_iter().enumerate() {
        for (column, command) in ["diagnose", "advance", "advance --wait"].iter().enumerate() {
            // This is the run of a scheduled job. It prints no next run, because the scheduler starts that.
            let is_job = setup == Setup::Configured && *command == "advance";
            if is_selected(row + column) && !is_job {
                let mut night = Night::start(setup, Recovery::SecondStorage);
                let first = format!("leeward {command} {}", setup.site_flags());
                faults.follow(&mut night, &first, &[Ending::Done]);
            }
        }
    }
    faults.assert_none();
}

/// Command lines with one mistake each, and whether the first stage is merged before.
const MISTAKES: [(&str, bool); 27] = [
    ("propose --storage old --size 10Gi --context eu --pr", false),
    (
        "propose --storage old --size 10Gi --context eu --forge gitea",
        false,
    ),
    ("propose --storage olt --size 10Gi --context eu", false),
    ("propose --storage old --context eu", false),
    ("propose --storage old --action buffer --context eu", false),
    ("propose --storage old --bucket dr --context eu", false),
    (
        "propose --storage old --size 10Gi --path-style true --context eu",
        false,
    ),
    (
        "propose --storage old --size 10Gi --cluster shop/bd --context eu",
        false,
    ),
    (
        "plan --storage old --action rotate --size 10Gi --context eu",
        false,
    ),
    ("plan --stage failback --context eu", false),
    ("propose --stage resume --context eu", true),
    (
        "propose --stage resume --confirmed-backup checked --cluster eu:db --to other",
        true,
    ),
    ("propose --stage failback --context eu", true),
    ("propose --stage cleanup --context eu", true),
    ("diagnose --context ue", false),
    ("diagnose --context eu --storage olt", false),
    ("advance --context ue --forge gitea", true),
    ("verify --context eu --incident nigth", true),
    ("verify --context eu --test-storage old", true),
    ("status --context ue", true),
    ("status --incident nigth --context eu", true),
    ("preview --context eu --head leeward/nigth/protect", false),
    ("withdraw old-1122 --forge gitea", true),
    ("backups --context ue", false),
    ("check --context ue", false),
    (
        "key --storage old --credentials ../key.env --revoke --context eu",
        false,
    ),
    ("build ue", false),
];

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_refusal() {
    let mut faults = Faults::default();
    for (row, (line, is_merged)) in MISTAKES.into_iter().enumerate() {
        for (column, setup) in [Setup::OneSite, Setup::Configured].into_iter().enumerate() {
            if !is_selected(row + column) {
                continue;
            }

            let mut night = Night::start(setup, Recovery::SecondStorage);
            if is_merged {
                merge_first_stage(&mut night, setup);
                night.run_in_shell("git fetch --quiet").success();
            }
            let endings = [Ending::Done, Ending::Task, Ending::NothingNext];
            faults.follow(&mut night, &format!("leeward {line}"), &endings);
        }
    }
    faults.assert_none();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_branch_that_is_not_the_default() {
    let mut night = Night::start(Setup::TenantBranch, Recovery::Buffer);
    let mut faults = Faults::default();
    let first = "leeward propose --storage old --size 10Gi --context eu";
    faults.follow(&mut night, first, &[Ending::Done]);
    faults.assert_none();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_rotation_with_the_size_of_a_buffer() {
    let mut night = Night::start(Setup::OneSite, Recovery::NewKey);
    let mut faults = Faults::default();
    let first = propose(&night, Setup::OneSite) + " --size 10Gi";
    faults.follow(&mut night, &first, &[Ending::Done]);
    faults.assert_none();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn from_a_schedule_that_was_added_during_the_incident() {
    let mut night = Night::start(Setup::Configured, Recovery::SecondStorage);
    night.world.fail_over();

    let world = &mut night.world;
    let storage = format!(
        "    storages:\n      noon:\n        type: s3\n        s3: {{endpointUrl: '{}', bucket: pxc/noon, region: us-east-1, credentialsSecret: keys}}\n",
        world.old.url()
    );
    world.person.replace(MANIFEST, "    storages:\n", &storage);
    world.person.append(
        MANIFEST,
        "    - {name: noon, schedule: 0 12 * * *, keep: 3, storageName: noon}\n",
    );
    world.person.commit("Add a schedule");
    world.push();
    world.apply();
    for site in &world.sites {
        site.schedule_labelled_backup(1, world.now);
    }
    world.run_backups();

    let mut faults = Faults::default();
    faults.follow(&mut night, "leeward advance", &[Ending::Done]);
    faults.assert_none();
}
