//! Lists the Restores of the clusters, with one request for each namespace.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_adapters::threads::parallel;
use leeward_core::model::observed::RestoreObject;

use super::observer::Observer;

/// `clusters` has the positions of the clusters.
pub(super) fn list_restores(observer: &mut Observer<'_>, clusters: Vec<usize>) {
    let mut namespaces = BTreeMap::new();
    for index in clusters {
        let live = observer.subjects[index].expect_live();
        let key = (&live.access.context, &live.namespace);
        namespaces
            .entry(key)
            .or_insert_with(Vec::new)
            .push((index, live));
    }

    let namespaces: Vec<_> = namespaces.into_values().collect();
    let sites = observer.snapshot.workspace.sites();
    let results = parallel::map(&namespaces, |members| {
        let (_, live) = members[0];
        let client = sites
            .connect(&live.access)
            .map_err(|error| to_failure(&error).message)?;
        let objects = live.list_restores(&client).map_err(|error| error.message)?;

        let mut by_cluster: BTreeMap<String, Vec<RestoreObject>> = BTreeMap::new();
        for restore in objects.iter().map(RestoreObject::from_value) {
            by_cluster
                .entry(restore.cluster.clone())
                .or_default()
                .push(restore);
        }
        Ok::<_, String>(by_cluster)
    });

    for (members, result) in namespaces.iter().zip(results) {
        for (index, live) in members {
            observer.clusters[*index].facts.restores = Some(match &result {
                Ok(by_cluster) => Ok(by_cluster.get(&live.name).cloned().unwrap_or_default()),
                Err(reason) => Err(reason.clone()),
            });
        }
    }
}
