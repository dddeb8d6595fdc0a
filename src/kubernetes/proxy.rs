//! Selects the proxy for an API server from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, by the same
//! rules as kubectl.
//!
//! `kube` matches `NO_PROXY` against the proxy instead of the server, so its own selection cannot
//! be used.

use std::net::IpAddr;

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

use crate::failure::{Failure, refused};

/// Returns the proxy to use for `server`, or `None` for a direct connection.
pub(super) fn from_environment(server: &Uri) -> Result<Option<Uri>, Failure> {
    let (variable, lowercase_variable) = if server.scheme_str() == Some("https") {
        ("HTTPS_PROXY", "https_proxy")
    } else {
        ("HTTP_PROXY", "http_proxy")
    };
    let Some(proxy) = [variable, lowercase_variable]
        .into_iter()
        .find_map(non_empty_variable)
    else {
        return Ok(None);
    };

    let no_proxy = ["NO_PROXY", "no_proxy"]
        .into_iter()
        .find_map(non_empty_variable)
        .unwrap_or_default();
    if bypasses_proxy(server, &no_proxy) {
        return Ok(None);
    }

    let url = if proxy.contains("://") {
        proxy
    } else {
        format!("http://{proxy}")
    };
    let invalid_url = |_| {
        refused(format!("`{variable}` is not a URL")).hint(format!("{variable}=http://HOST:PORT"))
    };

    url.parse().map(Some).map_err(invalid_url)
}

#[expect(
    clippy::disallowed_methods,
    reason = "the variables that every network program reads; clap does not know them"
)]
fn non_empty_variable(name: &str) -> Option<String> {
    std::env::var(name)
        .ok()
        .map(|value| value.trim().to_owned())
        .filter(|value| !value.is_empty())
}

/// Returns whether the server is on loopback or is listed in `no_proxy`.
fn bypasses_proxy(server: &Uri, no_proxy: &str) -> bool {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host == "localhost"
        || host
            .parse::<IpAddr>()
            .is_ok_and(|address| address.is_loopback());
    let port = server
        .port_u16()
        .unwrap_or(if server.scheme_str() == Some("https") {
            443
        } else {
            80
        });

    // kubectl also accepts `host:port` and `*.domain`, which `Matcher` does not. Strip the wildcard
    // and a port that matches. An IPv6 address has further colons, and stays as it is.
    let normalize = |entry: &str| match entry.trim().rsplit_once(':') {
        Some((name, digits)) if !name.contains(':') && digits.parse() == Ok(port) => {
            name.to_owned()
        }
        _ => entry.trim().trim_start_matches("*.").to_owned(),
    };
    let no_proxy: Vec<String> = no_proxy.split(',').map(normalize).collect();

    // Only the exclusion rules of `Matcher` are needed, so the proxy URL is a dummy.
    let matcher = Matcher::builder()
        .all("http://proxy")
        .no(no_proxy.join(","))
        .build();

    is_loopback || matcher.intercept(server).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_the_entries_of_no_proxy_bypass_the_proxy() {
        for (server, no_proxy, is_bypassed) in [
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
            assert_eq!(
                bypasses_proxy(&server.parse().unwrap(), no_proxy),
                is_bypassed,
                "{server} {no_proxy}"
            );
        }
    }
}
