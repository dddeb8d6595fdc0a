//! The address of a git repository, taken apart: where its web pages are, and the path of the project. Tells whether two
//! addresses are those of one repository. Must never keep what stands before an `@`: it can be a token.

use super::percent::decoded;

/// The address of a git repository, without user and password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GitAddress {
    /// `http` for a remote over plain HTTP, else `https`.
    pub scheme: &'static str,
    /// In lower case, without a port.
    pub host: String,
    /// The port of the web pages, where the remote names one.
    pub port: Option<u16>,
    /// Without slashes at its ends and without `.git`.
    pub path: String,
}

impl GitAddress {
    /// Returns where an address points to; `None` for a folder and for what is no address.
    pub fn parse(url: &str) -> Option<Self> {
        let url = url.trim();
        if url.chars().any(|c| c.is_control() || c.is_whitespace()) {
            return None;
        }
        let Some((scheme, rest)) = url.split_once("://") else { return Self::scp(url) };
        let web = match scheme.to_ascii_lowercase().as_str() {
            "https" | "git+https" => Some("https"),
            "http" | "git+http" => Some("http"),
            // The port of another protocol says nothing about web pages.
            "ssh" | "git+ssh" | "ssh+git" | "git" => None,
            _ => return None,
        };
        let (authority, path) = split_authority(rest)?;
        let (host, port) = host_and_port(authority)?;
        Self::of(web.unwrap_or("https"), host, port.filter(|_| web.is_some()), path)
    }

    /// Returns where `user@host:path` points to.
    fn scp(url: &str) -> Option<Self> {
        let at = match url.find("]:") {
            Some(end) if url[..end].contains('[') => end + 1,
            _ => url.find(':')?,
        };
        let start = &url[..at];
        let path = &url[at + 1..];
        // `C:\folder` is a folder, and so is `./a:b`.
        let is_folder = start.contains('/') || start.len() == 1 || path.starts_with('\\');
        let host = start.rsplit_once('@').map_or(start, |(_, host)| host);
        if is_folder { None } else { Self::of("https", host.trim_matches(['[', ']']), None, path) }
    }

    /// Returns a remote whose parts hold something.
    fn of(scheme: &'static str, host: &str, port: Option<u16>, path: &str) -> Option<Self> {
        let path = path.split(['?', '#']).next().unwrap_or_default().trim_matches('/');
        let path = decoded(path.strip_suffix(".git").unwrap_or(path).trim_end_matches('/'));
        let host = web_host(&host.trim_end_matches('.').to_ascii_lowercase()).to_owned();
        let named = !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:".contains(c));
        // No forge has other characters in the names of projects; an `@` would be the end of a password.
        let plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "-_.~+/".contains(c));
        let clean = !path.is_empty() && path.split('/').all(|part| !part.is_empty() && part != "." && part != "..");
        (named && plain && clean).then_some(Self { scheme, host, port, path })
    }

    /// Returns host and port as a URL writes them.
    pub fn authority(&self) -> String {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        self.port.map_or_else(|| host.clone(), |port| format!("{host}:{port}"))
    }

    /// Returns whether both are the same repository of the same host, over whatever protocol and port.
    pub fn is_same_repository(&self, other: &Self) -> bool {
        self.host == other.host && self.repository() == other.repository()
    }

    /// Returns whether both may be the same repository: their paths fit, and a host can have several names.
    pub fn may_be_same_repository(&self, other: &Self) -> bool {
        let one = self.repository();
        let other = other.repository();
        let ends = |long: &str, short: &str| long == short || long.ends_with(&format!("/{short}"));
        ends(&one, &other) || ends(&other, &one)
    }

    /// Returns the last part of the path, which forks and mirrors mostly keep.
    pub fn name(&self) -> String {
        self.repository().rsplit('/').next().unwrap_or_default().to_owned()
    }

    /// Returns the path without the parts that only some protocols have: `v3/org/project/name` and `org/project/_git/name`
    /// are one repository of Azure DevOps, `scm/project/name` and `project/name` one of Bitbucket.
    fn repository(&self) -> String {
        let path = self.path.to_lowercase();
        let path = ["v3/", "scm/"].into_iter().find_map(|start| path.strip_prefix(start)).unwrap_or(&path);
        path.split('/').filter(|part| *part != "_git").collect::<Vec<_>>().join("/")
    }
}

/// Returns host and port without a user, and the path behind them. A password may hold an `@` and a slash, written badly:
/// then the last `@` ends it.
fn split_authority(rest: &str) -> Option<(&str, &str)> {
    let (authority, path) = rest.split_once('/')?;
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    let is_clear = host_and_port(host).is_some() && (user.is_empty() || !path.contains('@'));
    if is_clear { Some((host, path)) } else { rest.rsplit_once('@')?.1.split_once('/') }
}

/// Returns a host and its port.
fn host_and_port(authority: &str) -> Option<(&str, Option<u16>)> {
    let end = if authority.starts_with('[') { authority.find(']')? + 1 } else { 0 };
    let port = authority[end..].rsplit_once(':').map(|(_, port)| port);
    let host = port.map_or(authority, |port| &authority[..authority.len() - port.len() - 1]);
    let port = port.filter(|port| !port.is_empty()).map(str::parse).transpose().ok()?;
    Some((host.trim_matches(['[', ']']), port))
}

/// Returns the host of the web pages: some forges take ssh under another name.
fn web_host(host: &str) -> &str {
    match host {
        "ssh.github.com" | "www.github.com" => "github.com",
        "altssh.gitlab.com" => "gitlab.com",
        "altssh.bitbucket.org" => "bitbucket.org",
        "ssh.dev.azure.com" => "dev.azure.com",
        host => host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An address.
    fn address(text: &str) -> GitAddress {
        GitAddress::parse(text).unwrap_or_else(|| panic!("{text}"))
    }

    #[test]
    fn one_repository_has_many_addresses() {
        let same = |one: &str, other: &str| address(one).is_same_repository(&address(other));
        for other in [
            "https://github.com/shop/gitops",
            "https://github.com/shop/gitops/",
            "https://GitHub.com:443/Shop/gitops.git",
            "https://x-access-token:abc@github.com/shop/gitops.git",
            "git@github.com:shop/gitops.git",
            "ssh://git@github.com/shop/gitops",
            "ssh://git@ssh.github.com:443/shop/gitops.git",
        ] {
            assert!(same("https://github.com/shop/gitops.git", other), "{other}");
        }
        assert!(same("git@ssh.dev.azure.com:v3/org/proj/repo", "https://org@dev.azure.com/org/proj/_git/repo"));
        assert!(same("ssh://git@git.example:7999/dba/fleet.git", "https://git.example/scm/dba/fleet.git"));
        for other in
            ["https://github.com/shop/gitops-old", "https://github.com/fork/gitops", "https://git.example/shop/gitops"]
        {
            assert!(!same("https://github.com/shop/gitops", other), "{other}");
        }
    }

    #[test]
    fn a_host_may_have_another_name() {
        let may = |one: &str, other: &str| address(one).may_be_same_repository(&address(other));
        assert!(may("git@github-work:shop/gitops.git", "https://github.com/shop/gitops"));
        assert!(may("https://git.example/gitlab/shop/gitops", "git@git.example:shop/gitops.git"));
        assert!(!may("https://github.com/fork/gitops", "https://github.com/shop/gitops"));
    }
}
