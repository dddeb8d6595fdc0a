//! Finds incidents in Git: in the base, on leeward's branches, and merged ones that were removed again. Builds nothing.
//! Anybody can push a branch, so an unreadable one gets a finding and does not stop the search.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use super::landed::History;
use super::row::{Key, Proposed, Row, key};
use crate::discovery;
use crate::git::{Base, Repository};
use crate::lifecycle::has_resume_stage;
use crate::model::finding::Finding;
use crate::model::incident::{Incident, Stage};
use crate::model::path::RepoPath;
use crate::report::{Standing, lasting};
use crate::workflow::recovery::{Branches, describe_misplaced, placed};

/// After how long without a move a proposal counts as abandoned.
const LEFT_ALONE: SignedDuration = SignedDuration::from_hours(7 * 24);

/// For how long a removed incident is shown after its branch is deleted.
const TOLD_FOR: SignedDuration = SignedDuration::from_hours(30 * 24);

/// What the search reads.
pub(super) struct Search<'a> {
    pub(super) repository: &'a Repository,
    pub(super) base: &'a Base,
    pub(super) now: Timestamp,
    pub(super) branches: Branches,
    /// Where the newest stage that is proposed of each incident is among those of the branches.
    newest: BTreeMap<Key, usize>,
}

impl<'a> Search<'a> {
    pub(super) fn new(repository: &'a Repository, base: &'a Base, now: Timestamp, branches: Branches) -> Self {
        let mut newest: BTreeMap<Key, usize> = BTreeMap::new();
        for (index, (_, incident)) in branches.open.iter().enumerate() {
            let known = newest.entry(key(incident)).or_insert(index);
            *known = if branches.open[*known].1.stage <= incident.stage { index } else { *known };
        }
        Self { repository, base, now, branches, newest }
    }

