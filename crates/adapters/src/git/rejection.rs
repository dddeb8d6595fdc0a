//! Classifies the messages with which servers reject a push, in order to suggest a fix.
//!
//! A lost race is worth retrying and a rejection is not, so the two have to be told apart.

use leeward_core::suggestion::{Arguments, Flag, Hint, SuggestedCommand, placeholder};

use super::branch_name::is_proposal_branch;
use super::hints;

/// The reason why a server rejected a push.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PushRejection {
    /// The branch is protected.
    Protected,
    /// Commits must be signed.
    Unsigned,
    /// The author or the committer is not accepted.
    Author,
    /// The name of the branch is not accepted.
    BranchName,
    /// This user may not push here.
    Permission,
    /// A size limit or a quota is exceeded.
    Size,
    /// The server does not accept pushes from shallow clones.
    Shallow,
    /// The reason is not recognized. The user still sees the server's message.
    Other,
}

/// Phrases that indicate a concurrent update of the branch.
const RACE_PHRASES: &[&str] = &[
    "stale info",
    "fetch first",
    "non-fast-forward",
    "incorrect old value provided",
    "cannot lock ref",
    "failed to lock",
    "failed to update ref",
    "reference already exists",
    "updated since",
    "cannot update the ref",
    "unable to lock",
];
/// The phrases that forges use for each reason, in the format of [`classify`].
const REJECTION_PHRASES: [(PushRejection, &str); 9] = [
    (PushRejection::Shallow, "shallow update not allowed"),
    (
        PushRejection::Unsigned,
        "verified signature|must be signed|commits must have verified|unsigned commit|not signed|unverified commit",
    ),
    (
        PushRejection::Author,
        "gh007|author's email|committer's email|author email|committer email|committer is not",
    ),
    (PushRejection::Author, "is not a member of team"),
    (
        PushRejection::BranchName,
        "exists; cannot create|does not follow the pattern|branch name",
    ),
    (
        PushRejection::Protected,
        "gh006|tf402455|protected branch|is protected|protected_branch|branch restrictions",
    ),
    (
        PushRejection::Protected,
        "through pull requests|through a pull request|must use a pull request|changes must be made through",
    ),
    (
        PushRejection::Permission,
        "tf401027|genericcontribute|not allowed to push|permission denied|read-only|archived",
    ),
    (
        PushRejection::Size,
        "gh001|quota|size limit|file size|exceeds|exceeded|no space left",
    ),
];
/// Marks a permanent conflict between branch names, which Git reports together with a phrase for a
/// race.
const NAME_CONFLICT: &str = "exists; cannot create";

/// Returns whether a push was rejected only because of a concurrent update.
pub(super) fn is_race(reason: &str, messages: &[String]) -> bool {
    let reason = reason.to_lowercase();
    let has_name_conflict =
        reason.contains(NAME_CONFLICT) || messages.iter().any(|line| line.contains(NAME_CONFLICT));
    !has_name_conflict && RACE_PHRASES.iter().any(|phrase| reason.contains(phrase))
}

/// Returns the category of the first row with a phrase that occurs in `text`. Phrases are separated
/// by `|`.
pub(super) fn classify<T: Copy>(text: &str, rows: &[(T, &str)]) -> Option<T> {
    let occurs = |phrases: &str| phrases.split('|').any(|phrase| text.contains(phrase));
    rows.iter()
        .find(|(_, phrases)| occurs(phrases))
        .map(|(category, _)| *category)
}

impl PushRejection {
    pub(super) fn from_messages(reason: &str, messages: &[String]) -> Self {
        let text = format!("{reason}\n{}", messages.join("\n")).to_lowercase();
        classify(&text, &REJECTION_PHRASES).unwrap_or(Self::Other)
    }

    /// Returns a flag or a command that avoids the rejection, or `None` if it has to be fixed on
    /// the server.
    pub(super) fn hint(self, branch: &str) -> Option<Hint> {
        match self {
            // A direct push to a branch such as `main` failed, so suggest a pull request.
            Self::Protected if !is_proposal_branch(branch) => {
                Some(Arguments::new().switch(Flag::PUSH).switch(Flag::PR).into())
            }
            Self::Protected | Self::BranchName => Some(hints::choose_target_branch()),
            Self::Unsigned => Some(Hint::switch(Flag::SIGN)),
            Self::Author => Some(
                SuggestedCommand::git("config")
                    .operand("user.email")
                    .operand(placeholder("ADDRESS"))
                    .into(),
            ),
            Self::Shallow => Some(hints::fetch_full_history()),
            Self::Permission | Self::Size | Self::Other => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_the_rejections_of_each_forge() {
        for (message, expected) in [
            (
                "error: GH006: Protected branch update failed for refs/heads/main.",
                PushRejection::Protected,
            ),
            (
                "error: GH013: Repository rule violations found\nChanges must be made through a pull request.",
                PushRejection::Protected,
            ),
            (
                "GitLab: You are not allowed to push code to protected branches on this project.",
                PushRejection::Protected,
            ),
            (
                "Gitea: Not allowed to push to protected branch main",
                PushRejection::Protected,
            ),
            (
                "error: branch is protected from push",
                PushRejection::Protected,
            ),
            (
                "Branch refs/heads/main can only be modified through pull requests.",
                PushRejection::Protected,
            ),
            (
                "TF402455: Pushes to this branch are not permitted; you must use a pull request",
                PushRejection::Protected,
            ),
            (
                "TF401027: You need the Git 'GenericContribute' permission",
                PushRejection::Permission,
            ),
            (
                "GitLab: You are not allowed to push code to this project.",
                PushRejection::Permission,
            ),
            (
                "Commits must have verified signatures.",
                PushRejection::Unsigned,
            ),
            (
                "error: branch leeward/a/protect is protected from unverified commit 1a2b",
                PushRejection::Unsigned,
            ),
            (
                "GitLab: Commit must be signed with a GPG key",
                PushRejection::Unsigned,
            ),
            (
                "error: GH007: Your push would publish a private email address.",
                PushRejection::Author,
            ),
            (
                "GitLab: Committer's email 'a@b' does not follow the pattern '@c$'",
                PushRejection::Author,
            ),
            (
                "GitLab: Branch name 'leeward/a/b' does not follow the pattern '^x'",
                PushRejection::BranchName,
            ),
            ("error: GH001: Large files detected.", PushRejection::Size),
            ("remote: Gitea: quota exceeded", PushRejection::Size),
            ("the moon is in the wrong house", PushRejection::Other),
        ] {
            assert_eq!(
                PushRejection::from_messages("pre-receive hook declined", &[message.to_owned()]),
                expected,
                "{message}"
            );
        }

        assert_eq!(
            PushRejection::from_messages("shallow update not allowed", &[]),
            PushRejection::Shallow
        );
    }

    #[test]
    fn distinguishes_races_from_rejections() {
        for race in [
            "stale info",
            "fetch first",
            "incorrect old value provided",
            "Cannot lock ref 'refs/heads/x': is at 1",
        ] {
            assert!(is_race(race, &[]), "{race}");
            let messages =
                ["error: 'refs/heads/x' exists; cannot create 'refs/heads/x/y'".to_owned()];
            assert!(!is_race(race, &messages), "{race}");
        }

        for refusal in [
            "pre-receive hook declined",
            "protected branch hook declined",
            "shallow update not allowed",
        ] {
            assert!(!is_race(refusal, &[]), "{refusal}");
        }
    }
}
