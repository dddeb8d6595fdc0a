//! Git before and Git after: the roots whose files differ between the two revisions, and what each builds to.
//! A root that builds on one side alone is withheld and named: it must never look like a mass creation or deletion.

use std::collections::BTreeSet;
use std::panic::resume_unwind;
use std::thread;

use super::changed::Changed;
use super::observe::Ahead;
use super::owners;
use super::revisions::Revisions;
use super::side::Side;
use super::touched::{is_touched, parsed, unread};
use crate::builder::Builder;
use crate::cli::ChangeArgs;
use crate::failure::Failure;
use crate::git::{Base, Repository};
use crate::model::finding::Finding;
use crate::model::live::Live;
use crate::model::object::{Object, PXC_GROUP};
use crate::model::path::RepoPath;
use crate::model::shell::quoted;
use crate::preview::{self, Deployed};

/// What changes between two revisions.
pub(super) struct Sides {
    /// The roots that change.
    pub(super) changed: Vec<Changed>,
    /// What the approver has to know of the whole run.
    pub(super) findings: Vec<Finding>,
    /// The first root that could not be built.
    pub(super) failure: Option<Failure>,
}

/// Two revisions, surveyed: which roots change, before anything is built.
pub(super) struct Surveyed<'a> {
    /// Where the revisions are.
    repository: &'a Repository,
    /// The two revisions.
    revisions: &'a Revisions,
    /// Git before and Git after.
    sides: (Side, Side),
    /// The roots that change.
    changing: Vec<RepoPath>,
    /// What the approver has to know of the files.
    findings: Vec<Finding>,
}

/// Returns which roots change between two revisions.
///
/// # Errors
/// Fails when a tree cannot be read.
pub(super) fn survey<'a>(
    repository: &'a Repository,
    revisions: &'a Revisions,
    args: &ChangeArgs,
) -> anyhow::Result<Surveyed<'a>> {
    let (before, after) =
        both(repository, |twin| Side::of(twin, &revisions.base, args), || Side::of(repository, &revisions.head, args))?;
    let mut before = before?;
    let mut after = after?;
    before.align_plain_roots(&after, &repository.tree(&revisions.base.commit)?)?;
    after.align_plain_roots(&before, &repository.tree(&revisions.head.commit)?)?;
    let paths = repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;
    let (paths, odd) = parsed(&paths);
    let mut changing = Vec::new();
    let mut read = BTreeSet::new();
    let mut findings: Vec<Finding> = odd.into_iter().collect();
    let roots: BTreeSet<&RepoPath> = before.roots.keys().chain(after.roots.keys()).collect();
    for path in roots {
        let old = before.inputs(path);
        let new = after.inputs(path);
        let inputs = match (&old, &new) {
            (Ok(old), Ok(new)) => old.union(new).cloned().collect(),
            _ => BTreeSet::from([path.clone()]),
        };
        let is_touched = is_touched(&inputs, &paths) || before.roots.get(path) != after.roots.get(path);
        read.extend(inputs);
        if is_touched {
            changing.push(path.clone());
        } else {
            findings.extend(old.err().or(new.err()).map(|error| unsure(path, error)));
        }
    }
    findings.extend(unread(&paths, &read));
    if let Some(moved) = &revisions.moved {
        findings.extend(overtaken(repository, revisions, moved, &read)?);
    }
    Ok(Surveyed { repository, revisions, sides: (before, after), changing, findings })
}

impl Surveyed<'_> {
    /// Returns what the live side is asked for ahead: the controllers' objects that apply the roots that change, where all are
    /// previewed, and the schemas of the operator where one of them can hold a cluster.
    pub(super) fn wanted(&self, is_whole: bool) -> Ahead {
        let (before, after) = &self.sides;
        let nothing = |path| Deployed { path, before: Vec::new(), after: Vec::new(), in_base: true, in_head: true };
        let roots = self.changing.iter().filter_map(|path| after.roots.get(path).or_else(|| before.roots.get(path)));
        let owners = roots.filter(|_| is_whole).filter_map(|root| root.owner.as_ref());
        let owners = owners.flat_map(|owner| {
            preview::controllers_wanted(&nothing(owner.file.clone()), Some(&owner.manifest), &Live::default())
        });
        let sides = [(after, &self.revisions.head), (before, &self.revisions.base)];
        let may_hold_clusters =
            sides.into_iter().any(|(side, revision)| side.names_cluster(self.repository, revision, &self.changing));
        (owners.collect(), may_hold_clusters.then(|| format!("{PXC_GROUP}/v1")).into_iter().collect())
    }

    /// Builds the roots that change, Git before on a thread of its own.
    ///
    /// # Errors
    /// Fails when a revision cannot be read any more.
    pub(super) fn build(self, builder: &Builder) -> anyhow::Result<Sides> {
        let Self { repository, revisions, sides: (old, new), changing, findings } = self;
        let second = builder.twin();
        let ((second, before), after) = both(
            repository,
            |twin| {
                let built = old.build(twin, &revisions.base, &changing, &second);
                (second, built)
            },
            || new.build(repository, &revisions.head, &changing, builder),
        )?;
        builder.take_in(second);
        let mut sides = Sides { changed: Vec::new(), findings: Vec::new(), failure: None };
        for (path, (before, after)) in changing.iter().zip(before?.into_iter().zip(after?)) {
            sides.add(path, (&old, &new), before.and_then(|before| Ok((before, after?))));
        }
        sides.findings.extend(findings);
        Ok(sides)
    }
}

