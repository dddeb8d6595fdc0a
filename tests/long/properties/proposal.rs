//! Checks that leeward leaves the user's files and refs alone.
//!
//! A proposal may only insert lines into a kustomization, and removing them must restore the file
//! byte for byte. Those lines activate an overlay: a folder `recovery/INCIDENT` in the deployed
//! folder, the root.

use std::collections::BTreeMap;
use std::path::PathBuf;

use leeward_core::render::yaml_edit::remove_item;

use crate::support::repo::TestRepo;

/// A commit that `leeward propose` created.
pub(crate) struct ProposedCommit<'a> {
    pub(crate) repo: &'a TestRepo,
    /// The commit before the incident.
    pub(crate) base: &'a str,
    pub(crate) tip: &'a str,
    pub(crate) incident: &'a str,
}

/// The kind of kustomization entry that makes an overlay take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ActivatedBy {
    Component,
    Patch,
}

impl ProposedCommit<'_> {
    pub(crate) fn changed_paths(&self) -> Vec<String> {
        let paths = self
            .repo
            .git(&["diff", "--name-only", "--no-renames", self.base, self.tip]);
        paths.lines().map(str::to_owned).collect()
    }

    /// Checks that the edit of a root's kustomization is reversible. Returns how each overlay was
    /// activated.
    pub(crate) fn check_edit(&self, root: &str, kustomization: &str) -> Vec<ActivatedBy> {
        let before = self.read_file(self.base, kustomization);
        let after = self.read_file(self.tip, kustomization);
        assert!(
            is_subsequence(&before, &after),
            "{kustomization}: bytes of the user are gone"
        );

        let folder = if root.is_empty() {
            "recovery/".to_owned()
        } else {
            format!("{root}/recovery/")
        };
        let files = self
            .repo
            .git(&["ls-tree", "-r", "--name-only", self.tip, "--", &folder]);
        // Each overlay has an `incident.yaml`. Find those of this incident, relative to the root.
        let overlays = files
            .lines()
            .filter_map(|path| path.strip_suffix("/incident.yaml"));
        let overlays = overlays.filter(|folder| {
            folder.contains(&format!("/recovery/{}", self.incident))
                || folder.starts_with(&format!("recovery/{}", self.incident))
        });
        let overlay_paths: Vec<&str> = overlays
            .map(|folder| folder.strip_prefix(root).unwrap().trim_start_matches('/'))
            .collect();

        assert!(
            !overlay_paths.is_empty(),
            "no overlay in `{root}`:\n{files}"
        );

        // The order of removal must not matter.
        let (removed_forwards, _) = remove_overlays(&after, overlay_paths.iter());
        let (removed_backwards, activations) = remove_overlays(&after, overlay_paths.iter().rev());
        for restored in [removed_forwards, removed_backwards] {
            assert_eq!(
                String::from_utf8_lossy(&restored),
                String::from_utf8_lossy(&before),
                "{kustomization} was not restored"
            );
            // The comparison above gives a readable failure, but only this one is exact.
            assert!(restored == before);
        }

        activations
    }

    /// Reads a file of a revision without changing its line endings.
    fn read_file(&self, revision: &str, path: &str) -> Vec<u8> {
        let object = format!("{revision}:{path}");
        self.repo.try_git(&["cat-file", "blob", &object]).stdout
    }
}

/// Removes the entries of overlays from a kustomization. Returns the remaining file and the kind of
/// each entry.
fn remove_overlays<'a>(
    file: &[u8],
    overlay_paths: impl Iterator<Item = &'a &'a str>,
) -> (Vec<u8>, Vec<ActivatedBy>) {
    let mut file = file.to_vec();
    let mut activations = Vec::new();
    for overlay_path in overlay_paths {
        // A component entry names the overlay's folder, and a patch entry names a file in it.
        let (restored, activation) = match remove_item(&file, overlay_path).unwrap() {
            Some(restored) => (restored, ActivatedBy::Component),
            None => (
                remove_item(&file, &format!("{overlay_path}/backup-patch.yaml"))
                    .unwrap()
                    .unwrap(),
                ActivatedBy::Patch,
            ),
        };

        file = restored;
        activations.push(activation);
    }

    (file, activations)
}

/// Returns whether `long` can be made from `short` by inserting bytes.
fn is_subsequence(short: &[u8], long: &[u8]) -> bool {
    let mut rest = long.iter();
    short.iter().all(|byte| rest.any(|other| other == byte))
}

/// Returns every file that leeward must not change: all except Git objects, its own branches and
/// their reflogs.
pub(crate) fn snapshot_user_state(repo: &TestRepo) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = repo.snapshot();
    let git = repo.path().join(".git");
    let leeward_refs = [
        git.join("refs/heads/leeward"),
        git.join("logs/refs/heads/leeward"),
    ];
    files.retain(|path, _| !leeward_refs.iter().any(|folder| path.starts_with(folder)));
    files
}

/// Returns the name and commit id of each branch under `leeward/`.
pub(crate) fn leeward_branches(repo: &TestRepo) -> Vec<(String, String)> {
    let text = repo.git(&[
        "for-each-ref",
        "--format=%(refname:short) %(objectname)",
        "refs/heads/leeward",
    ]);
    text.lines()
        .filter_map(|line| line.split_once(' '))
        .map(|(name, id)| (name.to_owned(), id.to_owned()))
        .collect()
}
