//! The reads that the polls of one site share.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use leeward_adapters::kubernetes::KubeClient;
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::verify::DesiredCluster;
use serde_json::Value;

use super::controller::read_controllers_and_clusters;
use super::operator::read_schemas;
use super::reader::PollReader;

#[derive(Default)]
pub(super) struct SharedReads {
    schemas: OnceCell<BTreeMap<String, Value>>,
    /// A poll takes these instead of sending its own requests.
    pub(super) objects: BTreeMap<ObjectId, ReadResult>,
}

impl SharedReads {
    /// Reads many clusters and their controllers at once. The results age during the round, so they
    /// suit only polls that create nothing.
    pub(super) fn prefetch(&mut self, client: &KubeClient, mut clusters: Vec<&DesiredCluster>) {
        // Prefetch only the clusters whose controller Git declares. Any other controller is found
        // through the live cluster and read after it. A prefetched cluster could then be much older
        // than the controller's status.
        clusters.retain(|desired| desired.root.owner.is_some());

        let mut reader = PollReader::new(client, "");
        read_controllers_and_clusters(&mut reader, &clusters);
        self.objects = reader.cache.objects;
    }

    /// Returns the schemas of the operator's kinds.
    pub(super) fn schemas(&self, client: &KubeClient) -> &BTreeMap<String, Value> {
        self.schemas.get_or_init(|| read_schemas(client))
    }
}
