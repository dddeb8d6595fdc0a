//! Finds the userinfo (`user:password@`) of URLs, even if the password has characters that should
//! have been escaped.
//!
//! If a URL has several `@`, the userinfo is taken to end at the last one.

use std::ops::Range;

use crate::redact::REDACTED;

/// Adds the byte range of the userinfo of each URL in a line.
pub(super) fn find_userinfo(line: &str, ranges: &mut Vec<Range<usize>>) {
    let mut from = 0;
    while let Some(offset) = line[from..].find("://") {
        let start = from + offset + "://".len();
        from = start;
        if let Some(end) = userinfo_end(&line[start..])
            && &line[start..start + end] != REDACTED
        {
            ranges.push(start..start + end);
            from = start + end;
        }
    }
}

/// Returns the offset of the `@` that ends the userinfo, given the text after `://`.
///
/// A password can contain slashes and quotes, and a path can contain `@`. The URL therefore counts
/// as having userinfo if the part before the first slash contains `@` or is not a plausible
/// `host:port`.
fn userinfo_end(after_scheme: &str) -> Option<usize> {
    // `word` reaches to the next whitespace. `url` also stops at a quote or at the next URL, which
    // is too early if that character belongs to a password.
    let word = &after_scheme[..after_scheme
        .find(char::is_whitespace)
        .unwrap_or(after_scheme.len())];
    let url = &word[..word
        .find(['"', '\'', '`', '<', '>', '\\'])
        .unwrap_or(word.len())];
    let url = &url[..next_url_start(url).unwrap_or(url.len())];
    let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
    // The userinfo is already redacted.
    if let Some(rest) = authority.strip_prefix("***@")
        && !rest.contains('@')
    {
        return None;
    }

    if authority.contains('@') {
        return url.rfind('@');
    }

    // The authority may list several hosts. A "port" that is not a number is the start of a
    // password.
    let has_path = authority.len() < url.len();
    let is_port =
        |port: &str| port.chars().all(|c| c.is_ascii_digit()) && !(port.is_empty() && has_path);
    let is_host = |part: &str| {
        part.ends_with(']') || part.rsplit_once(':').is_none_or(|(_, port)| is_port(port))
    };
    let end = word.rfind('@')?;
    let has_only_hosts = authority.split([',', ';']).all(is_host);

    // In `user:12/3@host.example`, the password looks like a port, but the real host follows.
    let has_later_host = authority.contains(':') && starts_with_host(&word[end + 1..]);

    let has_userinfo = !has_only_hosts || has_later_host;
    has_userinfo.then_some(end)
}

/// Returns whether a text starts with `host:port` or a dotted host name, as opposed to a version
/// such as `v1`.
fn starts_with_host(text: &str) -> bool {
    let host = text
        .split(['/', '?', '#', '"', '\''])
        .next()
        .unwrap_or_default();
    match host.split_once(':') {
        Some((_, port)) => !port.is_empty() && port.chars().all(|c| c.is_ascii_digit()),
        None => host
            .rsplit_once('.')
            .is_some_and(|(_, last)| last.len() > 1 && last.chars().all(char::is_alphabetic)),
    }
}

/// Returns the offset of the next URL in a list of URLs.
fn next_url_start(url: &str) -> Option<usize> {
    let starts = url.match_indices("://").filter_map(|(offset, _)| {
        let scheme_length = url[..offset]
            .bytes()
            .rev()
            .take_while(u8::is_ascii_alphanumeric)
            .count();
        let before = url
            .as_bytes()
            .get((offset - scheme_length).checked_sub(1)?)?;
        (scheme_length > 0 && b",;|=&".contains(before)).then_some(offset - scheme_length)
    });

    starts.min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn userinfo_ends_at_the_last_at_sign() {
        for (after_scheme, host) in [
            ("u:p@h:1/x", "@h:1/x"),
            ("u:p@q@h/x", "@h/x"),
            ("u:p/q@h/x y@z", "@h/x y@z"),
            ("u:p\"q@h", "@h"),
            ("token@h", "@h"),
            ("u:12/3@h.example/x", "@h.example/x"),
            ("u:p?q#r@h\" x", "@h\" x"),
        ] {
            assert_eq!(
                userinfo_end(after_scheme).map(|end| &after_scheme[end..]),
                Some(host),
                "{after_scheme}"
            );
        }

        for plain in [
            "h:9000/x@v1",
            "h",
            "h:9000: no",
            "[::1]:9000/a@b",
            "[fe80::1]/a@b",
            "h/x",
            "***@h/x@v1",
            "h:1,",
            "",
        ] {
            assert_eq!(userinfo_end(plain), None, "{plain}");
        }
    }
}
