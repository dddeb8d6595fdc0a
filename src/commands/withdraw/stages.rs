//! Which stages of an incident are proposed, and which are merged.

use std::collections::BTreeSet;

use anyhow::Context as _;
use clap::ValueEnum as _;

use crate::discovery;
use crate::failure::{Failure, refused};
use crate::git::{Base, Commit, Repository};
use crate::lifecycle::{self, BackupEvidence, IncidentState, Rollout, Undo};
use crate::model::incident::{Incident, Stage};
use crate::model::name::{IncidentId, nearest};
use crate::workflow::recovery::Branches;

/// What Git has of an incident.
pub(super) struct Stages {
    /// The stages that are proposed.
    open: Vec<Stage>,
    /// The last one that is merged.
    merged: Option<Stage>,
    /// How the last merged stage is undone.
    undo: Option<Undo>,
    /// The storage that failed; `None` if it still works.
    pub(super) failed: Option<String>,
}

impl Stages {
    /// Returns what the base and leeward's branches have.
    pub(super) fn read(
        (repository, base): (&Repository, &Base),
        branches: &Branches,
        id: &IncidentId,
    ) -> anyhow::Result<Self> {
        let standing = incidents(repository, &base.commit, id)?;
        let is_open = |stage: &Stage| branches.tips.contains_key(&format!("leeward/{id}/{}", stage.word()));
        let open = Stage::value_variants().iter().copied().filter(is_open).collect();
        let mut known =
            standing.iter().chain(branches.open.iter().map(|(_, one)| one)).filter(|one| one.id == id.as_str());
        let failed = known.find(|one| one.action.is_outage()).and_then(|one| one.old_homes().into_iter().next());
        let last = standing.iter().max_by_key(|incident| incident.stage.position());
        let undo = last.map(|incident| {
            lifecycle::undo(
                IncidentState::new(incident, incident.pitr.was_enabled),
                Rollout::Merged(BackupEvidence::Unknown),
            )
        });
        Ok(Self { open, merged: last.map(|incident| incident.stage), undo, failed })
    }

    /// Returns the stage to take back: the one that was asked for, else the one that is proposed, else the one that could be.
    ///
    /// # Errors
    /// Refuses a stage that is merged, and to choose between two.
    pub(super) fn chosen(&self, asked: Option<Stage>, place: (&IncidentId, &Base)) -> Result<Stage, Failure> {
        match (asked, self.open.as_slice(), self.merged) {
            (Some(stage), open, merged) if open.contains(&stage) || merged < Some(stage) => Ok(stage),
            (Some(stage), ..) => Err(self.is_merged(stage, place)),
            (None, [stage], _) => Ok(*stage),
            (None, [], last) => {
                let next = Stage::value_variants().iter().find(|stage| last < Some(**stage));
                next.copied().ok_or_else(|| self.is_merged(Stage::Cleanup, place))
            }
            (None, [.., last], _) => Err(refused(format!("several stages of `{}` are proposed", place.0))
                .hint(format!("--stage {}", last.word()))),
        }
    }

    /// Refuses an incident of which nothing was proposed, but something is merged.
    pub(super) fn refuse_merged(&self, place: (&IncidentId, &Base)) -> Result<(), Failure> {
        self.merged.map_or(Ok(()), |stage| Err(self.is_merged(stage, place)))
    }

    /// The refusal of a stage that is merged.
    fn is_merged(&self, stage: Stage, (id, base): (&IncidentId, &Base)) -> Failure {
        let fact = format!("of `{id}` is merged into {}", base.name);
        let stage = stage.word();
        if let Some(Undo::Failback(_)) = self.undo {
            return refused(format!("stage {stage} {fact}: only another proposal takes it back"))
                .hint(format!("leeward propose --incident {id} --stage failback"));
        }
        refused(format!("stage {stage} {fact}: there is nothing to withdraw"))
            .hint(format!("leeward status --incident {id}"))
    }
}

/// Returns the incidents that have an open proposal, the one whose name is the nearest first.
pub(super) fn proposed(branches: &Branches, typed: &IncidentId) -> Vec<String> {
    let ids = branches.tips.keys().filter_map(|name| IncidentId::parse(name.split('/').nth(1)?).ok());
    let mut open: Vec<String> = ids.map(|id| id.to_string()).collect::<BTreeSet<_>>().into_iter().collect();
    let first = nearest(typed.as_str(), open.iter().map(String::as_str)).map(str::to_owned);
    open.sort_by_key(|id| Some(id) != first.as_ref());
    open
}

/// Returns what a commit has of an incident, one for each cluster.
fn incidents(repository: &Repository, commit: &Commit, id: &IncidentId) -> anyhow::Result<Vec<Incident>> {
    let tree = repository.tree(commit)?;
    let files = discovery::incidents(&tree, &tree.walk()?)?;
    let own = files.iter().filter(|file| format!("/{}", file.path).contains(&format!("/recovery/{id}/")));
    own.map(|file| file.read().with_context(|| format!("failed to read `{}`", file.path))).collect()
}
