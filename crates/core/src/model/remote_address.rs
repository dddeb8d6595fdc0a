//! Parses the addresses that kustomize accepts for a remote, and decides which ones may be
//! contacted.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::LazyLock;

use regex::Regex;

use super::raw_url::RawUrl;
use crate::model::path::RepoPath;
use crate::model::percent::percent_decode;
use crate::model::url::without_user;

/// The advice for a remote that leeward does not fetch.
pub const VENDOR_HINT: &str = "copy the remote into the repository with `kustomize localize`";

/// Splits an address without its query into the server, including the separator, and the path.
static SERVER_AND_PATH: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r"(?ix) ^ (?<server>
              file://
            | (?:https?|ssh)://[^/]+/
            | [a-z][a-z0-9-]*@[a-z0-9][^/:]*[/:]
            | github\.com[/:]
        ) (?<path>.+) $",
    )
    .expect("the pattern is constant")
});

/// A remote entry of a kustomization.
///
/// An HTTP URL can name a file or a folder of a Git repository. If its form does not tell which,
/// both fields are set, and the file is tried first, as in kustomize.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RemoteAddress {
    /// The entry as it is written. It can contain a password or a token.
    entry: String,
    is_file: bool,
    base: Option<GitBase>,
}

/// A folder of a Git repository.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct GitBase {
    /// The URL to fetch from. It can contain a password.
    pub repository: String,
    /// A branch, tag or commit.
    pub revision: String,
    pub folder: RepoPath,
}

impl RemoteAddress {
    /// Parses an entry of a field that accepts only files.
    pub(crate) fn parse_file(entry: &str) -> Option<Self> {
        let scheme = RawUrl::new(entry).scheme()?.to_ascii_lowercase();
        let is_url = ["http", "https"].contains(&scheme.as_str()) && is_single_word(entry);
        is_url.then(|| Self {
            entry: entry.to_owned(),
            is_file: true,
            base: None,
        })
    }

    /// Parses an entry of a field that accepts files and folders, such as `resources`.
    pub(crate) fn parse(entry: &str) -> Option<Self> {
        let file = Self::parse_file(entry);
        let (location, query) = entry.split_once('?').unwrap_or((entry, ""));
        let has_manifest_name = matches!(
            location.rsplit_once('.'),
            Some((_, "yaml" | "yml" | "json"))
        );
        if !is_single_word(entry) || (file.is_some() && has_manifest_name) {
            return file;
        }

        let Some((base, is_explicit)) = GitBase::parse(location, query) else {
            return file;
        };
        Some(Self {
            entry: entry.to_owned(),
            is_file: file.is_some() && !is_explicit,
            base: Some(base),
        })
    }

    /// Returns the URL, if the address may be that of a file.
    pub fn file_url(&self) -> Option<&str> {
        self.is_file.then_some(&self.entry)
    }

    /// Returns the Git folder, if the address may be that of one.
    pub fn base(&self) -> Option<&GitBase> {
        self.base.as_ref()
    }

    /// Returns the host and port, which are empty for a repository on this machine.
    pub fn server(&self) -> &str {
        let url = match &self.base {
            Some(base) => &base.repository,
            None => &self.entry,
        };
        let parts = RawUrl::new(url);
        let authority = match parts.scheme() {
            Some(_) => parts.authority().split('?').next(),
            None => url.split([':', '/']).next(),
        };
        let authority = authority.unwrap_or_default();
        authority.rsplit('@').next().unwrap_or_default()
    }

    /// Returns the entry without its query.
    pub(crate) fn location(&self) -> &str {
        self.entry.split('?').next().unwrap_or_default()
    }
}

/// Leaves out the user and the query, which can contain a token.
impl fmt::Display for RemoteAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&without_user(self.location()))?;
        match &self.base {
            Some(base) if base.revision != "HEAD" => {
                write!(f, "?ref={}", base.revision.escape_debug())
            }
            _ => Ok(()),
        }
    }
}

impl GitBase {
    /// Also returns whether the address marks the end of the repository's name.
    fn parse(location: &str, query: &str) -> Option<(Self, bool)> {
        let location = location.strip_prefix("git::").unwrap_or(location);
        let captures = SERVER_AND_PATH.captures(location)?;
        let server = captures["server"].to_owned();
        let path = &captures["path"];

        let explicit = split_at_marker(path);
        let (name, folder) = match explicit {
            Some(parts) => parts,
            None if server.eq_ignore_ascii_case("file://") => (path, ""),
            // Without a marker, the name is `OWNER/NAME`.
            None => {
                let mut slashes = path.match_indices('/').map(|(index, _)| index);
                slashes.next()?;
                path.split_at(slashes.next().unwrap_or(path.len()))
            }
        };

        let parameter = |name: &str| {
            let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
            let (_, value) = pairs.find(|(key, value)| *key == name && !value.is_empty())?;
            Some(percent_decode(value))
        };
        let base = Self {
            repository: format!("{}{name}", expand_github(server)),
            revision: parameter("ref")
                .or_else(|| parameter("version"))
                .unwrap_or_else(|| "HEAD".to_owned()),
            folder: RepoPath::parse(folder.trim_start_matches('/')).ok()?,
        };
        Some((base, explicit.is_some()))
    }

    /// Returns the URL without the optional `.git`.
    fn repository_key(&self) -> &str {
        self.repository.trim_end_matches(".git")
    }
}

