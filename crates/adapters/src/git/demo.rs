//! Creates the repository of `leeward demo`. Apart from `fast_forward` in `compat`, this is the
//! only Git code that writes to a work tree.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use git2::{RepositoryInitOptions, Signature, Time};

use super::open::Repository;
use crate::system::atomic_file::{self, WriteMode};

impl Repository {
    /// Creates a repository with one commit of `files` on `main`, by the author `name`. `dir` must
    /// be empty.
    pub fn create(
        dir: &Path,
        files: &BTreeMap<&str, &str>,
        name: &str,
        email: &str,
        now: jiff::Timestamp,
    ) -> anyhow::Result<()> {
        let context = || format!("failed to create a repository in `{}`", dir.display());
        let repository = RepositoryInitOptions::new()
            .initial_head("main")
            .and_then(|options| git2::Repository::init_opts(dir, options))
            .with_context(context)?;
        let mut config = repository.config().with_context(context)?;
        config.set_str("user.name", name).with_context(context)?;
        config.set_str("user.email", email).with_context(context)?;
        config
            .set_bool("commit.gpgsign", false)
            .with_context(context)?;
        let mut index = repository.index().with_context(context)?;

        for (path, text) in files {
            let file = dir.join(path);
            std::fs::create_dir_all(file.parent().unwrap_or(dir)).with_context(context)?;
            atomic_file::write(&file, text, WriteMode::Scratch).with_context(context)?;
            index.add_path(Path::new(path)).with_context(context)?;
        }

        let tree = index
            .write()
            .and_then(|()| index.write_tree())
            .with_context(context)?;
        let tree = repository.find_tree(tree).with_context(context)?;
        let author =
            Signature::new(name, email, &Time::new(now.as_second(), 0)).with_context(context)?;
        repository
            .commit(
                Some("HEAD"),
                &author,
                &author,
                "The GitOps repository of two clusters\n",
                &tree,
                &[],
            )
            .with_context(context)?;

        Ok(())
    }
}
