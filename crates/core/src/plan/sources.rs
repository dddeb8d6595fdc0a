//! Applies to a plan what is known about the source of each cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::Plan;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Stage;
use crate::source_proof::Provenance;

impl Plan {
    /// Refuses each cluster whose source is contradicted, and returns the assumptions about the others.
    ///
    /// After stage protect, a contradiction is only a warning, so that an incident can still end.
    pub fn check_sources(&mut self, provenances: &BTreeMap<ClusterId, Provenance>) -> Vec<Finding> {
        let is_first_stage = self.stage == Stage::Protect;
        let mut assumptions = Vec::new();
        let mut stated = BTreeSet::new();

        for planned in &mut self.clusters {
            match provenances.get(&planned.cluster.id) {
                Some(Provenance::Contradicted(contradiction)) => {
                    let level = if is_first_stage {
                        Level::Refuse
                    } else {
                        Level::Warn
                    };
                    planned.findings.insert(
                        0,
                        Finding {
                            level,
                            ..contradiction.refusal.clone()
                        },
                    );
                    planned.findings.sort_by_key(|finding| finding.level);
                }
                Some(Provenance::Assumed(assumption)) => {
                    let finding = &assumption.finding;
                    if !planned.cluster.is_unnamed() {
                        assumptions
                            .extend(stated.insert(&finding.message).then(|| finding.clone()));
                    } else if is_first_stage {
                        // Show this finding only at stage protect. Its hint gives the cluster a new
                        // name, which would later separate the cluster from its incident record.
                        planned.findings.insert(0, finding.clone());
                        planned.findings.sort_by_key(|finding| finding.level);
                    }
                }
                Some(Provenance::Proven { .. }) | None => {}
            }
        }
        assumptions
    }
}
