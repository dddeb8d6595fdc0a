//! Finds and opens the repository that contains a folder.
//!
//! Bare repositories, linked work trees, detached heads and shallow clones are supported. Partial
//! clones, reftable and SHA-256 are refused with a command that converts them. libgit2 cannot fetch
//! the missing objects of a partial clone, and leeward is not tested with the other two formats.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use git2::{Config, ErrorCode, RepositoryOpenFlags};
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::blob_cache::BlobCache;
use super::commit_info::CommitCache;
use super::error::git_error;
use super::folder::FolderCache;
use super::hints;
use super::history_cache::FirstParentHistory;
use super::remote_urls::RemoteUrlCache;

/// Lets the search for a repository go all the way up to the root folder.
const NO_CEILING_DIRS: [&str; 0] = [];

/// A repository, read and written through its object database alone.
pub struct Repository {
    /// The repository that holds the objects and the branches.
    pub(super) raw: git2::Repository,
    pub(super) blobs: BlobCache,
    pub(super) folders: FolderCache,
    pub(super) commits: CommitCache,
    /// The cached URLs of the remotes. Only a handle that lives for a single run has this cache,
    /// because the configuration can change between runs.
    pub(super) remote_urls: Option<RemoteUrlCache>,
    /// The cached history of the base that was searched last.
    pub(super) history_cache: RefCell<FirstParentHistory>,
    /// The linked work tree from which the repository was opened, if any. It has its own `HEAD`.
    linked_work_tree: Option<git2::Repository>,
}

impl Repository {
    /// Opens the repository that contains `dir`.
    ///
    /// # Errors
    /// Refuses a folder outside any repository, a repository of another user, and unsupported
    /// formats.
    pub fn open(dir: &Path) -> anyhow::Result<Self> {
        Self::discover(dir)
            .with_context(|| format!("failed to open repository `{}`", dir.display()))
    }

    /// Returns whether `dir` is inside a repository, even an unsupported one.
    pub fn is_inside_repository(dir: &Path) -> bool {
        git2::Repository::discover_path(dir, NO_CEILING_DIRS).is_ok()
    }

    /// Returns the work tree in which `git add` would pick up `file`, or `None` if it is ignored or
    /// outside any.
    pub fn work_tree_that_would_add(file: &Path) -> Option<PathBuf> {
        let file = std::path::absolute(file).ok()?;
        let folder = file.parent()?.canonicalize().ok()?;
        let git_dir = git2::Repository::discover_path(&folder, NO_CEILING_DIRS).ok()?;

        // Git may support a repository that libgit2 cannot open, so assume that the file could be
        // committed.
        let Ok(repository) = git2::Repository::open(&git_dir) else {
            return Some(folder);
        };
        let top = repository.workdir()?;
        let is_ignored = repository
            .is_path_ignored(folder.join(file.file_name()?))
            .unwrap_or(false);
        let is_in_git_folder = folder.starts_with(repository.path());
        if is_ignored || is_in_git_folder {
            return None;
        }
        Some(top.to_owned())
    }

    fn discover(dir: &Path) -> anyhow::Result<Self> {
        let git_dir = git2::Repository::discover_path(dir, NO_CEILING_DIRS)
            .map_err(|error| discovery_error(dir, error))?;
        let main_git_folder = common_folder(&git_dir)?;
        refuse_unsupported(&main_git_folder.join("config"))?;
        let opened = open_git_folder(&git_dir)?;
        if !opened.is_worktree() {
            return Ok(Self {
                raw: opened,
                blobs: BlobCache::default(),
                folders: FolderCache::default(),
                commits: CommitCache::default(),
                remote_urls: None,
                history_cache: RefCell::default(),
                linked_work_tree: None,
            });
        }

        // Open the main repository too: libgit2 looks for the `shallow` file in the wrong folder of
        // a linked work tree.
        Ok(Self {
            raw: open_git_folder(&main_git_folder)?,
            blobs: BlobCache::default(),
            folders: FolderCache::default(),
            commits: CommitCache::default(),
            remote_urls: None,
            history_cache: RefCell::default(),
            linked_work_tree: Some(opened),
        })
    }

    /// Returns the handle that has the `HEAD` and the configuration of the user's work tree.
    pub(super) fn work_tree_handle(&self) -> &git2::Repository {
        self.linked_work_tree.as_ref().unwrap_or(&self.raw)
    }

    /// Makes this handle use caches that the other handles of one run share.
    #[must_use]
    pub fn with_caches(self, blobs: BlobCache, remote_urls: RemoteUrlCache) -> Self {
        Self {
            blobs,
            remote_urls: Some(remote_urls),
            ..self
        }
    }

    pub fn is_shallow(&self) -> bool {
        self.raw.is_shallow()
    }

    /// Returns the folder of the work tree; `None` for a bare repository.
    pub fn work_tree(&self) -> Option<&Path> {
        self.work_tree_handle().workdir()
    }

    /// Returns whether a file of the work tree has changes that are not committed.
    pub fn has_uncommitted_changes(&self, path: &str) -> bool {
        self.work_tree_handle()
            .status_file(Path::new(path))
            .is_ok_and(|status| !status.is_empty())
    }

    /// Returns whether any tracked file has changes that are not committed.
    pub fn has_modified_files(&self) -> bool {
        let mut options = git2::StatusOptions::new();
        options.include_untracked(false).exclude_submodules(true);
        self.work_tree_handle()
            .statuses(Some(&mut options))
            .is_ok_and(|statuses| !statuses.is_empty())
    }

