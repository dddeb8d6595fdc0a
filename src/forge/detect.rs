//! Which forge a remote belongs to, where its API is, and what the project is called there.
//! A pure function of the address and of what the environment says about the forge. Must never show a user part.

use reqwest::Url;

use super::environment::Environment;
use super::kind::Kind;
use crate::failure::{Failure, outside, refused};
use crate::model::git_address::GitAddress;
use crate::model::percent;

/// A hint for an address that no forge has.
const SET_URL: &str = "git remote set-url origin https://HOST/OWNER/NAME.git";

/// A project on a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Project {
    pub kind: Kind,
    /// The address of the web pages.
    pub web: String,
    /// The address of the API.
    pub api: String,
    /// Owner and name, on GitLab every group: `shop/gitops`.
    pub path: String,
}

impl Project {
    /// Returns the project that the address of a remote means; `asked` overrides which forge it is.
    pub fn detect(remote: &str, asked: Option<Kind>, environment: &Environment) -> Result<Self, Failure> {
        let address = GitAddress::parse(remote).and_then(|address| {
            Some((Url::parse(&format!("{}://{}", address.scheme, address.authority())).ok()?, address.path))
        });
        let Some((site, path)) = address else {
            return Err(outside("the remote is a local folder or not an address, so it has no forge").hint(SET_URL));
        };
        let host = site.host_str().unwrap_or_default();
        let Some(kind) = asked.or_else(|| kind_of(host, environment)) else {
            return Err(outside(format!("the type of the forge `{host}` is not known: github, gitlab or gitea"))
                .hint("--forge FORGE"));
        };
        let (web, api) = addresses(kind, &site, environment);
        let folder = format!("{}/", web.path().trim_matches('/'));
        let path = path.strip_prefix(&folder).filter(|_| folder.len() > 1).unwrap_or(&path);
        let depth = path.split('/').count();
        if depth < 2 || depth > 2 && kind != Kind::GitLab {
            let name = kind.traits().name;
            return Err(outside(format!("`{path}` on `{host}` is not a project of {name}: it has to be OWNER/NAME"))
                .hint(SET_URL));
        }
        // Where git itself goes in the clear, the token may too.
        if api.scheme() == "http" && site.scheme() == "https" && !api.host_str().is_some_and(is_loopback) {
            return Err(refused(format!(
                "`{}` would receive the token unencrypted",
                api.origin().ascii_serialization()
            ))
            .hint("set the forge's API address in the environment with https://"));
        }
        let plain = |url: &Url| url.as_str().trim_end_matches('/').to_owned();
        Ok(Self { kind, web: plain(&web), api: plain(&api), path: path.to_owned() })
    }

    /// Returns host and port of the API.
    pub fn host(&self) -> &str {
        let rest = self.api.split_once("://").map_or(self.api.as_str(), |(_, rest)| rest);
        rest.split('/').next().unwrap_or(rest)
    }

    /// Returns the host of the web pages.
    pub fn web_host(&self) -> String {
        Url::parse(&self.web).ok().and_then(|url| url.host_str().map(str::to_owned)).unwrap_or_default()
    }

    /// Returns the page that opens a pull request by hand.
    pub fn compare_url(&self, base: &str, head: &str) -> String {
        let web = &self.web;
        let path = percent::path(&self.path);
        if self.kind == Kind::GitLab {
            return format!(
                "{web}/{path}/-/merge_requests/new?merge_request%5Bsource_branch%5D={}&merge_request%5Btarget_branch%5D={}",
                percent::segment(head),
                percent::segment(base)
            );
        }
        let query = if self.kind == Kind::GitHub { "?expand=1" } else { "" };
        format!("{web}/{path}/compare/{}...{}{query}", percent::path(base), percent::path(head))
    }

    /// Returns the line that sets a token for this host.
    pub(super) fn how_to_set(&self, variable: &str) -> String {
        match self.kind {
            Kind::GitHub => format!("export {variable}=\"$(gh auth token --hostname {})\"", self.web_host()),
            kind => format!("export {variable}=TOKEN # {}", kind.traits().permissions),
        }
    }
}

fn kind_of(host: &str, environment: &Environment) -> Option<Kind> {
    let find = |is_it: &dyn Fn(Kind) -> bool| Kind::ALL.into_iter().find(|kind| is_it(*kind));
    if let Some(kind) = find(&|kind| kind.traits().hosts.contains(&host)) {
        return Some(kind);
    }
    let is_here = |name: &str| environment.url(name).is_some_and(|url| url.host_str() == Some(host));
    if is_here("GITHUB_SERVER_URL") {
        // Gitea's and Forgejo's runners name their variables as GitHub's do.
        let is_gitea =
            environment.url("GITHUB_API_URL").is_some_and(|url| url.path().trim_end_matches('/').ends_with("/v1"));
        return Some(if is_gitea { Kind::Gitea } else { Kind::GitHub });
    }
    let by_variable = find(&|kind| kind.traits().variables.iter().any(|name| is_here(name)));
    let by_name = || find(&|kind| kind.traits().host_words.iter().any(|word| host.contains(word)));
    by_variable.or_else(by_name).or(is_cloud(host).then_some(Kind::GitHub))
}

/// Returns whether a host is of GitHub Enterprise Cloud, which has its API beside it as github.com does.
pub(super) fn is_cloud(host: &str) -> bool {
    host == "github.com" || host.ends_with(".ghe.com")
}

/// Returns the addresses of the web pages and of the API: what the environment says of this host, else what follows from
/// the address of the remote.
fn addresses(kind: Kind, site: &Url, environment: &Environment) -> (Url, Url) {
    let host = site.host_str().unwrap_or_default();
    let [mut web, mut api] = kind.traits().variables;
    if kind == Kind::Gitea && environment.url(web).is_none() {
        [web, api] = Kind::GitHub.traits().variables;
    }
    let api_host = if is_cloud(host) { format!("api.{host}") } else { host.to_owned() };
    let known = environment.url(web).filter(|url| url.host_str() == Some(host));
    let known_api = environment.url(api).filter(|url| [Some(host), Some(&*api_host)].contains(&url.host_str()));
    // The port of an ssh remote is not that of the web pages; the environment may know that one.
    let is_told = site.port().is_none() || known.is_some();
    let web = match known {
        Some(known) if site.port().is_none() => known,
        known => {
            let mut web = site.clone();
            web.set_path(known.as_ref().map_or("", Url::path));
            web
        }
    };
    let own = || match kind {
        Kind::GitHub if is_cloud(host) => format!("https://{api_host}"),
        _ => format!("{}/{}", web.as_str().trim_end_matches('/'), kind.traits().api_path),
    };
    let api = known_api.filter(|_| is_told).or_else(|| Url::parse(&own()).ok());
    (web.clone(), api.unwrap_or(web))
}

pub(super) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests;
