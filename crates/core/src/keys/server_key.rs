//! Decides whether a key on a MinIO server is left over, and whether a proposed key still works.
//!
//! Keys are identified by their [`fingerprint`], so no access key is needed to decide.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use crate::model::new_key::fingerprint;
use crate::model::server_key::{KeyOrigin, ServerKey};

/// A younger key is never deleted. After this time, the run that created the key is assumed to have
/// pushed it to Git, or to have ended.
const MIN_UNUSED_AGE: SignedDuration = SignedDuration::from_hours(1);

/// Returns the digest that marks the keys which leeward creates on `endpoint` for one repository
/// and base branch. None of the arguments is secret.
///
/// Keys that were created for another repository or branch have a different digest, even if they
/// belong to the same MinIO user. So `list_removable` never returns them.
pub fn rotation_digest(repository: &str, base_branch: &str, endpoint: &str) -> String {
    fingerprint([repository, base_branch, endpoint].join("\n").as_bytes())
}

/// Returns the candidates for deletion, as a map from fingerprint to creation time: the active keys
/// that were created with this `digest` and are old enough. The caller still has to check that
/// nothing uses them.
///
/// A disabled key stays, so that its revocation can be undone.
pub fn list_removable(
    keys: &[ServerKey],
    digest: &str,
    now: Timestamp,
) -> BTreeMap<String, Timestamp> {
    let is_own_and_old = |origin: &&KeyOrigin| {
        origin.digest == digest && now.duration_since(origin.created_at) >= MIN_UNUSED_AGE
    };
    keys.iter()
        .filter(|key| key.is_active)
        .filter_map(|key| {
            let origin = key.origin.as_ref().filter(is_own_and_old)?;
            Some((key.fingerprint.clone(), origin.created_at))
        })
        .collect()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProposedKeyState {
    Active,
    /// The key is deleted, disabled or expired.
    Gone,
    /// The key may belong to another user, whose keys were not listed.
    Unknown,
}

impl ProposedKeyState {
    /// `keys` are those of one user. `is_creator` says whether that user has created the key.
    pub fn new(keys: &[ServerKey], fingerprint: &str, is_creator: bool) -> Self {
        match keys.iter().find(|key| key.fingerprint == fingerprint) {
            Some(key) if key.is_active => Self::Active,
            None if !is_creator => Self::Unknown,
            Some(_) | None => Self::Gone,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn origin(digest: &str, time: &str) -> KeyOrigin {
        KeyOrigin {
            digest: digest.to_owned(),
            created_at: format!("2026-11-22T{time}:00Z").parse().unwrap(),
        }
    }

    fn key(fingerprint: &str, is_active: bool, origin: Option<KeyOrigin>) -> ServerKey {
        ServerKey {
            fingerprint: fingerprint.to_owned(),
            is_active,
            origin,
        }
    }

    #[test]
    fn each_repository_branch_and_endpoint_has_its_own_digest() {
        let digests = BTreeSet::from([
            rotation_digest("git/shop", "main", "minio:9000"),
            rotation_digest("git/fork", "main", "minio:9000"),
            rotation_digest("git/shop", "staging", "minio:9000"),
            rotation_digest("git/shop", "main", "alias:9000"),
        ]);
        assert_eq!(digests.len(), 4);
    }

    #[test]
    fn only_old_active_keys_of_the_same_rotations_are_removable() {
        let keys = [
            key("old", true, Some(origin("ours", "09:00"))),
            key("young", true, Some(origin("ours", "09:01"))),
            key("future", true, Some(origin("ours", "12:00"))),
            key("disabled", false, Some(origin("ours", "09:00"))),
            key("foreign", true, Some(origin("theirs", "09:00"))),
            key("manual", true, None),
        ];
        let now = origin("", "10:00").created_at;

        let removable = list_removable(&keys, "ours", now);
        assert_eq!(removable.keys().collect::<Vec<_>>(), ["old"]);
    }

    #[test]
    fn only_its_creator_can_tell_that_a_key_was_deleted() {
        use ProposedKeyState::{Active, Gone, Unknown};
        let keys = [key("active", true, None), key("disabled", false, None)];
        let states = |is_creator| {
            ["active", "disabled", "unlisted"]
                .map(|fingerprint| ProposedKeyState::new(&keys, fingerprint, is_creator))
        };

        assert_eq!(states(true), [Active, Gone, Gone]);
        assert_eq!(states(false), [Active, Gone, Unknown]);
    }
}
