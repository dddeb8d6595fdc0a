//! Connects a plan with the preview of its commit, which compares it with the live objects.

use std::collections::BTreeMap;

use super::{LiveWarning, PlanReport};
use crate::model::finding::{Finding, Level, ids};
use crate::model::object::{PXC_GROUP, PXC_KIND};
use crate::preview::ObjectPreview;
use crate::redact;
use crate::report::PreviewReport;
use crate::report::finding::WHOLE_RUN;
use crate::suggestion::Hint;

impl PlanReport {
    /// Records the warnings of a preview of this plan.
    pub fn add_live_warnings(&mut self, preview: &PreviewReport) {
        let names: BTreeMap<_, _> = (self.clusters.iter())
            .zip(self.find_live_objects(preview))
            .filter_map(|(cluster, object)| {
                Some(((&cluster.outcome.id.root, &object?.id), &cluster.cluster))
            })
            .collect();

        let mut warnings = Vec::new();
        let mut add = |subject: &str, findings: &[Finding]| {
            let important = findings
                .iter()
                .filter(|finding| finding.level != Level::Note);
            warnings.extend(important.map(|finding| LiveWarning {
                subject: subject.to_owned(),
                finding: adapt_finding(finding),
            }));
        };
        for root in &preview.roots {
            for object in &root.objects {
                match names.get(&(&root.path, &object.id)) {
                    Some(name) => add(name, &object.findings),
                    None => add(&format!("{}: {}", root.path, object.id), &object.findings),
                }
            }
            add(root.path.as_str(), &root.findings);
        }
        add(WHOLE_RUN, &preview.findings);

        self.live_warnings = warnings;
    }

    /// Returns the preview of each cluster's object, in the order of `clusters`.
    pub(in crate::report) fn find_live_objects<'a>(
        &self,
        preview: &'a PreviewReport,
    ) -> Vec<Option<&'a ObjectPreview>> {
        let mut objects = BTreeMap::new();
        for root in &preview.roots {
            for object in &root.objects {
                let id = &object.id;
                if id.group == PXC_GROUP && id.kind == PXC_KIND {
                    objects.insert((&root.path, id.namespace.as_ref(), &id.name), object);
                    // For a cluster whose namespace is not in Git.
                    objects.insert((&root.path, None, &id.name), object);
                }
            }
        }

        (self.clusters.iter())
            .map(|cluster| {
                let id = &cluster.outcome.id;
                objects
                    .get(&(&id.root, id.namespace.as_ref(), &id.name))
                    .copied()
            })
            .collect()
    }
}

/// Redacts a finding, and drops a hint with flags, because those belong to `preview`.
fn adapt_finding(finding: &Finding) -> Finding {
    Finding {
        // Make this warning a note. It asks for `--controller`, which `propose` does not have.
        level: if finding.id == ids::CONTROLLER_UNKNOWN {
            Level::Note
        } else {
            finding.level
        },
        message: redact::redact_url_credentials(&finding.message),
        hint: (finding.hint.clone())
            .filter(|hint| !matches!(hint, Hint::Flags(_)))
            .map(|hint| hint.redacted(redact::redact_url_credentials)),
        id: finding.id,
    }
}
