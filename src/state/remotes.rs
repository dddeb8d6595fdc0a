//! Fetches the remote bases and remote files of kustomizations, each at most once in a run.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use leeward_adapters::errors::{borrow_result, to_failure};
use leeward_adapters::git::FetchedCommit;
use leeward_adapters::net::download;
use leeward_adapters::threads::memo::Memo;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::remote::{
    RemoteFiles, RemoteSource, fetch_recursively, list_remote_addresses,
};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::remote_address::{AllowedRemotes, GitBase, RemoteAddress, VENDOR_HINT};
use leeward_core::model::yaml;
use leeward_kustomize::{FILE_BYTES, encoding};

use super::shared_repository::SharedRepository;

const BASE_ADVICE: &str = "check the address and your access to it";
const FILE_ADVICE: &str = "check the address, which must need no login";

/// How long a run waits for remotes.
#[derive(Clone, Copy)]
pub(super) struct FetchLimits {
    /// For each request.
    pub(super) request: Duration,
    /// The total time for the remotes of all folders that show no sign of a cluster. `None` gives
    /// those remotes the usual limit for each request.
    pub(super) optional: Option<Duration>,
}

/// Fetches any address. Only files that the user trusts may choose one.
pub(super) struct Fetcher {
    repository: Arc<SharedRepository>,
    limits: FetchLimits,
    files: Memo<RemoteAddress, Result<Arc<RemoteFiles>, Failure>>,
    /// By repository and revision.
    commits: Memo<(String, String), anyhow::Result<FetchedCommit>>,
    /// The servers on which a fetch has timed out. They are not contacted again.
    stalled_servers: Mutex<BTreeSet<String>>,
}

impl Fetcher {
    pub(super) fn new(repository: Arc<SharedRepository>, limits: FetchLimits) -> Self {
        Self {
            repository,
            limits,
            files: Memo::default(),
            commits: Memo::default(),
            stalled_servers: Mutex::default(),
        }
    }

    fn fetch_until(
        &self,
        address: &RemoteAddress,
        deadline: Option<Instant>,
    ) -> Result<Arc<RemoteFiles>, Failure> {
        let result = self.files.get_or_init(address.clone(), || {
            self.fetch_uncached(address, deadline)
                .map(Arc::new)
                .map_err(|error| {
                    let mut failure = to_failure(&error);
                    failure.message = format!("failed to fetch `{address}`: {}", failure.message);
                    failure
                        .hint
                        .get_or_insert_with(|| unreachable_hint(address).into());
                    failure
                })
        });
        Result::clone(&result)
    }

    fn prefetch_until(&self, addresses: &[RemoteAddress], deadline: Option<Instant>) {
        let distinct = Vec::from_iter(BTreeSet::from_iter(addresses));
        parallel::map(&distinct, |address| self.fetch_until(address, deadline));
    }

    fn fetch_uncached(
        &self,
        address: &RemoteAddress,
        deadline: Option<Instant>,
    ) -> anyhow::Result<RemoteFiles> {
        let download = |url| {
            self.unless_stalled(address, deadline, |timeout| {
                Ok(download::fetch(url, timeout, FILE_BYTES)?)
            })
        };
        let Some(base) = address.base() else {
            let content = download(address.file_url().unwrap_or_default())?;
            return Ok(RemoteFiles::from_file(address, content));
        };

        // The address may name a file or a folder in a Git repository. Accept the download only if
        // it has manifests, because a forge serves a web page or an error at the URL of a folder.
        match address.file_url().map(download) {
            Some(Ok(content)) if has_manifests(&content) => {
                Ok(RemoteFiles::from_file(address, content))
            }
            _ => self.read_base(address, base, deadline),
        }
    }

    fn read_base(
        &self,
        address: &RemoteAddress,
        base: &GitBase,
        deadline: Option<Instant>,
    ) -> anyhow::Result<RemoteFiles> {
        let key = (base.repository.clone(), base.revision.clone());
        let commit = self.commits.get_or_init(key, || {
            // The local clone is optional, because `leeward build` also works outside a repository.
            let clone = self.repository.handle().ok();
            self.unless_stalled(address, deadline, |timeout| {
                FetchedCommit::fetch(clone, &base.repository, &base.revision, timeout)
            })
        });
        borrow_result(&commit)?
            .with_tree(|tree| RemoteFiles::from_repository(&base.repository, tree, &base.folder))
    }

    fn unless_stalled<T>(
        &self,
        address: &RemoteAddress,
        deadline: Option<Instant>,
        request: impl FnOnce(Duration) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let server = address.server();
        let timeout = deadline.map_or(self.limits.request, |deadline| {
            deadline.saturating_duration_since(Instant::now())
        });
        if timeout.is_zero() || self.stalled_servers().contains(server) {
            return Err(external(format!("`{server}` did not answer in time")).into());
        }

        let started = Instant::now();
        let result = request(timeout);
        if result.is_err() && started.elapsed() >= self.limits.request {
            self.stalled_servers().insert(server.to_owned());
        }
        result
    }

    fn stalled_servers(&self) -> MutexGuard<'_, BTreeSet<String>> {
        let servers = self.stalled_servers.lock();
        servers.unwrap_or_else(PoisonError::into_inner)
    }
}

