//! What merging a change will do to the live cluster: Git before, Git after and the live objects → a report. Of the verb
//! `preview`, and for the text of a pull request. Writes nothing.

mod by_site;
mod changed;
mod given;
mod here;
mod observe;
mod owners;
mod reverted;
mod revisions;
mod select;
mod side;
mod sides;
mod source;
mod touched;

use crate::cli::{BuilderArgs, ChangeArgs, LiveArgs};
use crate::failure::Failure;
use crate::fleet::Fleet;
use crate::git::{Base, Repository, Trunk};
use crate::model::config::Config;
use crate::preview::Merged;
use crate::report::{BaseLine, PreviewReport, Summary};
use crate::workflow::recovery::{config_or_warning, load_fleet};
use crate::workflow::roots::builder;
use by_site::{SitePreviewer, SitePreviews};
use observe::LiveSide;
use revisions::revisions;
use sides::Sides;

/// What a run saw.
pub(super) struct Seen {
    pub(super) report: PreviewReport,
    /// The first root that could not be built.
    pub(super) failure: Option<Failure>,
    /// The exit code of what was seen.
    pub(super) code: u8,
    /// What a person has to know of who built.
    pub(super) notes: Vec<String>,
}

/// Returns what merging will do.
///
/// # Errors
/// Fails where git or the live side cannot be read; refuses revisions and files that cannot be used.
pub(super) fn look(
    repository: &Repository,
    change: &ChangeArgs,
    live: &LiveArgs,
    asked: &BuilderArgs,
) -> anyhow::Result<Seen> {
    let revisions = revisions(repository, change)?;
    let builder = builder(asked);
    let surveyed = sides::survey(repository, &revisions, change)?;

    // Contexts come from the base branch, so that a pull request cannot redirect its own preview. An invalid
    // `leeward.yaml` must not block the pull request that repairs it.
    let base_tree = repository.tree(&revisions.moved.as_ref().unwrap_or(&revisions.base).commit)?;
    let reads_server = live.live.is_empty();
    let (config, config_warning) = if reads_server { config_or_warning(&base_tree) } else { (Config::default(), None) };
    let uses_configured_contexts = config.has_contexts() && live.cluster.context.is_none();

    // The live side is opened, and asked for what is known to be needed, while the roots are built. Of the roots that change,
    // flags may leave some out.
    let opening = (!uses_configured_contexts)
        .then(|| LiveSide::open(live, asked.timeout, surveyed.wanted(change.cluster.is_empty())));
    let sides = surveyed.build(&builder)?;
    let reverted = reverted::reverted(repository, &revisions, &sides)?;
    let Sides { mut changed, mut findings, failure } = sides;
    findings.extend(reverted);
    let Trunk { branch, is_default, addresses } = repository.trunk(&revisions.base)?;
    let merged = Merged { branch, is_default, addresses };
    findings.extend(select::named(&mut changed, &change.cluster)?);
    findings.extend(config_warning);

    let needs_fleet = config.has_contexts() || (reads_server && changed.iter().any(|one| one.root.owner.is_none()));
    let fleet = if needs_fleet { load_fleet(&base_tree, &builder, config)? } else { Fleet::default() };
    let previewer = SitePreviewer::new(&fleet, merged);
    let previews = match opening {
        Some(opening) => {
            let live = opening.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            previewer.preview_one_site(live, changed)?
        }
        None => previewer.preview_configured_sites(live, asked.timeout, changed)?,
    };
    let SitePreviews { roots, sources, requests, .. } = previews;
    let failure = previews.failure.or(failure);
    findings.extend(previews.findings);

    for hint in findings.iter_mut().filter_map(|finding| finding.hint.as_mut()) {
        *hint = hint.clone().in_repository(&change.repo, change.base.as_deref());
    }
    let revision_line = |revision: &Base| BaseLine { name: revision.name.clone(), commit: revision.commit.id.clone() };
    let report = PreviewReport {
        base: revision_line(&revisions.base),
        head: revision_line(&revisions.head),
        live: sources.join(", "),
        requests,
        builder: builder.describe(),
        roots,
        findings,
        next: None,
        is_partial: failure.is_some(),
    };
    // A read that failed weighs most, then a root that could not be built, then differences elsewhere.
    let code = match &failure {
        Some(failure) if !Summary::of(&report.roots).failed => failure.kind.exit_code(),
        _ => report.summary().exit_code(),
    };
    Ok(Seen { report, failure, code, notes: builder.notes() })
}
