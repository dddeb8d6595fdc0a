//! Lays out the timeline of one cluster: a lane for each storage, one for the restorable times, and
//! one for each open incident.

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::{BackupHistory, ClusterReadiness};
use crate::model::duration::{format_duration, format_time};
use crate::report::phrases::{group_by_ordered_key, pluralize};

/// The possible lengths of the axis, in hours. A year of monthly backups would make the last days
/// unreadable, so older events are only listed.
const AXIS_HOURS: [i64; 7] = [4, 12, 24, 4 * 24, 8 * 24, 16 * 24, 32 * 24];
const AXIS_SECTIONS: i64 = 4;

#[derive(Serialize)]
pub(super) struct Chart {
    lanes: Vec<Lane>,
    ticks: Vec<String>,
    /// The number of events that are not drawn.
    hidden_count: usize,
}

#[derive(Serialize)]
struct Lane {
    label: String,
    events: Vec<Event>,
}

/// A point or a period in time.
#[derive(Serialize)]
struct Event {
    /// The CSS class.
    kind: &'static str,
    description: String,
    #[serde(skip)]
    from: Option<Timestamp>,
    #[serde(skip)]
    until: Option<Timestamp>,
    /// `None` if the event ended before the axis begins, or if its time is unknown.
    position: Option<Position>,
}

/// The distances from both ends of the axis, in percent.
#[derive(Serialize)]
struct Position {
    left: String,
    right: String,
}

impl Chart {
    /// Returns `None` if there is nothing to draw.
    pub(super) fn new(cluster: &ClusterReadiness, now: Timestamp) -> Option<Self> {
        let mut lanes = Vec::new();
        if let Some(history) = &cluster.history {
            lanes.extend(storage_lanes(history));
            lanes.push(restorable_lane(history));
        }
        for incident in &cluster.incidents {
            let description = format!(
                "{}, open since {}",
                incident.describe().replace('`', ""),
                describe_time(incident.opened_at)
            );
            lanes.push(Lane {
                label: format!("Incident {}", incident.id),
                events: vec![Event::new(
                    "incident",
                    description,
                    incident.opened_at,
                    Some(now),
                )],
            });
        }
        // Drop empty lanes. One would suggest that nothing can be restored, even if nothing was
        // checked.
        lanes.retain(|lane| !lane.events.is_empty());

        let events = lanes.iter().flat_map(|lane| &lane.events);
        let oldest = events.filter_map(|event| event.from).min()?;
        let [.., longest] = AXIS_HOURS;
        let hours = AXIS_HOURS
            .into_iter()
            .find(|&hours| hours > now.duration_since(oldest).as_hours())
            .unwrap_or(longest);

        let mut hidden_count = 0;
        for event in lanes.iter_mut().flat_map(|lane| &mut lane.events) {
            event.position = event.locate(SignedDuration::from_hours(hours), now);
            hidden_count += usize::from(event.position.is_none());
        }
        Some(Self {
            lanes,
            ticks: tick_labels(hours),
            hidden_count,
        })
    }
}

impl Event {
    fn new(
        kind: &'static str,
        description: String,
        from: Option<Timestamp>,
        until: Option<Timestamp>,
    ) -> Self {
        Self {
            kind,
            description,
            from,
            until,
            position: None,
        }
    }

    fn locate(&self, axis: SignedDuration, now: Timestamp) -> Option<Position> {
        let age = |time| now.duration_since(time).div_duration_f64(axis);
        let percent = |fraction: f64| format!("{:.2}", 100.0 * fraction.clamp(0.0, 1.0));
        let start_age = age(self.from?);
        let end_age = age(self.until?);

        (end_age <= 1.0).then(|| Position {
            left: percent(1.0 - start_age),
            right: percent(end_age),
        })
    }
}

fn storage_lanes(history: &BackupHistory) -> impl Iterator<Item = Lane> {
    let events = history.backups.iter().map(|backup| {
        let time = backup.finished_at;
        let state = backup.data.as_str();
        let description = format!("{}: {}, {state}", describe_time(time), backup.name);
        (&backup.storage, Event::new(state, description, time, time))
    });

    group_by_ordered_key(events)
        .into_iter()
        .map(|(storage, events)| Lane {
            label: format!("Backups on {storage}"),
            events,
        })
}

fn restorable_lane(history: &BackupHistory) -> Lane {
    let mut events = Vec::new();
    for range in &history.timeline.ranges {
        let from = format_time(range.from);
        let description = match &range.binlog_storage {
            Some(storage) => {
                format!(
                    "{from} to {}, with the binlogs on {storage}",
                    format_time(range.until)
                )
            }
            None => format!("only {from}"),
        };
        events.push(Event::new(
            "range",
            description,
            Some(range.from),
            Some(range.until),
        ));
    }

    for gap in &history.timeline.gaps {
        // A gap without a start begins at a backup.
        let ends = history
            .backups
            .iter()
            .filter_map(|backup| backup.finished_at);
        let from = gap.from.or_else(|| ends.filter(|end| *end <= gap.to).max());
        let description = format!(
            "gap from {} to {}: {} in no binlog",
            describe_time(from),
            format_time(gap.to),
            pluralize(gap.transactions, "transaction is", "transactions are")
        );
        events.push(Event::new(
            "gap",
            description,
            from.or(Some(gap.to)),
            Some(gap.to),
        ));
    }

    events.sort_by_key(|event| event.from);
    Lane {
        label: "Restorable".to_owned(),
        events,
    }
}

fn describe_time(time: Option<Timestamp>) -> String {
    time.map_or_else(|| "an unknown time".to_owned(), format_time)
}

/// Returns labels relative to the check. A date would suggest that its tick is at midnight.
fn tick_labels(hours: i64) -> Vec<String> {
    let label = |sections: i64| {
        let age = SignedDuration::from_hours(hours * sections / AXIS_SECTIONS);
        format!("−{}", format_duration(age.as_secs()))
    };
    (1..=AXIS_SECTIONS)
        .rev()
        .map(label)
        .chain(["check".to_owned()])
        .collect()
}
