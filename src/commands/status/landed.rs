//! What became of an incident in the base since it landed: by which commit it came, and who changed its overlay since. Told
//! by Git alone. Must never take what leeward wrote for a hand's work because a forge squashed it.

use crate::git::{Base, Commit, Landing, Repository};
use crate::kustomize::files::Files as _;
use crate::model::incident::{Incident, Stage};
use crate::model::path::RepoPath;
use crate::model::yaml::has_same_values;

/// The history of the base.
#[derive(Clone, Copy)]
pub(super) struct History<'a> {
    pub(super) repository: &'a Repository,
    pub(super) base: &'a Base,
}

impl History<'_> {
    /// Returns what became of an incident in the base: at whatever stage, or at one and later ones.
    fn became(&self, folder: &RepoPath, incident: &Incident, stage: Option<Stage>) -> anyhow::Result<Landing> {
        let is_of = |bytes: &[u8], stage| Incident::of_bytes(bytes).is_some_and(|found| found.stage >= stage);
        let holds = |bytes: &[u8]| stage.is_none_or(|stage| is_of(bytes, stage));
        let file = folder.join("incident.yaml")?;
        self.repository.landing(&self.base.commit, file.as_str(), &incident.id, &holds)
    }

    /// Returns the commit that brought an incident, if the history has it.
    pub(super) fn landed(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<String> {
        let Landing::Stands { commit, merge } = self.became(folder, incident, Some(incident.stage))? else {
            return Ok(String::new());
        };
        let said = commit.as_ref().map(|commit| format!(" since {}", commit.short()));
        let merge = merge.map(|merge| format!(", merged by {}", merge.short()));
        Ok(said.into_iter().chain(merge).collect())
    }

    /// Returns the commit by which the base has an incident, at whatever stage.
    pub(super) fn landing(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<Option<Commit>> {
        Ok(newest(self.became(folder, incident, None)?))
    }

    /// Returns the later stage from which the base went back to that of an incident, and the commit that did it.
    pub(super) fn went_back(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<Option<(Stage, Commit)>> {
        let file = folder.join("incident.yaml")?;
        let stage = |bytes: &[u8]| Incident::of_bytes(bytes).map(|found| found.stage);
        let holds = |bytes: &[u8]| stage(bytes) == Some(incident.stage);
        let landing = self.repository.landing(&self.base.commit, file.as_str(), &incident.id, &holds)?;
        let Some(by) = newest(landing) else { return Ok(None) };
        // The first commit of a history has none before it.
        let Ok(before) = self.repository.base(Some(&format!("{}^", by.id))) else { return Ok(None) };
        let was = self.repository.tree(&before.commit)?.read(file.as_str()).ok().and_then(|bytes| stage(&bytes));
        Ok(was.filter(|was| *was > incident.stage).map(|was| (was, by)))
    }

    /// Returns the commit that removed an incident from the base, if there is one.
    pub(super) fn taken_out_by(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<String> {
        Ok(match self.became(folder, incident, None)? {
            Landing::TakenOut(by) => format!("; {} `{}` removed it", by.short(), by.summary),
            Landing::Stands { .. } | Landing::Never => String::new(),
        })
    }

    /// Says who changed a file of an overlay by hand: a commit without leeward's trailer, in which what is recorded and what
    /// takes effect did not change together, as they do wherever a proposal lands, squashed or not.
    pub(super) fn edited(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<Option<String>> {
        let id = incident.id.as_str();
        let tree = self.repository.tree(&self.base.commit)?;
        let files = [folder.join("backup-patch.yaml")?, folder.join("incident.yaml")?];
        for file in &files {
            let Ok(current) = tree.read(file.as_str()) else {
                return Ok(Some(format!("`{file}` is gone")));
            };
            let holds = |bytes: &[u8]| has_same_values(bytes, &current);
            let landing = self.repository.landing(&self.base.commit, file.as_str(), id, &holds)?;
            let Some(by) = newest(landing) else { continue };
            if self.is_render(&by, &files, id)? || self.was_written(folder, incident, &files, (file, &current))? {
                continue;
            }
            return Ok(Some(format!("`{file}` by {} `{}`", by.short(), by.summary)));
        }
        Ok(None)
    }

    /// Returns whether a commit brought what leeward wrote: it has its trailer, or changed all of an overlay's files.
    fn is_render(&self, commit: &Commit, files: &[RepoPath], id: &str) -> anyhow::Result<bool> {
        let is_own = self.repository.is_leewards(commit, id)?;
        let changed = || files.iter().map(|file| self.repository.is_changed_by(commit, file.as_str()));
        Ok(is_own || changed().collect::<anyhow::Result<Vec<bool>>>()?.into_iter().all(|is_changed| is_changed))
    }

    /// Returns whether a file holds what leeward wrote last, as it does again once an edit was taken back.
    fn was_written(
        &self,
        folder: &RepoPath,
        incident: &Incident,
        files: &[RepoPath],
        (file, current): (&RepoPath, &[u8]),
    ) -> anyhow::Result<bool> {
        let landed = newest(self.became(folder, incident, Some(incident.stage))?);
        let ours = self.repository.newest_ours(&self.base.commit, &incident.id)?;
        for commit in ours.into_iter().chain(landed) {
            let bytes = self.repository.tree(&commit)?.read(file.as_str());
            if bytes.is_ok_and(|bytes| has_same_values(&bytes, current))
                && self.is_render(&commit, files, &incident.id)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the commit by which the base has a change.
fn newest(landing: Landing) -> Option<Commit> {
    match landing {
        Landing::Stands { commit, merge } => merge.or(commit),
        Landing::TakenOut(_) | Landing::Never => None,
    }
}
