//! The results of `leeward check` as gauges in the text format of Prometheus.

use jiff::Timestamp;

use super::{ClusterDrills, ClusterIdentity, ClusterReadiness, ReadinessReport};
use crate::model::drill::ProvenRestore;
use crate::readiness::{Question, Readiness};
use crate::report::gauge::{Gauge, Samples, count_sample, time_sample};

/// Returns the gauges that describe a whole run.
pub(super) fn render_run(checked_at: Timestamp, clusters: &[ClusterReadiness]) -> String {
    let checked = clusters.iter().filter(|cluster| is_checked(cluster));
    let gauges = [
        Gauge {
            name: "leeward_check_timestamp_seconds",
            help: "When the check began.",
            samples: time_sample(Some(checked_at)),
        },
        Gauge {
            name: "leeward_checked_clusters",
            help: "The number of clusters with a known backup, or with an answer to a question.",
            samples: count_sample(checked.count()),
        },
    ];
    gauges.iter().map(ToString::to_string).collect()
}

/// Returns whether a cluster counts for `leeward_checked_clusters`. A known backup is enough:
/// without the keys of the storages, a healthy cluster is neither ready nor not ready, although its
/// Backups were checked.
fn is_checked(cluster: &ClusterReadiness) -> bool {
    let is_answer = |state| matches!(state, Readiness::Ready | Readiness::NotReady);
    cluster.last_backup_at().is_some() || is_answer(cluster.restore) || is_answer(cluster.failover)
}

pub(super) fn render(report: &ReadinessReport) -> String {
    let gauges = [
        Gauge {
            name: "leeward_readiness",
            help: "1 for the current answer to each question, and 0 for the other states.",
            samples: for_each_cluster(report, answer_samples),
        },
        Gauge {
            name: "leeward_check_result",
            help: "1 for each result of a check.",
            samples: for_each_cluster(report, result_samples),
        },
        Gauge {
            name: "leeward_last_backup_timestamp_seconds",
            help: "When the newest successful Backup ended.",
            samples: for_each_cluster(report, |cluster| time_sample(cluster.last_backup_at())),
        },
        Gauge {
            name: "leeward_restorable_until_timestamp_seconds",
            help: "The latest time that a restore is known to reach.",
            samples: for_each_cluster(report, |cluster| time_sample(cluster.restorable_until())),
        },
        Gauge {
            name: "leeward_expiry_timestamp_seconds",
            help: "When the key or the first certificate of a target expires.",
            samples: for_each_cluster(report, expiry_samples),
        },
        Gauge {
            name: "leeward_open_incidents",
            help: "The number of incidents that are proposed or merged.",
            samples: for_each_cluster(report, |cluster| count_sample(cluster.incidents.len())),
        },
    ];

    let mut text = render_run(report.checked_at, &report.clusters);
    text.extend(gauges.iter().map(ToString::to_string));
    text
}

pub(super) fn render_drills(drills: &[ClusterDrills]) -> String {
    let for_each_success = |sample: fn(&ProvenRestore) -> Samples<'static>| {
        identify_samples(
            drills
                .iter()
                .filter_map(|drills| Some((&drills.identity, sample(drills.last_success()?)))),
        )
    };
    let states = drills
        .iter()
        .map(|drills| (&drills.identity, drill_state_sample(drills)));
    let gauges = [
        Gauge {
            name: "leeward_drill_state",
            help: "1 for the current state of the drills.",
            samples: identify_samples(states),
        },
        Gauge {
            name: "leeward_drill_restored_timestamp_seconds",
            help: "When the restore of the last passed drill ended.",
            samples: for_each_success(|restore| time_sample(Some(restore.restored_at))),
        },
        Gauge {
            name: "leeward_drill_restored_until_timestamp_seconds",
            help: "The time up to which the last passed drill proved the data.",
            samples: for_each_success(|restore| time_sample(restore.restored_until)),
        },
        Gauge {
            name: "leeward_drill_duration_seconds",
            help: "How long the restore of the last passed drill took.",
            samples: for_each_success(|restore| count_sample(restore.duration_seconds)),
        },
        Gauge {
            name: "leeward_drill_limitations",
            help: "The number of things that the last passed drill did not prove.",
            samples: for_each_success(|restore| count_sample(restore.limitations.len())),
        },
    ];
    gauges.iter().map(ToString::to_string).collect()
}

fn for_each_cluster(
    report: &ReadinessReport,
    sample: fn(&ClusterReadiness) -> Samples<'_>,
) -> Samples<'_> {
    let clusters = report.clusters.iter();
    identify_samples(clusters.map(|cluster| (&cluster.identity, sample(cluster))))
}

/// Collects the samples of all clusters, and adds the labels that identify each cluster.
fn identify_samples<'a>(
    clusters: impl Iterator<Item = (&'a ClusterIdentity, Samples<'a>)>,
) -> Samples<'a> {
    let mut all = Samples::new();
    for (identity, samples) in clusters {
        let identity = [
            ("pxc_cluster", identity.cluster.as_str()),
            ("context", identity.context.as_deref().unwrap_or_default()),
        ];
        for (labels, value) in samples {
            all.insert([&identity[..], &labels].concat(), value);
        }
    }
    all
}

fn drill_state_sample(drills: &ClusterDrills) -> Samples<'_> {
    let mut labels = vec![("state", drills.assessment.state.as_str())];
    if let Some(record) = &drills.assessment.record
        && let Some(failure) = &record.last_attempt.failure
    {
        labels.push(("cause", &failure.cause));
    }
    [(labels, 1)].into()
}

fn answer_samples(cluster: &ClusterReadiness) -> Samples<'_> {
    let mut samples = Samples::new();
    for (question, answer) in [
        (Question::Restore, cluster.restore),
        (Question::Failover, cluster.failover),
    ] {
        for state in Readiness::WORST_FIRST {
            let labels = vec![("question", question.as_str()), ("state", state.as_str())];
            samples.insert(labels, (state == answer).into());
        }
    }
    samples
}

fn result_samples(cluster: &ClusterReadiness) -> Samples<'_> {
    let mut samples = Samples::new();
    for result in &cluster.checks {
        let labels = vec![
            ("question", result.check.question().as_str()),
            ("check", result.check.as_str()),
            ("target", result.target.as_deref().unwrap_or_default()),
            ("state", result.state.as_str()),
            ("problem", result.problem.as_deref().unwrap_or_default()),
        ];
        samples.insert(labels, 1);
    }
    samples
}

fn expiry_samples(cluster: &ClusterReadiness) -> Samples<'_> {
    let mut samples = Samples::new();
    for result in &cluster.checks {
        if let Some((target, time)) = result.target.as_deref().zip(result.expires_at) {
            let labels = vec![("check", result.check.as_str()), ("target", target)];
            let earliest = samples.entry(labels).or_insert(i64::MAX);
            *earliest = time.as_second().min(*earliest);
        }
    }
    samples
}