/// Does something with a repository on a thread of its own and something else here.
fn both<T: Send, U>(
    repository: &Repository,
    there: impl FnOnce(&Repository) -> T + Send,
    here: impl FnOnce() -> U,
) -> anyhow::Result<(T, U)> {
    let twin = repository.twin()?;
    Ok(thread::scope(|scope| {
        let there = scope.spawn(move || there(&twin));
        let here = here();
        (there.join().unwrap_or_else(|panic| resume_unwind(panic)), here)
    }))
}

/// Says that a root may change too: what it reads is not known.
fn unsure(path: &RepoPath, error: &anyhow::Error) -> Finding {
    let fact = format!(
        "`{path}` may change too, but is not previewed, because leeward cannot tell which files it reads: {}",
        crate::workflow::errors::causes(error).join(": ")
    );
    Finding::warn("root-unsure", fact)
}

/// Says that the base branch went on where the previewed roots read.
fn overtaken(
    repository: &Repository,
    revisions: &Revisions,
    tip: &Base,
    read: &BTreeSet<RepoPath>,
) -> anyhow::Result<Option<Finding>> {
    let since = repository.changed_paths(&revisions.base.commit, &tip.commit)?;
    let known: BTreeSet<RepoPath> = since.iter().filter_map(|path| RepoPath::parse(path).ok()).collect();
    // A name that cannot be followed may be one that is read.
    if known.len() == since.len() && !is_touched(read, &known) {
        return Ok(None);
    }
    let fact = format!(
        "`{}` has newer commits than `{}`, in files that are deployed: merging gives another result than shown",
        tip.name, revisions.head.name
    );
    let head = revisions.head.name.as_str();
    let parts: Vec<&str> = head.rsplit('/').take(3).collect();
    let hint = if let ["protect", incident, "leeward"] = parts[..] {
        // A merge would conflict if both open an incident of the same root.
        format!("leeward propose --incident {}", quoted(incident))
    } else {
        let is_here = repository.head(None).is_ok_and(|here| here.commit == revisions.head.commit);
        let switch = if is_here { String::new() } else { format!("git checkout {} && ", quoted(head)) };
        format!("{switch}git merge {}", quoted(&tip.name))
    };
    Ok(Some(Finding::warn("base-moved", fact).hint(hint)))
}

impl Sides {
    /// Adds a root that changes.
    fn add(
        &mut self,
        path: &RepoPath,
        (before, after): (&Side, &Side),
        built: anyhow::Result<(Vec<Object>, Vec<Object>)>,
    ) {
        match built {
            Ok((old, new)) => {
                let in_base = before.has(path);
                let in_head = after.has(path);
                let deployed = Deployed { path: path.clone(), before: old, after: new, in_base, in_head };
                let root = after.roots.get(path).or_else(|| before.roots.get(path));
                let old = before.roots.get(path);
                self.findings.extend(owners::findings(path, (&before.roots, &after.roots)));
                let is_deployed = after.roots.contains_key(path);
                self.changed
                    .extend(root.into_iter().flat_map(|root| Changed::each(root, (old, is_deployed), &deployed)));
            }
            Err(error) => self.withhold(path, &error),
        }
    }

    /// Says that a root cannot be built, and so not previewed.
    fn withhold(&mut self, path: &RepoPath, error: &anyhow::Error) {
        let causes = crate::workflow::errors::causes(error).join(": ");
        let hint = crate::failure::hint_of(error).cloned();
        let mut finding = Finding::warn("root-unbuilt", format!("`{path}` is not previewed: {causes}"));
        finding.hint.clone_from(&hint);
        self.findings.push(finding);
        let kind = crate::failure::kind_of(error);
        self.failure.get_or_insert(Failure { kind, fact: format!("`{path}` could not be built: {causes}"), hint });
    }
}
