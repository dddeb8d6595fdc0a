//! The inputs of a review that come from the repository and from the live cluster.

use super::change::BeforeAndAfter;
use super::neighbours::Neighbours;
use super::settings::OperatorInUse;
use crate::model::incident::Incident;
use crate::model::live::{LiveData, RequestError};
use crate::model::observed::BackupObject;
use crate::preview::DeclaredSecrets;

/// The input of a review, other than the cluster's settings.
pub struct ReviewFacts<'a> {
    pub operator: BeforeAndAfter<OperatorInUse>,
    /// The cluster's Backups. `None` if they were not requested.
    pub backups: Option<Result<Vec<BackupObject>, RequestError>>,
    /// The clusters of the whole repository. `None` if the change needs no comparison with them.
    pub neighbours: Option<&'a BeforeAndAfter<Neighbours>>,
    pub secrets: &'a DeclaredSecrets,
    /// The records, from both revisions, of the incidents for which leeward has proposed the change.
    pub incidents: &'a [Incident],
    pub live: &'a LiveData,
}
