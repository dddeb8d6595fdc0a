//! Answers whether the forge would accept the pull request of a failover.

use super::CheckRequest;
use crate::errors::to_failure;
use crate::forge::{Forge, PullRequestPermission};
use crate::git::Repository;
use crate::readiness::{CheckKind, CheckResult};
use crate::state::settings::Settings;
use crate::suggestion::Hint;
use crate::workflow::shared::forges;

pub(super) fn check(repository: &Repository, request: &CheckRequest) -> CheckResult {
    let check = CheckKind::Forge;
    let forge = match connect(repository, request) {
        Ok(forge) => forge,
        Err(error) => {
            let failure = to_failure(&error);
            // The flags that select a remote or a forge belong to other commands.
            let hint = failure.hint.filter(|hint| !matches!(hint, Hint::Flags(_)));
            return check.not_checked(failure.message).optional_hint(hint);
        }
    };

    match forge.pull_request_permission() {
        Ok(PullRequestPermission::Granted) => check.ready(format!(
            "the token may open pull requests on `{}`",
            forge.project.path
        )),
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

fn connect(repository: &Repository, request: &CheckRequest) -> anyhow::Result<Forge> {
    let timeout = request.build.timeout;
    let remote = repository.open_remote(None, timeout)?;
    let settings = Settings::read(repository, request.repository.base.as_deref(), None);
    let project = forges::detect_project(&remote, settings.forge)?;
    Ok(forges::connect(project, timeout)?)
}
