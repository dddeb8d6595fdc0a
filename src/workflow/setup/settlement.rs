//! Records in `leeward.yaml` which sources are deployed. A *source* is a folder or a file that may
//! define a cluster, and a *declaration* is the entry that says whether it is deployed.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context as _;
use leeward_core::model::config::Config;
use leeward_core::render::setup::{NewFile, add_declarations};
use leeward_core::setup::FoundSource;
use leeward_core::source_proof::{Declaration, Provenance};
use leeward_kustomize::encoding;

use super::contexts::ContextSearch;
use super::questions::{Prompt, settle};
use super::sources::find_sources;
use super::subject::SetupSubject;
use crate::state::config::find_work_tree_config;

/// The sources of a repository, and the new entries for its `leeward.yaml`.
pub(super) struct Settlement {
    pub(super) sources: Vec<FoundSource>,
    pub(super) declarations: Vec<Declaration>,
    /// The new content of an existing file, which is edited only in a run that can ask questions.
    pub(super) edited_file: Option<NewFile>,
    /// The settings with the declarations, if this run writes any.
    pub(super) config: Option<Config>,
}

impl Settlement {
    pub(super) fn find(
        repository: &SetupSubject,
        search: &ContextSearch,
        prompt: Option<Prompt<'_>>,
    ) -> anyhow::Result<Self> {
        let sources = find_sources(repository, Some(search))?;
        let mut settlement = Self {
            declarations: settle(&sources, prompt),
            sources,
            edited_file: None,
            config: None,
        };
        if settlement.declarations.is_empty() {
            return Ok(settlement);
        }

        // A link could lead out of the repository.
        let is_editable = |(_, path): &(&str, PathBuf)| prompt.is_some() && !path.is_symlink();
        let content = if repository.config.is_none() {
            add_declarations(b"version: 1\n", &settlement.declarations)?
        } else if let Some((name, path)) = find_work_tree_config(repository.git).filter(is_editable)
        {
            let original =
                std::fs::read(path).with_context(|| format!("failed to read `{name}`"))?;
            let content = add_declarations(&original, &settlement.declarations)?;
            settlement.edited_file = Some(NewFile {
                path: name.to_owned(),
                content: content.clone(),
            });
            content
        } else {
            return Ok(settlement);
        };

        let config = Config::parse(&encoding::lossy_text(&content))
            .context("failed to record the answers")?;
        settlement.config = Some(config);
        Ok(settlement)
    }

    /// Returns the entries that the user has to add.
    pub(super) fn unwritten(&self) -> &[Declaration] {
        if self.config.is_some() {
            &[]
        } else {
            &self.declarations
        }
    }

    /// Lists the sources again from Git, now that `repository` has the declarations. Each source
    /// keeps its earlier result, which includes what the sites have shown. The exception is a
    /// source that was only assumed before and that a declaration now proves.
    pub(super) fn refresh(&mut self, repository: &SetupSubject) -> anyhow::Result<()> {
        let mut earlier: BTreeMap<_, _> = self
            .sources
            .drain(..)
            .map(|source| ((source.path.clone(), source.cluster().cloned()), source))
            .collect();
        for source in find_sources(repository, None)? {
            let is_proven = matches!(source.provenance(), Some(Provenance::Proven { .. }));
            let before = earlier
                .remove(&(source.path.clone(), source.cluster().cloned()))
                .filter(|before| {
                    !is_proven || !matches!(before.provenance(), Some(Provenance::Assumed(_)))
                });
            self.sources.push(before.unwrap_or(source));
        }
        Ok(())
    }
}
