//! Tests a key in every folder that it needs, and repairs the policy of a key that leeward made.

use super::Run;
use super::archives::{Folder, Purpose};
use crate::failure::outside;
use crate::s3::{Keys, Place, Proof, list, policy, prove};

/// The error code for a bucket that does not exist.
pub(super) const MISSING_BUCKET: &str = "NoSuchBucket";

/// The result of testing a key in one folder.
pub(super) struct Trial {
    pub(super) folder: Folder,
    pub(super) proof: Proof,
}

impl Trial {
    pub(super) fn has_code(&self, code: &str) -> bool {
        self.proof.calls.iter().any(|call| call.code() == Some(code))
    }

    fn is_refused(&self) -> bool {
        self.proof.calls.iter().any(|call| call.code().is_some())
    }

    /// Returns whether nothing but `HeadBucket` is refused. An older MinIO needs a wider policy for that call.
    fn lacks_only_head(&self) -> bool {
        self.is_refused() && self.proof.calls.iter().all(|call| call.code().is_none() || call.operation == "HeadBucket")
    }
}

impl Run<'_> {
    /// Returns the folders of the storages, then all others.
    pub(super) fn list_folders(&self) -> Vec<Folder> {
        let storages =
            self.subject.places.iter().map(|place| Folder { place: place.clone(), purpose: Purpose::Storage });
        storages.chain(self.archives.folders.values().cloned()).collect()
    }

    /// Tests a key. A missing bucket matters only if a storage writes to it.
    pub(super) fn test_key(&self, keys: &Keys) -> anyhow::Result<Vec<Trial>> {
        let mut trials = self.test_folders(self.list_folders(), keys)?;
        trials.retain(|trial| trial.folder.purpose == Purpose::Storage || !trial.has_code(MISSING_BUCKET));
        Ok(trials)
    }

    /// Gives a key that leeward made the rights that it lacks, and updates `trials`. Returns notes for the user.
    pub(super) fn repair_policy(&self, keys: &Keys, trials: &mut Vec<Trial>) -> anyhow::Result<Vec<String>> {
        let storages = || trials.iter().filter(|trial| trial.folder.purpose == Purpose::Storage);
        let mut notes = Vec::new();

        // No backup can use such a key yet, so replacing its policy takes nothing away.
        let is_unusable = storages().any(Trial::lacks_only_head)
            && storages().all(|trial| trial.lacks_only_head() || !trial.is_refused());
        if is_unusable {
            let wider = policy(&list_places(&self.list_folders()), true);
            match self.admin().and_then(|admin| admin.allow(keys, &wider)) {
                Ok(()) => *trials = self.test_key(keys)?,
                Err(error) => notes.push(format!("the policy of the key could not be changed: {}", error.fact)),
            }
            return Ok(notes);
        }

        // A key that fails on the storages may be meant for something else.
        if !storages().flat_map(|trial| &trial.proof.calls).all(|call| call.answer == Ok(Ok(()))) {
            return Ok(notes);
        }

        for is_old_server in [false, true] {
            let needs_rights = |trial: &&Trial| trial.is_refused() && trial.lacks_only_head() == is_old_server;
            let missing: Vec<Place> =
                trials.iter().filter(needs_rights).map(|trial| trial.folder.place.clone()).collect();
            if missing.is_empty() {
                continue;
            }

            if let Err(error) =
                self.admin().and_then(|admin| admin.extend_policy(keys, &policy(&missing, is_old_server)))
            {
                notes.push(format!("the policy of the key could not be changed: {}", error.fact));
                break;
            }
            let paths: Vec<String> = missing.iter().map(Place::path).collect();
            notes.push(format!("added `{}` to the policy of the key", paths.join("`, `")));
            *trials = self.test_key(keys)?;
        }

        notes.dedup();
        Ok(notes)
    }

    /// Removes the refused folders that need not fail the test, and returns warnings about them.
    pub(super) fn excuse_unused(&self, trials: &mut Vec<Trial>) -> Vec<String> {
        let mut warnings = Vec::new();
        trials.retain(|trial| {
            if trial.folder.purpose != Purpose::Copies || !trial.is_refused() || trial.proof.left.is_some() {
                return true;
            }

            // `--revoke` ends the key that can read the copies, so it has to be sure that there are none.
            let is_needed = self.has_objects(&trial.folder).unwrap_or(self.args.revoke);
            if !is_needed {
                warnings.push(format!(
                    "the key does not work in {}, where copies of backups go",
                    trial.folder.place.path()
                ));
            }
            is_needed
        });
        warnings
    }

    /// Returns whether a folder holds objects, if the admin credentials can tell.
    fn has_objects(&self, folder: &Folder) -> Option<bool> {
        let admin = self.admin.as_ref()?;
        if let Ok(objects) = list(&folder.place, admin, &format!("{}/", folder.place.prefix), self.clock()) {
            return Some(!objects.is_empty());
        }

        let trial = self.test_folders(vec![folder.clone()], admin).ok()?.pop()?;
        trial.has_code(MISSING_BUCKET).then_some(false)
    }

    fn test_folders(&self, folders: Vec<Folder>, keys: &Keys) -> anyhow::Result<Vec<Trial>> {
        let random = getrandom::u64().map_err(|error| outside(format!("no random bytes: {error}")))?;
        let proofs = prove(&list_places(&folders), keys, &format!("leeward-probe-{random:016x}"), self.clock())?;
        Ok(folders.into_iter().zip(proofs).map(|(folder, proof)| Trial { folder, proof }).collect())
    }
}

pub(super) fn list_places(folders: &[Folder]) -> Vec<Place> {
    folders.iter().map(|folder| folder.place.clone()).collect()
}
