//! Selects the proxy for a server from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, by the rules of
//! Go's `net/http`, which kubectl and the operator use.
//!
//! The HTTP libraries have other rules. They read `ALL_PROXY`, send loopback addresses to the proxy,
//! and ignore ports in `NO_PROXY`.

use std::net::IpAddr;

use http::Uri;
use ipnet::IpNet;
use leeward_core::failure::{Failure, refused};
use leeward_core::redact::Resolved;

const NO_PROXY_VARIABLES: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// Returns the proxy for `server`, or `None` for a direct connection. The URL can contain a password.
pub(crate) fn from_environment(server: &Uri) -> Result<Option<Uri>, Failure> {
    let names = if uses_tls(server) {
        ["HTTPS_PROXY", "https_proxy"]
    } else {
        ["HTTP_PROXY", "http_proxy"]
    };
    let Some((variable, proxy)) = first_variable(names) else {
        return Ok(None);
    };

    let (_, no_proxy) = first_variable(NO_PROXY_VARIABLES).unwrap_or_default();
    if bypasses_proxy(server, &no_proxy) {
        return Ok(None);
    }

    let url = if proxy.contains("://") {
        proxy
    } else {
        format!("http://{proxy}")
    };
    // An unescaped `/`, `?` or `#` in a password would turn the start of it into the host and port.
    let has_whole_password = |parsed: &Uri| {
        let authority = parsed
            .authority()
            .map_or("", |authority| authority.as_str());
        authority.matches('@').count() == url.matches('@').count()
    };
    match url.parse() {
        Ok(parsed) if has_whole_password(&parsed) => Ok(Some(parsed)),
        _ => Err(refused(format!(
            "`{variable}` is not a URL, or its password is not percent-encoded"
        ))
        .hint(format!("{variable}=http://HOST:PORT"))),
    }
}

/// Returns the shell command that exempts `host` from the proxy, and keeps the other exemptions.
pub(crate) fn bypass_command(host: &str) -> String {
    let host = host.trim_matches(['[', ']']);
    let name = first_variable(NO_PROXY_VARIABLES).map_or("NO_PROXY", |(name, _)| name);
    let host = Resolved::new(host);
    let others = format!("${{{name}:+${name},}}");
    if host.is_secret() {
        format!(
            "export {name}=\"{others}\"{}",
            host.to_argument().to_shell_word()
        )
    } else {
        format!("export {name}=\"{others}{host}\"")
    }
}

/// Returns the name and the value of the first variable that is not empty.
#[expect(
    clippy::disallowed_methods,
    reason = "the variables that every network program reads; clap does not know them"
)]
fn first_variable(names: [&'static str; 2]) -> Option<(&'static str, String)> {
    names.into_iter().find_map(|name| {
        let value = std::env::var(name).ok()?.trim().to_owned();
        (!value.is_empty()).then_some((name, value))
    })
}

fn uses_tls(server: &Uri) -> bool {
    server.scheme_str() == Some("https")
}

/// Returns whether the server is on loopback or is listed in `no_proxy`.
fn bypasses_proxy(server: &Uri, no_proxy: &str) -> bool {
    let host = server.host().unwrap_or_default().to_ascii_lowercase();
    let address = parse_address(&host);
    if super::is_loopback(&host) {
        return true;
    }

    let default_port = if uses_tls(server) { 443 } else { 80 };
    let port_suffix = format!(":{}", server.port_u16().unwrap_or(default_port));
    no_proxy
        .to_ascii_lowercase()
        .split(',')
        .map(str::trim)
        .any(|entry| {
            // Strip the port only if it is the server's. An entry with another port keeps its
            // suffix, and so matches no host.
            let name = entry.strip_suffix(&port_suffix).unwrap_or(entry);
            match address {
                _ if entry == "*" => true,
                Some(address) => match entry.parse::<IpNet>() {
                    Ok(network) => network.contains(&address),
                    Err(_) => parse_address(entry).or_else(|| parse_address(name)) == Some(address),
                },
                None => matches_domain(name, &host),
            }
        })
}

fn parse_address(host: &str) -> Option<IpAddr> {
    let address: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(address.to_canonical())
}

/// A name matches itself and its subdomains. With a leading `.` or `*.`, it matches only the latter.
fn matches_domain(entry: &str, host: &str) -> bool {
    let domain = entry
        .strip_prefix("*.")
        .or_else(|| entry.strip_prefix('.'))
        .unwrap_or(entry);
    !entry.is_empty() && (host == entry || host.ends_with(&format!(".{domain}")))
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
            ("https://example.com", ".example.com", false),
            ("https://example.com", "*.example.com", false),
            ("https://API.example.com", "api.EXAMPLE.com", true),
            ("https://api.example.com", "*.example.com:443", true),
            ("http://api.example.com", "example.com:443", false),
            ("https://10.1.2.3", "*", true),
            ("https://10.1.2.3", "2.3", false),
            ("https://10.1.2.3:9000", "10.1.2.3:9000", true),
            ("https://[fd00::1]", "[fd00::1]:443", true),
            ("https://[fd00::1]", "fd00::1:443", false),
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
