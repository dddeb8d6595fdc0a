//! Reports the incidents that are already open for the failed endpoint.

use crate::model::finding::{Finding, ids};
use crate::model::incident::{Incident, Stage};

/// Reports the incident that this run continues, and any others that are open for the same
/// endpoint.
pub fn describe_open_incidents(
    open_incidents: &[Incident],
    continued: Option<&Incident>,
    is_same_server: impl Fn(&Incident) -> bool,
) -> Vec<Finding> {
    let continued_note = continued.map(|incident| {
        Finding::note(
            ids::INCIDENT_CONTINUED,
            format!(
                "incident `{}`, opened {}, is continued",
                incident.id, incident.opened_at
            ),
        )
    });

    let is_other = |incident: &&Incident| {
        is_same_server(incident)
            && !incident.stage.has_reached(Stage::Failback)
            && continued.is_none_or(|continued| continued.id != incident.id)
    };
    let mut others: Vec<&Incident> = open_incidents.iter().filter(is_other).collect();
    others.sort_by_key(|incident| &incident.id);
    others.dedup_by(|a, b| a.id == b.id);

    let mut findings = Vec::from_iter(continued_note);
    for Incident { id, action, .. } in others {
        let message = format!(
            "incident `{id}` ({}) is open for the same endpoint too",
            action.as_str()
        );
        findings.push(Finding::warn(ids::INCIDENT_OPEN, message));
    }
    findings
}
