//! How often `advance` runs: the intervals that cron can express, what each scheduler makes of them,
//! and what they cost.

use std::fmt;

use super::CiSystem;
use crate::failure::{Failure, usage};
use crate::suggestion::{Flag, Hint};

const HOUR: u32 = 60;
const DAY: u32 = 24 * HOUR;
const DAYS_PER_MONTH: u32 = 30;

/// Cron starts counting again each hour and day, so only their divisors give even gaps. GitHub and
/// GitLab.com start nothing more often than every five minutes.
const VALID_MINUTES: [u32; 15] = [
    5, 6, 10, 12, 15, 20, 30, 60, 120, 180, 240, 360, 480, 720, 1440,
];

/// The time between two scheduled runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Interval {
    minutes: u32,
}

impl Interval {
    /// The interval of the drill job. A drill takes several runs, so this sets how soon it
    /// continues.
    pub const DRILL: Self = Self { minutes: 10 };

    /// Accepts minutes or hours, such as `15m` or `2h`. The hint names the nearest valid interval.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let requested =
            [("m", 1), ("h", HOUR), ("d", DAY)]
                .into_iter()
                .find_map(|(unit, factor)| {
                    let count: u32 = text.strip_suffix(unit)?.parse().ok()?;
                    Some(count.saturating_mul(factor))
                });
        let message = match requested {
            Some(minutes) if VALID_MINUTES.contains(&minutes) => return Ok(Self { minutes }),
            Some(_) => {
                let valid = VALID_MINUTES.map(|minutes| Self { minutes }.to_string());
                format!(
                    "a schedule cannot repeat at this interval, only at {}",
                    valid.join(", ")
                )
            }
            None => "the interval is not a whole number with the unit `m` or `h`".to_owned(),
        };

        let wanted = requested.or(text.parse().ok()).unwrap_or(HOUR);
        let minutes = VALID_MINUTES
            .into_iter()
            .min_by_key(|minutes| minutes.abs_diff(wanted))
            .unwrap_or(HOUR);
        Err(usage(message).hint(Hint::flag(Flag::INTERVAL, Self { minutes }.to_string())))
    }

    /// Returns the cron expression. Forges delay the schedules that start on the hour.
    pub fn to_cron(self) -> String {
        match self.minutes {
            minutes @ ..HOUR => format!("*/{minutes} * * * *"),
            HOUR => "7 * * * *".to_owned(),
            DAY => "7 6 * * *".to_owned(),
            minutes => format!("7 */{} * * *", minutes / HOUR),
        }
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.minutes < HOUR {
            write!(f, "{}m", self.minutes)
        } else {
            write!(f, "{}h", self.minutes / HOUR)
        }
    }
}

/// The service that starts the runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scheduler {
    GitHubCloud,
    GitHubServer,
    GitLabCom,
    GitLabSelfManaged,
    Gitea,
    Kubernetes,
}

impl Scheduler {
    /// Without the forge's `host`, this assumes the hosted service, where a wrong guess costs money.
    pub fn for_pipeline(system: CiSystem, host: Option<&str>) -> Self {
        let is_in = |domain: &str| {
            host.is_none_or(|host| host == domain || host.ends_with(&format!(".{domain}")))
        };
        match system {
            CiSystem::GitHub if is_in("github.com") || is_in("ghe.com") => Self::GitHubCloud,
            CiSystem::GitHub => Self::GitHubServer,
            CiSystem::GitLab if is_in("gitlab.com") => Self::GitLabCom,
            CiSystem::GitLab => Self::GitLabSelfManaged,
            CiSystem::Gitea => Self::Gitea,
        }
    }

    /// Returns the CI minutes that the free plan includes each month, if the service bills them.
    pub fn free_minutes(self) -> Option<u32> {
        match self {
            Self::GitHubCloud => Some(2000),
            Self::GitLabCom => Some(400),
            Self::GitHubServer | Self::GitLabSelfManaged | Self::Gitea | Self::Kubernetes => None,
        }
    }

