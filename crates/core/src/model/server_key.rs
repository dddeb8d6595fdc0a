//! An access key as a MinIO server lists it, and the description that leeward gives it there.

use jiff::Timestamp;

const OLD_KEYS_WORD: &str = "replaces";

/// Where and when leeward created a key that it stored only in the encrypted Secrets of a pull
/// request, and not in a credentials file. The key's description on the server starts with this.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyOrigin {
    /// Identifies the repository, the base branch and the endpoint.
    pub digest: String,
    pub created_at: Timestamp,
}

impl KeyOrigin {
    /// Returns the description of a key that replaces the access keys `old_keys`.
    pub fn describe(&self, old_keys: &[&str]) -> String {
        let time = self.created_at.as_second();
        let mut description = format!("rotation {} {time}", self.digest);
        if !old_keys.is_empty() {
            description = format!("{description} {OLD_KEYS_WORD} {}", old_keys.join(" "));
        }
        description
    }

    /// Returns the origin and the old access keys. The descriptions of 0.2.0 have only the keys.
    pub fn parse(description: &str) -> (Option<Self>, Vec<&str>) {
        let words: Vec<&str> = description.split_whitespace().collect();
        let (origin, rest) = match words.as_slice() {
            ["rotation", digest, time, rest @ ..] => {
                let seconds = time.parse().ok();
                let created_at = seconds.and_then(|seconds| Timestamp::from_second(seconds).ok());
                let origin = created_at.map(|created_at| Self {
                    digest: (*digest).to_owned(),
                    created_at,
                });
                (origin, rest)
            }
            all => (None, all),
        };
        let old_keys = rest.strip_prefix(&[OLD_KEYS_WORD]).unwrap_or_default();
        (origin, old_keys.to_vec())
    }
}

/// One of the keys that a MinIO user owns.
#[derive(Debug, Clone)]
pub struct ServerKey {
    pub fingerprint: String,
    /// Whether it is neither disabled nor expired.
    pub is_active: bool,
    /// `None` unless leeward created the key without a credentials file.
    pub origin: Option<KeyOrigin>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_keeps_the_origin_and_the_old_keys() {
        let origin = KeyOrigin {
            digest: "ours".to_owned(),
            created_at: "2026-11-22T10:00:00Z".parse().unwrap(),
        };
        for old_keys in [vec![], vec!["a"], vec!["rotation", "replaces"]] {
            let description = origin.describe(&old_keys);
            assert_eq!(
                KeyOrigin::parse(&description),
                (Some(origin.clone()), old_keys)
            );
        }
    }

    #[test]
    fn other_descriptions_have_no_origin() {
        assert_eq!(KeyOrigin::parse("replaces a b"), (None, vec!["a", "b"]));
        for description in ["", "for the backups", "rotation ours", "rotation ours soon"] {
            assert_eq!(KeyOrigin::parse(description), (None, vec![]));
        }
    }
}
