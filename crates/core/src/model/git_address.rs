//! Parses Git remote URLs, to find a project's web address and to tell whether two URLs refer to
//! one repository.
//!
//! The part before an `@` is always dropped, because it can be a token.

use super::percent::percent_decode;
use super::raw_url::RawUrl;

/// The address of a git repository, without user and password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GitAddress {
    /// `http` for a remote over plain HTTP, else `https`.
    pub scheme: &'static str,
    /// In lower case, without a port.
    pub host: String,
    /// The port, if the remote is an HTTP or HTTPS URL that has one.
    pub port: Option<u16>,
    /// The project path, without surrounding slashes or `.git`.
    pub path: String,
}

impl GitAddress {
    /// Parses a remote URL. Returns `None` for a local path or an invalid URL.
    pub fn parse(url: &str) -> Option<Self> {
        let url = url.trim();
        if url.chars().any(|c| c.is_control() || c.is_whitespace()) {
            return None;
        }
        let parts = RawUrl::new(url);
        let Some(scheme) = parts.scheme() else {
            return Self::parse_scp_style(url);
        };

        let web_scheme = match scheme.to_ascii_lowercase().as_str() {
            "https" | "git+https" => Some("https"),
            "http" | "git+http" => Some("http"),
            // The port of these protocols is not the port of the web interface.
            "ssh" | "git+ssh" | "ssh+git" | "git" => None,
            _ => return None,
        };
        let (authority, path) = split_authority(parts.without_scheme())?;
        let (host, port) = split_port(authority)?;
        let web_port = if web_scheme.is_some() { port } else { None };

        Self::from_parts(web_scheme.unwrap_or("https"), host, web_port, path)
    }

    /// Parses `user@host:path`.
    fn parse_scp_style(url: &str) -> Option<Self> {
        // Find the colon before the path. An IPv6 host, as in `git@[::1]:path`, has colons too.
        let colon = match url.find("]:") {
            Some(end) if url[..end].contains('[') => end + 1,
            _ => url.find(':')?,
        };
        let user_and_host = &url[..colon];
        let path = &url[colon + 1..];

        // `C:\folder` is a folder, and so is `./a:b`.
        let is_folder =
            user_and_host.contains('/') || user_and_host.len() == 1 || path.starts_with('\\');
        let host = user_and_host
            .rsplit_once('@')
            .map_or(user_and_host, |(_, host)| host);
        if is_folder {
            None
        } else {
            Self::from_parts("https", host.trim_matches(['[', ']']), None, path)
        }
    }

    /// Normalizes and validates the parts of an address.
    fn from_parts(scheme: &'static str, host: &str, port: Option<u16>, path: &str) -> Option<Self> {
        let path = path
            .split(['?', '#'])
            .next()
            .unwrap_or_default()
            .trim_matches('/');
        let path = percent_decode(
            path.strip_suffix(".git")
                .unwrap_or(path)
                .trim_end_matches('/'),
        );
        let host = web_host(&host.trim_end_matches('.').to_ascii_lowercase()).to_owned();
        let is_valid_host = !host.is_empty()
            && host
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || ".-_:".contains(c));

        // Forges allow no other characters in project names, and a path with an `@` could contain a
        // password.
        let has_valid_characters = path
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.~+/".contains(c));
        let has_valid_segments = !path.is_empty()
            && path
                .split('/')
                .all(|part| !part.is_empty() && part != "." && part != "..");