    /// Returns the value of `runs-on` in new jobs, if the service has that field.
    pub fn runner_label(self) -> Option<&'static str> {
        match self {
            Self::GitHubCloud | Self::Gitea => Some("ubuntu-latest"),
            // GitHub Enterprise Server has no hosted runners.
            Self::GitHubServer => Some("self-hosted"),
            Self::GitLabCom | Self::GitLabSelfManaged | Self::Kubernetes => None,
        }
    }

    /// The defaults leave about half of the free minutes, or more, to the team's other jobs.
    fn default_interval(self) -> Interval {
        let minutes = match self {
            Self::GitHubCloud => HOUR,
            Self::GitLabCom => 4 * HOUR,
            Self::GitHubServer | Self::GitLabSelfManaged | Self::Gitea => 10,
            Self::Kubernetes => 5,
        };
        Interval { minutes }
    }
}

/// When `advance` runs, and what starts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AdvanceSchedule {
    pub scheduler: Scheduler,
    pub interval: Interval,
}

impl AdvanceSchedule {
    pub fn new(scheduler: Scheduler, interval: Option<Interval>) -> Self {
        Self {
            scheduler,
            interval: interval.unwrap_or(scheduler.default_interval()),
        }
    }

    /// Returns the longest regular gap between two runs, on a free plan and with default settings.
    pub fn delivered_minutes(self) -> u32 {
        let minutes = self.interval.minutes;
        match self.scheduler {
            Scheduler::GitLabCom => minutes.max(HOUR),
            Scheduler::GitLabSelfManaged => minutes.next_multiple_of(10),
            _ => minutes,
        }
    }

    /// Returns whether the scheduler leaves longer gaps than the interval asks for.
    pub fn is_throttled(self) -> bool {
        self.delivered_minutes() > self.interval.minutes
    }

    /// Returns the number of jobs that the schedules ask for, including the daily check.
    pub fn jobs_per_month(self) -> u32 {
        DAYS_PER_MONTH * (DAY / self.interval.minutes + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::CiSystem::{GitHub, GitLab, Gitea};
    use super::*;

    #[test]
    fn the_hint_for_a_bad_interval_is_the_nearest_valid_one() {
        for (text, nearest) in [
            ("25m", "20m"),
            ("0m", "5m"),
            ("7h", "6h"),
            ("15", "15m"),
            ("4000000000d", "24h"),
            ("*/5 * * * *", "1h"),
        ] {
            let hint = Interval::parse(text).unwrap_err().hint;

            assert_eq!(hint, Some(Hint::flag(Flag::INTERVAL, nearest)), "{text}");
            assert_eq!(Interval::parse(nearest).unwrap().to_string(), nearest);
        }
    }

    #[test]
    fn each_forge_gets_its_schedule_and_its_cost() {
        for (system, host, requested, cron, delivered_minutes, jobs) in [
            (GitHub, "github.com", None, "7 * * * *", 60, 750),
            (GitHub, "github.com", Some("5m"), "*/5 * * * *", 5, 8670),
            (GitHub, "git.example", None, "*/10 * * * *", 10, 4350),
            (GitLab, "gitlab.com", None, "7 */4 * * *", 240, 210),
            (GitLab, "gitlab.com", Some("15m"), "*/15 * * * *", 60, 2910),
            (GitLab, "git.example", Some("15m"), "*/15 * * * *", 20, 2910),
            (Gitea, "git.example", Some("24h"), "7 6 * * *", 1440, 60),
        ] {
            let scheduler = Scheduler::for_pipeline(system, Some(host));
            let interval = requested.map(|text| Interval::parse(text).unwrap());

            let schedule = AdvanceSchedule::new(scheduler, interval);

            let context = format!("{schedule:?}");
            assert_eq!(schedule.interval.to_cron(), cron, "{context}");
            assert_eq!(schedule.delivered_minutes(), delivered_minutes, "{context}");
            assert_eq!(schedule.jobs_per_month(), jobs, "{context}");
        }
    }
}
