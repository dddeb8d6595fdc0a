//! Reads the drill namespace of each site once, and adds what it shows to the report.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::{KubeOptions, ReadDetail, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::failure::Failure;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::drill::{CLAIM_NAME, DrillRecords, NAME};
use leeward_core::model::drill_settings::DrillSettings;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{ObjectId, PXC_GROUP, PXC_KIND};
use leeward_core::model::observed::Meta;
use leeward_core::readiness::{DrillAssessment, DrillStanding, SiteDrills};
use leeward_core::report::{ClusterDrills, ClusterIdentity, ClusterReadiness};

use super::checker::Checker;

/// By context. `None` is the site that leeward runs in.
type DrillSites<'a> = BTreeMap<Option<String>, SiteDrills<'a>>;

struct DrillCheck<'a> {
    checker: &'a Checker<'a>,
    settings: &'a DrillSettings,
    /// The clusters that Git deploys, including those that the request leaves out.
    declared: Vec<&'a ClusterId>,
    /// The reason why `drill` would refuse the settings.
    refusal: Option<Failure>,
    current_context: Option<String>,
}

/// Adds the problems of drills to `entries`, which start with the rehearsed clusters in their order.
/// A drill namespace with a problem gets its own entry.
pub(super) fn check(
    checker: &Checker<'_>,
    entries: &mut Vec<ClusterReadiness>,
) -> anyhow::Result<Vec<ClusterDrills>> {
    let Checker {
        workspace,
        request,
        rehearsal,
        ..
    } = checker;
    let Some(settings) = rehearsal.config.drill() else {
        return Ok(Vec::new());
    };

    let roots: Vec<_> = workspace
        .base()?
        .clusters_by_root()?
        .map(|(_, clusters)| clusters)
        .collect();
    let declared: Vec<&ClusterId> = roots
        .iter()
        .flatten()
        .flatten()
        .map(|cluster| &cluster.id)
        .collect();
    let mut validity = settings.check_namespace(&declared);
    if roots.iter().all(Result::is_ok) {
        validity = validity.and(settings.check_selectors(&declared));
    }
    let check = DrillCheck {
        checker,
        settings,
        declared,
        refusal: validity.err(),
        current_context: request
            .access
            .as_ref()
            .and_then(KubeOptions::current_context),
    };
    let sites = check.read_sites();

    let mut drills = Vec::new();
    for (rehearsed, entry) in rehearsal.clusters.iter().zip(entries.iter_mut()) {
        let mut assessment = check.assess(&rehearsed.cluster.id, &sites);
        assessment.retry = assessment
            .retry
            .map(|hint| request.repository.apply_to_hint(hint));
        entry.add_results(assessment.problems.clone());
        drills.push(ClusterDrills {
            identity: entry.identity.clone(),
            assessment,
        });
    }
    drills.extend(
        rehearsal
            .survey
            .clusters
            .iter()
            .map(|watched| ClusterDrills {
                identity: super::unmanaged::identify(watched),
                assessment: DrillAssessment::new(DrillStanding::Unmanaged),
            }),
    );
    entries.extend(
        sites
            .into_iter()
            .filter_map(|(context, site)| describe_leftovers(context, &site)),
    );
    Ok(drills)
}

impl<'a> DrillCheck<'a> {
    fn assess(&self, id: &ClusterId, sites: &DrillSites<'_>) -> DrillAssessment {
        if !self.declared.contains(&id) {
            return DrillAssessment::new(DrillStanding::Unmanaged);
        }
        if !self.settings.includes(id) {
            return DrillAssessment::new(DrillStanding::Excluded);
        }
        if let Some(refusal) = &self.refusal {
            return DrillAssessment::not_set_up(&refusal.message, refusal.hint.as_ref());
        }
        if self.checker.request.access.is_none() {
            return DrillAssessment::new(DrillStanding::NotChecked);
        }
        match self.find_live(id) {
            Some(live) => sites[&self.context_of(id)].assess(id, live),
            // Without the live cluster, the site's drill record may belong to another cluster with
            // the same name. The other checks report the failed read.
            None => DrillAssessment::new(DrillStanding::CannotTell),
        }
    }