        (is_valid_host && has_valid_characters && has_valid_segments).then_some(Self {
            scheme,
            host,
            port,
            path,
        })
    }

    /// Returns `host[:port]` for use in a URL.
    pub fn authority(&self) -> String {
        let host = if self.host.contains(':') {
            format!("[{}]", self.host)
        } else {
            self.host.clone()
        };
        self.port
            .map_or_else(|| host.clone(), |port| format!("{host}:{port}"))
    }

    /// Returns whether host and repository are equal, ignoring protocol and port.
    pub(crate) fn is_same_repository(&self, other: &Self) -> bool {
        self.host == other.host && self.canonical_path() == other.canonical_path()
    }

    /// Returns whether one path ends with the other. Hosts are ignored, because they can have
    /// aliases.
    pub(crate) fn may_be_same_repository(&self, other: &Self) -> bool {
        let path = self.canonical_path();
        let other = other.canonical_path();
        let ends_with_path =
            |long: &str, short: &str| long == short || long.ends_with(&format!("/{short}"));
        ends_with_path(&path, &other) || ends_with_path(&other, &path)
    }

    /// Returns the last part of the path, which forks and mirrors mostly keep.
    pub(crate) fn name(&self) -> String {
        self.canonical_path()
            .rsplit('/')
            .next()
            .unwrap_or_default()
            .to_owned()
    }

    /// Returns the path without protocol-specific segments. For example, `v3/org/project/name`
    /// equals `org/project/_git/name` on Azure DevOps, and `scm/project/name` equals `project/name`
    /// on Bitbucket.
    fn canonical_path(&self) -> String {
        let path = self.path.to_lowercase();
        let path = ["v3/", "scm/"]
            .into_iter()
            .find_map(|start| path.strip_prefix(start))
            .unwrap_or(&path);
        path.split('/')
            .filter(|part| *part != "_git")
            .collect::<Vec<_>>()
            .join("/")
    }
}

/// Splits a URL without its scheme into `host[:port]` and path. If the password has an unescaped
/// `@` or slash, the host starts after the last `@`.
fn split_authority(rest: &str) -> Option<(&str, &str)> {
    let (authority, path) = rest.split_once('/')?;
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));

    // In `user:pass/word@host/path`, the first slash is inside the password. That shows as an
    // invalid port or, if the password also has an `@`, as a second `@` after the slash.
    let has_invalid_port = split_port(host).is_none();
    let has_second_at_sign = !user.is_empty() && path.contains('@');
    if has_invalid_port || has_second_at_sign {
        let (_, host_and_path) = rest.rsplit_once('@')?;
        return host_and_path.split_once('/');
    }

    Some((host, path))
}

/// Splits `host[:port]`. Returns `None` if the port is not a number or a bracket is not closed.
fn split_port(authority: &str) -> Option<(&str, Option<u16>)> {
    // Skip the colons inside an IPv6 address such as `[::1]`.
    let search_start = if authority.starts_with('[') {
        authority.find(']')? + 1
    } else {
        0
    };
    let port = authority[search_start..]
        .rsplit_once(':')
        .map(|(_, port)| port);
    let host = port.map_or(authority, |port| {
        &authority[..authority.len() - port.len() - 1]
    });
    let port = port
        .filter(|port| !port.is_empty())
        .map(str::parse)
        .transpose()
        .ok()?;

    Some((host.trim_matches(['[', ']']), port))
}

/// Returns the host of the web interface. Some forges serve SSH under a different name.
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

    fn address(text: &str) -> GitAddress {
        GitAddress::parse(text).unwrap_or_else(|| panic!("{text}"))
    }

    #[test]
    fn one_repository_has_many_addresses() {
        let same = |first: &str, other: &str| address(first).is_same_repository(&address(other));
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

        assert!(same(
            "git@ssh.dev.azure.com:v3/org/proj/repo",
            "https://org@dev.azure.com/org/proj/_git/repo"
        ));
        assert!(same(
            "ssh://git@git.example:7999/dba/fleet.git",
            "https://git.example/scm/dba/fleet.git"
        ));

        for other in [
            "https://github.com/shop/gitops-old",
            "https://github.com/fork/gitops",
            "https://git.example/shop/gitops",
        ] {
            assert!(!same("https://github.com/shop/gitops", other), "{other}");
        }
    }

    #[test]
    fn a_host_may_have_another_name() {
        let may_be_same =
            |first: &str, other: &str| address(first).may_be_same_repository(&address(other));
        assert!(may_be_same(
            "git@github-work:shop/gitops.git",
            "https://github.com/shop/gitops"
        ));
        assert!(may_be_same(
            "https://git.example/gitlab/shop/gitops",
            "git@git.example:shop/gitops.git"
        ));
        assert!(!may_be_same(
            "https://github.com/fork/gitops",
            "https://github.com/shop/gitops"
        ));
    }
}