    /// Returns what tells how incidents came to the base.
    fn history(&self) -> History<'_> {
        History { repository: self.repository, base: self.base }
    }

    /// Returns the incidents of the base.
    pub(super) fn standing(&self) -> anyhow::Result<(Vec<Row>, Vec<Finding>)> {
        let tree = self.repository.tree(&self.base.commit)?;
        let mut rows = Vec::new();
        let mut findings = Vec::new();
        for file in discovery::incidents(&tree, &tree.walk()?)? {
            let folder = file.path.parent();
            match file.read() {
                Ok(incident) if placed(&folder, &incident) => rows.push(self.row(folder, incident)?),
                Ok(incident) => findings.push(describe_misplaced(&file, &incident)),
                Err(why) => {
                    let fact = format!("`{}` cannot be read: {}", file.path, why.fact);
                    rows.push(Row::unreadable(&folder, &file.root, fact));
                }
            }
        }
        Ok((rows, findings))
    }

    /// Returns the row of an incident of the base.
    fn row(&self, folder: RepoPath, incident: Incident) -> anyhow::Result<Row> {
        let (standing, fact) = match self.history().edited(&folder, &incident)? {
            Some(by) => (Standing::Edited, format!("in {}, edited by hand since: {by}", self.base.name)),
            None => (Standing::InBase, format!("in {}{}", self.base.name, self.history().landed(&folder, &incident)?)),
        };
        let proposed = match self.newest.get(&key(&incident)) {
            Some(index) => Some(self.proposed_by(*index)?),
            None => self.again(&folder, &incident)?,
        };
        let left =
            proposed.as_ref().and_then(|one| Some(format!("; {} is proposed and {}", one.branch, one.left.as_ref()?)));
        let fact = fact + &left.unwrap_or_default();
        let may_be_back = incident.stage == Stage::Protect && has_resume_stage(&incident);
        let back = if may_be_back { self.history().went_back(&folder, &incident)? } else { None };
        let by = back.as_ref();
        let by = by.map(|(was, by)| format!("; {} `{}` took stage {} out", by.short(), by.summary, was.word()));
        let fact = fact + &by.unwrap_or_default();
        let reverted = back.map(|(stage, _)| Incident { stage, ..incident.clone() });
        let since = self.history().landing(&folder, &incident)?.map(|by| self.repository.made_at(&by)).transpose()?;
        Ok(Row { proposed, reverted, since, ..Row::new(incident, folder, standing, fact) })
    }

    /// Returns what proposes the stage that stands once more: a branch made on a base that had it.
    fn again(&self, folder: &RepoPath, incident: &Incident) -> anyhow::Result<Option<Proposed>> {
        let branch = format!("leeward/{}/{}", incident.id, incident.stage.word());
        let (Some(tip), Some(landed)) = (self.branches.tips.get(&branch), self.history().landing(folder, incident)?)
        else {
            return Ok(None);
        };
        let root = RepoPath::parse(&incident.cluster.root)?;
        let changed = self.repository.changed_paths(&self.base.commit, tip)?;
        let is_own = changed.iter().any(|path| RepoPath::parse(path).is_ok_and(|path| path.is_in(&root)));
        if !is_own || !self.repository.is_ancestor(&landed, tip)? {
            return Ok(None);
        }
        self.on(branch, incident.stage).map(Some)
    }

    /// Returns what one of the incidents of the branches proposes.
    fn proposed_by(&self, index: usize) -> anyhow::Result<Proposed> {
        let (branch, incident) = &self.branches.open[index];
        self.on(branch.clone(), incident.stage)
    }

    fn on(&self, branch: String, stage: Stage) -> anyhow::Result<Proposed> {
        let tip = self.branches.tips[&branch].clone();
        let moved_at = self.repository.made_at(&tip)?;
        let is_left = self.now.duration_since(moved_at) > LEFT_ALONE;
        let left = is_left.then(|| format!("unchanged for {}", lasting(self.now.duration_since(moved_at).as_secs())));
        let revision = self.repository.name_with(&branch, &tip)?;
        Ok(Proposed { stage, branch, revision, tip, left })
    }

    /// Returns the incidents that are on branches alone.
    pub(super) fn proposed(&self, known: &BTreeSet<Key>) -> anyhow::Result<Vec<Row>> {
        let unknown = self.newest.iter().filter(|(key, _)| !known.contains(key));
        unknown.map(|(_, index)| self.proposal(*index)).collect()
    }

    /// Returns the row of an incident that is on a branch alone.
    fn proposal(&self, index: usize) -> anyhow::Result<Row> {
        let incident = &self.branches.open[index].1;
        let proposed = self.proposed_by(index)?;
        let folder = RepoPath::parse(&incident.cluster.root)?.join("recovery")?.join(&incident.id)?;
        let (standing, left) = match &proposed.left {
            Some(left) => (Standing::Abandoned, format!(" and {left}")),
            None => (Standing::Proposed, String::new()),
        };
        let before = self.history().taken_out_by(&folder, incident)?;
        let fact = format!("proposed on {}{left}, not in {}{before}", proposed.branch, self.base.name);
        Ok(Row { proposed: Some(proposed), ..Row::new(incident.clone(), folder, standing, fact) })
    }

    /// Returns the incidents that the base has no more: of branches that were merged, and since a forge deletes those, of
    /// files that went from it not long ago.
    pub(super) fn taken_out(&self, known: &BTreeSet<Key>) -> anyhow::Result<Vec<Row>> {
        let mut rows: BTreeMap<Key, Row> = BTreeMap::new();
        // Branches of several stages may be left.
        let is_later = |known: Option<&Row>, incident: &Incident| {
            known.and_then(|row| row.incident.as_ref()).is_none_or(|known| known.stage < incident.stage)
        };
        for (branch, tip) in &self.branches.merged {
            let tree = self.repository.tree(tip)?;
            for file in discovery::incidents(&tree, &tree.walk()?)? {
                let (Some(incident), folder) = (Incident::of_bytes(&file.bytes), file.path.parent()) else { continue };
                let key = key(&incident);
                let is_own = branch.split('/').nth(1) == Some(incident.id.as_str()) && placed(&folder, &incident);
                if !is_own || known.contains(&key) || !is_later(rows.get(&key), &incident) {
                    continue;
                }
                let by = self.history().taken_out_by(&folder, &incident)?;
                let fact = format!("{branch} was merged, but is no longer in {}{by}", self.base.name);
                rows.insert(key, Row::new(incident, folder, Standing::TakenOut, fact));
            }
        }
        let since = self.now.checked_sub(TOLD_FOR).unwrap_or(Timestamp::MIN);
        for gone in self.repository.removed(&self.base.commit, "incident.yaml", since)? {
            let (Some(incident), Ok(path)) = (Incident::of_bytes(&gone.bytes), RepoPath::parse(&gone.path)) else {
                continue;
            };
            let key = key(&incident);
            let folder = path.parent();
            if known.contains(&key) || !placed(&folder, &incident) {
                continue;
            }
            let by = format!("{} `{}`", gone.commit.short(), gone.commit.summary);
            let fact = format!("it was in {}; {by} removed it", self.base.name);
            let known = rows.get(&key);
            let fact = known.map_or(fact, |row| row.fact.clone());
            if is_later(known, &incident) {
                rows.insert(key, Row::new(incident, folder, Standing::TakenOut, fact));
            }
        }
        Ok(rows.into_values().collect())
    }
}
