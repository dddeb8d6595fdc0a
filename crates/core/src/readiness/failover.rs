//! Judges a rehearsal: the recovery that leeward would propose if one storage server failed now.

use super::{CheckKind, CheckResult, unchecked_target};
use crate::failure::{Failure, FailureKind};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::config::Config;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Stage;
use crate::model::location_template::without_variable_folders;
use crate::plan::{ClusterPlan, LiveController};
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

/// With these warnings a plan can be merged, but its backups would fail.
const SECRET_PROBLEMS: [&str; 2] = [ids::SECRET_MISSING, ids::SECRET_NOT_APPLIED];
/// These warnings can be resolved before an outage. The others describe the effects of the merge,
/// which matter only to the person who approves it.
const ACTIONABLE_WARNINGS: [&str; 8] = [
    ids::CLUSTER_PAUSED,
    ids::CONTROLLER_SUSPENDED,
    ids::FAILBACK_BLOCKED,
    ids::HELM_LIVE_DIFFERS,
    ids::NEIGHBOUR_UNBUILDABLE,
    ids::OWNER_FOLLOWS_OTHER,
    ids::PITR_WITHOUT_SECRET,
    ids::SECRET_ELSEWHERE,
];

const SECOND_SERVER_HINT: &str =
    "add a bucket on a second server, or volumes, to `targets` in leeward.yaml";

/// The recovery of one cluster from the failure of one server, to one target.
pub struct OutageRehearsal {
    /// A storage on the server that is assumed to fail.
    pub storage: String,
    pub target: String,
    pub outcome: Result<ProvenRecovery, RehearsalError>,
}

/// The reason why `propose` would open no pull request.
pub enum RehearsalError {
    /// The refusals of the guards.
    Refused(Vec<Finding>),
    /// The plan could not be computed, or did not pass its proof.
    Failed(Failure),
}

/// The parts of a proven plan that the checks need.
pub struct ProvenRecovery {
    /// The storages that would receive backups and binlogs.
    pub storages: Vec<Storage>,
    secret_count: usize,
    live_controller: LiveController,
    findings: Vec<Finding>,
}

impl From<ClusterPlan> for ProvenRecovery {
    fn from(mut plan: ClusterPlan) -> Self {
        let secret_count = plan.required_secrets(Stage::Protect, None).len();
        let destination = plan
            .incident
            .map_or_default(|incident| incident.destination);
        let names = destination
            .storages
            .iter()
            .chain([&destination.binlog_storage]);

        Self {
            storages: names
                .filter_map(|name| plan.desired_spec.storages.remove(name))
                .map(without_variable_folders)
                .collect(),
            secret_count,
            live_controller: plan.live_controller,
            findings: plan.findings,
        }
    }
}

impl ProvenRecovery {
    /// Accepts a plan, unless it has a warning that only a person may accept.
    pub fn from_plan(plan: ClusterPlan) -> Result<Self, RehearsalError> {
        let mut findings = plan.findings.iter();
        match findings.find(|finding| finding.id == ids::ENCRYPTION_DROPPED) {
            Some(warning) => Err(RehearsalError::Refused(vec![Finding {
                level: Level::Refuse,
                ..warning.clone()
            }])),
            None => Ok(plan.into()),
        }
    }

    /// Returns a recovery whose plan has no findings and needs no Secret.
    pub fn from_storages(storages: Vec<Storage>) -> Self {
        Self {
            storages,
            secret_count: 0,
            live_controller: LiveController::default(),
            findings: Vec::new(),
        }
    }

    pub fn warnings(&self) -> impl Iterator<Item = &Finding> {
        self.with_ids(&ACTIONABLE_WARNINGS)
            .filter(|finding| finding.level == Level::Warn)
            // `check_controller` reports that one as a problem.
            .filter(|finding| {
                !matches!(&self.live_controller, LiveController::Stopped(stop) if stop == *finding)
            })
    }

    /// Reports the Secrets that the plan has looked for on its site. Returns `None` if one of them
    /// could not be read.
    pub fn check_secrets(&self) -> Option<Vec<CheckResult>> {
        let check = CheckKind::Objects;
        let mut results: Vec<CheckResult> = self
            .with_ids(&SECRET_PROBLEMS)
            .map(|finding| check.failed_by(finding))
            .collect();
        let has_problem = !results.is_empty();

        let found = self.with_ids(&[ids::SECRET_FOUND]);
        results.extend(found.map(|finding| check.ready(&finding.message)));
        (has_problem || results.len() == self.secret_count).then_some(results)
    }

