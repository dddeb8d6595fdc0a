//! `leeward` without a verb: where the repository stands, and what to type. Reads Git alone. Must never fail over something
//! that cannot be read: it says what that is.

use jiff::Timestamp;

use super::read;
use crate::cli::{ClusterArgs, Format, StatusArgs, StatusForgeArgs};
use crate::commands::Answer;
use crate::commands::next::Command;
use crate::discovery::SurveyedTree;
use crate::failure::hint_of;
use crate::git::Repository;
use crate::model::cluster::Cluster;
use crate::model::finding::Level;
use crate::redact;
use crate::report::{self, Overview, Unread};
use crate::suggestion::{Hint, Subcommand, SuggestedCommand};
use crate::workflow::errors::causes;
use crate::workflow::recovery::storages_in_use;
use crate::workflow::roots::{self, builder};

/// Answers as `status` does, or says what to type if no incident is open.
pub(in crate::commands) fn overview(args: &StatusArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    if matches!(format, Format::Json | Format::Markdown) {
        return super::run(args, format, now);
    }
    // Whatever variables say: nobody waits for a cluster or a forge here.
    let forge = StatusForgeArgs { pr: false, ..args.forge.clone() };
    let args = &StatusArgs { cluster: ClusterArgs::default(), forge, ..args.clone() };
    let mut clusters = Vec::new();
    let mut unread = Vec::new();
    let mut ending = Vec::new();
    let mut unmanaged = Vec::new();
    let known = read(args, now).and_then(|(report, failure, notes)| {
        if report.incidents.is_empty() {
            BaseClusters { clusters, unmanaged, unread } = clusters_of(args)?;
            let urgent = ["key-expires", "kustomization-incomplete"];
            let warnings = report.findings.iter().filter(|finding| urgent.iter().any(|id| finding.id == *id));
            ending.extend(warnings.map(|finding| finding.fact.clone()));
        }
        unread.extend(failure.map(|failure| Unread { fact: failure.fact, hint: failure.hint }));
        Ok((report, notes))
    });
    if let Ok((report, notes)) = &known
        && !report.incidents.is_empty()
    {
        let notes = unread.into_iter().map(|unread| unread.fact).chain(notes.iter().cloned()).collect();
        return Ok(Answer { notes, ..Answer::of(report, format) });
    }
    unread.extend(known.as_ref().err().map(why));
    // Clusters without backups count if there are no others.
    let (backed_up, others): (Vec<_>, Vec<_>) =
        clusters.into_iter().partition(|cluster: &Cluster| !cluster.backup.storages.is_empty());
    let clusters = if backed_up.is_empty() { others } else { backed_up };
    let mut diagnose = Command::new("diagnose");
    if let Some((first, others)) = clusters.split_first() {
        let is_unique = others.iter().all(|other| other.id.short() != first.id.short());
        diagnose.flag("--cluster", Some(&if is_unique { first.id.short() } else { first.id.to_string() }));
    }
    diagnose.place(&args.which.repo, args.which.base.as_ref());
    let of_cluster = (!clusters.is_empty()).then(|| diagnose.line());
    Ok(Answer::done(report::overview(&Overview {
        is_known: known.is_ok(),
        clusters: clusters.len(),
        storages: storages_in_use(&clusters.iter().collect::<Vec<_>>()),
        unmanaged,
        ending,
        unread,
        next: of_cluster.into_iter().chain(["leeward diagnose FILE".to_owned()]).map(Into::into).collect(),
    })))
}

/// The clusters of the base.
struct BaseClusters {
    clusters: Vec<Cluster>,
    /// Descriptions of the clusters that leeward cannot change.
    unmanaged: Vec<String>,
    unread: Vec<Unread>,
}

/// Returns the clusters of the base, and what could not be read.
fn clusters_of(args: &StatusArgs) -> anyhow::Result<BaseClusters> {
    let repository = Repository::open(&args.which.repo)?;
    let base = repository.base(args.which.base.as_deref())?;
    let tree = repository.tree(&base.commit)?;
    let builder = builder(&args.builder);
    let mut clusters = Vec::new();
    let mut unread = Vec::new();
    let inventory = SurveyedTree::read(&tree, &tree.walk()?, &tree.remote_addresses()?)?.inventory(&[])?;
    let unmanaged = inventory.unmanaged.iter().map(|cluster| redact::text(&cluster.to_string())).collect();
    let surveyed = inventory.survey;
    let missed = surveyed.findings.into_iter().filter(|finding| finding.level != Level::Note);
    unread.extend(missed.map(|finding| Unread { fact: finding.fact, hint: finding.hint }));
    for root in surveyed.roots {
        match roots::clusters_of(&tree, &root, &builder) {
            Ok(built) => clusters.extend(built),
            Err(error) => unread.push(why(&error.context(format!("failed to read the clusters of `{}`", root.path)))),
        }
    }
    Ok(BaseClusters { clusters, unmanaged, unread })
}

/// Returns why something could not be read. Flags that help are those of `status`.
fn why(error: &anyhow::Error) -> Unread {
    let typed = |hint: &Hint| match hint {
        Hint::Flags(flags) => SuggestedCommand::leeward(Subcommand::Status).append(flags).into(),
        other => other.clone(),
    };
    Unread { fact: causes(error).join(": "), hint: hint_of(error).map(typed) }
}