    fn find_live(&self, id: &ClusterId) -> Option<&Meta> {
        let observation = self.checker.rehearsal.observations.clusters.get(id)?;
        Some(&observation.state.as_ref().ok()?.meta)
    }

    fn context_of(&self, id: &ClusterId) -> Option<String> {
        let flag = self.checker.request.access.as_ref()?.context.as_deref();
        self.or_current(self.checker.rehearsal.config.resolve_context(id, flag))
    }

    fn or_current(&self, context: Option<&str>) -> Option<String> {
        context
            .or(self.current_context.as_deref())
            .map(str::to_owned)
    }

    fn read_sites(&self) -> DrillSites<'a> {
        let Checker {
            request, rehearsal, ..
        } = self.checker;
        let Some(flags) = &request.access else {
            return DrillSites::new();
        };

        let ids = rehearsal
            .clusters
            .iter()
            .map(|rehearsed| &rehearsed.cluster.id);
        let mut contexts: BTreeSet<Option<String>> = ids
            .filter(|id| self.find_live(id).is_some())
            .map(|id| self.context_of(id))
            .collect();
        if request.clusters.is_empty() {
            // Also read the sites without any cluster, because a drill's copy can remain after the
            // last cluster of its site is gone.
            let reached = rehearsal.survey.reached_contexts.iter();
            contexts.extend(reached.map(|context| self.or_current(context.as_deref())));
        }

        let sites = parallel::map(&Vec::from_iter(contexts), |context| {
            let access = KubeOptions {
                context: context.clone(),
                ..flags.clone()
            };
            (context.clone(), self.read_site(&access))
        });
        sites.into_iter().collect()
    }

    fn read_site(&self, access: &KubeOptions) -> SiteDrills<'a> {
        let namespace = &self.settings.namespace;
        let requests = [
            DrillRecords::object_id(namespace),
            ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, namespace, NAME),
            ObjectId::namespaced("", "v1", "PersistentVolumeClaim", namespace, CLAIM_NAME),
        ]
        .map(|id| ReadRequest {
            id,
            detail: ReadDetail::Whole,
        });
        let client = self.checker.workspace.sites().connect(access);
        let objects = client.map(|client| client.read(&requests));
        let [config_map, copy, claim] = requests.map(|request| match &objects {
            Ok(objects) => objects[&request.id].clone(),
            Err(error) => {
                let message = to_external_failure(error).message;
                ReadResult::Unread(RequestError::new(ErrorReason::CannotTell, message))
            }
        });

        // Count each `NAMESPACE/NAME` once. Several roots without a context may declare the same
        // name, but only one of these clusters can run on this site.
        let queue: BTreeSet<String> = self
            .declared
            .iter()
            .filter(|id| self.settings.includes(id) && self.context_of(id) == access.context)
            .map(|id| id.namespaced_name())
            .collect();
        SiteDrills {
            settings: self.settings,
            records: SiteDrills::parse_records(config_map),
            copy,
            claim,
            queue_length: queue.len(),
            access: access.to_flags(),
            setup: self.checker.apply_accounts_hint(),
            now: self.checker.clock.started_at,
        }
    }
}

fn describe_leftovers(context: Option<String>, site: &SiteDrills<'_>) -> Option<ClusterReadiness> {
    let problems = site.check_leftovers();
    let identity = ClusterIdentity {
        cluster: site.settings.namespace.clone(),
        name: match &context {
            Some(context) => format!("drill namespace in {context}"),
            None => "drill namespace".to_owned(),
        },
        context,
    };
    (!problems.is_empty()).then(|| ClusterReadiness::new(identity, problems))
}
