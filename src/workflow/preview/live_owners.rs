//! Reads generated Applications from the API servers of a preview. This is needed for an
//! *unsettled* `ApplicationSet`: one whose Applications leeward cannot fully resolve from Git.
//!
//! The status of a set names its Applications, so no right to list them is needed.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::ReadDetail;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::{LiveApplications, UnsettledSet};
use leeward_core::failure::Failure;
use leeward_core::model::config::Config;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::preview::changed_roots::ChangedRoot;

use super::LiveOptions;
use super::source::LiveSource;

/// The generated Applications of all sites.
#[derive(Default)]
pub(super) struct LiveOwners {
    sites: Vec<SiteApplications>,
}

#[derive(Default)]
struct SiteApplications {
    /// `None` is the current context.
    context: Option<String>,
    applications: LiveApplications,
    /// Why a set or one of its Applications could not be read.
    warnings: Vec<Finding>,
    request_count: usize,
}

impl LiveOwners {
    /// Reads the Applications of `sets` in the context of `options`, or else in those of `config`.
    pub(super) fn read(sets: &[UnsettledSet], options: &LiveOptions, config: &Config) -> Self {
        if sets.is_empty() || !options.reads_api_server() {
            return Self::default();
        }

        let mut contexts = vec![options.access.context.as_deref()];
        if options.access.context.is_none() && config.has_contexts() {
            contexts = config.list_contexts().into_iter().map(Some).collect();
        }
        Self {
            sites: parallel::map(&contexts, |context| read_site(sets, options, *context)),
        }
    }

    pub(super) fn applications(&self) -> LiveApplications {
        let mut all = LiveApplications::default();
        for site in &self.sites {
            all.extend(&site.applications);
        }
        all
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Finding> {
        self.sites.iter().flat_map(|site| site.warnings.clone())
    }

    pub(super) fn request_count(&self) -> usize {
        self.sites.iter().map(|site| site.request_count).sum()
    }

    /// Returns whether only a live Application shows the owner of `change`.
    pub(super) fn owns(&self, change: &ChangedRoot) -> bool {
        self.sites_of(change).next().is_some()
    }

    /// Returns the named contexts that have the live owner of `change`. Returns none for a root with a
    /// database cluster, whose context comes from `leeward.yaml` as in every other command.
    pub(super) fn contexts_of(&self, change: &ChangedRoot) -> Vec<&str> {
        let sites = self.sites_of(change).filter(|_| !change.has_cluster());
        sites.filter_map(|site| site.context.as_deref()).collect()
    }

    fn sites_of<'a>(&'a self, change: &ChangedRoot) -> impl Iterator<Item = &'a SiteApplications> {
        let owner = change.root.owner.as_ref();
        (self.sites.iter()).filter(move |site| {
            owner.is_some_and(|owner| site.applications.contains(&owner.manifest))
        })
    }
}

fn read_site(
    sets: &[UnsettledSet],
    options: &LiveOptions,
    context: Option<&str>,
) -> SiteApplications {
    let mut site = SiteApplications {
        context: context.map(str::to_owned),
        ..SiteApplications::default()
    };
    let mut options = options.clone();
    options.access.context.clone_from(&site.context);
    let source = match LiveSource::open(&options) {
        Ok(source) => source,
        Err(error) => {
            let Failure { message, hint, .. } = to_external_failure(&error);
            let message = format!("the live Applications of a site were not read: {message}");
            let warning = Finding::warn(ids::OWNER_GENERATED, message);
            site.warnings.push(warning.optional_hint(hint));
            return site;
        }
    };

    let read = |ids: BTreeSet<ObjectId>| -> BTreeMap<ObjectId, ReadResult> {
        source.read(&ids, |_| ReadDetail::Whole, &[]).0
    };
    let live_sets = read(sets.iter().map(UnsettledSet::id).collect());
    let list_applications = |set: &UnsettledSet| {
        let live_set = live_sets.get(&set.id()).and_then(ReadResult::found);
        live_set.map_or_else(Vec::new, |live_set| set.list_applications(live_set))
    };
    let applications = read(sets.iter().flat_map(list_applications).collect());

    for set in sets {
        let ids = list_applications(set);
        let results = ids.iter().filter_map(|id| applications.get(id));
        (site.applications).add(set, results.clone().filter_map(ReadResult::found));

        let mut all_results = live_sets.get(&set.id()).into_iter().chain(results);
        if let Some(ReadResult::Unread(error)) =
            all_results.find(|result| matches!(result, ReadResult::Unread(_)))
        {
            let message = format!(
                "the Applications of `{}` were not read from {}: {}",
                set.id(),
                source.describe(),
                error.message
            );
            let warning = Finding::warn(ids::OWNER_GENERATED, message);
            site.warnings
                .push(warning.optional_hint(error.hint.clone()));
        }
    }
    site.request_count = source.request_count().unwrap_or(0);
    site
}
