//! Checks whether the forge would accept the branch and the pull request of a recovery, and when
//! its token expires.

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::forge::{Forge, PullRequestPermission};
use leeward_adapters::git::{PROBE_BRANCH, PushProbe, PushRejection, Remote, Repository};
use leeward_core::failure::Failure;
use leeward_core::readiness::{CheckKind, CheckResult, check_forge_token};
use leeward_core::suggestion::{Arguments, Flag, Hint};

use super::CheckRequest;
use super::request::TestWrites;
use crate::state::settings::Settings;
use crate::workflow::shared::forges;

const SIGNING_HINT: &str = "the jobs of `advance` and `check` need `commit.gpgsign`, and a \
    `user.signingkey` that git can use and that the forge lists as verified";

pub(super) fn check(
    repository: &Repository,
    request: &CheckRequest,
    now: Timestamp,
) -> Vec<CheckResult> {
    let (remote, forge) = match connect(repository, request) {
        Ok(connected) => connected,
        Err(error) => {
            let failure = to_failure(&error);
            // Drop a hint that suggests flags, because `check` has none that select a remote or a
            // forge.
            let hint = failure.hint.filter(|hint| !matches!(hint, Hint::Flags(_)));
            return vec![
                CheckKind::Forge
                    .not_checked(failure.message)
                    .optional_hint(hint),
            ];
        }
    };

    let permission = forge.pull_request_permission();
    let push = match &permission {
        Ok(PullRequestPermission::Denied(_)) | Err(_) => None,
        Ok(permission) => Some(check_push(&remote, request, permission, now)),
    };
    let mut results = vec![check_permission(&forge, permission)];
    results.extend(push);
    results.extend(
        forge
            .token_expiry()
            .map(|expiry| check_forge_token(expiry, now)),
    );
    results
}

fn check_permission(
    forge: &Forge,
    permission: Result<PullRequestPermission, Failure>,
) -> CheckResult {
    let check = CheckKind::Forge;
    match permission {
        Ok(PullRequestPermission::Granted) => check.ready(format!(
            "the token may open pull requests on `{}`",
            forge.project.path
        )),
        Ok(PullRequestPermission::PerJob) => check
            .not_checked("the token of a job or an app does not show which rights `advance` has"),
        Ok(PullRequestPermission::Unknown(reason)) => check.not_checked(reason),
        Ok(PullRequestPermission::Denied(failure)) => check
            .not_ready(
                "forge-denied",
                format!("no pull request can be opened: {}", failure.message),
            )
            .optional_hint(failure.hint),
        Err(failure) => check
            .cannot_tell(failure.message)
            .optional_hint(failure.hint),
    }
}

fn check_push(
    remote: &Remote<'_>,
    request: &CheckRequest,
    permission: &PullRequestPermission,
    now: Timestamp,
) -> CheckResult {
    let check = CheckKind::Forge;
    if request.writes != TestWrites::Everything {
        let flags = Arguments::new()
            .switch(Flag::WRITE_PROBE)
            .switch_if(Flag::READ_SECRETS, !request.reads_secrets);
        return check
            .not_checked("only a test push finds a branch rule that rejects `advance`")
            .hint(Hint::Flags(flags));
    }

    let base = remote.fetch_current_base(request.repository.base.as_deref());
    match base.and_then(|base| remote.probe_push(&base, now)) {
        Ok(probe) => judge_push(probe, permission),
        Err(error) => {
            let failure = to_failure(&error);
            check
                .not_checked(format!("no test commit was pushed: {}", failure.message))
                .optional_hint(failure.hint)
        }
    }
}

fn judge_push(probe: PushProbe, permission: &PullRequestPermission) -> CheckResult {
    let check = CheckKind::Forge;
    let rejected =
        |reason: &str| check.not_ready("push-rejected", format!("a test push failed: {reason}"));
    // In two cases, a failed login by git does not mean that `advance` would fail. If the token may
    // write, git has evidently used other credentials. If it is a CI job's token, the job of
    // `advance` has its own rights.
    let may_differ_from_advance = matches!(
        permission,
        PullRequestPermission::Granted | PullRequestPermission::PerJob
    );

    match probe {
        PushProbe::Accepted {
            is_branch_left: false,
        } => check.ready("the remote accepted a test commit"),
        PushProbe::Accepted {
            is_branch_left: true,
        } => check.ready(format!(
            "the remote accepted a test commit, but did not delete `{PROBE_BRANCH}`"
        )),
        PushProbe::NoIdentity => check
            .not_checked("no test commit was pushed: git does not know who commits")
            .hint("set `user.name` and `user.email` as in the job of `advance`"),
        PushProbe::AuthFailed(reason) if may_differ_from_advance => check
            .not_checked(format!("git may not push in this run: {reason}"))
            .hint("give git the credentials and the rights that it has in the job of `advance`"),
        PushProbe::AuthFailed(reason) => rejected(&reason).hint("let the token push branches"),
        PushProbe::NoCommit(error) => rejected(&to_failure(&error).message).hint(SIGNING_HINT),
        PushProbe::Rejected(PushRejection::Unsigned, reason) => {
            rejected(&reason).hint(SIGNING_HINT)
        }
        PushProbe::Rejected(_, reason) => rejected(&reason)
            .hint("let the jobs meet that rule, or exempt the branches `leeward/*/*` from it"),
        PushProbe::Inconclusive(reason) => check
            .cannot_tell(format!("the push to `{PROBE_BRANCH}` failed: {reason}"))
            .hint("run the check again"),
    }
}

fn connect<'a>(
    repository: &'a Repository,
    request: &CheckRequest,
) -> anyhow::Result<(Remote<'a>, Forge)> {
    let timeout = request.build.timeout;
    let remote = repository.open_remote(None, timeout)?;
    let settings = Settings::read(repository, request.repository.base.as_deref(), None);
    let project = forges::detect_project(&remote, settings.forge)?;
    Ok((remote, forges::connect(project, timeout)?))
}

#[cfg(test)]
mod tests {
    use leeward_core::readiness::Readiness;

    use super::*;

    #[test]
    fn a_denied_push_is_a_problem_unless_advance_may_have_other_rights() {
        for (permission, expected) in [
            (PullRequestPermission::PerJob, Readiness::NotChecked),
            (PullRequestPermission::Granted, Readiness::NotChecked),
            (PullRequestPermission::Unknown(""), Readiness::NotReady),
        ] {
            let denied = PushProbe::AuthFailed("403".into());
            assert_eq!(judge_push(denied, &permission).state, expected);

            let rejected = PushProbe::Rejected(PushRejection::Protected, "GH006".into());
            assert_eq!(judge_push(rejected, &permission).state, Readiness::NotReady);
        }
    }
}