/// Splits a path into the repository and the folder: after Azure DevOps' `_git/NAME`, at `//`, or
/// after `.git`.
fn split_at_marker(path: &str) -> Option<(&str, &str)> {
    let end = if let Some((_, rest)) = path.split_once("_git/") {
        path.len() - rest.len() + rest.find('/').unwrap_or(rest.len())
    } else if let Some(index) = path.find("//") {
        index
    } else {
        format!("{path}/").find(".git/")? + ".git".len()
    };
    Some(path.split_at(end))
}

/// Completes the short forms that kustomize accepts only for GitHub.
fn expand_github(server: String) -> String {
    match server.to_ascii_lowercase().as_str() {
        "github.com/" | "github.com:" => "https://github.com/".to_owned(),
        "git@github.com/" => "git@github.com:".to_owned(),
        _ => server,
    }
}

fn is_single_word(entry: &str) -> bool {
    !entry.contains(|c: char| c.is_whitespace() || c.is_control())
}

/// The repositories and files that a trusted revision uses.
#[derive(Debug, Default)]
pub struct AllowedRemotes {
    repositories: BTreeSet<String>,
    file_urls: BTreeSet<String>,
}

impl AllowedRemotes {
    pub fn new<'a>(addresses: impl IntoIterator<Item = &'a RemoteAddress>) -> Self {
        let mut allowed = Self::default();
        for address in addresses {
            let repository = address.base().map(GitBase::repository_key);
            allowed.repositories.extend(repository.map(str::to_owned));
            allowed
                .file_urls
                .extend(address.file_url().map(str::to_owned));
        }
        allowed
    }

    /// Returns the allowed forms of `address`, or `None` if it has none. A known repository is
    /// allowed with any revision and folder. A file is allowed only by its exact URL.
    pub fn restrict(&self, address: &RemoteAddress) -> Option<RemoteAddress> {
        let is_known = |base: &&GitBase| self.repositories.contains(base.repository_key());
        let restricted = RemoteAddress {
            entry: address.entry.clone(),
            is_file: address.is_file && self.file_urls.contains(&address.entry),
            base: address.base().filter(is_known).cloned(),
        };
        (restricted.is_file || restricted.base.is_some()).then_some(restricted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(entry: &str) -> RemoteAddress {
        RemoteAddress::parse(entry).unwrap()
    }

    #[test]
    fn splits_each_form_into_repository_folder_and_revision() {
        let cases = "\
            https://h.test/o/r//a/b?ref=v1         https://h.test/o/r          a/b  v1
            https://h.test/g/s/r.git/a?version=v2  https://h.test/g/s/r.git    a    v2
            https://h.test/o/r/a?ref=x%2Fy         https://h.test/o/r          a    x/y
            https://h.test/o/p/_git/r/a            https://h.test/o/p/_git/r   a    HEAD
            git::ssh://git@h.test:22/o/r//a        ssh://git@h.test:22/o/r     a    HEAD
            git@h.test:o/r.git?timeout=9&ref=v1    git@h.test:o/r.git          .    v1
            github.com/o/r/a                       https://github.com/o/r      a    HEAD
            git@github.com/o/r                     git@github.com:o/r          .    HEAD
            file:///srv/o/r//a                     file:///srv/o/r             a    HEAD";
        for case in cases.lines() {
            let columns: Vec<&str> = case.split_whitespace().collect();
            let base = parse(columns[0]).base.unwrap();
            let parts = [base.repository, base.folder.to_string(), base.revision];
            assert_eq!(parts, columns[1..]);
        }
    }

    #[test]
    fn a_url_without_a_marker_may_be_a_file() {
        for (entry, is_file, is_base) in [
            ("https://h.test/o/r/raw/v1/cr.yaml", true, false),
            ("https://h.test/install", true, false),
            ("https://h.test/o/r/a?ref=v1", true, true),
            ("https://h.test/o/r//a?ref=v1", false, true),
        ] {
            let address = parse(entry);
            assert_eq!(
                (address.is_file, address.base.is_some()),
                (is_file, is_base),
                "{entry}"
            );
        }
    }

    #[test]
    fn rejects_paths_and_other_transports() {
        for entry in [
            "../base",
            "gitlab.com/o/r//a",
            "ext::sh -c id",
            "git://h.test/o/r",
            "git@-oProxyCommand=id:o/r",
            "git@h.test:o/r//../a",
        ] {
            assert_eq!(RemoteAddress::parse(entry), None, "{entry}");
        }
    }

    #[test]
    fn shows_no_credentials() {
        let address = parse("https://bot:hunter22@h.test:8443/o/r//a?ref=v1&token=hunter22");
        assert_eq!(address.to_string(), "https://h.test:8443/o/r//a?ref=v1");
        assert_eq!(address.server(), "h.test:8443");
    }

    #[test]
    fn allows_other_revisions_of_a_known_repository_and_nothing_else() {
        let known = ["https://h.test/o/r/a?ref=v1", "https://h.test/v1/cr.yaml"].map(parse);
        let allowed = AllowedRemotes::new(&known);
        let restrict = |entry| allowed.restrict(&parse(entry));

        assert!(restrict("https://h.test/o/r.git//b?ref=v2").is_some());
        assert!(restrict("https://h.test/v1/cr.yaml").is_some());
        assert!(!restrict("https://h.test/o/r/admin?ref=v2").unwrap().is_file);
        for entry in [
            "https://h.test/v2/cr.yaml",
            "https://h.test/o/other//a",
            "https://h.test:8443/o/r//a",
            "http://h.test/o/r//a",
        ] {
            assert_eq!(restrict(entry), None, "{entry}");
        }
    }
}