    /// Returns a refusal if a Secret of the target is missing or incomplete. A Secret that is in
    /// Git but not applied yet gets only a warning, because it may still arrive.
    pub fn judge_secrets(&self, target: &str) -> Option<Finding> {
        if let Some(problem) = self
            .with_ids(&[ids::SECRET_MISSING, ids::SECRET_INCOMPLETE])
            .next()
        {
            let message = format!("`{target}` cannot be used: {}", problem.message);
            return Some(
                Finding::refuse(ids::TARGET_UNUSABLE, message).optional_hint(problem.hint.as_ref()),
            );
        }
        let pending = self.with_ids(&[ids::SECRET_NOT_APPLIED]).next()?;
        Some(unchecked_target(target, &pending.message))
    }

    fn with_ids(&self, ids: &[&str]) -> impl Iterator<Item = &Finding> {
        self.findings
            .iter()
            .filter(|finding| ids.contains(&finding.id))
    }
}

impl OutageRehearsal {
    /// Checks the target's location and the plan. `spec` is the live one if it is known, because Git
    /// may have a variable in place of an address. `plan_command` repeats the rehearsal.
    pub fn check_plan(
        &self,
        spec: &BackupSpec,
        plan_command: &SuggestedCommand,
    ) -> Vec<CheckResult> {
        let check = CheckKind::Plan;
        let recovery = format!("the recovery from `{}` to `{}`", self.storage, self.target);
        let to_problem = |id: &str, reason: &str, hint: Option<&Hint>| {
            check
                .not_ready(
                    id,
                    format!("a failover to `{}` is refused: {reason}", self.target),
                )
                .hint(adapt_hint(id, hint, plan_command))
        };

        match &self.outcome {
            Ok(proven) => vec![
                self.check_location(spec, proven),
                check.ready(format!("{recovery} builds as planned")),
            ],
            Err(RehearsalError::Refused(findings)) => findings
                .iter()
                .map(|finding| to_problem(finding.id, &finding.message, finding.hint.as_ref()))
                .collect(),
            Err(RehearsalError::Failed(failure)) if failure.kind == FailureKind::External => {
                let hint = adapt_hint("plan-failed", failure.hint.as_ref(), plan_command);
                vec![check.cannot_tell(&failure.message).hint(hint)]
            }
            Err(RehearsalError::Failed(failure)) => {
                vec![to_problem(
                    "plan-failed",
                    &failure.message,
                    failure.hint.as_ref(),
                )]
            }
        }
    }

    /// Reports a target that has turned out to be the failing server under another name.
    pub fn report_same_server(&self) -> CheckResult {
        let message = format!(
            "`{}` is on the same server as `{}`, under another name",
            self.target, self.storage
        );
        CheckKind::Target
            .not_ready(ids::TARGET_MISSING, message)
            .hint(SECOND_SERVER_HINT)
    }

    fn check_location(&self, spec: &BackupSpec, proven: &ProvenRecovery) -> CheckResult {
        let check = CheckKind::Target;
        let Self {
            storage, target, ..
        } = self;
        if proven.storages.iter().any(Storage::is_volume) {
            return check.ready(format!(
                "`{target}` takes the backups of `{storage}` on volumes"
            ));
        }

        if let Some(doubt) = proven.with_ids(&[ids::SAME_SERVER_NOT_CHECKED]).next() {
            return check.not_checked(&doubt.message);
        }

        let source = spec.storages.get(storage);
        let Some(source) = source.filter(|source| !source.has_unresolved_endpoint()) else {
            return check.not_checked(format!("the address of `{storage}` is not known"));
        };
        if proven
            .storages
            .iter()
            .any(|other| other.endpoint() == source.endpoint())
        {
            return missing_target(source);
        }
        check.ready(format!("`{target}` is on another server than `{storage}`"))
    }
}

/// Reports a Flux or Argo CD object that would not apply the merged failover, or that was not read.
pub fn check_controller(outages: &[OutageRehearsal]) -> Option<CheckResult> {
    let check = CheckKind::Source;
    let recovery = outages.iter().flat_map(|outage| &outage.outcome).next()?;
    match &recovery.live_controller {
        LiveController::NoObstacle => None,
        LiveController::Stopped(finding) => Some(check.failed_by(finding)),
        LiveController::Unread(message) => Some(check.cannot_tell(message)),
    }
}

