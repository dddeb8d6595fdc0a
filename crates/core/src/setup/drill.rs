//! Decides what the drills need on a site.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::failure::Failure;
use crate::model::cluster::Cluster;
use crate::model::drill_settings::DrillSettings;
use crate::model::quantity::Quantity;

/// The namespaces and the space that the drills of one site use.
#[derive(Debug, Serialize)]
pub struct DrillSite<'a> {
    namespace: &'a str,
    source_namespaces: BTreeSet<&'a str>,
    /// The size of the largest data volume. `None` unless Git shows every size.
    storage: Option<String>,
}

impl<'a> DrillSite<'a> {
    /// Returns `None` if none of the site's `clusters` gets a drill.
    pub fn new(settings: &'a DrillSettings, clusters: &[&'a Cluster]) -> Option<Self> {
        let mut drilled = clusters.to_vec();
        drilled.retain(|cluster| settings.includes(&cluster.id));
        let sizes: Option<Vec<Quantity>> = drilled
            .iter()
            .map(|cluster| Quantity::parse(cluster.data_volume_size.as_ref()?).ok())
            .collect();
        let largest = sizes.into_iter().flatten().max_by_key(Quantity::bytes);

        (!drilled.is_empty()).then(|| Self {
            namespace: &settings.namespace,
            source_namespaces: drilled
                .iter()
                .filter_map(|cluster| cluster.id.namespace.as_deref())
                .collect(),
            storage: largest.map(|size| size.to_string()),
        })
    }
}

/// Refuses a namespace for drills that leeward's accounts or a database cluster also use. If
/// `is_complete` says that `clusters` has all clusters of the repository, also refuses a cluster
/// name in the settings that matches none of them.
pub fn check_drill_settings(
    settings: &DrillSettings,
    account_namespace: &str,
    clusters: &[Cluster],
    is_complete: bool,
) -> Result<(), Failure> {
    if settings.namespace == account_namespace {
        return Err(settings.refuse_namespace("leeward's accounts and their tokens"));
    }

    let ids: Vec<_> = clusters.iter().map(|cluster| &cluster.id).collect();
    settings.check_namespace(&ids)?;
    if is_complete {
        settings.check_selectors(&ids)?;
    }
    Ok(())
}
