//! What must hold after each run, and at the end of an incident.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::fixture::Fixture;
use super::start::Start;
use super::{Case, conflict};
use crate::advance::refused_key::encrypted_keys;
use crate::support::advance::world::{Advance, World};
use crate::support::s3::url_contains;

/// Runs `advance`, and asserts that a second run in a full clone changes nothing.
pub(super) fn advance_twice(world: &mut World) -> Advance {
    let report = world.advance();
    let contents = world.contents();
    world.has_shallow_clones = false;
    let second = world.advance();
    assert_eq!(world.contents(), contents, "{:#}\n{:#}", report.0, second.0);
    assert_nothing_is_duplicated(world);
    report
}

fn assert_nothing_is_duplicated(world: &World) {
    let mut branches: Vec<String> = (world.open_pulls().into_iter())
        .map(|pull| pull.head)
        .collect();
    let count = branches.len();
    branches.sort();
    branches.dedup();
    assert_eq!(branches.len(), count, "{:#?}", world.pulls());

    for site in &world.sites {
        let tests = site.test_backups();
        let running = tests
            .iter()
            .filter(|backup| matches!(backup["status"]["state"].as_str(), None | Some("Running")));
        assert!(running.count() <= 1, "{tests:#?}");
    }
}

/// After days without a backup, no cluster may look healthy, and the run may not merely wait.
pub(super) fn assert_silence_is_noticed(report: &Advance) {
    let is_waiting = |reason: &&str| *reason == "original-storage";
    assert!(!report.reasons().iter().all(is_waiting), "{:#}", report.0);
    assert!(!report.reasons().contains(&"no-failure"), "{:#}", report.0);
}

impl Case {
    pub(super) fn assert_incident_is_over(&self) {
        let world = self.fixture.world();
        assert!(self.route.is_empty(), "never reached {:?}", self.route);
        assert_eq!(world.person.git(&["ls-files", "*/recovery/*"]), "");
        for site in &world.sites {
            assert_eq!(site.backup_spec()["pitr"]["enabled"], self.has_pitr);
        }
        for pull in world.pulls() {
            assert!(!pull.body.contains("is not empty"), "{}", pull.body);
        }

        if self.start.restores_files() {
            let ignored = format!("--ignore-matching-lines=^{}", conflict::COMMENT);
            let diff = ["diff", &ignored, &self.first_commit, "main"];
            assert_eq!(world.person.git(&diff), "");
        }
        if self.start.has_refused_key() {
            assert!(world.sites.iter().all(|site| !site.has_first_key()));
        }
        if self.start == Start::KeyThatAdvanceReplaces {
            assert!(self.has_seen_revocation);
            assert_keys_are_hidden(world);
        } else if let Fixture::Stored(stored) = &self.fixture {
            assert_eq!(
                stored.old.s3.count_requests(url_contains("/minio/admin/")),
                0
            );
        }
    }
}

/// Asserts that no commit and no pull request shows the key of any run.
fn assert_keys_are_hidden(world: &World) {
    let visible = world.hosted.origin.git(&["log", "-p", "--all"]) + &world.contents();
    let keys = encrypted_keys(world);
    assert!(!keys.is_empty());
    for part in keys.into_iter().flatten() {
        assert!(!visible.contains(&part) && !visible.contains(&STANDARD.encode(&part)));
    }
}