    /// Returns the working directory for subprocesses: the top of the work tree, or the Git folder
    /// if there is none.
    pub(super) fn folder(&self) -> &Path {
        self.work_tree_handle()
            .workdir()
            .unwrap_or_else(|| self.raw.path())
    }
}

/// Opens the Git folder `dir`. Git's environment variables select the configuration files.
fn open_git_folder(dir: &Path) -> Result<git2::Repository, Failure> {
    let flags = RepositoryOpenFlags::FROM_ENV
        | RepositoryOpenFlags::NO_SEARCH
        | RepositoryOpenFlags::CROSS_FS;
    git2::Repository::open_ext(dir, flags, NO_CEILING_DIRS).map_err(|error| match error.code() {
        ErrorCode::Owner => {
            refused("the repository belongs to another user, so git does not read it either").hint(
                hints::global_config()
                    .switch("--add")
                    .operand("safe.directory")
                    .operand(safe_directory(dir).display()),
            )
        }
        // Extensions and versions of the format that libgit2 does not know.
        _ if error.message().starts_with("unsupported") => refused(git_error(error).message),
        _ => git_error(error),
    })
}

/// Returns the folder that git's `safe.directory` names for a git folder.
fn safe_directory(git_dir: &Path) -> &Path {
    let is_in_work_tree = git_dir.file_name().is_some_and(|name| name == ".git");
    match git_dir.parent() {
        Some(work_tree) if is_in_work_tree => work_tree,
        _ => git_dir,
    }
}

fn discovery_error(dir: &Path, error: git2::Error) -> Failure {
    match error.code() {
        ErrorCode::NotFound if !dir.exists() => {
            refused("no such folder").hint(Hint::flag(Flag::REPO, placeholder("DIR")))
        }
        ErrorCode::NotFound => {
            refused("not inside a git repository").hint(Hint::flag(Flag::REPO, placeholder("DIR")))
        }
        _ => git_error(error),
    }
}

/// Returns the Git folder of the main repository, which differs from `git_dir` only for a linked
/// work tree.
fn common_folder(git_dir: &Path) -> anyhow::Result<PathBuf> {
    let link = git_dir.join("commondir");
    match std::fs::read_to_string(&link) {
        Ok(text) => Ok(git_dir.join(text.trim_end_matches(['\n', '\r']))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(git_dir.to_owned()),
        Err(error) => Err(error).with_context(|| format!("failed to read `{}`", link.display())),
    }
}

fn refuse_unsupported(path: &Path) -> anyhow::Result<()> {
    let config = Config::open(path)
        .map_err(git_error)
        .with_context(|| format!("failed to read `{}`", path.display()))?;
    let is_set_to = |key: &str, value: &str| {
        config
            .get_string(key)
            .is_ok_and(|text| text.eq_ignore_ascii_case(value))
    };

    if is_set_to("extensions.objectformat", "sha256") {
        let hint = "git init --object-format=sha1 -b \"$(git branch --show-current)\" ../sha1 && git fast-export --all | git -C ../sha1 fast-import";
        let hint = Hint::RepositoryScript(hint.to_owned());
        return Err(
            refused("the repository uses SHA-256 objects, but leeward reads only SHA-1")
                .hint(hint)
                .into(),
        );
    }

    if is_set_to("extensions.refstorage", "reftable") {
        let message =
            "the repository stores its branches as a reftable, but leeward reads only files";
        return Err(refused(message)
            .hint(
                SuggestedCommand::git("refs")
                    .operand("migrate")
                    .switch("--ref-format=files"),
            )
            .into());
    }

    match promisor_remote(&config).map_err(git_error)? {
        Some(remote) => Err(partial_clone_error(&config, &remote).into()),
        None => Ok(()),
    }
}

/// Returns the remote that a partial clone fetches its missing objects from.
fn promisor_remote(config: &Config) -> Result<Option<String>, git2::Error> {
    let mut entries = config.entries(Some(r"^remote\..*\.promisor$"))?;
    while let Some(entry) = entries.next() {
        let entry = entry?;
        let name = entry.name()?;
        let name = name
            .strip_prefix("remote.")
            .and_then(|name| name.strip_suffix(".promisor"))
            .unwrap_or(name);

        // To be safe, a value that is not a boolean counts as `true`.
        if entry
            .value()
            .is_ok_and(|value| Config::parse_bool(value).unwrap_or(true))
        {
            return Ok(Some(name.to_owned()));
        }
    }

    Ok(config.get_string("extensions.partialclone").ok())
}

/// Returns the error for a partial clone, with a script that converts it into a full clone.
fn partial_clone_error(config: &Config, remote: &str) -> Failure {
    let keys = [
        format!("remote.{remote}.promisor"),
        format!("remote.{remote}.partialclonefilter"),
        "extensions.partialclone".to_owned(),
    ];
    let mut commands = vec![
        SuggestedCommand::git("fetch")
            .switch("--refetch")
            .switch("--no-filter")
            .operand(remote)
            .to_string(),
    ];

    for key in keys.iter().filter(|key| config.get_string(key).is_ok()) {
        commands.push(
            SuggestedCommand::git("config")
                .flag("--unset", key)
                .to_string(),
        );
    }

    refused(format!(
        "the repository is a partial clone: some objects are only at `{remote}`"
    ))
    .hint(Hint::RepositoryScript(commands.join(" && ")))
}
