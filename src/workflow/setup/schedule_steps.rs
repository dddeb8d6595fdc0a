//! Tells the user what the schedule of `advance` costs, and how to start or change it.

use leeward_adapters::forge::ForgeKind;
use leeward_core::report::SetupStep;
use leeward_core::setup::{
    AdvanceSchedule, CHECK_SCHEDULE, CiSystem, GITLAB_JOBS_FILE, Interval, Scheduler,
};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};

use super::step::step;

/// The schedule that this run has chosen, and the files that contain one.
pub(super) struct WrittenSchedule {
    pub(super) schedule: AdvanceSchedule,
    pub(super) state: ScheduleState,
    pub(super) files: Vec<String>,
}

/// How the work tree relates to the chosen schedule. `init` never overwrites a pipeline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ScheduleState {
    Applied,
    /// The file has another interval, and the user has not asked for a change.
    Customized,
    /// The file lacks the requested interval, or comes from an earlier release.
    Outdated,
}

impl ScheduleState {
    pub(super) fn of_file(existing: Option<&str>, interval: Interval, is_requested: bool) -> Self {
        match existing {
            None => Self::Applied,
            Some(text) if !text.contains("LEEWARD_INTERVAL") => Self::Outdated,
            Some(text) if text.contains(&format!("\"{}\"", interval.to_cron())) => Self::Applied,
            Some(_) if is_requested => Self::Outdated,
            Some(_) => Self::Customized,
        }
    }
}

impl WrittenSchedule {
    /// Returns the step that tells the user to regenerate the files, if their schedule is outdated.
    pub(super) fn outdated_step(&self) -> Option<SetupStep> {
        let text = format!(
            "To get the current jobs with an interval of {}, delete {}, and run this command again. Existing files are kept as they are.",
            self.schedule.interval,
            self.files.join(" and ")
        );
        (self.state == ScheduleState::Outdated).then(|| step(text, []))
    }

    /// States the interval and the cost of the schedule, if the files have it.
    pub(super) fn describe(&self) -> Option<String> {
        let interval = self.schedule.interval;
        let mut sentences = vec![
            format!("After the merge, `advance` runs every {interval} (`--interval`)."),
            describe_cost(self.schedule),
        ];
        sentences.extend(describe_delivery(self.schedule));
        if self.schedule.scheduler.free_minutes().is_some() {
            sentences
                .push("With `--cronjob`, it runs more often and uses no CI minutes.".to_owned());
        }
        (self.state == ScheduleState::Applied).then(|| sentences.join(" "))
    }

    /// Returns the step that tells the user to add the schedules by hand. GitLab keeps them in the
    /// project's settings, and not in the pipeline.
    pub(super) fn gitlab_step(&self, branch: &str) -> SetupStep {
        let schedules = if self.state == ScheduleState::Applied {
            format!(
                "`{}`, and `{CHECK_SCHEDULE}` with the description `leeward-check`",
                self.schedule.interval.to_cron()
            )
        } else {
            format!("those that {GITLAB_JOBS_FILE} describes")
        };
        let text = format!(
            "Under Build > Pipeline schedules, add two for the branch {branch}: {schedules}. They start your other jobs too, unless their rules exclude schedules."
        );
        step(text, [])
    }
}

/// Returns the command that writes a `CronJob`, and a pipeline that only previews.
pub(super) fn cronjob_command(system: CiSystem) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Init)
        .flag(Flag::CI, ForgeKind::from(system.forge()).name())
        .switch(Flag::CRONJOB)
}

fn describe_cost(schedule: AdvanceSchedule) -> String {
    let jobs = schedule.jobs_per_month();
    let bound = if schedule.is_throttled() {
        "up to "
    } else {
        ""
    };
    let cost = format!("At a minute for each job, that takes {bound}{jobs} CI minutes a month");
    match schedule.scheduler.free_minutes() {
        _ if schedule.scheduler == Scheduler::Kubernetes => {
            "The CronJob uses no CI minutes.".to_owned()
        }
        None => format!("{cost} on your own runners."),
        Some(free) if jobs > free => format!(
            "{cost}, which exceeds the free plan's {free} for private repositories. Once they are used up, all your jobs can stop."
        ),
        Some(free) => format!("{cost}, of the free plan's {free} for private repositories."),
    }
}

fn describe_delivery(schedule: AdvanceSchedule) -> Option<String> {
    let limit = match schedule.scheduler {
        Scheduler::GitHubCloud | Scheduler::GitHubServer => {
            "GitHub delays or drops runs under load, and reports a failure only to the person who last edited the schedule"
        }
        Scheduler::GitLabCom => "GitLab.com Free starts a schedule at most once an hour",
        Scheduler::GitLabSelfManaged => {
            "By default, self-managed GitLab starts schedules only every ten minutes"
        }
        Scheduler::Gitea | Scheduler::Kubernetes => return None,
    };
    Some(if schedule.is_throttled() {
        let minutes = schedule.delivered_minutes();
        format!(
            "{limit}, so the job sets LEEWARD_INTERVAL to {minutes}m. Lower that value if your plan or server starts schedules more often."
        )
    } else {
        format!("{limit}.")
    })
}
