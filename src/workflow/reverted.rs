//! What `status` and `preview` say where somebody takes a stage out of Git by hand: what breaks, once for all clusters of
//! which the same is true.

use std::collections::BTreeMap;

use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::model::shell::quoted;
use crate::report::few;

/// A cluster for which a stage is taken out.
pub(crate) struct Reverted<'a> {
    /// The incident as it was.
    pub(crate) incident: &'a Incident,
    /// Whether an earlier stage of it stays.
    pub(crate) is_left: bool,
    /// How the cluster is called.
    pub(crate) cluster: String,
    /// What breaks.
    pub(crate) harm: String,
}

/// Returns a finding for each harm, with the command that says how to go on.
pub(crate) fn findings(all: &[Reverted<'_>]) -> Vec<Finding> {
    let mut alike: BTreeMap<(String, &str), Vec<&Reverted<'_>>> = BTreeMap::new();
    for one in all {
        let id = &one.incident.id;
        let gone = if one.is_left {
            format!("stage {} of `{id}`", one.incident.stage.word())
        } else {
            format!("recovery `{id}`")
        };
        alike.entry((gone, &one.harm)).or_default().push(one);
    }
    let finding = |((gone, harm), of): ((String, &str), Vec<&Reverted<'_>>)| {
        let clusters: Vec<&str> = of.iter().map(|one| one.cluster.as_str()).collect();
        let hint = if of[0].is_left {
            format!("leeward status --incident {}", quoted(&of[0].incident.id))
        } else {
            diagnose(clusters[0])
        };
        Finding::warn("stage-reverted", format!("{} without {gone}: {harm}", few(&clusters))).hint(hint)
    };
    alike.into_iter().map(finding).collect()
}

/// Returns the command that says whether the storage works to which backups went back.
pub(crate) fn diagnose(cluster: &str) -> String {
    format!("leeward diagnose --cluster {}", quoted(cluster))
}