impl RemoteSource for Fetcher {
    fn fetch(&self, address: &RemoteAddress) -> Result<Arc<RemoteFiles>, Failure> {
        self.fetch_until(address, None)
    }

    fn prefetch(&self, addresses: &[RemoteAddress]) {
        self.prefetch_until(addresses, None);
    }

    fn prefetch_optional(&self, addresses: &[RemoteAddress]) {
        let deadline = self.limits.optional.map(|limit| Instant::now() + limit);
        self.prefetch_until(addresses, deadline);
    }
}

fn unreachable_hint(address: &RemoteAddress) -> String {
    // The URL of a raw file on a forge can also be read as that of a folder.
    let url = address.file_url().unwrap_or_default();
    let is_file = matches!(url.rsplit_once('.'), Some((_, "yaml" | "yml" | "json")));
    let advice = if is_file { FILE_ADVICE } else { BASE_ADVICE };
    format!("{advice}; a cluster without an open incident can fail over with `plan --manual`")
}

fn has_manifests(content: &[u8]) -> bool {
    let documents = yaml::parse_documents(&encoding::lossy_text(content)).unwrap_or_default();
    documents
        .iter()
        .any(|document| document["kind"].is_string())
}

/// Refuses every fetch. The field is the flag that has turned fetching off, for the error message.
pub(super) struct NoRemotes(pub(super) &'static str);

impl RemoteSource for NoRemotes {
    fn fetch(&self, address: &RemoteAddress) -> Result<Arc<RemoteFiles>, Failure> {
        let Self(flag) = self;
        let message = format!("the remote `{address}` is not fetched with `{flag}`");
        Err(refused(message).hint(format!("leave out `{flag}`")))
    }

    fn prefetch(&self, _: &[RemoteAddress]) {}
}

/// Fetches only from where the base revision does, so that a pull request cannot choose a server.
pub(super) struct BaseRemotes {
    fetcher: Arc<Fetcher>,
    /// The value of `--base`.
    revision: Option<String>,
    /// The remotes that the kustomizations of the base name.
    direct: OnceLock<Result<(Vec<RemoteAddress>, AllowedRemotes), Failure>>,
    /// The remotes that those use in turn.
    indirect: OnceLock<AllowedRemotes>,
}

impl BaseRemotes {
    pub(super) fn new(fetcher: Arc<Fetcher>, revision: Option<String>) -> Self {
        Self {
            fetcher,
            revision,
            direct: OnceLock::new(),
            indirect: OnceLock::new(),
        }
    }

    fn restrict(&self, address: &RemoteAddress) -> Result<RemoteAddress, Failure> {
        let direct = self.direct.get_or_init(|| {
            let addresses = self.list_direct().map_err(|error| to_failure(&error))?;
            let allowed = AllowedRemotes::new(&addresses);
            Ok((addresses, allowed))
        });
        let (addresses, allowed) = direct.as_ref().map_err(Failure::clone)?;

        let indirect = || self.indirect.get_or_init(|| self.find_indirect(addresses));
        allowed
            .restrict(address)
            .or_else(|| indirect().restrict(address))
            .ok_or_else(|| {
                refused(format!(
                    "`{address}` is not fetched, because the base branch does not use it"
                ))
                .hint(format!("review the remote by hand, or {VENDOR_HINT}"))
            })
    }

    fn list_allowed(&self, addresses: &[RemoteAddress]) -> Vec<RemoteAddress> {
        addresses
            .iter()
            .flat_map(|address| self.restrict(address))
            .collect()
    }

    fn list_direct(&self) -> anyhow::Result<Vec<RemoteAddress>> {
        let repository = self.fetcher.repository.handle()?;
        let tree = repository.tree(&repository.base(self.revision.as_deref())?.commit)?;
        let paths = tree.walk()?;
        let paths = paths.iter().map(|(path, _)| path.as_str());
        Ok(list_remote_addresses(&tree, paths))
    }

    fn find_indirect(&self, direct: &[RemoteAddress]) -> AllowedRemotes {
        let bases: Vec<_> = direct
            .iter()
            .filter(|address| address.base().is_some())
            .collect();
        let results = parallel::map(&bases, |address| {
            // A remote that cannot be fetched is reported by the builds that need it.
            fetch_recursively(&*self.fetcher, address)
                .or_else(|_| self.fetcher.fetch(address).map(|files| vec![files]))
                .unwrap_or_default()
        });
        AllowedRemotes::new(results.iter().flatten().flat_map(|files| files.remotes()))
    }
}

impl RemoteSource for BaseRemotes {
    fn fetch(&self, address: &RemoteAddress) -> Result<Arc<RemoteFiles>, Failure> {
        self.fetcher.fetch(&self.restrict(address)?)
    }

    fn prefetch(&self, addresses: &[RemoteAddress]) {
        self.fetcher.prefetch(&self.list_allowed(addresses));
    }

    fn prefetch_optional(&self, addresses: &[RemoteAddress]) {
        self.fetcher
            .prefetch_optional(&self.list_allowed(addresses));
    }
}
