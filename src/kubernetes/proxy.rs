//! The proxy that the environment names for an API server, as Go's programs choose it: `HTTPS_PROXY` for `https`,
//! `HTTP_PROXY` for `http`, never for this machine, never for what `NO_PROXY` lists.
//! kube compares `NO_PROXY` with the proxy and not with the server, so the choice is made here. Must never connect.

use std::net::IpAddr;

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

use crate::failure::{Failure, refused};

/// Returns the proxy for a server.
pub(super) fn of_environment(server: &Uri) -> Result<Option<Uri>, Failure> {
    let https = server.scheme_str() == Some("https");
    let names = if https { ["HTTPS_PROXY", "https_proxy"] } else { ["HTTP_PROXY", "http_proxy"] };
    let Some(proxy) = names.into_iter().find_map(variable) else { return Ok(None) };
    let excepted = ["NO_PROXY", "no_proxy"].into_iter().find_map(variable).unwrap_or_default();
    if passes_by(server, &excepted) {
        return Ok(None);
    }
    let written = if proxy.contains("://") { proxy } else { format!("http://{proxy}") };
    let no_url = |_| refused(format!("`{}` is not a URL", names[0])).hint(format!("{}=http://HOST:PORT", names[0]));
    written.parse().map(Some).map_err(no_url)
}

/// Returns a variable that says something.
#[expect(
    clippy::disallowed_methods,
    reason = "the variables that every network program reads; clap does not know them"
)]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Returns whether a server is reached without the proxy.
fn passes_by(server: &Uri, excepted: &str) -> bool {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_here = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    let port = server.port_u16().unwrap_or(if server.scheme_str() == Some("https") { 443 } else { 80 });
    // Go's programs also take `host:port` and `*.domain`.
    let plain = |entry: &str| match entry.trim().rsplit_once(':') {
        Some((name, digits)) if !name.contains(':') && digits.parse() == Ok(port) => name.to_owned(),
        _ => entry.trim().trim_start_matches("*.").to_owned(),
    };
    let excepted: Vec<String> = excepted.split(',').map(plain).collect();
    let matcher = Matcher::builder().all("http://proxy").no(excepted.join(",")).build();
    is_here || matcher.intercept(server).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_means_hosts_domains_addresses_and_networks() {
        for (server, excepted, expected) in [
            ("https://api.example.com", "", false),
            ("https://api.example.com", "api.example.com", true),
            ("https://api.example.com", "example.com", true),
            ("https://api.example.com", ".example.com", true),
            ("https://api.example.com", "*.example.com", true),
            ("https://badexample.com", "example.com", false),
            ("https://api.example.com:6443", "api.example.com:6443", true),
            ("https://api.example.com:6443", "api.example.com:443", false),
            ("https://10.1.2.3:6443", "10.0.0.0/8", true),
            ("https://11.1.2.3:6443", "10.0.0.0/8", false),
            ("https://10.1.2.3:6443", " 10.1.2.3 , ,", true),
            ("https://[fd00::1]:6443", "fd00::/8", true),
            ("https://api.example.com", "*", true),
            ("https://127.0.0.1:6443", "", true),
            ("http://localhost:8001", "", true),
        ] {
            assert_eq!(passes_by(&server.parse().unwrap(), excepted), expected, "{server} {excepted}");
        }
    }
}