/// Reports a storage with several targets, among which `advance` does not choose.
pub fn check_target_choice(config: &Config, outages: &[OutageRehearsal]) -> Option<CheckResult> {
    if config.has_target_order() {
        return None;
    }

    outages.iter().find_map(|outage| {
        let targets: Vec<&str> = outages
            .iter()
            .filter(|other| other.storage == outage.storage)
            .map(|other| other.target.as_str())
            .collect();
        (targets.len() > 1).then(|| {
            let message = format!(
                "`{}` has the targets `{}`, so a person has to choose one",
                outage.storage,
                targets.join("`, `")
            );
            CheckKind::Target
                .not_ready(ids::TARGET_AMBIGUOUS, message)
                .hint(format!(
                    "add `targetOrder: [{}]` to leeward.yaml, or name your choice with `--to`",
                    targets.join(", ")
                ))
        })
    })
}

/// Judges a storage that has no target. That is acceptable for an additional copy, such as a weekly
/// backup on the target's server, if the cluster `has_other_recovery`.
///
/// A short Service name is resolved in `namespace`.
pub fn check_missing_target(
    namespace: Option<&str>,
    spec: &BackupSpec,
    storage: &Storage,
    has_other_recovery: bool,
) -> CheckResult {
    let is_on_same_server = |name: &str| {
        let other = spec.storages.get(name);
        other.is_some_and(|other| other.is_on_server_at(&storage.endpoint(), namespace))
    };
    // A failing binlog collector stops the backups to every storage.
    let has_binlogs = spec.active_pitr_storage().is_some_and(is_on_same_server);
    let unaffected = spec
        .schedules
        .iter()
        .find(|schedule| !is_on_same_server(&schedule.storage));

    match unaffected {
        Some(schedule) if has_other_recovery && !has_binlogs => CheckKind::Target.ready(format!(
            "`{}` has no target, but schedule `{}` writes to another server",
            storage.name, schedule.name
        )),
        _ => missing_target(storage),
    }
}

fn missing_target(storage: &Storage) -> CheckResult {
    if storage.is_volume() {
        let message = format!("the volumes of `{}` have no S3 target", storage.name);
        return CheckKind::Target
            .not_ready(ids::TARGET_MISSING, message)
            .hint("add a bucket to `targets` in leeward.yaml");
    }

    let message = format!(
        "there is no target on another server than `{}`",
        storage.name
    );
    CheckKind::Target
        .not_ready(ids::TARGET_MISSING, message)
        .hint(SECOND_SERVER_HINT)
}

/// Rewrites a hint of the planner for the output of `check`. Those hints are written for `plan` and
/// `propose`, but `check` lacks their flags and must not suggest opening an incident.
fn adapt_hint(id: &str, hint: Option<&Hint>, plan_command: &SuggestedCommand) -> Hint {
    let plan = plan_command.clone();
    match hint {
        _ if id == ids::BUFFER_CAPACITY => {
            "raise `quota` of the target, or lower its `retention` or its `size`".into()
        }
        Some(Hint::Flags(flags)) if flags.has_flag(Flag::CREATE_KUSTOMIZATION) => {
            "commit a kustomization, or pass `--create-kustomization` here and in an outage".into()
        }
        Some(Hint::Flags(flags)) => plan.replace_flags(flags).into(),
        Some(Hint::Command(command)) if command.is_leeward(Subcommand::Propose) => plan.into(),
        Some(hint) => hint.clone(),
        None => plan.into(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::readiness::Readiness;

    #[test]
    fn another_name_of_a_service_is_no_second_server() {
        for (url, expected) in [
            ("http://minio.shop.svc", Readiness::NotReady),
            ("http://minio.other.svc", Readiness::Ready),
        ] {
            let storage = |url| json!({"type": "s3", "s3": {"endpointUrl": url, "bucket": "b"}});
            let spec = BackupSpec::from_value(&json!({
                "storages": {"a": storage("http://minio"), "b": storage(url)},
                "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "b"}],
            }))
            .unwrap();

            let result = check_missing_target(Some("shop"), &spec, &spec.storages["a"], true);
            assert_eq!(result.state, expected, "{url}");
        }
    }
}
