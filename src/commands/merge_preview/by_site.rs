//! Compares each changed root with the API server that runs its clusters.

use std::collections::BTreeMap;

use super::changed::Changed;
use super::observe::{Ahead, LiveSide};
use super::source::Source;
use crate::cli::LiveArgs;
use crate::failure::{Failure, outside};
use crate::fleet::{Fleet, Mismatch};
use crate::model::cluster::ClusterId;
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::preview::{Merged, RootPreview};
use crate::workflow::forges as reach;
use crate::workflow::sites;

/// The previews from all sites.
#[derive(Default)]
pub(super) struct SitePreviews {
    pub(super) roots: Vec<RootPreview>,
    pub(super) findings: Vec<Finding>,
    /// A description of each source of live objects.
    pub(super) sources: Vec<String>,
    pub(super) requests: Option<usize>,
    /// The first error, if one of several sites could not be read.
    pub(super) failure: Option<Failure>,
}

pub(super) struct SitePreviewer<'a> {
    fleet: &'a Fleet,
    clusters: BTreeMap<&'a RepoPath, Vec<&'a ClusterId>>,
    merged: Merged,
    previews: SitePreviews,
}

impl<'a> SitePreviewer<'a> {
    pub(super) fn new(fleet: &'a Fleet, merged: Merged) -> Self {
        let mut clusters: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for id in fleet.clusters() {
            clusters.entry(&id.root).or_default().push(id);
        }

        Self { fleet, clusters, merged, previews: SitePreviews::default() }
    }

    /// Previews the roots that belong to one source of live objects, and names the others.
    pub(super) fn preview_one_site(mut self, live: LiveSide, changed: Vec<Changed>) -> anyhow::Result<SitePreviews> {
        self.add_site(live, changed)?;
        Ok(self.previews)
    }

    /// Previews each root in its configured context, or else in the current one.
    pub(super) fn preview_configured_sites(
        mut self,
        args: &LiveArgs,
        timeout: u64,
        changed: Vec<Changed>,
    ) -> anyhow::Result<SitePreviews> {
        let mut by_context: BTreeMap<Option<&str>, Vec<Changed>> = BTreeMap::new();
        let config = self.fleet.config();
        for root in changed {
            let context = self.clusters_in(&root).find_map(|id| config.context(id));
            by_context.entry(context).or_default().push(root);
        }
        if by_context.is_empty() {
            self.previews.sources.push("no API server".to_owned());
        }

        let is_only_site = by_context.len() == 1;
        for (context, roots) in by_context {
            let paths: Vec<String> = roots.iter().map(|root| root.deployed.path.to_string()).collect();
            let mut args = args.clone();
            args.cluster.context = context.map(str::to_owned);

            let opened = LiveSide::open(&args, timeout, Ahead::default()).join();
            match opened
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                .and_then(|live| self.add_site(live, roots))
            {
                Ok(()) => {}
                Err(error) if is_only_site => return Err(error),
                Err(error) => {
                    let failure = reach::outside(&error);
                    let fact = format!("`{}` is not previewed: {}", paths.join("`, `"), failure.fact);
                    self.previews.findings.push(Finding::warn("site-unread", fact));
                    self.previews.failure.get_or_insert(failure);
                }
            }
        }

        Ok(self.previews)
    }

    fn add_site(&mut self, mut live: LiveSide, changed: Vec<Changed>) -> anyhow::Result<()> {
        live.source.start_over();
        let changed = self.keep_roots_of_site(&live.source, changed)?;
        let (roots, findings) = live.observe(changed, self.merged.clone())?;

        self.previews.roots.extend(roots);
        self.previews.findings.extend(findings);
        self.previews.sources.push(live.source.describe());
        self.previews.requests = live.source.requests().map(|count| count + self.previews.requests.unwrap_or(0));
        Ok(())
    }

    /// Removes the roots whose clusters run elsewhere.
    ///
    /// # Errors
    /// Fails if that removes every root.
    fn keep_roots_of_site(&mut self, source: &Source, changed: Vec<Changed>) -> Result<Vec<Changed>, Failure> {
        let mut kept = Vec::new();
        let mut first_removed = None;
        for root in changed {
            let Some((id, mismatch)) = self.find_mismatch(source, &root) else {
                kept.push(root);
                continue;
            };

            let Failure { fact, hint, .. } = mismatch.to_failure(id, &source.describe());
            let finding = if mismatch.is_certain() {
                let fact = format!("`{}` is not previewed: {fact}", id.root);
                first_removed.get_or_insert_with(|| Failure { hint: hint.clone(), ..outside(&fact) });
                Finding::warn("root-elsewhere", fact)
            } else {
                kept.push(root);
                Finding::warn("site-ambiguous", fact)
            };
            self.previews.findings.push(Finding { hint, ..finding });
        }

        match first_removed {
            Some(failure) if kept.is_empty() => Err(failure),
            _ => Ok(kept),
        }
    }

    fn find_mismatch(&self, source: &Source, root: &Changed) -> Option<(&'a ClusterId, Mismatch)> {
        let Source::Cluster(client) = source else { return None };

        self.clusters_in(root).find_map(|id| {
            if let Err(mismatch) = self.fleet.check_context(id, client.context()) {
                return Some((id, mismatch));
            }
            // A root with a known controller is matched through that controller's live object.
            if root.root.owner.is_some() || !self.fleet.has_name_clash(id) {
                return None;
            }

            let live = sites::find_live(client, id.namespace.as_deref()?, &id.name)?;
            Some((id, sites::check_identity(self.fleet, id, client, &live).err()?))
        })
    }

    fn clusters_in(&self, root: &Changed) -> impl Iterator<Item = &'a ClusterId> {
        self.clusters.get(&root.deployed.path).into_iter().flatten().copied()
    }
}
