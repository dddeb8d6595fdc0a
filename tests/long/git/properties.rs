//! Proposes repeatedly in random histories, in which people commit to the proposal branch, move the
//! base and merge.
//!
//! After each proposal the branch must have moved only forward and contain both the proposed files
//! and the manual edits. The work tree must be untouched, and a second run must change nothing.

use std::collections::BTreeMap;

use leeward_adapters::git::BranchUpdate;

use crate::support::git_adapter::fixture::{
    BRANCH, Changes, KUSTOMIZATION, OVERLAY, TestRepoExt as _, changes_for_kustomization,
    file_changes, propose, sample_repo,
};
use crate::support::random::{Random, first_seed};
use crate::support::repo::TestRepo;

const PROPOSALS_PER_HISTORY: usize = 7;

/// Something that a person does between two proposals.
#[derive(Clone, Copy)]
enum Event {
    AddFileToBase,
    EditKustomization,
    CommitToBranch,
    MergeBaseIntoBranch,
    MergeBranch,
    SquashBranch,
}

/// A repository and the contents that the test expects in it.
struct History {
    repo: TestRepo,
    /// The kustomization on the base, without the line that leeward adds.
    kustomization: String,
    /// The files that people committed to the proposal branch, by path.
    manual_files: BTreeMap<String, String>,
    step: u64,
}

impl History {
    fn pick_event(&self, random: &mut Random) -> Event {
        let mut events = vec![Event::AddFileToBase, Event::EditKustomization];
        if self.repo.has_branch(BRANCH) && !self.repo.is_ancestor(BRANCH, "main") {
            // A commit to the branch is twice as likely as the other events.
            events.extend([Event::CommitToBranch; 2]);
            events.extend([
                Event::MergeBaseIntoBranch,
                Event::MergeBranch,
                Event::SquashBranch,
            ]);
        }

        random.pick(&events)
    }

    fn apply_random_event(&mut self, random: &mut Random) {
        self.step += 1;

        match self.pick_event(random) {
            Event::AddFileToBase => {
                self.repo
                    .write(&format!("base/{}.md", self.step), "from the base\n");
                self.repo.commit("base");
            }
            Event::EditKustomization => {
                self.kustomization = format!("# {}\nresources:\n  - cr.yaml\n", self.step);
                let base_has_proposal =
                    self.repo.show("main", KUSTOMIZATION).contains("components");
                let leeward_line = if base_has_proposal {
                    "components: [recovery/minio-a]\n"
                } else {
                    ""
                };
                self.repo.write(
                    KUSTOMIZATION,
                    &format!("{}{leeward_line}", self.kustomization),
                );
                self.repo.commit("kustomization");
            }
            Event::CommitToBranch => {
                let path = format!("notes/{}.md", random.below(3));
                let text = format!("step {}\n", self.step);
                self.repo.commit_on(BRANCH, &path, &text);
                self.manual_files.insert(path, text);
            }
            Event::MergeBaseIntoBranch => {
                self.repo.git(&["switch", "-q", BRANCH]);
                let merge = self.repo.try_git(&["merge", "-q", "--no-edit", "main"]);
                if !merge.status.success() {
                    self.repo.git(&["merge", "--abort"]);
                }
                self.repo.git(&["switch", "-q", "main"]);
            }
            Event::MergeBranch => self.merge(&["--no-ff", "--no-edit"]),
            Event::SquashBranch => {
                // A forge deletes the branch after a squash. If the squash had conflicts, the
                // branch's edits are gone with it.
                self.merge(&["--squash"]);
                self.repo.git(&["branch", "-q", "-D", BRANCH]);
                self.manual_files
                    .retain(|path, _| self.repo.path().join(path).exists());
            }
        }
    }

    /// Merges the proposal branch into the base, unless there are conflicts.
    fn merge(&self, options: &[&str]) {
        let args = [&["merge", "-q"], options, &[BRANCH]].concat();
        if self.repo.try_git(&args).status.success() {
            // Only a squash leaves something to commit. After a real merge, this fails harmlessly.
            self.repo.try_git(&["commit", "-q", "-m", "squashed"]);
        } else {
            self.repo.git(&["reset", "-q", "--hard", "HEAD"]);
        }
    }

    fn propose_and_check(&self, random: &mut Random) {
        let mut proposed = changes_for_kustomization(&self.kustomization);
        if random.one_in(2) {
            proposed.extend(file_changes(&[(
                OVERLAY,
                Some("kind: Incident\nstage: other\n"),
            )]));
        }

        if random.one_in(4) {
            proposed.extend(file_changes(&[(
                "clusters/prod/recovery/minio-a/extra.yaml",
                Some("a: 1\n"),
            )]));
        }

        let before = self.repo.work_tree_snapshot();
        let old_tip = self.repo.try_git(&["rev-parse", "--verify", "-q", BRANCH]);
        let (outcome, commit) = propose(&self.repo.open(), "main", &proposed).unwrap();
        assert_eq!(before, self.repo.work_tree_snapshot());

        if old_tip.status.success() {
            let old_tip = String::from_utf8(old_tip.stdout).unwrap();
            assert!(self.repo.is_ancestor(old_tip.trim(), BRANCH));
        }
        self.assert_contents(&commit.id, &proposed, &outcome);

        let (second_outcome, second_commit) =
            propose(&self.repo.open(), "main", &proposed).unwrap();
        assert_eq!(
            (second_outcome, &second_commit),
            (
                BranchUpdate::AlreadyProposed(second_commit.clone()),
                &commit
            )
        );
    }

    /// Asserts that commit `id` has the proposed files and the manual edits, and changes nothing
    /// else.
    fn assert_contents(&self, id: &str, proposed: &Changes, outcome: &BranchUpdate) {
        for (path, bytes) in proposed {
            let text = String::from_utf8(bytes.clone().unwrap()).unwrap();
            assert_eq!(
                self.repo.show(id, path.as_str()),
                text,
                "{path} {outcome:?}"
            );
        }

        for (path, text) in &self.manual_files {
            assert_eq!(self.repo.show(id, path), *text, "{path} {outcome:?}");
        }

        // A branch that was left unchanged may be behind `main`, and so differ in other files too.
        if !matches!(outcome, BranchUpdate::AlreadyProposed(_)) {
            for path in self
                .repo
                .git(&["diff", "--name-only", "--no-renames", "main", id])
                .lines()
            {
                let is_proposed = proposed.keys().any(|key| key.as_str() == path);
                assert!(
                    is_proposed || self.manual_files.contains_key(path),
                    "{path} {outcome:?}"
                );
            }
        }
    }
}

#[test]
fn proposals_keep_all_commits_in_random_histories() {
    for seed in first_seed()..first_seed() + 8 {
        let mut random = Random::new(seed);
        let kustomization = "resources:\n  - cr.yaml\n".to_owned();
        let mut history = History {
            repo: sample_repo(),
            kustomization,
            manual_files: BTreeMap::new(),
            step: 0,
        };

        for _ in 0..PROPOSALS_PER_HISTORY {
            let event_count = random.pick(&[1, 1, 1, 2, 2, 3, 5]);
            for _ in 0..event_count {
                history.apply_random_event(&mut random);
            }
            history.propose_and_check(&mut random);
        }

        history.repo.assert_fsck_passes();
    }
}
