//! Reports roots (deployed folders) that cannot be read. They are skipped, so that one broken root
//! does not block the recovery of the clusters in other roots.

use std::collections::BTreeSet;

use leeward_adapters::errors::{clone_error, with_hint};
use leeward_core::discovery;
use leeward_core::discovery::remote::localize;
use leeward_core::failure::FailureKind;
use leeward_core::model::finding::Finding;
use leeward_core::model::selector::Selector;
use leeward_core::suggestion::Flag;

use super::PlanContext;
use crate::state::deployment::{BrokenRoot, root_mentions, uses_helm_charts};
use crate::state::unread::UnreadSource;
use crate::workflow::recovery::selection::unmanaged::live_plan_command;

impl PlanContext<'_> {
    /// Returns a broken root that may contain the cluster: its files mention the name, or cannot be
    /// listed.
    pub(crate) fn find_broken_root(&self, cluster: &str) -> Option<&BrokenRoot> {
        let name = Selector::new(cluster).name;
        let has_unknown_files = |broken: &&BrokenRoot| {
            discovery::list_build_inputs(self.files, &broken.root.path).is_err()
        };
        self.broken_roots
            .iter()
            .find(|broken| root_mentions(self.files, self.paths, &broken.root.path, &[name]))
            .or_else(|| self.broken_roots.iter().find(has_unknown_files))
    }

    /// Returns whether a root fails to build and uses `helmCharts`, which leeward cannot render.
    pub(crate) fn has_root_with_charts(&self) -> bool {
        (self.broken_roots.iter()).any(|broken| self.uses_charts(broken))
    }

    /// Returns whether a root that the user could repair may have a cluster with this name.
    pub(crate) fn may_be_in_broken_root(&self, name: &str) -> bool {
        (self.find_broken_root(name)).is_some_and(|broken| !self.uses_charts(broken))
    }

    pub(crate) fn uses_charts(&self, broken: &BrokenRoot) -> bool {
        uses_helm_charts(self.files, self.paths, &broken.root.path)
    }

    /// Returns the error of a root that does not build. If the cause is `helmCharts` or a failed
    /// fetch, and not a mistake in its files, the hint suggests planning from the live cluster
    /// instead.
    pub(crate) fn explain_broken_root(&self, broken: &BrokenRoot) -> anyhow::Error {
        let command = live_plan_command(self);
        if self.uses_charts(broken) {
            return broken
                .failure()
                .hint(command.without(&[Flag::CLUSTER]))
                .into();
        }
        if !self.has_failed_fetch(broken) {
            return clone_error(&broken.error);
        }

        // Do not suggest a manual plan if the root has an open incident. The later stages of that
        // incident need its overlay, so the root has to build.
        let root = &broken.root.path;
        if (self.incidents.iter()).any(|found| found.incident.cluster.root == root.as_str()) {
            let hint = format!("`{root}` has an open incident, so wait for the remote");
            return with_hint(&broken.error, hint);
        }

        // Remove `ROOT:` from each `--cluster`, because a live cluster is named without a root.
        let mut command = command.without(&[Flag::CLUSTER, Flag::MANUAL]);
        for selector in &self.request.selection.clusters {
            command = command.flag(Flag::CLUSTER, Selector::new(selector).without_root);
        }
        if let Some(context) = self.config.root_context(root.as_str()) {
            command = command
                .without(&[Flag::CONTEXT])
                .flag(Flag::CONTEXT, context);
        }
        with_hint(&broken.error, command.switch(Flag::MANUAL))
    }

    fn has_failed_fetch(&self, broken: &BrokenRoot) -> bool {
        let source = self.builder.remotes();
        source.is_some_and(|source| {
            localize(self.files, &broken.root.path, source)
                .is_err_and(|failure| failure.kind == FailureKind::External)
        })
    }

    /// Returns a finding for each failed read that discovery has not reported.
    pub(crate) fn describe_unread(&self) -> Vec<Finding> {
        let reported = self.inventory.discovery.unreadable_roots.keys();
        let reported: BTreeSet<String> = reported.map(ToString::to_string).collect();

        self.unread
            .iter()
            .filter(|source| source.is_unbuilt())
            .filter(|source| !reported.contains(&source.name))
            .filter(|source| !source.may_name_live_cluster(&self.config))
            .map(UnreadSource::to_plan_finding)
            .collect()
    }
}
