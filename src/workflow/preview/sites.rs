//! Compares each changed root (deployed folder) with its site, the API server that runs its
//! database clusters.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::errors;
use leeward_core::failure::{Failure, external};
use leeward_core::fleet::{Fleet, IdentityMismatch};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::{ChangedRoot, SiteMarks};
use leeward_core::preview::{MergeTarget, RootPreview};
use leeward_core::suggestion::{Arguments, Flag, Hint, placeholder};

use super::LiveOptions;
use super::backups::BackupReader;
use super::live_owners::LiveOwners;
use super::live_reader::{LiveReader, Prefetch};
use super::restores::RestoreReader;
use super::source::LiveSource;
use crate::state::sites;
use crate::workflow::shared::root_contexts::RootContext;

/// The previews from all sites.
#[derive(Default)]
pub(super) struct SitePreviews {
    pub(super) roots: Vec<RootPreview>,
    pub(super) findings: Vec<Finding>,
    /// A description of each source of live objects.
    pub(super) sources: Vec<String>,
    /// The total number of API requests. `None` if no API server was read.
    pub(super) request_count: Option<usize>,
    /// The first error, if one of several sites could not be read.
    pub(super) failure: Option<Failure>,
}

pub(super) struct SitePreviewer<'a> {
    /// All database clusters in Git, with their configured contexts.
    fleet: &'a Fleet,
    clusters_by_root: BTreeMap<&'a RepoPath, Vec<&'a ClusterId>>,
    site_marks: &'a [SiteMarks],
    live_owners: &'a LiveOwners,
    merge_target: MergeTarget,
    restore_reader: RestoreReader<'a>,
    backup_reader: &'a BackupReader<'a>,
    previews: SitePreviews,
}

impl<'a> SitePreviewer<'a> {
    pub(super) fn new(
        fleet: &'a Fleet,
        site_marks: &'a [SiteMarks],
        live_owners: &'a LiveOwners,
        merge_target: MergeTarget,
        restore_reader: RestoreReader<'a>,
        backup_reader: &'a BackupReader<'a>,
    ) -> Self {
        let mut clusters_by_root: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for id in fleet.clusters() {
            clusters_by_root.entry(&id.root).or_default().push(id);
        }

        Self {
            fleet,
            clusters_by_root,
            site_marks,
            live_owners,
            merge_target,
            restore_reader,
            backup_reader,
            previews: SitePreviews::default(),
        }
    }

    /// Returns the differences in Git of the roots whose site is not known.
    pub(super) fn preview_in_git(
        &self,
        options: &LiveOptions,
        changed: Vec<ChangedRoot>,
    ) -> anyhow::Result<Vec<RootPreview>> {
        if changed.is_empty() {
            return Ok(Vec::new());
        }

        let mut options = options.clone();
        options.is_git_only = true;
        let mut reader = LiveReader::open(options, Prefetch::default())?;
        let merge_target = self.merge_target.clone();
        let (mut roots, _) = reader.preview_roots(
            changed,
            &[],
            merge_target,
            self.restore_reader,
            self.backup_reader,
        )?;
        for root in &mut roots {
            root.keep_git_changes();
            name_site_in_hints(root, &Arguments::new());
        }
        Ok(roots)
    }

    /// Previews the roots that belong to one source of live objects, and warns about the others.
    pub(super) fn preview_one_site(
        mut self,
        reader: LiveReader,
        changed: Vec<ChangedRoot>,
    ) -> anyhow::Result<SitePreviews> {
        self.add_site(reader, changed)?;
        Ok(self.previews)
    }

    /// Previews each group of roots in its kubeconfig context.
    pub(super) fn preview_configured_sites(
        mut self,
        options: &LiveOptions,
        by_context: BTreeMap<RootContext<'_>, Vec<ChangedRoot>>,
    ) -> anyhow::Result<SitePreviews> {
        if by_context.is_empty() {
            self.previews.sources.push("no API server".to_owned());
        }

        let is_only_site = by_context.len() == 1;
        for (context, roots) in by_context {
            let paths: Vec<String> = roots
                .iter()
                .map(|root| root.built.path.to_string())
                .collect();
            let mut options = options.clone();
            match context {
                RootContext::Current => {}
                RootContext::Named(name) => options.access.context = Some(name.to_owned()),
                RootContext::Unknown => {
                    options.is_git_only = true;
                    self.previews.findings.push(unknown_site_warning(&paths));
                }
            }

            match LiveReader::open(options, Prefetch::default())
                .and_then(|reader| self.add_site(reader, roots))
            {
                Ok(()) => {}
                Err(error) if is_only_site => return Err(error),
                Err(error) => {
                    let failure = errors::to_external_failure(&error);
                    let message = format!(
                        "`{}` is not previewed: {}",
                        paths.join("`, `"),
                        failure.message
                    );
                    self.previews
                        .findings
                        .push(Finding::warn(ids::SITE_UNREAD, message));
                    self.previews.failure.get_or_insert(failure);
                }
            }
        }

        Ok(self.previews)
    }

    fn add_site(
        &mut self,
        mut reader: LiveReader,
        changed: Vec<ChangedRoot>,
    ) -> anyhow::Result<()> {
        reader.source.restart_timeout();
        let changed = self.keep_roots_of_site(&reader.source, changed)?;
        let optional_roots = self.list_optional_roots(&changed);
        let (mut roots, findings) = reader.preview_roots(
            changed,
            self.site_marks,
            self.merge_target.clone(),
            self.restore_reader,
            self.backup_reader,
        )?;
        let access_flags = reader.access_flags();
        for root in &mut roots {
            name_site_in_hints(root, &access_flags);
            match &reader.source {
                LiveSource::Cluster(_)
                    if optional_roots.contains(&root.path) && root.is_forbidden() =>
                {
                    root.keep_git_changes();
                    root.findings.push(forbidden_root_note());
                }
                LiveSource::Cluster(client) => root.context = client.context().map(str::to_owned),
                LiveSource::Nothing => root.keep_git_changes(),
                LiveSource::Files(_) => {}
            }
        }

        self.previews.roots.extend(roots);
        self.previews.findings.extend(findings);
        self.previews.sources.push(reader.source.describe());
        self.previews.request_count = reader
            .source
            .request_count()
            .map(|count| count + self.previews.request_count.unwrap_or(0));
        Ok(())
    }

    /// Returns the roots that need not be readable: `leeward rbac` derives the rights from Git, which
    /// does not show where they are deployed. A database cluster always has to be read.
    fn list_optional_roots(&self, changed: &[ChangedRoot]) -> BTreeSet<RepoPath> {
        (changed.iter())
            .filter(|change| self.live_owners.owns(change) && !change.has_cluster())
            .map(|change| change.built.path.clone())
            .collect()
    }

    /// Removes the roots whose clusters certainly run on another site. In doubt, it keeps a root
    /// and warns.
    ///
    /// # Errors
    /// Fails if that removes every root.
    fn keep_roots_of_site(
        &mut self,
        source: &LiveSource,
        changed: Vec<ChangedRoot>,
    ) -> Result<Vec<ChangedRoot>, Failure> {
        let mut kept = Vec::new();
        let mut first_removal_error = None;
        for root in changed {
            let Some((id, mismatch)) = self.find_mismatch(source, &root) else {
                kept.push(root);
                continue;
            };

            let Failure { message, hint, .. } = mismatch.to_failure(id, &source.describe());
            let finding = if mismatch.is_certain() {
                let message = format!("`{}` is not previewed: {message}", id.root);
                first_removal_error.get_or_insert_with(|| Failure {
                    hint: hint.clone(),
                    ..external(&message)
                });
                Finding::warn(ids::ROOT_ELSEWHERE, message)
            } else {
                kept.push(root);
                Finding::warn(ids::SITE_AMBIGUOUS, message)
            };

            self.previews.findings.push(Finding { hint, ..finding });
        }

        match first_removal_error {
            Some(failure) if kept.is_empty() => Err(failure),
            _ => Ok(kept),
        }
    }

    /// Returns the first cluster of a root that does not, or may not, run on this API server.
    fn find_mismatch(
        &self,
        source: &LiveSource,
        root: &ChangedRoot,
    ) -> Option<(&'a ClusterId, IdentityMismatch)> {
        let LiveSource::Cluster(client) = source else {
            return None;
        };

        self.clusters_in(root).find_map(|id| {
            if let Err(mismatch) = self.fleet.check_context(id, client.context()) {
                return Some((id, mismatch));
            }

            // If Git has the root's Flux or Argo CD object, `preview_roots` identifies the site by
            // that object. A cluster with a unique name cannot be mistaken for another one.
            let needs_identity_check = root.root.owner.is_none() && self.fleet.has_name_clash(id);
            if !needs_identity_check {
                return None;
            }

            let live = sites::find_live(client, id.namespace.as_deref()?, &id.name)?;
            let mismatch = sites::check_identity(self.fleet, id, client, &live).err()?;
            Some((id, mismatch))
        })
    }

    fn clusters_in(&self, root: &ChangedRoot) -> impl Iterator<Item = &'a ClusterId> {
        self.clusters_by_root
            .get(&root.built.path)
            .into_iter()
            .flatten()
            .copied()
    }
}

/// Makes the suggested `kubectl` and `flux` commands act on the site of the root.
fn name_site_in_hints(root: &mut RootPreview, access_flags: &Arguments) {
    let mut hints: Vec<&mut Option<Hint>> = Vec::new();
    hints.extend(root.findings.iter_mut().map(|finding| &mut finding.hint));
    for object in &mut root.objects {
        hints.extend(object.findings.iter_mut().map(|finding| &mut finding.hint));
        hints.extend(object.error.as_mut().map(|error| &mut error.hint));
    }

    for hint in hints {
        *hint = hint.take().map(|hint| hint.on_site(access_flags));
    }
}

fn forbidden_root_note() -> Finding {
    let message = "only the difference in Git is shown, because this account may not read all objects of the live Application";
    Finding::note(ids::OWNER_GENERATED, message)
}

fn unknown_site_warning(roots: &[String]) -> Finding {
    let message = format!(
        "cannot tell which site deploys `{}`, so only the difference in Git is shown",
        roots.join("`, `")
    );
    Finding::warn(ids::SITE_UNKNOWN, message).hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
}
